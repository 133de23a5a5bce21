"""Check the bounds and literals that annotations declare; the classes in them are not enforced."""

from __future__ import annotations

import operator
from collections import Counter, deque
from collections.abc import Callable, Container, Iterator, Mapping, Sized
from dataclasses import dataclass
from numbers import Real
from typing import Final

from modelcheck.lang.order import is_a
from modelcheck.runtime.description import TypeHint
from modelcheck.runtime.structure import PyObject

_COMPARISONS: Final = {"ge": operator.ge, "gt": operator.gt, "le": operator.le, "lt": operator.lt}


def has_bounds(hint: TypeHint, seen: set[int]) -> bool:
    """Return whether some value could violate the hint."""
    if hint.limits or hint.literals is not None or hint.cls is Counter:
        return True
    is_new = id(hint.attributes) not in seen
    seen.add(id(hint.attributes))
    inner = (*hint.options, *hint.arguments, *(hint.attributes.values() if is_new else ()))
    return any(has_bounds(each, seen) for each in inner)


@dataclass(frozen=True)
class BoundsChecker:
    """`valid` remembers the `id`s of the hints and the `interned` objects that satisfy them."""

    show: Callable[[PyObject], str]
    interned: Container[int]
    valid: set[tuple[int, int]]

    def violations(self, obj: PyObject, hint: TypeHint, place: str) -> Iterator[str]:
        """Describe the parts of `obj`, which is named `place`, that are out of bounds."""
        if (id(obj), id(hint)) in self.valid:
            return
        found = [*self._violations(obj, hint, place)]
        if not found and id(obj) in self.interned and (hint.attributes or hint.arguments):
            self.valid.add((id(obj), id(hint)))
        yield from found

    def _violations(self, obj: PyObject, hint: TypeHint, place: str) -> Iterator[str]:
        show = self.show
        yield from _limit_violations(obj, hint.limits, place, show)
        if hint.options:
            options = [each for each in hint.options if each.admits_class_of(obj)]
            found = [next(self.violations(obj, each, place), None) for each in options]
            yield from filter(None, found) if None not in found else ()
        elif hint.literals is not None and obj not in hint.literals:
            yield f"{place} is {show(obj)}, not one of {', '.join(map(show, hint.literals))}"
        elif (hint.arguments or hint.attributes or hint.cls is Counter) and hint.admits_class_of(
            obj
        ):
            for part, part_hint, name in _parts(obj, hint, place, show):
                yield from self.violations(part, part_hint, name)


def _parts(
    obj: PyObject, hint: TypeHint, place: str, show: Callable[[PyObject], str]
) -> Iterator[tuple[PyObject, TypeHint, str]]:
    for name, inner in hint.attributes.items():
        if name.isdecimal() and int(name) < len(obj):
            yield obj[int(name)], inner, f"{place}[{name}]"
        elif hasattr(obj, name):
            yield getattr(obj, name), inner, f"{place}.{name}"
    first, second, *_ = (*hint.arguments, TypeHint(), TypeHint())
    if is_a(obj, Counter):
        highest = [each for each in hint.limits if each[0] in {"le", "lt"}]
        second = TypeHint(int, limits=(("ge", 0), *highest))
    if is_a(obj, Mapping):
        for key, item in obj.items():
            yield key, first, f"a key of {place}"
            yield item, second, f"{place}[{show(key)}]"
    elif is_a(obj, (set, frozenset)) and hint.arguments:
        yield from ((each, first, f"a member of {place}") for each in obj)
    elif is_a(obj, (list, tuple, deque)) and hint.arguments:
        yield from ((each, first, f"{place}[{n}]") for n, each in enumerate(obj))


def _limit_violations(
    obj: PyObject,
    limits: tuple[tuple[str, PyObject], ...],
    place: str,
    show: Callable[[PyObject], str],
) -> Iterator[str]:
    for name, limit in limits:
        if name in _COMPARISONS:
            if is_a(obj, Real) and not _COMPARISONS[name](obj, limit):
                yield f"{place} is {show(obj)}, outside {_interval(dict(limits))}"
        elif name == "max_length" and is_a(obj, Sized) and len(obj) > limit:
            yield f"{place} has {len(obj)} elements, more than the {limit} it may have"
        elif name == "min_length" and is_a(obj, Sized) and len(obj) < limit:
            yield f"{place} has {len(obj)} elements, fewer than the {limit} it must have"


def _interval(limits: dict[str, PyObject]) -> str:
    low = f"{limits['gt']}<" if "gt" in limits else limits.get("ge", "")
    high = f"<{limits['lt']}" if "lt" in limits else limits.get("le", "")
    return f"{low}..{high}"
