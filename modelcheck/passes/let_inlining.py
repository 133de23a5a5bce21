"""Forward substitution: inline let-bindings while preserving the order of effects.

    let n = latest[r] + 1                        latest'[r] = latest[r] + 1
    latest' = {**latest, r: n}

A name is replaced by its value where that changes no value, no choice, and no order of
errors and guards: a value that may fail moves only past what neither disables nor ends the
step, and only to a place that is evaluated exactly when the name was.
"""

from __future__ import annotations

from collections.abc import Callable, Iterable, Iterator
from dataclasses import dataclass, replace
from functools import partial
from typing import TYPE_CHECKING, assert_never

from modelcheck.ir.expr import (
    And,
    Conditional,
    Expr,
    Fold,
    Let,
    ListComprehension,
    Local,
    MapComprehension,
    OneOf,
    Or,
    Quantified,
    SetComprehension,
)
from modelcheck.ir.traversal import children, is_expr
from modelcheck.passes.expr_properties import (
    is_nondeterministic,
    is_small,
    is_total,
    locals_in,
    use_count,
)
from modelcheck.passes.predicated_ops import (
    FailOp,
    GuardOp,
    LetOp,
    PathCondition,
    PredicatedOp,
    ReturnOp,
)
from modelcheck.passes.simplify import negation, simplify, substitute

if TYPE_CHECKING:
    from collections.abc import Sequence

    from modelcheck.ir.traversal import Node


@dataclass(frozen=True, slots=True)
class _Use:
    """Where a name stands: under which conditions, and whether evaluated once there."""

    conditions: PathCondition
    once: bool


class _ExprCache:
    """What is known of expressions, each by its identity, however many names are put into place."""

    def __init__(self) -> None:
        self._names: dict[int, tuple[Expr, frozenset[str]]] = {}
        self._simple: dict[int, Expr] = {}
        """Those that cannot be simplified."""

    def has(self, expr: Expr, name: str) -> bool:
        """Tell whether a local stands in an expression."""
        if id(expr) not in self._names:
            self._names[id(expr)] = expr, frozenset(locals_in(expr))
        return name in self._names[id(expr)][1]

    def put(self, expr: Expr, name: str, value: Expr) -> Expr:
        """Give an expression, simplified, with a value in place of a name."""
        if id(expr) in self._simple and not self.has(expr, name):
            return expr
        made = simplify(substitute(expr, {name: value}))
        if made is expr:
            self._simple[id(expr)] = expr
        return made


def inline_lets(
    trail: Sequence[PredicatedOp], results: Sequence[Expr]
) -> tuple[list[PredicatedOp], list[Expr]]:
    """Give a shorter trail and its results, of the same meaning."""
    known = _ExprCache()
    marks, ends = list(trail), [simplify(result) for result in results]
    at = len(marks) - 1
    while at >= 0:
        mark = marks[at]
        if isinstance(mark, LetOp) and _can_inline(mark, marks[:at], marks[at + 1 :], ends, known):
            put = partial(known.put, name=mark.name, value=mark.value)
            marks = [*marks[:at], *(map_exprs(each, put) for each in marks[at + 1 :])]
            ends = [put(end) for end in ends]
        at -= 1
    return marks, ends


def _can_inline(
    mark: LetOp,
    earlier: Sequence[PredicatedOp],
    later: Sequence[PredicatedOp],
    ends: Sequence[Expr],
    known: _ExprCache,
) -> bool:
    """Tell whether the name can be replaced by its value."""
    if is_nondeterministic(mark.value) or (
        isinstance(mark.value, Fold) and len(mark.value.names) > 1
    ):
        return False
    every = [expr for each in later for expr in exprs_of(each)] + list(ends)
    places = [each for each in every if known.has(each, mark.name)]
    count = sum(use_count(place, mark.name) for place in places)
    if is_total(mark.value, _available_expressions(earlier)):
        once = all(use.once for place in places for use in _uses(place, mark.name))
        return (count <= 1 and once) or is_small(mark.value)
    return count == 1 and _is_safe(mark, later, ends)


def _available_expressions(earlier: Sequence[PredicatedOp]) -> frozenset[Expr]:
    """Give what guards have evaluated by now, which does not fail when it is evaluated again."""
    tests = (mark.test for mark in earlier if isinstance(mark, GuardOp) and not mark.path)
    return frozenset(each for test in tests for each in _always(test, holds=True))


def _always(expr: Expr, *, holds: bool) -> Iterator[Expr]:
    """Give what is evaluated whenever `expr` is and, if it `holds`, was true."""
    yield expr
    match expr:
        case And(operands):
            for operand in operands if holds else operands[:1]:
                yield from _always(operand, holds=holds)
        case Or(operands):
            yield from _always(operands[0], holds=False)
        case Conditional(test):
            yield from _always(test, holds=False)
        case (
            SetComprehension()
            | ListComprehension()
            | MapComprehension()
            | Quantified()
            | Fold()
            | Let()
        ):
            pass
        case _:
            for child in children(expr):
                if is_expr(child):
                    yield from _always(child, holds=False)


def _is_safe(mark: LetOp, later: Sequence[PredicatedOp], ends: Sequence[Expr]) -> bool:
    """Tell whether the only use is evaluated exactly when the name was, before any way out."""
    for each in later:
        for expr, conditions in _conditioned(each):
            for use in _uses(expr, mark.name):
                fits = use.once and _same((*conditions, *use.conditions), mark.path)
                return fits and _can_sink_into(each, mark.name)
        if not isinstance(each, LetOp | FailOp) or any(map(is_nondeterministic, exprs_of(each))):
            return False
    found = [use for end in ends for use in _uses(end, mark.name)]
    return all(use.once and _same(use.conditions, mark.path) for use in found)


def _same(left: PathCondition, right: PathCondition) -> bool:
    """Tell whether two paths say the same; the order of conditions that are total is idle."""
    return set(_flat(left)) == set(_flat(right))


def _flat(path: PathCondition) -> Iterator[Expr]:
    for each in path:
        yield from each.operands if isinstance(each, And) else (each,)


def _can_sink_into(mark: PredicatedOp, name: str) -> bool:
    """Tell whether what may fail can move into `mark`: before its choice, not into a way out."""
    match mark:
        case ReturnOp(test):
            return use_count(test, name) > 0
        case LetOp(value=OneOf(options)):
            return not is_nondeterministic(options)
        case _:
            return not any(map(is_nondeterministic, exprs_of(mark)))


def _conditioned(mark: PredicatedOp) -> Iterator[tuple[Expr, PathCondition]]:
    """Give the expressions of `mark`, each with the conditions under which it is evaluated."""
    for number, test in enumerate(mark.path):
        yield test, mark.path[:number]
    match mark:
        case LetOp(value=value):
            yield value, mark.path
        case GuardOp(test) | FailOp(test):
            yield test, mark.path
        case ReturnOp(test, value):
            yield test, mark.path
            yield value, (*mark.path, test)
        case _:
            assert_never(mark)


def exprs_of(mark: PredicatedOp) -> list[Expr]:
    """Give the expressions of `mark`, its path included."""
    return [expr for expr, _ in _conditioned(mark)]


def map_exprs(mark: PredicatedOp, put: Callable[[Expr], Expr]) -> PredicatedOp:
    """Give `mark` with `put` applied to its expressions."""
    path = tuple(map(put, mark.path))
    match mark:
        case LetOp():
            return replace(mark, value=put(mark.value), path=path)
        case GuardOp() | FailOp():
            return replace(mark, test=put(mark.test), path=path)
        case ReturnOp():
            return replace(mark, test=put(mark.test), value=put(mark.value), path=path)
        case _:
            assert_never(mark)


def _uses(node: Node, name: str, under: PathCondition = (), *, once: bool = True) -> Iterator[_Use]:
    match node:
        case Local():
            if node.name == name:
                yield _Use(under, once)
        case Conditional(test, then, otherwise):
            yield from _uses(test, name, under, once=once)
            yield from _uses(then, name, (*under, test), once=once)
            yield from _uses(otherwise, name, (*under, negation(test)), once=once)
        case And(operands):
            for number, operand in enumerate(operands):
                yield from _uses(operand, name, (*under, *operands[:number]), once=once)
        case Or(operands):
            for number, operand in enumerate(operands):
                before = tuple(map(negation, operands[:number]))
                yield from _uses(operand, name, (*under, *before), once=once)
        case SetComprehension() | ListComprehension() | MapComprehension() | Quantified():
            # The first iterable is evaluated once, the rest as often as there are rounds.
            first, *rest = node.generators
            yield from _uses(first.iterable, name, under, once=once)
            yield from _all(first.conditions, name, under)
            yield from _all(rest, name, under)
            inner = (each for each in children(node) if is_expr(each))
            yield from _all(inner, name, under)
        case Fold(initial=initial, iterable=iterable, step=step, until=until):
            yield from (
                use for each in (*initial, iterable) for use in _uses(each, name, under, once=once)
            )
            yield from _all([step, *([] if until is None else [until])], name, under)
        case Let(value=value, body=body):
            yield from _uses(value, name, under, once=once)
            yield from _uses(body, name, under, once=once)
        case _:
            for child in children(node):
                yield from _uses(child, name, under, once=once)


def _all(nodes: Iterable[Node], name: str, under: PathCondition) -> Iterator[_Use]:
    for node in nodes:
        yield from _uses(node, name, under, once=False)
