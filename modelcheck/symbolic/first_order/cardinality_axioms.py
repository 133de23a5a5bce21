"""Lazily instantiate the cardinality axioms, such as quorum overlap, that a model breaks.

z3 knows nothing of sizes but that they are integers.  So it may give a world in which 3 of 5
processes are in A, 3 in B, and none in both.  Then it is told that here A and B have a member in
common, and looks for another world.

    |A| > |B|                 A has a member that B has not, and two if |A| > |B| + 1
    |A| = |B|, B has another  so has A
    |A| + |B| > all           they have a member in common, and if > all + |C|, one outside of C
    |A| + |B| < all           there is an element outside of both
    |A| > |B| + |C|           A has a member outside of both
"""

from __future__ import annotations

from collections.abc import Iterator, Mapping, Sequence
from dataclasses import dataclass
from itertools import combinations, permutations
from typing import Final

from modelcheck.semantics.results.certificate import CardinalityAxiom
from modelcheck.symbolic.first_order.environment import CardinalityDefinition
from modelcheck.symbolic.first_order.signature import SIZE, applied, exists, forall, size_of
from modelcheck.symbolic.smt.terms import (
    Formula,
    Substitution,
    Term,
    as_term,
    conj,
    conj_all,
    implies,
    is_true_in,
    neg,
    z3,
)


@dataclass(frozen=True, slots=True, eq=False)
class CountedSet:
    """A set of elements, and the term that is its size."""

    size: Term
    sort: Term
    name: str
    of: tuple[Term, ...]
    definition: Formula
    """Says which elements are members."""

    def has(self, element: Term) -> Term:
        """Give whether an element is a member."""
        return applied(f"in {self.name}", (*self.of, element), z3.BoolSort())


@dataclass(frozen=True, slots=True, eq=False)
class Law:
    """A law about particular sets and elements, and the general axioms that imply it."""

    formula: Formula
    axioms: tuple[CardinalityAxiom, ...]


def is_cardinality(term: Term) -> bool:
    """Tell whether a term is the size of a set."""
    return bool(z3.is_int(term)) and z3.is_app(term) and term.decl().name().startswith(SIZE)


def set_of_cardinality(counted: Mapping[str, CardinalityDefinition], term: Term) -> CountedSet:
    """Give the set that a term is the size of."""
    of, terms = counted[term.decl().name()], tuple(term.children())
    pairs = tuple(zip(of.places, terms, strict=True))
    has = applied(f"in {of.name}", (*terms, of.element), z3.BoolSort())
    said = of.said if isinstance(of.said, bool) else Substitution(pairs)(of.said)
    return CountedSet(
        term, of.element.sort(), of.name, terms, forall((of.element,), True, has == said)
    )


@dataclass(frozen=True, slots=True, eq=False)
class _SetInModel:
    """A set as a world has it: its size there, and its members among the elements."""

    set: CountedSet
    size: int
    members: frozenset[str]


def violated_axioms(
    sets: Sequence[CountedSet], elements: Mapping[str, Sequence[Term]], model: Term, first: int
) -> list[Law]:
    """Give some of the laws that a world breaks, as it is said of these sets.

    `first` says which kind of laws is looked for first: where a search goes depends on that.
    """
    found: list[Law] = []
    for name in elements:
        here: dict[str, Term] = {}
        for each in elements.get(name, ()):
            here.setdefault(str(model.eval(each, model_completion=True)), each)
        seen: dict[tuple[int, frozenset[str]], _SetInModel] = {}
        for each in sets:
            if str(each.sort) == name:
                held = frozenset(at for at, e in here.items() if is_true_in(model, each.has(e)))
                size = model.eval(each.size, model_completion=True).as_long()
                seen.setdefault((size, held), _SetInModel(each, size, held))
        size = size_of(name)
        all_ = model.eval(size, model_completion=True).as_long()
        found += _of_elements(list(seen.values()), here, elements[name], size, all_)
        kinds = (*_KINDS[first % len(_KINDS) :], *_KINDS[: first % len(_KINDS)])
        world = _SortModel(list(seen.values()), here, size, all_)
        # One at a time: what it brings about may keep the others.
        laws = (law for kind in kinds for law in kind(world))
        found = found or [law for law in [next(laws, None)] if law is not None]
    return found


def _of_elements(
    seen: Sequence[_SetInModel],
    here: Mapping[str, Term],
    terms: Sequence[Term],
    size: Term,
    all_: int,
) -> Iterator[Law]:
    """Give the laws of counting one by one."""

    def axioms(inside: tuple[str, ...], outside: tuple[str, ...]) -> tuple[CardinalityAxiom, ...]:
        sort, counts = str(terms[0].sort()), range(len(terms) + 1)
        return tuple(CardinalityAxiom("distinct", sort, inside, outside, n) for n in counts)

    if len(here) > all_:
        yield Law(size >= _number(terms, [True] * len(terms)), axioms((), ()))
    for each in seen:
        if each.size < len(each.members) or all_ - each.size < len(here) - len(each.members):
            members = [each.set.has(term) for term in terms]
            others, name = [neg(has) for has in members], (each.set.name,)
            yield Law(each.set.size >= _number(terms, members), axioms(name, ()))
            yield Law(size - each.set.size >= _number(terms, others), axioms((), name))


def _number(terms: Sequence[Term], tests: Sequence[Formula]) -> Term:
    """Give how many elements there are among terms, some of which may be the same, with a test."""
    ones = (
        conj(test, *(term != other for other in terms[:at]))
        for at, (term, test) in enumerate(zip(terms, tests, strict=True))
    )
    return z3.Sum([z3.If(as_term(each), 1, 0) for each in ones])


def _differ(terms: Sequence[Term]) -> Formula:
    return z3.Distinct(*terms) if len(terms) > 1 else True


@dataclass(frozen=True, slots=True, eq=False)
class _SortModel:
    """The sets of a sort as a world has them, and the terms that its elements have there."""

    seen: Sequence[_SetInModel]
    here: Mapping[str, Term]
    size: Term
    all: int

    def named(self, members: frozenset[str]) -> list[Term]:
        """Give terms for some elements."""
        return [self.here[at] for at in sorted(members)]


def _of_one(world: _SortModel) -> Iterator[Law]:
    """Give the laws of sets that have members, or lack some, of which none has a name."""
    for each in world.seen:
        if each.size > 0 and not each.members:
            yield _law(each.set.size > 0, [], [each.set], [])
        if each.size < world.all and each.members == frozenset(world.here):
            yield _law(each.set.size < world.size, [], [], [each.set])


def _pigeonhole_axioms(world: _SortModel) -> Iterator[Law]:
    """Give the laws of sets that have more, or fewer, members together than there are elements."""
    size = world.size
    for one, other in combinations(world.seen, 2):
        a, b = one.set, other.set
        both = one.members & other.members
        neither = frozenset(world.here) - one.members - other.members
        if one.size + other.size > world.all + len(both):
            given = a.size + b.size > size + len(both)
            yield _law(given, world.named(both), [a, b], [])
        if one.size + other.size + len(neither) < world.all:
            given = a.size + b.size + len(neither) < size
            yield _law(given, world.named(neither), [], [a, b])


def _of_larger(world: _SortModel) -> Iterator[Law]:
    """Give the laws of sets of which one is larger than the other, or as large."""
    for one, other in permutations(world.seen, 2):
        a, b = one.set, other.set
        only, others = one.members - other.members, other.members - one.members
        if one.size > other.size + len(only):
            yield _law(a.size > b.size + len(only), world.named(only), [a], [b])
        elif one.size >= other.size and len(others) > len(only):
            # Of as many as B has and A has not, A has at least as many that B has not.
            more = world.named(others)
            given = conj(_differ(more), conj_all(conj(b.has(e), neg(a.has(e))) for e in more))
            given = conj(a.size >= b.size, given)
            yield _law(given, world.named(only), [a], [b], "exchange")


def _of_three(world: _SortModel) -> Iterator[Law]:
    """Give the laws of three sets."""
    for one, other, third in permutations(world.seen, 3):
        a, b, c = one.set, other.set, third.set
        both, only = one.members & other.members, one.members - other.members - third.members
        if one.size + other.size > world.all + third.size and both <= third.members:
            given = a.size + b.size > world.size + c.size
            yield _law(given, [], [a, b], [c])
        if one.size > other.size + third.size and not only:
            yield _law(a.size > b.size + c.size, [], [a], [b, c])


_KINDS: Final = (_pigeonhole_axioms, _of_larger, _of_three, _of_one)


def _law(
    given: Formula,
    besides: Sequence[Term],
    in_: Sequence[CountedSet],
    out: Sequence[CountedSet],
    schema: str = "bonferroni",
) -> Law:
    """Return the law that `given` implies `_another`."""
    inside, outside = (tuple(each.name for each in sets) for sets in (in_, out))
    axiom = CardinalityAxiom(schema, str((*in_, *out)[0].sort), inside, outside, len(besides) + 1)
    return Law(implies(given, _another(besides, in_, out)), (axiom,))


def _another(
    besides: Sequence[Term], in_: Sequence[CountedSet], out: Sequence[CountedSet]
) -> Formula:
    """Give that there is an element in some sets and out of others, besides those named."""
    sort = (*in_, *out)[0].sort
    found = z3.FreshConst(sort, str(sort).lower())
    return exists(
        (found,),
        *(each.has(found) for each in in_),
        *(neg(each.has(found)) for each in out),
        *(found != each for each in besides),
    )
