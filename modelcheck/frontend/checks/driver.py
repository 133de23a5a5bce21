"""Run every static check on the typed IR."""

from __future__ import annotations

from typing import Final

from modelcheck.frontend.checks.alias_analysis import check_aliasing
from modelcheck.frontend.checks.call_graph import CallGraph
from modelcheck.frontend.checks.counter_zero_entries import find_zero_counts
from modelcheck.frontend.checks.definite_assignment import check_definite_assignment
from modelcheck.frontend.checks.identity import check_identity
from modelcheck.frontend.checks.iteration_order import check_order_independence
from modelcheck.frontend.checks.loop_commutativity import find_symmetry_breaks
from modelcheck.frontend.checks.parameter_binding_limit import check_binding_limit
from modelcheck.frontend.checks.purity import check_purity
from modelcheck.frontend.checks.type_overlap import check_type_overlap
from modelcheck.frontend.errors.checks import (
    ChoiceInUnordered,
    CollidingKeys,
    OrderDependentList,
    SymmetricLoopRead,
    SymmetricLoopWrite,
    UnorderedLoopEarlyExit,
)
from modelcheck.ir.module import Typed
from modelcheck.source.diagnostic import Diagnostic

ORDER_DIAGNOSTICS: Final = (
    *(ChoiceInUnordered, CollidingKeys, OrderDependentList),
    *(SymmetricLoopRead, SymmetricLoopWrite, UnorderedLoopEarlyExit),
)
"""The diagnostics about dependence on an iteration order."""


def run_checks(module: Typed, *, limits_bindings: bool = True) -> tuple[Diagnostic, ...]:
    """Return the diagnostics of all static checks, in source order.

    The codes are MC180 to MC199 except MC192, MC205, MC206 and, with `limits_bindings`, MC229.
    Cost: each body is analysed once per call path, and to a fixpoint in loops.
    """
    call_graph = CallGraph()
    aliasing = check_aliasing(module, call_graph)
    purity = check_purity(module, call_graph)
    diagnostics = (
        *check_definite_assignment(module),
        *purity,
        *(check_binding_limit(module) if limits_bindings else ()),
        *check_order_independence(module, call_graph),
        *find_symmetry_breaks(module, call_graph),
        *find_zero_counts(module),
        *check_type_overlap(module, call_graph),
        *check_identity(module, call_graph),
        *aliasing,
    )
    ordered = sorted(diagnostics, key=lambda each: (each.span, each.code, each.message))
    return tuple(dict.fromkeys(ordered))
