"""Finite model finding by lazy Skolemisation and ground quantifier instantiation.

The elements of a world are terms: those that the formulas name, and one for each "there is" that
is needed.  What is said of all elements is said of these.  At first no "there is" may be true
whose element is not in the world; z3 tells which of them it cannot do without, and those get in.

    no world                there is none of any size: the elements were named, not counted
    a world                 its elements are enough: it is a model
    ever more elements      not known: the search is given up

Source: the idea of finite model finding by terms, as in A. Reynolds, C. Tinelli, A. Goel and
S. Krstic, "Finite model finding in SMT", CAV 2013.
"""

from __future__ import annotations

from collections.abc import Mapping, Sequence
from dataclasses import dataclass, field, replace
from itertools import product
from typing import Final

from modelcheck.semantics.results.certificate import CardinalityAxiom
from modelcheck.semantics.results.verdict import Reason
from modelcheck.symbolic.first_order.cardinality_axioms import (
    CountedSet,
    is_cardinality,
    set_of_cardinality,
    violated_axioms,
)
from modelcheck.symbolic.first_order.environment import CardinalityDefinition
from modelcheck.symbolic.first_order.negation_normal_form import (
    Junction,
    NnfConverter,
    NnfFormula,
    Pairs,
    Quantified,
    QuantifierFree,
    has_cardinalities,
    substitute,
)
from modelcheck.symbolic.first_order.signature import size_of
from modelcheck.symbolic.smt.solver import Answer, Deadline, Sat, Unknown, Unsat, ask_once
from modelcheck.symbolic.smt.terms import (
    Formula,
    Substitution,
    Term,
    as_term,
    conj_all,
    disj,
    disj_all,
    fold_constant,
    is_true_in,
    neg,
    z3,
)

_MAX_ANONYMOUS_ELEMENTS: Final = 3
"""A world with so many elements of which nothing was said is looked for before larger ones."""


@dataclass(frozen=True, slots=True, eq=False)
class _Universal:
    """What is said of all elements, where the constant `guard` is true."""

    guard: Formula
    bound: tuple[Term, ...]
    body: NnfFormula
    given: Pairs


@dataclass(frozen=True, slots=True, eq=False)
class _Existential:
    """What is said of some elements where the constant `guard` is true: none of those `tried`."""

    guard: Term
    bound: tuple[Term, ...]
    body: NnfFormula
    given: Pairs
    tried: int = 0
    """How many elements there were in the world when it was said that it may be one of them."""


@dataclass(eq=False)
class ModelFinder:
    """The search for a world in which formulas are true."""

    clock: Deadline
    reader: NnfConverter
    first: int
    """Which laws of sizes are looked at first."""
    solver: Term = field(default_factory=z3.SimpleSolver)
    elements: dict[str, list[Term]] = field(default_factory=dict[str, "list[Term]"])
    _every: list[_Universal] = field(default_factory=list[_Universal])
    _waiting: dict[int, _Existential] = field(default_factory=dict[int, _Existential])
    """What is not said yet of elements that are not in the world, by the constant that says it."""
    _places: dict[int, int] = field(default_factory=dict[int, int])
    """Which element each term is, in the order in which they came."""
    _outside: dict[int, Term] = field(default_factory=dict[int, Term])
    """Terms that may be none of the elements."""
    _said: dict[tuple[int, bool], tuple[Formula, Term]] = field(
        default_factory=dict[tuple[int, bool], "tuple[Term, Term]"]
    )
    """The constants that stand for quantifiers, which are the same for the same formula."""
    _known: dict[int, Term] = field(default_factory=dict[int, Term])
    counted: Mapping[str, CardinalityDefinition] = field(
        default_factory=dict[str, "CardinalityDefinition"]
    )
    known: dict[str, NnfFormula] = field(default_factory=dict[str, NnfFormula])
    """What is true as well, and said only where a world breaks it."""
    used: dict[int, tuple[str, Term]] = field(default_factory=dict[int, "tuple[str, Term]"])
    """What of that was said, under which constant."""
    rests: frozenset[str] = frozenset()
    """What of that the last answer rests on, if there was no world."""
    sizes: list[CountedSet] = field(default_factory=list[CountedSet])
    axioms: set[CardinalityAxiom] = field(default_factory=set[CardinalityAxiom])
    """The axioms that imply all that was asserted about sizes."""

    def add(self, part: NnfFormula, guard: Formula) -> None:
        """Assert a formula, or that it is true where the constant `guard` is."""
        match part:
            case Junction(parts, all=True):
                for each in parts:
                    self.add(each, guard)
            case Quantified(bound, body, all=False) if guard is True:
                self.add(substitute(body, self._enter(bound)), True)
            case Quantified(bound, body, all=True, written=written) if guard is True:
                known = self._guard(written, is_all=True)
                if known is not None:
                    self._assert(True, known)
                    return
                self._said[written.get_id(), True] = (True, written)
                self._exclude(written)
                self._say(_Universal(True, bound, body, ()))
            case _:
                self._assert(guard, self._grounded(part, ()))

    def answer(self, rounds: int) -> Answer:
        """Tell whether there is a world, within so many rounds of the search."""
        for _ in range(rounds):
            self.clock.tick()
            # First without elements of which nothing was said, then with a few of these.
            for more in (0, _MAX_ANONYMOUS_ELEMENTS, None):
                room = self._room(more)
                answer, core = self._asked(room)
                if isinstance(answer, Unknown):
                    return answer
                if isinstance(answer, Sat):
                    if not self._learns(answer.model):
                        if not self._is_closed(answer.model):
                            self._enter_unnamed(answer.model)
                            break
                        return answer
                    break
                if not core:
                    return answer
                if not any(guard.get_id() in core for guard in room.values()):
                    self._allow(list(core.values()))
                    break
        return Unknown(Reason.UNKNOWN, "ever more elements are needed")

    def _asked(self, room: Mapping[str, Term]) -> tuple[Answer, Mapping[int, Term]]:
        """Ask for a world; if there is none, give what is needed that it must not have."""
        asked = [~each.guard for each in self._waiting.values()]
        guards, within = self._within()
        known = [guard for _, guard in self.used.values()]
        answer = ask_once(self.solver, self.clock, *asked, *guards, *known, *room.values())
        if not isinstance(answer, Unsat):
            return answer, {}
        core = {each.get_id(): within.get(each.get_id(), each) for each in self.solver.unsat_core()}
        self.rests = frozenset(self.used[each][0] for each in core if each in self.used)
        return answer, {at: each for at, each in core.items() if at not in self.used}

    def _room(self, more: int | None) -> Mapping[str, Term]:
        """Say for each sort that it has no more elements than are known, and so many."""
        found: dict[str, Term] = {}
        if more is None:
            return found
        for name, terms in self.elements.items():
            guard = found[name] = z3.FreshBool("enough")
            self.solver.add(z3.Implies(guard, size_of(name) <= _count_distinct(terms) + more))
        return found

    def size(self, sort: str, model: Term) -> int:
        """Give how many elements a sort has in a world."""
        return int(model.eval(size_of(sort), model_completion=True).as_long())

    def _unnamed(self, model: Term) -> list[str]:
        """Give the sorts that have more elements in a world than are known."""
        return [
            name
            for name, terms in self.elements.items()
            if self.size(name, model)
            > len({str(model.eval(each, model_completion=True)) for each in terms})
        ]

    def _is_closed(self, model: Term) -> bool:
        return not self._unnamed(model)

    def _enter_unnamed(self, model: Term) -> None:
        """Give names to elements that a world has, and of which nothing was said."""
        for name in self._unnamed(model):
            terms = [*self.elements[name]]
            ((_, fresh),) = self._enter([z3.Const(name.lower(), z3.DeclareSort(name))])
            # Where there are more elements than have names, it is one of the others.
            is_another = conj_all(fresh != each for each in terms)
            self._assert(True, disj(size_of(name) <= _count_distinct(terms), is_another))
            counts = range(2, len(terms) + 2)
            self.axioms.update(CardinalityAxiom("bonferroni", name, (), (), n) for n in counts)

    def _learns(self, model: Term) -> bool:
        """Say what a world breaks; tell whether there was something."""
        sorts = {str(b.sort()): b for each in self._every for b in each.bound}
        sorts |= {str(each.sort): z3.Const("some", each.sort) for each in self.sizes}
        empty = [each for name, each in sorts.items() if name not in self.elements]
        if empty:  # no sort is: what is said of all its elements is said of one at least
            self._enter(empty)
            return True
        broken = [name for name, each in self.known.items() if not self._is_true(each, model, ())]
        if not broken:
            laws = violated_axioms(self.sizes, self.elements, model, self.first)
            for each in laws:
                self.add(self.reader.read(each.formula), True)
                self.axioms.update(each.axioms)
            if laws:
                return True
            # What is known of sizes that the world has not met says nothing there yet.
            broken = [name for name, each in self.known.items() if has_cardinalities(each)]
        if broken:
            guard = z3.FreshBool("known")
            self.used[guard.get_id()] = (broken[0], guard)
            self.add(self.known.pop(broken[0]), guard)
        return bool(broken)

    def _is_true(self, part: NnfFormula, model: Term, pairs: Pairs) -> bool:
        """Tell whether a part is true in a world that has these elements only."""
        match part:
            case QuantifierFree(formula):
                found = formula if isinstance(formula, bool) else Substitution(pairs)(formula)
                return is_true_in(model, found)
            case Junction(parts, all=is_all):
                told = (self._is_true(each, model, pairs) for each in parts)
                return all(told) if is_all else any(told)
            case Quantified(bound, body, all=is_all):
                ways = product(*(self.elements.get(str(each.sort()), ()) for each in bound))
                given = ((*pairs, *zip(bound, chosen, strict=True)) for chosen in ways)
                told = (self._is_true(body, model, each) for each in given)
                return all(told) if is_all else any(told)

    def _allow(self, needed: Sequence[Term]) -> None:
        """Let something be that a world cannot do without: new elements only if nothing else helps.

        `needed` has negated guards, and terms that are to be elements.
        """
        there = self._size
        waiting = [self._waiting[each.arg(0).get_id()] for each in needed if z3.is_not(each)]
        untried = [each for each in waiting if each.tried < there]
        if untried:
            tried = [each for each in self._waiting.values() if 0 < each.tried < there]
            for each in {id(each): each for each in (*untried, *tried)}.values():
                self._try(each, there)
            return
        first = min(needed, key=lambda each: (each.arg(0) if z3.is_not(each) else each).get_id())
        if not z3.is_not(first):
            self._add_element(first)
            return
        some = self._waiting.pop(first.arg(0).get_id())
        entered = self._enter(some.bound)
        self._assert(some.guard, self._grounded(some.body, (*some.given, *entered)))

    def _try(self, some: _Existential, there: int) -> None:
        """Let it be one of the elements, if these were not tried yet."""
        del self._waiting[some.guard.get_id()]
        sorts = [str(each.sort()) for each in some.bound]
        ways: list[Formula] = []
        for chosen in product(*(self.elements.get(sort, []) for sort in sorts)):
            if any(self._places[each.get_id()] >= some.tried for each in chosen):
                pairs = zip(some.bound, chosen, strict=True)
                ways.append(self._grounded(some.body, (*some.given, *pairs)))
        rest = z3.FreshBool("another")
        self._assert(some.guard, disj_all((*ways, rest)))
        self._wait(replace(some, guard=rest, tried=there))

    def _wait(self, some: _Existential) -> None:
        self._waiting[some.guard.get_id()] = some

    @property
    def _size(self) -> int:
        return sum(map(len, self.elements.values()))

    def _within(self) -> tuple[list[Term], Mapping[int, Term]]:
        """Say of the terms that they are elements, each under a constant that stands for that."""
        guards: list[Term] = []
        found: dict[int, Term] = {}
        for term in self._outside.values():
            guard = z3.FreshBool("within")
            others = self.elements.get(str(term.sort()), [])
            self.solver.add(z3.Implies(guard, as_term(disj_all(term == each for each in others))))
            guards.append(guard)
            found[guard.get_id()] = term
        return guards, found

    def _enter(self, bound: Sequence[Term]) -> Pairs:
        """Give elements that are new in the world for these constants."""
        pairs: list[tuple[Term, Term]] = []
        for each in bound:
            fresh = z3.FreshConst(each.sort(), str(each).partition("!")[0])
            self._add_element(fresh)
            pairs.append((each, fresh))
        return tuple(pairs)

    def _add_element(self, term: Term) -> None:
        if term.get_id() in self._known and term.get_id() not in self._outside:
            return
        self._known[term.get_id()] = term
        self._outside.pop(term.get_id(), None)
        self._places[term.get_id()] = self._size
        sort = str(term.sort())
        self.elements.setdefault(sort, []).append(term)
        for each in tuple(self._every):
            if any(str(one.sort()) == sort for one in each.bound):
                self._say_of(each, term)

    def _say(self, every: _Universal) -> None:
        """Say of all elements of the world what is said of all."""
        self._every.append(every)
        for chosen in product(*(self.elements.get(str(b.sort()), ()) for b in every.bound)):
            self._instance(every, chosen)

    def _say_of(self, every: _Universal, new: Term) -> None:
        """Say of a new element, with all others, what is said of all."""
        sorts = [str(each.sort()) for each in every.bound]
        for chosen in product(*(self.elements.get(sort, []) for sort in sorts)):
            if any(each is new for each in chosen):
                self._instance(every, chosen)

    def _instance(self, every: _Universal, chosen: tuple[Term, ...]) -> None:
        pairs = (*every.given, *zip(every.bound, chosen, strict=True))
        self._assert(every.guard, self._grounded(every.body, pairs))

    def _assert(self, guard: Formula, formula: Formula) -> None:
        found = disj(neg(guard), formula)
        if found is not True:
            self.solver.add(as_term(found))

    def _grounded(self, part: NnfFormula, pairs: Pairs) -> Formula:
        """Give a part with these terms, in which a constant stands for each quantifier."""
        match part:
            case QuantifierFree(formula, elements):
                if isinstance(formula, bool):
                    return formula
                into = Substitution(pairs)
                for each in elements:
                    self._meet(into(each))
                return fold_constant(into(formula))
            case Junction(parts, all=is_all):
                found: list[Formula] = []
                for each in parts:
                    formula = self._grounded(each, pairs)
                    if formula is not is_all:
                        found.append(formula)
                    if formula is (not is_all):
                        return formula
                return conj_all(found) if is_all else disj_all(found)
            case Quantified(bound, body, all=is_all, written=written):
                said = Substitution(pairs)(written) if pairs else written
                known = self._guard(said, is_all=is_all)
                if known is not None:
                    return known
                guard = z3.FreshBool("said")
                self._said[said.get_id(), is_all] = (guard, said)
                self._exclude(said)
                if is_all:
                    self._say(_Universal(guard, bound, body, pairs))
                else:
                    self._wait(_Existential(guard, bound, body, pairs))
                return guard

    def _guard(self, written: Term, *, is_all: bool) -> Formula | None:
        """Give the constant that stands for a quantifier or its negation, if there is one."""
        known = self._said.get((written.get_id(), is_all))
        return None if known is None else known[0]

    def _exclude(self, written: Term) -> None:
        """Say that a formula and its negation are not both true."""
        both = [self._guard(written, is_all=each) for each in (True, False)]
        if None not in both:
            self._assert(True, disj_all(neg(each) for each in both))

    def _meet(self, term: Term) -> None:
        """Note a term that may be none of the elements."""
        if term.get_id() not in self._known:
            self._known[term.get_id()] = term
            if is_cardinality(term):
                of = set_of_cardinality(self.counted, term)
                self.sizes.append(of)
                self.add(self.reader.read(of.definition), True)
            else:
                self._outside[term.get_id()] = term


def _count_distinct(terms: Sequence[Term]) -> Term:
    """Give how many elements there are among terms, some of which may be the same."""
    others = (disj_all(one == each for one in terms[:at]) for at, each in enumerate(terms))
    return z3.Sum([z3.If(as_term(each), 0, 1) for each in others])


def make_model_finder(
    formulas: Sequence[Formula],
    known: Mapping[str, NnfFormula],
    counted: Mapping[str, CardinalityDefinition],
    reader: NnfConverter,
    clock: Deadline,
    attempt: int,
) -> ModelFinder:
    """Give the search for a world in which all formulas are true, and all that is known.

    Each `attempt` goes another way about it.
    """
    turned = attempt % len(known) if known else 0
    items = [*known.items()]
    found = ModelFinder(clock, reader, attempt, counted=counted)
    # What is said first decides where the search goes.
    found.known = dict((*items[turned:], *items[:turned]))
    for each in formulas:
        found.add(reader.read(each), True)
    return found
