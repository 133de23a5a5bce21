"""Check the bounds and literals that annotations declare; the classes in them are not enforced.

`BoundsChecker` defines what a violation is.  It walks an object and its `TypeHint` together, and
describes each part that is out of bounds.  If `counts` is a list of integers in 0..3, then `[1, 4]`
gives "counts[1] is 4, outside 0..3".  The parts of an object of another class are not checked.

The Python engine uses this module for states and arguments.  Compiled code has the same bounds in
its types, or as statements from `compiler/bound_conditions.py`, which also lists the parts of a
`TypeHint`.  The two must agree, or a verdict would depend on the engine;
`tests/differential/constructs/test_bounds_matrix.py` compares them.
"""

from __future__ import annotations

import operator
from collections import Counter, deque
from collections.abc import Callable, Container, Iterator, Mapping, Sized
from enum import Enum
from numbers import Real
from types import ModuleType, NoneType
from typing import Final

from modelcheck.ir.values import written_name
from modelcheck.lang import Component, Spec
from modelcheck.lang.order import is_a
from modelcheck.lang.sorts import Sort
from modelcheck.source.frozen import frozen
from modelcheck.tier_runtime.description import TypeHint
from modelcheck.tier_runtime.structure import PyObject
from modelcheck.tier_runtime.unordered_list import UnorderedList

_ANY: Final = TypeHint()
_ATOMS: Final = (int, str, float, NoneType, Enum, Sort, ModuleType, Spec, Component)
"""The classes whose instances are not searched for records with bounds."""
_COMPARISONS: Final = {"ge": operator.ge, "gt": operator.gt, "le": operator.le, "lt": operator.lt}


def is_within_bounds(obj: PyObject, hint: TypeHint) -> bool:
    return first_violation(obj, hint, "", lambda _: "") is None


def first_violation(
    obj: PyObject, hint: TypeHint, place: str, show: Callable[[PyObject], str]
) -> str | None:
    """Describe a part of `obj` that is out of bounds: the same one in any order of its sets.

    `place` is the name of `obj` in the message, and `show` formats its values.
    """
    checker = BoundsChecker(show, interned=(), valid=set())
    return min(checker.violations(obj, hint, place), default=None)


@frozen
class BoundsChecker:
    """Describes the violations in an object, formatting values with `show`."""

    show: Callable[[PyObject], str]
    interned: Container[int]
    """The `id`s of objects that never change and stay alive, whose results may be remembered."""
    valid: set[tuple[int, int]]
    """The `id`s of such an object and of a hint that it satisfies.

    The checker fills this cache and never clears it.  The caller must keep the hints alive too, or
    a new hint could reuse an `id` and go unchecked.
    """

    def violations(self, obj: PyObject, hint: TypeHint, place: str) -> Iterator[str]:
        """Describe the parts of `obj`, which is named `place`, that are out of bounds."""
        if (id(obj), id(hint)) in self.valid:
            return
        messages = [*self._violations(obj, hint, place)]
        if not messages and id(obj) in self.interned:
            self.valid.add((id(obj), id(hint)))
        yield from messages

    def _violations(self, obj: PyObject, hint: TypeHint, place: str) -> Iterator[str]:
        show = self.show
        # Even a bare `Counter` has a bound on its parts: no count may be negative.
        has_parts = hint.arguments or hint.items or hint.attributes or hint.cls is Counter
        yield from _limit_violations(obj, hint.limits, place, show)
        if hint.records:
            yield from self._record_violations(obj, hint.records, place, set())
        # Only a union has `options`.  Its `members` are the same, with nested unions flattened.
        if hint.options:
            yield from self._union_violations(obj, hint, place)
        elif hint.literals is not None and obj not in hint.literals:
            yield f"{place} is {show(obj)}, not one of {', '.join(map(show, hint.literals))}"
        elif has_parts and hint.admits_class_of(obj):
            for part, part_hint, name in _parts(obj, hint, place, show):
                yield from self.violations(part, part_hint, name)

    def _union_violations(self, obj: PyObject, union: TypeHint, place: str) -> Iterator[str]:
        """Describe one violation for each member of `obj`'s class, unless one of them admits it."""
        options = [option for option in union.members if option.describes(obj)]
        if not options and obj is not None:
            # Classes are not enforced, except that a union of `Literal`s admits only its values.
            members = [option for option in union.members if option.cls is not NoneType]
            if all(option.literals for option in members):
                options = members
        messages = [min(self.violations(obj, option, place), default=None) for option in options]
        if None not in messages:
            yield from filter(None, messages)

    def _record_violations(
        self, obj: PyObject, records: Mapping[type, TypeHint], place: str, seen: set[int]
    ) -> Iterator[str]:
        """Check each instance of `records` within `obj` against the hint of its class.

        This finds a record where no annotation names its class, as in a bare `list`.  `seen` has
        the `id`s of the objects visited so far, since they may form a cycle.
        """
        if id(obj) in seen or is_a(obj, _ATOMS) or callable(obj):
            return
        seen.add(id(obj))
        if (own := records.get(type(obj))) is not None:
            yield from self.violations(obj, own, place)
        # Build a hint without bounds that makes `_parts` yield every attribute and item.
        names = [*getattr(obj, "__dict__", ()), *getattr(type(obj), "__match_args__", ())]
        names += (name for base in type(obj).__mro__ for name in vars(base).get("__slots__", ()))
        untyped = TypeHint(type(obj), arguments=(_ANY,), attributes=dict.fromkeys(names, _ANY))
        for part, _, name in _parts(obj, untyped, place, self.show):
            yield from self._record_violations(part, records, name, seen)


def _parts(
    obj: PyObject, hint: TypeHint, place: str, show: Callable[[PyObject], str]
) -> Iterator[tuple[PyObject, TypeHint, str]]:
    """Yield the attributes and contents of an object, each with its hint and its place."""
    for name, inner in hint.attributes_of(type(obj)).items():
        if name.isdecimal() and int(name) < len(obj):  # an item of a tuple of fixed length
            yield obj[int(name)], inner, f"{place}[{name}]"
        elif hasattr(obj, name):
            yield getattr(obj, name), inner, f"{place}.{written_name(name)}"
    # The elements of a dict are its keys.  A missing type argument admits everything.
    element_hint, value_hint, *_ = (*hint.arguments, _ANY, _ANY)
    if is_a(obj, Counter):
        obj, value_hint = _without_zeros(obj), hint.counts
    for key, inner in hint.items.items():  # the declared keys of a `TypedDict`
        if key in obj:
            yield obj[key], inner, f"{place}.{key}"
    if is_a(obj, Mapping):
        for key, item in obj.items():
            yield key, element_hint, f"a key of {place}"
            yield item, value_hint, f"{place}[{show(key)}]"
    elif is_a(obj, (set, frozenset)) and hint.arguments:
        yield from ((member, element_hint, f"a member of {place}") for member in obj)
    elif is_a(obj, (list, tuple, deque)) and hint.arguments:
        items = obj.modelcheck_members if is_a(obj, UnorderedList) else obj
        yield from ((item, element_hint, f"{place}[{index}]") for index, item in enumerate(items))


def _without_zeros(counter: Counter[PyObject]) -> dict[PyObject, int]:
    """Drop the entries with a count of 0, which a compiled `Counter` does not have."""
    return {element: count for element, count in counter.items() if count}


def _limit_violations(
    obj: PyObject,
    limits: tuple[tuple[str, PyObject], ...],
    place: str,
    show: Callable[[PyObject], str],
) -> Iterator[str]:
    """Describe each limit, such as `("le", 3)`, that applies to `obj` and that it exceeds.

    The names come from `loader/declarations/annotations.py`.  A name without a case here is
    ignored.  The numeric limits of a `Counter` apply to its counts, which `_parts` yields.
    """
    if limits and is_a(obj, Counter):
        obj = _without_zeros(obj)
    for name, limit in limits:
        if name in _COMPARISONS:
            if is_a(obj, Real) and not _COMPARISONS[name](obj, limit):
                # An annotation may have two limits of one name, so show the one that has failed.
                yield f"{place} is {show(obj)}, outside {_interval(dict(limits) | {name: limit})}"
        elif name == "multiple_of" and is_a(obj, Real) and obj % limit:
            yield f"{place} is {show(obj)}, not a multiple of {limit}"
        elif name == "max_length" and is_a(obj, Sized) and len(obj) > limit:
            yield f"{place} has {len(obj)} elements, more than the {limit} it may have"
        elif name == "min_length" and is_a(obj, Sized) and len(obj) < limit:
            yield f"{place} has {len(obj)} elements, fewer than the {limit} it must have"


def _interval(limits: dict[str, PyObject]) -> str:
    """Format a range: `0..3` includes both ends, and `0<..<3` excludes them."""
    low = f"{limits['gt']}<" if "gt" in limits else limits.get("ge", "")
    high = f"<{limits['lt']}" if "lt" in limits else limits.get("le", "")
    return f"{low}..{high}"
