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
from modelcheck.passes.expr_properties import is_trivial, locals_in, use_count
from modelcheck.passes.let_inlining import exprs_of, map_exprs
from modelcheck.passes.predicated_ops import LetOp, PredicatedOp
from modelcheck.passes.simplify import conjunction, simplify

if TYPE_CHECKING:
    from collections.abc import Sequence


def fold_selects(
    trail: Sequence[PredicatedOp], results: Sequence[Expr]
) -> tuple[list[PredicatedOp], list[Expr]]:
    """Give the trail and results, of the same meaning."""
    marks, ends = list(trail), list(results)
    for at, mark in enumerate(marks):
        if not isinstance(mark, LetOp) or not mark.path:
            continue
        later = [expr for each in marks[at + 1 :] for expr in exprs_of(each)] + ends
        test = simplify(conjunction(mark.path))
        other = _common_else_value(mark.name, test, later)
        unknown = {each.name for each in marks[at:] if isinstance(each, LetOp)}
        if other is None or not unknown.isdisjoint(locals_in(other)):
            continue
        type_ = unbounded_join(mark.value.type, other.type)
        whole = Conditional(test, mark.value, other, type_, span=mark.span)
        taken = Local(mark.name, type_)
        put = partial(_replaced, test, taken)
        marks[at] = replace(mark, value=whole, path=())
        marks[at + 1 :] = [map_exprs(each, put) for each in marks[at + 1 :]]
        ends = [put(end) for end in ends]
    return marks, ends


def _common_else_value(name: str, test: Expr, places: Sequence[Expr]) -> Expr | None:
    """Give what stands beside every use of `name`, if that is one short expression."""
    found = [each for place in places for each in _around(name, test, place)]
    total = sum(use_count(place, name) for place in places)
    others = {each.otherwise for each in found}
    if total == 0 or len(found) != total or len(others) != 1:
        return None
    other = others.pop()
    return other if is_trivial(other) else None


def _replaced(test: Expr, taken: Local, place: Expr) -> Expr:
    def rule(each: Expr) -> Expr:
        return taken if _occurs_in(each, taken.name, test) else each

    return rewrite(place, rule)


def _around(name: str, test: Expr, place: Expr) -> Iterator[Conditional]:
    for each in walk(place):
        if isinstance(each, Conditional) and _occurs_in(each, name, test):
            yield each


def _occurs_in(each: Expr, name: str, test: Expr) -> bool:
    match each:
        case Conditional(own, Local(own_name)):
            return own_name == name and own == test
        case _:
            return False
