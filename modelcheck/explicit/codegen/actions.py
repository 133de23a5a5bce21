"""Generate LLVM IR for each action and for the successor function `expand`."""

from __future__ import annotations

from collections.abc import Callable
from dataclasses import dataclass, field
from typing import Final

from modelcheck.explicit.abi.search_context import ACTION
from modelcheck.explicit.codegen import llvm
from modelcheck.explicit.codegen.compilation_unit import CompilationUnit, finalise_function
from modelcheck.explicit.codegen.enumeration import (
    alloca_choice_vector,
    for_each_binding,
    for_each_choice_vector,
    may_choose,
)
from modelcheck.explicit.codegen.llvm.emitter import I64, FunctionEmitter, LLVMObject, Value
from modelcheck.explicit.codegen.lowering.context import LoweringContext, Scope
from modelcheck.explicit.codegen.lowering.statements import allocate_locals, emit_body
from modelcheck.explicit.codegen.state_access import (
    load_state,
    set_excluded_if,
    states_equal,
    store_state,
)
from modelcheck.explicit.codegen.values.encoding import unrank
from modelcheck.ir.module import Action
from modelcheck.passes.guard_hoisting import hoist_guards

BUFFER_FULL: Final = -1
SLOW: Final = -2

_I16: Final = llvm.integer(ACTION)
_I32: Final = llvm.integer(32)
_WORDS: Final = I64.as_pointer()
TAKEN, _DISABLED, BAILED_OUT = range(3)
"""What an action's function says of a way to take it; `BAILED_OUT` to the reference engine."""

STEP_CONSTRAINT_FUNCTION: Final = "cuts"
"""The function that tells which constraints on steps leave one out."""

_INLINE_THRESHOLD: Final = 260
"""The instructions of an action that is written into `expand`, its only caller: what is done for
all steps from a state is then done once.  Longer ones gain little, and take longer to optimise."""


@dataclass(frozen=True, eq=False)
class ActionEmitter:
    """The functions of a spec's actions, each written when it is first asked for."""

    unit: CompilationUnit
    _functions: dict[str, LLVMObject] = field(default_factory=dict[str, LLVMObject])

    def write_expand(self) -> None:
        """Write the function `expand`: see `steps`.

        Requires: where there are marks, `STEP_CONSTRAINT_FUNCTION` is written.
        """
        unit = self.unit
        functions = [self.function(each) for each in unit.spec.actions]
        signature = llvm.FunctionType(I64, (_WORDS, _WORDS, _I16.as_pointer(), I64))
        function = llvm.Function(unit.module, signature, "expand", apart=True)
        state, out, numbers, room = function.arguments
        writer, start = unit.begin(function, SLOW, SLOW)
        emitter = writer.emitter
        builder = emitter.builder
        count = emitter.variable(I64)
        choices = alloca_choice_vector(emitter)
        builder.store(emitter.number(0), count)
        full = emitter.block("full")
        fields = load_state(emitter, unit.layout, state)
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

            for_each_action_instance(writer, Scope(fields), action, choices, take)
        builder.ret(builder.load(count))
        builder.go_to(full)
        builder.ret(emitter.number(BUFFER_FULL))
        finalise_function(emitter, start)

    def function(self, action: Action) -> LLVMObject:
        """Give `i32 @action(state, out, choices, argument...)`; see `is_taken`."""
        if action.name not in self._functions:
            self._functions[action.name] = _written(self.unit, action)
        return self._functions[action.name]


def _mark(emitter: FunctionEmitter, unit: CompilationUnit, state: Value, after: Value) -> None:
    """Mark the state that a step leads to if it is left out; what changes nothing is not."""
    builder = emitter.builder
    said = builder.call(unit.module.functions[STEP_CONSTRAINT_FUNCTION], [state, after])
    emitter.slow_unless(builder.icmp_signed(">=", said, emitter.number(0)))
    is_cut = builder.icmp_unsigned("!=", said, emitter.number(0))
    is_step = builder.not_(states_equal(emitter, unit.layout, state, after))
    set_excluded_if(emitter, unit.layout, builder.and_(is_cut, is_step), after)


def is_taken(emitter: FunctionEmitter, function: LLVMObject, arguments: list[Value]) -> Value:
    """Write a call of an action's function, and tell whether there is such a step."""
    builder = emitter.builder
    status = builder.call(function, arguments)
    left = builder.icmp_unsigned("==", status, llvm.Constant(_I32, BAILED_OUT))
    emitter.slow_unless(builder.not_(left))
    return builder.icmp_unsigned("==", status, llvm.Constant(_I32, TAKEN))


def for_each_action_instance(
    writer: LoweringContext,
    frame: Scope,
    action: Action,
    choices: Value,
    take: Callable[[list[Value]], None],
    given: tuple[Value, ...] = (),
) -> None:
    """Write loops over the ways to take an action, whose first parameters are given as numbers."""

    def take_all(arguments: list[Value]) -> None:
        for_each_choice_vector(writer.emitter, choices, lambda: take(arguments))

    each = take_all if may_choose(action.function.body) else take
    for_each_binding(writer, frame, action.function.parameters[len(given) :], each, given)


def _written(unit: CompilationUnit, action: Action) -> LLVMObject:
    body = action.function
    if may_choose(body.body) and not unit.is_thorough:  # which looks at all there is anyway
        body = hoist_guards(body)
    parameters = body.parameters
    function = llvm.Function(
        unit.module,
        llvm.FunctionType(_I32, (_WORDS, _WORDS, _WORDS, *(I64 for _ in parameters))),
        f"{unit.prefix}action.{action.name}",
        names=("state", "out", "choices", *(f"number.{each.name}" for each in parameters)),
        is_internal=True,
        apart=True,
    )
    state, out, choices, *numbers = function.arguments
    writer, start = unit.begin(function, BAILED_OUT, _DISABLED, choices)
    emitter = writer.emitter
    fields = load_state(emitter, unit.layout, state)
    arguments = {
        parameter.name: unrank(emitter, number, parameter.type)
        for parameter, number in zip(parameters, numbers, strict=True)
    }
    done = emitter.block("done")
    frame = Scope(fields, locals=allocate_locals(emitter, body, arguments), leave=done)
    emit_body(writer, body.body, frame)
    emitter.go_on_in(done)
    store_state(emitter, unit.layout, fields, out)
    emitter.builder.ret(llvm.Constant(_I32, TAKEN))
    finalise_function(emitter, start)
    if function.size < _INLINE_THRESHOLD:
        function.attributes.append("alwaysinline")
    return function
