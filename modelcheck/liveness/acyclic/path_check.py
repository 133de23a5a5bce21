"""Check temporal claims on a single path, which confirms a state that a claim is stuck in."""

from __future__ import annotations

from collections.abc import Sequence
from dataclasses import replace

from modelcheck.engines.options import Options
from modelcheck.engines.python.choice_enumeration import InternedState
from modelcheck.engines.python.claim_evaluator import ClaimEvaluator
from modelcheck.engines.python.transition_system import TransitionSystem
from modelcheck.ir.claims import ClaimKind
from modelcheck.limits import Deadline
from modelcheck.liveness.checker import check_liveness
from modelcheck.liveness.lasso_finder import PythonStateGraph
from modelcheck.liveness.result import LivenessResult
from modelcheck.results.verdict import Reason


def check_path(
    system: TransitionSystem, states: Sequence[InternedState], options: Options, deadline: Deadline
) -> LivenessResult:
    """Return the violations of the selected claims in the partial graph of these states.

    Requires: they are a shortest path within the constraints, and the system's context is active.
    """
    graph = PythonStateGraph(
        states,
        {state: index for index, state in enumerate(states)},
        [0],
        lambda index: [*range(index + 1)],
        system.predicates,
        ClaimEvaluator(system, frozenset()).excludes_step,
    )
    # Which fairness a claim needs cannot be told from one path.
    options = replace(options, needs_fairness=False, suggests_fairness=False)
    checked = check_liveness(system, graph, tuple, options, Reason.STATES, deadline)
    violations = (
        claim
        for claim in checked.properties
        if claim.kind is ClaimKind.TEMPORAL and claim.has_violation
    )
    return LivenessResult(tuple(violations), cutoff=checked.cutoff)
