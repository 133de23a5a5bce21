"""Pretty-print next-state updates as primed assignments, one for each changed key."""

from __future__ import annotations

from dataclasses import replace
from typing import TYPE_CHECKING

from modelcheck.ir.expr import And, Conditional, FieldRead, Index, Lookup, Removed, Store
from modelcheck.ir.printer.document import LINE, Group, Nest
from modelcheck.ir.printer.expressions import EMPTY_CONTEXT, NameContext, expr_doc
from modelcheck.ir.traversal import rewrite
from modelcheck.ir.types import MapType

if TYPE_CHECKING:
    from modelcheck.ir.expr import Expr
    from modelcheck.ir.printer.document import Doc


def update_docs(name: str, value: Expr, naming: NameContext = EMPTY_CONTEXT) -> list[Doc]:
    """Format the update of field `name`: one line per changed key, or one for the field.

    The lines apply from top to bottom.  They read the pre-state, except that `name'` is the field's
    value after the preceding lines.
    """
    field_read = FieldRead(name, old=False, type=value.type)
    lines = _update_lines(field_read, value, f"{name}'", naming)
    return lines or [(f"{name}' = ", expr_doc(value, naming))]


def _update_lines(before: Expr, after: Expr, place: str, naming: NameContext) -> list[Doc] | None:
    """Return the possibly conditional assignments that turn `before` into `after`."""
    if not isinstance(after, Conditional):
        return _keyed_updates(before, after, place, naming)
    if _is_same_place(before, after.otherwise):
        return _conditional_lines(before, after, place, naming)
    first = _update_lines(before, after.otherwise, place, naming)
    if first is None or isinstance(after.otherwise, Conditional):
        return None
    updated = FieldRead(place, old=False, type=after.type)
    then = _replace_subexpression(after.then, after.otherwise, updated)
    last = _update_lines(updated, replace(after, then=then, otherwise=updated), place, naming)
    # With several lines, later ones would read what earlier ones have written.
    return None if last is None or len(last) > 1 else [*first, *last]


def _conditional_lines(
    before: Expr, after: Conditional, place: str, naming: NameContext
) -> list[Doc] | None:
    tests: list[Expr] = []
    then: Expr = after
    while isinstance(then, Conditional) and _is_same_place(before, then.otherwise):
        tests.append(then.test)
        then = then.then
    changes = _keyed_updates(before, then, place, naming)
    if changes is None:
        return None
    test = tests[0] if len(tests) == 1 else And(tuple(tests))
    head: Doc = ("if ", expr_doc(test, naming), ":")
    return [Group((head, Nest(4, (LINE, change)))) for change in changes]


def _replace_subexpression(expr: Expr, old: Expr, new: Expr) -> Expr:
    return rewrite(expr, lambda each: new if each == old else each)


def _keyed_updates(before: Expr, after: Expr, place: Doc, naming: NameContext) -> list[Doc] | None:
    """Return the assignments from `before` to `after`, or `None` unless all are keyed."""
    match after:
        case Store(operand, key, value):
            first = _preceding_updates(before, operand, place, naming)
            if first is None:
                return None
            subscripted = (place, "[", expr_doc(key, naming), "]")
            inner = None
            if _is_same_place(before, operand):
                inner = _nested_updates(before, key, value, subscripted, naming)
            return [*first, *(inner or [(subscripted, " = ", expr_doc(value, naming))])]
        case Removed(operand, key) if isinstance(operand.type, MapType):
            first = _preceding_updates(before, operand, place, naming)
            if first is None:
                return None
            return [*first, ("del ", place, "[", expr_doc(key, naming), "]")]
        case _:
            return None


def _preceding_updates(
    before: Expr, operand: Expr, place: Doc, naming: NameContext
) -> list[Doc] | None:
    return [] if _is_same_place(before, operand) else _keyed_updates(before, operand, place, naming)


def _nested_updates(
    before: Expr, key: Expr, value: Expr, place: Doc, naming: NameContext
) -> list[Doc] | None:
    match value:
        case Store() | Removed():
            inner = _base_of_updates(value)
            if isinstance(inner, Lookup | Index) and _is_lookup_of(inner, before, key):
                return _keyed_updates(inner, value, place, naming)
        case _:
            pass
    return None


def _base_of_updates(value: Expr) -> Expr:
    while isinstance(value, Store | Removed):
        value = value.operand
    return value


def _is_lookup_of(inner: Lookup | Index, before: Expr, key: Expr) -> bool:
    operand, subscript = (
        (inner.operand, inner.key) if isinstance(inner, Lookup) else (inner.operand, inner.index)
    )
    return _is_same_place(before, operand) and subscript == key


def _is_same_place(left: Expr, right: Expr) -> bool:
    """Return whether both denote the same place, ignoring the types of field reads."""
    if isinstance(left, FieldRead) and isinstance(right, FieldRead):
        return left.name == right.name and left.old == right.old
    return left == right
