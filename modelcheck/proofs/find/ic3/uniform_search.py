"""IC3-style lemma inference at one size at a time, generalising as far as all samples allow.

The solver works on one small `Instance` of the spec, where every formula is quantifier-free.  A
lemma is a `Cube` over variables, which means the same at every size.  `mc prove --find` builds a
`UniformSearch` from some instances, calls `strengthen` for each size that it wants to try, and then
proves what `print_lemmas` returns.  A *round* is one attempt at one size with fixed predicates:

    1. Assume all hypotheses: the spec's invariants, and the candidate lemmas so far.
    2. Take a needed hypothesis that has no proof yet.  At first only the claims are needed.
    3. If every step preserves it, the unsat core is its *support*, which is now needed too.
    4. Otherwise there is a counterexample to induction.  Assume the negation of a short cube that
       contains its pre-state and no sample of any size (see `cubes`).
    5. If there is no such cube, the pre-state may be reachable, so give up the hypothesis.  If that
       is a candidate, the post-state becomes a sample and retracts the candidates that it violates.

A support only names hypotheses that are still assumed.  So once every needed hypothesis has a
support, they are inductive together at this size, within the bounds that `instances` takes from the
samples.  A round also ends after `_MAX_COUNTEREXAMPLES`, or after too many wrong guesses.  While a
claim is unproved, `strengthen` takes more samples or adds the next *tier* of predicates, and starts
another round.  It resamples a size at most once, and there are few tiers.

Take a lock, with the claim that at most one client is in `holding`.  The solver finds the step
`take(c2)` from `holding = {c1}, granted = {c2}`.  No sample has a holder and a grant together, so
`not (c in holding and d in granted)` is assumed.  The claim now has a proof whose core cites that
lemma, which makes the lemma needed.  Its own counterexamples lead to further lemmas, such as
`not (free and c in holding)`.

If the proof is for one size and every field has bounds (`Instance.is_finite`), the lemmas need not
generalise, and the search aims at few of them.  It prefers a cube that is already inductive, and
prunes the lemmas at the end.  Its last tier names each value of each integer, and has no limit on
the number or length of lemmas.

Sources: A. Goel and K. Sakallah, "On symmetry and quantification" (IC3PO), NFM 2021; P. Garg
et al., "ICE: a robust framework for learning invariants", CAV 2014.
"""

from __future__ import annotations

from collections.abc import Callable, Iterable, Mapping, Sequence
from dataclasses import replace
from functools import cached_property
from itertools import product
from typing import Final, TypeAlias

from modelcheck.ir import expr as ex
from modelcheck.ir import types as ty
from modelcheck.ir.graph_search import depth_first
from modelcheck.ir.module import Claim
from modelcheck.ir.stmt import Function, Parameter
from modelcheck.proofs.find.ic3 import existentials, vocabulary
from modelcheck.proofs.find.ic3.cubes import SHORT_CLAUSE, Cube, CubeFinder, close_integers
from modelcheck.proofs.find.ic3.instances import Instance
from modelcheck.proofs.find.ic3.lemma_printer import Lemma, lemma_as_claim, print_lemmas
from modelcheck.proofs.find.ic3.lifting import CounterexampleToInduction
from modelcheck.proofs.find.ic3.predicate_templates import Template, find_unencodable
from modelcheck.proofs.find.ic3.samples import Samples
from modelcheck.proofs.find.ic3.separation import ANY_VALUE, AtomKey, OpenAtom, SampleTable
from modelcheck.proofs.one_size.encoding.transition_system import EncodedClaim
from modelcheck.proofs.one_size.induction import k_induction
from modelcheck.proofs.one_size.induction.k_induction import EVALUATION, Goal
from modelcheck.proofs.one_size.values.algebra import EncodingError
from modelcheck.proofs.smt.integers import TooWideError
from modelcheck.proofs.smt.solver import Sat, Unsat, unwrap_or_cancel
from modelcheck.proofs.smt.terms import (
    Formula,
    Term,
    conj,
    conj_all,
    disj,
    disj_all,
    fresh_bool,
    is_true_in,
    neg,
)
from modelcheck.results.proof import InferredLemma

_MAX_COUNTEREXAMPLES: Final = 250
_FEW_RETRACTIONS: Final = 4
"""After this many wrong guesses in a round, its size is sampled again; a fixed size, after one."""
_MANY_RETRACTIONS: Final = 10
"""After this many despite those samples, the first two tiers of predicates are extended."""
_MAX_INSTANCES: Final = 700
"""A predicate with more ground atoms at some size is left out of the rounds at that size."""
_FALSE: Final = ex.Literal(value=False, type=ty.BOOL)


_Hypothesis: TypeAlias = Cube | str
"""A candidate lemma, or the name of a claim or lemma of the spec."""


class UniformSearch:
    """The state that outlives a round: the predicates, the samples and the candidate lemmas.

    Each size has a `SampleTable`.  All tables list the same predicates in the same order, so a
    cube, which refers to predicates by index, can be evaluated in any of them.
    """

    def __init__(self, instances: Sequence[Instance]) -> None:
        """Use the predicates that all `instances` have; lemmas are printed for the first."""
        self.first = first = instances[0]
        self._partial = {shape for instance in instances for shape in instance.partial_dicts()}
        self._tiers: list[Callable[[Instance], Mapping[str, Template]]] = [
            lambda instance: (
                existentials.before_insertions(instance.plain) | instance.claimed | instance.bounds
            ),
            lambda instance: instance.projections,
            lambda instance: instance.rich,
            self._instantiate_joins,
        ]
        """The sources of predicates.  Each is added only when those before it have failed."""
        if first.is_fixed:
            self._tiers = [lambda instance: instance.plain, lambda instance: instance.rich]
        if first.is_finite:
            self._tiers[0] = lambda instance: instance.simple
        if first.is_finite or first.is_complete:
            self._tiers.append(lambda instance: instance.numeric)
        self._resampled: set[Instance] = set()
        self._added: list[dict[str, Template]] = []
        """The predicates that each tier in use has added."""
        self.tables: dict[Instance, SampleTable] = {}
        self.candidates: dict[Cube, Lemma] = {}
        """The lemmas that are not retracted, oldest first."""
        self.causes: dict[str, Lemma] = {}
        """Every lemma so far, by the name of its goal."""
        self.lemmas: list[Cube] = []
        """Those that the claims needed at the last size."""
        self.needed_by: dict[str, list[_Hypothesis]] = {}
        """For each claim of the last round, the hypotheses that its proof needed."""
        self.obstacle: Cube | None = None
        """A lemma that is true in all reachable states, but that no others make inductive."""
        self.unencodable: list[Template] = []
        """The predicates that some size could not encode, and that its rounds do without."""
        for instance in instances:
            self.add_samples(instance)
        self._add_tier()

    def _add_tier(self) -> None:
        """Append the next predicates, so that the cubes found so far keep their indexes."""
        tier = self._tiers[len(self._added)]
        # The spec's literals come last, and cost a round only if they give new predicates.
        if tier == self._instantiate_joins and self.first.literals.keys() - self.first.rich.keys():
            self._tiers.append(lambda instance: instance.literals)
        mined = {instance: tier(instance) for instance in self.tables}
        added = {
            key: template
            for key, template in mined[self.first].items()
            if not any(key in earlier for earlier in self._added)
            and all(key in other for other in mined.values())
            and not vocabulary.is_redundant(self._guard(template).condition)
        }
        self._added.append(added)
        for instance, table in self.tables.items():
            table.templates.extend(self._guard(mined[instance][key]) for key in added)

    def _guard(self, template: Template) -> Template:
        """Return the predicate with a test of the key before each lookup that could raise."""
        return replace(
            template, condition=vocabulary.guard_lookups(template.condition, self._partial)
        )

    def _instantiate_joins(self, instance: Instance) -> Mapping[str, Template]:
        templates, quorums = self.tables[instance].templates, instance.quorums
        return vocabulary.by_text(
            template for join in self._joins for template in join.instantiate(templates, quorums)
        )

    @cached_property
    def _joins(self) -> list[existentials.Join]:
        return existentials.choose_joins([*self.tables.values()], self.first.quorums)

    def add_samples(self, instance: Instance) -> None:
        """Let later lemmas hold in the samples of `instance` too."""
        table = self.tables[instance] = SampleTable(instance.samples, [], instance.domains)
        for tier, shared in zip(self._tiers, self._added, strict=False):
            mined = tier(instance)
            for key, template in shared.items():
                # A predicate that this size lacks is false there, and keeps its index.
                own = mined.get(key) or replace(template, condition=_FALSE)
                table.templates.append(self._guard(own))
        self.candidates = {
            cube: cause for cube, cause in self.candidates.items() if not cube.occurs_in(table)
        }

    def strengthen(
        self, instance: Instance, claims: Sequence[str], kept: Sequence[Cube] = ()
    ) -> set[str]:
        """Find lemmas that make `claims` inductive at one size; return those that remain open.

        The lemmas `kept`, which other sizes need, are made inductive too, or else retracted.
        Requires: the samples of `instance` were added.
        Raises: as `Instance.encode` does for the spec alone; `KeyboardInterrupt`.
        """
        while True:
            resample = None if instance in self._resampled else instance.resample
            unused_tiers = len(self._tiers) - len(self._added)
            # Wrong guesses suggest too few samples or a missing predicate, so a round stops early
            # while there is a remedy.  A few wrong guesses never bring in the joins.
            if resample:
                max_retractions = 1 if instance.is_fixed else _FEW_RETRACTIONS
            elif unused_tiers > 1 and not instance.is_fixed:
                max_retractions = _MANY_RETRACTIONS
            elif unused_tiers > 0 and instance.is_finite:
                max_retractions = 1 if instance.is_complete else _MANY_RETRACTIONS
            else:
                max_retractions = _MAX_COUNTEREXAMPLES
            round_ = _Round(
                self, instance, self.tables[instance].templates, max_retractions, claims
            )
            if not (unproved := round_.run(claims, kept)):
                return unproved
            if resample and round_.retractions_left == 0:
                self._resampled.add(instance)
                self.add_samples(resample())
            elif unused_tiers > 0:
                self._add_tier()
            else:
                if round_.dead_end:  # all these lemmas are true, and the user can go on from them
                    self.obstacle, earlier = round_.dead_end
                    self.candidates = earlier | self.candidates
                    self.lemmas += earlier
                return unproved
            # A long clause is most likely a poor substitute for a predicate that was missing.
            proved = {used for x in claims if x not in unproved for used in self.needed_by[x]}
            for cube in self.candidates.keys() - proved:
                if len(cube.literals) > SHORT_CLAUSE and not instance.is_fixed:
                    del self.candidates[cube]

    @property
    def is_last_resort(self) -> bool:
        """Whether a finite model has no tier left, so that lemmas may be many and long."""
        return self.first.is_finite and len(self._added) == len(self._tiers)

    def is_plain(self, cube: Cube) -> bool:
        """Return whether a cube has none of the predicates that are tried only after a failure."""
        return all(atom.template < len(self._added[0]) for atom, _ in cube.literals)

    def print_lemmas(self) -> tuple[InferredLemma, ...]:
        """Return the source of the lemmas that the claims needed at the last size."""
        return tuple(self.print_cubes().values())

    def print_cubes(self, reserved: Iterable[str] = ()) -> dict[Cube, InferredLemma]:
        """Return these lemmas by their cubes, and avoid the names `reserved`."""
        templates = [*map(_with_history_call, self.tables[self.first].templates)]
        cubes = [cube for cube in self.candidates if cube in self.lemmas]
        lemmas: list[Lemma] = []
        for cube in cubes:
            # A lemma's docstring names what it protects.  If that is a lemma that is not printed,
            # follow the causes back to one that is, or to a claim.
            printed = {earlier.key for earlier in lemmas}
            lemma = cause = self.candidates[cube]
            while cause.claim in self.causes and cause.claim not in printed:
                cause = self.causes[cause.claim]
            lemmas.append(self._with_clause(replace(cause, key=lemma.key), cube, templates))
        sources = print_lemmas(lemmas, templates, self.first.module, reserved)
        return dict(zip(cubes, sources, strict=True))

    def as_claim(self, cube: Cube, name: str) -> Claim:
        """Return the IR of the lemma that excludes `cube`."""
        templates = [*self.tables[self.first].templates]
        clause = self._with_clause(self.candidates[cube], cube, templates)
        return lemma_as_claim(name, clause, templates)

    def _with_clause(self, lemma: Lemma, cube: Cube, templates: list[Template]) -> Lemma:
        """Convert a cube; one with integer variables gets a template of its own in `templates`."""
        types = [self.first.types[kind] for kind in cube.kinds]
        literals = cube.literals
        if "int" in cube.kinds and not self.first.is_finite:
            # An integer variable has no range that suits every size.  So the whole cube becomes one
            # predicate, which draws its integers from the collections of the state.
            others = [at for at, kind in enumerate(cube.kinds) if kind != "int"]
            parameters = tuple(Parameter(f"#{at}", types[at]) for at in others)
            templates.append(Template(close_integers(cube, templates) or _FALSE, parameters))
            types = [parameter.type for parameter in parameters]
            literals = ((OpenAtom(len(templates) - 1, (*range(len(types)),)), True),)
        return replace(lemma, variables=(*types,), literals=literals)  # pyrefly: ignore


def _with_history_call(template: Template) -> Template:
    """Return a test of a history's delivery order as a call of its public method."""
    if (order := vocabulary.order_arguments(template)) is None:
        return template
    method = Function(f"{order[0]}.delivered_before", (), (), ty.BOOL)
    return replace(template, condition=ex.Call(method, order[1], old=False, type=ty.BOOL))


class _Round:
    """The search at one size with fixed predicates; see the steps at the top of this file."""

    def __init__(
        self,
        search: UniformSearch,
        instance: Instance,
        templates: Sequence[Template],
        max_retractions: int,
        claims: Sequence[str],
    ) -> None:
        self.retractions_left = max_retractions
        """The number of cubes that may still be given up."""
        self.dead_end: tuple[Cube, dict[Cube, Lemma]] | None = None
        """The first true lemma that no predicates could support, and the candidates at the time."""
        self._search, self._instance, self._templates = search, instance, templates
        context, encoded, temporal = self._encode()
        self._formulas: dict[AtomKey, Formula] = {}
        """The formula of each ground atom.  It is false where the predicate would raise."""
        numbers = [
            number
            for number, template in enumerate(templates)
            if template.instance_count <= _MAX_INSTANCES and template not in search.unencodable
        ]
        for number, claim in zip(numbers, encoded, strict=True):
            indexes = product(*(range(len(self._domain(x))) for x in templates[number].parameters))
            for values, ground in zip(indexes, claim.instances, strict=True):
                self._formulas[(number, *values)] = conj(ground.holds, neg(ground.raises))
        system = context.system
        totality = [Goal(*invariant) for invariant in system.totality_invariants]
        self._context = replace(context, invariants=k_induction.houdini(context, totality)[0])
        self._at = at = context.unrolling.at_frame
        self._known = at(conj(system.domain, *self._context.state_invariants), 0)
        # There is a solver for each kind of query: about one state, about a step from frame 0 to
        # frame 1, and about an initial state.
        self._states, self._steps = context.make_solver(), context.make_solver()
        self._initial = context.make_solver()
        self._initial.add(at(conj(system.domain, system.init), 0))
        self._states.add(self._known)
        self._steps.add(self._known, at(system.step, 0), at(system.domain, 1))
        self._goals: dict[_Hypothesis, Goal] = {}
        self._activators: dict[_Hypothesis, Term] = {}
        """The activation literal of each hypothesis that is assumed."""
        self._supports: dict[_Hypothesis, list[_Hypothesis]] = {}
        """For each hypothesis that has a proof, the hypotheses that this proof assumes."""
        self._queries: dict[
            _Hypothesis, Callable[[list[_Hypothesis]], list[_Hypothesis] | Sat]
        ] = {}
        """For `_prune`: each repeats a proof from other hypotheses, and returns its support."""
        # A claim that a sample violates must not be assumed, and a known invariant needs no proof.
        decided = {*instance.violated_claims, *self._context.known_names}
        declared = {EVALUATION, *(claim.name for claim in instance.module.claims)} - decided
        if instance.is_fixed:  # its final proof assumes no claim that is not selected
            declared &= {*claims, *instance.module.lemma_names()}
        if temporal:
            # Such a claim restates the goal of states, and is far harder to prove by steps.
            declared = {name for name in declared if not name.endswith("_when_quiet")}
        for goal in k_induction.proof_goals(system):
            if goal.name in declared:
                self._assume(goal.name, goal)
        self._resting = {goal.name: goal for goal in temporal if not goal.over_steps}
        """For each temporal claim, its goal of states.  That of steps is in `_goals`."""
        self._goals |= {goal.name: goal for goal in temporal if goal.over_steps}
        self._optional: dict[str, Goal] = {}
        """Goals that may help a ranking.  To give them up is no failure."""
        if instance.liveness and instance.liveness.cycling_actions:
            for number, claim in zip(numbers, encoded, strict=True):
                if existentials.is_relation(templates[number]):
                    for goal in instance.liveness.monotonicity(system, claim):
                        self._optional[f"measure {len(self._optional)}"] = goal
        self._goals.update(self._optional.items())
        for cube in search.candidates:
            self._assume(cube, self._to_goal(cube))

    def _encode(self) -> tuple[k_induction.ProofContext, Sequence[EncodedClaim], Sequence[Goal]]:
        """Encode the model with the predicates that are small enough and have an encoding."""
        search, instance, templates = self._search, self._instance, self._templates
        small = [template for template in templates if template.instance_count <= _MAX_INSTANCES]
        usable = [template for template in small if template not in search.unencodable]
        try:
            return instance.encode(usable)
        except (EncodingError, TooWideError):
            search.unencodable += find_unencodable(usable, instance.encode)
            usable = [template for template in usable if template not in search.unencodable]
            return instance.encode(usable)

    def _domain(self, parameter: Parameter) -> Sequence[object]:
        return self._instance.domains[vocabulary.variable_kind(parameter.type)]

    def _assume(self, name: _Hypothesis, goal: Goal) -> None:
        """Add a hypothesis.  One about steps or about evaluation is only a goal, never assumed."""
        self._goals[name] = goal
        if name != EVALUATION and not goal.over_steps:
            # A hypothesis may be retracted, and an assertion cannot.  So each is guarded by a
            # literal, which also identifies it in unsat cores.
            activation = self._activators[name] = fresh_bool("the lemma")
            for solver in (self._states, self._steps):
                solver.add(disj(neg(activation), self._at(goal.formula, 0)))

    def _retract(self, name: _Hypothesis) -> None:
        del self._goals[name]
        self._activators.pop(name, None)
        if isinstance(name, Cube):
            del self._search.candidates[name]
        # A proof that used the hypothesis is void, which makes its goal pending again.
        supports = self._supports.items()
        self._supports = {x: used for x, used in supports if x != name and name not in used}

    def _to_goal(self, cube: Cube) -> Goal:
        """Encode that no values of this size satisfy the cube."""
        literals, kinds = cube.miniscoped()
        domains = (range(len(self._instance.domains[kind])) for kind in kinds.values())
        bindings = (
            {ANY_VALUE: ANY_VALUE, **dict(zip(kinds, values, strict=True))}
            for values in product(*domains)
        )
        formula = conj_all(
            neg(conj_all(self._literal(atom.key(values), sign) for atom, sign in literals))
            for values in bindings
        )
        return Goal(f"lemma {cube}", formula)

    def _literal(self, key: AtomKey, polarity: bool) -> Formula:
        if ANY_VALUE in key:
            cases = self._search.tables[self._instance].cases(key)
            return disj_all(self._literal(case, polarity) for case in cases)
        self._instance.deadline.check_cancelled()
        # A literal whose predicate this round left out is false, so its cube excludes nothing.
        formula = self._formulas.get(key, not polarity)
        return formula if polarity else neg(formula)

    def _needed(self, claims: Iterable[_Hypothesis]) -> list[_Hypothesis]:
        """Return the claims that are not given up, and what their proofs have used so far."""
        roots: list[_Hypothesis] = [name for name in claims if name in self._goals]
        return [*depth_first(roots, lambda name: self._supports.get(name, ()))]

    def run(self, claims: Sequence[str], kept: Sequence[Cube]) -> set[str]:
        """Return the claims that were given up, or all of them if a limit ended the round."""
        budget, roots = _MAX_COUNTEREXAMPLES, [*claims, *kept, *self._optional]
        try:
            # `_supports` has the unsat core of each hypothesis that is relatively inductive.  Only
            # what the claims reach through these cores needs a proof, so a poor guess that no core
            # cites costs no further query.  When nothing is pending, that set is closed under
            # support, and therefore inductive.
            while pending := [name for name in self._needed(roots) if name not in self._supports]:
                if self._instance.is_finite:
                    pending.sort(key=[*self._goals].index)  # the claims first, then by age
                # Only counterexamples count against the budget.
                is_limited = self.dead_end or not self._search.is_last_resort
                if not self._prove(pending[0]) and is_limited:
                    budget -= 1
                if budget == 0 or self.retractions_left == 0:
                    return {*claims}
            if self._instance.is_finite:
                self._prune(roots)
            return {*claims} - self._goals.keys()
        finally:
            # This also runs after a timeout, when the caller still tries the lemmas so far.
            self._search.needed_by = {name: self._needed([name]) for name in claims}
            found = self._needed(roots)
            is_proved = self._supports.keys() >= {*claims, *found}
            if not is_proved:  # the simple candidates give the user something to start from
                found += filter(self._search.is_plain, self._search.candidates)
            self._search.lemmas = [used for used in dict.fromkeys(found) if isinstance(used, Cube)]

    def _prune(self, roots: Sequence[_Hypothesis]) -> None:
        """Take each lemma out of the supports if the others suffice: later ones often imply it."""
        cubes = [name for name in self._needed(roots) if isinstance(name, Cube)]
        for cube in sorted(cubes, key=lambda cube: -len(cube.literals)):
            others = [name for name in self._needed(roots) if name != cube]
            assumed = [name for name in others if name in self._activators]
            for name in [x for x in self._goals if x in others and cube in self._supports[x]]:
                if isinstance(core := self._queries[name](assumed), Sat):
                    cti = CounterexampleToInduction(self._goals[name], core.model)
                    self._record_cause(cube, cti)
                    break
                self._supports[name] = core
        # The report lists the lemmas of each claim, and z3's cores are not minimal.
        for name in roots:
            if name not in self._supports:
                continue
            for dropped in reversed(self._supports[name]):
                if isinstance(dropped, Cube) and dropped in self._supports[name]:
                    fewer = [other for other in self._supports[name] if other != dropped]
                    if not isinstance(core := self._queries[name](fewer), Sat):
                        self._supports[name] = core

    def _prove(self, name: _Hypothesis) -> bool:
        """Return whether a hypothesis is inductive relative to the others, and record its support.

        If it is not, either block the counterexample or give up the hypothesis.
        """
        goals = [self._goals[name]]
        if name in self._resting:
            goals.append(self._resting[name])  # pyright: ignore[reportArgumentType]
        support: list[_Hypothesis] = []
        for goal in goals:
            if (core := self._find_support(name, goal)) is None:
                return False
            support += core
        self._supports[name] = support
        return True

    def _find_support(self, name: _Hypothesis, goal: Goal) -> list[_Hypothesis] | None:
        is_assumed = name in self._activators
        is_resting = name in self._resting and not goal.over_steps
        solver = self._states if name == EVALUATION or is_resting else self._steps
        # An invariant is refuted in the post-state.  The other goals are stated from frame 0.
        frame = 1 if is_assumed else 0
        query = fresh_bool("question")
        solver.add(disj(neg(query), self._at(neg(goal.formula), frame)))

        def solve(names: Sequence[_Hypothesis]) -> list[_Hypothesis] | Sat:
            literals = [self._activators[member] for member in names]
            answer = unwrap_or_cancel(solver.unsat_core(query, literals))
            return answer if isinstance(answer, Sat) else [names[at] for at in answer]

        core = solve([*self._activators])
        if isinstance(core, Sat):
            self._block(name, CounterexampleToInduction(goal, core.model, is_resting))
            return None
        # The step is proved, but the samples need not contain every initial state.
        if is_assumed and isinstance(
            start := self._initial.check(self._at(neg(goal.formula), 0)), Sat
        ):
            self._give_up(name, start.model, frame=0)
            return None
        if self._instance.is_finite:
            self._queries[name] = solve  # for `_prune`, which runs once at the end
            return core
        # What other proofs already use is free.  Each other member of the core would need a proof
        # of its own, so try to do without it, newest first.
        taken = [*self._needed(self._supports), name]
        for dropped in reversed([member for member in core if member not in taken]):
            if dropped in core:
                others = [x for x in self._activators if x != dropped and (x in core or x in taken)]
                if not isinstance(fewer := solve(others), Sat):
                    core = fewer
        solver.add(neg(query))
        return core

    def _block(self, name: _Hypothesis, cti: CounterexampleToInduction) -> None:
        """Assume a lemma that excludes the pre-state, or else give up the hypothesis `name`."""
        cubes = self._cube_finder.separate(cti, any_length=self._search.is_last_resort)
        if not cubes:
            # No clause was found that tells the pre-state from the samples, so treat it as
            # reachable.  Then its successor is too: an implication, in the terms of ICE learning.
            self._give_up(name, cti.model, frame=1)
            return
        # A cube that is already inductive needs no lemmas of its own.
        cube = next(filter(self._is_inductive, cubes), cubes[0]) if len(cubes) > 1 else cubes[0]
        self._assume(cube, goal := self._to_goal(cube))
        self._record_cause(cube, cti)
        if self._instance.is_finite:
            self._cube_finder.lifter.assume(goal.formula)

    def _record_cause(self, cube: Cube, cti: CounterexampleToInduction) -> None:
        goal, action = self._goals[cube], cti.violating_action(self._context.unrolling)
        self._search.candidates[cube] = lemma = Lemma(goal.name, cti.goal.name, action)
        self._search.causes.setdefault(goal.name, lemma)  # the first cause cannot form a cycle

    def _is_inductive(self, cube: Cube) -> bool:
        formula = self._to_goal(cube).formula
        step = self._at(formula, 0), self._at(neg(formula), 1)
        return isinstance(self._steps.check(conj(*self._activators.values(), *step)), Unsat)

    def _give_up(self, name: _Hypothesis, model: Term, frame: int) -> None:
        """Retract a hypothesis; for a cube, the state that satisfies it becomes a sample."""
        if isinstance(name, str):
            self._retract(name)
            return
        self.retractions_left -= 1
        if self._instance.is_complete and self._search.is_last_resort and not self.dead_end:
            self.dead_end = name, {**self._search.candidates}
        state = self._context.unrolling.decode_state(model, frame)
        table = self._search.tables[self._instance]
        extra = SampleTable(Samples(self._instance.module, [state]), table.templates, table.domains)
        # The state may be unreachable, so only this round's separator learns it.
        self._cube_finder.separator.tables.append(extra)
        for cube in [*self._search.candidates]:
            if not is_true_in(model, self._at(self._goals[cube].formula, frame)):
                self._retract(cube)

    @cached_property
    def _cube_finder(self) -> CubeFinder:
        finder = CubeFinder(self._context, self._instance, self._formulas, self._search.tables)
        if self._instance.is_finite:
            for name in self._activators:
                finder.lifter.assume(self._goals[name].formula)
        return finder
