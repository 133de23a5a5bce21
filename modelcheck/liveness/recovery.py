"""Verdicts on `@recoverable` claims, from backward reachability on the explored graph.

A state is *unrecoverable* if it reaches neither the condition nor a state whose successors are not
all known: one that is unexpanded, outside the constraints, or has a step that raises.

So a search that reached a limit still reports the counterexamples that it can establish. Symmetry
reduction stays on.

The report names the part of the condition that stays false. If there is none, or more than
`_FUTURE_STATES` follow, it says that the reason may differ later. For a spec that is not compiled,
it lists the fields that can still change. It also says if no state satisfies the condition. The
note that a state can recover only by a fault fails nothing, and manifests do not list it.

One backward search for each binding finds the other states.  Those that it misses are closed under
all steps and falsify the condition, so each is a counterexample in the full graph too.  On a
partial graph, a shorter one may be undecided.  CPython replays the first, and searches beyond it.
The claim holds only if the graph is complete and no state is missed.  The search ignores faults at
first, which finds the states that need one.

Algorithm: the CTL formula AG EF, on the quotient by a stabiliser subgroup.
"""

from __future__ import annotations

from collections import deque
from collections.abc import Callable, Iterable, Sequence
from contextlib import suppress
from functools import partial
from itertools import chain
from typing import Final, Protocol, TypeAlias

from modelcheck.engines.model import StepError
from modelcheck.engines.options import Options
from modelcheck.engines.python.call_stack import call_stack
from modelcheck.engines.python.choice_enumeration import InternedState
from modelcheck.engines.python.claim_evaluator import ClaimEvaluator
from modelcheck.engines.python.parameter_domains import Arguments
from modelcheck.engines.python.temporal_claims import PropositionError
from modelcheck.engines.python.transition_system import TransitionSystem
from modelcheck.engines.python.value_conversion import describe_exception, to_value
from modelcheck.engines.settlement import confirm_violation, keep_violations
from modelcheck.ir.claims import ClaimKind
from modelcheck.ir.module import Claim
from modelcheck.ir.values import Value
from modelcheck.limits import RESOURCE_LIMITS, STOP_EXCEPTIONS, Deadline, stop_reason
from modelcheck.liveness.checker import PARTIAL_GRAPH_REASONS, leaves_usable_graph
from modelcheck.liveness.early_detection import overtime_deadline
from modelcheck.liveness.lasso_finder import trace_through
from modelcheck.liveness.result import LivenessResult
from modelcheck.results.vacuity import NeverRecovered, RecoveryByFault, VacuousPass
from modelcheck.results.verdict import (
    Advice,
    Completeness,
    Future,
    Inconclusive,
    Method,
    PropertyResult,
    Reason,
    Verdict,
    Violated,
)
from modelcheck.source.diagnostic import InternalError, SpecError
from modelcheck.source.frozen import frozen

_FIRST_PREFIX, _PREFIX_GROWTH = 256, 4
"""After a limit, the states in the first prefix that is checked, and the factor to the next."""

_FUTURE_STATES: Final = 1000
"""The states beyond a counterexample that CPython visits, to confirm and to explain it."""


@frozen(slots=True)
class BackwardSearch:
    """The outcome for one condition: state ids, and whether any explored state satisfies it."""

    first_unrecoverable: int | None = None
    is_satisfied: bool = False
    first_error: int | None = None
    """The first state in which the condition raises.  The other fields are then meaningless."""
    first_needing_fault: int | None = None
    """The first state that would be unrecoverable without the actions that are faults."""
    faults: frozenset[int] = frozenset()
    """The actions that lead from such a state to one that can recover without a fault."""


class Condition(Protocol):
    """A state predicate.  In compiled code it is the claim `name`, applied to `values`."""

    system: TransitionSystem
    name: str
    can_raise: bool

    @property
    def values(self) -> tuple[Value, ...]: ...

    def is_true_in(self, state: InternedState, /) -> bool:
        """Evaluate the condition.  Raises: `PropositionError`, only if it `can_raise`."""
        ...


class RecoveryGraph(Protocol):
    """The explored states, with ids in BFS order."""

    size: int

    @property
    def cutoff(self) -> Reason | None:
        """Why some states have unknown successors, if any do."""
        ...

    def search_backward(self, condition: Condition, /) -> BackwardSearch:
        """Search backward from the condition and from the states with unknown successors."""
        ...

    def path(self, state_id: int, /) -> list[InternedState]:
        """Return a shortest path of real steps to the state, or to one symmetric to it."""
        ...


GraphSource: TypeAlias = (
    "Callable[[Claim, int | None, Deadline], tuple[RecoveryGraph, Sequence[Arguments]]]"
)
"""Returns a graph of at most so many states, and the bindings on which to check a claim."""


def check_recovery(
    system: TransitionSystem,
    options: Options,
    graph_for: GraphSource,
    stopped: Reason | None,
    deadline: Deadline,
    failures: tuple[type[Exception], ...] = (),
) -> LivenessResult:
    """Return the verdicts on the selected claims, and on `evaluation` if a condition raises.

    `stopped` is why the safety search was cut short, if it was.  After time, memory or Ctrl-C has
    ended that or this check, ever larger prefixes of the search are checked for a short while; then
    the `failures` of the graph only end the check, as there is no time to start afresh.
    Requires: the system's context is active.
    Cost: linear in the edges, for each binding.
    """
    module = system.program.module
    claims = module.recoverable_claims(options.properties)
    results: dict[str, list[PropertyResult]] = {}
    untested: list[VacuousPass] = []

    def check(
        claim: Claim, size: int | None, within: Deadline, notes: list[VacuousPass]
    ) -> tuple[RecoveryGraph, list[PropertyResult]]:
        graph, bindings = within.run_with_limits(lambda: graph_for(claim, size, within))
        conditions = [RecoveryCondition(system, claim, binding) for binding in bindings]
        return graph, _check_claim(claim, graph, conditions, notes, within)

    def check_whole() -> Reason | None:
        for claim in claims:
            deadline.begin_phase(f"recoverability of {claim.name}")
            graph, claim_results = check(claim, None, deadline, untested)
            if graph.cutoff in RESOURCE_LIMITS:  # of a search with less symmetry
                return graph.cutoff
            results[claim.name] = claim_results
            keep_violations(options, *claim_results)
        return stopped

    def check_prefixes(overtime: Deadline) -> None:
        pending, size = [claim for claim in claims if claim.name not in results], _FIRST_PREFIX
        while pending:
            for claim in tuple(pending):
                graph, claim_results = check(claim, size, overtime, [])
                if claim_results[-1].has_violation:
                    results[claim.name] = claim_results
                    keep_violations(options, *claim_results)
                if claim.name in results or graph.size < size:
                    pending.remove(claim)
            size *= _PREFIX_GROWTH

    if leaves_usable_graph(stopped):
        try:
            stopped = check_whole()
        except STOP_EXCEPTIONS as end:
            stopped = stop_reason(end)
    if claims and stopped in RESOURCE_LIMITS:
        overtime = overtime_deadline(module, options, deadline, stopped)
        with suppress(*STOP_EXCEPTIONS, *failures):
            check_prefixes(overtime)
    if stopped is not None:
        results = {
            claim.name: results.get(claim.name, [_result(claim, Inconclusive(stopped))])
            for claim in claims
        }
    return LivenessResult(tuple(chain(*results.values())), tuple(untested))


def _check_claim(
    claim: Claim,
    graph: RecoveryGraph,
    conditions: Sequence[RecoveryCondition],
    untested: list[VacuousPass],
    deadline: Deadline,
) -> list[PropertyResult]:
    if graph.cutoff not in {None, Reason.EVALUATION, *PARTIAL_GRAPH_REASONS}:
        return [_result(claim, Completeness(Method.EXHAUSTIVE, graph.cutoff).verdict())]
    searches = deadline.run_with_limits(lambda: [*map(graph.search_backward, conditions)])
    if first := _earliest(search.first_error for search in searches):
        error = deadline.run_past_limit(
            partial(_evaluation_error, conditions[first[1]], graph.path(first[0]))
        )
        return [_result(claim, Inconclusive(Reason.EVALUATION)), error]
    if first := _earliest(search.first_unrecoverable for search in searches):
        path = graph.path(first[0])
        replay = partial(_counterexample, conditions[first[1]], path)
        return [_result(claim, confirm_violation(deadline, claim.name, len(path) - 1, replay))]
    pairs = zip(searches, conditions, strict=True)
    unsatisfied = next((condition for search, condition in pairs if not search.is_satisfied), None)
    needing_fault = _earliest(search.first_needing_fault for search in searches)
    if graph.cutoff is Reason.CONSTRAINT and unsatisfied is not None:
        untested.append(VacuousPass(claim.name, NeverRecovered(unsatisfied.binding)))
    elif graph.cutoff in {None, Reason.CONSTRAINT} and needing_fault:
        state_id, index = needing_fault
        system, binding = conditions[index].system, conditions[index].binding
        actions = system.program.module.actions
        faults = tuple(actions[fault].name for fault in sorted(searches[index].faults))
        trace = deadline.advise(Advice.VACUITY, lambda: trace_through(system, graph.path(state_id)))
        if trace is not None:
            untested.append(VacuousPass(claim.name, RecoveryByFault(faults, binding, trace)))
    return [_result(claim, Completeness(Method.EXHAUSTIVE, graph.cutoff).verdict())]


def _earliest(state_ids: Iterable[int | None]) -> tuple[int, int] | None:
    """Return the least state id, which has a shortest trace, and the index of its binding."""
    return min(((id_, n) for n, id_ in enumerate(state_ids) if id_ is not None), default=None)


def _counterexample(condition: RecoveryCondition, path: Sequence[InternedState]) -> Violated:
    future = future_of(condition, path[-1])
    if future is None:
        message = f"the last state of the counterexample to {condition.claim.name} can recover"
        raise InternalError(message)
    return Violated(trace_through(condition.system, path), condition.binding, future=future)


def _evaluation_error(
    condition: RecoveryCondition, path: Sequence[InternedState]
) -> PropertyResult:
    try:
        condition.is_true_in(path[-1])
    except PropositionError as raised:
        trace = trace_through(condition.system, path)
        verdict = raised.violation(trace, condition.binding)
        return PropertyResult(ClaimKind.EVALUATION.value, ClaimKind.EVALUATION, verdict)
    message = f"replay does not reproduce the error in {condition.claim.name}"
    raise InternalError(message)


def _result(claim: Claim, verdict: Verdict) -> PropertyResult:
    return PropertyResult(claim.name, claim.kind, verdict)


class RecoveryCondition:
    """A `@recoverable` claim with bound parameters.

    Requires: the transition system's context is active.
    """

    can_raise = True

    def __init__(self, system: TransitionSystem, claim: Claim, arguments: Arguments) -> None:
        self.system, self.claim, self.arguments = system, claim, arguments
        self.binding = system.to_binding(claim.function.parameters, arguments)
        self._method = system.program.method(claim.name)
        self.name = claim.name

    @property
    def values(self) -> tuple[Value, ...]:
        return tuple(map(to_value, self.arguments))

    def is_true_in(self, state: InternedState) -> bool:
        """Evaluate the condition.  Raises: `PropositionError`."""
        self.system.context.previous = None
        try:
            return bool(self._method(self.system.instances.instance_over(state), *self.arguments))
        except (MemoryError, SpecError):
            raise
        except Exception as error:  # noqa: BLE001  # any exception is an evaluation error
            message = f"{self.claim.name} raises {describe_exception(error, self._method)}"
            raise PropositionError(
                self.claim.name, state, state, message, call_stack(error)
            ) from None


class ForwardSearch:
    """Decides for single states whether a condition is reachable, by BFS with memoisation."""

    def __init__(self, condition: Condition, max_states: int) -> None:
        """Allow each query to visit `max_states` states."""
        self._condition, self._max_states = condition, max_states
        self._claims = ClaimEvaluator(condition.system, frozenset())
        self._known: dict[InternedState, bool | None] = {}

    def can_recover(self, start: InternedState) -> bool | None:
        """Return whether the condition is reachable from `start`.

        Return `None` if a constraint, an evaluation error or the state limit leaves that open.
        """
        if start not in self._known:
            parents: dict[InternedState, InternedState | None] = {start: None}
            self._known[start] = self.search(parents)
            if self._known[start] is False:
                self._known |= dict.fromkeys(parents, False)  # `start` reaches all they do
        return self._known[start]

    def search(self, parents: dict[InternedState, InternedState | None]) -> bool | None:
        """Answer as `can_recover` for the state in `parents`, and add the states that are met."""
        queue, is_closed = deque(parents), True
        while queue:
            state = queue.popleft()
            known = self._known.get(state)
            if known is False:
                continue
            if self._claims.check_state_constraints(state)[0]:
                is_closed = False
                continue
            try:
                if known or self._condition.is_true_in(state):
                    self._record_path(state, parents)
                    return True
            except PropositionError:
                is_closed = False
            if len(parents) > self._max_states:
                return None
            for *_, after in list(self._condition.system.successors(state)):
                if isinstance(after, StepError) or self._claims.excludes_step(state, after):
                    is_closed = False
                elif after not in parents:
                    parents[after] = state
                    queue.append(after)
        return False if is_closed else None

    def _record_path(
        self, end: InternedState, parents: dict[InternedState, InternedState | None]
    ) -> None:
        state: InternedState | None = end
        while state is not None:
            self._known[state] = True
            state = parents[state]


def future_of(condition: Condition, start: InternedState) -> Future | None:
    """Return the states that follow `start`, or `None` if the condition is true in one."""
    states: dict[InternedState, InternedState | None] = {start: None}
    can_recover = ForwardSearch(condition, _FUTURE_STATES).search(states)
    if can_recover:
        return None
    _, *later = map(condition.system.instances.to_values, states)
    return Future(tuple(later), is_complete=can_recover is not None)
