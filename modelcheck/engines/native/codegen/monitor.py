"""Generate the liveness monitor, which a search calls on every state that it expands.

    i64 @monitor(i64* facts, i64* state, i64* successors, i16* actions, i64 count)

It adds to `facts` (see `Fact`), and returns the obligations that are stuck in the state.  The
successors are the output of `expand`, not yet canonicalised.  Calls may run concurrently.
"""

from __future__ import annotations

from collections.abc import Collection, Mapping
from functools import partial
from typing import Final

from modelcheck.engines.native import llvm
from modelcheck.engines.native.abi.bailouts import Unsupported
from modelcheck.engines.native.abi.kernel_structs import ACTION_ID_BITS, RAISED
from modelcheck.engines.native.abi.monitor import Fact
from modelcheck.engines.native.abi.state_layout import state_layout
from modelcheck.engines.native.codegen.actions import ActionEmitter
from modelcheck.engines.native.codegen.claims import ClaimEmitter
from modelcheck.engines.native.codegen.compilation_unit import CompilationUnit
from modelcheck.engines.native.llvm.dsl import U64, Array, FunctionBuilder, define_function
from modelcheck.engines.native.llvm.emitter import LLVMObject
from modelcheck.ir.module import Module
from modelcheck.passes.liveness_to_safety import obligations
from modelcheck.passes.temporal_analysis import enabled_predicates, taken_predicates

_PARAMETERS: Final = (64, 64, 64, ACTION_ID_BITS, 0)


def compile_monitor(spec: Module, names: Collection[str]) -> LLVMObject:
    """Return a module with `monitor`, which misses every state if a condition is not compilable."""
    parts, module = obligations(spec, names), llvm.Module("monitor")
    # Thorough code evaluates every binding, and bails out where the order of elements matters.
    unit = CompilationUnit(spec, state_layout(spec), module, is_thorough=True)
    emit = ClaimEmitter(ActionEmitter(unit)).emit_claim_checker
    try:
        emit("monitor.pending", [x.as_cover(x.pending) for x in parts], over_steps=False)
        emit("monitor.triggered", [x.as_cover(x.triggered) for x in parts], over_steps=False)
        emit("monitor.escapes", [x.as_cover(x.escapes) for x in parts], over_steps=True)
        first = len(spec.fairness()) - len(spec.fair)
        emit("monitor.taken", taken_predicates(spec, ()), over_steps=True, first=first)
        for action in spec.actions:
            if action.fair and action.may_spin:
                enabled = enabled_predicates(spec, [action.name])
                emit(f"monitor.enabled.{action.name}", enabled, over_steps=False)
        emit_body = partial(_emit_monitor, unit, len(parts))
    except Unsupported:
        module, emit_body = llvm.Module("monitor"), _emit_miss
    define_function(module, "monitor", _PARAMETERS, emit_body, is_public=True)
    return module


def _emit_miss(code: FunctionBuilder, facts: Array, *_: Array | U64) -> None:
    facts.store_release(Fact.MISSED, 1)
    code.ret(0)


def _emit_monitor(
    unit: CompilationUnit,
    obligation_count: int,
    code: FunctionBuilder,
    facts: Array,
    state: Array,
    successors: Array,
    actions: Array,
    count: U64,
) -> None:
    spec, words = unit.spec, unit.layout.words
    bits = {name: 1 << index for index, name in enumerate(spec.fairness())}
    numbered = dict(enumerate(spec.actions))
    fair_bits = {index: bits[action.name] for index, action in numbered.items() if action.fair}
    faults = {index: 1 for index, action in numbered.items() if action.fault}
    methods = sum(bits[method.name] for method in spec.fair)

    def evaluate(name: str, *states: Array) -> U64:
        result = code.call(f"monitor.{name}", *states)
        with code.when((result >> RAISED).differs(0)):
            _emit_miss(code, facts)
        return result

    def record(index: int | U64, new: U64) -> None:
        # Testing first keeps the cache line shared.
        with code.when((new & facts.load_acquire(index).inverted()).differs(0)):
            facts.atomic_or(index, new)

    look_up, is_proper = partial(_look_up, code), partial(_change, code, words, state, successors)
    with code.when(facts.load_acquire(Fact.MISSED).differs(0)):
        code.ret(0)
    pending = evaluate("pending", state)
    enabled, without_faults, spinning = code.variable(0), code.variable(0), code.variable(0)

    def enable(fairness: U64, action: U64) -> None:
        is_ordinary = look_up(faults, action).equals(0)
        without_faults.set(without_faults.get() | code.select(is_ordinary, fairness, 0))

    with code.for_range(0, count) as step:
        fairness, is_change = look_up(fair_bits, actions[step]), is_proper(step).differs(0)
        spinning.set(spinning.get() | code.select(is_change, 0, fairness))
        with code.when(is_change):
            enabled.set(enabled.get() | fairness)
            enable(fairness, actions[step])
            record(Fact.ESCAPED, evaluate("escapes", state, successors.offset(step * words)))
    # If one instance spins at a label, another may still have to leave it.
    for index, action in numbered.items():
        if action.fair and action.may_spin:
            is_in_doubt = (spinning.get() & enabled.get() & fair_bits[index]).differs(0)
            with (
                code.when(is_in_doubt),
                code.when(evaluate(f"enabled.{action.name}", state).equals(0)),
            ):
                for mask in (enabled, without_faults):
                    mask.set(mask.get() ^ fair_bits[index])
    # A `@fair` method is enabled by a step that it contains, whichever action takes that step.
    with code.for_range(0, count if methods else 0) as step:
        is_needed = without_faults.get().equals(0) | facts.load_acquire(Fact.TAKEN).differs(methods)
        with code.when(is_needed), code.when(is_proper(step).differs(0)):
            fairness = evaluate("taken", state, successors.offset(step * words))
            record(Fact.TAKEN, fairness)
            enabled.set(code.select(enabled.get().equals(0), fairness, enabled.get()))
            enable(fairness, actions[step])
    is_terminal = enabled.get().equals(0)
    with code.when(
        is_terminal | facts.load_acquire(Fact.TRIGGERED).differs((1 << obligation_count) - 1)
    ):
        triggered = evaluate("triggered", state)
        record(Fact.TRIGGERED, triggered)
        record(Fact.WITNESSED, code.select(is_terminal, triggered, 0))
    with code.for_each_set_bit(pending) as index:
        record(index + Fact.FAIRNESS, enabled.get() & (enabled.get().inverted() + 1))
    record(Fact.NEEDS_FAULT, code.select(without_faults.get().equals(0), pending, 0))
    stuck = code.select(is_terminal, pending, 0)
    record(Fact.STUCK, stuck)
    code.ret(stuck)


def _look_up(code: FunctionBuilder, table: Mapping[int, int], action: U64) -> U64:
    value = code.u64(0)
    for key, entry in table.items():
        value = code.select(action.equals(key), entry, value)
    return value


def _change(code: FunctionBuilder, words: int, state: Array, successors: Array, step: U64) -> U64:
    difference, after = code.variable(0), successors.offset(step * words)
    with code.for_range(0, words) as word:
        difference.set(difference.get() | state[word] ^ after[word])
    return difference.get()
