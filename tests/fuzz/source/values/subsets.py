"""Generate `subsets(...)` calls over sorts, sets, lists and ranges."""

from __future__ import annotations

from fuzz.source import expressions
from fuzz.source.draw import RandomSource
from fuzz.source.scope import Scope
from fuzz.source.values import comprehensions, scalars
from modelcheck.ir.types import INT, IntType, ListType, SetType, Type, is_mutable


def random_subsets_call(rng: RandomSource, scope: Scope, element: Type) -> str:
    deterministic = scope.without_choices()
    if isinstance(element, IntType) and element.low is not None and rng.one_in(3):
        return (
            f"subsets(range({element.low}, {element.high} "
            f"+ 1){random_size_arguments(rng, deterministic)})"
        )
    held = scalars.container_productions(deterministic, element)
    if held and rng.with_high_probability():
        among = rng.pick(held)()
    else:
        kind = rng.pick((SetType(element), ListType(element, 3)))
        among = expressions.random_expr(rng, deterministic, kind)
    return f"subsets({among}{random_size_arguments(rng, deterministic)})"


def random_size_arguments(rng: RandomSource, scope: Scope) -> str:
    """Generate the size arguments of `random_subsets_call`, with their leading comma."""
    if scope.depth > 0 and rng.one_in(8):
        keyword = rng.pick(("size", "min", "max"))
        return f", {keyword}={expressions.random_expr(rng, scope.with_less_depth(), INT)}"
    fixed = ("", "", ", size=1", ", size=2", ", max=1", ", min=1", ", min=1, max=2", ", max=2")
    return rng.pick(fixed)


def subset_iterables(
    rng: RandomSource, scope: Scope, iterables: list[comprehensions.IterableSource]
) -> list[comprehensions.IterableSource]:
    """Return an iterable over the subsets of one of the `iterables`."""

    def subsets_of(source: comprehensions.IterableSource) -> comprehensions.IterableSource:
        kind = SetType(source.parts[0], frozen=True)
        return comprehensions.IterableSource(
            lambda: (
                f"subsets({source.text()}{random_size_arguments(rng, scope.without_choices())})"
            ),
            (kind,),
            ordered=source.ordered,
            by_key=True,
        )

    plain = [each for each in iterables if len(each.parts) == 1 and not each.unpacks_record]
    return [subsets_of(rng.pick([each for each in plain if not is_mutable(each.parts[0])]))]
