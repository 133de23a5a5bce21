"""Generate bounded and unbounded integer expressions."""

from __future__ import annotations

from fuzz.source import desugared_forms, expressions
from fuzz.source.access_paths import TextThunk
from fuzz.source.draw import RandomSource
from fuzz.source.scope import Scope
from fuzz.source.values import comprehensions
from modelcheck.ir.types import (
    BOOL,
    INT,
    BagType,
    IntType,
    ListType,
)


def random_int_expr(rng: RandomSource, scope: Scope, low: int | None, high: int | None) -> str:
    """Generate an integer expression that is almost always between `low` and `high`."""
    if low is None or high is None:
        return _random_unbounded_int(rng, scope)
    if scope.depth <= 0 or rng.one_in(3):
        return str(rng.number(low, high))
    text = expressions.random_expr(rng, scope.with_less_depth(), INT)
    return (
        text
        if rng.takes_risk() and rng.takes_risk()
        else force_into_bounds(rng, text, IntType(low, high))
    )


def force_into_bounds(rng: RandomSource, text: str, type_: IntType) -> str:
    """Wrap or clamp the expression `text` into the bounds of `type_`."""
    low, high = type_.low, type_.high
    if low is None or high is None:
        return text
    if low == 0 and rng.one_in(2):
        return f"({text}) % {high + 1}"
    return f"min(max({text}, {low}), {high})"


def _random_unbounded_int(rng: RandomSource, scope: Scope) -> str:
    if scope.depth <= 0:
        return str(rng.number(0, 3))
    inner = scope.with_less_depth()

    def operand() -> str:
        return expressions.random_expr(rng, inner, INT)

    def extreme() -> str:
        extremum = rng.pick(("min", "max"))
        if rng.one_in(2):
            return f"{extremum}({operand()}, {operand()})"
        held = comprehensions.collections_in_scope(inner, INT)
        if held and rng.one_in(2):
            return f"{extremum}({rng.pick(held)}, default={operand()})"
        loop = comprehensions.random_clauses(rng, inner)
        element = expressions.random_expr(rng, loop.scope, INT)
        if not scope.total and rng.takes_risk():
            return f"{extremum}({element} {loop.text})"
        return f"{extremum}(({element} {loop.text}), default={operand()})"

    def total() -> str:
        held = comprehensions.collections_in_scope(inner, INT)
        if held and rng.one_in(2):
            return f"sum({rng.pick(held)})"
        loop = comprehensions.random_clauses(rng, inner)
        return f"sum({expressions.random_expr(rng, loop.scope, INT)} {loop.text})"

    def size() -> str:
        return f"len({comprehensions.random_sized_expr(rng, inner)})"

    def divided() -> str:
        divisor = rng.pick(("2", "3", "LIMIT", "-2", "-1"))
        if not scope.total and rng.takes_risk():
            divisor = f"({operand()})"
        return f"(({operand()}) {rng.pick(('//', '%'))} {divisor})"

    productions: list[TextThunk] = [
        lambda: str(rng.number(-1, 3) + (scope.world.big or 0)),
        size,
        lambda: f"({operand()} + {operand()})",
        lambda: f"({operand()} - {operand()})",
        lambda: f"({operand()} * {rng.number(2, 3)})",
        lambda: f"-({operand()})",
        extreme,
        total,
        divided,
        lambda: desugared_forms.random_desugared_int(rng, inner),
        lambda: f"(1 if {expressions.random_expr(rng, inner, BOOL)} else {operand()})",
        *_counting_productions(rng, inner),
    ]
    return rng.pick(productions)()


def _counting_productions(rng: RandomSource, scope: Scope) -> list[TextThunk]:
    """Return productions that call `count`, `index` or `total` on a variable in scope."""
    productions: list[TextThunk] = []
    for var in scope.vars:
        match var.type:
            case BagType(element):
                productions.append(lambda var=var: f"{var.text}.total()")
            case ListType(element):

                def count_of(text: str = var.text, element: object = element) -> str:
                    sought = expressions.random_expr(rng, scope, element)  # type: ignore[arg-type]  # bound above
                    return f"{text}.count({sought})"

                def index_of(text: str = var.text, element: object = element) -> str:
                    among = [each for each in scope.vars if each.type == element and not each.root]
                    if not among:
                        return f"len({text})"
                    sought = rng.pick(among).text
                    if not scope.total and rng.takes_risk():
                        return f"{text}.index({sought})"
                    return f"({text}.index({sought}) if {sought} in {text} else -1)"

                productions += [count_of, index_of]
            case _:
                pass
    return productions
