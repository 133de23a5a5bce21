"""Fold the common else-value of a conditional binding's uses into its definition.

let   n_2 = oneof(free) if ready else None       let   n_2 = oneof(free) if ready else n
then  n' = n_2 if ready else n                   then  n' = n_2
"""

from __future__ import annotations

from collections.abc import Iterator
from dataclasses import replace
from functools import partial
from typing import TYPE_CHECKING

from modelcheck.ir.expr import Conditional, Expr, Local
from modelcheck.ir.traversal import rewrite, walk
from modelcheck.ir.type_relations.joins import unbounded_join
from modelcheck.passes.expr_properties import is_trivial, use_count, used_local_names
from modelcheck.passes.normalisation.let_inlining import map_exprs, op_expressions
from modelcheck.passes.normalisation.predicated_ops import LetOp, PredicatedOp
from modelcheck.passes.simplify import conjunction, simplify

if TYPE_CHECKING:
    from collections.abc import Sequence


def fold_selects(
    ops: Sequence[PredicatedOp], results: Sequence[Expr]
) -> tuple[list[PredicatedOp], list[Expr]]:
    """Return equivalent operations and results, with the common else-values folded."""
    rewritten, new_results = list(ops), list(results)
    for index, op in enumerate(rewritten):
        if not isinstance(op, LetOp) or not op.path:
            continue
        later = [
            expr for each in rewritten[index + 1 :] for expr in op_expressions(each)
        ] + new_results
        test = simplify(conjunction(op.path))
        else_value = _common_else_value(op.name, test, later)
        not_yet_bound = {each.name for each in rewritten[index:] if isinstance(each, LetOp)}
        if else_value is None or not not_yet_bound.isdisjoint(used_local_names(else_value)):
            continue
        type_ = unbounded_join(op.value.type, else_value.type)
        select = Conditional(test, op.value, else_value, type_, span=op.span)
        replacement = Local(op.name, type_)
        rewrite_uses = partial(_replace_selects, test, replacement)
        rewritten[index] = replace(op, value=select, path=())
        rewritten[index + 1 :] = [map_exprs(each, rewrite_uses) for each in rewritten[index + 1 :]]
        new_results = [rewrite_uses(result) for result in new_results]
    return rewritten, new_results


def _common_else_value(name: str, test: Expr, exprs: Sequence[Expr]) -> Expr | None:
    """Return `e` if every use of `name` is `name if test else e` for one trivial `e`."""
    selects = [each for expr in exprs for each in _find_selects(name, test, expr)]
    total = sum(use_count(expr, name) for expr in exprs)
    else_values = {each.otherwise for each in selects}
    if total == 0 or len(selects) != total or len(else_values) != 1:
        return None
    else_value = else_values.pop()
    return else_value if is_trivial(else_value) else None


def _replace_selects(test: Expr, replacement: Local, expr: Expr) -> Expr:
    def rule(each: Expr) -> Expr:
        return replacement if _is_select_of(each, replacement.name, test) else each

    return rewrite(expr, rule)


def _find_selects(name: str, test: Expr, expr: Expr) -> Iterator[Conditional]:
    for each in walk(expr):
        if isinstance(each, Conditional) and _is_select_of(each, name, test):
            yield each


def _is_select_of(expr: Expr, name: str, test: Expr) -> bool:
    match expr:
        case Conditional(select_test, Local(selected_name)):
            return selected_name == name and select_test == test
        case _:
            return False
