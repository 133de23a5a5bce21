"""Try candidate lemmas for sorts of every size, and remember the best set.

A trial only guides the search.  The verdict comes from an ordinary proof of the spec with the
chosen lemmas pasted in, unless a limit prevents that: see `commands/prove/trial_proofs.py`.

Each search for every size submits candidates to `LemmaTrials.try_lemmas`.  That pastes them into
the spec, and runs Houdini: assume all, drop one that is not preserved, and repeat.  False
candidates are thus dropped, and only cost time.  If the spec does not compile or encode with them,
bisection finds those at fault.  A trial skips the check that the spec is the same at other sizes.
"""

from __future__ import annotations

from collections.abc import Callable, Generator, Mapping, Sequence
from contextlib import contextmanager, suppress
from dataclasses import dataclass, field, replace

from modelcheck.ir.graph_search import depth_first
from modelcheck.limits import CancelledError, Deadline
from modelcheck.proofs.every_size.encoding.verification_conditions import VerificationConditions
from modelcheck.proofs.every_size.solving.induction import (
    InductionProver,
    InductionResult,
    NotInductive,
    ProvedForAllSizes,
)
from modelcheck.proofs.one_size.induction.k_induction import EVALUATION
from modelcheck.proofs.prove.attempt import Unexcluded
from modelcheck.proofs.prove.parameterized_proofs import ParameterizedProver
from modelcheck.proofs.prove.preparation.added_lemmas import InvalidLemmaError, add_inferred_lemmas
from modelcheck.proofs.prove.preparation.parameterized_encoding import EncodingChoices
from modelcheck.results.proof import InferredLemma, LivenessHints, LoopForm
from modelcheck.results.verdict import Reason
from modelcheck.runner.spec_loading import PreparedSpec
from modelcheck.source.diagnostic import ConfigError, SpecError
from modelcheck.source.frozen import frozen


@frozen(eq=False)
class Trial:
    """The result of mutual induction over the spec's claims and some candidate lemmas."""

    claims: tuple[str, ...]
    lemmas: tuple[InferredLemma, ...]
    """The candidates that could be compiled and encoded."""
    results: Mapping[str, InductionResult]
    """By name, for those candidates and for all claims and lemmas of the spec."""
    ranking: LivenessHints | None = None
    """The ranking with which the temporal claims were tried."""
    too_hard: str | None = None
    """The claim or candidate at which a trial that `stops_if_undecided` has ended."""

    @property
    def open_claims(self) -> tuple[str, ...]:
        """The wanted claims that are not proved."""
        return tuple(name for name in self.claims if not self.is_proved(name))

    @property
    def inductive(self) -> tuple[InferredLemma, ...]:
        """The candidates that are proved for every size."""
        return tuple(lemma for lemma in self.lemmas if self.is_proved(lemma.name))

    @property
    def counterexample_sizes(self) -> Mapping[str, Mapping[str, int]]:
        """For each claim or candidate with a counterexample to induction, its parameters."""
        return {
            name: {**x.sizes, **x.constants}
            for name, x in self.results.items()
            if isinstance(x, NotInductive)
        }

    def needed_by(self, *claims: str) -> tuple[InferredLemma, ...]:
        """Return the candidates that the proofs of these claims use, transitively."""

        def cited(name: str) -> frozenset[str]:
            result = self.results.get(name)
            return result.lemmas if isinstance(result, ProvedForAllSizes) else frozenset()

        used = {*depth_first(claims, cited)}
        return tuple(lemma for lemma in self.lemmas if lemma.name in used)

    def extended_by(self, later: Trial) -> Trial:
        """Add the results of a later trial.  What is proved stays proved.

        Requires: it had the inductive lemmas, in its spec or as candidates, so no name is reused.
        """
        proved = {name: result for name, result in self.results.items() if self.is_proved(name)}
        lemmas = tuple(dict.fromkeys((*self.inductive, *later.lemmas)))
        return Trial(
            self.claims,
            lemmas,
            {**self.results, **later.results, **proved},
            later.ranking or self.ranking,
        )

    def is_proved(self, name: str) -> bool:
        """Return whether a claim, lemma or candidate is proved."""
        return isinstance(self.results.get(name), ProvedForAllSizes)


@dataclass(eq=False)
class LemmaTrials:
    """Runs the trials of a search for lemmas that prove `claims`, and remembers the best."""

    spec: PreparedSpec
    for_all: tuple[str, ...]
    claims: tuple[str, ...]
    deadline: Deadline
    report: Callable[[str], None]
    """Shows the user what the search is doing."""
    best: Trial = field(kw_only=True)
    """The trial with the fewest open claims, and then with the most inductive lemmas."""
    unfinished: tuple[InferredLemma, ...] = ()
    """The candidates of a trial that was cut short."""
    note: str | None = None
    """What the search could not encode, which may be why claims stay open."""
    is_out_of_time: bool = False
    """Whether the search for clauses was cut short, so that more time may help."""
    ranking: LivenessHints | None = None
    """The temporal claims that the trials prove, if any, and their ranking."""
    settled: frozenset[str] = frozenset()
    """The claims and lemmas of `spec` that an earlier search has proved, which trials may cite."""
    loop_form: LoopForm | None = None
    """As in the `ParameterizedProver` of the final proof."""
    seed: int = 0
    """That of the random walks of the search for clauses."""
    unexcluded: Unexcluded = field(default_factory=dict)

    @contextmanager
    def restricted_to(self, claims: tuple[str, ...]) -> Generator[LemmaTrials]:
        """Yield trials for some claims, on the spec with the proved lemmas; keep their results."""
        spec = add_inferred_lemmas(self.spec, self.best.inductive)
        own = replace(self, spec=spec, claims=claims, best=Trial(claims, (), self.best.results))
        own.settled = frozenset(filter(self.best.is_proved, self.best.results))
        try:
            yield own
        finally:
            self.best = self.best.extended_by(own.best)
            self.unfinished, self.note = own.unfinished, own.note
            self.is_out_of_time = own.is_out_of_time

    def try_lemmas(
        self,
        lemmas: Sequence[InferredLemma],
        *,
        is_quick: bool = False,
        stops_if_undecided: bool = False,
    ) -> Trial:
        """Run Houdini on `lemmas`, without those that cannot be compiled or encoded.

        One that `stops_if_undecided` expects proofs, and so spends more on each query.
        Requires: their names are distinct.
        Raises: `CancelledError`; `KeyboardInterrupt`.
        """
        self.report(f"trying {len(lemmas)} lemmas for every size")
        self.unfinished = (*lemmas,)
        lemmas, conditions = self.encode_valid(lemmas)
        if conditions is None:
            self.unfinished = ()
            return self.best
        # Only inductive candidates are kept, and those do not raise.
        names = {lemma.name for lemma in lemmas}
        errors = tuple(x for x in conditions.queries[EVALUATION] if x.raiser not in names)
        queries = {**conditions.queries, EVALUATION: errors}
        # What is settled holds between steps, but a split loop would assume it between iterations.
        if not conditions.spec.fragments:
            queries |= dict.fromkeys(self.settled & conditions.invariants.keys() - names, ())
        conditions = replace(conditions, queries=queries)
        longest_first = [x.name for x in sorted(lemmas, key=lambda x: -len(x.condition))]
        prover = InductionProver(
            conditions, self.deadline, is_quick=is_quick, expects_proofs=stops_if_undecided
        )
        prover.stops_if_undecided = stops_if_undecided
        own = self.spec.loaded.module.lemma_names()
        results = prover.prove_all({*self.claims, *own, *names}, longest_first)
        has_given_up = stops_if_undecided and prover.stopped is Reason.UNKNOWN
        too_hard = next(reversed(prover.failed_queries), None) if has_given_up else None
        trial = Trial(self.claims, (*lemmas,), results, self.ranking, too_hard)
        self.best = min(self.best, trial, key=lambda x: (len(x.open_claims), -len(x.inductive)))
        if prover.stopped and not has_given_up:
            raise CancelledError(prover.stopped)
        self.unfinished = ()
        return trial

    def encode_valid(
        self, lemmas: Sequence[InferredLemma]
    ) -> tuple[Sequence[InferredLemma], VerificationConditions | None]:
        """Return the `lemmas` that can be compiled and encoded, and the queries with them."""
        if (conditions := self._encode(lemmas)) is None:
            lemmas = self._encodable(lemmas)
            conditions = self._encode(lemmas)
        return lemmas, conditions

    def _encode(self, lemmas: Sequence[InferredLemma]) -> VerificationConditions | None:
        self.deadline.check_cancelled()
        with suppress(InvalidLemmaError, ConfigError, SpecError):
            spec = add_inferred_lemmas(self.spec, lemmas)
            prover = ParameterizedProver(spec, self.for_all, self.deadline, for_certificate=False)
            prover = replace(
                prover,
                is_trial=True,
                liveness=self.ranking,
                choices=EncodingChoices(loop_form=self.loop_form),
            )
            conditions = prover.conditions
            if conditions.left_out.keys().isdisjoint(lemma.name for lemma in lemmas):
                return conditions
        return None

    def _encodable(self, lemmas: Sequence[InferredLemma]) -> list[InferredLemma]:
        """Bisect `lemmas`, of which at least one is refused."""
        if len(lemmas) <= 1:
            return []
        middle = len(lemmas) // 2
        return [
            lemma
            for half in (lemmas[:middle], lemmas[middle:])
            for lemma in (half if self._encode(half) else self._encodable(half))
        ]
