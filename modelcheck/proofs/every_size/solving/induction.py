"""Houdini-style 1-induction over sorts of unbounded size.

All invariants are assumed in the pre-state, and each must hold in the post-state.  One that does
not is dropped, and the queries that used it are solved again, until the rest is inductive.

A claim about quiet states is seldom preserved by a step for any simple reason, but follows from the
lemmas.  So an invariant may instead be derived, in one state, from invariants proved by steps.

This runs in rounds of growing effort.  A claim that needs more than the round allows is dropped
too, so every round ends with proofs that do not depend on the hard claims.  The next round takes up
the dropped claims again.  If a limit ends a round, only closed proofs count: those whose queries
are all discharged, from claims whose proofs are closed too.

While a lemma is missing, some query is satisfiable, and all effort on it is wasted.  So a query
that resists the first attempts is tried with small sorts (`bounded_sorts.py`), and a model ends it.
These searches have their own z3 context, so until one succeeds, they change nothing in the proof.

Without such a model, giving up on a step costs about 20 seconds.  `--time` allows further rounds.
"""

from __future__ import annotations

from collections.abc import Callable, Collection, Mapping, Sequence
from copy import copy
from dataclasses import dataclass, field, replace
from functools import cache, cached_property, partial
from itertools import takewhile
from math import inf
from operator import attrgetter
from typing import Final, NamedTuple, TypeAlias

from modelcheck.host.interrupts import current_latch
from modelcheck.ir.graph_search import depth_first
from modelcheck.limits import CancelledError, Deadline, stop_reason
from modelcheck.proofs.every_size.encoding.values import SymbolicInt
from modelcheck.proofs.every_size.encoding.verification_conditions import (
    DERIVATION,
    MANY_INVARIANTS,
    Query,
    VerificationConditions,
    symbol_names,
)
from modelcheck.proofs.every_size.solving import model_finding
from modelcheck.proofs.every_size.solving.bounded_sorts import (
    BoundedSearch,
    BoundedSorts,
    WindowedSorts,
)
from modelcheck.proofs.every_size.solving.case_splitting import split_cases
from modelcheck.proofs.every_size.solving.counting_solver import (
    Core,
    Normaliser,
    refute_at_witnesses,
)
from modelcheck.proofs.every_size.solving.counting_tactic import refute_by_counting
from modelcheck.proofs.every_size.solving.index_instantiation import IndexModelFinder
from modelcheck.proofs.every_size.solving.native_instantiation import (
    ATTEMPTS,
    DOMAIN,
    Hypotheses,
    NativeRefuter,
)
from modelcheck.proofs.one_size.induction.k_induction import EVALUATION
from modelcheck.proofs.smt.cancellation import (
    catch_cancellation,
    translate_z3_errors,
)
from modelcheck.proofs.smt.solver import SolverAnswer, Unknown, Unsat
from modelcheck.proofs.smt.terms import Formula, int_value_in, z3
from modelcheck.results.proof import Hints
from modelcheck.results.verdict import Reason
from modelcheck.source.diagnostic import InternalError
from modelcheck.source.frozen import frozen

_RESTART_SCHEDULE: Final = (30, 30, 40, 50, 60, 60, 90, 90, 200)
"""The iteration limit of each attempt; a search that diverges restarts in another order."""
_UNSPLIT_SCHEDULE: Final = (45, 45, 45, 45)
"""The restart schedule for a whole query, before it is split into cases."""
_BRIEF_SCHEDULE: Final = (20,)
"""The model finder's attempt before the counting tactic, which is slower on easy queries."""
_EFFORTS: Final = (1_000_000, 2_500_000)
"""By round, z3's resource units for one search with its restarts; a million take about 3 seconds.

Under a time limit, a last round has no bound but the restart schedules.
"""
_OUT_OF_EFFORT: Final = Unknown(Reason.UNKNOWN, "`--time` allows more effort")
_GAVE_UP: Final = Unknown(Reason.UNKNOWN, "")
_QUIET_SUFFIX: Final = "_when_quiet"
"""An invariant with such a name is derived before any step is tried, and no derivation cites it."""
_FEW_INVARIANTS: Final = 8
"""Up to this many, the model finder is fast, and its proofs cite fewer lemmas than z3's."""
_FEW_VARIABLES: Final = 5
"""The model finder instantiates a lemma on every tuple of elements."""
_CONSISTENCY_ITERATIONS: Final = 10
_MAX_CASES: Final = 16
"""With more cases than this, the formula is not split."""


class _SmallSearch(NamedTuple):
    """The bound on the sorts in a search for a counterexample, and its effort in all attempts."""

    max_size: int
    effort: int
    attempts: int = 1
    expansion: type[BoundedSorts] = BoundedSorts


_TINY: Final = _SmallSearch(1, 400_000, attempts=4)
"""For a query that resists one attempt.  At this size, z3 answers at once or diverges."""
_SMALL: Final = _SmallSearch(2, 400_000)
"""For a query that resists all `ATTEMPTS`.  Proofs that succeed pay for these two searches too."""
_WINDOWED: Final = _SmallSearch(2, _EFFORTS[1], expansion=WindowedSorts)
"""For a case that resists each selection of lemmas.  With few quantifiers, this takes a second."""
_LARGER: Final = _SmallSearch(4, _EFFORTS[0])
"""Before another round.  This size admits `N > 3 * F` with a fault."""


@frozen(slots=True)
class ProvedForAllSizes:
    """The claim holds at every size, by a proof that uses `lemmas` and `assumptions`.

    `hints` records what each query's proof used, by query name.
    """

    lemmas: frozenset[str]
    assumptions: frozenset[str]
    hints: Mapping[str, Hints]


@frozen(slots=True)
class NotInductive:
    """There is a counterexample to induction at these sort sizes; it may be unreachable."""

    sizes: Mapping[str, int]
    constants: Mapping[str, int] = field(default_factory=dict, compare=False)
    """Its values of the symbolic integer constants, including derived ones."""
    is_exact: bool = field(default=False, compare=False)
    """Whether it is known to satisfy the lemmas at all integers, and not only at those tried."""
    expansion: type[BoundedSorts] = field(default=BoundedSorts, compare=False)
    """The expansion with which to find it again, in order to show it."""


InductionResult: TypeAlias = ProvedForAllSizes | NotInductive | Unknown


@dataclass(eq=False)
class InductionProver:
    """Proves the claims of one spec by mutual induction."""

    conditions: VerificationConditions
    deadline: Deadline
    converter: model_finding.NnfConverter = field(default_factory=model_finding.NnfConverter)
    normaliser: Normaliser = field(default_factory=Normaliser)
    cores: dict[str, dict[Query, Core]] = field(default_factory=dict[str, "dict[Query, Core]"])
    """For each claim, the queries that are discharged."""
    reopened: dict[Query, Core] = field(default_factory=dict)
    """The cores that cite a failed claim.  They prove nothing, but save `retry` its searches."""
    attempt: int = 0
    """The attempt number of the last search, which the next one starts from."""
    failures: dict[str, NotInductive | Unknown] = field(default_factory=dict)
    is_quick: bool = False
    """Whether to give up on a query instead of splitting it into cases."""
    stops_if_undecided: bool = False
    """Whether to end the run at the first claim that is neither discharged nor has a model."""
    expects_proofs: bool = False
    """Whether the lemmas were written or chosen, and are not candidates of which many fail."""
    derived: set[str] = field(default_factory=set[str])
    """The invariants that have been derived at any time, which no derivation may cite."""
    effort: float = inf
    """The effort of one search in the current round."""
    stopped: Reason | None = None
    """The limit that ended the last round, if one did."""
    failed_queries: dict[str, Query] = field(default_factory=dict)
    """For each claim, the query at which its steps last failed."""
    given_up: Mapping[str, NotInductive | Unknown] = field(default_factory=dict)
    """The failures on which an earlier prover has spent all its rounds."""

    def continue_from(self, earlier: InductionProver) -> None:
        """Take over the work of a prover whose queries and hypotheses are all among these."""
        self.cores = {claim: {**cores} for claim, cores in earlier.cores.items()}
        self.failures, self.failed_queries = {**earlier.failures}, {**earlier.failed_queries}
        self.derived, self.attempt = {*earlier.derived}, earlier.attempt
        self.reopened = {**earlier.reopened}
        if earlier.stopped is None:
            self.given_up = earlier.failures

    def prove_all(
        self, wanted: Collection[str] = (), candidates: Sequence[str] = ()
    ) -> Mapping[str, InductionResult]:
        """Return the results of the `wanted` claims, or of all, and of those tried for their sake.

        At a limit or after Ctrl-C, every claim without a closed proof is `Unknown`.  The proofs
        of the other claims avoid the lemmas in `candidates`, above all the first ones.
        """
        conditions = self.conditions
        self.cores = {name: self.cores.get(name, {}) for name in conditions.queries}
        goals = [name for name in conditions.queries if name in wanted or not wanted]
        try:
            # Ctrl-C takes effect only in a query: during an update, cores may be circular.
            with (
                translate_z3_errors(self.deadline.is_out_of_memory),
                current_latch().critical_section(),
            ):
                self._prove_in_rounds(goals)
                if candidates and self._refuter is not None:
                    self._avoid(self._refuter, candidates)
        except (CancelledError, KeyboardInterrupt) as error:
            self.stopped = stop_reason(error)
            self._forget_provisional_failures()
        if conditions.unencoded is not None and EVALUATION in goals:
            self.failures.setdefault(EVALUATION, Unknown(Reason.UNKNOWN, conditions.unencoded))
        return {
            name: self.failures.get(name) or self._summarise_proof(name)
            for name in conditions.queries
            if name in goals or name in self.failures or self._is_closed(name)
        }

    def retry(self, name: str, excluded: Collection[str]) -> InductionProver:
        """Return a copy that has tried a claim from all others but `excluded`, proved or not."""
        other = copy(self)  # shares the cached encodings
        other.continue_from(self)
        other.failures = {claim: self.failures[claim] for claim in excluded}
        other.effort = _EFFORTS[0]
        for query in self._all_queries(name):
            if query in self.reopened and self.reopened[query].names.isdisjoint(excluded):
                other.cores[name].setdefault(query, self.reopened[query])
        if other._is_discharged(name):  # noqa: SLF001  # the same class
            return other
        if (failure := other._prove_claim(name)) is not None:  # noqa: SLF001  # the same class
            # This effort is fixed, so `--time` is no remedy.
            other.failures[name] = _GAVE_UP if failure == _OUT_OF_EFFORT else failure
        return other

    def has_failed_query(self, name: str) -> bool:
        """Return whether a claim failed at a query.  One refuted beforehand was never tried."""
        return name in self.failures and name in self.failed_queries

    def open_query(self, name: str) -> Query | None:
        """Return the query at which a claim last failed, unless a later round has proved it."""
        query = self.failed_queries.get(name)
        return None if query is None or query in self.cores[name] else query

    def fails_at_start(self, name: str) -> bool:
        """Return whether a claim is stuck at a query without a pre-state, which no lemma helps."""
        query = self.open_query(name)
        return query is not None and not query.has_pre_state

    def invariants_dropped_before(self, name: str) -> set[str]:
        """Return the invariants that were no longer assumed when the claim `name` failed."""
        dropped = [*self.failures]  # in the order in which they failed
        return self.conditions.invariants.keys() & dropped[: dropped.index(name)]

    def directly_cited_by(self, name: str) -> set[str]:
        """Return the hypotheses, other than the claim itself, that its discharged queries cite."""
        return {lemma for core in self.cores[name].values() for lemma in core.names} - {name}

    def needed_assumptions(self, claims: Collection[str]) -> Mapping[str, Collection[str]]:
        """Return the assumptions of proved claims, less those that a cheap search does without."""
        self.effort = _EFFORTS[0]
        with catch_cancellation(replace(self.deadline)):
            for assumption in self.conditions.assumptions:
                self._avoid_assumption(assumption, claims)
        return {name: self._used_by([name]) & self.conditions.assumptions.keys() for name in claims}

    def find_core(
        self, query: Query, lemmas: Sequence[str], is_thorough: bool
    ) -> frozenset[str] | None:
        """Return hypotheses that discharge `query`, if a short search finds some in `lemmas`."""
        names = (*self._assumptions, *((DOMAIN, *lemmas) if query.has_pre_state else ()))
        formulas = (*query.premise, query.failure)
        if self._refuter is not None and not is_thorough:
            given = (*self.conditions.sort_axioms, *self.conditions.assumptions.values(), *formulas)
            return self._refuter.unsat_core(given, names, ATTEMPTS[:2])
        hypotheses = {name: self._hypotheses[name] for name in names}
        result = self._search(query, formulas, hypotheses, _UNSPLIT_SCHEDULE[:2])
        return result.names if isinstance(result, Core) else None

    def check_assumptions(self) -> SolverAnswer:
        """Return whether some sizes satisfy all assumptions."""
        return self._make_finder((), self._assumptions, 0).solve(_RESTART_SCHEDULE[0])

    def check_consistency(self) -> tuple[str, ...]:
        """Check that the side axioms have a model; return the steps for which the search gave up.

        Raises: `InternalError` if they are contradictory, which proves every claim.
        """
        undecided: list[str] = []
        for step, definitions in self.conditions.definitions.items():
            axioms = self._make_finder((self.conditions.domain, *definitions), {}, 0)
            answer = axioms.solve(_CONSISTENCY_ITERATIONS)
            if isinstance(answer, Unsat):
                message = f"the side axioms of the encoding of `{step}` are contradictory"
                raise InternalError(message)
            if isinstance(answer, Unknown):
                undecided.append(step)
        return tuple(undecided)

    @cached_property
    def _assumptions(self) -> Mapping[str, model_finding.NnfFormula]:
        return {
            name: self.converter.convert(formula)
            for name, formula in self.conditions.assumptions.items()
        }

    @cached_property
    def _hypotheses(self) -> Mapping[str, model_finding.NnfFormula]:
        """The induction hypotheses, including invariants that later fail."""
        conditions, read = self.conditions, self.converter.convert
        invariants = {name: read(formula) for name, formula in conditions.lemmas.items()}
        return {DOMAIN: read(conditions.domain), **self._assumptions, **invariants}

    @cached_property
    def _quantifies_integers(self) -> bool:
        bound = (x for nnf in self._hypotheses.values() for x in model_finding.bound_variables(nnf))
        return any(map(z3.is_int, bound))

    @cached_property
    def _refuter(self) -> NativeRefuter | None:
        """What tries each query before the model finder, if that is slow or incomplete."""
        conditions = self.conditions
        is_better = len(conditions.invariants) > _FEW_INVARIANTS or self._quantifies_integers
        # The claims about an order of deliveries bind four variables, in many cases.
        fields = conditions.spec.normal.module.fields
        is_better |= any(field.name.endswith(".delivery_pairs") for field in fields)
        lemmas = (self._hypotheses[name] for name in conditions.lemmas)
        is_better |= any(len([*model_finding.bound_variables(x)]) > _FEW_VARIABLES for x in lemmas)
        if (conditions.cardinalities and not conditions.spec.signature.has_lists) or not is_better:
            return None
        # The assumptions are left out, since a core that is not minimal would call them needed.
        return NativeRefuter({DOMAIN: conditions.domain, **conditions.lemmas}, self.deadline)

    @property
    def _has_slow_failures(self) -> bool:
        """Whether a satisfiable query goes through many attempts, as it does among integers."""
        return self.expects_proofs and self._quantifies_integers and self._refuter is not None

    @property
    def _has_needed_window(self) -> bool:
        """Whether only `_WINDOWED` has found some counterexample, so that it may find more."""
        return any(
            isinstance(failure, NotInductive) and failure.expansion is WindowedSorts
            for failure in self.failures.values()
        )

    @cached_property
    def _bounded_search(self) -> Callable[..., BoundedSearch]:
        """The search for each size and expansion, which is made on first use."""
        return cache(partial(BoundedSearch, self.conditions, deadline=self.deadline))

    @cached_property
    def _symbols(self) -> Mapping[str, set[str]]:
        return {name: symbol_names(formula) for name, formula in self.conditions.invariants.items()}

    @cached_property
    def _claims(self) -> set[str]:
        """The names of the claims and assumptions, but not of the lemmas."""
        return {
            claim.name for claim in self.conditions.spec.normal.module.claims if not claim.lemma
        }

    @cached_property
    def _formula_of(self) -> Mapping[str, Formula]:
        """The hypotheses as they were encoded."""
        conditions = self.conditions
        return {DOMAIN: conditions.domain, **conditions.assumptions, **conditions.lemmas}

    @cached_property
    def _claim_of(self) -> Mapping[Query, str]:
        return {query: name for name, own in self.conditions.queries.items() for query in own}

    def _prove_in_rounds(self, goals: Sequence[str]) -> None:
        """Run Houdini with more and more effort, while that may prove another of the `goals`."""
        for effort in (*_EFFORTS, inf) if self.deadline.can_expire else _EFFORTS:
            self.effort = effort
            self._forget_provisional_failures()
            self._run_houdini(goals)
            if self.failures.keys().isdisjoint(goals):
                return

    def _forget_provisional_failures(self) -> None:
        """Forget the first failure for lack of effort, and all later ones, which it may explain."""
        own = ((name, why) for name, why in self.failures.items() if name not in self.given_up)
        final = takewhile(lambda failure: failure[1] != _OUT_OF_EFFORT, own)
        self.failures = {**self.given_up, **dict(final)}

    def _run_houdini(self, goals: Sequence[str]) -> None:
        """Try the `goals`, and the claims that their proofs cite, until each is closed or fails."""
        # A discharged query stays valid as long as every hypothesis in its unsat core does.  So a
        # failure reopens only the queries that cite it, where plain Houdini would repeat them all.
        # `failures` and `derived` only grow, which bounds the loop.  At the end no core cites a
        # failed claim.
        while pending := self._pending_claims(goals):
            for name in pending:
                if (failure := self._prove_claim(name)) is not None:
                    if self.stops_if_undecided and isinstance(failure, Unknown):
                        raise CancelledError(Reason.UNKNOWN)
                    self._drop(name, self._settle(name, failure))
                    if self._has_slow_failures:
                        break  # If the goals now fail too, the other lemmas are not needed.

    def _settle(self, name: str, failure: NotInductive | Unknown) -> NotInductive | Unknown:
        """Replace a failure for lack of effort by a counterexample, which saves the next round."""
        if failure != _OUT_OF_EFFORT or self.effort != _EFFORTS[0]:
            return failure
        query = self.failed_queries[name]
        formulas, names = self._formulas(query), self._citable(query)
        return self._small_counterexample(formulas, names, [_LARGER]) or failure

    def _pending_claims(self, goals: Sequence[str]) -> list[str]:
        """Return the needed claims with open queries; invariants, which others cite, go first."""
        alive = [name for name in goals if name not in self.failures]
        needed = {*alive, *self._used_by(alive)}
        pending = [name for name in self.cores if name in needed and not self._is_discharged(name)]
        if self.reopened and self._has_slow_failures:
            # A claim that has lost a lemma will probably fail, and then its other lemmas are moot.
            pending.sort(key=self._has_lost_lemma, reverse=True)
        return [name for name in pending if name in self.conditions.invariants] or pending[:1]

    def _has_lost_lemma(self, name: str) -> bool:
        return not self.reopened.keys().isdisjoint(self._all_queries(name))

    def _all_queries(self, name: str) -> Sequence[Query | None]:
        """Return the steps of a claim, and its derivation or `None`."""
        return (*self.conditions.queries[name], self.conditions.derivations.get(name))

    def _drop(self, name: str, failure: NotInductive | Unknown) -> None:
        """Record that a claim has failed, and reopen the queries that cite it."""
        self.failures[name] = failure
        for cores in self.cores.values():
            for query in [query for query, core in cores.items() if name in core.names]:
                self.reopened[query] = cores.pop(query)

    def _queries(self, name: str) -> Sequence[Query]:
        """Return the derivation of a claim if that is discharged, and else its steps."""
        derivation = self.conditions.derivations.get(name)
        if derivation is not None and derivation in self.cores[name]:
            return (derivation,)
        return self.conditions.queries[name]

    def _is_discharged(self, name: str) -> bool:
        """Return whether every query of a claim has a core, which may cite unproved claims."""
        queries = self._queries(name)
        return name not in self.failures and all(query in self.cores[name] for query in queries)

    def _is_closed(self, name: str) -> bool:
        """Return whether a claim is discharged, as is every claim that it rests on."""
        return all(map(self._is_discharged, {name, *self._used_by([name])} & self.cores.keys()))

    def _prove_claim(self, name: str) -> NotInductive | Unknown | None:
        """Discharge a claim by steps or by derivation; if both fail, return why."""
        if name not in self.conditions.derivations:
            return self._prove_steps(name)
        if name.endswith(_QUIET_SUFFIX):
            if (underived := self._derive(name)) is None:
                return None
            failure = self._prove_steps(name)
        else:
            if counterexample := self._likely_counterexample(name):
                return counterexample
            if self._prove_briefly(name) or self._derive_by_counting(name):
                return None
            if (failure := self._prove_steps(name)) is None:
                return None
            # What follows from inductive lemmas has no counterexample to induction.
            if isinstance(failure, NotInductive) and not self._may_be_spurious(name, failure):
                return failure
            if (underived := self._derive(name)) is None:
                return None
        return (
            underived if isinstance(failure, Unknown) and underived == _OUT_OF_EFFORT else failure
        )

    def _likely_counterexample(self, name: str) -> NotInductive | None:
        """Look for a small model of those open queries of a claim that probably have one.

        These have lost a lemma that their proof cited, or are about a step that has broken another
        claim.  Searching all hard steps instead would slow some successful proofs by a sixth.
        """
        failed_steps = {query.name for query in self.failed_queries.values()}
        searches = (_TINY, _WINDOWED, _SMALL) if self._has_needed_window else (_TINY, _SMALL)
        for query in self.conditions.queries[name]:
            is_open = not query.is_framed and query not in self.cores[name]
            is_suspect = query in self.reopened or query.name in failed_steps
            if is_suspect and is_open and self._has_slow_failures:
                formulas, hypotheses = self._formulas(query), self._citable(query)
                model = self._small_counterexample(formulas, hypotheses, searches)
                if model is not None:
                    self.failed_queries[name] = query
                    return model
        return None

    def _may_be_spurious(self, name: str, failure: NotInductive) -> bool:
        """Return whether a failed step's model may violate a lemma at an uninstantiated integer."""
        query, refuter = self.failed_queries[name], self._refuter
        if failure.is_exact or not (query.has_pre_state and self._quantifies_integers):
            return False
        return not (refuter and refuter.finds_model(self._formulas(query), self._citable(query)))

    def _prove_briefly(self, name: str) -> bool:
        """Discharge the easy steps of a claim.  At a hard one, try to derive it from the lemmas."""
        conditions, refuter, claims = self.conditions, self._refuter, self._claims
        if refuter is None or not self.expects_proofs or name not in claims:
            return False
        for query in conditions.queries[name]:
            if query.has_pre_state and not query.is_framed and query not in self.cores[name]:
                core = refuter.unsat_core(self._formulas(query), self._citable(query))
                if core is None:
                    break
                self.cores[name][query] = Core(core - {DOMAIN})
        else:
            return False
        formulas, hypotheses = self._formulas(query), self._citable(query)
        if self._small_counterexample(formulas, hypotheses, [_TINY]) or refuter.finds_model(
            formulas, hypotheses
        ):
            return False  # the step is not hard but fails, and its model explains why
        query = conditions.derivations[name]
        lemmas = self._citable(query, claims | self.derived)
        core = refuter.unsat_core_by_width(self._formulas(query), lemmas, is_brief=True)
        if core is not None:
            self._record_derivation(name, Core(core - {DOMAIN}))
        return core is not None

    def _derive_by_counting(self, name: str) -> bool:
        """Do as `_prove_briefly`, for a spec that counts: one state has fewer sets than a step."""
        conditions = self.conditions
        if not conditions.cardinalities or self._refuter is not None or name not in self._claims:
            return False
        for query in conditions.queries[name]:
            if not query.is_framed and query not in self.cores[name]:
                formulas = (*query.premise, query.failure)
                result = self._run_finder(query, formulas, self._citable(query), _BRIEF_SCHEDULE)
                if isinstance(result, NotInductive):
                    return False
                if isinstance(result, Unknown):
                    break
                self.cores[name][query] = result
        else:
            return False
        query = conditions.derivations[name]
        lemmas = self._citable(query, (self._claims & conditions.invariants.keys()) | self.derived)
        if (core := self._refute_by_counting(self._formulas(query), lemmas)) is not None:
            self._record_derivation(name, core)
        return core is not None

    def _formulas(self, query: Query) -> tuple[Formula, ...]:
        return (*self.conditions.sort_axioms, *query.premise, query.failure)

    def _citable(self, query: Query, excluded: Collection[str] = ()) -> Hypotheses:
        hypotheses = self._hypotheses if query.has_pre_state else self._assumptions
        excluded = {*excluded, *self.failures}
        return {name: nnf for name, nnf in hypotheses.items() if name not in excluded}

    def _derive(self, name: str) -> NotInductive | Unknown | None:
        """Try to discharge an invariant in one state, from others that are not derived."""
        derivations = self.conditions.derivations
        quiet = {other for other in derivations if other.endswith(_QUIET_SUFFIX)}
        query = derivations[name]
        core = self._solve(query, query.failure, _UNSPLIT_SCHEDULE, {name, *quiet, *self.derived})
        if not isinstance(core, Core):
            return core
        self._record_derivation(name, core)
        return None

    def _record_derivation(self, name: str, core: Core) -> None:
        derivations = self.conditions.derivations
        self.derived.add(name)
        self.cores[name] = {derivations[name]: core}
        for other, derivation in derivations.items():  # they may have relied on its steps
            if derivation in self.cores[other] and name in self.cores[other][derivation].names:
                del self.cores[other][derivation]

    def _prove_steps(self, name: str) -> NotInductive | Unknown | None:
        """Discharge the remaining queries of a claim, up to the first that fails."""
        cores = self.cores[name]
        # No lemma helps a query without a pre-state, so its failure is the one to report.
        for query in sorted(self.conditions.queries[name], key=attrgetter("has_pre_state")):
            if query in cores:
                continue
            if query.is_framed:
                # The step cannot change the claim, which is therefore its own only hypothesis.
                cores[query] = Core(frozenset({name}))
                continue
            if (known := self._quick_core(query)) is not None:
                cores[query] = known
                continue
            result = self._solve_error(query) if name == EVALUATION else self._solve_claim(query)
            if not isinstance(result, Core):
                self.failed_queries[name] = query
                return result
            cores[query] = result
        return None

    def _quick_core(self, query: Query) -> Core | None:
        """Return the core of a query that another claim shares, or that z3 refutes at once."""
        for cores in self.cores.values():
            if query in cores:
                return cores[query]
        if query.is_local:
            conditions = self.conditions
            hypotheses = {**conditions.assumptions, **conditions.lemmas}
            refuter = NativeRefuter(hypotheses, self.deadline)
            given = (*conditions.sort_axioms, conditions.domain, *query.premise, query.failure)
            for names in ((), [name for name in hypotheses if name not in self.failures]):
                if (core := refuter.unsat_core(given, names)) is not None:
                    return Core(core)
        return None

    def _solve_error(self, query: Query) -> Core | NotInductive | Unknown:
        raiser = query.raiser
        if raiser is None or raiser not in self.cores or raiser in self.failures:
            return self._solve(query, query.failure, _RESTART_SCHEDULE)
        if not self._is_discharged(raiser):  # nobody has asked for it, and it may be hard
            result = self._solve(query, query.failure, _RESTART_SCHEDULE)
            if isinstance(result, Core):
                return result
        return Core(frozenset({raiser}))  # a claim that is proved does not raise

    def _solve_claim(self, query: Query) -> Core | NotInductive | Unknown:
        """Solve a query directly, falling back to case splitting."""
        unsplit = self._solve(query, query.failure, _UNSPLIT_SCHEDULE)
        if self.is_quick or not isinstance(unsplit, Unknown):
            return unsplit
        union = Core(frozenset())
        for case in split_cases(query.failure, _MAX_CASES):
            result = self._solve(query, case, _RESTART_SCHEDULE)
            if isinstance(result, Unknown) and unsplit == _OUT_OF_EFFORT:
                return unsplit
            if not isinstance(result, Core):
                return result
            union = Core(union.names | result.names, union.axioms | result.axioms)
        return union

    def _solve(
        self,
        query: Query,
        failure: Formula,
        schedule: Sequence[int],
        excluded: Collection[str] = (),
    ) -> Core | NotInductive | Unknown:
        """Search for a model of `failure`, restarting after each limit in `schedule`."""
        hypotheses = self._citable(query, excluded)
        formulas = (*query.premise, failure)
        if query.has_pre_state and len(self.conditions.invariants) > MANY_INVARIANTS:
            # Each iteration asserts one hypothesis, so irrelevant ones would use up the schedule.
            symbols = symbol_names(*formulas)
            unrelated = {name for name, own in self._symbols.items() if own.isdisjoint(symbols)}
            related = {name: nnf for name, nnf in hypotheses.items() if name not in unrelated}
            result = self._search(query, formulas, related, schedule)
            # A proof from fewer hypotheses is still a proof, but a model of them may violate one
            # that was left out.
            if isinstance(result, Core) or len(related) == len(hypotheses):
                return result
        return self._search(query, formulas, hypotheses, schedule)

    def _search(
        self,
        query: Query,
        formulas: Sequence[Formula],
        hypotheses: Mapping[str, model_finding.NnfFormula],
        schedule: Sequence[int],
    ) -> Core | NotInductive | Unknown:
        """Decide a query by z3's own instantiation, the counting tactic or the model finder."""
        given = (*self.conditions.sort_axioms, *formulas)
        if (result := self._search_natively(query, given, hypotheses)) is not None:
            return result
        if self.conditions.cardinalities:
            result = self._run_finder(query, formulas, hypotheses, _BRIEF_SCHEDULE)
            if not isinstance(result, Unknown):
                return result
            if (core := self._refute_by_counting(given, hypotheses)) is not None:
                return core
        result = self._run_finder(query, formulas, hypotheses, schedule)
        if isinstance(result, Unknown):
            return self._small_counterexample(given, hypotheses) or result
        return result

    def _search_natively(
        self, query: Query, given: Sequence[Formula], hypotheses: Hypotheses
    ) -> Core | NotInductive | None:
        if self._refuter is None:
            return None
        is_slow = self._has_slow_failures
        find_model = partial(self._small_counterexample, given, hypotheses)
        find_tiny_model = cache(partial(find_model, [_TINY] if is_slow else []))
        core = self._refuter.unsat_core(given, hypotheses, ATTEMPTS, find_tiny_model)
        if core is None and self.expects_proofs:
            if is_slow and (counterexample := find_tiny_model() or find_model([_SMALL])):
                return counterexample
            if query.name == DERIVATION:
                encoded = {name: self._formula_of[name] for name in hypotheses}
                if found := refute_at_witnesses(given, encoded, self.normaliser, self.deadline):
                    return Core(found.names - {DOMAIN})
                core = self._refuter.unsat_core_by_width(given, hypotheses)
            if core is None and is_slow:
                *premises, failure = given
                claim = self._claim_of.get(query, "")
                find_in_window = cache(partial(find_model, [_WINDOWED]))
                core = self._refuter.unsat_core_by_cases(
                    premises, failure, hypotheses, claim, find_in_window
                )
                if core is None:
                    return find_in_window()
        return None if core is None else Core(core - {DOMAIN})

    def _small_counterexample(
        self,
        given: Sequence[Formula],
        hypotheses: Collection[str],
        searches: Sequence[_SmallSearch] = (_TINY, _SMALL),
    ) -> NotInductive | None:
        """Return a model of `given` and all these hypotheses, if a short search finds one."""
        if not self.expects_proofs:
            return None
        formulas = [*given, *(self._formula_of[name] for name in hypotheses)]
        for max_size, effort, attempts, expansion in searches:
            search = self._bounded_search(max_size, expansion=expansion)
            sizes = search.find_sizes(formulas, effort, attempts)
            if sizes is not None:
                return NotInductive(sizes, is_exact=True, expansion=expansion)
        return None

    def _run_finder(
        self,
        query: Query,
        formulas: Sequence[Formula],
        hypotheses: Hypotheses,
        schedule: Sequence[int],
    ) -> Core | NotInductive | Unknown:
        is_one_state = query.name == DERIVATION
        # The plain finder soon ends with a model that integers may refute, which a derivation
        # cannot afford: nothing but a proof is of use there.
        by_index = is_one_state and self._quantifies_integers
        if is_one_state and query in self._claim_of:  # at rest, guards are false for all integers
            bound = (model_finding.bound_variables(self.converter.convert(x)) for x in formulas)
            by_index |= any(z3.is_int(variable) for variables in bound for variable in variables)
        finder = self._make_finder(formulas, hypotheses, self.attempt, by_index=by_index)
        max_effort = finder.total_effort + self.effort
        answer = finder.solve(schedule[0], self.effort)
        for limit in schedule[1:]:
            if not isinstance(answer, Unknown):
                break
            self.deadline.check_cancelled()
            self.attempt += 1
            if (effort := max_effort - finder.total_effort) <= 0:
                return _OUT_OF_EFFORT
            finder = self._make_finder(formulas, hypotheses, self.attempt, by_index=by_index)
            answer = finder.solve(limit, effort)
        if isinstance(answer, Unsat):
            return Core(finder.core_hypotheses - {DOMAIN}, frozenset(finder.axioms))
        if isinstance(answer, Unknown):
            self.deadline.check_cancelled()
            return _OUT_OF_EFFORT if finder.total_effort >= max_effort else answer
        sorts = [
            name for name in finder.elements if name in self.conditions.spec.signature.open_sorts
        ]
        constants = {
            name: int_value_in(answer.model, value.value)
            for name, value in self.conditions.spec.constants.items()
            if isinstance(value, SymbolicInt) and not isinstance(value.value, int)
        }
        return NotInductive({x: finder.sort_size(x, answer.model) for x in sorts}, constants)

    def _refute_by_counting(self, given: Sequence[Formula], names: Collection[str]) -> Core | None:
        hypotheses = {name: self._formula_of[name] for name in names}
        counted = self.conditions.cardinalities
        core = refute_by_counting(given, hypotheses, counted, self.normaliser, self.deadline)
        return None if core is None else Core(core.names - {DOMAIN}, core.axioms)

    def _make_finder(
        self,
        formulas: Sequence[Formula],
        hypotheses: Mapping[str, model_finding.NnfFormula],
        attempt: int,
        *,
        by_index: bool = False,
    ) -> model_finding.ModelFinder:
        conditions = self.conditions
        formulas = (*conditions.sort_axioms, *formulas)
        counted, has_lists = conditions.cardinalities, conditions.spec.signature.has_lists
        # With cardinalities, `_refuter` cannot be relied on to instantiate the integers.
        has_indexes = by_index or has_lists or (counted and self._quantifies_integers)
        kind = IndexModelFinder if has_indexes else model_finding.ModelFinder
        return model_finding.make_model_finder(
            formulas, hypotheses, counted, self.converter, self.deadline, attempt, kind
        )

    def _avoid(self, refuter: NativeRefuter, candidates: Sequence[str]) -> None:
        """Take each candidate out of the cores, if the other lemmas in use can replace it."""
        claims = [x for x in self.cores if x not in candidates and self._is_closed(x)]
        for candidate in candidates:
            used = {*claims, *self._used_by(claims), DOMAIN} - {candidate}
            others = [name for name in self._hypotheses if name in used]
            cores = [self.cores[name] for name in others if name in self.cores]
            cores += [self.cores[name] for name in claims if name not in others]
            stale = [
                (own, query) for own in cores for query in own if candidate in own[query].names
            ]
            for own, query in stale:
                assumed = others if query.has_pre_state else ()
                if query.name == DERIVATION:
                    assumed = [name for name in others if name not in self.derived]
                if (core := refuter.unsat_core(self._formulas(query), assumed)) is None:
                    break
                # The new core is a proof by itself, so it may stay if a later query fails.
                own[query] = Core(core - {DOMAIN})

    def _avoid_assumption(self, assumption: str, claims: Collection[str]) -> None:
        """Take an assumption out of the cores, which are not minimal, where that is possible."""
        dependent: set[str] = set()  # the claims and lemmas that have a query which needs it
        for claim in claims:
            support = {claim, *self._used_by([claim])}
            for name in (name for name in self.cores if name in support):
                if dependent.isdisjoint(support) and not self._prove_without(assumption, name):
                    dependent.add(name)

    def _prove_without(self, assumption: str, name: str) -> bool:
        """Solve again the queries of a claim that cite `assumption`, up to the first that fails."""
        # Only what the proof rests on already may be cited, so it stays closed.
        excluded = self._hypotheses.keys() - self._used_by([name]) - {DOMAIN} | {assumption}
        for query, core in self.cores[name].items():
            if assumption in core.names:
                uncitable = excluded | self.derived if query.name == DERIVATION else excluded
                result = self._solve(query, query.failure, _UNSPLIT_SCHEDULE, uncitable)
                if not isinstance(result, Core):
                    return False
                self.cores[name][query] = result
        return True

    def _used_by(self, claims: Sequence[str]) -> set[str]:
        """Return the lemmas and assumptions that the proofs of the claims use, transitively."""

        def direct(name: str) -> set[str]:
            return {used for core in self.cores.get(name, {}).values() for used in core.names}

        return {*depth_first((used for name in claims for used in direct(name)), direct)}

    def _summarise_proof(self, name: str) -> ProvedForAllSizes | Unknown:
        """Collect the lemmas and assumptions that a proof uses, transitively, if it is closed."""
        if not self._is_closed(name):
            return Unknown(self.stopped or Reason.UNKNOWN, "")
        conditions = self.conditions
        used = self._used_by([name])
        hints: dict[str, Hints] = {}
        for query in self._queries(name):
            core = self.cores[name][query]  # no proof is reported with a query left out
            lemmas = tuple(lemma for lemma in conditions.lemmas if lemma in core.names)
            hints[query.name] = Hints(lemmas, tuple(sorted(core.axioms)))
        assumed = {*conditions.assumptions}
        return ProvedForAllSizes(
            frozenset(used - assumed - {name}), frozenset(used & assumed), hints
        )
