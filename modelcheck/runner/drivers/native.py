"""The native engine: compile the spec, run BFS, rebuild traces, check liveness.

The search sees states as machine words and claims as bits.  The Python engine reconstructs the
steps, bindings and messages from them, and replays every trace before it is reported.
"""

from __future__ import annotations

from bisect import bisect_right
from collections.abc import Callable, Sequence
from copy import copy
from dataclasses import replace
from functools import cache, partial
from random import Random
from typing import Final

from modelcheck.engines import symmetry_group as symmetry
from modelcheck.engines.model import Branch
from modelcheck.engines.native.abi.claim_bits import assign_claim_bits, spec_to_compile, with_claims
from modelcheck.engines.native.abi.packing import unpack_state
from modelcheck.engines.native.capacities.widening import Capacities
from modelcheck.engines.native.search.branches import BranchTracer, actions_taking
from modelcheck.engines.native.search.interface import NONDETERMINISTIC_STOPS, SearchResult
from modelcheck.engines.native.search.python_fallback import SymmetryUnsound
from modelcheck.engines.native.search.state_store import evenly_spaced
from modelcheck.engines.options import EngineOptions, Options
from modelcheck.engines.python.choice_enumeration import use_context
from modelcheck.engines.python.loaded_spec import Program
from modelcheck.engines.python.transition_system import TransitionSystem
from modelcheck.engines.settlement import Settlement, conclude
from modelcheck.host.overrun import allow_memory
from modelcheck.ir.digest import module_digest
from modelcheck.ir.module import Typed
from modelcheck.limits import STOP_EXCEPTIONS, Deadline, Prefix, ProgressObserver, stop_reason
from modelcheck.liveness.acyclic.verdicts import decide
from modelcheck.liveness.early_detection import EarlyCheck, EarlyDetection
from modelcheck.liveness.native.compilation import LivenessCode
from modelcheck.liveness.result import LivenessMemo, LivenessResult, merge_results
from modelcheck.liveness.safety_vacuity import packed_wasteful_ghosts
from modelcheck.results.slowdown import Cause, Effect, Slowdown, merge_slowdowns
from modelcheck.results.verdict import (
    Inconclusive,
    Reason,
    Result,
    Violated,
    withdraw,
)
from modelcheck.runner.drivers.native_counterexamples import ResultBuilder
from modelcheck.runner.drivers.native_search import LEVEL_COST, NativeSearch, SafetySearch
from modelcheck.runner.drivers.searched import (
    NativeSample,
    Remains,
    Searched,
    SearchTree,
    StateReader,
    StoredSearch,
    Visited,
)
from modelcheck.semantics.interpreter.environment import UntestedOrder
from modelcheck.semantics.interpreter.every_order import find_order_dependences, new_budget
from modelcheck.semantics.trace import State
from modelcheck.source.frozen import frozen

_MIN_SHARDED_BYTES: Final = 512 << 20
"""Room for the compiler, however little memory a sharded search has for its states."""
_EARLY_CHECK_STEPS: Final = 1 << 18
"""A search of fewer steps ends too soon to gain from checking liveness early."""

_MIN_QUOTIENT_ORDER: Final = 2000
"""With a smaller group, no orbit is large enough for liveness to be cheaper on the quotient."""

_QUOTIENT_PREFIX_DIVISOR: Final = 32
_MIN_QUOTIENT_PREFIX: Final = 100
"""The quotient is searched in CPython, so an early check sees only a part of a prefix's orbits."""

_MAX_WITNESS_RUNS: Final = 2000
"""An action with more bindings and choices in one state is too slow to repeat in CPython."""

_MAX_KEPT_PATH: Final = 1000
"""Longer paths to witnesses would take too much memory from a restart."""

_SHARED_CLAIMS_FOLDER: Final = "shared-claims"
"""The subfolder of a store for the second search, of the claims that share a bit."""


def explore(
    program: Program,
    options: Options,
    native: EngineOptions,
    observer: ProgressObserver | None = None,
) -> Result:
    """Model-check `program` with compiled code; the verdicts are those of the Python engine.

    Liveness is not checked again if the memo of `native` has its result, and is recorded if not.
    Raises: `Unsupported` if the spec cannot be compiled or an initial state raises;
    `InternalError` if a trace fails to replay.
    Cost: time linear in the generated states, memory linear in the distinct states.
    """
    program = replace(program, module=spec_to_compile(program.module, options.properties))
    limits = options.limits
    if native.is_sharded:  # Its nodes keep their states within the memory limit by themselves.
        limits = replace(limits, memory_bytes=None)
        allow_memory(_MIN_SHARDED_BYTES)
    module, deadline = program.module, Deadline.start(limits, observer)
    check_initial_orders(module, deadline)
    group = symmetry.TRIVIAL_GROUP
    if native.uses_symmetry:
        group = deadline.run_with_limits(lambda: symmetry.symmetry_group(module))
    check = _NativeCheck(program, group, options, native, deadline)
    capacities = check.first_capacities()
    try:
        result = check.run(capacities, native.liveness_memo)
    except SymmetryUnsound as unsound:
        causes = [unsound.cause]
    else:
        has_group = native.uses_symmetry and result.symmetry.group_order == group.order
        causes = symmetry.asymmetric_constants(module, group) if has_group else []
        return conclude(_without_symmetry(result, causes), deadline)
    result = replace(check, group=symmetry.TRIVIAL_GROUP).run(capacities)
    return conclude(_without_symmetry(result, causes), deadline)


def check_initial_orders(module: Typed, deadline: Deadline) -> None:
    """Raise `UntestedOrder` if `@init` may depend on an iteration order.

    Compiled code cannot test that: the class computes most initial states, in one order.
    """
    if module.has_order_sites:
        dependences = find_order_dependences(module, new_budget(), None)
        if deadline.run_with_limits(lambda: any(dependences)):
            raise UntestedOrder


def _without_symmetry(result: Result, causes: list[Cause]) -> Result:
    lost = (Slowdown(cause, (Effect.NO_SYMMETRY,)) for cause in causes)
    return replace(result, slowdowns=merge_slowdowns((*lost, *result.slowdowns)))


@frozen
class _NativeCheck:
    """One pass of the native engine."""

    program: Program
    group: symmetry.SymmetryGroup
    options: Options
    native: EngineOptions
    deadline: Deadline
    is_nested: bool = False
    """Whether it only finds violations for another check, which has the budget for advice."""

    @property
    def module(self) -> Typed:
        return self.program.module

    def first_capacities(self) -> Capacities:
        depth, build = self.options.limits.depth, self.options.first_capacities or Capacities
        return self.deadline.run_with_limits(lambda: build(self.program, depth))

    def run(self, capacities: Capacities, memo: LivenessMemo | None = None) -> Result:
        """Compile, search, build the traces, and check liveness."""
        if not self.native.is_sharded:
            return self._run_in_memory(capacities, memo)
        from modelcheck.runner.drivers.sharded import check_sharded  # slow to load

        result, is_shared_bit_set = check_sharded(
            self.program, self.group, self.options, self.native, self.deadline, capacities
        )
        return self._resolve_shared_bit(result) if is_shared_bit_set else result

    def _run_in_memory(self, capacities: Capacities, memo: LivenessMemo | None) -> Result:
        liveness = None if memo is None else memo.get(self._memo_key())
        system = self.deadline.run_with_limits(lambda: TransitionSystem(self.program))
        detection = EarlyDetection(
            self.module, self.options, self.deadline, _EARLY_CHECK_STEPS, LEVEL_COST
        )
        early = EarlyCheck[SafetySearch](
            detection, lambda search: partial(self._check_prefix, search)
        )
        observer = None if liveness else early
        search = NativeSearch(
            system, self.group, self.options, self.native, self.deadline, observer
        )
        settlement = Settlement(self.deadline, self.options.on_violation)
        builder_for = partial(self._result_builder, settlement)
        if self.options.on_violation is not None:
            search = replace(search, on_violation=lambda at: builder_for(at).confirm_violations())
        with use_context(system.context):
            safety = search.run(capacities)
            code, builder, budget = safety.code, builder_for(safety), self.deadline.advice
            states, steps = safety.result.expanded, safety.result.generated
            if not self.is_nested:
                budget.open(states, steps, is_limited=self.options.limits_advice)
            result, recovery = builder.build_result(), LivenessResult(())
            if safety.result.sets_shared_bit(code.bits):
                result = self._resolve_shared_bit(result)
            if self.module.recoverable_claims(self.options.properties):
                # slow to load
                from modelcheck.runner.drivers.native_recovery import check_recovery_natively

                recovery = check_recovery_natively(search, capacities, safety, result.stopped)
            if self.options.properties is not None:
                result = self._check_stuck(search, capacities, safety, result)
            if safety.liveness_code is not None:
                self.deadline.begin_phase("liveness")
                liveness = self._reduce_liveness(safety, result.stopped) or self.check_liveness(
                    safety, safety.liveness_code, result.stopped, detection
                )
                liveness = detection.finish(
                    liveness, result.stopped, safety.result.counts, early.prefix_check(safety)
                )
                # The gate reuses this for its second search, so it must not depend on a limit.
                is_complete = result.stopped is None and not budget.cut_short
                if memo is not None and is_complete and _is_reproducible(liveness):
                    states = liveness.states or result.statistics.distinct
                    counted = liveness if liveness.is_reduced else replace(liveness, states=states)
                    memo[self._memo_key()] = counted
            # Every verdict is settled.  The rest is advice.
            if not self.is_nested:
                result = builder.with_vacuity(result)
            result = builder.with_best_traces(result, self.options, self.native.cache)
            result = merge_results(merge_results(result, recovery), liveness or LivenessResult(()))
            if self.options.properties is None:
                result = self._check_stuck(search, capacities, safety, result)
        # Any step above may abandon the search.
        hand_to_cross_check(system, safety, result, self.group, self.options)
        if self.options.on_stored is not None:
            self.options.on_stored(stored_search(self.module, safety))
        unread = packed_wasteful_ghosts(self.module, safety.result.states, code.layout)
        result = replace(result, unused_ghosts=unread)
        slowdowns = [*safety.fallback.log.slowdowns, *result.slowdowns]
        if (cause := safety.initial_states.fallback_reason) is not None:
            slowdowns.insert(0, Slowdown(cause, (Effect.INITIAL_STATES,)))
        return replace(result, slowdowns=merge_slowdowns(slowdowns))

    def _check_stuck(
        self, search: NativeSearch, capacities: Capacities, safety: SafetySearch, result: Result
    ) -> Result:
        if not self.options.checks_stuck(self.module):
            return result
        from modelcheck.runner.drivers.native_recovery import check_stuck_natively  # slow to load

        return check_stuck_natively(search, capacities, safety, result)

    def _memo_key(self) -> tuple[str, Options]:
        limits = replace(self.options.limits, seconds=None)  # no timeout is recorded
        return module_digest(self.module), replace(self.options, limits=limits)

    def _result_builder(self, settlement: Settlement, safety: SafetySearch) -> ResultBuilder:
        return ResultBuilder(
            self.program,
            self.group,
            safety.code,
            safety.fallback,
            safety.initial_states,
            safety.result,
            safety.initial_refinement,
            self.options.properties,
            settlement,
        )

    def _reduce_liveness(
        self, safety: SafetySearch, stopped: Reason | None
    ) -> LivenessResult | None:
        """Return the liveness verdicts if the monitor's checks leave no lasso to look for."""
        if (monitor := safety.monitor) is None or self.options.needs_fairness:
            return None
        names, search = self.options.properties, safety.result
        selected = [*self.module.liveness_claims(names), *self.module.fair_refinements(names)]
        # After a limit, lassos are sought among the expanded states, which the monitor has seen.
        # With symmetry they are sought in an unreduced graph, whose last level has other states.
        if (
            stopped in (Reason.STATES, Reason.DEPTH)
            and self.group.order == 1
            and {claim.name for claim in selected} <= monitor.unsuspected_claims()
        ):
            from modelcheck.liveness.checker import unchecked_liveness_result  # slow to import

            return unchecked_liveness_result(self.module, names, stopped)
        liveness = decide(self.program, monitor.claims, monitor.facts, stopped)
        if len(liveness.properties) < len(selected) or not search.distinct:
            return None
        if not monitor.is_levelled:
            from modelcheck.liveness.acyclic.topological_sort import is_acyclic  # seldom needed
            from modelcheck.liveness.checker import unchecked_liveness_result

            try:
                if not self.deadline.run_with_limits(lambda: is_acyclic(search, self.native.cache)):
                    return None
            except STOP_EXCEPTIONS as end:
                return unchecked_liveness_result(self.module, names, stop_reason(end))
        return liveness

    def check_liveness(
        self,
        safety: SafetySearch,
        code: LivenessCode,
        stopped: Reason | None,
        detection: EarlyDetection | None = None,
    ) -> LivenessResult:
        from modelcheck.liveness.native import checker  # slow to import

        order = self.group.order
        if order >= _MIN_QUOTIENT_ORDER:
            # slow to import
            from modelcheck.liveness.quotient.selection import check_if_cheaper

            liveness = check_if_cheaper(
                safety.result,
                safety.fallback,
                self.group,
                self.options,
                stopped,
                self.deadline,
                self.native.cache,
            )
            if liveness is not None:
                return liveness
        searched = (
            checker.CompleteSearch(safety.result, safety.fallback)
            if order == 1
            else checker.ReducedSearch(
                safety.fallback.compiled, safety.code, safety.result.generated * order
            )
        )
        return checker.check_liveness_natively(
            safety.fallback.system,
            self.options,
            self.native,
            self.deadline,
            stopped,
            safety.initial_batches,
            searched,
            code,
            detection,
        )

    def _check_prefix(
        self, safety: SafetySearch, prefix: Prefix, options: Options, deadline: Deadline
    ) -> LivenessResult:
        """Check liveness as if a limit on states had ended the search at `prefix`."""
        if safety.liveness_code is None:
            return LivenessResult(())
        if safety.monitor is not None and options.properties is not None:
            suspects = options.properties - safety.monitor.unsuspected_claims()
            if not suspects:
                return LivenessResult(())
            options = replace(options, properties=suspects)
        truncated = replace(
            safety, result=deadline.run_with_limits(lambda: safety.result.truncated(prefix))
        )
        if self.group.order >= _MIN_QUOTIENT_ORDER:
            shallow = self._check_first_orbits(truncated, options, deadline)
            if shallow is not None and (
                shallow.cutoff in NONDETERMINISTIC_STOPS
                or any(isinstance(claim.verdict, Violated) for claim in shallow.properties)
            ):
                return shallow
        # The limit bounds a second search without symmetry reduction.
        limits = replace(options.limits, states=prefix.distinct)
        check = replace(self, options=replace(options, limits=limits), deadline=deadline)
        # Diagnosing a bailout replaces the predicates, which later checks still need.
        return check.check_liveness(truncated, copy(safety.liveness_code), Reason.STATES)

    def _check_first_orbits(
        self, prefix: SafetySearch, options: Options, deadline: Deadline
    ) -> LivenessResult | None:
        """Check the first levels of a prefix on the quotient, if their orbits are large."""
        # slow to import
        from modelcheck.liveness.quotient.selection import check_if_cheaper

        search = replace(prefix.result, stopped=Reason.DEPTH)
        orbits = max(_MIN_QUOTIENT_PREFIX, search.distinct // _QUOTIENT_PREFIX_DIVISOR)
        depth = min(search.depth, bisect_right(search.store.level_starts, orbits) - 1)
        if depth < 1:
            return None
        options = replace(options, limits=replace(options.limits, depth=depth))
        return check_if_cheaper(
            search, prefix.fallback, self.group, options, Reason.DEPTH, deadline, self.native.cache
        )

    def _resolve_shared_bit(self, result: Result) -> Result:
        """Find which of the claims that share a bit are violated, and update `result`.

        Searches again, to the same depth, for these claims alone.
        """
        result = replace(result, safe_depth=None)
        if result.stopped in NONDETERMINISTIC_STOPS:
            return result
        bits, native = assign_claim_bits(self.module), self.native
        names = frozenset(claim.name for claim in bits.overflow_states + bits.overflow_steps)
        refinements = tuple(
            replace(refinement, compares_fairness=False)
            for refinement in self.module.refinements
            if refinement.name in names
        )
        claims = with_claims(self.module, names)
        module = Typed(replace(claims, temporal=(), fair=(), refinements=refinements))
        limits = self.options.limits
        if result.stopped is Reason.STOPPED:
            limits = replace(limits, depth=result.statistics.depth)
        elif result.stopped in {None, Reason.CONSTRAINT}:  # a finished store ignores these limits
            limits = replace(limits, states=None, depth=None)
        options = replace(
            self.options, limits=limits, keep_going=True, properties=names, on_searched=None
        )
        options = replace(options, on_stored=None)
        selected = self.options.properties
        has_liveness = self.module.has_temporal_claims(selected)
        if limits.bounds_resources and (has_liveness or self.module.recoverable_claims(selected)):
            options = replace(options, picks_best_traces=False)  # Those verdicts are still to come.
        if native.store is not None:
            native = replace(native, store=native.store / _SHARED_CLAIMS_FOLDER)
        program = replace(self.program, module=module)
        check = replace(self, program=program, options=options, native=native, is_nested=True)
        try:
            second = check.run(check.first_capacities())
        except STOP_EXCEPTIONS as error:
            return withdraw(result, stop_reason(error))
        for claim in second.properties:
            is_news = claim.name in second.violated or claim.name not in result.violated
            if claim.name in names and claim.has_violation and is_news:
                result = result.with_verdict(claim.name, claim.verdict)
        if second.stopped is not None and second.stopped in NONDETERMINISTIC_STOPS:
            return withdraw(result, second.stopped)
        untested = tuple(entry for entry in result.untested if entry.name not in result.violated)
        return replace(result, untested=untested)


def hand_to_cross_check(
    system: TransitionSystem,
    safety: SafetySearch,
    result: Result,
    group: symmetry.SymmetryGroup,
    options: Options,
) -> None:
    """Pass a search to `options.on_searched`, if there is one."""
    if options.on_searched is not None:
        sample = partial(_sample_states, safety.result)
        kernel = safety.result.kernels[-1]
        if kernel.canonical is None:  # The search may have a reduction outside its kernel.
            kernel = replace(kernel, canonical=safety.code.kernel.canonical)
        native = NativeSample(kernel, safety.fallback, group, safety.initial_states, sample)
        visited = _visited(safety) if result.is_search_finished else None
        expand = partial(_expand_witnesses, safety, visited)
        options.on_searched(Searched(system, visited, native, expand_witnesses=expand))


def _sample_states(search: SearchResult, size: int) -> list[int]:
    ids = evenly_spaced(search.expanded, size)
    return [search.state(state_id) for state_id in ids if not search.store.is_excluded(state_id)]


def _expand_witnesses(
    safety: SafetySearch, visited: Visited | None, is_done: Callable[[], bool]
) -> bool:
    if visited is None or visited.tree is None:
        return False
    system, store = safety.fallback.system, safety.result.store
    witnesses = [
        (safety.fallback.to_interned(store.state(end)), branches)
        for end, branches in visited.tree.covering_witnesses()
        if not store.is_excluded(end)
    ]
    with use_context(system.context):
        # Running every action in every witness is quadratic, and needed only if some code is dead.
        for state, branches in witnesses:
            for action in actions_taking(branches):
                system.sample_successors(state, _MAX_WITNESS_RUNS, Random(0), only=action)  # noqa: S311
        if is_done():
            return True
        for state, _ in witnesses:
            _, cut_short = system.sample_successors(state, _MAX_WITNESS_RUNS, Random(0))  # noqa: S311
            if cut_short:
                return False
    return True


def stored_search(module: Typed, safety: SafetySearch) -> StoredSearch:
    """Return what the profile and the restart need of a search."""
    search, store, layout = safety.result, safety.result.store, safety.code.layout
    tracer = cache(lambda: BranchTracer(search.kernels[-1]))

    def values(state_id: int) -> State:
        return unpack_state(store.state(state_id), layout)

    def parent(state_id: int) -> int:
        found = store.predecessor(state_id)
        return -1 if found is None else found

    def step(source: int, child: int) -> tuple[int, State] | None:
        for action, target, _ in tracer().runs(store.state(source)):
            if action is None or target is None:
                break
            if safety.code.canonicalise(target) == store.state(child):
                return action, unpack_state(target, layout)
        return None

    size, expanded = store.stored_count, search.expanded
    reader = StateReader(module, size, expanded, values, parent, step, store.is_excluded)
    remains = _remains(safety) if search.stopped is Reason.MEMORY and size else None
    return StoredSearch(store.level_starts, reader, remains)


def _remains(safety: SafetySearch) -> Remains:
    search, store, monitor = safety.result, safety.result.store, safety.monitor
    paths = [
        search.path(end)
        for end in sorted({*search.witnesses})
        if bisect_right(store.level_starts, end) <= _MAX_KEPT_PATH and not store.is_excluded(end)
    ]
    monitored = monitor.claims if monitor is not None and monitor.is_levelled else ()
    return Remains(safety.code.layout, paths, monitored)


def _visited(safety: SafetySearch) -> Visited:
    search, store = safety.result, safety.result.store

    tracer = BranchTracer(search.kernels[-1])
    state, parent = cache(search.state), cache(store.predecessor)  # Paths share their prefixes.

    def witnesses() -> dict[int, set[Branch]]:
        # A wider layout may number the branches differently, so the last kernel names them all.
        return {end: tracer.branches(search.state(end), end) for end in {*search.witnesses}}

    def path_to(end: int) -> Sequence[int]:
        path: list[int] = []
        state_id = None if store.is_excluded(end) else end
        while state_id is not None:
            path.append(state(state_id))
            state_id = parent(state_id)
        return path[::-1]

    def find_missing(states: Sequence[int]) -> set[int]:
        return {state for state in states if not search.has_expanded(state)}

    tree = SearchTree(store.level_starts, path_to, cache(witnesses), tracer.runs)
    return Visited(search.distinct, find_missing, tree)


def _is_reproducible(liveness: LivenessResult) -> bool:
    """Return whether no timeout, lack of memory or interrupt affected the result."""
    return liveness.cutoff not in NONDETERMINISTIC_STOPS and not any(
        isinstance(claim.verdict, Inconclusive) and claim.verdict.reason in NONDETERMINISTIC_STOPS
        for claim in liveness.properties
    )
