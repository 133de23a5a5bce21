"""The actions of a spec in machine code, and the successors of a state by all of them."""

from __future__ import annotations

from collections.abc import Callable
from dataclasses import dataclass, field
from typing import Final

from modelcheck.explicit.native import llvm
from modelcheck.explicit.native.bodies import locals_of, write_body
from modelcheck.explicit.native.emitter import I64, Emitter, Native, Value
from modelcheck.explicit.native.encoding import from_number
from modelcheck.explicit.native.frames import Frame
from modelcheck.explicit.native.kernel.fields import ACTION
from modelcheck.explicit.native.states import are_same, fields_of, mark_if, write_state
from modelcheck.explicit.native.tries import choices_in, chooses, each_binding, each_choice
from modelcheck.explicit.native.unit import Unit, finish
from modelcheck.explicit.native.writer import Writer
from modelcheck.ir.module import Action

NO_ROOM: Final = -1
SLOW: Final = -2

_I16: Final = llvm.integer(ACTION)
_I32: Final = llvm.integer(32)
_WORDS: Final = I64.as_pointer()
TAKEN, _DISABLED, LEFT = range(3)
"""What an action's function says of a way to take it; `LEFT` to the reference engine."""

CUTS: Final = "cuts"
"""The function that tells which constraints on steps leave one out."""

_SHORT: Final = 260
"""The instructions of an action that is written into `expand`, its only caller: what is done for
all steps from a state is then done once.  Longer ones gain little, and take longer to optimise."""


@dataclass(frozen=True, eq=False)
class Actions:
    """The functions of a spec's actions, each written when it is first asked for."""

    unit: Unit
    _functions: dict[str, Native] = field(default_factory=dict[str, Native])

    def write_expand(self) -> None:
        """Write the function `expand`: see `steps`.

        Requires: where there are marks, `CUTS` is written.
        """
        unit = self.unit
        functions = [self.function(each) for each in unit.spec.actions]
        signature = llvm.Signature(I64, (_WORDS, _WORDS, _I16.as_pointer(), I64))
        function = llvm.Function(unit.module, signature, "expand", apart=True)
        state, out, numbers, room = function.arguments
        writer, start = unit.begin(function, SLOW, SLOW)
        emitter = writer.emitter
        builder = emitter.builder
        count = emitter.variable(I64)
        choices = choices_in(emitter)
        builder.store(emitter.number(0), count)
        full = emitter.block("full")
        fields = fields_of(emitter, unit.layout, state)
        for number, action in enumerate(unit.spec.actions):

            def take(arguments: list[Value], number: int = number) -> None:
                at = builder.load(count)
                within = emitter.block("room")
                builder.cbranch(builder.icmp_signed("<", at, room), within, full)
                builder.go_to(within)
                target = builder.gep(out, [builder.mul(at, emitter.number(unit.layout.words))])
                taken = is_taken(emitter, functions[number], [state, target, choices, *arguments])
                if unit.layout.is_marked:
                    with emitter.where(taken):
                        _mark(emitter, unit, state, target)
                builder.store(llvm.Constant(_I16, number), builder.gep(numbers, [at]))
                builder.store(builder.add(at, builder.zext(taken, I64)), count)

            each_try(writer, Frame(fields), action, choices, take)
        builder.ret(builder.load(count))
        builder.go_to(full)
        builder.ret(emitter.number(NO_ROOM))
        finish(emitter, start)

    def function(self, action: Action) -> Native:
        """Give `i32 @action(state, out, choices, argument...)`; see `is_taken`."""
        if action.name not in self._functions:
            self._functions[action.name] = _written(self.unit, action)
        return self._functions[action.name]


def _mark(emitter: Emitter, unit: Unit, state: Value, after: Value) -> None:
    """Mark the state that a step leads to if it is left out; what changes nothing is not."""
    builder = emitter.builder
    said = builder.call(unit.module.functions[CUTS], [state, after])
    emitter.slow_unless(builder.icmp_signed(">=", said, emitter.number(0)))
    is_cut = builder.icmp_unsigned("!=", said, emitter.number(0))
    is_step = builder.not_(are_same(emitter, unit.layout, state, after))
    mark_if(emitter, unit.layout, builder.and_(is_cut, is_step), after)


def is_taken(emitter: Emitter, function: Native, arguments: list[Value]) -> Value:
    """Write a call of an action's function, and tell whether there is such a step."""
    builder = emitter.builder
    status = builder.call(function, arguments)
    left = builder.icmp_unsigned("==", status, llvm.Constant(_I32, LEFT))
    emitter.slow_unless(builder.not_(left))
    return builder.icmp_unsigned("==", status, llvm.Constant(_I32, TAKEN))


def each_try(
    writer: Writer,
    frame: Frame,
    action: Action,
    choices: Value,
    take: Callable[[list[Value]], None],
    given: tuple[Value, ...] = (),
) -> None:
    """Write loops over the ways to take an action, whose first parameters are given as numbers."""

    def take_all(arguments: list[Value]) -> None:
        each_choice(writer.emitter, choices, lambda: take(arguments))

    each = take_all if chooses(action.function.body) else take
    each_binding(writer, frame, action.function.parameters[len(given) :], each, given)


def _written(unit: Unit, action: Action) -> Native:
    body = action.function
    if chooses(body.body) and not unit.is_thorough:  # which looks at all there is anyway
        from modelcheck.passes.sooner import with_guards_soon  # most specs never choose

        body = with_guards_soon(body)
    parameters = body.parameters
    function = llvm.Function(
        unit.module,
        llvm.Signature(_I32, (_WORDS, _WORDS, _WORDS, *(I64 for _ in parameters))),
        f"{unit.prefix}action.{action.name}",
        names=("state", "out", "choices", *(f"number.{each.name}" for each in parameters)),
        is_internal=True,
        apart=True,
    )
    state, out, choices, *numbers = function.arguments
    writer, start = unit.begin(function, LEFT, _DISABLED, choices)
    emitter = writer.emitter
    fields = fields_of(emitter, unit.layout, state)
    arguments = {
        parameter.name: from_number(emitter, number, parameter.type)
        for parameter, number in zip(parameters, numbers, strict=True)
    }
    done = emitter.block("done")
    frame = Frame(fields, locals=locals_of(emitter, body, arguments), leave=done)
    write_body(writer, body.body, frame)
    emitter.go_on_in(done)
    write_state(emitter, unit.layout, fields, out)
    emitter.builder.ret(llvm.Constant(_I32, TAKEN))
    finish(emitter, start)
    if function.size < _SHORT:
        function.attributes.append("alwaysinline")
    return function
