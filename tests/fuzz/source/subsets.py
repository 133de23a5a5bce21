"""Generate `subsets(...)` calls over sorts, sets, lists and ranges."""

from __future__ import annotations

from fuzz.source import comprehensions, expressions, scalars
from fuzz.source.draw import Pen
from fuzz.source.scope import Scope
from modelcheck.ir.types import INT, IntType, ListType, SetType, Type, is_mutable


def subsets(rng: Pen, scope: Scope, element: Type) -> str:
    deterministic = scope.without_choices()
    if isinstance(element, IntType) and element.low is not None and rng.one_in(3):
        return f"subsets(range({element.low}, {element.high} + 1){sizes(rng, deterministic)})"
    held = scalars.held(deterministic, element)
    if held and rng.mostly():
        among = rng.pick(held)()
    else:
        kind = rng.pick((SetType(element), ListType(element, 3)))
        among = expressions.expr(rng, deterministic, kind)
    return f"subsets({among}{sizes(rng, deterministic)})"


def sizes(rng: Pen, scope: Scope) -> str:
    """Generate the size arguments of `subsets`, with their leading comma."""
    if scope.depth > 0 and rng.one_in(8):
        keyword = rng.pick(("size", "min", "max"))
        return f", {keyword}={expressions.expr(rng, scope.deeper(), INT)}"
    fixed = ("", "", ", size=1", ", size=2", ", max=1", ", min=1", ", min=1, max=2", ", max=2")
    return rng.pick(fixed)


def sources(
    rng: Pen, scope: Scope, iterables: list[comprehensions.Source]
) -> list[comprehensions.Source]:
    """Return an iterable over the subsets of one of the `iterables`."""

    def subsets_of(source: comprehensions.Source) -> comprehensions.Source:
        kind = SetType(source.parts[0], frozen=True)
        return comprehensions.Source(
            lambda: f"subsets({source.text()}{sizes(rng, scope.without_choices())})",
            (kind,),
            ordered=source.ordered,
            by_key=True,
        )

    plain = [each for each in iterables if len(each.parts) == 1 and not each.apart]
    return [subsets_of(rng.pick([each for each in plain if not is_mutable(each.parts[0])]))]
