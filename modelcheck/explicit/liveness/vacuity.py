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


def failed_antecedents(looking: LivenessContext, claim: Temporal) -> Iterator[Untested]:
    """Give the premises of a claim that are never true, for whatever binding."""
    machine, reached = looking.machine, looking.reached
    start, finder = reached.state(reached.starts[0]), looking.finder
    is_met: dict[Expr, bool] = {}
    for arguments in filter(finder.is_needed, all_bindings(claim.head, machine.program.classes)):
        ground = grounded(claim, machine.binding(claim.parameters, arguments))
        named = ((n, ground.conditions[n].condition) for n in antecedents(ground.formula))
        wanted = [(n, each) for n, each in named if reads_state(each) and not is_met.get(each)]
        if wanted:
            seen = finder.seen(TemporalInstance(machine, claim, arguments, start), ground)
            is_met |= {each: bool(seen >> n & 1) for n, each in wanted}
    for premise, met in is_met.items():
        if not met:
            yield Untested(claim.name, UnreachedClause(premise, ConstantGuard(premise, held=False)))


def empty_fairness_sets(looking: LivenessContext) -> Iterator[Untested]:
    """Give the methods of which no step is in a fair set, for whatever binding."""
    for each in looking.machine.program.module.fair:
        sets = looking.fairness.of(each.name)
        if sets and not looking.finder.stepping(sets):
            yield Untested(each.name, NoStep())
