"""The refinements of a spec in machine code: whether its steps are steps of an abstract spec.

    i32 @"NAME/image"(i64* state, i64* out)     writes the abstract state that a state is mapped to
    i32 @"NAME/matches"(i64* from, i64* to)     whether a step of the abstract spec leads there

Both leave to the reference engine what they cannot tell.  Which actions of the abstract spec lead
somewhere is noted as marks are: see `marks`.
"""

from __future__ import annotations

from dataclasses import dataclass
from typing import TYPE_CHECKING, Final

from modelcheck.explicit.native import llvm
from modelcheck.explicit.native.actions import LEFT, TAKEN, Actions, each_try
from modelcheck.explicit.native.bodies import locals_of, write_body
from modelcheck.explicit.native.emitter import I64, Native, Value
from modelcheck.explicit.native.frames import Frame
from modelcheck.explicit.native.layout import Layout, lay_out
from modelcheck.explicit.native.marks import any_left, clear_mark
from modelcheck.explicit.native.states import are_same, fields_of, write_state
from modelcheck.explicit.native.tries import array_of, choices_in
from modelcheck.explicit.native.unit import Unit, finish

if TYPE_CHECKING:
    from collections.abc import Callable, Mapping

    from modelcheck.explicit.native.emitter import Emitter
    from modelcheck.ir.module import Action, Refinement

_I32: Final = llvm.integer(32)
_WORDS: Final = I64.as_pointer()
NO, YES, OPEN = range(3)
"""What the functions say; `OPEN` where the class has to tell."""


def image_of(name: str) -> str:
    """Give the name of the function that maps a state, for the refinement `name`."""
    return f"{name}/image"


@dataclass(frozen=True, eq=False)
class Mapped:
    """Tells in compiled code whether steps are those of an abstract spec, by a refinement."""

    layout: Layout
    image: Native
    matches: Native

    def write(self, emitter: Emitter, step: list[Value], note: Callable[[int], None]) -> None:
        """Write what `note` does about `NO` and `OPEN`, where a step changes the abstract state.

        The step is left to the reference engine where a state is not mapped to one.
        """
        builder = emitter.builder
        images = [array_of(emitter, self.layout.words) for _ in range(2)]
        for state, image in zip(step, images, strict=True):
            said = builder.call(self.image, [state, image])
            emitter.slow_unless(builder.icmp_unsigned("==", said, llvm.Constant(_I32, YES)))
        with emitter.where(builder.not_(are_same(emitter, self.layout, *images))):
            said = builder.call(self.matches, images)
            for answer in (NO, OPEN):
                with emitter.where(builder.icmp_unsigned("==", said, llvm.Constant(_I32, answer))):
                    note(answer)


def mapped(unit: Unit, refinement: Refinement, marks: Mapping[str, int]) -> Mapped:
    """Write the functions of a refinement of the spec of `unit`.

    The actions of the abstract spec have these `marks`, by name.
    Raises: `Unsupported` when something of it has no bits.
    """
    abstract = refinement.abstract
    other = Unit(abstract, lay_out(abstract.fields), unit.module, False, f"{refinement.name}/")
    return Mapped(other.layout, _image(unit, other, refinement), _matches(other, marks))


def _image(unit: Unit, abstract: Unit, refinement: Refinement) -> Native:
    signature = llvm.Signature(_I32, (_WORDS, _WORDS))
    function = llvm.Function(unit.module, signature, image_of(refinement.name), apart=True)
    state, out = function.arguments
    writer, start = unit.begin(function, OPEN, OPEN)
    emitter, body = writer.emitter, refinement.function
    done = emitter.block("mapped")
    names = {each.name: f"{refinement.mapped}.{each.name}" for each in abstract.spec.fields}
    types = {names[each.name]: each.type for each in abstract.spec.fields}
    here, locals_ = fields_of(emitter, unit.layout, state), locals_of(emitter, body, {}, types)
    write_body(writer, body.body, Frame(here, locals=locals_, leave=done))
    emitter.go_on_in(done)
    fields = {name: locals_[local] for name, local in names.items()}
    write_state(emitter, abstract.layout, fields, out)
    emitter.builder.ret(llvm.Constant(_I32, YES))
    finish(emitter, start)
    return function


def _matches(abstract: Unit, marks: Mapping[str, int]) -> Native:
    actions, module = Actions(abstract), abstract.module
    signature = llvm.Signature(_I32, (_WORDS, _WORDS))
    function = llvm.Function(module, signature, f"{abstract.prefix}matches", apart=True)
    before, after = function.arguments
    writer, start = abstract.begin(function, OPEN, OPEN)
    emitter = writer.emitter
    builder = emitter.builder
    out, choices = array_of(emitter, abstract.layout.words), choices_in(emitter)
    said = emitter.variable(_I32)
    builder.store(llvm.Constant(_I32, NO), said)
    frame = Frame(fields_of(emitter, abstract.layout, before))
    for action in abstract.spec.actions:
        over, mark = emitter.block("tried"), marks[action.name]

        def take(
            arguments: list[Value], action: Action = action, mark: int = mark, over: Value = over
        ) -> None:
            status = builder.call(actions.function(action), [before, out, choices, *arguments])
            is_open = builder.icmp_unsigned("==", status, llvm.Constant(_I32, LEFT))
            is_no = builder.icmp_unsigned("==", builder.load(said), llvm.Constant(_I32, NO))
            with emitter.where(builder.and_(is_open, is_no)):
                builder.store(llvm.Constant(_I32, OPEN), said)
            is_taken = builder.icmp_unsigned("==", status, llvm.Constant(_I32, TAKEN))
            same = are_same(emitter, abstract.layout, out, after)
            with emitter.where(builder.and_(is_taken, same)):
                builder.store(llvm.Constant(_I32, YES), said)
                clear_mark(emitter, module, mark)
                emitter.leave(over)

        is_known = builder.icmp_unsigned("==", builder.load(said), llvm.Constant(_I32, YES))
        is_wanted = builder.or_(builder.not_(is_known), any_left(emitter, module, [mark]))
        with emitter.where(is_wanted):
            each_try(writer, frame, action, choices, take)
        emitter.go_on_in(over)
    builder.ret(builder.load(said))
    finish(emitter, start)
    return function
