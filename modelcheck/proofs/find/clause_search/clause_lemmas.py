"""Run the search for a proof, and react if its lemmas do not prove the claims.

The search sees a few small sizes, and its lemmas then go to a trial for every size.

- If the trial has a counterexample to induction, the search goes on at the size of that.
- If the prover gives up on a lemma, the search finds another proof of it, and then one without it.
- If claims stay open, the search starts again with the next strategy, and keeps what is proved.

All sorts are symbolic in the search, even those that `--for-all` does not name.  Those keep their
declared size.  That gives one short lemma about a `value: Value`, instead of one for each value.

A lemma has at most five tests, and three variables of each sort.  A test is a membership, a key, a
comparison, or a count that a guard makes.  The conclusion may also be "some node has both of these"
or "a quorum has both, or is faulty", with any threshold of the guards.  The search needs a size of
at most seven elements that the assumptions allow, and counters that start between -1 and 3.
"""

from __future__ import annotations

from collections.abc import Callable, Collection, Generator, Sequence
from contextlib import contextmanager, suppress
from dataclasses import dataclass, replace
from functools import partial
from typing import Final, NamedTuple

from modelcheck.ir.types import SortType
from modelcheck.limits import CancelledError, Deadline
from modelcheck.proofs import budgets
from modelcheck.proofs.every_size.parameters.model_sizes import ModelSizes
from modelcheck.proofs.every_size.parameters.symbolic_parameters import sorts_among
from modelcheck.proofs.every_size.solving.bounded_sorts import BoundedSorts
from modelcheck.proofs.find.clause_search.circuit import TooLargeError
from modelcheck.proofs.find.clause_search.houdini import Goal, Houdini
from modelcheck.proofs.find.clause_search.instances import Instance
from modelcheck.proofs.find.clause_search.obstacles import UnsuitedSpecError
from modelcheck.proofs.find.clause_search.problem import Problem, needs_lemmas
from modelcheck.proofs.find.clause_search.search import ClauseSearch
from modelcheck.proofs.find.clause_search.separation import Order
from modelcheck.proofs.find.clause_search.sizes import Scope
from modelcheck.proofs.find.lemma_trials import LemmaTrials, Trial
from modelcheck.proofs.one_size.values.algebra import EncodingError
from modelcheck.proofs.prove.explanation.query_traces import QueryTracer
from modelcheck.proofs.prove.explicit.counterexamples import model_parameters
from modelcheck.proofs.prove.parameterized_proofs import ParameterizedProver
from modelcheck.proofs.prove.preparation.added_lemmas import add_inferred_lemmas, reserved_names
from modelcheck.proofs.prove.preparation.parameterized_encoding import EncodingChoices
from modelcheck.proofs.smt.cancellation import time_share
from modelcheck.results.proof import CounterexampleToInduction, InferredLemma, LoopForm
from modelcheck.results.verdict import Reason
from modelcheck.runner.spec_loading import PreparedSpec
from modelcheck.source.diagnostic import ConfigError, SpecError


class _Strategy(NamedTuple):
    is_relative: bool
    """Whether integers are compared with each other, rather than with numerals."""
    order: Order


_STRATEGIES: Final = (
    _Strategy(is_relative=True, order=Order.DIRECT_FIRST),
    _Strategy(is_relative=False, order=Order.CHEAPEST_FIRST),
    _Strategy(is_relative=True, order=Order.WITNESSES_LAST),
)
"""Another seed alone is a poor retry: it mostly gives lemmas that fail in the same way."""
_TRIALS_PER_STRATEGY: Final = 4
_ENOUGH_TRIALS: Final = 7
"""After so many, no further strategy starts."""
_FEW_LEMMAS: Final = 12
"""A trial of fewer has the budget of this many."""
_SEARCH_TIME_FRACTION: Final = 0.75
"""The rest is for a trial of the lemmas so far."""
_UNEXCLUDED: Final = "the search found no lemma that tells the first state from the reachable ones"


def try_clause_lemmas(trials: LemmaTrials, deadline: Deadline) -> None:
    """Submit lemmas to `trials` until no claim is open, or `deadline` expires.

    Set `trials.note` if the search cannot handle the spec, and `is_out_of_time` if it is cut short.
    Raises: `CancelledError` for another limit.
    """
    tried: set[frozenset[str]] = set()
    for number, (is_relative, order) in enumerate(_STRATEGIES):
        spec = add_inferred_lemmas(trials.spec, trials.best.inductive)
        share = time_share(deadline, _SEARCH_TIME_FRACTION)
        may_do_better = False
        try:
            with _until_timeout(trials):
                search, encoder = _open_search(
                    spec,
                    trials.for_all,
                    share,
                    trials.report,
                    trials.loop_form,
                    is_relative=is_relative,
                )
                settled = {*filter(trials.best.is_proved, trials.best.results)}
                seed = trials.seed * len(_STRATEGIES) + number
                houdini = search.start(trials.best.open_claims, settled, seed, order)
                trials.note = None
                may_do_better = _Attempt(trials, search, encoder, deadline, tried).run(houdini)
                may_do_better |= number == 0 and search.has_ordered_integers
        except UnsuitedSpecError as error:
            if number == 0:  # The other vocabulary may be smaller.
                trials.note, may_do_better = str(error) or None, True
        if not (may_do_better and trials.best.open_claims) or len(tried) >= _ENOUGH_TRIALS:
            return


@dataclass(eq=False)
class _Attempt:
    """One strategy, and the trials of its lemmas."""

    trials: LemmaTrials
    search: ClauseSearch
    encoder: ParameterizedProver
    """It has the queries of the search."""
    deadline: Deadline
    tried: set[frozenset[str]]
    """The conditions of the lemmas of each trial, with any strategy."""

    def run(self, houdini: Houdini) -> bool:
        """Search, and try the results.  Return whether another strategy may do better."""
        trials, search = self.trials, self.search
        known = trials.best.inductive
        taken = {*reserved_names(trials.spec), *(lemma.name for lemma in known)}
        were_too_hard: set[Goal] = set()
        for number in range(_TRIALS_PER_STRATEGY):
            with _until_timeout(trials):  # Some claims may have their lemmas by then.
                search.run(houdini)
            self._record_unexcluded(houdini)
            claims, lemmas, cubes = search.proposal(houdini, taken)
            conditions = frozenset(lemma.condition for lemma in lemmas)
            if {*claims}.isdisjoint(trials.best.open_claims) or conditions in self.tried:
                return houdini.is_exhausted or number > 0
            self.tried.add(conditions)
            if (trial := self._try((*known, *lemmas))) is None:
                break
            if {*claims}.isdisjoint(trials.best.open_claims):
                return houdini.is_exhausted
            # The compiler may refuse the text of a lemma, or the encoder its meaning.
            if refused := [cube for name, cube in cubes.items() if name not in trial.results]:
                houdini.retract(refused[0])
            elif trial.too_hard:
                # Seek another proof of it, and the second time a proof without it.
                hard = cubes.get(trial.too_hard, trial.too_hard)
                if hard in were_too_hard:
                    houdini.ban(hard)
                else:
                    houdini.seek_other_proof(hard)
                were_too_hard.add(hard)
            else:
                search.enlarge(houdini, trial.counterexample_sizes.values())
        return True

    def _record_unexcluded(self, houdini: Houdini) -> None:
        """Give `trials` a way to show each counterexample to induction that no clause excludes."""
        for claim, (instance, found) in houdini.unexcluded.items():
            if not instance.problem.reader.boxes:
                trace = partial(_trace_from, self.encoder, claim, instance, found.state)
                self.trials.unexcluded.setdefault(claim, trace)

    def _try(self, lemmas: Sequence[InferredLemma]) -> Trial | None:
        """Return the trial, or `None` if it has used up its budget."""
        trials = self.trials
        budget_s = budgets.TRIAL_PER_LEMMA_S * max(len(lemmas), _FEW_LEMMAS)
        own = replace(trials, deadline=self.deadline.with_processor_budget(budget_s))
        try:
            return own.try_lemmas(lemmas, is_quick=True, stops_if_undecided=True)
        except CancelledError as error:
            if error.reason is not Reason.TIME or self.deadline.has_expired:
                raise
            return None
        finally:
            # Lemmas that prove no claim would only burden the searches that follow.
            if len(own.best.open_claims) < len(trials.best.open_claims):
                trials.best = own.best


def _trace_from(
    encoder: ParameterizedProver, claim: str, instance: Instance, state: bytes, deadline: Deadline
) -> CounterexampleToInduction | None:
    """Return a step that breaks `claim` from this state of the search, in the user's terms."""
    spec, conditions, description = encoder.spec, encoder.conditions, instance.describe(state)
    tracer = QueryTracer(
        spec.loaded.module,
        encoder.names,
        encoder.encoding.source.quotas,
        conditions,
        encoder.queries.rule,
        temporal_names=(),
        false_claims=frozenset(conditions.lemmas),
        deadline=deadline,
    )
    bounds = {sort: instance.universe.sizes[sort] for sort in conditions.sorts}
    with suppress(EncodingError):  # a field that no query reads may have no encoding
        for query in filter(needs_lemmas, conditions.queries[claim]):
            pinned = replace(query, premise=(*query.premise, description))
            if found := tracer.solve_within(pinned, bounds, claim, BoundedSorts):
                values = model_parameters(spec, found.values)
                remarks = (*found.remarks, _UNEXCLUDED)
                return CounterexampleToInduction(found.trace, values, remarks=remarks)
    return None


def clause_lemmas_at_size(
    spec: PreparedSpec,
    claims: Sequence[str],
    deadline: Deadline,
    seed: int,
    report: Callable[[str], None],
) -> Sequence[InferredLemma]:
    """Return lemmas with which all `claims` are inductive at the declared size, or else none.

    Raises: `CancelledError`.
    """
    try:
        search, _ = _open_search(spec, (), deadline, report)
        houdini = search.start(claims, (), seed)
    except UnsuitedSpecError:
        return ()
    search.run(houdini)
    inductive, lemmas, _ = search.proposal(houdini, reserved_names(spec))
    return lemmas if {*inductive} >= {*claims} else ()


def _open_search(
    spec: PreparedSpec,
    for_all: Collection[str],
    deadline: Deadline,
    report: Callable[[str], None],
    loop_form: LoopForm | None = None,
    *,
    is_relative: bool = False,
) -> tuple[ClauseSearch, ParameterizedProver]:
    """Encode the spec with as many symbolic sorts as possible.  Raises: `UnsuitedSpecError`."""
    module, model = spec.loaded.module, ModelSizes(spec)
    sorts = [named.type.name for named in module.named if isinstance(named.type, SortType)]
    choices = EncodingChoices(loop_form=loop_form)
    for wanted in dict.fromkeys([tuple(dict.fromkeys((*for_all, *sorts))), tuple(for_all)]):
        with suppress(ConfigError, SpecError, TooLargeError):
            names = model.close(wanted)
            sizes = {name: sort.size for name, sort in sorts_among(module, names).items()}
            if names:
                prover = ParameterizedProver(
                    spec, names, deadline, for_certificate=False, is_trial=True, choices=choices
                )
                declared = {name: x for name, x in model.values.items() if name in names} | sizes
                constants = {name for own in model.computed_sorts.values() for name in own}
                scope = Scope(declared, for_all, constants)
                problem = Problem(
                    prover.conditions,
                    module,
                    prover.encoding.form.counters,
                    is_relative=is_relative,
                )
                return ClauseSearch(problem, scope, deadline, report), prover
    raise UnsuitedSpecError  # It has no sort, and no symbolic constant.


@contextmanager
def _until_timeout(trials: LemmaTrials) -> Generator[None]:
    try:
        yield
    except CancelledError as error:
        if error.reason is not Reason.TIME:
            raise
        trials.is_out_of_time = True
