"""Generic operations on symbolic values: if-then-else, equality, order, iteration."""

from __future__ import annotations

from collections.abc import Callable, Iterable, Mapping
from dataclasses import dataclass, field
from itertools import zip_longest
from typing import Final

from modelcheck.ir.types import EnumType, SortType
from modelcheck.ir.values import Atom, BagValue, MapValue, Record, Value
from modelcheck.semantics.interpreter.domains import enumerate_type
from modelcheck.symbolic.smt.cancellation import CancellationCheck, never_cancel
from modelcheck.symbolic.smt.integers import (
    IntEncoding,
    SymbolicInt,
    concrete,
    count,
    truth_as_number,
)
from modelcheck.symbolic.smt.terms import Formula, conj, conj_all, disj, disj_all, iff, ite, neg
from modelcheck.symbolic.values.types import (
    Counts,
    GuardedUnion,
    Interval,
    Nothing,
    Parts,
    Stream,
    Struct,
    Symbolic,
    SymbolicEnum,
    SymbolicList,
    SymbolicMap,
    SymbolicSet,
    Truth,
    in_order,
    kind,
    lift,
)

MAX_CASES: Final = 4096
"""Of how many values the cases of one are listed."""


class EncodingError(Exception):
    """What no formula is made of here: `why` says what it is."""

    def __init__(self, why: str) -> None:
        """Take what it is."""
        super().__init__(why)
        self.why = why


@dataclass(frozen=True)
class Algebra:
    """Operations on symbolic values, over a way to write numbers and the sorts and enums."""

    numbers: IntEncoding
    atoms: Mapping[str, tuple[Atom, ...]]
    tick: CancellationCheck = field(default=never_cancel, compare=False)
    """Called between operations: those on one large value may take long."""
    _sizes: dict[Symbolic, SymbolicInt] = field(
        default_factory=dict[Symbolic, SymbolicInt], compare=False
    )
    """Of values that are themselves only: a loop may ask for the size of one in every round."""

    @staticmethod
    def over(
        numbers: IntEncoding,
        named: Iterable[SortType | EnumType],
        tick: CancellationCheck = never_cancel,
    ) -> Algebra:
        """Give the operations for these sorts and enums."""
        atoms = {
            each.name: tuple(atom for atom in enumerate_type(each) if isinstance(atom, Atom))
            for each in named
        }
        return Algebra(numbers, atoms, tick)

    # Choosing

    def ite(self, test: Formula, then: Symbolic, otherwise: Symbolic) -> Symbolic:
        """Give `then` where `test` is true, and else `otherwise`."""
        self.tick()
        if isinstance(test, bool):
            return then if test else otherwise
        if then is otherwise:
            return then
        match [then, otherwise]:  # see NOTE(pairs-in-lists)
            case Truth(a), Truth(b):
                return Truth(ite(test, a, b))
            case SymbolicInt() as a, SymbolicInt() as b:
                return self.numbers.either(test, a, b)
            case SymbolicEnum(name, a), SymbolicEnum(other, b) if name == other:
                return SymbolicEnum(name, self.numbers.either(test, a, b))
            case Nothing(), Nothing():
                return then
            case Struct(name, names, a), Struct(_, _, b) if kind(then) == kind(otherwise):
                return Struct(name, names, self._each(test, a, b))
            case Parts(a), Parts(b) if len(a) == len(b):
                return Parts(self._each(test, a, b))
            case SymbolicSet(a), SymbolicSet(b):
                keys = dict.fromkeys((*a, *b))
                return SymbolicSet(
                    {key: ite(test, a.get(key, False), b.get(key, False)) for key in keys}
                )
            case SymbolicMap(a), SymbolicMap(b):
                return self._tables(test, a, b)
            case SymbolicList(a), SymbolicList(b):
                return self._rows(test, a, b)
            case Counts(a), Counts(b):
                keys = dict.fromkeys((*a, *b))
                zero = concrete(0)
                pairs = {key: (a.get(key, zero), b.get(key, zero)) for key in keys}
                return Counts({key: self.numbers.either(test, *pairs[key]) for key in keys})
            case Stream(a), Stream(b):
                first = tuple((conj(test, given), each) for given, each in a)
                second = tuple((conj(neg(test), given), each) for given, each in b)
                return Stream(first + second)
            case _:
                return self._kinds(test, then, otherwise)

    def _each(
        self, test: Formula, then: tuple[Symbolic, ...], otherwise: tuple[Symbolic, ...]
    ) -> tuple[Symbolic, ...]:
        pairs = zip(then, otherwise, strict=True)
        return tuple(self.ite(test, one, other) for one, other in pairs)

    def _tables(
        self,
        test: Formula,
        then: Mapping[Value, tuple[Formula, Symbolic]],
        otherwise: Mapping[Value, tuple[Formula, Symbolic]],
    ) -> SymbolicMap:
        absent: tuple[Formula, Symbolic] = (False, Nothing())
        merged: dict[Value, tuple[Formula, Symbolic]] = {}
        for key in dict.fromkeys((*then, *otherwise)):
            (one, mine), (other, theirs) = then.get(key, absent), otherwise.get(key, absent)
            if one is False or other is False:
                merged[key] = (ite(test, one, other), theirs if one is False else mine)
            else:
                merged[key] = (ite(test, one, other), self.ite(test, mine, theirs))
        return SymbolicMap(merged)

    def _rows(
        self,
        test: Formula,
        then: Mapping[int, tuple[Formula, tuple[Symbolic, ...]]],
        otherwise: Mapping[int, tuple[Formula, tuple[Symbolic, ...]]],
    ) -> SymbolicList:
        merged: dict[int, tuple[Formula, tuple[Symbolic, ...]]] = {}
        for length in sorted({*then, *otherwise}):
            if length not in otherwise:
                is_it, items = then[length]
                merged[length] = (conj(test, is_it), items)
            elif length not in then:
                is_it, items = otherwise[length]
                merged[length] = (conj(neg(test), is_it), items)
            else:
                (one, mine), (other, theirs) = then[length], otherwise[length]
                merged[length] = (ite(test, one, other), self._each(test, mine, theirs))
        return SymbolicList(merged)

    def _kinds(self, test: Formula, then: Symbolic, otherwise: Symbolic) -> Symbolic:
        merged: dict[tuple[str, ...], tuple[Formula, Symbolic]] = {}
        for way, value in ((test, then), (neg(test), otherwise)):
            for guard, option in guarded_alternatives(value):
                under = conj(way, guard)
                if under is False:
                    continue
                before = merged.get(kind(option))
                if before is None:
                    merged[kind(option)] = (under, option)
                else:
                    guards = disj(before[0], under)
                    merged[kind(option)] = (guards, self.ite(before[0], before[1], option))
        return GuardedUnion(tuple(merged.values()))

    def first(self, cases: Iterable[tuple[Formula, Symbolic]], otherwise: Symbolic) -> Symbolic:
        """Give the value of the first case that is true, and `otherwise` where none is."""
        result = otherwise
        for test, value in reversed(list(cases)):
            result = self.ite(test, value, result)
        return result

    # Comparing

    def equal(self, left: Symbolic, right: Symbolic) -> Formula:
        """Give `left == right`; records compare as the tuples that they are."""
        self.tick()
        if left is right:
            return True
        match [left, right]:
            case GuardedUnion(some), _:
                return disj_all(conj(guard, self.equal(each, right)) for guard, each in some)
            case _, GuardedUnion():
                return self.equal(right, left)
            case Truth(a), Truth(b):
                return iff(a, b)
            case (SymbolicInt() | Truth(), SymbolicInt() | Truth()):
                return self.numbers.equal(self.number(left), self.number(right))
            case SymbolicEnum(name, a), SymbolicEnum(other, b):
                return name == other and self.numbers.equal(a, b)
            case Nothing(), Nothing():
                return True
            case Struct(name), Struct(other) if name != other:
                return False
            case (Struct(parts=a) | Parts(a), Struct(parts=b) | Parts(b)):
                return len(a) == len(b) and conj_all(map(self.equal, a, b))
            case SymbolicSet(a), SymbolicSet(b):
                keys = dict.fromkeys((*a, *b))
                return conj_all(iff(a.get(key, False), b.get(key, False)) for key in keys)
            case SymbolicMap(a), SymbolicMap(b):
                return self._tables_equal(a, b)
            case SymbolicList(a), SymbolicList(b):
                return disj_all(
                    conj(one, other, conj_all(map(self.equal, mine, b[length][1])))
                    for length, (one, mine) in a.items()
                    if length in b
                    for other in (b[length][0],)
                )
            case Counts(a), Counts(b):
                keys, zero = dict.fromkeys((*a, *b)), concrete(0)
                return conj_all(
                    self.numbers.equal(a.get(key, zero), b.get(key, zero)) for key in keys
                )
            case _:
                return False

    def _tables_equal(
        self,
        left: Mapping[Value, tuple[Formula, Symbolic]],
        right: Mapping[Value, tuple[Formula, Symbolic]],
    ) -> Formula:
        alike: list[Formula] = []
        for key in dict.fromkeys((*left, *right)):
            one, other = left.get(key), right.get(key)
            mine = False if one is None else one[0]
            theirs = False if other is None else other[0]
            alike.append(iff(mine, theirs))
            if one is not None and other is not None:
                alike.append(disj(neg(mine), neg(theirs), self.equal(one[1], other[1])))
        return conj_all(alike)

    def is_value(self, value: Symbolic, wanted: Value) -> Formula:
        """Give whether the value is `wanted`."""
        return self.equal(value, lift(wanted))

    def less(self, left: Symbolic, right: Symbolic, *, or_equal: bool) -> Formula:
        """Give `left < right` or `left <= right`.

        Raises: `EncodingError` for kinds that have no order.
        """
        match [left, right]:
            case GuardedUnion(some), _:
                return disj_all(
                    conj(guard, self.less(each, right, or_equal=or_equal)) for guard, each in some
                )
            case _, GuardedUnion(some):
                return disj_all(
                    conj(guard, self.less(left, each, or_equal=or_equal)) for guard, each in some
                )
            case (SymbolicInt() | Truth(), SymbolicInt() | Truth()):
                return self._before(self.number(left), self.number(right), or_equal=or_equal)
            case SymbolicEnum(_, a), SymbolicEnum(_, b):
                return self._before(a, b, or_equal=or_equal)
            case (Struct(parts=a) | Parts(a), Struct(parts=b) | Parts(b)):
                return self._items_before(a, b, or_equal=or_equal)
            case SymbolicList() as a, SymbolicList() as b:
                return self._rows_before(a, b, or_equal=or_equal)
            case SymbolicSet(a), SymbolicSet(b):
                inside = conj_all(disj(neg(a[key]), b.get(key, False)) for key in a)
                return inside if or_equal else conj(inside, neg(self.equal(left, right)))
            case Counts(a), Counts(b):
                keys, zero = dict.fromkeys((*a, *b)), concrete(0)
                inside = conj_all(
                    neg(self.numbers.less(b.get(key, zero), a.get(key, zero))) for key in keys
                )
                return inside if or_equal else conj(inside, neg(self.equal(left, right)))
            case _:
                message = f"an order of {kind(left)[0]} and {kind(right)[0]}"
                raise EncodingError(message)

    def _before(self, left: SymbolicInt, right: SymbolicInt, *, or_equal: bool) -> Formula:
        if or_equal:
            return neg(self.numbers.less(right, left))
        return self.numbers.less(left, right)

    def _items_before(
        self, left: tuple[Symbolic, ...], right: tuple[Symbolic, ...], *, or_equal: bool
    ) -> Formula:
        shorter = len(left) < len(right) or (or_equal and len(left) == len(right))
        result: Formula = shorter
        for mine, theirs in reversed(list(zip(left, right, strict=False))):
            alike = self.equal(mine, theirs)
            if alike is True:
                continue
            ahead = self.less(mine, theirs, or_equal=False)
            result = disj(conj(neg(alike), ahead), conj(alike, result))
        return result

    def _rows_before(self, left: SymbolicList, right: SymbolicList, *, or_equal: bool) -> Formula:
        nowhere: tuple[Formula, Symbolic] = (False, Nothing())
        places = zip_longest(self.elements(left), self.elements(right), fillvalue=nowhere)
        result: Formula = or_equal
        for (one, mine), (other, theirs) in reversed(list(places)):
            ends_first = conj(neg(one), disj(other, or_equal))
            both = conj(one, other)
            if both is not False:
                alike = self.equal(mine, theirs)
                ahead = self.less(mine, theirs, or_equal=False)
                both = conj(both, disj(conj(neg(alike), ahead), conj(alike, result)))
            result = disj(ends_first, both)
        return result

    # Numbers and truth

    def number(self, value: Symbolic) -> SymbolicInt:
        """Give the value as a number, `True` being 1."""
        match value:
            case SymbolicInt():
                return value
            case Truth(formula):
                return truth_as_number(self.numbers, formula)
            case GuardedUnion(some):
                result = self.number(some[-1][1])
                for guard, each in reversed(some[:-1]):
                    result = self.numbers.either(guard, self.number(each), result)
                return result
            case _:
                message = f"{kind(value)[0]} as a number"
                raise EncodingError(message)

    def truth(self, value: Symbolic) -> Formula:
        """Give the value as a formula."""
        match value:
            case Truth(formula):
                return formula
            case GuardedUnion(some):
                return disj_all(conj(guard, self.truth(each)) for guard, each in some)
            case _:
                message = f"{kind(value)[0]} as True or False"
                raise EncodingError(message)

    # Containers

    def elements(self, value: Symbolic) -> tuple[tuple[Formula, Symbolic], ...]:
        """Give what iterating over the value gives, in order, each with whether it is there.

        Raises: `EncodingError` for a range without bounds.
        """
        match value:
            case Stream(items):
                return items
            case SymbolicSet(of):
                return tuple((of[key], lift(key)) for key in in_order(of) if of[key] is not False)
            case SymbolicMap(of):
                return tuple(
                    (of[key][0], lift(key)) for key in in_order(of) if of[key][0] is not False
                )
            case Counts(of):
                zero = concrete(0)
                return tuple(
                    (neg(self.numbers.equal(of[key], zero)), lift(key)) for key in in_order(of)
                )
            case SymbolicList(of):
                return self._row_elements(of)
            case GuardedUnion(some):
                return tuple(
                    (conj(guard, given), each)
                    for guard, option in some
                    for given, each in self.elements(option)
                )
            case Interval(start, stop):
                return self._interval(start, stop)
            case _:
                message = f"the elements of {kind(value)[0]}"
                raise EncodingError(message)

    def _row_elements(
        self, of: Mapping[int, tuple[Formula, tuple[Symbolic, ...]]]
    ) -> tuple[tuple[Formula, Symbolic], ...]:
        found: list[tuple[Formula, Symbolic]] = []
        for position in range(max(of, default=0)):
            longer = [(is_it, items[position]) for n, (is_it, items) in of.items() if n > position]
            *others, (_, last) = longer
            found.append((disj_all(is_it for is_it, _ in longer), self.first(others, last)))
        return tuple(found)

    def _interval(
        self, start: SymbolicInt, stop: SymbolicInt
    ) -> tuple[tuple[Formula, Symbolic], ...]:
        if start.low is None or stop.high is None:
            message = "a loop over a range that has no bounds"
            raise EncodingError(message)
        if stop.high - start.low > MAX_CASES:
            message = f"a range of more than {MAX_CASES} numbers"
            raise EncodingError(message)
        return tuple(
            (
                conj(
                    neg(self.numbers.less(concrete(each), start)),
                    self.numbers.less(concrete(each), stop),
                ),
                concrete(each),
            )
            for each in range(start.low, stop.high)
        )

    def size(self, value: Symbolic) -> SymbolicInt:
        """Give `len(value)`."""
        known_size = self._sizes.get(value)
        if known_size is None:
            known_size = self._sizes[value] = self._counted(value)
        # A number of its own: a certificate has the text of formulas, in which `len(x) == len(x)`
        # is not decided.
        return SymbolicInt(known_size.term, known_size.low, known_size.high)

    def _counted(self, value: Symbolic) -> SymbolicInt:
        match value:
            case SymbolicList(of):
                *others, last = of.items()
                result = concrete(last[0])
                for length, (is_it, _) in reversed(others):
                    result = self.numbers.either(is_it, concrete(length), result)
                return result
            case _:
                return count(self.numbers, [given for given, _ in self.elements(value)])

    def contains(self, container: Symbolic, element: Symbolic) -> Formula:
        """Give `element in container`."""
        match container:
            case SymbolicSet(of):
                return self._under(element, lambda key: of.get(key, False), of)
            case SymbolicMap(entries):
                absent: tuple[Formula, Symbolic] = (False, Nothing())
                return self._under(element, lambda key: entries.get(key, absent)[0], entries)
            case Counts(counts):
                zero = concrete(0)
                return self._under(
                    element,
                    lambda key: neg(self.numbers.equal(counts.get(key, zero), zero)),
                    counts,
                )
            case Interval(start, stop):
                number = self.number(element)
                return conj(neg(self.numbers.less(number, start)), self.numbers.less(number, stop))
            case GuardedUnion(some):
                return disj_all(conj(guard, self.contains(each, element)) for guard, each in some)
            case _:
                return disj_all(
                    conj(given, self.equal(each, element))
                    for given, each in self.elements(container)
                )

    def _under(
        self,
        element: Symbolic,
        look: Callable[[Value], Formula],
        keys: Mapping[Value, object],
    ) -> Formula:
        constant = self.constant(element)
        if constant is not None:
            return look(constant[0])
        return disj_all(conj(self.is_value(element, key), look(key)) for key in keys)

    def constant(self, value: Symbolic) -> tuple[Value] | None:
        """Give the value, if all of it is known: in a tuple, since it may be `None`."""
        match value:
            case Truth(bool() as formula):
                return (formula,)
            case SymbolicInt():
                return None if value.known is None else (value.known,)
            case SymbolicEnum(type_name, index):
                return None if index.known is None else (self.atoms[type_name][index.known],)
            case Nothing():
                return (None,)
            case Struct(type_name, names, parts):
                found = [self.constant(part) for part in parts]
                values = tuple(each[0] for each in found if each is not None)
                return (Record(type_name, names, values),) if len(values) == len(found) else None
            case SymbolicSet() | SymbolicMap() | SymbolicList() | Counts():
                return self._known_container(value)
            case _:
                return None

    def _known_container(
        self, value: SymbolicSet | SymbolicMap | SymbolicList | Counts
    ) -> tuple[Value] | None:
        match value:
            case SymbolicSet(of):
                if all(isinstance(each, bool) for each in of.values()):
                    return (frozenset(key for key, there in of.items() if there),)
            case SymbolicMap(of):
                items = {
                    key: self.constant(each) for key, (there, each) in of.items() if there is True
                }
                if all(isinstance(there, bool) for there, _ in of.values()):
                    known_items = [(key, each[0]) for key, each in items.items() if each]
                    return (MapValue(known_items),) if len(known_items) == len(items) else None
            case SymbolicList(of):
                certain = [items for is_it, items in of.values() if is_it is True]
                if certain:
                    found = [self.constant(each) for each in certain[0]]
                    values = tuple(each[0] for each in found if each is not None)
                    return (values,) if len(values) == len(found) else None
            case Counts(of):
                if all(each.known is not None for each in of.values()):
                    return (BagValue((key, each.known or 0) for key, each in of.items()),)
        return None


def guarded_alternatives(value: Symbolic) -> tuple[tuple[Formula, Symbolic], ...]:
    """Give the kinds that the value may be of, each with whether it is."""
    return value.options if isinstance(value, GuardedUnion) else ((True, value),)
