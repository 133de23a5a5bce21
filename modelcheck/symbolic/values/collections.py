"""Symbolic set, map and bag operations, with their error conditions."""

from __future__ import annotations

from collections.abc import Callable, Mapping
from itertools import combinations

from modelcheck.ir.expr import BagOp, SetOp
from modelcheck.ir.types import BagType, ListType, MapType, SetType
from modelcheck.ir.values import Value
from modelcheck.symbolic.smt.integers import SymbolicInt, concrete, count
from modelcheck.symbolic.smt.terms import Formula, conj, conj_all, disj, disj_all, ite, neg
from modelcheck.symbolic.values.algebra import (
    MAX_CASES,
    Algebra,
    EncodingError,
    guarded_alternatives,
)
from modelcheck.symbolic.values.case_splitting import case_split
from modelcheck.symbolic.values.lists import item, make_list, with_item, without_item
from modelcheck.symbolic.values.types import (
    Counts,
    PartialValue,
    Parts,
    Stream,
    Struct,
    Symbolic,
    SymbolicList,
    SymbolicMap,
    SymbolicSet,
    kind,
    lift,
)


def unpack(value: Symbolic, algebra: Algebra) -> tuple[Symbolic, ...]:
    """Give what unpacking takes a tuple or record apart into."""
    match value:
        case Struct(parts=parts) | Parts(parts):
            return parts
        case _:
            found = guarded_alternatives(value)
            every = [(guard, unpack(each, algebra)) for guard, each in found if len(found) > 1]
            if len({len(parts) for _, parts in every}) != 1:
                message = f"taking {kind(value)[0]} apart"
                raise EncodingError(message)
            columns = zip(*(parts for _, parts in every), strict=True)
            guards = [guard for guard, _ in every]
            return tuple(
                algebra.first(zip(guards[:-1], column[:-1], strict=True), column[-1])
                for column in columns
            )


def attribute(value: Symbolic, name: str, algebra: Algebra) -> PartialValue:
    """Give `value.name` of a record."""
    having = [
        (guard, each.parts[each.names.index(name)])
        for guard, each in guarded_alternatives(value)
        if isinstance(each, Struct) and name in each.names
    ]
    if not having:
        message = f"{kind(value)[0]}.{name}"
        raise EncodingError(message)
    *others, (_, last) = having
    return PartialValue(algebra.first(others, last), neg(disj_all(guard for guard, _ in having)))


def lookup(container: Symbolic, key: Symbolic, algebra: Algebra) -> PartialValue:
    """Give `container[key]` of a map, list or bag."""
    match container:
        case SymbolicMap(of):
            return _entry(of, key, algebra)
        case Counts(of):
            return PartialValue(_count_under(of, key, algebra))
        case SymbolicList(of):
            return item(of, algebra.number(key), algebra)
        case _:
            found = [
                (guard, lookup(each, key, algebra))
                for guard, each in _union_alternatives(container)
            ]
            fault = disj_all(conj(guard, each.fault) for guard, each in found)
            *others, (_, last) = [each for each in found if each[1].fault is not True] or found
            return PartialValue(
                algebra.first([(g, each.value) for g, each in others], last.value), fault
            )


def get(container: Symbolic, key: Symbolic, default: Symbolic, algebra: Algebra) -> Symbolic:
    """Give `container.get(key, default)` of a map."""
    if isinstance(container, SymbolicMap):
        return algebra.first(_entries(container.of, key, algebra), default)
    cases = [
        (guard, get(each, key, default, algebra)) for guard, each in _union_alternatives(container)
    ]
    return algebra.first(cases[:-1], cases[-1][1])


def _entry(
    of: Mapping[Value, tuple[Formula, Symbolic]], key: Symbolic, algebra: Algebra
) -> PartialValue:
    entries = _entries(of, key, algebra)
    if not entries:
        return PartialValue(Parts(()), fault=True)
    *others, (_, last) = entries
    return PartialValue(algebra.first(others, last), neg(disj_all(test for test, _ in entries)))


def _entries(
    of: Mapping[Value, tuple[Formula, Symbolic]], key: Symbolic, algebra: Algebra
) -> list[tuple[Formula, Symbolic]]:
    """Give what may stand under the key, each with whether it does."""
    constant = algebra.constant(key)
    wanted = of if constant is None else [each for each in constant if each in of]
    found = [(conj(algebra.is_value(key, each), of[each][0]), of[each][1]) for each in wanted]
    return [(test, value) for test, value in found if test is not False]


def _count_under(of: Mapping[Value, SymbolicInt], key: Symbolic, algebra: Algebra) -> SymbolicInt:
    result = concrete(0)
    for each, number in of.items():
        result = algebra.numbers.either(algebra.is_value(key, each), number, result)
    return result


def store(container: Symbolic, key: Symbolic, value: Symbolic, algebra: Algebra) -> PartialValue:
    """Give what `container[key] = value` makes of a map, list or bag."""
    match container:
        case SymbolicMap(of):
            return PartialValue(_with_entry(of, key, value, algebra, under=True))
        case Counts(of):
            counts = dict(of)
            number = algebra.number(value)
            for test, each in case_split(key, algebra):
                before = counts.get(each, concrete(0))
                counts[each] = algebra.numbers.either(test, number, before)
            return PartialValue(Counts(counts))
        case SymbolicList(of):
            return with_item(of, algebra.number(key), value, algebra)
        case _:
            return _of_each(container, lambda each: store(each, key, value, algebra), algebra)


def _with_entry(
    of: Mapping[Value, tuple[Formula, Symbolic]],
    key: Symbolic,
    value: Symbolic,
    algebra: Algebra,
    *,
    under: Formula,
) -> SymbolicMap:
    """Give the map with `value` under `key` where `under` is true, and otherwise as it is."""
    merged = dict(of)
    for is_key, each in case_split(key, algebra):
        test = conj(under, is_key)
        there, before = merged.get(each, (False, value))
        now = value if there is False else algebra.ite(test, value, before)
        if test is not False:
            merged[each] = (disj(test, there), now)
    return SymbolicMap(merged)


def removed(container: Symbolic, key: Symbolic, algebra: Algebra) -> PartialValue:
    """Give the container without a member, key or index."""
    match container:
        case SymbolicSet(of):
            fault = neg(algebra.contains(container, key))
            kept = {
                each: conj(there, neg(algebra.is_value(key, each))) for each, there in of.items()
            }
            return PartialValue(SymbolicSet(kept), fault)
        case SymbolicMap(of):
            fault = neg(algebra.contains(container, key))
            entries = {
                each: (conj(there, neg(algebra.is_value(key, each))), value)
                for each, (there, value) in of.items()
            }
            return PartialValue(SymbolicMap(entries), fault)
        case SymbolicList(of):
            return without_item(of, algebra.number(key), algebra)
        case _:
            return _of_each(container, lambda each: removed(each, key, algebra), algebra)


def set_operation(op: SetOp, left: Symbolic, right: Symbolic) -> SymbolicSet:
    """Give `left op right` of two sets."""
    mine, theirs = _members(left), _members(right)
    result: dict[Value, Formula] = {}
    for key in dict.fromkeys((*mine, *theirs)):
        a, b = mine.get(key, False), theirs.get(key, False)
        match op:
            case SetOp.UNION:
                result[key] = disj(a, b)
            case SetOp.INTERSECTION:
                result[key] = conj(a, b)
            case SetOp.DIFFERENCE:
                result[key] = conj(a, neg(b))
            case SetOp.SYMMETRIC:
                result[key] = ite(a, neg(b), b)
    return SymbolicSet({key: there for key, there in result.items() if there is not False})


def _members(value: Symbolic) -> Mapping[Value, Formula]:
    if isinstance(value, SymbolicSet):
        return value.of
    merged: dict[Value, Formula] = {}
    for guard, each in _union_alternatives(value):
        for key, there in _members(each).items():
            merged[key] = disj(merged.get(key, False), conj(guard, there))
    return merged


def bag_operation(op: BagOp, left: Symbolic, right: Symbolic, algebra: Algebra) -> Counts:
    """Give `left op right` of two bags; only `update` keeps counts below zero."""
    mine, theirs = _counts(left), _counts(right)
    numbers, zero = algebra.numbers, concrete(0)
    result: dict[Value, SymbolicInt] = {}
    for key in dict.fromkeys((*mine, *theirs)):
        a, b = mine.get(key, zero), theirs.get(key, zero)
        match op:
            case BagOp.SUM | BagOp.UPDATE:
                made = numbers.plus(a, b)
            case BagOp.DIFFERENCE:
                made = numbers.minus(a, b)
            case BagOp.MAXIMUM:
                made = numbers.either(numbers.less(a, b), b, a)
            case BagOp.MINIMUM:
                made = numbers.either(numbers.less(b, a), b, a)
        if op is not BagOp.UPDATE:
            made = numbers.either(numbers.less(made, zero), zero, made)
        result[key] = made
    return Counts(result)


def _counts(value: Symbolic) -> Mapping[Value, SymbolicInt]:
    if isinstance(value, Counts):
        return value.of
    message = f"{kind(value)[0]} as a bag"
    raise EncodingError(message)


def merge_maps(left: Symbolic, right: Symbolic, algebra: Algebra) -> SymbolicMap:
    """Give `left | right` of two maps."""
    result = as_map(left)
    for key, (there, value) in as_map(right).of.items():
        result = _with_entry(result.of, lift(key), value, algebra, under=there)
    return result


def as_map(value: Symbolic) -> SymbolicMap:
    """Give a value that is a map as one.

    Raises: `EncodingError` for any other.
    """
    if isinstance(value, SymbolicMap):
        return value
    message = f"{kind(value)[0]} as a dict"
    raise EncodingError(message)


def make_map(entries: list[tuple[Formula, Symbolic, Symbolic]], algebra: Algebra) -> SymbolicMap:
    """Give the map of these keys and values, each there or not; of one key the last counts."""
    result = SymbolicMap({})
    for given, key, value in entries:
        result = _with_entry(result.of, key, value, algebra, under=given)
    return result


def set_of(elements: list[tuple[Formula, Symbolic]], algebra: Algebra) -> SymbolicSet:
    """Give the set of these elements, each there or not."""
    found: dict[Value, list[Formula]] = {}
    for given, element in elements:
        for test, value in case_split(element, algebra):
            found.setdefault(value, []).append(conj(given, test))
    merged = {value: disj_all(tests) for value, tests in found.items()}
    return SymbolicSet({value: test for value, test in merged.items() if test is not False})


def bag_of(elements: list[tuple[Formula, Symbolic]], algebra: Algebra) -> Counts:
    """Give the bag of these elements, each there or not."""
    found: dict[Value, list[Formula]] = {}
    for given, element in elements:
        for test, value in case_split(element, algebra):
            found.setdefault(value, []).append(conj(given, test))
    return Counts({value: count(algebra.numbers, tests) for value, tests in found.items()})


def count_of(container: Symbolic, element: Symbolic, algebra: Algebra) -> SymbolicInt:
    """Give how often the element is in a list or bag."""
    if isinstance(container, Counts):
        return _count_under(container.of, element, algebra)
    items = algebra.elements(container)
    tests = [conj(given, algebra.equal(item, element)) for given, item in items]
    return count(algebra.numbers, tests)


def subsets(
    elements: tuple[tuple[Formula, Symbolic], ...],
    minimum: SymbolicInt,
    maximum: SymbolicInt | None,
    algebra: Algebra,
) -> Stream:
    """Give the subsets of elements that are known, each with whether it is one."""
    members = _distinct(elements, algebra)
    if (1 << min(len(members), 64)) > MAX_CASES:
        message = f"the subsets of {len(members)} elements"
        raise EncodingError(message)
    found: list[tuple[Formula, Symbolic]] = []
    for size in range(len(members) + 1):
        enough = neg(algebra.numbers.less(concrete(size), minimum))
        few = True if maximum is None else neg(algebra.numbers.less(maximum, concrete(size)))
        for chosen in combinations(members, size):
            given = conj(enough, few, conj_all(members[each] for each in chosen))
            found.append((given, lift(frozenset(chosen))))
    return Stream(tuple((given, each) for given, each in found if given is not False))


def _distinct(
    elements: tuple[tuple[Formula, Symbolic], ...], algebra: Algebra
) -> Mapping[Value, Formula]:
    """Give whether each of the elements is there, in the order of their first places.

    Raises: `EncodingError` where that order is not known.
    """
    found: dict[Value, Formula] = {}
    for given, element in elements:
        value = algebra.constant(element)
        if value is None or found.get(value[0], True) is not True:
            message = "the subsets of elements that are not known"
            raise EncodingError(message)
        found.setdefault(value[0], given)
    return found


def converted(
    value: Symbolic, type_: SetType | ListType | MapType | BagType, algebra: Algebra
) -> Symbolic:
    """Give `set(value)`, `list(value)`, `dict(value)` or `Counter(value)`, as `type_` says."""
    match type_:
        case SetType():
            if isinstance(value, SymbolicSet):
                return value
            return set_of(list(algebra.elements(value)), algebra)
        case ListType():
            if isinstance(value, SymbolicList):
                return value
            return make_list(list(algebra.elements(value)), algebra)
        case BagType():
            if isinstance(value, Counts):
                return value
            if isinstance(value, SymbolicMap):
                zero = concrete(0)
                return Counts(
                    {
                        key: algebra.numbers.either(there, algebra.number(each), zero)
                        for key, (there, each) in value.of.items()
                    }
                )
            return bag_of(list(algebra.elements(value)), algebra)
        case MapType():
            if isinstance(value, SymbolicMap):
                return value
            entries: list[tuple[Formula, Symbolic, Symbolic]] = []
            for given, pair in algebra.elements(value):
                key, held = unpack(pair, algebra)
                entries.append((given, key, held))
            return make_map(entries, algebra)


def _union_alternatives(value: Symbolic) -> tuple[tuple[Formula, Symbolic], ...]:
    """Give the kinds of a value that is of several.

    Raises: `EncodingError` for any other.
    """
    found = guarded_alternatives(value)
    if len(found) == 1:
        message = f"{kind(value)[0]} as a container"
        raise EncodingError(message)
    return found


def _of_each(
    value: Symbolic, make: Callable[[Symbolic], PartialValue], algebra: Algebra
) -> PartialValue:
    found = [(guard, make(each)) for guard, each in _union_alternatives(value)]
    *others, (_, last) = found
    fault = disj_all(conj(guard, each.fault) for guard, each in found)
    return PartialValue(
        algebra.first([(guard, each.value) for guard, each in others], last.value), fault
    )
