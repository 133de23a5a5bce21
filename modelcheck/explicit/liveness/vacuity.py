"""Liveness vacuity: antecedents that never hold and fairness sets with no step."""

from __future__ import annotations

from typing import TYPE_CHECKING

from modelcheck.explicit.cpython.domains import all_bindings
from modelcheck.explicit.cpython.temporal_claims import TemporalInstance
from modelcheck.passes.stuttering import reads_state
from modelcheck.semantics.ltl.formula import antecedents
from modelcheck.semantics.ltl.grounding import ground as grounded
from modelcheck.semantics.results.vacuity import ConstantGuard, NoStep, UnreachedClause, Untested

if TYPE_CHECKING:
    from collections.abc import Iterator

    from modelcheck.explicit.liveness.lasso_finder import LivenessContext
    from modelcheck.ir.expr import Expr
    from modelcheck.ir.temporal import Temporal


def failed_antecedents(context: LivenessContext, claim: Temporal) -> Iterator[Untested]:
    """Yield a note for each antecedent of the claim that holds for no binding."""
    machine, graph = context.machine, context.reached
    start, finder = graph.state(graph.starts[0]), context.finder
    is_met: dict[Expr, bool] = {}
    for arguments in filter(finder.is_needed, all_bindings(claim.head, machine.program.classes)):
        ground = grounded(claim, machine.binding(claim.parameters, arguments))
        named = ((n, ground.conditions[n].condition) for n in antecedents(ground.formula))
        pending = [(n, each) for n, each in named if reads_state(each) and not is_met.get(each)]
        if pending:
            satisfied = finder.seen(TemporalInstance(machine, claim, arguments, start), ground)
            is_met |= {each: bool(satisfied >> n & 1) for n, each in pending}
    for premise, met in is_met.items():
        if not met:
            yield Untested(claim.name, UnreachedClause(premise, ConstantGuard(premise, held=False)))


def empty_fairness_sets(context: LivenessContext) -> Iterator[Untested]:
    """Yield a note for each `@fair` method that no step satisfies, for any binding."""
    for each in context.machine.program.module.fair:
        constraints = context.fairness.of(each.name)
        if constraints and not context.finder.stepping(constraints):
            yield Untested(each.name, NoStep())
