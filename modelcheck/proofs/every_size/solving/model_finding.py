"""Finite model finding by lazy Skolemisation and ground quantifier instantiation.

The universe is a set of ground terms, on which universal quantifiers are instantiated.  Existential
quantifiers start out disabled by assumption literals; those in z3's unsat core are given witnesses,
first among the existing elements and then as new Skolem constants.

Unsat without these assumptions means that there is no model of any size.  Sat over the named
elements is a real model.  If the universe keeps growing, the search gives up.

Source: after A. Reynolds, C. Tinelli, A. Goel and S. Krstic, "Finite model finding in SMT", CAV
2013.
"""

from __future__ import annotations

from collections.abc import Callable, Iterator, Mapping, Sequence
from dataclasses import dataclass, field, replace
from functools import cached_property
from itertools import islice, product
from typing import Final, TypeAlias

from modelcheck.limits import Deadline
from modelcheck.proofs.every_size.encoding import cardinality
from modelcheck.proofs.every_size.encoding.environment import CardinalityDefinition
from modelcheck.proofs.every_size.encoding.signature import sort_size_constant
from modelcheck.proofs.every_size.solving.venn_regions import EmptyRegions
from modelcheck.proofs.smt import terms as smt
from modelcheck.proofs.smt.solver import Sat, SolverAnswer, Unknown, Unsat, check_with_deadline
from modelcheck.proofs.smt.terms import Formula, Term, fresh_bool, fresh_constant, z3
from modelcheck.results.proof import CardinalityAxiom
from modelcheck.results.verdict import Reason
from modelcheck.source.frozen import frozen

_MAX_ANONYMOUS_ELEMENTS: Final = 3
"""Models with at most this many unnamed elements are tried before larger ones."""
_FEW_SETS: Final = 2
"""With more counted sets than this, the axioms about empty regions come first."""
_RESOURCE_LIMIT: Final = 5_000_000
"""z3's effort for one search.  Beyond it the universe has grown too large, and a restart is better.

The library's proofs need less than a tenth of this.
"""


@frozen(slots=True, eq=False)
class QuantifierFree:
    """A quantifier-free formula, with its subterms that are sort elements or cardinalities."""

    formula: Formula
    elements: tuple[Term, ...]


@frozen(slots=True, eq=False)
class Junction:
    """A conjunction or a disjunction."""

    operands: tuple[NnfFormula, ...]
    is_conjunction: bool


@frozen(slots=True, eq=False)
class Quantified:
    """A universal or existential formula with z3 constants as binders.

    `z3_formula` is the original quantifier, which may have the opposite polarity.
    """

    bound: tuple[Term, ...]
    body: NnfFormula
    is_universal: bool
    z3_formula: Term


NnfFormula: TypeAlias = QuantifierFree | Junction | Quantified
Pairs: TypeAlias = tuple[tuple[Term, Term], ...]


@dataclass(eq=False)
class NnfConverter:
    """Pushes negations inwards and replaces de Bruijn indexes by fresh constants."""

    _bound: dict[int, Term] = field(default_factory=dict)
    _has_quantifier_cache: dict[int, tuple[Term, bool]] = field(default_factory=dict)

    def convert(self, formula: Formula, *, positive: bool = True) -> NnfFormula:
        """Convert `formula`, or its negation, to negation normal form."""
        if isinstance(formula, bool) or not self._has_quantifier(formula):
            result = formula if positive else smt.neg(formula)
            subterms = () if isinstance(result, bool) else _element_subterms(result)
            ground = (term for term in subterms if term.get_id() not in self._bound)
            return QuantifierFree(result, tuple(ground))
        children = formula.children()
        if z3.is_quantifier(formula):
            return self._convert_quantifier(formula, positive=positive)
        if z3.is_not(formula):
            return self.convert(children[0], positive=not positive)
        if z3.is_and(formula) or z3.is_or(formula):
            parts = tuple(self.convert(child, positive=positive) for child in children)
            return Junction(parts, z3.is_and(formula) is positive)
        if z3.is_implies(formula):
            premise, then = children
            return self.convert(smt.disj(smt.neg(premise), then), positive=positive)
        if z3.is_eq(formula) and z3.is_bool(children[0]):
            left, right = children
            both = (
                [(left, smt.neg(right)), (smt.neg(left), right)]
                if positive
                else [(left, right), (smt.neg(left), smt.neg(right))]
            )
            sides = (tuple(self.convert(side) for side in pair) for pair in both)
            return Junction(
                tuple(Junction(pair, is_conjunction=False) for pair in sides), is_conjunction=True
            )
        if z3.is_app_of(formula, z3.Z3_OP_ITE):
            return self._split_ite(formula, lambda branch: branch, positive=positive)
        # An atom: lift out an if-then-else whose condition has a quantifier.
        ite = next(term for term in _ite_subterms(formula) if self._has_quantifier(term.arg(0)))
        return self._split_ite(
            ite, lambda branch: smt.Substitution([(ite, branch)])(formula), positive=positive
        )

    def _split_ite(
        self, ite: Term, context: Callable[[Term], Term], *, positive: bool
    ) -> NnfFormula:
        """Convert `context(ite)` to one clause for each branch of the if-then-else."""
        test, then, otherwise = ite.children()
        pairs = (
            (self.convert(skips), self.convert(context(branch), positive=positive))
            for skips, branch in ((smt.neg(test), then), (test, otherwise))
        )
        clauses = tuple(Junction(pair, is_conjunction=False) for pair in pairs)
        return Junction(clauses, is_conjunction=True)

    def _convert_quantifier(self, formula: Term, *, positive: bool) -> NnfFormula:
        bound = tuple(fresh_constant(formula.var_sort(at)) for at in range(formula.num_vars()))
        self._bound |= {variable.get_id(): variable for variable in bound}
        body = z3.substitute_vars(formula.body(), *reversed(bound))
        is_all = formula.is_forall() is positive
        return Quantified(bound, self.convert(body, positive=positive), is_all, formula)

    def _has_quantifier(self, formula: Term) -> bool:
        cached = self._has_quantifier_cache.get(formula.get_id())
        if cached is None:
            has = z3.is_quantifier(formula) or any(map(self._has_quantifier, formula.children()))
            # pins the term: z3 reuses ids
            cached = self._has_quantifier_cache[formula.get_id()] = (formula, has)
        return cached[1]


def _ite_subterms(formula: Term) -> Iterator[Term]:
    """Yield the if-then-else subterms, outermost first."""
    if z3.is_app_of(formula, z3.Z3_OP_ITE):
        yield formula
    for child in formula.children():
        yield from _ite_subterms(child)


def _element_subterms(formula: Term) -> Iterator[Term]:
    """Yield the subterms that are elements of uninterpreted sorts, or cardinalities."""
    for term in smt.distinct_subterms(formula):
        has_open_sort = term.sort_kind() == z3.Z3_UNINTERPRETED_SORT
        is_element = has_open_sort and not z3.is_app_of(term, z3.Z3_OP_ITE)
        if is_element or cardinality.is_cardinality(term):
            yield term


def substitute(node: NnfFormula, pairs: Pairs) -> NnfFormula:
    match node:
        case QuantifierFree(formula, elements):
            substitution = smt.Substitution(pairs)
            return QuantifierFree(substitution(formula), tuple(map(substitution, elements)))
        case Junction(parts, is_conjunction=is_all):
            return Junction(tuple(substitute(part, pairs) for part in parts), is_all)
        case Quantified(bound, body, is_universal=is_all, z3_formula=z3_formula):
            return Quantified(
                bound, substitute(body, pairs), is_all, smt.Substitution(pairs)(z3_formula)
            )


def bound_variables(node: NnfFormula) -> Iterator[Term]:
    """Yield the variables of every quantifier in the formula."""
    if isinstance(node, Quantified):
        yield from (*node.bound, *bound_variables(node.body))
    elif isinstance(node, Junction):
        yield from (variable for part in node.operands for variable in bound_variables(part))


def to_z3(node: NnfFormula) -> Formula:
    """Convert a formula back from negation normal form."""
    match node:
        case QuantifierFree(formula):
            return formula
        case Junction(parts, is_conjunction=is_all):
            return (smt.conj_all if is_all else smt.disj_all)(map(to_z3, parts))
        case Quantified(is_universal=is_all, z3_formula=formula):
            return formula if formula.is_forall() is is_all else smt.neg(formula)


def has_cardinalities(node: NnfFormula) -> bool:
    """Return whether the formula contains a cardinality term."""
    match node:
        case QuantifierFree(_, elements):
            return any(map(cardinality.is_cardinality, elements))
        case Junction(parts):
            return any(map(has_cardinalities, parts))
        case Quantified(_, body):
            return has_cardinalities(body)


@frozen(slots=True, eq=False)
class _Universal:
    """A universal formula under the literal `guard`, with its outer variables substituted."""

    guard: Formula
    bound: tuple[Term, ...]
    body: NnfFormula
    substitution: Pairs


@frozen(slots=True, eq=False)
class _Existential:
    """An existential formula under the literal `guard`, still without a witness."""

    guard: Term
    bound: tuple[Term, ...]
    body: NnfFormula
    substitution: Pairs
    tried: int = 0
    """How many elements have already been offered as witnesses."""


@dataclass(eq=False)
class ModelFinder:
    """An incremental search for a finite model of quantified formulas."""

    deadline: Deadline
    converter: NnfConverter
    first_schema: int
    """The cardinality axiom schema to try first."""
    solver: Term = field(default_factory=z3.SimpleSolver)
    elements: dict[str, list[Term]] = field(default_factory=dict[str, "list[Term]"])
    _universals: list[_Universal] = field(default_factory=list[_Universal])
    _pending_existentials: dict[int, _Existential] = field(default_factory=dict[int, _Existential])
    """The existentials that are still disabled, by the id of their guard."""
    _element_indexes: dict[int, int] = field(default_factory=dict[int, int])
    """The insertion index of each element, by term id."""
    _outside_terms: dict[int, Term] = field(default_factory=dict[int, Term])
    """Ground terms that are not yet in the universe."""
    _quantifier_guards: dict[tuple[int, bool], tuple[Formula, Term]] = field(default_factory=dict)
    """The guard literal of each quantified formula, by term id and polarity."""
    _seen_terms: dict[int, Term] = field(default_factory=dict[int, Term])
    cardinalities: Mapping[str, CardinalityDefinition] = field(default_factory=dict)
    lazy_hypotheses: dict[str, NnfFormula] = field(default_factory=dict[str, NnfFormula])
    """Hypotheses that are asserted lazily, when a model violates them."""
    asserted_hypotheses: dict[int, tuple[str, Term]] = field(default_factory=dict)
    """The name and assumption literal of each hypothesis asserted so far."""
    core_hypotheses: frozenset[str] = frozenset()
    """The hypotheses in the last unsat core."""
    counted_sets: list[cardinality.CountedSet] = field(default_factory=list[cardinality.CountedSet])
    axioms: set[CardinalityAxiom] = field(default_factory=set[CardinalityAxiom])
    """The axioms that imply everything asserted about cardinalities."""
    problem: list[NnfFormula] = field(default_factory=list[NnfFormula])
    """All formulas and hypotheses, as guidance for the choice of axioms."""

    def assert_formula(self, formula: NnfFormula, guard: Formula) -> None:
        """Assert `guard => formula`."""
        match formula:
            case Junction(parts, is_conjunction=True):
                for part in parts:
                    self.assert_formula(part, guard)
            case Quantified(bound, body, is_universal=False) if guard is True:
                self.assert_formula(substitute(body, self._add_skolem_constants(bound)), True)
            case Quantified(bound, body, is_universal=True, z3_formula=z3_formula) if guard is True:
                existing = self._find_quantifier_guard(z3_formula, is_all=True)
                if existing is not None:
                    self._assert_guarded(True, existing)
                    return
                self._quantifier_guards[z3_formula.get_id(), True] = (True, z3_formula)
                self._assert_polarities_exclusive(z3_formula)
                self._add_universal(_Universal(True, bound, body, ()))
            case _:
                self._assert_guarded(guard, self._ground_formula(formula, ()))

    def solve(self, max_iterations: int, effort: float = _RESOURCE_LIMIT) -> SolverAnswer:
        """Search for a model, for at most `max_iterations` refinement steps and this `effort`."""
        diverged = Unknown(Reason.UNKNOWN, "more time is unlikely to help")
        max_effort = self.total_effort + int(min(effort, _RESOURCE_LIMIT))
        for _ in range(max_iterations):
            self.deadline.check_cancelled()
            self.solver.set(rlimit=max(1, max_effort - self.total_effort))
            # Allow no unnamed elements, then a few, then any number.
            for extra in (0, _MAX_ANONYMOUS_ELEMENTS, None):
                size_limits = self._size_limit_literals(extra)
                answer, core = self._check_with_assumptions(size_limits)
                if isinstance(answer, Unknown):
                    return diverged if answer.reason is Reason.UNKNOWN else answer
                if isinstance(answer, Sat):
                    if not self._refine_from_model(answer.model):
                        if not self._sorts_with_unnamed_elements(answer.model):
                            return answer
                        self._name_anonymous_elements(answer.model)
                    break
                if not core:  # no relaxable assumption was used, so there is no model of any size
                    return answer
                if not any(guard.get_id() in core for guard in size_limits.values()):
                    self._relax_core(list(core.values()))
                    break
        return diverged

    @property
    def total_effort(self) -> int:
        """z3's deterministic count of the work done so far, by any solver."""
        return int(getattr(self.solver.statistics(), "rlimit_count", 0))

    def _check_with_assumptions(
        self, size_limits: Mapping[str, Term]
    ) -> tuple[SolverAnswer, Mapping[int, Term]]:
        """Check under all assumption literals; if unsat, return the relaxable part of the core."""
        disabled = [~literal.guard for literal in self._pending_existentials.values()]
        guards, guarded_terms = self._membership_literals()
        hypotheses = [guard for _, guard in self.asserted_hypotheses.values()]
        answer = check_with_deadline(
            self.solver, self.deadline, *disabled, *guards, *hypotheses, *size_limits.values()
        )
        if not isinstance(answer, Unsat):
            return answer, {}
        core = {
            literal.get_id(): guarded_terms.get(literal.get_id(), literal)
            for literal in self.solver.unsat_core()
        }
        self.core_hypotheses = frozenset(
            self.asserted_hypotheses[key][0] for key in core if key in self.asserted_hypotheses
        )
        return answer, {
            term_id: term
            for term_id, term in core.items()
            if term_id not in self.asserted_hypotheses
        }

    def _size_limit_literals(self, extra: int | None) -> Mapping[str, Term]:
        """Return, per sort, a literal that allows at most `extra` unnamed elements."""
        literals: dict[str, Term] = {}
        if extra is None:
            return literals
        for name, terms in self.elements.items():
            guard = literals[name] = fresh_bool("enough")
            self.solver.add(
                z3.Implies(guard, sort_size_constant(name) <= _count_distinct(terms) + extra)
            )
        return literals

    def sort_size(self, sort: str, model: Term) -> int:
        """Return the size of `sort` in `model`."""
        return smt.int_value_in(model, sort_size_constant(sort))

    def _sorts_with_unnamed_elements(self, model: Term) -> list[str]:
        """Return the sorts that have more elements in `model` than there are terms for."""
        return [
            name
            for name, terms in self.elements.items()
            if self.sort_size(name, model)
            > len({str(model.eval(term, model_completion=True)) for term in terms})
        ]

    def _name_anonymous_elements(self, model: Term) -> None:
        """Add a fresh constant for an unnamed element of each such sort."""
        for name in self._sorts_with_unnamed_elements(model):
            terms = [*self.elements[name]]
            ((_, fresh),) = self._add_skolem_constants(
                [z3.Const(name.lower(), z3.DeclareSort(name))]
            )
            # If there are unnamed elements, the new constant is one of them.
            is_another = smt.conj_all(fresh != term for term in terms)
            self._assert_guarded(
                True, smt.disj(sort_size_constant(name) <= _count_distinct(terms), is_another)
            )
            counts = range(2, len(terms) + 2)
            self.axioms.update(CardinalityAxiom("bonferroni", name, (), (), n) for n in counts)

    def _refine_from_model(self, model: Term) -> bool:
        """Assert a hypothesis or axiom that `model` violates; return whether there was one."""
        sorts = {str(b.sort()): b for universal in self._universals for b in universal.bound}
        sorts |= {str(set_.sort): z3.Const("some", set_.sort) for set_ in self.counted_sets}
        empty = [term for name, term in sorts.items() if name not in self.elements]
        if empty:  # sorts are nonempty, so instantiate on at least one element
            self._add_skolem_constants(empty)
            return True
        hypotheses = self.lazy_hypotheses.items()
        violated = [*islice((x for x, nnf in hypotheses if not self._is_true(nnf, model, ())), 1)]
        if not violated:
            instances: list[cardinality.AxiomInstance] = []
            if len(self.counted_sets) > _FEW_SETS:
                instances = self._regions.violated_axioms(self.counted_sets, model)
            instances = instances or cardinality.violated_axioms(
                self.counted_sets, self.elements, model, self.first_schema
            )
            for instance in instances:
                self.assert_formula(self.converter.convert(instance.formula), True)
                self.axioms.update(instance.axioms)
            if instances:
                return True
            # A hypothesis about cardinalities not yet in the solver holds only by accident.
            violated = [
                name for name, formula in self.lazy_hypotheses.items() if has_cardinalities(formula)
            ]
        if violated:
            guard = fresh_bool("known")
            self.asserted_hypotheses[guard.get_id()] = (violated[0], guard)
            self.assert_formula(self.lazy_hypotheses.pop(violated[0]), guard)
            return True
        # A hypothesis about a sort without elements is true only vacuously.
        bound = (x for formula in self.lazy_hypotheses.values() for x in bound_variables(formula))
        unseen = {str(x.sort()): x for x in bound if str(x.sort()) not in self.elements}
        return bool(self._add_skolem_constants([*unseen.values()]))

    @cached_property
    def _regions(self) -> EmptyRegions:
        return EmptyRegions(map(to_z3, self.problem), self.deadline)

    def _is_true(self, node: NnfFormula, model: Term, pairs: Pairs) -> bool:
        """Evaluate `node` in `model`, with quantifiers ranging over the named elements."""
        match node:
            case QuantifierFree(formula):
                return smt.is_true_in(model, smt.Substitution(pairs)(formula))
            case Junction(parts, is_conjunction=is_all):
                truths = (self._is_true(part, model, pairs) for part in parts)
                return all(truths) if is_all else any(truths)
            case Quantified(bound, body, is_universal=is_all):
                tuples = ground_tuples(bound, self.elements)
                substitutions = ((*pairs, *zip(bound, chosen, strict=True)) for chosen in tuples)
                truths = (
                    self._is_true(body, model, substitution) for substitution in substitutions
                )
                return all(truths) if is_all else any(truths)

    def _relax_core(self, core: Sequence[Term]) -> None:
        """Relax an assumption in the unsat core, adding an element only as a last resort.

        `core` contains negated guards of existentials, and terms to add to the universe.
        """
        element_count = self._element_count
        waiting = [
            self._pending_existentials[literal.arg(0).get_id()]
            for literal in core
            if z3.is_not(literal)
        ]
        untried = [formula for formula in waiting if formula.tried < element_count]
        if untried:
            tried = [
                formula
                for formula in self._pending_existentials.values()
                if 0 < formula.tried < element_count
            ]
            for formula in {id(formula): formula for formula in (*untried, *tried)}.values():
                self._try_existing_witnesses(formula, element_count)
            return
        first = min(
            core, key=lambda literal: (literal.arg(0) if z3.is_not(literal) else literal).get_id()
        )
        if not z3.is_not(first):
            self._add_element(first)
            return
        existential = self._pending_existentials.pop(first.arg(0).get_id())
        entered = self._add_skolem_constants(existential.bound)
        body = self._ground_formula(existential.body, (*existential.substitution, *entered))
        self._assert_guarded(existential.guard, body)

    def _try_existing_witnesses(self, existential: _Existential, element_count: int) -> None:
        """Offer the elements added since the last try as witnesses of `existential`."""
        del self._pending_existentials[existential.guard.get_id()]
        disjuncts: list[Formula] = []
        for chosen in ground_tuples(existential.bound, self.elements):
            if any(self._element_indexes[term.get_id()] >= existential.tried for term in chosen):
                pairs = zip(existential.bound, chosen, strict=True)
                disjuncts.append(
                    self._ground_formula(existential.body, (*existential.substitution, *pairs))
                )
        rest = fresh_bool("another")
        self._assert_guarded(existential.guard, smt.disj_all((*disjuncts, rest)))
        self._defer_existential(replace(existential, guard=rest, tried=element_count))

    def _defer_existential(self, existential: _Existential) -> None:
        self._pending_existentials[existential.guard.get_id()] = existential

    @property
    def _element_count(self) -> int:
        return sum(map(len, self.elements.values()))

    def _membership_literals(self) -> tuple[list[Term], Mapping[int, Term]]:
        """Return literals that each make an outside term equal an element, and their terms."""
        guards: list[Term] = []
        terms_by_guard: dict[int, Term] = {}
        for term in self._outside_terms.values():
            guard = fresh_bool("within")
            others = self.elements.get(str(term.sort()), [])
            self.solver.add(
                z3.Implies(guard, smt.as_term(smt.disj_all(term == other for other in others)))
            )
            guards.append(guard)
            terms_by_guard[guard.get_id()] = term
        return guards, terms_by_guard

    def _add_skolem_constants(self, bound: Sequence[Term]) -> Pairs:
        """Add a fresh Skolem constant to the universe for each of `bound`."""
        pairs: list[tuple[Term, Term]] = []
        for variable in bound:
            fresh = fresh_constant(variable.sort(), "witness")
            self._add_element(fresh)
            pairs.append((variable, fresh))
        return tuple(pairs)

    def _add_element(self, term: Term) -> None:
        if term.get_id() in self._seen_terms and term.get_id() not in self._outside_terms:
            return
        self._seen_terms[term.get_id()] = term
        self._outside_terms.pop(term.get_id(), None)
        self._element_indexes[term.get_id()] = self._element_count
        sort = str(term.sort())
        self.elements.setdefault(sort, []).append(term)
        for universal in tuple(self._universals):
            if any(str(one.sort()) == sort for one in universal.bound):
                for chosen in ground_tuples(universal.bound, self.elements):
                    if any(element is term for element in chosen):
                        self._assert_instance(universal, chosen)

    def _add_universal(self, universal: _Universal) -> None:
        """Register a universal formula and instantiate it on all current elements."""
        self._universals.append(universal)
        for chosen in ground_tuples(universal.bound, self.elements):
            self._assert_instance(universal, chosen)

    def _assert_instance(self, universal: _Universal, chosen: tuple[Term, ...]) -> None:
        pairs = (*universal.substitution, *zip(universal.bound, chosen, strict=True))
        self._assert_guarded(universal.guard, self._ground_formula(universal.body, pairs))

    def _assert_guarded(self, guard: Formula, formula: Formula) -> None:
        implication = smt.disj(smt.neg(guard), formula)
        if implication is not True:
            self.solver.add(smt.as_term(implication))

    def _ground_formula(self, node: NnfFormula, pairs: Pairs) -> Formula:
        """Substitute `pairs` and replace each quantified subformula by its guard literal."""
        match node:
            case QuantifierFree(formula, elements):
                substitution = smt.Substitution(pairs)
                for element in elements:
                    self._register_term(substitution(element))
                return substitution.folded(formula)
            case Junction(parts, is_conjunction=is_all):
                # This is lazy, so no part is grounded after one that decides the junction.
                operands = (self._ground_formula(part, pairs) for part in parts)
                return smt.conj_all(operands) if is_all else smt.disj_all(operands)
            case Quantified(bound, body, is_universal=is_all, z3_formula=z3_formula):
                instantiated = smt.Substitution(pairs)(z3_formula) if pairs else z3_formula
                existing = self._find_quantifier_guard(instantiated, is_all=is_all)
                if existing is not None:
                    return existing
                guard = fresh_bool("said")
                self._quantifier_guards[instantiated.get_id(), is_all] = (guard, instantiated)
                self._assert_polarities_exclusive(instantiated)
                if is_all:
                    self._add_universal(_Universal(guard, bound, body, pairs))
                else:
                    self._defer_existential(_Existential(guard, bound, body, pairs))
                return guard

    def _find_quantifier_guard(self, z3_formula: Term, *, is_all: bool) -> Formula | None:
        """Return the guard literal of a quantified formula in this polarity, if it has one."""
        entry = self._quantifier_guards.get((z3_formula.get_id(), is_all))
        return None if entry is None else entry[0]

    def _assert_polarities_exclusive(self, z3_formula: Term) -> None:
        """Assert that the guards of a formula and its negation are not both true."""
        both = [self._find_quantifier_guard(z3_formula, is_all=is_all) for is_all in (True, False)]
        if None not in both:
            self._assert_guarded(True, smt.disj_all(smt.neg(guard) for guard in both))

    def _register_term(self, term: Term) -> None:
        """Register a ground term: a cardinality, or a possibly new element."""
        if term.get_id() not in self._seen_terms:
            self._seen_terms[term.get_id()] = term
            if cardinality.is_cardinality(term):
                counted_set = cardinality.set_of_cardinality(self.cardinalities, term)
                self.counted_sets.append(counted_set)
                self.assert_formula(self.converter.convert(counted_set.definition), True)
            else:
                self._outside_terms[term.get_id()] = term


def _count_distinct(terms: Sequence[Term]) -> Term:
    """Encode the number of distinct values among `terms`."""
    others = (smt.disj_all(one == term for one in terms[:at]) for at, term in enumerate(terms))
    return z3.Sum([z3.If(smt.as_term(other), 0, 1) for other in others])


def make_model_finder(
    formulas: Sequence[Formula],
    hypotheses: Mapping[str, NnfFormula],
    cardinalities: Mapping[str, CardinalityDefinition],
    converter: NnfConverter,
    deadline: Deadline,
    attempt: int,
    kind: type[ModelFinder] = ModelFinder,
) -> ModelFinder:
    """Return a finder for a model of `formulas` and the lazily asserted `hypotheses`.

    Each `attempt` uses a different search order.
    """
    rotation = attempt % len(hypotheses) if hypotheses else 0
    items = [*hypotheses.items()]
    finder = kind(deadline, converter, attempt, cardinalities=cardinalities)
    # The order of the hypotheses steers the search.
    finder.lazy_hypotheses = dict((*items[rotation:], *items[:rotation]))
    finder.problem += hypotheses.values()
    for formula in map(converter.convert, formulas):
        finder.problem.append(formula)
        finder.assert_formula(formula, True)
    return finder


def ground_tuples(
    bound: Sequence[Term], terms: Mapping[str, Sequence[Term]]
) -> Iterator[tuple[Term, ...]]:
    """Return every tuple of `terms`, which are given by sort, for these variables."""
    return product(*(terms.get(str(variable.sort()), ()) for variable in bound))
