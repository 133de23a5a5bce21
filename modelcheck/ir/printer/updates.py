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
    """Give a line per changed key of the field `name`, or one for all of it.

    Lines of one field apply from top to bottom; all they read is the state before, but for
    `name'`, which is what the lines above have made of the field.
    """
    whole = FieldRead(name, old=False, type=value.type)
    lines = _lines(whole, value, f"{name}'", naming)
    return lines or [(f"{name}' = ", expr_doc(value, naming))]


def _lines(before: Expr, after: Expr, place: str, naming: NameContext) -> list[Doc] | None:
    """Give the lines that turn `before` into `after`, under conditions where it has some."""
    if not isinstance(after, Conditional):
        return _keyed_updates(before, after, place, naming)
    if _same(before, after.otherwise):
        return _conditional_lines(before, after, place, naming)
    first = _lines(before, after.otherwise, place, naming)
    if first is None or isinstance(after.otherwise, Conditional):
        return None
    made = FieldRead(place, old=False, type=after.type)
    then = _assignment_line(after.then, after.otherwise, made)
    last = _lines(made, replace(after, then=then, otherwise=made), place, naming)
    # Of several lines, those below would read what those above have made.
    return None if last is None or len(last) > 1 else [*first, *last]


def _conditional_lines(
    before: Expr, after: Conditional, place: str, naming: NameContext
) -> list[Doc] | None:
    tests: list[Expr] = []
    then: Expr = after
    while isinstance(then, Conditional) and _same(before, then.otherwise):
        tests.append(then.test)
        then = then.then
    changes = _keyed_updates(before, then, place, naming)
    if changes is None:
        return None
    test = tests[0] if len(tests) == 1 else And(tuple(tests))
    head: Doc = ("if ", expr_doc(test, naming), ":")
    return [Group((head, Nest(4, (LINE, change)))) for change in changes]


def _assignment_line(expr: Expr, old: Expr, new: Expr) -> Expr:
    return rewrite(expr, lambda each: new if each == old else each)


def _keyed_updates(before: Expr, after: Expr, place: Doc, naming: NameContext) -> list[Doc] | None:
    """Give the lines that turn `before` into `after`; `None` unless they differ under keys only."""
    match after:
        case Store(operand, key, value):
            first = _earlier(before, operand, place, naming)
            if first is None:
                return None
            below = (place, "[", expr_doc(key, naming), "]")
            inner = None
            if _same(before, operand):
                inner = _nested_updates(before, key, value, below, naming)
            return [*first, *(inner or [(below, " = ", expr_doc(value, naming))])]
        case Removed(operand, key) if isinstance(operand.type, MapType):
            first = _earlier(before, operand, place, naming)
            if first is None:
                return None
            return [*first, ("del ", place, "[", expr_doc(key, naming), "]")]
        case _:
            return None


def _earlier(before: Expr, operand: Expr, place: Doc, naming: NameContext) -> list[Doc] | None:
    return [] if _same(before, operand) else _keyed_updates(before, operand, place, naming)


def _nested_updates(
    before: Expr, key: Expr, value: Expr, place: Doc, naming: NameContext
) -> list[Doc] | None:
    match value:
        case Store() | Removed():
            inner = _innermost(value)
            if isinstance(inner, Lookup | Index) and _reads(inner, before, key):
                return _keyed_updates(inner, value, place, naming)
        case _:
            pass
    return None


def _innermost(value: Expr) -> Expr:
    while isinstance(value, Store | Removed):
        value = value.operand
    return value


def _reads(inner: Lookup | Index, before: Expr, key: Expr) -> bool:
    operand, under = (
        (inner.operand, inner.key) if isinstance(inner, Lookup) else (inner.operand, inner.index)
    )
    return _same(before, operand) and under == key


def _same(left: Expr, right: Expr) -> bool:
    """Tell whether both are the same place; the type of the left one may not be known."""
    if isinstance(left, FieldRead) and isinstance(right, FieldRead):
        return left.name == right.name and left.old == right.old
    return left == right
