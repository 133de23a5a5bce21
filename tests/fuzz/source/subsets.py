"""`subsets(...)` in all its forms: of sorts, sets, lists and more, with and without a size."""

from __future__ import annotations

from fuzz.source import comprehensions, expressions, scalars
from fuzz.source.draw import Pen
from fuzz.source.scope import Scope
from modelcheck.ir.types import INT, IntType, ListType, SetType, Type, is_mutable


def subsets(pen: Pen, scope: Scope, element: Type) -> str:
    """Give the subsets of something whose elements are of the type."""
    quiet = scope.without_choices()
    if isinstance(element, IntType) and element.low is not None and pen.one_in(3):
        return f"subsets(range({element.low}, {element.high} + 1){sizes(pen, quiet)})"
    held = scalars.held(quiet, element)
    if held and pen.mostly():
        among = pen.pick(held)()
    else:
        kind = pen.pick((SetType(element), ListType(element, 3)))
        among = expressions.expr(pen, quiet, kind)
    return f"subsets({among}{sizes(pen, quiet)})"


def sizes(pen: Pen, scope: Scope) -> str:
    """Give which sizes are asked for, as `subsets` takes them."""
    if scope.depth > 0 and pen.one_in(8):
        word = pen.pick(("size", "min", "max"))
        return f", {word}={expressions.expr(pen, scope.deeper(), INT)}"
    fixed = ("", "", ", size=1", ", size=2", ", max=1", ", min=1", ", min=1, max=2", ", max=2")
    return pen.pick(fixed)


def sources(
    pen: Pen, scope: Scope, found: list[comprehensions.Source]
) -> list[comprehensions.Source]:
    """Give the subsets of what can be run over, to be run over too."""

    def of(source: comprehensions.Source) -> comprehensions.Source:
        kind = SetType(source.parts[0], frozen=True)
        return comprehensions.Source(
            lambda: f"subsets({source.text()}{sizes(pen, scope.without_choices())})",
            (kind,),
            ordered=source.ordered,
            by_key=True,
        )

    plain = [each for each in found if len(each.parts) == 1 and not each.apart]
    return [of(pen.pick([each for each in plain if not is_mutable(each.parts[0])]))]
