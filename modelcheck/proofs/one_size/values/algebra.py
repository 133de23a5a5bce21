"""Generic operations on symbolic values: if-then-else, equality, order, iteration."""

from __future__ import annotations

from collections.abc import Callable, Collection, Generator, Iterable, Mapping, Sequence
from contextlib import contextmanager
from dataclasses import field
from enum import Enum
from itertools import zip_longest
from typing import Final

from modelcheck.ir.types import EnumType, SortType
from modelcheck.ir.values import Atom, BagValue, MapValue, Record, Value
from modelcheck.proofs.one_size.values import types
from modelcheck.proofs.one_size.values.types import (
    ByLength,
    Counts,
    Entries,
    Guarded,
    Key,
    Members,
    Symbolic,
    has_symbolic_key,
)
from modelcheck.proofs.smt import integers
from modelcheck.proofs.smt.cancellation import CancellationCheck, never_cancel
from modelcheck.proofs.smt.integers import SymbolicInt, concrete
from modelcheck.proofs.smt.terms import Formula, conj, conj_all, disj, disj_all, iff, ite, neg
from modelcheck.semantics.interpreter.domains import enumerate_type
from modelcheck.source.frozen import frozen
from modelcheck.source.span import NO_SPAN, Span

MAX_CASES: Final = 4096
"""The limit on the number of cases in a case split."""

MAX_UNROLLED: Final = 1 << 20
"""The limit on the values of a range or type that are listed."""

MAX_COPIES: Final = 1 << 24
"""The limit on the copies of one term, as of the body of nested loops."""

_ABSENT: Final[Guarded] = (False, types.SymbolicNone())


class EncodingError(Exception):
    """A construct cannot be encoded as a formula; `why` describes it, and `span` locates it.

    `rewrite` says what to write instead, if that is known.  `kind` is the construct's member of
    `Unsupported`, if that has made the error.
    """

    def __init__(
        self, why: str, span: Span = NO_SPAN, *, rewrite: str = "", kind: Enum | None = None
    ) -> None:
        """Record the description of the construct."""
        super().__init__(why)
        self.why = why
        self.span = span
        self.rewrite = rewrite
        self.kind = kind

    def locate(self, span: Span) -> None:
        """Set the location, unless a narrower one is known."""
        if self.span == NO_SPAN:
            self.span = span


@contextmanager
def located_at(span: Span) -> Generator[None]:
    """Give `span` to an `EncodingError` from the block that has no location yet."""
    try:
        yield
    except EncodingError as error:
        error.locate(span)
        raise


def check_unrollable(
    count: int, what: str, limit: int = MAX_UNROLLED, span: Span = NO_SPAN
) -> None:
    """Raise `EncodingError` if there are more than `limit` of `what`."""
    if count > limit:
        message = f"more than {limit:,} {what}"
        raise EncodingError(message, span)


@frozen
class Algebra:
    """Operations on symbolic values, given an integer encoding and the sorts and enums."""

    numbers: integers.IntEncoding
    atoms: Mapping[str, tuple[Atom, ...]]
    check_cancelled: CancellationCheck = field(default=never_cancel, compare=False)
    """Called between operations, which can be slow on large values."""
    keeps_keys_symbolic: bool = False
    """Whether a key with many cases stays symbolic.  Certificates depend on the choice."""
    _sizes: dict[Symbolic, SymbolicInt] = field(
        default_factory=dict[Symbolic, SymbolicInt], compare=False
    )
    """A cache by identity, since a loop may take the same `len` on every iteration."""

    @staticmethod
    def for_types(
        numbers: integers.IntEncoding,
        named: Iterable[SortType | EnumType],
        check_cancelled: CancellationCheck = never_cancel,
    ) -> Algebra:
        """Return the algebra for these sorts and enums."""
        atoms = {
            type_.name: tuple(atom for atom in enumerate_type(type_) if isinstance(atom, Atom))
            for type_ in named
        }
        return Algebra(numbers, atoms, check_cancelled)

    def members(self, value: types.SymbolicEnum) -> tuple[Value, ...]:
        """Return the values that the index of `value` selects from."""
        return value.strings or self.atoms[value.type_name]

    def reindex(
        self, value: types.SymbolicEnum, strings: tuple[str, ...]
    ) -> tuple[SymbolicInt, Formula]:
        """Return the index of a string in `strings`, and the condition that it is among them."""
        if value.strings == strings:
            return value.index, True
        cases = [
            (self.numbers.equal(value.index, concrete(index)), string)
            for index, string in enumerate(value.strings)
        ]
        found = [(test, concrete(strings.index(text))) for test, text in cases if text in strings]
        result = found[0][1] if found else concrete(0)
        for test, index in found[1:]:
            result = self.numbers.ite(test, index, result)
        return result, conj_all(neg(test) for test, text in cases if text not in strings)

    def _common_indexes(
        self, left: types.SymbolicEnum, right: types.SymbolicEnum
    ) -> tuple[SymbolicInt, SymbolicInt, tuple[str, ...]]:
        """Return comparable indexes of two values of one kind, and the strings that they select."""
        strings = tuple(sorted({*left.strings, *right.strings}))
        return self.reindex(left, strings)[0], self.reindex(right, strings)[0], strings

    # If-then-else

    def ite(self, test: Formula, then: Symbolic, otherwise: Symbolic) -> Symbolic:
        """Encode `then if test else otherwise`."""
        self.check_cancelled()
        if isinstance(test, bool):
            return then if test else otherwise
        if then is otherwise:
            return then
        match [then, otherwise]:  # see NOTE(pairs-in-lists)
            case types.SymbolicBool(a), types.SymbolicBool(b):
                return types.SymbolicBool(ite(test, a, b))
            case SymbolicInt() as a, SymbolicInt() as b:
                return self.numbers.ite(test, a, b)
            case types.SymbolicEnum(name) as a, types.SymbolicEnum(other) as b if name == other:
                first, second, strings = self._common_indexes(a, b)
                return types.SymbolicEnum(name, self.numbers.ite(test, first, second), strings)
            case types.SymbolicNone(), types.SymbolicNone():
                return then
            case types.SymbolicRecord(name, names, a), types.SymbolicRecord(_, _, b) if (
                types.type_tag(then) == types.type_tag(otherwise)
            ):
                return types.SymbolicRecord(name, names, self._ite_items(test, a, b))
            case types.SymbolicTuple(a), types.SymbolicTuple(b) if len(a) == len(b):
                return types.SymbolicTuple(self._ite_items(test, a, b))
            case types.SymbolicSet(a), types.SymbolicSet(b):
                keys = dict.fromkeys((*a, *b))
                return types.SymbolicSet(
                    {key: ite(test, a.get(key, False), b.get(key, False)) for key in keys}
                )
            case types.SymbolicMap(a), types.SymbolicMap(b):
                return self._ite_maps(test, a, b)
            case types.SymbolicList(a), types.SymbolicList(b):
                return self._ite_lists(test, a, b)
            case types.SymbolicBag(a), types.SymbolicBag(b):
                keys = dict.fromkeys((*a, *b))
                zero = concrete(0)
                pairs = {key: (a.get(key, zero), b.get(key, zero)) for key in keys}
                return types.SymbolicBag({key: self.numbers.ite(test, *pairs[key]) for key in keys})
            case types.Stream(a), types.Stream(b):
                first = tuple((conj(test, present), item) for present, item in a)
                second = tuple((conj(neg(test), present), item) for present, item in b)
                return types.Stream(first + second)
            case _:
                return self._ite_unions(test, then, otherwise)

    def _ite_items(
        self, test: Formula, then: Sequence[Symbolic], otherwise: Sequence[Symbolic]
    ) -> tuple[Symbolic, ...]:
        return tuple(self.ite(test, *pair) for pair in zip(then, otherwise, strict=True))

    def _ite_maps(self, test: Formula, then: Entries, otherwise: Entries) -> types.SymbolicMap:
        merged: dict[Key, Guarded] = {}
        for key in dict.fromkeys((*then, *otherwise)):
            in_left, left = then.get(key, _ABSENT)
            in_right, right = otherwise.get(key, _ABSENT)
            present = ite(test, in_left, in_right)
            # The value under an absent key is never read, so it need not be merged.
            if in_left is False or in_right is False:
                merged[key] = (present, right if in_left is False else left)
            else:
                merged[key] = (present, self.ite(test, left, right))
        return types.SymbolicMap(merged)

    def _ite_lists(self, test: Formula, then: ByLength, otherwise: ByLength) -> types.SymbolicList:
        merged: dict[int, tuple[Formula, tuple[Symbolic, ...]]] = {}
        for length in sorted({*then, *otherwise}):
            if length not in otherwise:
                has_length, items = then[length]
                merged[length] = (conj(test, has_length), items)
            elif length not in then:
                has_length, items = otherwise[length]
                merged[length] = (conj(neg(test), has_length), items)
            else:
                (in_left, left), (in_right, right) = then[length], otherwise[length]
                merged[length] = (ite(test, in_left, in_right), self._ite_items(test, left, right))
        return types.SymbolicList(merged)

    def _ite_unions(self, test: Formula, then: Symbolic, otherwise: Symbolic) -> Symbolic:
        merged: dict[tuple[str, ...], Guarded] = {}
        for branch, value in ((test, then), (neg(test), otherwise)):
            for guard, option in guarded_alternatives(value):
                path = conj(branch, guard)
                if path is False:
                    continue
                tag = types.type_tag(option)
                if tag in merged:
                    earlier, other = merged[tag]
                    merged[tag] = (disj(earlier, path), self.ite(earlier, other, option))
                else:
                    merged[tag] = (path, option)
        return types.GuardedUnion(tuple(merged.values()))

    def first_true_case(self, cases: Iterable[Guarded], otherwise: Symbolic) -> Symbolic:
        """Return the value of the first true case, or `otherwise`."""
        result = otherwise
        for test, value in reversed(list(cases)):
            result = self.ite(test, value, result)
        return result

    def select(self, cases: Sequence[Guarded]) -> Symbolic:
        """Return the value of the first true case; the last case is taken without a test."""
        return self.first_true_case(cases[:-1], cases[-1][1])

    def select_or_raise(self, cases: Sequence[Guarded]) -> types.PartialValue:
        """Return the value of the first true case, with an error where none is true."""
        if not cases:
            return types.PartialValue(types.SymbolicTuple(()), error_condition=True)
        return types.PartialValue(self.select(cases), neg(disj_all(test for test, _ in cases)))

    # Comparisons

    def equal(self, left: Symbolic, right: Symbolic) -> Formula:
        """Encode `left == right`; records compare as tuples."""
        self.check_cancelled()
        if left is right:
            return True
        match [left, right]:
            case types.GuardedUnion(alternatives), _:
                return disj_all(
                    conj(guard, self.equal(case, right)) for guard, case in alternatives
                )
            case _, types.GuardedUnion():
                return self.equal(right, left)
            case types.SymbolicBool(a), types.SymbolicBool(b):
                return iff(a, b)
            case (SymbolicInt() | types.SymbolicBool(), SymbolicInt() | types.SymbolicBool()):
                return self.numbers.equal(self.to_int(left), self.to_int(right))
            case types.SymbolicEnum(name) as a, types.SymbolicEnum(other) as b:
                return name == other and self.numbers.equal(*self._common_indexes(a, b)[:2])
            case types.SymbolicNone(), types.SymbolicNone():
                return True
            case types.SymbolicRecord(name), types.SymbolicRecord(other) if name != other:
                return False
            case (
                types.SymbolicRecord(parts=a) | types.SymbolicTuple(a),
                types.SymbolicRecord(parts=b) | types.SymbolicTuple(b),
            ):
                return len(a) == len(b) and conj_all(map(self.equal, a, b))
            case types.SymbolicSet(a), types.SymbolicSet(b):
                keys = dict.fromkeys((*a, *b))
                a, b = self.members_at(a, keys), self.members_at(b, keys)
                return conj_all(iff(a.get(key, False), b.get(key, False)) for key in keys)
            case types.SymbolicMap(a), types.SymbolicMap(b):
                return self._maps_equal(a, b)
            case types.SymbolicList(a), types.SymbolicList(b):
                return disj_all(
                    conj(has_length, b[length][0], conj_all(map(self.equal, items, b[length][1])))
                    for length, (has_length, items) in a.items()
                    if length in b
                )
            case types.SymbolicBag(a), types.SymbolicBag(b):
                keys, zero = dict.fromkeys((*a, *b)), concrete(0)
                a, b = self.counts_at(a, keys), self.counts_at(b, keys)
                return conj_all(
                    self.numbers.equal(a.get(key, zero), b.get(key, zero)) for key in keys
                )
            case _:
                return False

    def _maps_equal(self, left: Entries, right: Entries) -> Formula:
        conjuncts: list[Formula] = []
        keys = dict.fromkeys((*left, *right))
        left, right = self.entries_at(left, keys), self.entries_at(right, keys)
        for key in keys:
            (in_left, a), (in_right, b) = left.get(key, _ABSENT), right.get(key, _ABSENT)
            conjuncts.append(iff(in_left, in_right))
            if key in left and key in right:
                conjuncts.append(disj(neg(in_left), neg(in_right), self.equal(a, b)))
        return conj_all(conjuncts)

    def equals_concrete(self, value: Symbolic, wanted: Key) -> Formula:
        """Encode equality with a key, which is usually concrete."""
        return self.equal(value, types.lift(wanted))

    def less(self, left: Symbolic, right: Symbolic, *, or_equal: bool) -> Formula:
        """Encode `left < right`, or `left <= right` if `or_equal`.

        Raises: `EncodingError` for unordered types.
        """
        match [left, right]:
            case types.GuardedUnion(alternatives), _:
                return disj_all(
                    conj(guard, self.less(case, right, or_equal=or_equal))
                    for guard, case in alternatives
                )
            case _, types.GuardedUnion(alternatives):
                return disj_all(
                    conj(guard, self.less(left, case, or_equal=or_equal))
                    for guard, case in alternatives
                )
            case (SymbolicInt() | types.SymbolicBool(), SymbolicInt() | types.SymbolicBool()):
                return self._int_less(self.to_int(left), self.to_int(right), or_equal=or_equal)
            case types.SymbolicEnum() as a, types.SymbolicEnum() as b:
                return self._int_less(*self._common_indexes(a, b)[:2], or_equal=or_equal)
            case (
                types.SymbolicRecord(parts=a) | types.SymbolicTuple(a),
                types.SymbolicRecord(parts=b) | types.SymbolicTuple(b),
            ):
                return self._tuple_less(a, b, or_equal=or_equal)
            case types.SymbolicList() as a, types.SymbolicList() as b:
                return self._list_less(a, b, or_equal=or_equal)
            case types.SymbolicSet(a), types.SymbolicSet(b):
                b = self.members_at(b, a)
                inside = conj_all(disj(neg(a[key]), b.get(key, False)) for key in a)
                return inside if or_equal else conj(inside, neg(self.equal(left, right)))
            case types.SymbolicBag(a), types.SymbolicBag(b):
                keys, zero = dict.fromkeys((*a, *b)), concrete(0)
                a, b = self.counts_at(a, keys), self.counts_at(b, keys)
                inside = conj_all(
                    neg(self.numbers.less(b.get(key, zero), a.get(key, zero))) for key in keys
                )
                return inside if or_equal else conj(inside, neg(self.equal(left, right)))
            case _:
                message = f"ordering {types.type_tag(left)[0]} and {types.type_tag(right)[0]}"
                raise EncodingError(message)

    def _int_less(self, left: SymbolicInt, right: SymbolicInt, *, or_equal: bool) -> Formula:
        if or_equal:
            return neg(self.numbers.less(right, left))
        return self.numbers.less(left, right)

    def _tuple_less(
        self, left: tuple[Symbolic, ...], right: tuple[Symbolic, ...], *, or_equal: bool
    ) -> Formula:
        shorter = len(left) < len(right) or (or_equal and len(left) == len(right))
        result: Formula = shorter
        for left_item, right_item in reversed(list(zip(left, right, strict=False))):
            is_equal = self.equal(left_item, right_item)
            if is_equal is True:
                continue
            is_less = self.less(left_item, right_item, or_equal=False)
            result = disj(conj(neg(is_equal), is_less), conj(is_equal, result))
        return result

    def _list_less(
        self, left: types.SymbolicList, right: types.SymbolicList, *, or_equal: bool
    ) -> Formula:
        places = zip_longest(self.elements(left), self.elements(right), fillvalue=_ABSENT)
        result: Formula = or_equal
        for (in_left, left_item), (in_right, right_item) in reversed(list(places)):
            ends_first = conj(neg(in_left), disj(in_right, or_equal))
            both = conj(in_left, in_right)
            if both is not False:
                is_equal = self.equal(left_item, right_item)
                is_less = self.less(left_item, right_item, or_equal=False)
                both = conj(both, disj(conj(neg(is_equal), is_less), conj(is_equal, result)))
            result = disj(ends_first, both)
        return result

    # Conversions

    def to_int(self, value: Symbolic) -> SymbolicInt:
        """Convert an integer or Boolean value to an integer."""
        match value:
            case SymbolicInt():
                return value
            case types.SymbolicBool(formula):
                return integers.bool_to_int(self.numbers, formula)
            case types.GuardedUnion(alternatives):
                result = self.to_int(alternatives[-1][1])
                for guard, case in reversed(alternatives[:-1]):
                    result = self.numbers.ite(guard, self.to_int(case), result)
                return result
            case _:
                message = f"{types.type_tag(value)[0]} as a number"
                raise EncodingError(message)

    def to_formula(self, value: Symbolic) -> Formula:
        """Convert a Boolean value to a formula."""
        match value:
            case types.SymbolicBool(formula):
                return formula
            case types.GuardedUnion(alternatives):
                return disj_all(conj(guard, self.to_formula(case)) for guard, case in alternatives)
            case _:
                message = f"{types.type_tag(value)[0]} as True or False"
                raise EncodingError(message)

    # Containers

    def entries_at(self, entries: Entries, keys: Collection[Key]) -> Entries:
        """Return a table in which each of `keys` finds the entry of any key that equals it."""
        if not has_symbolic_key(entries, keys):
            return entries
        symbolic = [key for key in entries if isinstance(key, Symbolic)]
        found: dict[Key, Guarded] = {}
        for key in keys:
            wanted, cases = types.lift(key), list[Guarded]()
            for slot in entries if isinstance(key, Symbolic) else (*symbolic, key):
                present, value = entries.get(slot, _ABSENT)
                test = conj(present, slot is key or self.equals_concrete(wanted, slot))
                if test is not False:
                    cases.append((test, value))
            if cases:
                found[key] = disj_all(test for test, _ in cases), self.select(cases)
        return found

    def members_at(self, members: Members, keys: Collection[Key]) -> Members:
        """Like `entries_at`, for a set."""
        if not has_symbolic_key(members, keys):
            return members
        entries = {key: (present, _ABSENT[1]) for key, present in members.items()}
        return {key: present for key, (present, _) in self.entries_at(entries, keys).items()}

    def counts_at(self, counts: Counts, keys: Collection[Key]) -> Counts:
        """Like `entries_at`, for a bag."""
        if not has_symbolic_key(counts, keys):
            return counts
        numbers, zero = self.numbers, concrete(0)
        entries = {key: (neg(numbers.equal(n, zero)), n) for key, n in counts.items()}
        found = self.entries_at(entries, keys).items()
        return {key: numbers.ite(present, self.to_int(n), zero) for key, (present, n) in found}

    def is_among(self, key: Key, others: Iterable[Key]) -> Formula:
        """Encode that `key` is symbolic and equals one of `others`."""
        if not isinstance(key, Symbolic):
            return False
        return disj_all(self.equals_concrete(key, other) for other in others)

    def elements(self, value: Symbolic) -> tuple[Guarded, ...]:
        """Return the elements in iteration order, each with its presence condition.

        Raises: `EncodingError` for an unbounded range.
        """
        match value:
            case types.Stream(items):
                return items
            case types.SymbolicSet(contents):
                return tuple(
                    (contents[key], types.lift(key))
                    for key in types.sorted_keys(contents)
                    if contents[key] is not False
                )
            case types.SymbolicMap(contents):
                return tuple(
                    (contents[key][0], types.lift(key))
                    for key in types.sorted_keys(contents)
                    if contents[key][0] is not False
                )
            case types.SymbolicBag(contents):
                zero = concrete(0)
                return tuple(
                    (neg(self.numbers.equal(contents[key], zero)), types.lift(key))
                    for key in types.sorted_keys(contents)
                )
            case types.SymbolicList(contents):
                return self._list_elements(contents)
            case types.GuardedUnion(alternatives):
                return tuple(
                    (conj(guard, present), item)
                    for guard, option in alternatives
                    for present, item in self.elements(option)
                )
            case types.SymbolicRange(start, stop):
                return self._range_elements(start, stop)
            case _:
                message = f"the elements of {types.type_tag(value)[0]}"
                raise EncodingError(message)

    def _list_elements(self, contents: ByLength) -> tuple[Guarded, ...]:
        elements: list[Guarded] = []
        for position in range(max(contents, default=0)):
            longer = [
                (has_length, items[position])
                for n, (has_length, items) in contents.items()
                if n > position
            ]
            elements.append((disj_all(has_length for has_length, _ in longer), self.select(longer)))
        return tuple(elements)

    def _range_elements(self, start: SymbolicInt, stop: SymbolicInt) -> tuple[Guarded, ...]:
        if start.low is None or stop.high is None:
            message = "a loop over an unbounded range"
            rewrite = "compare with its ends, as in `0 <= x <= N`, or use `mc check` instead"
            raise EncodingError(message, rewrite=rewrite)
        check_unrollable(stop.high - start.low, "numbers in a range", MAX_CASES)
        numbers = map(concrete, range(start.low, stop.high))
        return tuple((self._in_range(number, start, stop), number) for number in numbers)

    def _in_range(self, number: SymbolicInt, start: SymbolicInt, stop: SymbolicInt) -> Formula:
        return conj(neg(self.numbers.less(number, start)), self.numbers.less(number, stop))

    def size(self, value: Symbolic) -> SymbolicInt:
        """Encode `len(value)`."""
        cached = self._sizes.get(value)
        if cached is None:
            cached = self._sizes[value] = self._compute_size(value)
        # Return a new object, so that `len(x) == len(x)` is not folded by identity.  That would
        # change the text of certificates.
        return SymbolicInt(cached.term, cached.low, cached.high)

    def _compute_size(self, value: Symbolic) -> SymbolicInt:
        match value:
            case types.SymbolicList(contents):
                *others, last = contents.items()
                result = concrete(last[0])
                for length, (has_length, _) in reversed(others):
                    result = self.numbers.ite(has_length, concrete(length), result)
                return result
            case _:
                return integers.count_true(
                    self.numbers, [present for present, _ in self.elements(value)]
                )

    def contains(self, container: Symbolic, element: Symbolic) -> Formula:
        """Encode `element in container`."""
        match container:
            case types.SymbolicSet(contents):
                return self._test_key(element, lambda key: contents.get(key, False), contents)
            case types.SymbolicMap(entries):
                return self._test_key(element, lambda key: entries.get(key, _ABSENT)[0], entries)
            case types.SymbolicBag(counts):
                zero = concrete(0)
                return self._test_key(
                    element,
                    lambda key: neg(self.numbers.equal(counts.get(key, zero), zero)),
                    counts,
                )
            case types.SymbolicRange(start, stop):
                return self._in_range(self.to_int(element), start, stop)
            case types.GuardedUnion(alternatives):
                return disj_all(
                    conj(guard, self.contains(case, element)) for guard, case in alternatives
                )
            case _:
                return disj_all(
                    conj(present, self.equal(item, element))
                    for present, item in self.elements(container)
                )

    def _test_key(
        self, element: Symbolic, test: Callable[[Key], Formula], keys: Collection[Key]
    ) -> Formula:
        constant = self.try_concrete(element)
        if constant is not None and not has_symbolic_key(keys):
            return test(constant[0])
        return disj_all(conj(self.equals_concrete(element, key), test(key)) for key in keys)

    def try_concrete(self, value: Symbolic) -> tuple[Value] | None:
        """Return a fully concrete value in a 1-tuple, since it may be `None`; else `None`."""
        match value:
            case types.SymbolicBool(bool() as formula):
                return (formula,)
            case SymbolicInt():
                return None if value.concrete_value is None else (value.concrete_value,)
            case types.SymbolicEnum(_, SymbolicInt(int(index))):
                return (self.members(value)[index],)
            case types.SymbolicNone():
                return (None,)
            case types.SymbolicRecord(type_name, names, parts):
                if (values := self._try_concrete_all(parts)) is not None:
                    return (Record(type_name, names, values),)
            case types.SymbolicSet(keys) | types.SymbolicMap(keys) | types.SymbolicBag(keys) if (
                has_symbolic_key(keys)
            ):
                pass
            case types.SymbolicSet(contents):
                if all(isinstance(present, bool) for present in contents.values()):
                    return (frozenset(filter(contents.get, types.concrete_keys(contents))),)
            case types.SymbolicMap(contents):
                if all(isinstance(is_present, bool) for is_present, _ in contents.values()):
                    items = {
                        key: item for key, (is_present, item) in contents.items() if is_present
                    }
                    if (values := self._try_concrete_all(items.values())) is not None:
                        return (
                            MapValue(list(zip(types.concrete_keys(items), values, strict=True))),
                        )
            case types.SymbolicList(contents):
                certain = [items for has_length, items in contents.values() if has_length is True]
                if certain and (values := self._try_concrete_all(certain[0])) is not None:
                    return (values,)
            case types.SymbolicBag(contents):
                if all(count.concrete_value is not None for count in contents.values()):
                    return (BagValue((x, contents[x].term) for x in types.concrete_keys(contents)),)
            case _:
                pass
        return None

    def _try_concrete_all(self, parts: Iterable[Symbolic]) -> tuple[Value, ...] | None:
        results = [*map(self.try_concrete, parts)]
        return tuple(result[0] for result in results if result) if all(results) else None


def guarded_alternatives(value: Symbolic) -> tuple[Guarded, ...]:
    """Return the guarded non-union alternatives of `value`."""
    return value.options if isinstance(value, types.GuardedUnion) else ((True, value),)
