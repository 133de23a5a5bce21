"""Generate LLVM IR for refinement mappings and the step-simulation check.

    i32 @"NAME/image"(i64* state, i64* out)     writes the abstract state that a state is mapped to
    i32 @"NAME/matches"(i64* from, i64* to)     whether a step of the abstract spec leads there

Both leave to the reference engine what they cannot tell.  Which actions of the abstract spec lead
somewhere is noted as marks are: see `marks`.
"""

from __future__ import annotations

from dataclasses import dataclass
from typing import TYPE_CHECKING, Final

from modelcheck.explicit.abi.layout import Layout, layout_fields
from modelcheck.explicit.codegen import llvm
from modelcheck.explicit.codegen.actions import (
    BAILED_OUT,
    TAKEN,
    ActionEmitter,
    for_each_action_instance,
)
from modelcheck.explicit.codegen.compilation_unit import CompilationUnit, finalise_function
from modelcheck.explicit.codegen.coverage import any_uncovered, record_probe
from modelcheck.explicit.codegen.enumeration import alloca_choice_vector, alloca_words
from modelcheck.explicit.codegen.llvm.emitter import I64, LLVMObject, Value
from modelcheck.explicit.codegen.lowering.context import Scope
from modelcheck.explicit.codegen.lowering.statements import allocate_locals, emit_body
from modelcheck.explicit.codegen.state_access import load_state, states_equal, store_state

if TYPE_CHECKING:
    from collections.abc import Callable, Mapping

    from modelcheck.explicit.codegen.llvm.emitter import FunctionEmitter
    from modelcheck.ir.module import Action, Refinement

_I32: Final = llvm.integer(32)
_WORDS: Final = I64.as_pointer()
NO, YES, UNKNOWN = range(3)
"""What the functions say; `UNKNOWN` where the class has to tell."""


def mapping_symbol(name: str) -> str:
    """Give the name of the function that maps a state, for the refinement `name`."""
    return f"{name}/image"


@dataclass(frozen=True, eq=False)
class RefinementEmitter:
    """Tells in compiled code whether steps are those of an abstract spec, by a refinement."""

    layout: Layout
    image: LLVMObject
    matches: LLVMObject

    def write(
        self, emitter: FunctionEmitter, step: list[Value], note: Callable[[int], None]
    ) -> None:
        """Write what `note` does about `NO` and `UNKNOWN`, where a step changes the abstract state.

        The step is left to the reference engine where a state is not mapped to one.
        """
        builder = emitter.builder
        images = [alloca_words(emitter, self.layout.words) for _ in range(2)]
        for state, image in zip(step, images, strict=True):
            said = builder.call(self.image, [state, image])
            emitter.slow_unless(builder.icmp_unsigned("==", said, llvm.Constant(_I32, YES)))
        with emitter.where(builder.not_(states_equal(emitter, self.layout, *images))):
            said = builder.call(self.matches, images)
            for answer in (NO, UNKNOWN):
                with emitter.where(builder.icmp_unsigned("==", said, llvm.Constant(_I32, answer))):
                    note(answer)


def emit_refinement(
    unit: CompilationUnit, refinement: Refinement, marks: Mapping[str, int]
) -> RefinementEmitter:
    """Write the functions of a refinement of the spec of `unit`.

    The actions of the abstract spec have these `marks`, by name.
    Raises: `Unsupported` when something of it has no bits.
    """
    abstract = refinement.abstract
    other = CompilationUnit(
        abstract, layout_fields(abstract.fields), unit.module, False, f"{refinement.name}/"
    )
    return RefinementEmitter(other.layout, _image(unit, other, refinement), _matches(other, marks))


def _image(unit: CompilationUnit, abstract: CompilationUnit, refinement: Refinement) -> LLVMObject:
    signature = llvm.FunctionType(_I32, (_WORDS, _WORDS))
    function = llvm.Function(unit.module, signature, mapping_symbol(refinement.name), apart=True)
    state, out = function.arguments
    writer, start = unit.begin(function, UNKNOWN, UNKNOWN)
    emitter, body = writer.emitter, refinement.function
    done = emitter.block("mapped")
    names = {each.name: f"{refinement.mapped}.{each.name}" for each in abstract.spec.fields}
    types = {names[each.name]: each.type for each in abstract.spec.fields}
    here, locals_ = (
        load_state(emitter, unit.layout, state),
        allocate_locals(emitter, body, {}, types),
    )
    emit_body(writer, body.body, Scope(here, locals=locals_, leave=done))
    emitter.go_on_in(done)
    fields = {name: locals_[local] for name, local in names.items()}
    store_state(emitter, abstract.layout, fields, out)
    emitter.builder.ret(llvm.Constant(_I32, YES))
    finalise_function(emitter, start)
    return function


def _matches(abstract: CompilationUnit, marks: Mapping[str, int]) -> LLVMObject:
    actions, module = ActionEmitter(abstract), abstract.module
    signature = llvm.FunctionType(_I32, (_WORDS, _WORDS))
    function = llvm.Function(module, signature, f"{abstract.prefix}matches", apart=True)
    before, after = function.arguments
    writer, start = abstract.begin(function, UNKNOWN, UNKNOWN)
    emitter = writer.emitter
    builder = emitter.builder
    out, choices = alloca_words(emitter, abstract.layout.words), alloca_choice_vector(emitter)
    said = emitter.variable(_I32)
    builder.store(llvm.Constant(_I32, NO), said)
    frame = Scope(load_state(emitter, abstract.layout, before))
    for action in abstract.spec.actions:
        over, mark = emitter.block("tried"), marks[action.name]

        def take(
            arguments: list[Value], action: Action = action, mark: int = mark, over: Value = over
        ) -> None:
            status = builder.call(actions.function(action), [before, out, choices, *arguments])
            is_open = builder.icmp_unsigned("==", status, llvm.Constant(_I32, BAILED_OUT))
            is_no = builder.icmp_unsigned("==", builder.load(said), llvm.Constant(_I32, NO))
            with emitter.where(builder.and_(is_open, is_no)):
                builder.store(llvm.Constant(_I32, UNKNOWN), said)
            is_taken = builder.icmp_unsigned("==", status, llvm.Constant(_I32, TAKEN))
            same = states_equal(emitter, abstract.layout, out, after)
            with emitter.where(builder.and_(is_taken, same)):
                builder.store(llvm.Constant(_I32, YES), said)
                record_probe(emitter, module, mark)
                emitter.leave(over)

        is_known = builder.icmp_unsigned("==", builder.load(said), llvm.Constant(_I32, YES))
        is_wanted = builder.or_(builder.not_(is_known), any_uncovered(emitter, module, [mark]))
        with emitter.where(is_wanted):
            for_each_action_instance(writer, frame, action, choices, take)
        emitter.go_on_in(over)
    builder.ret(builder.load(said))
    finalise_function(emitter, start)
    return function
