"""Project a large state graph: search it natively, and run in CPython only the states that matter.

Compiled code only filters.  A state goes to the builder if its projection with its claim bits, or
the projection of one of its steps, has not been seen before, or if compiled code bails out on it.

The search keeps the symmetries that fix the elements named in the projection.  Such a permutation
commutes with the projection, so the closure of the result under them is the whole projected graph.
"""

from __future__ import annotations

import ctypes
from collections.abc import Hashable
from dataclasses import replace
from functools import cache, partial
from typing import Final

from modelcheck.commands.check.graph_builder import GraphBuilder, TooManyNodes
from modelcheck.engines.native.abi.claim_bits import SHARED_BIT
from modelcheck.engines.native.abi.kernel_structs import RAISED
from modelcheck.engines.native.abi.packing import unpack
from modelcheck.engines.native.capacities.widening import Capacities
from modelcheck.engines.native.jit.compiler import load_function
from modelcheck.engines.native.search.python_fallback import SymmetryUnsound
from modelcheck.engines.native.search.state_store import WORD_BYTES
from modelcheck.engines.options import EngineOptions, Options
from modelcheck.engines.symmetry_group import TRIVIAL_GROUP, symmetry_group
from modelcheck.ir.values import Value
from modelcheck.limits import Deadline, ProgressObserver
from modelcheck.report.traces.projection import key_names
from modelcheck.results.analyses import MAX_NODES
from modelcheck.results.verdict import Reason
from modelcheck.runner.drivers.native_recovery import stabiliser
from modelcheck.runner.drivers.native_search import NativeSearch, SafetySearch

_FIRST_ROUND_STATES: Final = 100_000
"""A projection that is too large mostly shows it within this many states."""

_ROUND_GROWTH: Final = 8
"""Each further round searches this many times more states, so an infinite projection is refused."""

_MAX_SUCCESSORS: Final = 1 << 12
"""A state with more successors is left to CPython."""

_MAX_CACHED: Final = 1 << 18
"""The most entries in a cache of the scan."""

_NEEDS_PYTHON: Final = 1 << RAISED | 1 << SHARED_BIT


def project_natively(
    builder: GraphBuilder,
    options: Options,
    native: EngineOptions,
    observer: ProgressObserver | None,
) -> Reason | None:
    """Add the reachable states to `builder`; return why that is incomplete, or `None`.

    Requires: the builder's model is active.
    Raises: `TooManyNodes`; `Unsupported` if the spec cannot be compiled; `STOP_EXCEPTIONS`.
    """
    system, words = builder.model.system, builder.projection.words
    group = symmetry_group(system.program.module) if native.uses_symmetry else TRIVIAL_GROUP
    fixed = {
        (sort.sort.name, index)
        for sort in group.sorts
        for index, name in enumerate(key_names(sort.sort))
        if name in words
    }
    deadline = Deadline.start(options.limits, observer)
    search = NativeSearch(system, stabiliser(group, fixed), options, native, deadline)
    try:
        return _search_in_rounds(builder, search)
    except SymmetryUnsound:
        return _search_in_rounds(builder, replace(search, group=TRIVIAL_GROUP))


def _search_in_rounds(builder: GraphBuilder, search: NativeSearch) -> Reason | None:
    limits = search.options.limits
    capacities = Capacities(search.system.program, limits.depth)
    states = _FIRST_ROUND_STATES
    while limits.states is None or limits.states > states:
        brief = replace(search.options, limits=replace(limits, states=states))
        is_probe = states > _FIRST_ROUND_STATES
        stopped = _scan(builder, replace(search, options=brief), capacities, is_probe=is_probe)
        if stopped is not Reason.STATES:
            return stopped
        states *= _ROUND_GROWTH
    return _scan(builder, search, capacities, is_probe=False)


def _scan(
    builder: GraphBuilder, search: NativeSearch, capacities: Capacities, *, is_probe: bool
) -> Reason | None:
    """Search and add the states; a probe that reaches its limit on states only counts nodes."""
    safety = search.run(capacities)
    stopped, scanner = safety.result.stopped, _Scanner(builder, safety)
    if stopped is Reason.INTERRUPTED:
        raise KeyboardInterrupt
    try:
        only_counts = is_probe and stopped is Reason.STATES
        search.deadline.run_with_time_limit(scanner.check_size if only_counts else scanner.run)
    finally:
        builder.close_under(search.group)
    return stopped


class _Scanner:
    """One pass over the stored states of a search."""

    def __init__(self, builder: GraphBuilder, safety: SafetySearch) -> None:
        self._builder, self._safety = builder, safety
        result, layout = safety.result, safety.code.layout
        self._size = layout.words * WORD_BYTES
        self._slots = [layout.slots[column.field] for column in builder.projection.columns]
        self._mask = sum({((1 << slot.width) - 1) << slot.offset for slot in self._slots})
        self._step_bits = sum(1 << step for step in result.first_steps)
        self._kernel = result.kernels[-1]
        self._kernel.skip_claims(0)
        load = partial(load_function, self._kernel.engine, is_signed=False)
        self._expand, self._judge = self._kernel.expand, load("judge", 1)
        self._judge_step = load("judge_step", 2) if self._step_bits else None
        self._out = ctypes.create_string_buffer(_MAX_SUCCESSORS * self._size)
        self._actions = ctypes.create_string_buffer(_MAX_SUCCESSORS * 2)
        self._repeated_mask = cache(self._repeat_mask)
        self._ids: dict[tuple[Value, ...], int] = {}
        self._node_of: dict[int, int] = {}
        """The number of the projection of each masked state."""
        self._expansions: set[Hashable] = set()
        self._seen: set[Hashable] = set()

    def _repeat_mask(self, count: int) -> int:
        return int.from_bytes(self._mask.to_bytes(self._size, "little") * count, "little")

    def check_size(self) -> None:
        store = self._safety.result.store
        for state_id in range(store.stored_count):
            if self._node(store.state(state_id) & self._mask) >= MAX_NODES:
                raise TooManyNodes

    def run(self) -> None:
        result, builder = self._safety.result, self._builder
        store, to_interned = result.store, self._safety.fallback.to_interned
        initial_count = sum(1 for _ in store.initial_ids())
        refinement = self._safety.initial_refinement
        checks_initial = refinement is not None and refinement.has_violation
        for state_id in range(store.stored_count):
            packed, is_initial = store.state(state_id), state_id < initial_count
            data, node = packed.to_bytes(self._size, "little"), self._node(packed & self._mask)
            bits = self._judge(data)
            is_new = self._is_new(("state", node, bits, is_initial))
            if is_new or bits & _NEEDS_PYTHON or (is_initial and checks_initial):
                builder.add_state(to_interned(packed), is_initial=is_initial)
            if (
                state_id < result.expanded
                and not store.is_excluded(state_id)
                and self._has_new_step(data, node, bits)
            ):
                builder.add_steps(to_interned(packed))

    def _is_new(self, fact: Hashable) -> bool:
        if fact in self._seen:
            return False
        self._seen.add(fact)
        return True

    def _node(self, masked: int) -> int:
        node = self._node_of.get(masked)
        if node is None:
            values = tuple(
                column.select(
                    unpack(masked >> slot.offset & (1 << slot.width) - 1, slot.field.type)
                )
                for column, slot in zip(self._builder.projection.columns, self._slots, strict=True)
            )
            if len(self._node_of) == _MAX_CACHED:
                self._node_of.clear()
            node = self._node_of[masked] = self._ids.setdefault(values, len(self._ids))
        return node

    def _has_new_step(self, data: bytes, node: int, bits: int) -> bool:
        size, count = self._size, self._expand(data, self._out, self._actions, _MAX_SUCCESSORS)
        if count <= 0:
            return count < 0 or bool(bits & _NEEDS_PYTHON) or self._is_new(("end", node, bits))
        targets = ctypes.string_at(self._out, count * size)
        actions = ctypes.string_at(self._actions, count * 2)
        masked = int.from_bytes(targets, "little") & self._repeated_mask(count)
        if self._judge_step is None:  # many states have the same projected steps
            if (expansion := (node, masked, actions)) in self._expansions:
                return False
            if len(self._expansions) == _MAX_CACHED:
                self._expansions.clear()
            self._expansions.add(expansion)
        has_new = False
        for index, action in enumerate(memoryview(actions).cast("H")):
            target = targets[index * size : (index + 1) * size]
            hits = 0 if self._judge_step is None else self._judge_step(data, target)
            after = self._node(int.from_bytes(target, "little") & self._mask)
            has_new |= self._is_new((node, action, after, hits & self._step_bits))
            has_new |= bool(hits & _NEEDS_PYTHON)
        return has_new
