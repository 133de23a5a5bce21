"""Search for lemmas that hold for sorts of every size, by each method in turn.

For the claims about safety, `search_lemmas` tries these, each only while a claim is open:

1. Briefly, the templates of `lists/`, if the spec has a list.  They take seconds if they suffice.
2. The search for clauses (`clause_search/`), which is the general method and gets most of the time.
   It takes the claims about quiet states after the others.
3. The templates for lists again, if their first try was cut short.
4. IC3, as a short last resort.

`search_with_liveness` then infers the lemmas of temporal claims, by IC3 alone.

`_SizeSearch` runs IC3.  As in IC3PO, it infers lemmas at a small size, against samples of the
neighbouring sizes, and tries them for all sizes.

For example, it starts with two nodes, and samples one to four.  A lemma that says "at most two
nodes have voted" is inductive with two, but a sample with three refutes it.  The second round has
three nodes, and its lemmas go to a trial.  If that has a counterexample to induction with five
nodes, that size is sampled too.  If these samples refute a lemma, the next round replaces it.  If
they refute none, a lemma is missing, and the next round has one more node.

The search ends when every claim is proved or abandoned, when no sort can grow, or after five
rounds.  `trials.best` never gets worse, so it can be stopped at any time.

A lemma of `_SizeSearch` is a clause of at most six predicates:

    membership, keys of partial dicts, comparisons      seq[m] < next[p][q]
    the tests and limits of guards, claims and `@init`  len(faulty) <= F
    sizes of sets, and the spec's integer literals      len(seen[p]) < 2
    `any` over a relation, or records by <= 3 elements  any(m.key == k for m in moving)
    `any`, or a guard's quorum, over one or two tests   any(k in asked[p] and db[k] == v for k ...)
"""

from __future__ import annotations

from collections.abc import Callable, Collection, Iterator, Mapping
from contextlib import suppress
from dataclasses import replace
from functools import partial
from itertools import islice
from typing import Final, TypeAlias

from modelcheck.limits import CancelledError, Deadline
from modelcheck.proofs import budgets
from modelcheck.proofs.every_size.parameters.model_sizes import ModelSizes
from modelcheck.proofs.every_size.parameters.symbolic_parameters import sorts_among
from modelcheck.proofs.find.clause_search.clause_lemmas import try_clause_lemmas
from modelcheck.proofs.find.ic3.instances import Instance
from modelcheck.proofs.find.ic3.liveness_goals import LivenessGoals
from modelcheck.proofs.find.ic3.predicate_templates import unencodable_note
from modelcheck.proofs.find.ic3.uniform_search import Cube, UniformSearch
from modelcheck.proofs.find.lemma_trials import LemmaTrials, Trial
from modelcheck.proofs.find.lists.search import has_lists, try_list_lemmas
from modelcheck.proofs.find.search_errors import untrusted_search
from modelcheck.proofs.find.state_sampling import sample_instance, stopped_search_note
from modelcheck.proofs.one_size.induction.k_induction import (
    EVALUATION,
    Refuted,
)
from modelcheck.proofs.one_size.values.algebra import EncodingError
from modelcheck.proofs.prove.explicit.counterexamples import (
    find_counterexamples,
    format_sizes,
    try_instantiate_spec,
)
from modelcheck.proofs.prove.parameterized_proofs import ParameterizedProver
from modelcheck.proofs.prove.preparation.added_lemmas import add_inferred_lemmas
from modelcheck.proofs.smt.cancellation import time_share, translate_z3_errors
from modelcheck.proofs.smt.integers import TooWideError
from modelcheck.proofs.smt.solver import Unknown
from modelcheck.results.proof import (
    InferredLemma,
    LivenessHints,
)
from modelcheck.results.verdict import Reason, Violated
from modelcheck.runner.spec_loading import PreparedSpec

_Sizes: TypeAlias = Mapping[str, int]

_FIRST_SIZE: Final = 2
_NEIGHBOURS: Final = (1, 2, -1)
"""The differences from the first size at which the spec is sampled too."""
_MAX_ROUNDS: Final = 4
"""The number of rounds after the first."""
_MAX_FAILURES_SAMPLED: Final = 4
_MAX_SAMPLED_SIZE: Final = 8
_SHARED_TIME_FRACTION: Final = 0.6
_CLAUSES_TIME_FRACTION: Final = 0.9
"""Like the others, a share of the time that is left when its stage starts."""
_FIRST_LISTS_TIME_FRACTION: Final = 0.3
_SECOND_LISTS_TIME_FRACTION: Final = 0.5
_LAST_RESORT_TIME_FRACTION: Final = 0.2
_ROUNDS_TIME_FRACTION: Final = 0.85
"""The rest is for a trial of the lemmas so far."""


def search_lemmas(trials: LemmaTrials, refuted: dict[str, Refuted]) -> None:
    """Submit candidates to `trials` until no claim is open, or there are none left.

    A claim that turns out to be violated at some size is added to `refuted`.  Only the search for
    clauses sets `trials.is_out_of_time`: the others seldom succeed with more time.
    Raises: `CancelledError` for a limit other than time; `KeyboardInterrupt`.
    """
    first = time_share(trials.deadline, _FIRST_LISTS_TIME_FRACTION)
    first = first.with_processor_budget(budgets.LIST_LEMMAS_S)
    _search_lists(trials, first)
    are_lists_unfinished = first.has_expired
    # The claims about quiet states are the hardest, and must not use up the time of the others.
    early = tuple(_without_quiet_claims(trials.best.open_claims))
    if early != trials.best.open_claims and {*early} - {EVALUATION}:
        with trials.restricted_to(early) as own:
            _search_clauses(own)
            own.is_out_of_time &= bool(own.best.open_claims)
        with trials.restricted_to(tuple(x for x in trials.claims if x not in early)) as own:
            _search_clauses(own)
    else:
        _search_clauses(trials)
    if are_lists_unfinished:
        second = time_share(trials.deadline, _SECOND_LISTS_TIME_FRACTION)
        _search_lists(trials, _last_resort(second))
    if not trials.best.open_claims:
        return
    # What is proved so far is settled.  A quick trial may fail to prove it again.
    with trials.restricted_to(trials.claims) as own:
        own.deadline = _last_resort(trials.deadline)
        try:
            with translate_z3_errors(own.deadline.is_out_of_memory):
                _search_by_ic3(own, refuted)
        except CancelledError as error:
            if error.reason is not Reason.TIME:
                raise


def _without_quiet_claims(claims: Collection[str]) -> list[str]:
    return [name for name in claims if not name.endswith("_when_quiet")]


def _search_clauses(trials: LemmaTrials) -> None:
    if trials.best.open_claims:
        with untrusted_search("clauses", trials.deadline):
            try_clause_lemmas(trials, time_share(trials.deadline, _CLAUSES_TIME_FRACTION))


def _last_resort(deadline: Deadline) -> Deadline:
    """Limit a search to `budgets.LAST_RESORT_S`, or to a share of `--time` if that is more."""
    remaining_s = 0 if deadline.expires_at is None else deadline.remaining_s
    extra_s = max(0, _LAST_RESORT_TIME_FRACTION * remaining_s - budgets.LAST_RESORT_S)
    return deadline.with_processor_budget(budgets.LAST_RESORT_S, extra_s=extra_s)


def _search_lists(trials: LemmaTrials, deadline: Deadline) -> None:
    if trials.best.open_claims and has_lists(trials.spec):
        with untrusted_search("lemmas about lists", deadline):
            try_list_lemmas(trials, deadline)


def _search_by_ic3(
    trials: LemmaTrials, refuted: dict[str, Refuted], liveness: LivenessGoals | None = None
) -> None:
    earlier_note = trials.note
    with untrusted_search("lemmas by IC3", trials.deadline):
        try:
            _SizeSearch(trials, refuted, liveness).search()
        except (EncodingError, TooWideError) as error:
            trials.note = stopped_search_note(error, trials.spec)
        finally:
            # The note of the search for clauses comes with a rewrite.
            trials.note = earlier_note or trials.note


def search_with_liveness(
    trials: LemmaTrials, plain: ParameterizedProver, refuted: dict[str, Refuted]
) -> None:
    """Search for the lemmas of safety, and then for those of the temporal claims of `plain`.

    The claims about quiet states come last: they are hard to prove by steps, and the lemmas of
    liveness often imply them.  So does a search for safety that its share of the time has ended.
    """
    safety = [name for name in trials.claims if name not in plain.temporal_names]
    early = _without_quiet_claims(safety)
    is_finished = _search_in_share(trials, early, partial(search_lemmas, refuted=refuted))
    trials.report("trying the temporal claims")
    trials.deadline.check_cancelled()
    trials.best = trials.best.extended_by(Trial((), (), plain.prove().results))
    search_temporal = partial(_search_temporal, plain=plain, refuted=refuted)
    is_temporal_finished = _search_in_share(trials, plain.temporal_names, search_temporal)
    with trials.restricted_to(tuple(safety)) as own:
        own.is_out_of_time = False
        if own.best.open_claims and trials.best.inductive:
            own.try_lemmas((), is_quick=True)
        if {*own.best.open_claims}.difference(early if is_finished else ()):
            search_lemmas(own, refuted)
    trials.is_out_of_time |= not is_temporal_finished


def _search_in_share(
    trials: LemmaTrials, claims: Collection[str], search: Callable[[LemmaTrials], None]
) -> bool:
    """Search for the open `claims`, leaving time for any others; return whether it was enough."""
    wanted = tuple(name for name in trials.best.open_claims if name in claims)
    if not wanted:
        return True
    is_shared = wanted != trials.best.open_claims
    with trials.restricted_to(wanted) as own:
        own.is_out_of_time = False
        if is_shared:
            own.deadline = time_share(trials.deadline, _SHARED_TIME_FRACTION)
        try:
            with translate_z3_errors(own.deadline.is_out_of_memory):
                search(own)
        except CancelledError as error:
            if error.reason is not Reason.TIME or not is_shared:
                raise
            return False
        if not own.best.open_claims:
            own.note, own.is_out_of_time = trials.note, False  # There is no failure to explain.
    return not own.is_out_of_time


def _search_temporal(
    trials: LemmaTrials, plain: ParameterizedProver, refuted: dict[str, Refuted]
) -> None:
    # The ranking of `plain` may rest on claims that turned out not to be inductive.
    ranking = plain.queries.find_ranking(plain.proved_names())
    steps = [str(step.action) for step in plain.queries.rule.system.transitions]
    if cycling := tuple(step for step in steps if step not in ranking.ranking):
        with untrusted_search("lemmas for a ranking", trials.deadline):
            ranking = _rank_with_lemmas(trials, plain, cycling)
        if not {*steps} <= {*ranking.ranking}:
            trials.best = Trial(trials.claims, (), plain.prove().results)  # no lemma is of any use
            return
    trials.ranking = ranking
    _search_by_ic3(
        trials, refuted, LivenessGoals(trials.claims, plain.queries.extended.fair_actions)
    )


def _rank_with_lemmas(
    trials: LemmaTrials, plain: ParameterizedProver, cycling: tuple[str, ...]
) -> LivenessHints:
    """Prove lemmas under which the `cycling` actions are monotone, and seek a ranking again."""
    trials.report("inferring lemmas for a ranking")
    goals = LivenessGoals(trials.claims, cycling_actions=cycling)
    instance = sample_instance(trials.spec.program, trials.deadline, liveness=goals)
    search = UniformSearch([instance])
    with suppress(EncodingError, TooWideError):
        search.strengthen(instance, ())
    trial = trials.try_lemmas(search.print_lemmas(), is_quick=True)
    spec = add_inferred_lemmas(trials.spec, trial.inductive)
    prover = replace(plain, spec=spec, deadline=trials.deadline, is_trial=True)
    return prover.queries.find_ranking([*filter(trial.is_proved, trial.results)])


class _SizeSearch:
    """The rounds of inference, on the spec with the lemmas that are already proved.

    *Sizes* give a value to each sort and integer of `--for-all`.  Models and their samples are
    cached by `format_sizes`.
    """

    def __init__(
        self, trials: LemmaTrials, refuted: dict[str, Refuted], liveness: LivenessGoals | None
    ) -> None:
        self._trials, self._refuted, self._liveness = trials, refuted, liveness
        self._known = trials.best.inductive
        self._spec = add_inferred_lemmas(trials.spec, self._known)
        # The known lemmas have not been tried with the ranking.
        self._tried: set[frozenset[str]] = set() if liveness else {frozenset()}
        self._tried_quickly: set[frozenset[str]] = set()
        self._deadline = time_share(trials.deadline, _ROUNDS_TIME_FRACTION)
        module = trials.spec.loaded.module
        # In the order of declaration, so that the order in `--for-all` does not matter.
        model = ModelSizes(trials.spec)
        names = tuple(x for x in (*model.values, *model.computed_sorts) if x in trials.for_all)
        self._sorts = {name: x.size for name, x in sorts_among(module, names).items()}
        # The first constant of a computed size follows that size.
        varied = ([x for x in own if x in names] for own in model.computed_sorts.values())
        dependent = {own[0] for own in varied if own}
        self._integers = {
            name: model.values[name] for name in names if name not in {*self._sorts, *dependent}
        }
        self._specs: dict[str, PreparedSpec | None] = {}
        self._instances: dict[str, Instance] = {}
        self._abandoned: set[str] = set()
        """The claims that a sample violates, or that stayed open at one size."""
        self._variations: list[_Sizes] = []
        """Sizes with other values of the integers, at which each round searches too."""

    @property
    def _claims(self) -> list[str]:
        """The claims that are still worth a search, or that need the lemmas to stay proved."""
        claims = (*self._trials.claims, EVALUATION) if self._liveness else self._trials.claims
        return [name for name in claims if name not in self._abandoned]

    @property
    def _is_finished(self) -> bool:
        return self._abandoned >= {*self._trials.best.open_claims}

    def search(self) -> None:
        """Run the rounds.  The lemmas are left in `trials`, and violations in `refuted`."""
        trials, declared = self._trials, {**self._sorts, **self._integers}
        sizes = self._nearest(declared, dict.fromkeys(self._sorts, _FIRST_SIZE))
        self._variations += self._corners(sizes)
        for other in (sizes, *self._neighbours(sizes), *self._variations):
            if not self._is_finished and self._load(other):
                self._sample(other)
        if self._is_finished or not self._load(sizes):
            return
        search = UniformSearch([*self._instances.values()])
        failures: Mapping[str, _Sizes] = {}
        # Lemmas that are inductive at one size can fail for all sizes in two ways.  A lemma may be
        # false at a larger size: samples of the size of its counterexample may show that, and
        # retract it.  Or the lemmas are true but too weak, and only a larger instance has the
        # counterexamples to induction that lead to the missing ones.
        for number in range(_MAX_ROUNDS + 1):
            self._add_samples(search, sizes)
            if self._is_finished:
                return
            trials.report(f"inferring lemmas with {format_sizes(sizes)}")
            try:
                self._strengthen(search, sizes)
            except CancelledError as error:
                if error.reason not in {Reason.TIME, Reason.UNKNOWN}:
                    raise
                # The lemmas so far may suffice, and the rounds leave time to try them.
                self._try(search.print_lemmas())
                if error.reason is Reason.TIME:
                    raise
                return
            # Lemmas from the first size are often too weak, and a round is cheaper than a trial.
            is_last = self._is_finished or number == _MAX_ROUNDS or self._grow(sizes, {}) == sizes
            if number > 0 or is_last or self._variations:
                failures = self._try(search.print_lemmas(), is_quick=not is_last)
            if self._is_finished:
                return
            variation_count = len(self._variations)
            self._sample_failures(search, sizes, failures)
            # If no lemma was false, and there is no new variation to search, some are missing.
            are_lemmas_kept = search.candidates.keys() >= {*search.lemmas}
            if are_lemmas_kept and variation_count == len(self._variations):
                sizes, smaller = self._grow(sizes, failures), sizes
                if sizes == smaller:
                    return

    def _sample_failures(
        self, search: UniformSearch, sizes: _Sizes, failures: Mapping[str, _Sizes]
    ) -> None:
        """Add samples near the sizes of counterexamples to induction, and any new variations."""
        for failure in [*failures.values()][:_MAX_FAILURES_SAMPLED]:
            wanted = {name: failure[name] for name in sizes if name in failure}
            if max(wanted.values(), default=0) <= _MAX_SAMPLED_SIZE:
                other = self._nearest(sizes, wanted)
                self._add_samples(search, other)
                has_other_integers = any(other[name] != sizes[name] for name in self._integers)
                if has_other_integers and other not in self._variations:
                    self._variations.append(other)

    def _strengthen(self, search: UniformSearch, sizes: _Sizes) -> None:
        """Find lemmas that are inductive at `sizes` and at all variations."""
        instances = [*dict.fromkeys(map(self._sample, (sizes, *self._variations)))]
        kept, stable_runs = list[Cube](), 0
        # Go round the instances until all of them, one after another, end with the same lemmas.
        for instance in instances * _MAX_ROUNDS:
            self._abandoned |= search.strengthen(instance, self._claims, kept)
            self._trials.note = unencodable_note(search.unencodable)
            stable_runs = stable_runs + 1 if {*kept} == {*search.lemmas} else 1
            kept = search.lemmas
            if stable_runs == len(instances) or self._is_finished:
                return

    def _corners(self, sizes: _Sizes) -> Iterator[_Sizes]:
        """Yield for each integer the least sizes at which only it is positive.

        Such an integer often limits a kind of fault, whose actions are disabled while it is 0.
        """
        lowest = self._nearest(sizes, dict.fromkeys(self._integers, 0))
        for name in self._integers:
            if not lowest[name] and not sizes[name]:
                counts = range(_FIRST_SIZE, _MAX_SAMPLED_SIZE)
                grown = ({**lowest, name: 1, sort: n} for n in counts for sort in self._sorts)
                yield from islice(filter(self._load, grown), 1)

    def _add_samples(self, search: UniformSearch, sizes: _Sizes) -> None:
        if (instance := self._sample(sizes)) not in search.tables:
            search.add_samples(instance)

    def _grow(self, sizes: _Sizes, failures: Mapping[str, _Sizes]) -> _Sizes:
        """Add an element to the sorts that are larger in a counterexample, or else to all."""
        larger = [x for x in self._sorts if any(y.get(x, 0) > sizes[x] for y in failures.values())]
        return self._nearest(sizes, {name: sizes[name] + 1 for name in larger or self._sorts})

    def _try(
        self, lemmas: tuple[InferredLemma, ...], *, is_quick: bool = False
    ) -> Mapping[str, _Sizes]:
        """Try new lemmas for all sizes; return the sizes of the counterexamples to induction."""
        if (conditions := frozenset(lemma.condition for lemma in lemmas)) in self._tried:
            return {}
        # The prover can diverge on a poor lemma, so it gets its full effort only for lemmas that
        # another round has left as they were.
        is_quick = is_quick and conditions not in self._tried_quickly
        trial = self._trials.try_lemmas((*self._known, *lemmas), is_quick=is_quick)
        gave_up = is_quick and any(isinstance(result, Unknown) for result in trial.results.values())
        if gave_up:
            self._tried_quickly.add(conditions)
        else:
            self._tried.add(conditions)
        return trial.counterexample_sizes

    def _load(self, sizes: _Sizes) -> PreparedSpec | None:
        """Return the model with these sizes; `None` if the spec or an assumption rejects them."""
        if (key := format_sizes(sizes)) not in self._specs:
            self._trials.deadline.check_cancelled()
            self._specs[key] = try_instantiate_spec(self._spec, sizes)
        return self._specs[key]

    def _nearest(self, sizes: _Sizes, wanted: _Sizes) -> _Sizes:
        """Return `sizes` with as many of the `wanted` ones as the assumptions allow."""
        # All changes at once, then each alone.  An integer may have to move by one to allow them.
        for changes in (wanted, *({name: size} for name, size in wanted.items())):
            exact = {**sizes, **changes}
            nearby = ({**exact, x: exact[x] + step} for step in (1, -1) for x in self._integers)
            sizes = next(filter(self._load, (exact, *nearby)), sizes)
        return sizes

    def _neighbours(self, sizes: _Sizes) -> Iterator[_Sizes]:
        """Yield the sizes around `sizes` to sample.  Some may not load."""
        for step in _NEIGHBOURS:
            yield self._nearest(sizes, {name: sizes[name] + step for name in self._sorts})
        for name in self._sorts:  # or else lemmas may rely on two sorts having the same size
            yield self._nearest(sizes, {name: sizes[name] + 1})
        for name in self._integers:
            yield from ({**sizes, name: sizes[name] + step} for step in (1, -1))

    def _sample(self, sizes: _Sizes) -> Instance:
        """Sample a size that loads, and look for a trace to each claim that a sample violates."""
        key, spec, deadline = format_sizes(sizes), self._load(sizes), self._deadline
        if spec is not None and key not in self._instances:
            self._trials.report(f"sampling states with {key}")
            self._instances[key] = sample_instance(spec.program, deadline, liveness=self._liveness)
            violated = [x for x in self._claims if x in self._instances[key].violated_claims]
            self._abandoned.update(violated)
            found = find_counterexamples(spec, violated, deadline).violations if violated else {}
            for name, result in found.items():
                if isinstance(result.verdict, Violated):
                    self._refuted[name] = Refuted(result.verdict.trace, sizes)
        return self._instances[key]
