r"""Rewrite a loop with independent iterations as a function constructor.

for q in Process:                        [queues EXCEPT ![p] =
    if q != p:                               [q \in Process |-> IF q # p
        queues[p][q] += [MARKER]                                THEN Append(@[q], "MARKER")
                                                                ELSE @[q]]]

If the outer dict is total and every iteration updates the same key `p`, the loop is rewritten as
one over the entry `queues[p]` alone.
"""

from __future__ import annotations

from dataclasses import replace
from typing import TYPE_CHECKING

from modelcheck.export.tla.total_maps import total_depth
from modelcheck.ir.expr import Conditional, Expr, Fold, Local, Lookup, MakeTuple, Store
from modelcheck.ir.traversal import rewrite, walk
from modelcheck.ir.types import MapType, TupleType
from modelcheck.passes.expr_properties import use_count
from modelcheck.passes.normalisation.loop_idioms import folds_to_comprehensions
from modelcheck.passes.simplify import substitute

if TYPE_CHECKING:
    from modelcheck.export.tla.scope import Scope


def loop_as_function(fold: Fold, scope: Scope) -> Expr | None:
    """Return a loop-free form of a loop's only result; `None` if iterations are dependent."""
    if fold.until is not None or len(fold.names) != 1:
        return None
    results = folds_to_comprehensions(fold)
    return results[0] if results is not None else _rewrite_single_entry_loop(fold, scope)


def _rewrite_single_entry_loop(fold: Fold, scope: Scope) -> Expr | None:
    """Rewrite a loop that only updates the entry at one loop-invariant key."""
    (name,), (start,) = fold.names, fold.initial
    update = _iteration_update(fold.step, name)
    if update is None or not total_depth(start, scope.total_depths):
        return None
    key, type_ = update.key, update.value.type
    if use_count(key, name) or any(_is_target(each, fold) for each in walk(key)):
        return None
    entry = Local(f"{name}[]", type_)

    def rule(expr: Expr) -> Expr:
        match expr:
            case Lookup(Local(variable), index) if variable == name and index == key:
                return entry
            case Store(Local(variable), index, value) if variable == name and index == key:
                return value
            case _:
                return expr

    step = _replace_unchanged_branches(rewrite(fold.step, rule), name, entry)
    if use_count(step, name):
        return None
    result_type = TupleType((type_,))
    before = Local(f"{name}[0]", type_)  # a name, since it may be duplicated
    inner = replace(
        fold,
        names=(entry.name,),
        initial=(before,),
        step=replace(step, type=result_type) if isinstance(step, MakeTuple) else step,
        type=result_type,
    )
    value = loop_as_function(inner, scope)
    if value is None or not isinstance(start.type, MapType):
        return None
    value = substitute(value, {before.name: Lookup(start, key, type_)})
    return Store(start, key, value, start.type, span=fold.span)


def _is_target(node: object, fold: Fold) -> bool:
    return isinstance(node, Local) and node.name in fold.targets


def _iteration_update(step: Expr, name: str) -> Store | None:
    """Return the possibly conditional store that an iteration makes to `name`."""
    match step:
        case MakeTuple((item,)):
            return _iteration_update(item, name)
        case Conditional(_, then, otherwise):
            return _iteration_update(then, name) or _iteration_update(otherwise, name)
        case Store(Local(variable)) if variable == name:
            return step
        case _:
            return None


def _replace_unchanged_branches(step: Expr, name: str, entry: Local) -> Expr:
    """Replace `name` by `entry` in the branches that leave the dict unchanged."""
    match step:
        case MakeTuple((item,)):
            return replace(step, items=(_replace_unchanged_branches(item, name, entry),))
        case Conditional(_, then, otherwise):
            return replace(
                step,
                then=_replace_unchanged_branches(then, name, entry),
                otherwise=_replace_unchanged_branches(otherwise, name, entry),
                type=entry.type,
            )
        case Local(variable) if variable == name:
            return entry
        case _:
            return step
