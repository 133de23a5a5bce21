"""Vacuity checking of liveness claims with z3, for `mc bmc`."""

from __future__ import annotations

from collections.abc import Sequence
from contextlib import suppress
from dataclasses import replace
from typing import TypeVar

from modelcheck.commands.common.loader import PreparedSpec
from modelcheck.explicit.cpython.choice_enumeration import InternedState, use_context
from modelcheck.explicit.cpython.fairness import FairnessEvaluator
from modelcheck.explicit.cpython.transition_system import TransitionSystem
from modelcheck.explicit.liveness.fair_vacuity import VacuityCheck
from modelcheck.explicit.liveness.lasso_validation import trace_states, violated_fairness
from modelcheck.ir.module import Refinement
from modelcheck.ir.temporal import Temporal
from modelcheck.limits import CancelledError, Deadline
from modelcheck.passes.premises import witness_claim
from modelcheck.semantics.results.vacuity import VacuousPass
from modelcheck.symbolic.bmc.liveness import LassoSearch
from modelcheck.symbolic.encoding.encoder import SpecialisedTransitions
from modelcheck.symbolic.smt.integers import TooWideError
from modelcheck.symbolic.smt.solver import Unknown
from modelcheck.symbolic.values.algebra import EncodingError

_Answer = TypeVar("_Answer")


def vacuous_claims(
    spec: PreparedSpec,
    steps: SpecialisedTransitions,
    claims: Sequence[Temporal],
    clock: Deadline,
    *,
    is_cut: bool,
) -> tuple[VacuousPass, ...]:
    """Return why each of these claims, which have no counterexample, is vacuous, if it is.

    Requires: the behaviours within the constraints have a bounded length.
    Raises: `CancelledError` at a limit.
    """
    machine, vacuous = TransitionSystem(spec.program), list[VacuousPass]()
    with use_context(machine.context):
        fairness = FairnessEvaluator(machine, machine.predicates)
        behaviours = _BoundedBehaviours(machine, fairness, steps, clock)
        check = VacuityCheck(machine, fairness, behaviours, is_cut=is_cut)
        for claim in claims:
            # A query that cannot be encoded leaves the verdict unchanged.
            with suppress(EncodingError, TooWideError):
                if (reason := check.explain(claim, fairness.kinds)) is not None:
                    vacuous.append(VacuousPass(claim.name, reason))
    return tuple(vacuous)


class _BoundedBehaviours:
    """Implements `Behaviours` by unrolling until no longer trace exists."""

    def __init__(
        self,
        machine: TransitionSystem,
        fairness: FairnessEvaluator,
        steps: SpecialisedTransitions,
        clock: Deadline,
    ) -> None:
        self._machine, self._fairness, self._steps, self._clock = machine, fairness, steps, clock

    def has_fair_witness(self, claim: Temporal, premise: int | None) -> bool:
        return self.violating_cycle(witness_claim(claim, premise), self._fairness) is not None

    def witness_prefix(
        self, claim: Temporal, premise: int | None
    ) -> Sequence[InternedState] | None:
        lassos = self._new_lasso_search(witness_claim(claim, premise), self._fairness)
        while (prefix := _unwrap_or_cancel(lassos.find_bad_prefix(lassos.queries))) is None:
            if not _unwrap_or_cancel(lassos.apply_constraints()):
                return None
            lassos.add_step()
        return trace_states(self._machine, prefix.trace)

    def violating_cycle(
        self, claim: Temporal | Refinement, fairness: FairnessEvaluator
    ) -> Sequence[InternedState] | None:
        if not isinstance(claim, Temporal):
            return None
        lassos = self._new_lasso_search(claim, fairness)
        while _unwrap_or_cancel(lassos.apply_constraints()):
            while (lasso := _unwrap_or_cancel(lassos.find_lasso(lassos.queries))) is not None:
                last = trace_states(self._machine, lasso.trace)[-1:]  # every behaviour ends
                violated = violated_fairness(fairness, last, 0)
                if not violated:
                    return last
                lassos.add_fairness(violated)
            lassos.add_step()
        return None

    def _new_lasso_search(self, claim: Temporal, fairness: FairnessEvaluator) -> LassoSearch:
        module = replace(self._machine.program.module, temporal=(claim,))
        excludes_faults = fairness.excludes_faults
        return LassoSearch(self._steps, module, None, self._clock, excludes_faults=excludes_faults)


def _unwrap_or_cancel(answer: _Answer | Unknown) -> _Answer:
    if isinstance(answer, Unknown):
        raise CancelledError(answer.reason)
    return answer
