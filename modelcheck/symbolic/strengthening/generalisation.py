"""Generalise a cube to universally quantified clauses true in all reachable states.

    rm[r1] == COMMITTED, rm[r2] == WORKING      true together in no state that a run reaches
    rm[a] != COMMITTED or rm[b] != WORKING      so this holds, for all a and b

What is true of some elements is said of all of their sort, if need be of all that differ, or that
stand in the same order.
"""

from __future__ import annotations

from collections.abc import Iterable, Iterator, Sequence
from dataclasses import dataclass, replace
from itertools import islice, permutations, product
from typing import Final, TypeAlias

from modelcheck.ir.types import BOOL, EnumType, IntType, SortType, Type
from modelcheck.ir.values import Atom, Value
from modelcheck.semantics.interpreter.domains import enumerate_type
from modelcheck.semantics.packed_states import BitSlice
from modelcheck.symbolic.smt.terms import Formula, conj_all, disj_all, neg
from modelcheck.symbolic.strengthening.atoms import AtomTable, GroundPredicate
from modelcheck.symbolic.strengthening.hitting_sets import minimal_hitting_sets
from modelcheck.symbolic.strengthening.predicate_templates import Template

_RARE: Final = 0.5
"""What a fact costs more that is so in hardly any state."""
_PLAIN: Final = 0.3
"""What it costs to say that two elements differ."""
_CONSTANT_COST: Final = 0.2
"""What it costs to say which member of an enum, or which number, is meant."""
_FEW: Final = 8
"""So many sets of facts are looked at for one state."""


@dataclass(frozen=True, slots=True)
class BoundVariable:
    """A variable of a clause, by its number."""

    number: int


Kind: TypeAlias = SortType | EnumType | IntType
"""What variables are of."""

_Argument: TypeAlias = BoundVariable | Value


@dataclass(frozen=True, slots=True)
class ClauseLiteral:
    """A phrase, with what stands for its parameters, and whether it is so."""

    phrase: int
    arguments: tuple[_Argument, ...]
    is_so: bool


@dataclass(frozen=True, slots=True)
class Clause:
    """For all values of its variables, what is said is not all true at once."""

    variables: tuple[Kind, ...]
    said: tuple[ClauseLiteral, ...]
    price: float

    def formula(self, words: AtomTable) -> Formula:
        """Give it as a formula over a state."""
        return conj_all(
            disj_all(self._denied(each, values, words) for each in self.said)
            for values in product(*map(enumerate_type, self.variables))
        )

    def _denied(self, said: ClauseLiteral, values: Sequence[Value], words: AtomTable) -> Formula:
        formula = _fact(said, values, words).formula
        return neg(formula) if said.is_so else formula


def _fact(said: ClauseLiteral, values: Sequence[Value], words: AtomTable) -> GroundPredicate:
    given = (
        values[each.number] if isinstance(each, BoundVariable) else each for each in said.arguments
    )
    return words.said[said.phrase, tuple(given)]


def template_cost(phrase: Template) -> float:
    """Give what it costs to read a phrase."""
    return 1 + 0.05 * phrase.length + 0.1 * len(phrase.parameters) + 0.5 * phrase.rounds


def generalise(facts: Iterable[tuple[GroundPredicate, bool]], words: AtomTable) -> list[Clause]:
    """Give clauses that are false where these facts are so, and true in every reachable state.

    The cheapest comes first.  Where no state is reachable there are none: anything would be true.
    """
    return list(_ReachabilityOracle(facts, words).clauses()) if words.full else []


class _ReachabilityOracle:
    """Asks which facts are so together for no elements, in no reachable state.

    What is so of some elements in a state need not be so of others, so it is asked of all; of
    members of enums and of numbers it may be said which they are.
    """

    def __init__(self, facts: Iterable[tuple[GroundPredicate, bool]], words: AtomTable) -> None:
        self._words = words
        self._elements: dict[Value, BoundVariable] = {}
        self._said: list[ClauseLiteral] = []
        self._prices: list[float] = []
        for fact, is_so in facts:
            if (fact.phrase, is_so) in words.always:
                continue  # it rules out nothing
            self._said.append(self._said_of(fact, is_so))
            self._prices.append(self._price(fact, is_so))
        plain = dict(_plain(tuple(self._elements), words))
        self._said += plain.keys()
        self._prices += plain.values()

    def _said_of(self, fact: GroundPredicate, is_so: bool) -> ClauseLiteral:
        """Say a fact of variables, one for each element, member and number."""
        given = (
            value
            if value is None or isinstance(value, bool)
            else self._elements.setdefault(value, BoundVariable(len(self._elements)))
            for value in fact.values
        )
        return ClauseLiteral(fact.phrase, tuple(given), is_so)

    def _price(self, fact: GroundPredicate, is_so: bool) -> float:
        column = fact.column if is_so else fact.column ^ self._words.full
        # What is so more often rules out more.
        rare = 1 - column.bit_count() / max(1, self._words.full.bit_count())
        return template_cost(self._words.phrases[fact.phrase]) + _RARE * rare

    def clauses(self) -> Iterator[Clause]:
        """Give a few clauses, the cheapest first; where these are hard to find, any that is."""
        is_none = True
        for price, chosen in islice(minimal_hitting_sets(self._prices, self._example), _FEW):
            is_none = False
            yield self._clause([self._said[at] for at in chosen], price)
        if is_none and (left := self._shrunk()):
            price = sum(self._prices[at] for at in left)
            yield self._clause([self._said[at] for at in left], price)

    def _shrunk(self) -> Sequence[int]:
        """Leave out one fact after the other, the dear ones first, as long as not all are so."""
        left = sorted(range(len(self._said)), key=lambda at: -self._prices[at])
        if self._example(left) is not None:
            return ()
        for each in tuple(left):
            fewer = [other for other in left if other != each]
            if self._example(fewer) is None:
                left = fewer
        return left

    def _example(self, places: Sequence[int]) -> Sequence[bool] | None:
        """Find elements and a state of which all of this is so; tell what else is."""
        said = [self._said[at] for at in places]
        types = self._types(said)
        values = [*self._elements]
        pinned = {slot.number: value for each in said for slot, value in self._pinned(each)}
        ways = ((pinned[at],) if at in pinned else enumerate_type(of) for at, of in types.items())
        for chosen in product(*ways):
            for at, value in zip(types, chosen, strict=True):
                values[at] = value
            common = self._words.full
            for each in said:
                common &= self._column(each, values)
                if not common:
                    break
            if common:
                return self._most_so(values, common)
        return None

    def _types(self, said: Iterable[ClauseLiteral]) -> dict[int, Kind]:
        """Give the variables that are spoken of, with all that they may be."""
        found: dict[int, Kind] = {}
        for each in said:
            parameters = self._words.phrases[each.phrase].parameters
            for given, parameter in zip(each.arguments, parameters, strict=True):
                if isinstance(given, BoundVariable):
                    known = found.get(given.number, parameter.type)
                    found[given.number] = _narrower(known, parameter.type)
        return found

    def _column(self, said: ClauseLiteral, values: Sequence[Value]) -> BitSlice:
        """Give where something is so of these values; nowhere if it cannot be said of them."""
        given = (values[x.number] if isinstance(x, BoundVariable) else x for x in said.arguments)
        fact = self._words.said.get((said.phrase, tuple(given)))
        if fact is None:
            return 0
        return fact.column if said.is_so else fact.column ^ self._words.full

    def _most_so(self, values: Sequence[Value], states: BitSlice) -> Sequence[bool]:
        """Tell what is so of these elements in one of the states: the more, the more it says."""
        so: list[bool] = []
        for each in self._said:
            fewer = states & self._column(each, values)
            states = fewer or states
            so.append(bool(fewer))
        return so

    def _pinned(self, said: ClauseLiteral) -> Iterator[tuple[BoundVariable, Value]]:
        """Give a variable of which it is said which member or number it is, and that."""
        if self._words.phrases[said.phrase].is_equality:
            slot, value = said.arguments
            if isinstance(slot, BoundVariable) and not isinstance(value, BoundVariable):
                yield slot, value

    def _clause(self, said: Sequence[ClauseLiteral], price: float) -> Clause:
        """Give the clause with the variables that it has, what is plain first."""
        types = self._types(said)
        known: dict[_Argument, _Argument] = {}
        known |= {slot: value for each in said for slot, value in self._pinned(each)}
        said = [each for each in said if not any(self._pinned(each))]
        plain = [each for each in said if self._words.phrases[each.phrase].is_plain]
        ordered = [*plain, *(each for each in said if each not in plain)]
        variables: list[Kind] = []

        def renumbered(given: _Argument) -> _Argument:
            if isinstance(given, BoundVariable) and given not in known:
                known[given] = BoundVariable(len(variables))
                variables.append(types[given.number])
            return known.get(given, given) if isinstance(given, BoundVariable) else given

        told = tuple(
            replace(each, arguments=tuple(map(renumbered, each.arguments))) for each in ordered
        )
        return Clause(tuple(variables), told, price)


def _narrower(one: Type, other: Type) -> Kind:
    """Give the type of what is of both."""
    match one, other:
        case IntType(int(low), int(high)), IntType(int(least), int(most)):
            return IntType(max(low, least), min(high, most))
        case ((SortType() | EnumType() | IntType()), _):
            return one
        case _:
            message = f"no variable is of {one}"
            raise TypeError(message)


def _plain(elements: Sequence[Value], words: AtomTable) -> Iterator[tuple[ClauseLiteral, float]]:
    """Give what is so of these elements in every state, with its price."""
    slots = [*map(BoundVariable, range(len(elements)))]
    for number, phrase in enumerate(words.phrases):
        if not phrase.is_plain or any(each.type == BOOL for each in phrase.parameters):
            continue  # the numbers 0 and 1 would be taken for truths
        for chosen in permutations(slots, len(phrase.parameters)):
            fact = words.said.get((number, tuple(elements[each.number] for each in chosen)))
            if fact is not None and isinstance(fact.formula, bool):
                yield ClauseLiteral(number, chosen, fact.formula), _PLAIN
        if phrase.is_equality:
            for slot, value in zip(slots, elements, strict=True):
                if (number, (value, value)) in words.said and not _is_element(value, phrase):
                    yield ClauseLiteral(number, (slot, value), is_so=True), _CONSTANT_COST


def _is_element(value: Value, phrase: Template) -> bool:
    """Tell whether a value is an element of a sort, which has no name in the source."""
    return isinstance(value, Atom) and isinstance(phrase.parameters[0].type, SortType)
