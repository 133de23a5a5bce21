"""The Python engine: sequential BFS, plus vacuity and liveness checks."""

from __future__ import annotations

from collections.abc import Callable, Sequence
from dataclasses import replace
from functools import cache, partial
from itertools import filterfalse
from typing import Final

from modelcheck import limits
from modelcheck.engines.claim_hits import HitLog
from modelcheck.engines.model import INIT_ACTION, Branch, StepError
from modelcheck.engines.options import Options
from modelcheck.engines.python import hidden_deadlock
from modelcheck.engines.python.choice_enumeration import InternedState
from modelcheck.engines.python.claims import bound_claims, check_assumptions
from modelcheck.engines.python.clause_coverage import ClauseCoverage
from modelcheck.engines.python.loaded_spec import Program
from modelcheck.engines.python.parameter_domains import claim_bindings
from modelcheck.engines.python.spec_model import SpecModel, module_signature, spec_model
from modelcheck.engines.python.temporal_claims import PropositionError
from modelcheck.engines.python.transition_system import TransitionSystem
from modelcheck.engines.sequential_bfs import SequentialBFS
from modelcheck.engines.settlement import conclude
from modelcheck.ir.claims import ClaimKind
from modelcheck.ir.module import Typed
from modelcheck.liveness.acyclic.path_check import check_path
from modelcheck.liveness.checker import check_liveness
from modelcheck.liveness.early_detection import EarlyDetection
from modelcheck.liveness.lasso_finder import PythonStateGraph
from modelcheck.liveness.recovery import BackwardSearch, Condition, check_recovery
from modelcheck.liveness.result import LivenessResult, merge_results
from modelcheck.liveness.safety_vacuity import (
    hidden_deadlock_diagnostic,
    vacuity_diagnostics,
    wasteful_ghosts,
    with_vacuity_advice,
)
from modelcheck.liveness.stuck_states import StuckStates
from modelcheck.passes.coverage_instrumentation import instrument_claims
from modelcheck.results import verdict as verdicts
from modelcheck.results.vacuity import VacuousPass
from modelcheck.results.verdict import Result
from modelcheck.runner.drivers.searched import (
    Searched,
    SearchTree,
    StateReader,
    StoredSearch,
    Visited,
)
from modelcheck.semantics.trace import State

_EARLY_CHECK_STEPS: Final = 1 << 14
"""A search of fewer steps ends too soon to gain from checking liveness early."""


def explore(
    program: Program,
    options: Options | None = None,
    observer: limits.ProgressObserver | None = None,
) -> Result:
    """Model-check `program` by running its class in CPython.

    Every counterexample and witness is a shortest one and has been replayed.  Ctrl-C ends the
    search like a limit.  False assumptions are reported but do not prevent the search.
    Raises: `InternalError` if a trace fails to replay.
    Cost: time linear in the generated states, memory linear in the distinct states.
    """
    options = options or Options()
    deadline = limits.Deadline.start(options.limits, observer)
    try:
        search = deadline.run_with_limits(
            lambda: _SpecSearch(spec_model(program), options, deadline)
        )
    except limits.STOP_EXCEPTIONS as error:
        return empty_result(program, options, limits.stop_reason(error))
    result = conclude(search.check_all_claims(), deadline)
    if program.runtime is not None:
        result = replace(result, slowdowns=program.runtime.slowdowns(result.statistics.distinct))
    if options.on_stored is not None:
        options.on_stored(search.stored())
    if options.on_searched is not None:
        visited = search.visited() if result.is_search_finished else None
        options.on_searched(Searched(search.system, visited))
    return result


def empty_result(program: Program, options: Options, reason: verdicts.Reason) -> Result:
    """Return the result of a search that stopped before its first state."""
    signature, names = module_signature(program.module), options.properties
    hits: HitLog[None] = HitLog()
    return Result(
        method=verdicts.Method.EXHAUSTIVE,
        statistics=verdicts.Statistics(0, 0, 0),
        complete=False,
        stopped=reason,
        properties=hits.claim_results(signature.claims, names, reason),
        covers=hits.cover_results(signature.claims, names),
        actions=tuple(verdicts.ActionCount(action.name, 0) for action in signature.actions),
        assumptions=check_assumptions(program),
    )


class _SpecSearch(SequentialBFS):
    """The BFS with the analyses that need the spec's IR: vacuity and liveness."""

    def __init__(self, model: SpecModel, options: Options, deadline: limits.Deadline) -> None:
        self._evaluator = model.claims(options.properties)
        super().__init__(model, self._evaluator, options, deadline)
        self.system = system = model.system
        self._module = module = system.program.module
        # Without bodies there are no clauses to cover, and no action is known to be unobserved.
        lowered = module if module.has_bodies else Typed(replace(module, claims=()))
        self._coverage = ClauseCoverage(
            lowered, instrument_claims(lowered), options.properties, system.instances.to_values
        )
        can_mask = module.has_bodies or self._evaluator.has_finals
        self._unreached_finals = bound_claims(system.program, ClaimKind.FINAL)
        masking = hidden_deadlock.masking_actions(module) if can_mask else frozenset[int]()
        self._deadlock_detector = hidden_deadlock.HiddenDeadlockDetector[InternedState](
            masking, has_finals=self._evaluator.has_finals
        )
        self._early = EarlyDetection(module, options, deadline, _EARLY_CHECK_STEPS)
        self._stuck = StuckStates(system, options.properties)
        self._is_prefix_due = False
        self._first_sources: dict[int, int] = {}
        """The first state in which each action is enabled."""

    def step_weight(self) -> int:
        runtime = self.system.program.runtime
        return 1 if runtime is None else runtime.step_weight()

    def visited(self) -> Visited:
        runs = self.system.branch_runs
        tree = SearchTree(self._level_starts, self._states_to, self._witnesses, runs)
        return Visited(len(self._states), self._find_missing, tree)

    def stored(self) -> StoredSearch:
        states, to_values = self._states, self.system.instances.to_values

        def values(state_id: int) -> State:
            return to_values(states[state_id])

        def step(parent: int, child: int) -> tuple[int, State] | None:
            with self._model.activate():
                for transition in self.system.successors(states[parent]):
                    if transition.target == states[child]:
                        return transition.action, values(child)
            return None

        parent = self._parents.__getitem__
        reader = StateReader(self._module, len(states), self._expanded, values, parent, step)
        return StoredSearch(self._level_starts, reader)

    def _progress(self, seconds: float) -> limits.Progress:
        progress, runtime = super()._progress(seconds), self.system.program.runtime
        if runtime is None:
            return progress
        return replace(progress, slow_modes=runtime.slowdowns(progress.distinct))

    def _witnesses(self) -> dict[int, set[Branch]]:
        if (probed := self.system.branch_witnesses()) is not None:
            return {self._ids[state]: {*probed[state]} for state in probed if state in self._ids}
        witnesses: dict[int, set[Branch]] = {}
        for action, state_id in self._first_sources.items():
            witnesses.setdefault(state_id, set()).add(Branch(action, is_taken=True))
        return witnesses

    def _find_missing(self, states: Sequence[InternedState]) -> set[InternedState]:
        return {state for state in states if state not in self._ids}

    def _states_to(self, end: int) -> list[InternedState]:
        return [self._states[state_id] for state_id in self._path_to(end)]

    def check_all_claims(self) -> Result:
        """Search, settle every verdict, and then add advice."""
        options, deadline = self._options, self._deadline
        with self._model.activate():
            stopped = self.run()
            coverage = self._evaluator.abstract_action_coverage()
            result = replace(self.build_result(stopped), refinement_coverage=coverage)
            stopped = result.stopped  # A limit may have ended the replay.
            graph = cache(partial(self._recovery_graph, stopped))
            recovery = self._check_recovery(graph, stopped)
            if options.properties is not None:
                result = self._check_stuck(result, graph)
            liveness = self._check_liveness(self._counts, options, deadline, stopped)
            liveness = self._early.finish(liveness, stopped, self._counts, self._check_liveness)
            result = merge_results(merge_results(self._with_advice(result), recovery), liveness)
            return self._check_stuck(result, graph) if options.properties is None else result

    def _check_stuck(
        self, result: Result, graph: Callable[[int | None], PythonRecoveryGraph]
    ) -> Result:
        if not self._options.checks_stuck(self._module):
            return result
        from modelcheck.liveness.stuck_instances import check_stuck  # only for processes

        return check_stuck(
            result,
            self.system,
            self._options,
            lambda conditions, _: ((graph(None), condition) for condition in conditions),
            self._deadline,
        )

    def checks_steps(self) -> bool:
        return self._evaluator.checks_steps or self._coverage.needs_steps

    def on_state(self, state: InternedState, /) -> None:
        for final in self._unreached_finals:
            may_be_true = not final.has_no_bindings(state, truth=True)
            if may_be_true and final.is_true_in(self.system.instances.instance_over(state)):
                self._unreached_finals = [x for x in self._unreached_finals if x is not final]

    def on_step(self, before: InternedState, after: InternedState, /) -> None:
        if self._coverage.needs_steps:
            self._coverage.observe(after, before)

    def on_expanded(self, state: InternedState, edges: list[tuple[int, InternedState]], /) -> None:
        self._deadlock_detector.record_state(state, edges, lambda: self._evaluator.is_final(state))
        if len(self._first_sources) < len(self._action_counts):
            for action, _ in edges:
                self._first_sources.setdefault(action, self._expanded)
        if self._early.is_active:
            self._stuck.record_steps(self._expanded, state, edges)

    def on_counts(self, search: limits.Prefix, /) -> bool:
        early = self._early
        self._is_prefix_due = early.record_counts(search)
        return self._is_prefix_due or (
            early.is_active and early.is_long and self._stuck.scan(self._states, search.expanded)
        )

    def on_pause(self) -> bool:
        early = self._early
        if self._is_prefix_due and early.check_due_prefix(self._check_liveness, self._progress):
            return True
        return any(
            early.check_now(partial(self._check_path, *suspect), self._counts, self._progress)
            for suspect in iter(self._stuck.take_suspect, None)
        )

    def _check_path(
        self, name: str, end: int, _: limits.Prefix, options: Options, deadline: limits.Deadline
    ) -> LivenessResult:
        own = replace(options, properties=frozenset({name}))
        return check_path(self.system, self._states_to(end), own, deadline)

    def _with_advice(self, result: Result) -> Result:
        module, names = self._module, self._options.properties
        result = with_vacuity_advice(
            result, names, self._deadline, self._find_vacuity, self._find_hidden_deadlock
        )
        ghosts = wasteful_ghosts(module, lambda: self._states) if module.has_bodies else ()
        return replace(self.with_best_traces(result), unused_ghosts=ghosts)

    def _check_liveness(
        self,
        prefix: limits.Prefix,
        options: Options,
        deadline: limits.Deadline,
        stopped: verdicts.Reason | None = verdicts.Reason.STATES,
    ) -> LivenessResult:
        # Lassos are confined to the expanded states, whose successors are all known.
        parents = self._parents[: prefix.expanded]
        initial_ids = [index for index, parent in enumerate(parents) if parent == INIT_ACTION]
        ids = {state: index for index, state in enumerate(self._states[: prefix.expanded])}
        graph = PythonStateGraph(
            self._states[: prefix.stored],
            ids,
            initial_ids,
            self._path_to,
            self.system.predicates,
            self._evaluator.excludes_step,
        )
        unexpanded = [state for state in self._initial if state not in ids]
        return check_liveness(self.system, graph, lambda: unexpanded, options, stopped, deadline)

    def _recovery_graph(
        self, stopped: verdicts.Reason | None, size: int | None
    ) -> PythonRecoveryGraph:
        expanded = self._states[: min(self._expanded, size or self._expanded)]
        is_excluded = self._evaluator.excludes_step
        cutoff = stopped if size is None else verdicts.Reason.STATES
        return PythonRecoveryGraph(self.system, expanded, self._path_to, is_excluded, cutoff)

    def _check_recovery(
        self, graph: Callable[[int | None], PythonRecoveryGraph], stopped: verdicts.Reason | None
    ) -> LivenessResult:
        system = self.system
        return check_recovery(
            system,
            self._options,
            lambda claim, size, _: (graph(size), claim_bindings(claim.function, system.program)),
            stopped,
            self._deadline,
        )

    def _find_vacuity(
        self, properties: tuple[verdicts.PropertyResult, ...]
    ) -> tuple[VacuousPass, ...]:
        coverage, finals = self._coverage, [final.name for final in self._unreached_finals]
        coverage.finish(self._states, self._deadline.advice.count_python_steps)
        module, claims = self._module, properties
        if not module.has_bodies:  # Without clauses, nothing shows that a claim holds vacuously.
            claims = tuple(
                claim for claim in claims if not isinstance(claim.verdict, verdicts.Holds)
            )
        return vacuity_diagnostics(module, coverage.probes, coverage.uncovered, finals, claims)

    def _find_hidden_deadlock(self) -> tuple[VacuousPass, ...]:
        detector = self._deadlock_detector
        finals = self._module.claims_of_kind(ClaimKind.FINAL)
        is_final_reached = len(self._unreached_finals) < len(finals)
        if not is_final_reached and detector.are_all_always_enabled:
            return ()
        deadlocked = detector.hidden_deadlocks(self._evaluator.is_final)
        if not deadlocked or not (self._evaluator.has_finals or self._has_unmasked_cycle()):
            return ()
        first = min(self._ids[state] for state in deadlocked)
        enabled = [step.action for step in self.system.successors(self._states[first])]
        return (hidden_deadlock_diagnostic(self.system, self._transitions_to(first), enabled),)

    def _has_unmasked_cycle(self) -> bool:
        """Return whether the actions that are not always enabled can go on forever."""
        leading = self._states[: hidden_deadlock.CYCLE_SEARCH_LIMIT]
        self._deadline.advice.count_states(len(leading))
        return hidden_deadlock.has_cycle(
            {
                state: {
                    after
                    for action, _, _, after in self.system.successors(state)
                    if not isinstance(after, StepError)
                    and self._deadlock_detector.is_progress_step(action, state, after)
                }
                for state in leading
            }
        )


class PythonRecoveryGraph:
    """A `RecoveryGraph` with predecessor lists."""

    def __init__(
        self,
        system: TransitionSystem,
        expanded: Sequence[InternedState],
        path_to: Callable[[int], list[int]],
        is_excluded_step: Callable[[InternedState, InternedState], bool],
        stopped: verdicts.Reason | None,
    ) -> None:
        """Reverse the steps between the `expanded` states, which are in BFS order."""
        self._states, self._path_to = expanded, path_to
        self.size = len(expanded)
        self._predecessors: list[list[int]] = [[] for _ in range(self.size + 1)]
        """By actions that are not faults.  The last id stands for every unknown target."""
        self._fault_steps: list[tuple[int, int, int]] = []
        """The source, action and target of each."""
        self.cutoff = stopped if expanded else stopped or verdicts.Reason.EVALUATION
        ids = {state: state_id for state_id, state in enumerate(expanded)}
        actions = system.program.module.actions
        for source, state in enumerate(expanded):
            for action, after in dict.fromkeys(
                [(step.action, step.target) for step in system.successors(state)]
            ):
                target = self.size
                if isinstance(after, StepError):
                    self.cutoff = verdicts.Reason.EVALUATION
                elif after in ids and not is_excluded_step(state, after):
                    target = ids[after]
                if actions[action].fault:
                    self._fault_steps.append((source, action, target))
                else:
                    self._predecessors[target].append(source)

    def search_backward(self, condition: Condition) -> BackwardSearch:
        """Search backward from the condition and from the unknown targets."""
        reached: set[int] = set()
        ids, is_satisfied = range(self.size), False
        # Unless an error must be found, deep goals spare most evaluations.
        for state_id in (
            ids if condition.can_raise else filterfalse(reached.__contains__, ids[::-1])
        ):
            try:
                if condition.is_true_in(self._states[state_id]):
                    is_satisfied = True
                    self._propagate({state_id} - reached, reached, {})
            except PropositionError:
                return BackwardSearch(first_error=state_id)
        self._propagate({self.size}, reached, {})
        first = next(filterfalse(reached.__contains__, ids), None)
        if first is None or not self._fault_steps:
            return BackwardSearch(first, is_satisfied)
        faults: set[int] = set()
        by_fault: dict[int, list[int]] = {}
        for source, action, target in self._fault_steps:
            by_fault.setdefault(target, []).append(source)
            if target in reached and source not in reached:
                faults.add(action)
        self._propagate(reached, reached, by_fault)
        lost = next(filterfalse(reached.__contains__, ids), None)
        return BackwardSearch(lost, is_satisfied, None, first, frozenset(faults))

    def _propagate(
        self, goals: set[int], reached: set[int], more_predecessors: dict[int, list[int]]
    ) -> None:
        """Add to `reached` the goals, and the states that lead to one."""
        worklist = list(goals)
        reached.update(worklist)
        while worklist:
            target = worklist.pop()
            for source in (*self._predecessors[target], *more_predecessors.get(target, ())):
                if source not in reached:
                    reached.add(source)
                    worklist.append(source)

    def path(self, state_id: int) -> list[InternedState]:
        """Return a shortest path to the state."""
        return [self._states[index] for index in self._path_to(state_id)]
