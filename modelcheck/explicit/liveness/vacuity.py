"""Liveness vacuity: antecedents that never hold and fairness sets with no step."""

from __future__ import annotations

from typing import TYPE_CHECKING

from modelcheck.explicit.cpython.parameter_domains import claim_bindings
from modelcheck.explicit.cpython.temporal_claims import TemporalInstance
from modelcheck.passes.stuttering_specialisation import reads_state
from modelcheck.semantics.ltl.formula import antecedents
from modelcheck.semantics.ltl.grounding import ground_claim
from modelcheck.semantics.results.vacuity import (
    ConstantGuard,
    EmptyFairSet,
    UnreachedClause,
    VacuousPass,
)

if TYPE_CHECKING:
    from collections.abc import Iterator

    from modelcheck.explicit.liveness.lasso_finder import LivenessContext
    from modelcheck.ir.expr import Expr
    from modelcheck.ir.temporal import Temporal


def failed_antecedents(context: LivenessContext, claim: Temporal) -> Iterator[VacuousPass]:
    """Yield a note for each antecedent of the claim that holds for no binding."""
    machine, graph = context.machine, context.graph
    start, finder = graph.state(graph.starts[0]), context.finder
    is_met: dict[Expr, bool] = {}
    for arguments in filter(
        finder.is_representative_binding, claim_bindings(claim.head, machine.program)
    ):
        ground = ground_claim(claim, machine.to_binding(claim.parameters, arguments))
        named = ((n, ground.conditions[n].condition) for n in antecedents(ground.formula))
        pending = [(n, each) for n, each in named if reads_state(each) and not is_met.get(each)]
        if pending:
            satisfied = finder.satisfiable_propositions(
                TemporalInstance(machine, claim, arguments, start), ground
            )
            is_met |= {each: bool(satisfied >> n & 1) for n, each in pending}
    for premise, met in is_met.items():
        if not met:
            yield VacuousPass(
                claim.name, UnreachedClause(premise, ConstantGuard(premise, truth=False))
            )


def empty_fairness_sets(context: LivenessContext) -> Iterator[VacuousPass]:
    """Yield a note for each `@fair` method that no step satisfies, for any binding."""
    for each in context.machine.program.module.fair:
        constraints = context.fairness.method_constraints(each.name)
        if constraints and not context.finder.nonempty_constraints(constraints):
            yield VacuousPass(each.name, EmptyFairSet())
