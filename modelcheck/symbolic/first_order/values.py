"""First-order symbolic values: sets as predicates, maps as functions, guarded unions.

    set[Process]              members   what tells of a value whether it is in the set
    dict[Process, Vote]       table     what tells whether there is a key, and what is under it
    Vote | None               cases     each kind of value, and where it is that

Enums, Booleans and `None` are never terms: what may be one of several is written as cases.
"""

from __future__ import annotations

from collections.abc import Callable, Iterable, Iterator
from dataclasses import dataclass
from itertools import product
from typing import Final, TypeAlias

from modelcheck.ir.type_relations.joins import interval_join
from modelcheck.ir.types import Type
from modelcheck.symbolic.smt.terms import (
    Formula,
    Substitution,
    Term,
    conj,
    conj_all,
    disj_all,
    fold_constant,
    iff,
    ite,
    ite_term,
    neg,
    z3,
)
from modelcheck.symbolic.values.algebra import EncodingError


@dataclass(frozen=True, slots=True, eq=False)
class Truth:
    """A `bool`."""

    formula: Formula


@dataclass(frozen=True, slots=True, eq=False)
class Element:
    """An element of a sort of any size."""

    term: Term


@dataclass(frozen=True, slots=True)
class Member:
    """A member of an enum, or an element of a sort whose size is known."""

    type_name: str
    name: str
    index: int


@dataclass(frozen=True, slots=True, eq=False)
class Number:
    """An integer: Python's where it is known, else a term."""

    value: int | Term


@dataclass(frozen=True, slots=True)
class Nothing:
    """`None`."""


@dataclass(frozen=True, slots=True, eq=False)
class Struct:
    """A record or tuple."""

    type_name: str
    names: tuple[str, ...]
    parts: tuple[Value, ...]


@dataclass(frozen=True, slots=True, eq=False)
class Cases:
    """One of several values: the guard of one of them is true, and those of the others are not."""

    options: tuple[tuple[Formula, Value], ...]


@dataclass(frozen=True, slots=True, eq=False)
class SetPredicate:
    """A set: `has` tells of a value of the type `of` whether it is a member."""

    of: Type
    has: Callable[[Value], Formula]


@dataclass(frozen=True, slots=True, eq=False)
class MapFunction:
    """A dict; what `at` gives for a key that is not there means nothing."""

    key: Type
    has: Callable[[Value], Formula]
    at: Callable[[Value], Value]


@dataclass(frozen=True, slots=True, eq=False)
class QuantifiedElement:
    """An element of what is iterated, for all values of the constants `bound` where it is given."""

    bound: tuple[Term, ...]
    given: Formula
    value: Value


@dataclass(frozen=True, slots=True, eq=False)
class Stream:
    """What is iterated over, in no order; the elements of a `list` display too."""

    rounds: tuple[QuantifiedElement, ...]


Value: TypeAlias = (
    Truth
    | Element
    | Member
    | Number
    | Nothing
    | Struct
    | Cases
    | SetPredicate
    | MapFunction
    | Stream
)

NOTHING: Final = Nothing()
UNDEFINED: Final = Cases(())
"""The result of an operation that raises or is not reached; it vanishes from a case split."""


def options(value: Value) -> tuple[tuple[Formula, Value], ...]:
    """Give the values that it may be, each with where it is that; none of them are cases."""
    match value:
        case Truth(bool(known)):
            return ((True, Truth(known)),)
        case Cases(of):
            return of
        case _:
            return ((True, value),)


def cases(found: Iterable[tuple[Formula, Value]]) -> Value:
    """Give what is one of several values, of which one guard is true."""
    flat = [
        (conj(guard, inner), each)
        for guard, value in found
        for inner, each in options(value)
        if guard is not False and inner is not False
    ]
    if len(flat) == 1:
        return flat[0][1]
    if not flat:
        return UNDEFINED
    first = flat[0][1]
    if isinstance(first, Truth) and all(isinstance(each, Truth) for _, each in flat):
        truths = ((guard, each) for guard, each in flat if isinstance(each, Truth))
        return Truth(disj_all(conj(guard, each.formula) for guard, each in truths))
    if not isinstance(first, Member | Nothing) and all(
        type(each) is type(first) and _are_alike(each, first) for _, each in flat
    ):
        *others, (_, last) = flat
        for guard, each in reversed(others):
            last = _chosen(guard, each, last)
        return last
    return Cases(_joined(flat))


def _joined(flat: list[tuple[Formula, Value]]) -> tuple[tuple[Formula, Value], ...]:
    """Put together what is the same member, or nothing."""
    members: dict[Member | Nothing, list[Formula]] = {}
    rest: list[tuple[Formula, Value]] = []
    for guard, each in flat:
        if isinstance(each, Member | Nothing):
            members.setdefault(each, []).append(guard)
        else:
            rest.append((guard, each))
    return (*((disj_all(guards), each) for each, guards in members.items()), *rest)


def _are_alike(one: Value, other: Value) -> bool:
    match [one, other]:
        case Element(mine), Element(theirs):
            return bool(mine.sort() == theirs.sort())
        case Struct(mine, names), Struct(theirs, others):
            return mine == theirs and names == others
        case _:
            return True


def ite_value(test: Formula, then: Value, otherwise: Value) -> Value:
    """Give `then` where `test` is true, and else `otherwise`."""
    if isinstance(test, bool):
        return then if test else otherwise
    return cases(((test, then), (neg(test), otherwise)))


def _chosen(test: Formula, then: Value, otherwise: Value) -> Value:
    """Give one of two values of one kind."""
    if isinstance(test, bool):
        return then if test else otherwise
    match [then, otherwise]:
        case Truth(mine), Truth(theirs):
            return Truth(ite(test, mine, theirs))
        case Element(mine), Element(theirs):
            return then if mine.eq(theirs) else Element(ite_term(test, mine, theirs, _reference))
        case Number(mine), Number(theirs):
            if isinstance(mine, int) and isinstance(theirs, int) and mine == theirs:
                return then
            return Number(z3.If(test, mine, theirs))
        case Struct(name, names, mine), Struct(parts=theirs):
            pairs = zip(mine, theirs, strict=True)
            return Struct(name, names, tuple(ite_value(test, *pair) for pair in pairs))
        case SetPredicate(of, mine), SetPredicate(other, theirs):
            return SetPredicate(interval_join(of, other), lambda e: ite(test, mine(e), theirs(e)))
        case MapFunction(key, has, at), MapFunction(other, there, held):
            return MapFunction(
                interval_join(key, other),
                lambda k: ite(test, has(k), there(k)),
                lambda k: ite_value(test, at(k), held(k)),
            )
        case _:
            raise EncodingError("a choice between two things that are iterated")  # noqa: EM101, TRY003  # short


def _reference(ast: object, context: object) -> Term:
    return z3.z3._to_expr_ref(ast, context)  # noqa: SLF001  # as `z3.If` does


def map_cases(value: Value, function: Callable[[Value], Value]) -> Value:
    """Give what the function gives for the value, whichever of its cases it is."""
    return cases((guard, function(each)) for guard, each in options(value))


def substitute(value: Value, into: Substitution) -> Value:
    """Give the value with terms in place of others."""

    def formula(term: Formula) -> Formula:
        return term if isinstance(term, bool) else fold_constant(into(term))

    match value:
        case Truth(term):
            return Truth(formula(term))
        case Element(term):
            return Element(into(term))
        case Number(number):
            return value if isinstance(number, int) else Number(into(number))
        case Member() | Nothing():
            return value
        case Struct(name, names, parts):
            return Struct(name, names, tuple(substitute(each, into) for each in parts))
        case Cases(of):
            return cases((formula(guard), substitute(each, into)) for guard, each in of)
        case SetPredicate(of, has):
            return SetPredicate(of, lambda e: formula(has(e)))
        case MapFunction(key, has, at):
            return MapFunction(key, lambda k: formula(has(k)), lambda k: substitute(at(k), into))
        case Stream(rounds):
            return Stream(
                tuple(
                    QuantifiedElement(r.bound, formula(r.given), substitute(r.value, into))
                    for r in rounds
                )
            )


def spread(value: Value) -> Iterator[tuple[Formula, str, tuple[Term, ...]]]:
    """Give the kinds of which the value may be, where it is that, and the terms that it then has.

    So predicates can be asked about it: there is one for each kind.
    Raises: `EncodingError` of a value that holds a set or dict.
    """
    match value:
        case Truth(bool(known)):
            yield True, str(known), ()
        case Truth(formula):
            yield formula, "True", ()
            yield neg(formula), "False", ()
        case Element(term):
            yield True, str(term.sort()), (term,)
        case Number(number):
            yield True, "#", (z3.IntVal(number) if isinstance(number, int) else number,)
        case Member(of, name):
            yield True, f"{of}.{name}", ()
        case Nothing():
            yield True, "None", ()
        case Struct(name, _, parts):
            for chosen in product(*(list(spread(each)) for each in parts)):
                guard = conj_all(each for each, _, _ in chosen)
                kind = f"{name}({', '.join(each for _, each, _ in chosen)})"
                yield guard, kind, tuple(term for _, _, terms in chosen for term in terms)
        case Cases(of):
            for guard, each in of:
                for inner, kind, terms in spread(each):
                    yield conj(guard, inner), kind, terms
        case _:
            raise EncodingError("sets and dicts as keys, members or arguments")  # noqa: EM101, TRY003  # short


def plainly_equal(one: Value, other: Value) -> Formula:
    """Give whether two single values are equal, of which neither has cases or members."""
    match [one, other]:
        case Truth(mine), Truth(theirs):
            return iff(mine, theirs)
        case Element(mine), Element(theirs):
            if mine.sort() != theirs.sort():
                return False
            return True if mine.eq(theirs) else mine == theirs
        case Number(mine), Number(theirs):
            if isinstance(mine, int) or isinstance(theirs, int):
                return mine == theirs
            return True if mine.eq(theirs) else mine == theirs
        case Member(), Member():
            return one == other
        case Nothing(), Nothing():
            return True
        case (Stream(), _) | (_, Stream()):
            raise EncodingError("lists")  # noqa: EM101  # short
        case (Truth(), Number()) | (Number(), Truth()):
            raise EncodingError("a Boolean as a number")  # noqa: EM101, TRY003  # short
        case _:
            return False
