"""The counting tactic: batches of Bonferroni inequalities over a fixed family of sets.

The model finder instantiates every lemma on each new element.  If a lemma counts, that makes new
sets, whose axioms make new elements, and the search diverges.  Here the sets are fixed first, and
few witnesses of their axioms make more.  z3 instantiates the lemmas.

The family grows in stages: the sets of the query and of the lemmas at the broken claim's own
variables; then at all terms of the query; then at the rounds or values that those instances bring.
In a stage, each round asks z3 for a candidate model, and adds the inequalities of some Venn regions
to which the model's sizes give a member.  No region is added twice, and every loop has a limit.

For example, let the query have two quorums A and B, and a lemma say that only faulty nodes are in
both.  A model has `|A| + |B| - |faulty| > N`, so the region inside A and B and outside `faulty`
gets a witness.  z3 instantiates the lemma at it, and finds the contradiction.

The totality of a Byzantine broadcast needs one set more.  Node `q` has not accepted, so some
correct `r` is outside `echoes[q]`.  Then `r` has sent no echo, so `echoes[r]` is small too, and
misses a correct member of a quorum.  Hence a stage first follows a few witnesses such as `r`.

This module only chooses, and `counting_solver.py` asserts.  A poor choice can lose a proof, but
cannot prove anything false.
"""

from __future__ import annotations

from collections.abc import Callable, Collection, Iterable, Iterator, Mapping, Sequence
from dataclasses import dataclass, field
from functools import partial
from itertools import combinations, islice, product
from operator import itemgetter
from typing import Final, NamedTuple, TypeAlias

from modelcheck.ir.graph_search import depth_first
from modelcheck.limits import Deadline
from modelcheck.proofs.every_size.encoding.cardinality import CountedSet, is_cardinality
from modelcheck.proofs.every_size.encoding.environment import CardinalityDefinition
from modelcheck.proofs.every_size.encoding.signature import occurs, sort_size_constant
from modelcheck.proofs.every_size.solving.counting_solver import (
    Core,
    CountingSolver,
    GroundParts,
    Normaliser,
    Universal,
    region_axiom,
)
from modelcheck.proofs.every_size.solving.model_finding import ground_tuples
from modelcheck.proofs.smt.terms import Formula, Term, fresh_constant, int_value_in, z3
from modelcheck.results.proof import CardinalityAxiom

_EFFORT: Final = 2_000_000
"""z3's resource units for one query."""
_EAGER_EFFORT: Final = 400_000
"""For a second try, with every lemma instantiated at all witnesses."""
_BATCH: Final = 25
"""How many regions a round adds."""
_MAX_REGIONS: Final = 175
_MAX_INSTANCES: Final = 200
"""How many instances a stage adds."""
_MAX_VARIANTS: Final = 16
"""A set is not tried at all arguments if there are more tuples of them than this."""
_MAX_SETS: Final = 120
_MAX_PAIRS: Final = 8
"""How many sets get two members, once all else has failed."""
_MAX_FOLLOWED: Final = 2
"""How many nodes outside a set are followed, and with how many quorums they are compared."""

_LARGE: Final = 1
_SMALL: Final = -1
_EITHER: Final = 0
_POLARITIES: Final[Mapping[int, Sequence[int]]] = {
    z3.Z3_OP_NOT: (-1,),
    z3.Z3_OP_IMPLIES: (-1, 1),
    z3.Z3_OP_ITE: (0, 1, 1),
    z3.Z3_OP_SUB: (1, -1),
    z3.Z3_OP_LE: (-1, 1),
    z3.Z3_OP_LT: (-1, 1),
    z3.Z3_OP_GE: (1, -1),
    z3.Z3_OP_GT: (1, -1),
}
"""By operator, whether it grows (1), shrinks (-1) or does either (0) as each operand grows."""
_MONOTONE: Final = frozenset({z3.Z3_OP_AND, z3.Z3_OP_OR, z3.Z3_OP_ADD, z3.Z3_OP_MUL})
"""The operators that grow with all operands.  The factors in thresholds are positive."""

_TermsBySort: TypeAlias = Mapping[str, Sequence[Term]]


@dataclass(eq=False)
class _Set:
    """A counted set, and the polarities in which the formulas bound its size."""

    counted: CountedSet
    sort: str
    polarities: set[int] = field(default_factory=set[int])

    @property
    def size(self) -> Term:
        return self.counted.size

    @property
    def owners(self) -> list[int]:
        """The positions of the arguments that have the sort of the members."""
        sorts = (str(argument.sort()) for argument in self.size.children())
        return [position for position, sort in enumerate(sorts) if sort == self.sort]

    def sizes_owned_by(self, node: Term) -> Iterator[Term]:
        """Yield the size of this set with `node` in place of each owner in turn."""
        for position in self.owners:
            arguments = self.size.children()
            arguments[position] = node
            yield self.size.decl()(*arguments)

    @property
    def may_be_large(self) -> bool:
        return self.polarities != {_SMALL}

    @property
    def may_be_small(self) -> bool:
        return self.polarities != {_LARGE}


class _Region(NamedTuple):
    """The elements that are in all of some sets, and in none of some others."""

    inside: tuple[_Set, ...]
    outside: tuple[_Set, ...]

    @property
    def counted_sets(self) -> tuple[list[CountedSet], list[CountedSet]]:
        return [set_.counted for set_ in self.inside], [set_.counted for set_ in self.outside]


def refute_by_counting(
    formulas: Sequence[Formula],
    hypotheses: Mapping[str, Formula],
    definitions: Mapping[str, CardinalityDefinition],
    normaliser: Normaliser,
    deadline: Deadline,
    allowed_axioms: Collection[CardinalityAxiom] | None = None,
) -> Core | None:
    """Return hypotheses and axioms that contradict `formulas`, or `None` if none are found.

    The last formula is the failure of the claim.  Given `allowed_axioms`, it uses no others.
    """
    new_solver = partial(CountingSolver, definitions, normaliser, deadline)
    search = _Search(new_solver(_EFFORT, allowed_axioms))
    core = _refute(search, formulas, hypotheses)
    if core is None and not search.has_own_counts:
        # "What `p` has sent is in flight or has reached `q`" has no trigger for two witnesses.
        eager = new_solver(_EAGER_EFFORT, allowed_axioms, is_eager=True)
        return _refute(_Search(eager), formulas, hypotheses)
    return core


def _refute(
    search: _Search, formulas: Sequence[Formula], hypotheses: Mapping[str, Formula]
) -> Core | None:
    own_variables: list[Term] = []
    for formula in formulas:
        parts = search.solver.add_formula(formula)
        search.collect(parts)
        own_variables = parts.skolem_constants
    query_sets = len(search.sets)
    # A query with counts of its own, as most steps are, needs all its effort for those.
    search.has_own_counts = not all(z3.is_const(set_.size) for set_ in search.sets.values())
    search.may_follow = not search.has_own_counts
    for name, formula in hypotheses.items():
        search.collect(search.solver.add_hypothesis(name, formula))
    search.solver.mark(search.terms.values())
    for terms in search.stages(own_variables):
        search.instantiate(terms)
        search.add_variants(terms, query_sets)
        if search.may_follow:
            search.follow_witnesses()
        if (core := search.refine()) is not None or search.is_exhausted:
            return core
    return search.refute_with_second_members()


@dataclass(eq=False)
class _Search:
    """The terms, sets and regions of one query.  Each dict is by term id, in order of discovery."""

    solver: CountingSolver
    terms: dict[int, Term] = field(default_factory=dict[int, Term])
    """The elements of sorts, and the integers that are arguments of functions."""
    sets: dict[int, _Set] = field(default_factory=dict[int, _Set])
    universals: list[Universal] = field(default_factory=list[Universal])
    instances: set[tuple[int, ...]] = field(default_factory=set[tuple[int, ...]])
    regions: dict[_Region, Term] = field(default_factory=dict[_Region, Term])
    """The witness of each region that has been added."""
    has_own_counts: bool = False
    """Whether the query itself counts a set with parameters."""
    may_follow: bool = False
    """Whether `follow_witnesses` may still run.  It ends with the first witnesses that it finds."""
    visited: dict[tuple[int, int], Term] = field(default_factory=dict[tuple[int, int], Term])
    """The subterms seen in each polarity.  This keeps them alive, since z3 reuses ids."""

    @property
    def is_exhausted(self) -> bool:
        return len(self.regions) >= _MAX_REGIONS or self.solver.remaining_effort <= 0

    def collect(self, parts: GroundParts) -> None:
        """Record the universals, terms and sets of a formula that has been asserted."""
        self.universals += parts.universals
        for formula in parts.quantifier_free:
            if not z3.is_true(z3.simplify(formula)):  # such as an instance of `v == w or ...`
                self._visit(formula, _LARGE)

    def stages(self, own_variables: Sequence[Term]) -> Iterator[_TermsBySort]:
        """Yield the terms at which each stage instantiates the lemmas."""
        of_query = _by_sort(self.terms.values())
        yield of_query | _by_sort(own_variables)
        yield of_query
        self.may_follow = False  # With all terms marked, its checks cost too much.
        self.solver.mark(self.terms.values())
        counted = {set_.sort: of_query.get(set_.sort, []) for set_ in self.sets.values()}
        yield _by_sort(self.terms.values()) | counted

    def instantiate(self, terms: _TermsBySort) -> None:
        """Add new instances of the universals, including those that the instances expose."""
        limit = len(self.instances) + _MAX_INSTANCES
        for universal in self.universals:  # which grows
            for chosen in ground_tuples(universal.formula.bound, terms):
                if len(self.instances) == limit:
                    return
                key = tuple(term.get_id() for term in (universal.guard, *chosen))
                if key not in self.instances:
                    self.instances.add(key)
                    self.collect(self.solver.add_instance(universal, chosen))

    def add_variants(self, terms: _TermsBySort, query_sets: int) -> None:
        """Add the sets that the one-point rule hides in the lemmas, which follow the `query_sets`.

        That rule turns a lemma about `votes[v]` where `v == choice[p]` into one about
        `votes[choice[p]]`, which has no variable left to instantiate with the query's `v`.
        """
        for set_ in [*self.sets.values()][query_sets:]:
            arguments = set_.size.children()
            variants = [*islice(ground_tuples(arguments, terms), _MAX_VARIANTS + 1)]
            if len(variants) <= _MAX_VARIANTS and not all(map(z3.is_const, arguments)):
                for variant, polarity in product(variants, sorted(set_.polarities)):
                    self.add_set(set_.size.decl()(*variant), polarity)

    def refine(self) -> Core | None:
        """Add batches of regions until the query is refuted, or a model asks for no more."""
        while not isinstance(answer := self.solver.check(), Core):
            if answer is None or self.is_exhausted:
                return None
            inhabited = _inhabited_regions([*self.sets.values()], answer, self._is_allowed)
            batch = [*islice((new for new in inhabited if new not in self.regions), _BATCH)]
            if not batch:
                return None
            for region in batch:
                self._add_region(region)
        return answer

    def refute_with_second_members(self) -> Core | None:
        """Name two members of each quorum, since one witness may be the quorum's own node."""
        quorums = [set_ for set_ in self.sets.values() if set_.owners and set_.may_be_large]
        for set_ in quorums[:_MAX_PAIRS]:
            self.solver.add_two_members(set_.counted)
        answer = self.solver.check() if quorums else None
        return answer if isinstance(answer, Core) else None

    def follow_witnesses(self) -> None:
        """For a node that must be outside another node's set, compare its own set with the quorums.

        These sets form a small family of their own.  In the main one their regions would come last,
        when z3 has the tuples of many witnesses at which to instantiate each lemma that counts.
        """
        model = self.solver.check()
        if not isinstance(model, z3.ModelRef):
            return
        constants = {key: set_ for key, set_ in self.sets.items() if z3.is_const(set_.size)}
        inhabited = [*self._regions_of_owned_sets([*constants.values()], model)]
        if not (gaps := self._forced(region for region in inhabited if not region.inside)):
            return
        self.may_follow = False
        if not (quorums := self._forced(region for region in inhabited if region.inside)):
            return
        family = _Search(self.solver, sets=constants, universals=[*self.universals])
        for region in (*quorums, *gaps):
            family.instantiate(_by_sort([self._add_region(region)]))
        # Keep only sets such as "the nodes that echoed the value for which the witness is ready".
        family.sets = {key: set_ for key, set_ in family.sets.items() if not set_.owners}
        for quorum in quorums:
            family.add_set(quorum.inside[0].size, _LARGE)
        for gap in gaps:
            for size in gap.outside[0].sizes_owned_by(self.regions[gap]):
                family.add_set(size, _SMALL)
        family.refine()

    def _regions_of_owned_sets(self, constants: Sequence[_Set], model: Term) -> Iterator[_Region]:
        """Yield the inhabited regions inside or outside one node's set, and outside `constants`."""
        for set_ in self.sets.values():
            if set_.owners:  # Each is taken alone, since two may be equal only in this model.
                for region in _inhabited_regions([*constants, set_], model, self._is_allowed):
                    if (region.inside or region.outside[:1]) == (set_,):
                        yield region

    def _forced(self, regions: Iterable[_Region]) -> list[_Region]:
        """Return the first few regions to which the sizes give a member in every model."""
        candidates = islice(dict.fromkeys(regions), _BATCH)
        forced = (region for region in candidates if self.solver.is_forced(*region.counted_sets))
        return [*islice(forced, _MAX_FOLLOWED)]

    def _add_region(self, region: _Region) -> Term:
        if region not in self.regions:
            self.regions[region] = self.solver.add_region(*region.counted_sets)
        return self.regions[region]

    def _is_allowed(self, region: _Region) -> bool:
        return self.solver.allows(region_axiom(*region.counted_sets))

    def _visit(self, term: Term, polarity: int) -> None:
        if (term.get_id(), polarity) in self.visited:
            return
        self.visited[term.get_id(), polarity] = term
        operator, operands = term.decl().kind(), term.children()
        if operator == z3.Z3_OP_UNINTERPRETED:
            if is_cardinality(term):
                self.add_set(term, polarity)
            if term.sort_kind() == z3.Z3_UNINTERPRETED_SORT:
                self.terms[term.get_id()] = term
            for index in filter(z3.is_int, operands):
                self.terms[index.get_id()] = index
        signs = _POLARITIES.get(operator) or [int(operator in _MONOTONE)] * len(operands)
        for operand, sign in zip(operands, signs, strict=False):
            self._visit(operand, polarity * sign)

    def add_set(self, size: Term, polarity: int) -> None:
        if size.get_id() not in self.sets:
            if len(self.sets) == _MAX_SETS:
                return
            counted = self.solver.add_set(size)
            self.sets[size.get_id()] = _Set(counted, str(counted.sort))
            # After a step, membership may depend on the count that the step has tested.
            anyone = fresh_constant(counted.sort)
            for inner in _sizes_without(anyone, self.solver.membership(counted, anyone)):
                self.add_set(inner, _EITHER)
        self.sets[size.get_id()].polarities.add(polarity)


def _by_sort(terms: Iterable[Term]) -> dict[str, list[Term]]:
    groups: dict[str, list[Term]] = {}
    for term in terms:
        groups.setdefault(str(term.sort()), []).append(term)
    return groups


def _sizes_without(variable: Term, formula: Term) -> Iterator[Term]:
    """Yield the size terms outside all quantifiers that do not depend on `variable`."""
    subterms = depth_first(
        [formula], lambda term: term.children() if z3.is_app(term) else (), z3.AstRef.get_id
    )
    return (term for term in filter(is_cardinality, subterms) if not occurs(variable, term))


def _inhabited_regions(
    sets: Sequence[_Set], model: Term, is_allowed: Callable[[_Region], bool]
) -> list[_Region]:
    """Return regions to which the sizes in `model` give a member, those of the oldest sets first.

    A region is about one or two sets.  If it can, it also avoids a small set without parameters,
    such as the faulty nodes: a correct witness satisfies more lemmas.
    """
    ranked: list[tuple[int, _Region]] = []
    for sort, by_age in _representatives(sets, model).items():
        total = int_value_in(model, sort_size_constant(sort))
        sizes = {set_: int_value_in(model, set_.size) for set_ in by_age}
        avoidable = [set_ for set_ in by_age if set_.may_be_small and z3.is_const(set_.size)]
        for region in _small_regions(by_age):
            min_members = total - sum(total - sizes[set_] for set_ in region.inside)
            min_members -= sum(sizes[set_] for set_ in region.outside)
            if min_members <= 0:
                continue
            own_sets = (*region.inside, *region.outside)
            narrower = [
                _Region(region.inside, (*region.outside, set_))
                for set_ in avoidable
                if set_ not in own_sets and sizes[set_] < min_members
            ]
            chosen = [*filter(is_allowed, narrower)] or [*filter(is_allowed, [region])]
            age = sum(map(by_age.index, own_sets))
            ranked += [(age, choice) for choice in chosen]
    return [region for _, region in sorted(ranked, key=itemgetter(0))]


def _representatives(sets: Sequence[_Set], model: Term) -> dict[str, list[_Set]]:
    """Return by sort the sets, less those that repeat an earlier one's arguments in `model`."""
    by_sort: dict[str, dict[object, _Set]] = {}
    for set_ in sets:
        values = (model.eval(term, model_completion=True).get_id() for term in set_.size.children())
        key = (set_.size.decl().name(), set_.may_be_large, set_.may_be_small, *values)
        by_sort.setdefault(set_.sort, {}).setdefault(key, set_)
    return {sort: [*distinct.values()] for sort, distinct in by_sort.items()}


def _small_regions(sets: Sequence[_Set]) -> Iterator[_Region]:
    """Yield the regions of one or two sets: inside large ones, and outside a small one."""
    large = [(set_,) for set_ in sets if set_.may_be_large]
    small = [(set_,) for set_ in sets if set_.may_be_small]
    for inside, outside in product([(), *large], [(), *small]):
        if inside != outside:
            yield _Region(inside, outside)
    for first, second in combinations(large, 2):
        yield _Region(first + second, ())
