"""Evaluate a liveness claim on one lasso or bad prefix, and validate one that an engine found."""

from __future__ import annotations

from bisect import bisect_left
from collections.abc import Hashable, Sequence
from contextlib import suppress
from dataclasses import replace
from itertools import pairwise

from modelcheck.engines.python.choice_enumeration import InternedState, use_context
from modelcheck.engines.python.fairness import FairnessEvaluator
from modelcheck.engines.python.loaded_spec import Program
from modelcheck.engines.python.parameter_domains import claim_arguments
from modelcheck.engines.python.temporal_claims import PropositionError, TemporalInstance
from modelcheck.engines.python.transition_system import TransitionSystem
from modelcheck.ir.module import Refinement
from modelcheck.ir.temporal import Temporal
from modelcheck.ir.values import Value
from modelcheck.liveness.fair_refinement import AbstractFairness, AbstractFairnessClaim
from modelcheck.liveness.lasso_finder import LivenessContext, lasso_counterexample, trace_through
from modelcheck.results.verdict import Violated
from modelcheck.semantics.ltl import Lasso, Position, has_bad_prefix, is_refuted, satisfies
from modelcheck.semantics.trace import Binding, Trace, binding_values
from modelcheck.source.diagnostic import InternalError

SetOfSteps = tuple[str, tuple[Value, ...]]
"""A fairness constraint: its name and its arguments."""


class LassoGraph:
    """The `StateGraph` of a single path."""

    def __init__(self, states: Sequence[InternedState]) -> None:
        self.starts = (0,)
        self.state = states.__getitem__
        self._length = len(states)

    def __len__(self) -> int:
        return self._length

    def successors(self, state_id: int, /) -> Sequence[int]:
        return range(state_id + 1, min(state_id + 2, self._length))

    def path(self, state_id: int, /) -> list[int]:
        return [*range(state_id + 1)]


def lasso_violates(instance: TemporalInstance, states: Sequence[InternedState], loop: int) -> bool:
    """Return whether the lasso whose cycle starts at index `loop` violates the claim."""
    # The state at `loop` has two positions: only the second follows the cycle's last step.
    steps = pairwise((states[0], *states, states[loop]))
    positions = tuple(Position(instance.evaluate_propositions(*step)) for step in steps)
    return not satisfies(instance.formula, Lasso(positions, loop + 1))


def validate_lasso(
    program: Program, name: str, binding: Binding, trace: Trace, loop: int
) -> Violated | tuple[SetOfSteps, ...]:
    """Return the counterexample for a fair lasso, or the constraints that it violates.

    The cycle starts after step `loop`; if that is the last step, the lasso stutters.

    Raises: `InternalError` if the lasso does not violate the claim; `PropositionError`.
    """
    system = TransitionSystem(program)
    with use_context(system.context):
        states = trace_states(system, trace)
        if loop < trace.depth:
            states.pop()
        fairness = FairnessEvaluator(system, system.predicates)
        if not lasso_violates(_instantiate_claim(system, name, binding, states[0]), states, loop):
            message = f"the lasso is not a counterexample to {name}"
            raise InternalError(message)
        violated = violated_fairness(fairness, states, loop)
        return violated or lasso_counterexample(system, fairness, states, loop, binding)


def confirm_bad_prefix(program: Program, name: str, binding: Binding, trace: Trace) -> Violated:
    """Return the violation that a bad prefix shows, replayed in CPython.

    Raises: `InternalError` if the trace does not replay, or is not a bad prefix.
    """
    system = TransitionSystem(program)
    with use_context(system.context):
        states = trace_states(system, trace)
        if not is_bad_prefix(_instantiate_claim(system, name, binding, states[0]), states):
            message = f"the spec's class does not confirm a bad prefix of {name}"
            raise InternalError(message)
        return Violated(trace_through(system, states), binding)


def trace_states(system: TransitionSystem, trace: Trace) -> list[InternedState]:
    """Return the states of a trace in which every step completes."""
    return [system.instances.intern_values(step.state or ()) for step in trace.steps]


def violated_fairness(
    fairness: FairnessEvaluator, states: Sequence[InternedState], loop: int
) -> tuple[SetOfSteps, ...]:
    """Return the constraints that a lasso violates, and those similar to them."""
    similar = fairness.with_siblings(fairness.violated_constraints(states, loop))
    return tuple((x.name, binding_values(fairness.binding(x))) for x in similar)


def _instantiate_claim(
    system: TransitionSystem, name: str, binding: Binding, start: InternedState
) -> TemporalInstance:
    program = system.program
    (claim,) = [claim for claim in program.module.temporal if claim.name == name]
    arguments = claim_arguments(claim.head, binding, program)
    return TemporalInstance(system, claim, arguments, start)


def is_bad_prefix(instance: TemporalInstance, states: Sequence[InternedState]) -> bool:
    """Return whether every behaviour that starts with these states violates the formula.

    A trace on which a condition raises is not a bad prefix.
    """
    with suppress(PropositionError):
        labels = [instance.evaluate_propositions(*step) for step in pairwise((states[0], *states))]
        return is_refuted(instance.formula, labels)
    return False


def shortest_bad_prefix(
    context: LivenessContext, instance: TemporalInstance
) -> list[InternedState] | None:
    """Return the states of a shortest explored bad prefix; the last may lie beyond a cut.

    Raises: `InternalError` if the spec's class does not confirm what the finder found.
    """
    if not has_bad_prefix(instance.formula):
        return None
    for start in context.cut_starts():
        if is_bad_prefix(instance, [start]):
            return [start]
    stem = context.finder.bad_prefix(instance)
    if stem is None:
        return None
    states = [context.graph.state(state_id) for state_id in stem]
    ends = context.fairness.proper_successors(states[-1])
    for candidate in (states, *([*states, end] for end in ends)):
        if is_bad_prefix(instance, candidate):
            return candidate
    message = f"the spec's class does not confirm a bad prefix of {instance.name}"
    raise InternalError(message)


class LassoEvaluator:
    """Evaluates one binding of a claim on given lassos.

    Requires: the system's context is active for every call.
    """

    def __init__(
        self, system: TransitionSystem, claim: Temporal | Refinement, binding: Binding
    ) -> None:
        """Take a claim and a value for each of its parameters.

        For a refinement, the claim is all of the abstract spec's fairness.
        """
        self._system = system
        self._claim = claim
        self._binding = binding
        self.fairness = FairnessEvaluator(system, system.predicates)
        self._instance: TemporalInstance | None = None

    def violation(self, states: Sequence[InternedState], loop: int) -> Violated | None:
        """Return the violation if the lasso is fair and falsifies the claim, else `None`.

        The cycle starts at index `loop`; if that is the last index, the lasso stutters there.
        """
        is_stuttering = loop == len(states) - 1
        with suppress(PropositionError):
            if is_stuttering and self.fairness.first_enabled_name(states[-1]) is not None:
                return None
            if not is_stuttering and self.fairness.violated_constraints(states, loop):
                return None
            for instance in self._claim_instances(states):
                if lasso_violates(instance, states, loop):
                    return self._build_violation(instance, states, loop)
        return None

    def bad_prefix_length(self, states: Sequence[InternedState]) -> int | None:
        """Return the number of steps of the shortest bad prefix of a trace, if it has one."""
        (instance,) = self._claim_instances(states)
        labels: list[int] = []
        with suppress(PropositionError):  # a trace on which a condition raises is no bad prefix
            for step in pairwise((states[0], *states)):
                labels.append(instance.evaluate_propositions(*step))  # noqa: PERF401  # keep the rest
        # Every extension of a bad prefix is one too.
        length = bisect_left(
            range(len(labels)), 1, key=lambda n: is_refuted(instance.formula, labels[: n + 1])
        )
        return length if length < len(labels) else None

    def label(self, before: InternedState, after: InternedState) -> Hashable:
        """Return all that the claim observes of a step in the stem; `None` if that raises.

        Requires: a lasso or trace with the same initial state has been evaluated.
        """
        if self._instance is None:  # a refinement's propositions depend on the lasso
            return before, after
        try:
            return self._instance.evaluate_propositions(before, after)
        except PropositionError:
            return None

    def _claim_instances(self, states: Sequence[InternedState]) -> Sequence[TemporalInstance]:
        claim, system = self._claim, self._system
        if isinstance(claim, Refinement):
            return AbstractFairness(system, claim).fairness_claims(LassoGraph(states))
        arguments = claim_arguments(claim.head, self._binding, system.program)
        self._instance = TemporalInstance(system, claim, arguments, states[0])
        return [self._instance]

    def _build_violation(
        self, instance: TemporalInstance, states: Sequence[InternedState], loop: int
    ) -> Violated:
        is_abstract = isinstance(instance, AbstractFairnessClaim)
        binding = instance.binding() if is_abstract else self._binding
        violation = lasso_counterexample(self._system, self.fairness, states, loop, binding)
        return replace(
            violation, message=instance.describe_violation(loop) if is_abstract else None
        )
