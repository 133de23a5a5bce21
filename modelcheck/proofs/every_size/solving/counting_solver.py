"""Refute a query about counts from Skolemisation, instances and Bonferroni inequalities.

This is the trusted half of the counting tactic; `counting_tactic.py` chooses what it is asked.
Whatever is chosen, finite sets that satisfy the given formulas also satisfy all that z3 is told:

- An existential outside all universals gets fresh constants.  Interpret them as its witnesses.
- A universal that counts gets a fresh guard, which implies each of its instances.  Interpret the
  guard as the universal itself.
- An axiom is an instance of a schema in `certificate_obligations.py`, with a fresh witness.
- The predicate that marks terms for E-matching is fresh.  Interpret it as true.

So `unsat` is a proof.  A model proves nothing, and only guides the next choice.
"""

from __future__ import annotations

from collections.abc import Collection, Iterable, Mapping, Sequence
from contextlib import suppress
from dataclasses import dataclass, field, replace
from typing import Final, NamedTuple, assert_never

from modelcheck.limits import Deadline
from modelcheck.proofs.every_size.encoding.cardinality import (
    CountedSet,
    bonferroni_premise,
    encode_membership,
    set_of_cardinality,
)
from modelcheck.proofs.every_size.encoding.environment import CardinalityDefinition
from modelcheck.proofs.every_size.encoding.signature import sort_size_constant
from modelcheck.proofs.every_size.solving import model_finding as nnf
from modelcheck.proofs.smt import terms as smt
from modelcheck.proofs.smt.solver import Unsat, check_with_deadline, model_of
from modelcheck.proofs.smt.terms import Formula, Term, Z3Error, fresh_bool, fresh_constant, z3
from modelcheck.results.proof import CardinalityAxiom
from modelcheck.source.frozen import frozen

_MARK: Final = "is marked!"
_WITNESS_EFFORT: Final = 600_000
"""z3's resource units for `refute_at_witnesses`."""


@frozen(slots=True)
class Core:
    """The invariants, assumptions and cardinality axioms that make a query unsatisfiable."""

    names: frozenset[str]
    axioms: frozenset[CardinalityAxiom] = frozenset()


class Universal(NamedTuple):
    """A universal formula that counts, with the values of the variables around it."""

    guard: Term
    formula: nnf.Quantified
    outer: nnf.Pairs


@dataclass(eq=False)
class GroundParts:
    """What Skolemisation has exposed in an asserted formula."""

    quantifier_free: list[Term] = field(default_factory=list[Term])
    skolem_constants: list[Term] = field(default_factory=list[Term])
    universals: list[Universal] = field(default_factory=list[Universal])


@dataclass(eq=False)
class Normaliser:
    """Converts formulas to equivalent ones in negation normal form, with `<=` as one atom.

    The encoder writes `a <= b` as `a < b or a == b`, and stored certificates have that text.  z3
    splits on each such equation, which makes a query about many sizes tens of times harder.
    """

    _converter: nnf.NnfConverter = field(default_factory=nnf.NnfConverter)
    _converted: dict[int, nnf.NnfFormula] = field(default_factory=dict)
    """By the id of a merged term, so that the queries share their hypotheses."""
    _merged: dict[int, tuple[Term, Term]] = field(default_factory=dict)
    """By id, each term, which this keeps alive, and its equivalent."""

    def convert(self, formula: Formula) -> nnf.NnfFormula:
        """Return an equivalent of `formula` in negation normal form."""
        merged = self.merge_comparisons(smt.as_term(formula))
        if merged.get_id() not in self._converted:
            self._converted[merged.get_id()] = self._converter.convert(merged)
        return self._converted[merged.get_id()]

    def merge_comparisons(self, term: Term) -> Term:
        """Return an equivalent of `term`, in which `a < b or a == b` is `a <= b`."""
        if term.get_id() not in self._merged:
            # `Substitution` returns a quantifier in a Python class that does not show its body.
            term = smt.wrap_ast(term.as_ast(), term.ctx)
            operands = [*map(self.merge_comparisons, term.children())]
            if z3.is_or(term):
                merged = smt.disj_all(_merge_disjuncts(operands))
            elif z3.is_and(term):
                merged = smt.conj_all(map(smt.neg, _merge_disjuncts(map(smt.neg, operands))))
            else:
                merged = smt.with_children(term, operands)
            self._merged[term.get_id()] = (term, smt.as_term(merged))
        return self._merged[term.get_id()][1]


def _merge_disjuncts(disjuncts: Iterable[Term]) -> list[Term]:
    """Merge each strict comparison with an equation of the same operands that follows it."""
    merged: list[Term] = []
    for disjunct in disjuncts:
        if merged and z3.is_eq(disjunct) and (z3.is_lt(merged[-1]) or z3.is_gt(merged[-1])):
            left, right = merged[-1].children()
            if {left.get_id(), right.get_id()} == {side.get_id() for side in disjunct.children()}:
                merged[-1] = left <= right if z3.is_lt(merged[-1]) else left >= right
                continue
        merged.append(disjunct)
    return merged


class CountingSolver:
    """An incremental z3 solver that instantiates by E-matching alone."""

    def __init__(
        self,
        definitions: Mapping[str, CardinalityDefinition],
        normaliser: Normaliser,
        deadline: Deadline,
        effort: int,
        allowed_axioms: Collection[CardinalityAxiom] | None,
        *,
        is_eager: bool = False,
    ) -> None:
        """Allow `effort` of z3's resource units for all checks together.

        Unless `allowed_axioms` is `None`, no instance of another axiom is ever asserted.  If it
        `is_eager`, z3 instantiates every universal at all marked terms, not only those that count.
        """
        self._is_eager = is_eager
        self._allowed = None if allowed_axioms is None else {*map(_sort_sets, allowed_axioms)}
        self._definitions, self._normaliser, self._deadline = definitions, normaliser, deadline
        self._solver = z3.SimpleSolver()
        self._solver.set(mbqi=False, auto_config=False)
        self._max_effort = self._total_effort + effort
        self._hypotheses: dict[str, Term] = {}
        self._axioms: dict[CardinalityAxiom, Term] = {}
        """The assumption literal under which all instances of each axiom are asserted."""

    def add_formula(self, formula: Formula) -> GroundParts:
        """Assert a closed formula of the query."""
        return self._assert(True, self._normaliser.convert(formula), ())

    def add_hypothesis(self, name: str, formula: Formula) -> GroundParts:
        """Assert a closed formula that a core cites by `name`."""
        guard = self._hypotheses.setdefault(name, fresh_bool())
        return self._assert(guard, self._normaliser.convert(formula), ())

    def add_instance(self, universal: Universal, terms: Sequence[Term]) -> GroundParts:
        """Assert the instance of a universal at ground terms."""
        pairs = (*universal.outer, *zip(universal.formula.bound, terms, strict=True))
        return self._assert(universal.guard, universal.formula.body, pairs)

    def add_set(self, size: Term) -> CountedSet:
        """Return the set that a ground term counts, and assert the bounds of its size."""
        set_ = set_of_cardinality(self._definitions, size)
        sort, name = str(set_.sort), (set_.name,)
        self._add_axiom(CardinalityAxiom("distinct", sort, name, (), 0), size >= 0)
        is_within_sort = size <= sort_size_constant(sort)
        self._add_axiom(CardinalityAxiom("distinct", sort, (), name, 0), is_within_sort)
        return set_

    def add_region(self, inside: Sequence[CountedSet], outside: Sequence[CountedSet]) -> Term:
        """Assert that a Venn region has a member if the sizes force that, and return the witness.

        Requires: there is a set, and all sets are from `add_set` and of one sort.
        """
        sort = (*inside, *outside)[0].sort
        witness = fresh_constant(sort)
        is_member = smt.conj(
            _mark(witness),
            *(self.membership(set_, witness) for set_ in inside),
            *(smt.neg(self.membership(set_, witness)) for set_ in outside),
        )
        instance = smt.implies(bonferroni_premise(inside, outside), is_member)
        self._add_axiom(region_axiom(inside, outside), instance)
        return witness

    def add_two_members(self, set_: CountedSet) -> None:
        """Assert that a set from `add_set` has two distinct members if its size is at least 2.

        Also assert that its sort has that size if two marked elements differ, as a majority needs.
        """
        sort, first, second = str(set_.sort), fresh_constant(set_.sort), fresh_constant(set_.sort)
        members = (smt.conj(_mark(x), self.membership(set_, x)) for x in (first, second))
        has_two = smt.implies(set_.size > 1, smt.conj(first != second, *members))
        self._add_axiom(CardinalityAxiom("bonferroni", sort, (set_.name,), (), 2), has_two)
        marks = [_mark(first), _mark(second)]  # `MultiPattern` drops its own references too early
        is_large = z3.Implies(first != second, sort_size_constant(sort) > 1)
        for_all = z3.ForAll([first, second], is_large, patterns=[z3.MultiPattern(*marks)])
        self._add_axiom(CardinalityAxiom("distinct", sort, (), (), 2), for_all)

    def is_forced(self, inside: Sequence[CountedSet], outside: Sequence[CountedSet]) -> bool:
        """Return whether a short check shows that the sizes give a region a member in every model.

        This asserts nothing, and only guides the next choice.
        """
        may_be_empty = smt.as_term(smt.neg(bonferroni_premise(inside, outside)))
        return self._is_unsat(self.remaining_effort // 10, may_be_empty)

    def allows(self, axiom: CardinalityAxiom) -> bool:
        """Return whether instances of `axiom` are asserted, and not ignored."""
        return self._allowed is None or _sort_sets(axiom) in self._allowed

    def mark(self, terms: Iterable[Term]) -> None:
        """Let z3 instantiate the universals that count at these terms, as at Skolem constants."""
        self._solver.add(*map(_mark, terms))

    def membership(self, set_: CountedSet, element: Term) -> Term:
        """Write out that `element` is in the set.  A defining axiom would match every witness."""
        definition = self._definitions[set_.name]
        merged = self._normaliser.merge_comparisons(smt.as_term(definition.membership))
        return encode_membership(replace(definition, membership=merged), set_.arguments, element)

    def check(self) -> Core | Term | None:
        """Return a core, or else a candidate model, or `None` if z3 has given up without one."""
        if self._is_unsat(self.remaining_effort):
            core = {literal.get_id() for literal in self._solver.unsat_core()}
            names = (name for name, guard in self._hypotheses.items() if guard.get_id() in core)
            axioms = (axiom for axiom, guard in self._axioms.items() if guard.get_id() in core)
            return Core(frozenset(names), frozenset(axioms))
        with suppress(Z3Error):
            return model_of(self._solver)
        return None

    @property
    def remaining_effort(self) -> int:
        """The resource units that are left, which may be negative."""
        return self._max_effort - self._total_effort

    @property
    def _total_effort(self) -> int:
        return int(getattr(self._solver.statistics(), "rlimit_count", 0))

    def _is_unsat(self, effort: int, *assumed: Term) -> bool:
        self._solver.set(rlimit=max(1, effort))
        literals = (*self._hypotheses.values(), *self._axioms.values(), *assumed)
        return isinstance(check_with_deadline(self._solver, self._deadline, *literals), Unsat)

    def _add_axiom(self, axiom: CardinalityAxiom, instance: Term) -> None:
        if self.allows(axiom):
            self._solver.add(smt.implies(self._axioms.setdefault(axiom, fresh_bool()), instance))

    def _assert(self, guard: Formula, formula: nnf.NnfFormula, pairs: nnf.Pairs) -> GroundParts:
        self._deadline.check_cancelled()
        parts = GroundParts()
        self._solver.add(
            smt.as_term(
                smt.implies(guard, _skolemise(formula, pairs, parts, is_eager=self._is_eager))
            )
        )
        return parts


def refute_at_witnesses(
    formulas: Sequence[Formula],
    hypotheses: Mapping[str, Formula],
    normaliser: Normaliser,
    deadline: Deadline,
) -> Core | None:
    """Refute `formulas` by instantiating the hypotheses at all Skolem constants, without axioms.

    A claim may only compare a variable, as in `n <= sent[p]`.  Then no term of the query triggers
    the lemma "message `n` of `p` is in flight or delivered", and z3 finds that instance by luck.
    """
    solver = CountingSolver({}, normaliser, deadline, _WITNESS_EFFORT, (), is_eager=True)
    for formula in formulas:
        solver.add_formula(formula)
    for name, formula in hypotheses.items():
        solver.add_hypothesis(name, formula)
    answer = solver.check()
    return answer if isinstance(answer, Core) else None


def region_axiom(inside: Sequence[CountedSet], outside: Sequence[CountedSet]) -> CardinalityAxiom:
    """Return the axiom that `add_region` instantiates."""
    in_names, out_names = (tuple(set_.name for set_ in sets) for sets in (inside, outside))
    sort = (*inside, *outside)[0].sort
    return CardinalityAxiom("bonferroni", str(sort), in_names, out_names, 1)


def _sort_sets(axiom: CardinalityAxiom) -> CardinalityAxiom:
    """Return an equivalent axiom that does not depend on the order in which sets were found."""
    return axiom._replace(inside=tuple(sorted(axiom.inside)), outside=tuple(sorted(axiom.outside)))


def _skolemise(
    node: nnf.NnfFormula, pairs: nnf.Pairs, parts: GroundParts, *, is_eager: bool
) -> Formula:
    """Substitute `pairs`, Skolemise outside the universals, and add what is exposed to `parts`."""
    substitute = smt.Substitution(pairs)
    match node:
        case nnf.QuantifierFree(formula):
            ground = smt.as_term(substitute(formula))
            parts.quantifier_free.append(ground)
            return ground
        case nnf.Junction(operands, is_conjunction):
            join = smt.conj_all if is_conjunction else smt.disj_all
            return join(
                [_skolemise(operand, pairs, parts, is_eager=is_eager) for operand in operands]
            )
        case nnf.Quantified(bound, body, is_universal):
            if not is_universal:
                constants = [fresh_constant(variable.sort()) for variable in bound]
                parts.skolem_constants += constants
                witnesses = (*pairs, *zip(bound, constants, strict=True))
                instance = _skolemise(body, witnesses, parts, is_eager=is_eager)
                return smt.conj(*map(_mark, constants), instance)
            marks = [*map(_mark, bound)]  # `MultiPattern` drops its own references too early
            trigger = z3.MultiPattern(*marks)
            matrix = smt.as_term(substitute(nnf.to_z3(body)))
            at_marked_terms = z3.ForAll([*bound], matrix, patterns=[trigger])
            if not nnf.has_cardinalities(node):
                return smt.conj(
                    substitute(_distribute(node)), at_marked_terms if is_eager else True
                )
            # z3's own triggers would be the sizes, which an instance is needed to bring about.
            guard = fresh_bool()
            parts.universals.append(Universal(guard, node, pairs))
            return smt.conj(guard, at_marked_terms)
        case _:
            assert_never(node)


def _distribute(universal: nnf.Quantified) -> Formula:
    """Return an equivalent of `universal`, with its variables moved into a conjunction's operands.

    z3 finds no trigger for a variable that occurs only under other quantifiers, as `n` does in
    "for each `n`, no echo and no vote is in `inbox[n]`".  It does merge adjacent quantifiers.
    """
    match universal.body:
        case nnf.Junction(parts, is_conjunction=True) if all(
            isinstance(part, nnf.Quantified) for part in parts
        ):
            return smt.conj_all(z3.ForAll([*universal.bound], nnf.to_z3(part)) for part in parts)
        case _:
            return nnf.to_z3(universal)


def _mark(term: Term) -> Term:
    return z3.Function(_MARK, term.sort(), z3.BoolSort())(term)
