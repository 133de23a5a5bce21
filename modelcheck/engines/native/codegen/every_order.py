"""Emit code that runs an action or claim in every order of its sites, and compares the results.

The sites (`ir/any_order.py`) choose their orders from a second choice vector, which a loop around
the code enumerates.  So the code is emitted once, and a step still has one successor.  If a result
differs from the first, or there are more than `MAX_ORDERS` runs, the code bails out.
"""

from __future__ import annotations

from collections.abc import Callable

from modelcheck.engines.native import llvm
from modelcheck.engines.native.abi.kernel_structs import CHOICE_COUNT, PREFIX_LENGTH
from modelcheck.engines.native.codegen import binding_loops, state_access
from modelcheck.engines.native.codegen.compilation_unit import CompilationUnit
from modelcheck.engines.native.llvm.emitter import I64, FunctionEmitter, LLVMObject, Value
from modelcheck.ir.any_order import MAX_ORDERS


def emit_in_every_order(emitter: FunctionEmitter, run: Callable[[Value, Value], Value]) -> Value:
    """Emit a loop around `run`, and return its result, an `i64`, if that is always the same.

    `run` gets the address of the vector of orders, and whether this is the first run.
    """
    builder, orders = emitter.builder, binding_loops.alloca_choice_vector(emitter)
    runs, first = emitter.variable(0), emitter.variable(0)

    def run_once() -> None:
        count = builder.load(runs)
        emitter.bail_out_unless(emitter.differs(count, MAX_ORDERS))
        builder.store(builder.add(count, emitter.constant(1)), runs)
        is_first = emitter.equals(count, 0)
        result = run(orders, is_first)
        expected = builder.select(is_first, result, builder.load(first))
        builder.store(expected, first)
        emitter.bail_out_unless(builder.icmp_unsigned("==", result, expected))

    binding_loops.for_each_choice_vector(emitter, orders, run_once)
    return builder.load(first)


def emit_comparing_action(
    unit: CompilationUnit,
    name: str,
    action: LLVMObject,
    types: list[llvm.Type],
    *,
    has_choices: bool,
    taken: int,
    bailed_out: int,
) -> LLVMObject:
    """Emit a function with the parameters `types` that calls `action` in every order.

    `action` takes the vector of orders as a further parameter.  It must return the same status each
    time, make the same choices and, if it is `taken`, store the same successor.
    """
    emitter = unit.begin_function(name, llvm.I32, types, bailed_out, is_internal=True).emitter
    builder, (state, out, choices, *rest) = emitter.builder, emitter.arguments
    other = emitter.alloca_array(unit.layout.words)

    def run(orders: Value, is_first: Value) -> Value:
        if has_choices:
            builder.store(emitter.constant(0), emitter.element(choices, CHOICE_COUNT))
        target = builder.select(is_first, out, other)
        status = builder.call(action, [state, target, choices, *rest, orders])
        emitter.bail_out_unless(emitter.differs(status, bailed_out))
        with emitter.if_then(emitter.equals(status, taken)):
            emitter.bail_out_unless(state_access.states_equal(emitter, unit.layout, out, target))
        if has_choices:
            # All choices become forced, so that the next run compares its numbers of options.
            count = builder.load(emitter.element(choices, CHOICE_COUNT))
            length = emitter.element(choices, PREFIX_LENGTH)
            is_same = builder.icmp_unsigned("==", count, builder.load(length))
            emitter.bail_out_unless(builder.or_(is_first, is_same))
            builder.store(count, length)
        return builder.zext(status, I64)

    builder.ret(builder.trunc(emit_in_every_order(emitter, run), llvm.I32))
    return emitter.finalise()
