"""Predicated operations that symbolic execution emits: let, guard, failure and return.

    Named("n", latest[r] + 1, path=(c,))     if c: n = latest[r] + 1
    Checked(n < 3, path=(c,))                      require(n < 3)
    Refused(m in seen, "twice", path=())     if m in seen: fail("twice")
    Left(c, 0)                               if c: return 0

A path is a tuple of conditions, from the outermost `if` inwards; a name of a path stands
for a value only under it.
"""

from __future__ import annotations

from dataclasses import dataclass, field
from typing import TYPE_CHECKING, TypeAlias, assert_never

from modelcheck.ir.expr import Conditional, Expr, Let, Literal, Local, Narrow
from modelcheck.ir.module import Bind, Clause, FailIf, Guard
from modelcheck.ir.type_relations.joins import make_optional, unbounded_join
from modelcheck.ir.types import NONE
from modelcheck.passes.continuations import AbortResults
from modelcheck.passes.expr_properties import is_total
from modelcheck.passes.simplify import conjunction, disjunction, negation, simplify, substitute
from modelcheck.source.span import NO_SPAN, Span

if TYPE_CHECKING:
    from collections.abc import Sequence

PathCondition: TypeAlias = tuple[Expr, ...]


@dataclass(frozen=True, slots=True)
class LetOp:
    """From here on `name` stands for `value`, which is evaluated here."""

    name: str
    value: Expr
    path: PathCondition
    span: Span = field(default=NO_SPAN, kw_only=True, compare=False, repr=False)


@dataclass(frozen=True, slots=True)
class GuardOp:
    """Where `test` is false, the step is disabled."""

    test: Expr
    path: PathCondition
    span: Span = field(default=NO_SPAN, kw_only=True, compare=False, repr=False)


@dataclass(frozen=True, slots=True)
class FailOp:
    """Where `test` is true, the step is an evaluation error."""

    test: Expr
    why: str
    path: PathCondition
    span: Span = field(default=NO_SPAN, kw_only=True, compare=False, repr=False)


@dataclass(frozen=True, slots=True)
class ReturnOp:
    """Where `test` is true, the body ends here, with `value`."""

    test: Expr
    value: Expr
    path: PathCondition = ()
    span: Span = field(default=NO_SPAN, kw_only=True, compare=False, repr=False)


PredicatedOp: TypeAlias = LetOp | GuardOp | FailOp | ReturnOp


def clauses(trail: Sequence[PredicatedOp]) -> tuple[list[Clause], dict[str, Expr]]:
    """Give the clauses of a step, and what its conditional names must be replaced by after them.

    Requires: no `ReturnOp` in the trail.
    """
    found: list[Clause] = []
    optional: dict[str, Expr] = {}
    for mark in trail:
        match mark:
            case LetOp():
                value, use = _named(mark, optional)
                found.append(Bind(mark.name, value, span=mark.span))
                if use is not None:
                    optional[mark.name] = use
            case GuardOp(test, path):
                guard = conform(disjunction((*map(negation, path), test)), optional)
                found.append(Guard(guard, span=mark.span))
            case FailOp(test, why, path):
                found.append(
                    FailIf(conform(conjunction((*path, test)), optional), why, span=mark.span)
                )
            case ReturnOp():
                message = "a step does not end early"
                raise TypeError(message)
            case _:
                assert_never(mark)
    return found, optional


def as_expression(trail: Sequence[PredicatedOp], result: Expr | None, ends: AbortResults) -> Expr:
    """Give the trail as one expression around `result`.

    It is `None` where control never comes to the end of the trail: the last way out needs no
    test then.
    """
    optional: dict[str, Expr] = {}
    shown: list[tuple[PredicatedOp, Expr]] = []
    for mark in trail:
        match mark:
            case LetOp():
                value, use = _named(mark, optional)
                if use is not None:
                    optional[mark.name] = use
            case GuardOp(test, path):
                value = conform(disjunction((*map(negation, path), test)), optional)
            case FailOp(test, _, path) | ReturnOp(test, _, path):
                value = conform(conjunction((*path, test)), optional)
            case _:
                assert_never(mark)
        shown.append((mark, value))
    body = None if result is None else conform(result, optional)
    for mark, value in reversed(shown):
        match mark:
            case LetOp(name):
                body = None if body is None else Let(name, value, body, body.type, span=mark.span)
                continue
            case GuardOp():
                early, goes = ends.disabled, negation(value)
            case FailOp(_, why):
                early, goes = ends.failed(why), value
            case ReturnOp(_, early):
                goes = value
            case _:
                assert_never(mark)
        early = conform(early, optional)
        if body is None and is_total(goes):
            body = early
        else:
            rest = ends.disabled if body is None else body
            type_ = unbounded_join(early.type, rest.type)
            body = Conditional(goes, early, rest, type_, span=mark.span)
    return simplify(ends.disabled if body is None else body)


def _named(mark: LetOp, optional: dict[str, Expr]) -> tuple[Expr, Expr | None]:
    """Give the value under its path, `None` elsewhere, and what uses of the name become."""
    value = conform(mark.value, optional)
    if not mark.path:
        return value, None
    type_ = make_optional(value.type)
    test = conform(conjunction(mark.path), optional)
    guarded = Conditional(test, value, Literal(None, NONE), type_, span=mark.span)
    return guarded, Narrow(Local(mark.name, type_), value.type)


def conform(expr: Expr, optional: dict[str, Expr]) -> Expr:
    """Give `expr` with the names of `optional` replaced by what they have become."""
    return simplify(substitute(expr, optional)) if optional else simplify(expr)
