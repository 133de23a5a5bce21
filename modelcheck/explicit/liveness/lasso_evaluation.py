"""Evaluate a liveness claim on one lasso or terminated trace."""

from __future__ import annotations

from bisect import bisect_left
from contextlib import suppress
from dataclasses import replace
from itertools import pairwise
from typing import TYPE_CHECKING

from modelcheck.explicit.cpython.fairness import FairnessEvaluator
from modelcheck.explicit.cpython.parameter_domains import claim_arguments
from modelcheck.explicit.cpython.temporal_claims import PropositionError, TemporalInstance
from modelcheck.explicit.liveness.fair_refinement import AbstractFairness, AbstractFairnessClaim
from modelcheck.explicit.liveness.lasso_trace import lasso_counterexample
from modelcheck.explicit.liveness.lasso_validation import LassoGraph
from modelcheck.ir.module import Refinement
from modelcheck.semantics.ltl.bad_prefix import is_refuted
from modelcheck.semantics.ltl.lasso import Lasso, Position, satisfies

if TYPE_CHECKING:
    from collections.abc import Hashable, Sequence

    from modelcheck.explicit.cpython.choice_enumeration import InternedState
    from modelcheck.explicit.cpython.transition_system import TransitionSystem
    from modelcheck.ir.temporal import Temporal
    from modelcheck.semantics.results.verdict import Violated
    from modelcheck.semantics.trace import Binding


class LassoEvaluator:
    """Evaluates one binding of a claim on given lassos.

    Requires: the machine's execution context is active for every call.
    """

    def __init__(
        self, machine: TransitionSystem, claim: Temporal | Refinement, binding: Binding
    ) -> None:
        """Take a claim and a value for each of its parameters.

        For a refinement, the claim is all of the abstract spec's fairness.
        """
        self._machine = machine
        self._claim = claim
        self._binding = binding
        self.fairness = FairnessEvaluator(machine, machine.predicates)
        self._instance: TemporalInstance | None = None

    def violation(self, states: Sequence[InternedState], loop: int) -> Violated | None:
        """Return the violation if the lasso is fair and falsifies the claim, else `None`.

        The cycle starts at index `loop`; if that is the last index, the lasso stutters there.
        """
        is_stuttering = loop == len(states) - 1
        try:
            if is_stuttering and self.fairness.first_enabled_name(states[-1]) is not None:
                return None
            if not is_stuttering and self.fairness.violated_constraints(states, loop):
                return None
            steps = [(states[0], states[0]), *pairwise((*states, states[loop]))]
            for instance in self._claim_instances(states):
                positions = tuple(Position(instance.evaluate_propositions(*each)) for each in steps)
                if not satisfies(instance.formula, Lasso(positions, loop + 1)):
                    return self._build_violation(instance, states, loop)
        except PropositionError:
            pass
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
        claim, machine = self._claim, self._machine
        if isinstance(claim, Refinement):
            return AbstractFairness(machine, claim).fairness_claims(LassoGraph(states))
        arguments = claim_arguments(claim.head, self._binding, machine.program)
        self._instance = TemporalInstance(machine, claim, arguments, states[0])
        return [self._instance]

    def _build_violation(
        self, instance: TemporalInstance, states: Sequence[InternedState], loop: int
    ) -> Violated:
        is_abstract = isinstance(instance, AbstractFairnessClaim)
        binding = instance.binding() if is_abstract else self._binding
        violation = lasso_counterexample(self._machine, self.fairness, states, loop, binding)
        return replace(
            violation, message=instance.describe_violation(loop) if is_abstract else None
        )
