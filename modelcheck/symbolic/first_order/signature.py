"""The first-order signature, and quantifier constructors with the one-point rule."""

from __future__ import annotations

from collections.abc import Callable, Iterator, Mapping, Sequence
from dataclasses import dataclass, field
from itertools import count, product
from typing import Final, TypeAlias

from modelcheck.ir.types import (
    BoolType,
    EnumType,
    IntType,
    MapType,
    NeverType,
    NoneType,
    RecordType,
    SetType,
    SortType,
    Type,
    UnionType,
)
from modelcheck.ir.values import Atom, MapValue, Record, sorted_canonically
from modelcheck.ir.values import Value as Known
from modelcheck.semantics.interpreter.domains import enumerate_type, is_instance
from modelcheck.symbolic.first_order.type_predicates import has_type, in_bounds, widen_bounds
from modelcheck.symbolic.first_order.values import (
    NOTHING,
    Cases,
    Element,
    MapFunction,
    Member,
    Nothing,
    Number,
    QuantifiedElement,
    SetPredicate,
    Struct,
    Truth,
    Value,
    cases,
    options,
    plainly_equal,
    spread,
    substitute,
)
from modelcheck.symbolic.smt.terms import (
    Formula,
    Substitution,
    Term,
    as_term,
    conj,
    conj_all,
    disj,
    disj_all,
    fold_constant,
    iff,
    implies,
    neg,
    z3,
)
from modelcheck.symbolic.values.algebra import EncodingError

_MAX_ENUMERATED_RANGE: Final = 16
"""Up to so many integers between bounds are listed one by one."""

_AUXILIARY_MARKER: Final = "!"
"""Stands in the names of what is not in the state."""

SIZE: Final = "how many"
"""Begins the names of sizes of sets."""

Test: TypeAlias = Callable[[Value], Formula]


@dataclass(eq=False)
class Signature:
    """The sorts that may have any size; the `named` elements are those that the spec names.

    Every dict of the state has all keys, but for those that are `partial`.
    """

    open: Mapping[str, SortType]
    partial: frozenset[str] = frozenset()
    named: dict[str, dict[int, Term]] = field(default_factory=dict[str, dict[int, Term]])
    _numbers: Iterator[int] = field(default_factory=count)
    _standard: dict[Type, tuple[QuantifiedElement, ...]] = field(
        default_factory=dict[Type, tuple[QuantifiedElement, ...]]
    )
    _described: dict[tuple[tuple[str, ...], int], tuple[Formula, str]] = field(
        default_factory=dict[tuple[tuple[str, ...], int], tuple[Formula, str]]
    )
    """The sizes of sets by what tells of members; formulas are kept, since z3 gives ids again."""

    def sort(self, name: str) -> Term:
        """Give the sort to z3."""
        return z3.DeclareSort(name)

    def size(self, name: str) -> Term:
        """Give the number of elements of a sort."""
        return size_of(name)

    def before(self, name: str) -> Term:
        """Give the order of the elements of a sort."""
        sort = self.sort(name)
        return z3.Function(f"the order of {name}", sort, sort, z3.BoolSort())

    def unique(self, wish: str) -> str:
        """Give a name that nothing else has."""
        return f"{wish}{_AUXILIARY_MARKER}{next(self._numbers)}"

    def fresh(self, sort: Term, wish: str) -> Term:
        """Give a constant that nothing else is called."""
        return z3.Const(self.unique(wish), sort)

    def standard(self, type_: Type) -> tuple[QuantifiedElement, ...]:
        """Give all values of a type with the same constants each time."""
        if type_ not in self._standard:
            self._standard[type_] = tuple(self.each(type_))
        return self._standard[type_]

    def named_for(self, places: tuple[str, ...], formula: Formula) -> str:
        """Give the name of the size of a set: the same for the same formula.

        `places` are the sorts of its elements, and of the constants that it depends on.
        """
        known = self._described.setdefault((places, as_term(formula).get_id()), (formula, ""))
        if not known[1]:
            name = self.unique(SIZE)
            known = self._described[places, as_term(formula).get_id()] = (formula, name)
        return known[1]

    def element(self, atom: Atom) -> Value:
        """Give an element or member that the spec names."""
        if atom.type_name not in self.open:
            return Member(atom.type_name, atom.name, atom.index)
        known = self.named.setdefault(atom.type_name, {})
        if atom.index not in known:
            known[atom.index] = z3.Const(f"the element {atom.name}", self.sort(atom.type_name))
        return Element(known[atom.index])

    def lift(self, value: Known, type_: Type) -> Value:
        """Give a value that is known, of a type, as one of terms."""
        match value, type_:
            case _, UnionType(kinds):
                return self.lift(value, next(each for each in kinds if is_instance(value, each)))
            case bool(), _:
                return Truth(value)
            case int(), _:
                return Number(value)
            case None, _:
                return NOTHING
            case Atom(), _:
                return self.element(value)
            case Record(name, names, values), RecordType(fields=fields):
                types = (of for _, of in fields)
                return Struct(name, names, tuple(map(self.lift, values, types)))
            case frozenset(), SetType(element):
                return self.set_of(
                    [self.lift(each, element) for each in sorted_canonically(value)], element
                )
            case MapValue(items), MapType(key, held):
                listed = [(self.lift(at, key), self.lift(each, held)) for at, each in items]
                return self.table_of(listed, key)
            case _:
                raise EncodingError("lists and Counters")  # noqa: EM101, TRY003  # short

    def set_of(self, elements: Sequence[Value], of: Type) -> SetPredicate:
        """Return the set of these elements, which may exceed the bounds of their type."""
        return SetPredicate(
            widen_bounds(of, elements), lambda e: disj_all(self.equal(e, x) for x in elements)
        )

    def table_of(self, items: Sequence[tuple[Value, Value]], key: Type) -> MapFunction:
        """Give the dict of these items; of several with one key the last counts."""

        def at(wanted: Value) -> Value:
            found: list[tuple[Formula, Value]] = []
            later: Formula = False
            for each, held in reversed(items):
                is_it = self.equal(wanted, each)
                found.append((conj(is_it, neg(later)), held))
                later = disj(later, is_it)
            return cases(found)

        keys = self.set_of([each for each, _ in items], key)
        return MapFunction(keys.of, keys.has, at)

    def pick(
        self, rounds: Sequence[QuantifiedElement], name: str, of: tuple[Term, ...]
    ) -> tuple[Value, Formula]:
        """Return an arbitrary element for each tuple `of`, and the condition that it is present.

        The element is built from Skolem terms for the bound constants, not from its declared
        type, so the condition is satisfiable whenever there is any element.
        """
        found: list[tuple[Formula, Value]] = []
        present: list[Formula] = []
        for is_it, each in zip(_selectors(name, of, len(rounds)), rounds, strict=True):
            sorts = [term.sort() for term in each.bound]
            witnesses = [applied(f"{name}.{s}{at}", of, s) for at, s in enumerate(sorts)]
            into = Substitution(tuple(zip(each.bound, witnesses, strict=True)))
            found.append((is_it, substitute(each.value, into)))
            present.append(conj(is_it, _put(into, each.given)))
        return cases(found), disj_all(present)

    def axioms(self) -> Iterator[Formula]:
        """Give what is true of the sorts: named elements differ, and an order is total."""
        for name, type_ in self.open.items():
            known = list(self.named.get(name, {}).values())
            yield self.size(name) >= max(1, len(known))
            if len(known) > 1:
                yield z3.Distinct(*known)
            if not type_.symmetric:
                x, y, z = (z3.Const(f"{letter}!order", self.sort(name)) for letter in "xyz")
                less = self.before(name)
                yield z3.ForAll([x], z3.Not(less(x, x)))
                yield z3.ForAll([x, y], z3.Or(less(x, y), less(y, x), x == y))
                yield z3.ForAll([x, y, z], z3.Implies(z3.And(less(x, y), less(y, z)), less(x, z)))

    # All values of a type

    def each(self, type_: Type) -> Iterator[QuantifiedElement]:
        """Give all values of a type: for all values of the constants of each round.

        Raises: `EncodingError` of sets and dicts, of which z3 is not to try all.
        """
        match type_:
            case BoolType():
                yield from (QuantifiedElement((), True, Truth(each)) for each in (False, True))
            case NoneType():
                yield QuantifiedElement((), True, NOTHING)
            case SortType(name) if name in self.open:
                term = self.fresh(self.sort(name), name.lower())
                yield QuantifiedElement((term,), True, Element(term))
            case EnumType() | SortType():
                atoms = (each for each in enumerate_type(type_) if isinstance(each, Atom))
                yield from (QuantifiedElement((), True, self.element(each)) for each in atoms)
            case IntType(int(low), int(high)) if high - low < _MAX_ENUMERATED_RANGE:
                yield from (
                    QuantifiedElement((), True, Number(each)) for each in range(low, high + 1)
                )
            case IntType():
                term = self.fresh(z3.IntSort(), "number")
                yield QuantifiedElement((term,), in_bounds(type_, term), Number(term))
            case RecordType(name, fields):
                names = tuple(each for each, _ in fields)
                for parts in product(*(list(self.each(of)) for _, of in fields)):
                    yield QuantifiedElement(
                        tuple(term for each in parts for term in each.bound),
                        conj_all(each.given for each in parts),
                        Struct(name, names, tuple(each.value for each in parts)),
                    )
            case UnionType(kinds):
                for kind in kinds:
                    yield from self.each(kind)
            case NeverType():
                return
            case _:
                raise EncodingError("sets and dicts as keys, members or arguments")  # noqa: EM101, TRY003  # short

    # Values that are not known

    def symbol(self, type_: Type, name: str, of: tuple[Term, ...] = ()) -> Value:
        """Give a value of a type of which nothing is known, for each tuple of terms `of`.

        That its integers keep their bounds is not said.
        """
        match type_:
            case BoolType():
                return Truth(applied(name, of, z3.BoolSort()))
            case NoneType():
                return NOTHING
            case SortType(sort) if sort in self.open:
                return Element(applied(name, of, self.sort(sort)))
            case EnumType() | SortType():
                atoms = [each for each in enumerate_type(type_) if isinstance(each, Atom)]
                return _one_of(name, of, [self.element(each) for each in atoms])
            case IntType():
                return Number(applied(name, of, z3.IntSort()))
            case RecordType(record, fields):
                parts = tuple(self.symbol(part, f"{name}.{each}", of) for each, part in fields)
                return Struct(record, tuple(each for each, _ in fields), parts)
            case UnionType(kinds):
                parts = [self.symbol(kind, f"{name}:{at}", of) for at, kind in enumerate(kinds)]
                return _one_of(name, of, parts)
            case SetType(element):
                return self.predicate(element, name, of)
            case MapType(key, held):
                return MapFunction(
                    key,
                    lambda k: (
                        has_type(k, key)
                        if self._has_every_key(name)
                        else _asked(f"{name}?", of, key, k)
                    ),
                    lambda k: self._held(held, name, of, k),
                )
            case _:
                raise EncodingError("lists and Counters")  # noqa: EM101, TRY003  # short

    def predicate(self, element: Type, name: str, of: tuple[Term, ...]) -> SetPredicate:
        """Return an arbitrary set of values within the bounds of `element`, for each tuple `of`."""
        return SetPredicate(element, lambda e: _asked(name, of, element, e))

    def _has_every_key(self, name: str) -> bool:
        return _AUXILIARY_MARKER not in name and name not in self.partial

    def _held(self, type_: Type, name: str, of: tuple[Term, ...], key: Value) -> Value:
        return cases(
            (guard, self.symbol(type_, f"{name}[{kind}]", (*of, *terms)))
            for guard, kind, terms in spread(key)
        )

    # Relations

    def equal(self, one: Value, other: Value) -> Formula:
        """Give whether two values are equal."""
        match one, other:
            case (Cases(), _) | (_, Cases()):
                return disj_all(
                    conj(mine, theirs, self.equal(left, right))
                    for mine, left in options(one)
                    for theirs, right in options(other)
                )
            case Struct(mine, parts=left), Struct(theirs, parts=right):
                if mine != theirs or len(left) != len(right):
                    return False
                return conj_all(self.equal(*pair) for pair in zip(left, right, strict=True))
            case SetPredicate(mine, has), SetPredicate(theirs, holds):
                return self.all_of((mine, theirs), lambda e: iff(has(e), holds(e)))
            case MapFunction(mine, has, at), MapFunction(theirs, there, held):
                return self.all_of(
                    (mine, theirs),
                    lambda k: conj(
                        iff(has(k), there(k)), implies(has(k), self.equal(at(k), held(k)))
                    ),
                )
            case _:
                return plainly_equal(one, other)

    def all_of(self, types: Sequence[Type], test: Test) -> Formula:
        """Give whether a test is true of all values of these types."""
        return conj_all(
            forall(each.bound, each.given, test(each.value))
            for type_ in dict.fromkeys(types)
            for each in self.each(type_)
        )

    def less(self, one: Value, other: Value) -> Formula:
        """Give `one < other`, of integers and of elements that have an order."""
        match one, other:
            case (Cases(), _) | (_, Cases()):
                return disj_all(
                    conj(mine, theirs, self.less(left, right))
                    for mine, left in options(one)
                    for theirs, right in options(other)
                )
            case (Nothing(), _) | (_, Nothing()):
                return False  # where it is `None`, nobody asks: the front end sees to that
            case Number(mine), Number(theirs):
                return mine < theirs
            case Element(mine), Element(theirs):
                return False if mine.eq(theirs) else self.before(str(mine.sort()))(mine, theirs)
            case Member(), Member():
                return one.index < other.index
            case _:
                raise EncodingError("an order of records")  # noqa: EM101, TRY003  # short


def size_of(name: str) -> Term:
    """Give the number of elements of a sort."""
    return z3.Int(f"the size of {name}")


def applied(name: str, of: tuple[Term, ...], sort: Term) -> Term:
    """Give what a function gives for these terms; without any, a constant."""
    if not of:
        return z3.Const(name, sort)
    return z3.Function(name, *(each.sort() for each in of), sort)(*of)


def match_pattern(
    known: Value, bound: Sequence[Term], wanted: Value
) -> Iterator[tuple[Formula, tuple[tuple[Term, Term], ...]]]:
    """Give where a value is the one that is wanted, and what the constants `bound` are then.

    Raises: `EncodingError` where the value does not say what each of them is.
    """
    sought = list(spread(wanted))
    for is_known, name, terms in spread(known):
        for guard, kind, others in sought:
            if kind != name:
                continue
            into: dict[int, tuple[Term, Term]] = {}
            tests = [guard, is_known]
            for mine, theirs in zip(terms, others, strict=True):
                if mine.get_id() not in into and any(mine.eq(each) for each in bound):
                    into[mine.get_id()] = (mine, theirs)
                else:
                    tests.append(mine == theirs)
            if len(into) < len(bound):
                raise EncodingError("a dict whose keys are computed")  # noqa: EM101, TRY003  # short
            instead = Substitution(tuple(into.values()))
            yield conj_all(_put(instead, each) for each in tests), tuple(into.values())


def _asked(name: str, of: tuple[Term, ...], type_: Type, value: Value) -> Formula:
    """Give whether a value is among some of a type."""
    fitting = [(conj(at, has_type(each, type_)), each) for at, each in options(value)]
    return disj_all(
        conj(at, guard, applied(f"{name}[{kind}]", (*of, *terms), z3.BoolSort()))
        for at, each in fitting
        if at is not False
        for guard, kind, terms in spread(each)
    )


def _one_of(name: str, of: tuple[Term, ...], found: Sequence[Value]) -> Value:
    """Give one of several values: it is the first whose question is answered with yes."""
    return cases(zip(_selectors(name, of, len(found)), found, strict=True))


def _selectors(name: str, of: tuple[Term, ...], many: int) -> Iterator[Formula]:
    """Yield `many` formulas over fresh predicates, exactly one of which is true."""
    rest: Formula = True
    for at in range(many):
        is_it = True if at == many - 1 else applied(f"{name}={at}", of, z3.BoolSort())
        yield conj(rest, is_it)
        rest = conj(rest, neg(is_it))


# Quantifiers


def exists(bound: Sequence[Term], *formulas: Formula) -> Formula:
    """Give that all formulas are true together for some values of the constants `bound`."""
    left, parts = _one_point_rule(bound, formulas)
    body = conj_all(parts)
    if isinstance(body, bool) or not left:
        return body
    # The same formula is to be the same term, whatever its constants were called.
    named = [z3.Const(f"some {each.sort()} {at}", each.sort()) for at, each in enumerate(left)]
    return z3.Exists(named, Substitution(tuple(zip(left, named, strict=True)))(body))


def forall(bound: Sequence[Term], given: Formula, formula: Formula) -> Formula:
    """Give that the formula is true for all values of the constants for which `given` is."""
    return neg(exists(bound, given, neg(formula)))


def _one_point_rule(
    bound: Sequence[Term], formulas: Sequence[Formula]
) -> tuple[list[Term], list[Formula]]:
    """Leave out constants that equal a term, and those that nothing is said of."""
    parts = list(_conjuncts(formulas))
    left: list[Term] = [*bound]
    for each in bound:
        for at, part in enumerate(parts):
            instead = _equal_to(each, part)
            if instead is not None:
                into = Substitution([(each, instead)])
                others = parts[:at] + parts[at + 1 :]
                parts = [*_conjuncts([_put(into, other) for other in others])]
                left = [other for other in left if not other.eq(each)]
                break
    return [each for each in left if any(occurs(each, part) for part in parts)], parts


def _put(into: Substitution, formula: Formula) -> Formula:
    return formula if isinstance(formula, bool) else fold_constant(into(formula))


def _conjuncts(formulas: Sequence[Formula]) -> Iterator[Formula]:
    for each in formulas:
        if each is True:
            continue
        if not isinstance(each, bool) and z3.is_and(each):
            yield from _conjuncts(each.children())
        elif not isinstance(each, bool) and z3.is_not(each) and z3.is_or(each.arg(0)):
            yield from _conjuncts([neg(child) for child in each.arg(0).children()])
        else:
            yield each


def _equal_to(constant: Term, formula: Formula) -> Term | None:
    """Give the term that the formula says the constant is, if it says so."""
    if isinstance(formula, bool) or not z3.is_eq(formula):
        return None
    for one, other in (formula.children(), reversed(formula.children())):
        if one.eq(constant) and not occurs(constant, other):
            return other
    return None


def occurs(constant: Term, formula: Formula) -> bool:
    """Tell whether a constant stands in a formula."""
    if isinstance(formula, bool):
        return False
    other = z3.Const("another", constant.sort())
    return not Substitution([(constant, other)])(formula).eq(formula)
