"""The implicit check `stuck`: partial deadlocks of processes, by backward reachability.

An instance is *stuck* in a state that reaches no state that is final, or in which the instance is
exempt or has a step that changes the state.  That is a `@recoverable` condition for each instance.

An instance is exempt if it has ended, waits at an `unfair` label, or is an idle server. A *server*
has a top-level `while True:`, and is idle at the first `yield`s of an iteration. A loop that is
followed by a `yield` in the same block is a retry loop, and does not make a server.

After a complete search without a deadlock, the first of these is reported, with a shortest trace:

- a stuck instance that is not a server, which is the only kind that violates `--property stuck`;
- a stuck server, which may just be sleeping in `Condition.wait`;
- an instance that only a fault can free, as when `cancels=1` masks a deadlock.

`--property stuck` lifts the budget for advice, and is inconclusive if the check cannot finish. A
claim or cover of the spec that is named `stuck` replaces the check.
"""

from __future__ import annotations

from collections.abc import Callable, Iterable, Iterator, Sequence
from dataclasses import replace
from typing import NamedTuple, TypeAlias

from modelcheck.engines.model import StepError, target_states
from modelcheck.engines.options import Options
from modelcheck.engines.python.choice_enumeration import InternedState
from modelcheck.engines.python.claim_evaluator import ClaimEvaluator
from modelcheck.engines.python.transition_system import TransitionSystem
from modelcheck.engines.settlement import confirm_violation, keep_violations
from modelcheck.ir import expr as ex
from modelcheck.ir import types as ty
from modelcheck.ir.claims import IMPLICIT_CLAIMS, STUCK, ClaimKind
from modelcheck.ir.module import Claim, Module
from modelcheck.ir.processes import Instance, Process
from modelcheck.ir.stmt import Function, Parameter, Return
from modelcheck.ir.type_relations import union_members
from modelcheck.limits import STOP_EXCEPTIONS, Deadline, stop_reason
from modelcheck.liveness.checker import PARTIAL_GRAPH_REASONS, leaves_usable_graph
from modelcheck.liveness.lasso_finder import trace_through
from modelcheck.liveness.recovery import RecoveryGraph, future_of
from modelcheck.results import verdict as verdicts
from modelcheck.results.vacuity import StuckInstance, VacuousPass
from modelcheck.results.verdict import Advice, Reason, Result
from modelcheck.source.diagnostic import InternalError


class ProgressCondition:
    """The state is final, or else the instance, if one is given, is exempt or can change it."""

    can_raise = False

    def __init__(self, system: TransitionSystem, instance: Instance | None = None) -> None:
        self.system = system
        self.process = instance.process if instance else None
        self.name = instance.process.name if instance else ""
        self.values = (instance.identifier,) if instance and instance.process.parameter else ()
        self.is_server = instance is not None and instance.process.is_server
        self._claims = ClaimEvaluator(system, frozenset())

    def instance_in(self, state: InternedState) -> Instance:
        """Return the instance, at its place in this state."""
        instances = self.system.program.module.instances(self.system.instances.to_values(state))
        own = (x for x in instances if x.process is self.process)
        return next(x for x in own if self.values in {(), (x.identifier,)})

    def is_true_in(self, state: InternedState) -> bool:
        """Evaluate the condition.  A step that raises counts as a change."""
        system = self.system
        if (is_final := self._claims.is_final(state)) or self.process is None:
            return is_final
        if (place := self.instance_in(state).place).may_wait_forever:
            return True
        index = [action.name for action in system.program.module.actions].index(place.action or "")
        return any(
            isinstance(after, StepError) or not system.is_same_state(after, state)
            for _, arguments, _, after in list(system.action_successors(index, state))
            if system.argument_values(index, arguments) == self.values
        )


def progress_claim(module: Module, process: Process | None) -> Claim:
    """Return the IR of a `ProgressCondition`, with the identifier as its parameter."""
    finals = module.claims_of_kind(ClaimKind.FINAL)
    tests: list[ex.Expr] = [ex.Call(x.function, (), old=False, type=ty.BOOL) for x in finals]
    parameters: tuple[Parameter, ...] = ()
    if process is not None:
        type_ = next(field.type for field in module.fields if field.name == process.name)
        frame: ex.Expr = ex.FieldRead(process.name, old=False, type=type_)
        arguments: tuple[ex.Expr, ...] = ()
        if isinstance(type_, ty.MapType):
            parameters, arguments = (Parameter("id", type_.key),), (ex.Local("id", type_.key),)
            frame = ex.Lookup(frame, arguments[0], type_.value)
        exempt = {place.frame for place in process.places if place.may_wait_forever}
        records = (x for x in union_members(frame.type) if isinstance(x, ty.RecordType))
        tests.append(ex.IsInstance(frame, tuple(x for x in records if x.name in exempt)))
        actions = dict.fromkeys(x.action for x in process.places if not x.may_wait_forever)
        tests += (ex.Possible(action, arguments) for action in actions if action)
    body = (Return(ex.Or(tuple(tests)) if len(tests) > 1 else tests[0]),)
    function = Function(process.name if process else "", parameters, body, ty.BOOL)
    return Claim(ClaimKind.RECOVERABLE, replace(function, span=module.span), over_steps=False)


def progress_conditions(system: TransitionSystem) -> list[ProgressCondition]:
    """Return a condition for each instance that is not always exempt."""
    first = next(iter(target_states(system.initial_transitions())))
    return [
        ProgressCondition(system, instance)
        for instance in system.program.module.instances(system.instances.to_values(first))
        if not all(place.may_wait_forever for place in instance.process.places)
    ]


GraphSource: TypeAlias = Callable[
    [Sequence[ProgressCondition], Deadline], Iterable[tuple[RecoveryGraph, ProgressCondition]]
]
"""Yields a condition of each orbit, with a graph whose symmetry preserves it."""


def check_stuck(
    result: Result,
    system: TransitionSystem,
    options: Options,
    graphs: GraphSource,
    deadline: Deadline,
) -> Result:
    """Add to `result` a warning about a stuck instance and, if `stuck` is selected, its verdict.

    Unless it is selected, it is advice.
    Requires: `options.checks_stuck`; the system's context is active.
    Cost: linear in the edges, for each instance.
    """
    if options.properties is None:
        return _with_warning(result, system, graphs, deadline)
    end, cutoff = None, result.stopped
    if not result.statistics.distinct:
        cutoff = cutoff or Reason.EVALUATION
    elif leaves_usable_graph(cutoff):
        try:
            deadline.begin_phase("stuck instances")
            end, cutoff = deadline.run_with_limits(lambda: _search(system, graphs, deadline))
        except STOP_EXCEPTIONS as error:
            cutoff = stop_reason(error)
    completeness = verdicts.Completeness(result.method, cutoff or result.stopped)
    verdict: verdicts.Verdict = completeness.verdict()
    if end is not None and not (end.condition.is_server or end.faults):
        verdict = confirm_violation(deadline, STUCK, len(end.path) - 1, end.violation)
    elif end is not None and (found := deadline.advise(Advice.STUCK, end.describe)):
        result = replace(result, untested=(*result.untested, VacuousPass(STUCK, found)))
    claim = verdicts.PropertyResult(STUCK, ClaimKind.STUCK, verdict)
    keep_violations(options, claim)
    return replace(result, properties=(*result.properties, claim))


def _with_warning(
    result: Result, system: TransitionSystem, graphs: GraphSource, deadline: Deadline
) -> Result:
    reported = (x.name for x in (*result.properties, *result.untested))
    if not result.is_search_finished or not IMPLICIT_CLAIMS.keys().isdisjoint(reported):
        return result
    if not result.statistics.distinct:
        return result.without_advice(Advice.STUCK, Reason.EVALUATION)

    def warn() -> Result:
        deadline.advice.count_states(result.statistics.distinct)
        end, cutoff = _search(system, graphs, deadline)
        if end is not None:
            return replace(result, untested=(*result.untested, VacuousPass(STUCK, end.describe())))
        is_complete = cutoff in {None, Reason.CONSTRAINT}
        return result if is_complete else result.without_advice(Advice.STUCK, cutoff)

    return deadline.advise(Advice.STUCK, warn) or result


class _DeadEnd(NamedTuple):
    """A path after which `condition`, one of `conditions`, is reachable only by the `faults`."""

    conditions: Sequence[ProgressCondition]
    condition: ProgressCondition
    path: Sequence[InternedState]
    faults: frozenset[int]

    def rank(self) -> tuple[bool, bool, int]:
        """Return a key that puts the most serious first, and then the shortest."""
        return bool(self.faults), self.condition.is_server, len(self.path)

    def describe(self) -> StuckInstance:
        conditions, condition, path, faults = self
        system, instance = condition.system, condition.instance_in(path[-1])
        names = tuple(system.program.module.actions[fault].name for fault in sorted(faults))
        if faults:
            title, needed = _title(instance), " or ".join(f"`{name}`" for name in names)
            message = f"{title} is blocked until the fault {needed}, which may never happen"
        else:
            message = describe_stuck(conditions, path[-1], condition)
        trace = trace_through(system, path)
        return StuckInstance(message, trace, instance.place.sites[-1], condition.is_server, names)

    def violation(self) -> verdicts.Violated:
        found = self.describe()
        return verdicts.Violated(found.trace, (), found.message)


def _search(
    system: TransitionSystem, graphs: GraphSource, deadline: Deadline
) -> tuple[_DeadEnd | None, Reason | None]:
    """Return the most serious finding with a shortest trace, and why there may be others."""
    module, conditions = system.program.module, progress_conditions(system)
    cutoff: Reason | None = None

    def dead_ends(
        conditions: Sequence[ProgressCondition],
    ) -> Iterator[tuple[RecoveryGraph, ProgressCondition, int, frozenset[int]]]:
        nonlocal cutoff
        for graph, condition in graphs(conditions, deadline):
            if cutoff in {None, Reason.CONSTRAINT}:
                cutoff = graph.cutoff or cutoff
            if graph.cutoff not in {None, Reason.EVALUATION, *PARTIAL_GRAPH_REASONS}:
                return
            search = graph.search_backward(condition)
            if search.first_unrecoverable is not None:
                yield graph, condition, search.first_unrecoverable, frozenset()
            elif search.first_needing_fault is not None:
                yield graph, condition, search.first_needing_fault, search.faults

    # A spec that can always terminate needs one search, with all its symmetry.
    if module.claims_of_kind(ClaimKind.FINAL) and not any(dead_ends([ProgressCondition(system)])):
        return None, cutoff
    ends = [
        _DeadEnd(conditions, condition, graph.path(state_id), faults)
        for graph, condition, state_id, faults in dead_ends(conditions)
    ]
    return min(ends, key=_DeadEnd.rank, default=None), cutoff


def describe_stuck(
    conditions: Iterable[ProgressCondition], state: InternedState, known: ProgressCondition
) -> str:
    """Name the `known` stuck instance, and the others that a short forward search confirms."""
    futures = {condition: future_of(condition, state) for condition in conditions}
    if futures[known] is None:
        message = f"{_title(known.instance_in(state))} is not stuck in CPython"
        raise InternalError(message)
    stuck = (x for x, future in futures.items() if x is known or (future and future.is_complete))
    *others, last = (_title(condition.instance_in(state)) for condition in stuck)
    subject = f"{', '.join(others)} and {last} are" if others else f"{last} is"
    return f"{subject} blocked forever, and no final state is reachable"


def _title(instance: Instance) -> str:
    return f"`{replace(instance, frame=None)}`"
