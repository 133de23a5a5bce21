"""Operations on symbolic lists of bounded, unknown length."""

from __future__ import annotations

from collections.abc import Mapping
from dataclasses import dataclass
from itertools import pairwise
from typing import Final

from modelcheck.symbolic.smt.integers import IntEncoding, SymbolicInt, at_most, concrete
from modelcheck.symbolic.smt.terms import Formula, conj, disj, disj_all, neg
from modelcheck.symbolic.values.algebra import Algebra, EncodingError
from modelcheck.symbolic.values.types import PartialValue, Parts, Symbolic, SymbolicList, kind

MAX_GUARDED_ELEMENTS: Final = 128
"""How many elements of a list may be missing: making it takes the square of that."""


def item(
    of: Mapping[int, tuple[Formula, tuple[Symbolic, ...]]], index: SymbolicInt, algebra: Algebra
) -> PartialValue:
    """Give the item of a list at the index."""
    cases = [
        (conj(is_it, is_place), items[place])
        for length, (is_it, items) in of.items()
        for place, is_place in _places(index, length, algebra)
    ]
    cases = [(test, item) for test, item in cases if test is not False]
    if not cases:
        return PartialValue(Parts(()), fault=True)
    *others, (_, last) = cases
    return PartialValue(algebra.first(others, last), neg(disj_all(test for test, _ in cases)))


def _places(index: SymbolicInt, length: int, algebra: Algebra) -> list[tuple[int, Formula]]:
    """Give the places of a list of this length, each with whether the index means it."""
    equal = algebra.numbers.equal
    return [
        (at, disj(equal(index, concrete(at)), equal(index, concrete(at - length))))
        for at in range(length)
    ]


def with_item(
    of: Mapping[int, tuple[Formula, tuple[Symbolic, ...]]],
    index: SymbolicInt,
    value: Symbolic,
    algebra: Algebra,
) -> PartialValue:
    """Give the list with `value` at the index."""
    fault: list[Formula] = []
    rows: dict[int, tuple[Formula, tuple[Symbolic, ...]]] = {}
    for length, (is_it, items) in of.items():
        places = _places(index, length, algebra)
        rows[length] = (
            is_it,
            tuple(algebra.ite(test, value, items[at]) for at, test in places),
        )
        fault.append(conj(is_it, neg(disj_all(test for _, test in places))))
    return PartialValue(SymbolicList(rows), disj_all(fault))


def without_item(
    of: Mapping[int, tuple[Formula, tuple[Symbolic, ...]]], index: SymbolicInt, algebra: Algebra
) -> PartialValue:
    """Give the list without the item at the index."""
    faults: list[Formula] = []
    rows: dict[int, tuple[Formula, tuple[Symbolic, ...]]] = {}
    for length, (is_it, items) in of.items():
        places = _places(index, length, algebra)
        faults.append(conj(is_it, neg(disj_all(test for _, test in places))))
        if not length:
            continue
        left: list[Symbolic] = []
        for at in range(length - 1):
            before = disj_all(test for place, test in places if place <= at)
            left.append(algebra.ite(before, items[at + 1], items[at]))
        rows[length - 1] = (is_it, tuple(left))
    return PartialValue(SymbolicList(rows), disj_all(faults))


def make_list(elements: list[tuple[Formula, Symbolic]], algebra: Algebra) -> SymbolicList:
    """Give the list of these elements, each there or not, in this order.

    Raises: `EncodingError` where more than `MAX_GUARDED_ELEMENTS` of them may be missing.
    """
    _limit([given for given, _ in elements])
    queue = _ListBuilder()
    for given, element in elements:
        if given is not False:
            queue = queue.longer(given, element, algebra)
    return queue.row()


def _limit(formulas: list[Formula]) -> None:
    if sum(not isinstance(each, bool) for each in formulas) > MAX_GUARDED_ELEMENTS:
        message = f"a list of more than {MAX_GUARDED_ELEMENTS} elements that may be missing"
        raise EncodingError(message)


@dataclass(frozen=True, slots=True, eq=False)
class _ListBuilder:
    """A list being made: its items, each with whether there are so many; where not, it is any."""

    items: tuple[tuple[Formula, Symbolic], ...] = ()

    def longer(self, given: Formula, element: Symbolic, algebra: Algebra) -> _ListBuilder:
        """Give the list with the element at its end, if it is given."""
        sure = self._sure()
        items = [(there, algebra.ite(there, item, element)) for there, item in self.items[sure:]]
        return _ListBuilder(self.items[:sure] + _counted(given, (*items, (False, element))))

    def row(self) -> SymbolicList:
        """Give the list."""
        sure, of = self._sure(), [item for _, item in self.items]
        there = [True, *(there for there, _ in self.items), False]
        lengths = ((n, conj(there[n], neg(there[n + 1]))) for n in range(sure, len(of) + 1))
        return SymbolicList({n: (is_it, tuple(of[:n])) for n, is_it in lengths})

    def _sure(self) -> int:
        """Give how many items there are in any case."""
        return sum(there is True for there, _ in self.items)


def _counted(
    given: Formula, items: tuple[tuple[Formula, Symbolic], ...]
) -> tuple[tuple[Formula, Symbolic], ...]:
    """Give the items of a list after one more is there, if it is given."""
    before = [True, *(there for there, _ in items)]
    return tuple(
        (disj(there, conj(given, one_less)), item)
        for one_less, (there, item) in zip(before, items, strict=False)
    )


def concatenated(left: Symbolic, right: Symbolic, algebra: Algebra) -> SymbolicList:
    """Give `left + right` of two lists."""
    mine, theirs = _row(left).of, _row(right).of
    if len(mine) > 1 and len(theirs) > 1:
        return make_list([*algebra.elements(left), *algebra.elements(right)], algebra)
    return SymbolicList(
        {
            n + m: (conj(one, other), (*first, *second))
            for n, (one, first) in mine.items()
            for m, (other, second) in theirs.items()
        }
    )


def _rows_joined(
    found: Mapping[int, list[tuple[Formula, tuple[Symbolic, ...]]]], algebra: Algebra
) -> SymbolicList:
    rows: dict[int, tuple[Formula, tuple[Symbolic, ...]]] = {}
    for length, ways in sorted(found.items()):
        *others, (_, last) = ways
        items = tuple(
            algebra.first([(test, parts[at]) for test, parts in others], last[at])
            for at in range(length)
        )
        rows[length] = (disj_all(test for test, _ in ways), items)
    return SymbolicList(rows)


def _row(value: Symbolic) -> SymbolicList:
    if isinstance(value, SymbolicList):
        return value
    message = f"{kind(value)[0]} as a list"
    raise EncodingError(message)


def sliced(
    container: Symbolic, start: SymbolicInt | None, stop: SymbolicInt | None, algebra: Algebra
) -> SymbolicList:
    """Give `container[start:stop]` of a list."""
    row = _row(container)
    if (start is None or start.known is not None) and (stop is None or stop.known is not None):
        part = slice(None if start is None else start.known, None if stop is None else stop.known)
        found: dict[int, list[tuple[Formula, tuple[Symbolic, ...]]]] = {}
        for is_it, items in row.of.values():
            found.setdefault(len(items[part]), []).append((is_it, items[part]))
        return _rows_joined(found, algebra)
    numbers, length = algebra.numbers, algebra.size(row)
    low = concrete(0) if start is None else _from_start(start, length, numbers)
    high = length if stop is None else _from_start(stop, length, numbers)
    kept = [
        (conj(there, at_most(numbers, low, concrete(at)), numbers.less(concrete(at), high)), item)
        for at, (there, item) in enumerate(algebra.elements(row))
    ]
    return make_list(kept, algebra)


def _from_start(bound: SymbolicInt, length: SymbolicInt, numbers: IntEncoding) -> SymbolicInt:
    """Give a bound of a slice, which is counted from the end if it is negative."""
    return numbers.either(numbers.less(bound, concrete(0)), numbers.plus(bound, length), bound)


def index_of(container: Symbolic, element: Symbolic, algebra: Algebra) -> PartialValue:
    """Give `container.index(element)` of a list."""
    items = algebra.elements(container)
    tests = [conj(given, algebra.equal(item, element)) for given, item in items]
    result = concrete(max(len(items) - 1, 0))
    for at, test in reversed(list(enumerate(tests))):
        result = algebra.numbers.either(test, concrete(at), result)
    return PartialValue(result, neg(disj_all(tests)))


def reverse_list(container: Symbolic) -> SymbolicList:
    """Give the list, the last element first."""
    row = _row(container)
    return SymbolicList({length: (is_it, items[::-1]) for length, (is_it, items) in row.of.items()})


def sort_list(
    elements: list[tuple[Formula, Symbolic]], algebra: Algebra, *, descending: bool
) -> SymbolicList:
    """Give the list of these elements in their order: each is put before those that are above.

    Raises: `EncodingError` where there are more than `MAX_GUARDED_ELEMENTS`, and not in order as
    they are.
    """
    some = [each for each in elements if each[0] is not False]
    if _is_in_order([element for _, element in some], algebra, descending=descending):
        return make_list(some, algebra)
    if len(some) > MAX_GUARDED_ELEMENTS:
        message = f"more than {MAX_GUARDED_ELEMENTS} elements in order"
        raise EncodingError(message)
    queue = _ListBuilder()
    for given, element in some:
        items = _inserted(queue.items, given, element, algebra, descending=descending)
        queue = _ListBuilder(_counted(given, items))
    return queue.row()


def _is_in_order(elements: list[Symbolic], algebra: Algebra, *, descending: bool) -> bool:
    """Tell whether the elements are known to be in order."""
    return all(
        _is_after(one, other, algebra, descending=descending) is False
        for one, other in pairwise(elements)
    )


def _is_after(one: Symbolic, other: Symbolic, algebra: Algebra, *, descending: bool) -> Formula:
    """Give whether the one comes after the other where both are in order."""
    pair = (one, other) if descending else (other, one)
    return algebra.less(*pair, or_equal=False)


def _inserted(
    items: tuple[tuple[Formula, Symbolic], ...],
    given: Formula,
    element: Symbolic,
    algebra: Algebra,
    *,
    descending: bool,
) -> tuple[tuple[Formula, Symbolic], ...]:
    """Put the element, if given, behind all that are not to come after it; they are in order."""
    result: list[tuple[Formula, Symbolic]] = []
    moved: Formula = False
    before = element
    for there, item in items:
        after = disj(neg(there), _is_after(item, element, algebra, descending=descending))
        now = algebra.ite(moved, before, algebra.ite(after, element, item))
        result.append((there, algebra.ite(given, now, item)))
        moved, before = after, item
    return (*result, (False, algebra.ite(moved, before, element)))
