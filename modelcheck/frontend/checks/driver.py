"""Run every static check on the typed IR."""

from __future__ import annotations

from modelcheck.frontend.checks.alias_analysis import check_aliasing
from modelcheck.frontend.checks.binding_limit import check_binding_limit
from modelcheck.frontend.checks.call_graph import CallGraph
from modelcheck.frontend.checks.definite_assignment import check_definite_assignment
from modelcheck.frontend.checks.ghost_taint import check_ghost_flow
from modelcheck.frontend.checks.iteration_order import check_order_independence
from modelcheck.frontend.checks.loop_commutativity import find_symmetry_breaks
from modelcheck.frontend.checks.purity import check_purity
from modelcheck.frontend.checks.type_overlap import check_type_overlap
from modelcheck.frontend.checks.zero_counts import find_zero_counts
from modelcheck.frontend.errors.checks import ActionChangesNothing, SharedObjectChanged
from modelcheck.ir.module import Typed
from modelcheck.source.diagnostic import Diagnostic


def run_checks(module: Typed) -> tuple[Diagnostic, ...]:
    """Find what well-typed bodies must not do, in the order of the source.

    These are MC180 to MC199, MC205, MC206 and MC229.

    Cost: each body once per call that reaches it, some times more in loops.
    """
    bodies = CallGraph()
    aliasing = check_aliasing(module, bodies)
    effects = check_purity(module, bodies)
    if any(isinstance(each, SharedObjectChanged) for each in aliasing):
        # An action that changes the state through a local alone is found as that.
        effects = tuple(each for each in effects if not isinstance(each, ActionChangesNothing))
    findings = (
        *check_definite_assignment(module),
        *effects,
        *check_binding_limit(module),
        *check_order_independence(module, bodies),
        *find_symmetry_breaks(module, bodies),
        *check_ghost_flow(module),
        *find_zero_counts(module),
        *check_type_overlap(module, bodies),
        *aliasing,
    )
    ordered = sorted(findings, key=lambda each: (each.span, each.code, each.message))
    return tuple(dict.fromkeys(ordered))
