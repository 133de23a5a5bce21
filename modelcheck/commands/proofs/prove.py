"""Proofs by z3, joined with the front end, the explorer and the replay of runs.

The explorer tells lemmas that are false from those that are not before z3 starts, says of the
first state of a counterexample to induction whether a run reaches it, and every run that is
shown as a violation was taken again by the class.
"""

from __future__ import annotations

from collections.abc import Callable, Iterable, Iterator, Mapping, Sequence
from dataclasses import dataclass, replace
from functools import partial
from typing import Final

from modelcheck.commands.examining import Checked, check_names, examine
from modelcheck.commands.opening import Ready
from modelcheck.commands.proofs.cross_check import NO_MODELS, search_counter_models
from modelcheck.commands.proofs.errors import (
    AtOneSize,
    FixedUnknown,
    GivenUnknown,
    NoInvariant,
)
from modelcheck.commands.proofs.looking import MOST_SECONDS, look_for_runs
from modelcheck.commands.proofs.needs import Leaving
from modelcheck.commands.proofs.recheck import certified, certified_for_sorts
from modelcheck.commands.proofs.refuting import at_sizes, violated
from modelcheck.commands.proofs.request import ProveRequest
from modelcheck.commands.proofs.searching import searched
from modelcheck.commands.proofs.telling import Telling, sizes_of
from modelcheck.commands.proofs.theories import theory_of
from modelcheck.commands.proofs.work import Work
from modelcheck.commands.request import CheckRequest
from modelcheck.explicit.reference.claims import assumptions
from modelcheck.frontend.loading import LoadedFile
from modelcheck.frontend.open_sorts import sorts_among
from modelcheck.host.interrupts import Interrupts, noting_interrupts
from modelcheck.ir.claims import ClaimKind
from modelcheck.ir.module import Module
from modelcheck.semantics.certificate import Certificate, Induction
from modelcheck.semantics.proof import ClaimProof, FoundLemma, Need
from modelcheck.semantics.trace import Trace
from modelcheck.semantics.verdict import (
    Figures,
    Holds,
    Inconclusive,
    Limits,
    PropertyResult,
    Reason,
    Result,
)
from modelcheck.source.diagnostic import ConfigError, SpecError
from modelcheck.symbolic.induction import (
    EVALUATION,
    Goal,
    Proof,
    Proved,
    Refuted,
    Stuck,
    Theory,
    evaluation,
    goals,
    inductive_lemmas,
    lemmas,
    prove,
    without_start,
)
from modelcheck.symbolic.pace import StoppedError, Tick, at_work, watched_memory
from modelcheck.symbolic.solving import Clock, Unknown
from modelcheck.symbolic.spoken import is_counted

_SPARED: Final = 4
"""One in so many seconds is spared for the explorer."""
_SOON: Final = 5.0
"""For how many seconds each claim on counters has an invariant looked for, before lemmas are."""
_UNCERTIFIED: Final = "there is no certificate: the time was up before its obligations were made"
_NOTHING: Final = Unknown(Reason.EVALUATION, "")
"""What is known of a claim where there is no state to look at."""


def prove_all(request: ProveRequest) -> Iterator[Checked]:
    """Prove the claims of what the request names.

    Raises: `ConfigError` when the request makes no sense before any spec is opened.
    """
    # With unknown constants, the assumptions are not about the parameters' values.
    asked = CheckRequest(
        request.spec,
        request.given,
        model=request.model,
        regardless=bool(request.for_all),
        tell=request.tell,
    )

    def engine(spec: Ready, file: LoadedFile) -> Result:
        most = request.memory_bytes
        with noting_interrupts() as interrupts, watched_memory(most) as is_full:
            return _Proving(spec, file, request, interrupts, is_full).result()

    return examine(asked, engine)


@dataclass(eq=False)
class _Proving:
    """The proofs of one spec."""

    spec: Ready
    file: LoadedFile
    request: ProveRequest
    interrupts: Interrupts
    is_full: Callable[[], bool]

    def _clock(self, seconds: float | None) -> Clock:
        return replace(Clock.of(seconds, self.interrupts.are_noted), is_full=self.is_full)

    def result(self) -> Result:
        check_names(self.spec, self.request.properties)
        self._check_claims()
        self._check_unknowns()
        clock = self._clock(self.request.seconds)
        self.work = Work(clock)
        # What z3 leaves open is for the explorer, which needs some time as well.
        spared = min(MOST_SECONDS, clock.seconds / _SPARED)
        proving = None if self.request.seconds is None else clock.seconds - spared
        self.proving = self._clock(proving)
        self.leaving: Leaving | None = None
        self.invariants: Mapping[str, tuple[str, ...]] = {}
        self.lemmas: tuple[FoundLemma, ...] = ()
        self.needs: Mapping[str, tuple[Need, ...]] = {}
        self.false: Mapping[str, PropertyResult] = {}
        self.found: dict[str, Proof] = {}
        self.made: list[Induction] = []
        self.small_models = NO_MODELS
        try:
            with at_work(self.is_full):
                return self._proved()
        except StoppedError as error:  # there are no formulas yet
            self.work.stopped = error.reason
            return self._result_of([(each, self.work.untold) for each in self._named()], None)

    @property
    def module(self) -> Module:
        return self.spec.loaded.module

    def _check_claims(self) -> None:
        """Make sure that what is to be proved is an invariant (MC366)."""
        known = [each.name for each in self.module.claims if each.kind.is_broken_by_runs]
        names = [each for each in self.request.properties if each not in {*known, EVALUATION}]
        if names:
            raise ConfigError(*(NoInvariant(self.module.name, each) for each in names))

    def _check_unknowns(self) -> None:
        """Make sure that nothing sets the unknown constants (MC363, MC367)."""
        variant = self.file.named(self.module.name).variant
        own = {} if variant is None else dict(variant.parameters)
        given = dict(self.request.given)
        names = self.request.for_all
        fixed = [FixedUnknown(self.spec.spec, n, str(own[n])) for n in names if n in own]
        both = [GivenUnknown(n, given[n]) for n in names if n in given]
        if fixed or both:
            raise ConfigError(*fixed, *both)

    def _proved(self) -> Result:
        names = self.request.for_all
        if sorts_among(self.module, names):
            return self._of_every_size(names)
        if self.request.find:
            return self._result_of(self._found(names), None)
        nothing_known = theory_of(self.spec, self.file, names, self.proving)
        self.leaving = Leaving(nothing_known, (), self.request.k, self._replayed)
        with self.work.ending():
            if names:
                self.small_models = search_counter_models(self.spec, nothing_known)
            self._prove(nothing_known)
        found = self.found
        wanted = [*self._wanted(nothing_known), *self._rest(nothing_known)]
        proofs = [(each, found.get(each.name, self.work.untold)) for each in wanted]
        certificate = self._certificate(partial(certified, self.spec, nothing_known, self.made))
        return self._result_of(proofs, certificate)

    def _of_every_size(self, names: tuple[str, ...]) -> Result:
        """Prove the claims for every size of sorts."""
        from modelcheck.commands.proofs.every_size import EverySize  # slow to load
        from modelcheck.symbolic.unsized.obligations import proof_outline

        listed = ",".join(names)
        if self.request.find:
            advice = f"find lemmas with `mc prove {self.spec.spec} --find`, and paste them"
            raise ConfigError(AtOneSize("--find", listed, advice))
        self.false = self._false_lemmas()
        prover = EverySize(self.spec, self.file, names, self.proving)
        proofs, self.needs = prover.proofs()
        outline = proof_outline(prover.conditions, prover.outcomes)
        certificate = self._certificate(partial(certified_for_sorts, prover, outline))
        return self._result_of(list(proofs), certificate)

    def _named(self) -> list[Goal]:
        """Give what would be proved, where there are no formulas of it."""
        claims = [each for each in self.module.claims if each.kind.is_broken_by_runs]
        claims.sort(key=lambda each: not each.lemma)
        names = [Goal(each.name, formula=True, over_steps=each.over_steps) for each in claims]
        return [*names, Goal(EVALUATION, formula=True)]

    def _prove(self, nothing_known: Theory) -> None:
        """Prove what is asked for, first with nothing but the lemmas."""
        self.false = self._false_lemmas()
        marked = lemmas(nothing_known.system)
        candidates = tuple(each for each in marked if each.name not in self.false)
        missing = without_start(nothing_known)
        # Without an initial state, every lemma would be true.
        kept, unknown = inductive_lemmas(nothing_known, candidates if missing is None else ())
        if kept:
            self.made.append(Induction(tuple(each.name for each in kept), 1))
        theory = replace(nothing_known, known=kept)
        self.leaving = Leaving(theory, candidates, self.request.k, self._replayed)
        if unknown is not None and unknown.reason is Reason.UNKNOWN:
            unknown = None  # what is claimed may be easier to tell than the lemmas together
        if missing is not None:
            # Of no state at all, nothing is claimed: what `evaluation` then shows is why.
            unknown = missing if isinstance(missing, Unknown) else _NOTHING
            self.found[EVALUATION] = prove(theory, evaluation(theory.system), 1)
        wanted = self._wanted(nothing_known)
        every = [*wanted, *self._rest(nothing_known)]
        rest_on_claims = unknown is None and len(kept) < len(candidates)
        if rest_on_claims:
            self._prove_together(theory, candidates, every)
        theory = self._prove_in_turn(theory, wanted, unknown)
        if not all(isinstance(self.found[each.name], Proved) for each in wanted):
            theory = self._prove_in_turn(theory, every, unknown)
            if unknown is None and not rest_on_claims:
                self._prove_together(theory, candidates, every)

    def _prove_together(
        self, theory: Theory, candidates: Iterable[Goal], every: Sequence[Goal]
    ) -> None:
        """Prove what is open in one induction, where lemmas rest on claims as these on lemmas."""
        known = {each.name for each in theory.known}
        claims = [each for each in every if not each.over_steps and each.name != EVALUATION]
        rest = {each.name: each for each in (*candidates, *claims) if each.name not in known}
        kept, _ = inductive_lemmas(theory, rest.values())
        if not kept:
            return
        names = tuple(each.name for each in kept)
        self.made.append(Induction(names, 1))
        for each in kept:
            lemmas_ = sorted({*known, *names} - {each.name})
            self.found[each.name] = Proved(1, tuple(lemmas_))
        self._prove_in_turn(replace(theory, known=(*theory.known, *kept)), [*every], None)

    def _found(self, names: tuple[str, ...]) -> list[tuple[Goal, Proof]]:
        """Prove what is asked for from invariants, or else from lemmas, that are found."""
        if names:
            theory = theory_of(self.spec, self.file, names, self.proving)
            self.small_models = search_counter_models(self.spec, theory)
            return self._searched(names, self.proving)
        asked = self._asked()
        if not is_counted(self.module):
            return self._strengthened(asked)
        soon = self._clock(min(self.proving.seconds / _SPARED, _SOON * len(asked)))
        proofs = self._searched((), soon)
        known = {goal.name: (goal, each) for goal, each in proofs if _is_known(each)}
        open_ = [each for each in asked if each not in known]
        if not open_ or self.work.stopped not in {None, Reason.TIME}:
            return proofs
        invariants = self.invariants
        more = {goal.name: (goal, each) for goal, each in self._strengthened(open_)}
        self.invariants = {**invariants, **self.invariants}
        found = {**more, **known}
        return [found[each] for each in asked if each in found]

    def _searched(self, names: tuple[str, ...], clock: Clock) -> list[tuple[Goal, Proof]]:
        """Prove what is asked for from invariants of counters."""
        found = searched(self.spec, self.file, names, self.request.properties, clock)
        self.invariants = {
            name: tuple(line.name for line in each.conjuncts if line.formula is not True)
            for name, each in found.invariants.items()
        }
        self.work.stopped = found.stopped
        self.leaving = Leaving(found.theory, found.conjuncts, 1, self._replayed)
        return list(found.proofs)

    def _asked(self) -> list[str]:
        """Name what is asked for: lemmas only if they are named."""
        wanted = self.request.properties
        named = [each.name for each in self._named()]
        marked = {each.name for each in self.module.claims if each.lemma}
        return [each for each in named if each in wanted or (not wanted and each not in marked)]

    def _strengthened(self, names: Sequence[str]) -> list[tuple[Goal, Proof]]:
        """Prove these claims with lemmas that are found."""
        from modelcheck.commands.proofs.strengthening import strengthened  # slow to load

        self.false = look_for_runs(self.spec, names, self.proving).broken
        names = [each for each in names if each not in self.false]
        limits = Limits(memory_bytes=self.request.memory_bytes)
        found = strengthened(self.spec, self.file, names, limits, self.proving)
        self.lemmas, self.work.stopped = found.found, found.stopped
        self.invariants = {
            name: tuple(each.condition for each in lemmas) for name, lemmas in found.under.items()
        }
        return list(found.proofs)

    def _result_of(
        self, proofs: list[tuple[Goal, Proof]], certificate: Certificate | None
    ) -> Result:
        self.small_models.confirm([goal.name for goal, each in proofs if isinstance(each, Proved)])
        wanted = self.request.properties
        if any(proof == _NOTHING for goal, proof in proofs if goal.name in wanted):
            wanted = (*wanted, EVALUATION)
        open_ = [
            goal.name
            for goal, proof in proofs
            if isinstance(proof, Stuck | Unknown) and (not wanted or goal.name in wanted)
        ]
        telling = Telling(
            self.spec, self.request, self.work, self.leaving, self.invariants, self.needs, open_
        )
        shown: list[PropertyResult] = []
        told: list[ClaimProof] = []
        for name in self.false:
            if not wanted or name in wanted:
                shown.append(self.false[name])
                told.append(ClaimProof(name, values=sizes_of(self.spec, self.request)))
        for goal, proof in proofs:
            if goal.name not in self.false and (not wanted or goal.name in wanted):
                verdict, claim = telling.told(goal, proof)
                shown.append(PropertyResult(goal.name, self._kind(goal), verdict))
                told.append(claim)
        reasons = [each.verdict.reason for each in shown if isinstance(each.verdict, Inconclusive)]
        is_missing = self.request.certified and certificate is None
        is_interrupted = self.work.stopped is Reason.INTERRUPTED
        stopped = self.work.stopped if reasons or is_missing or is_interrupted else None
        return Result(
            method=self.request.method,
            figures=Figures(0, 0, max((each.k or 0 for each in told), default=0)),
            complete=all(isinstance(each.verdict, Holds) for each in shown),
            stopped=stopped or next(iter(reasons), None),
            properties=tuple(shown),
            covers=(),
            actions=(),
            assumptions=() if self.request.for_all else assumptions(self.spec.program),
            engine="z3",
            proofs=tuple(told),
            unknowns=self.request.for_all,
            certificate=certificate,
            note=_UNCERTIFIED if is_missing else None,
            lemmas=self.lemmas,
        )

    def _certificate(self, build: Callable[[Tick], Certificate]) -> Certificate | None:
        """Give what the proofs come down to, if that is asked for, and there is time for it."""
        if not self.request.certified:
            return None
        try:
            return build(Clock(self.work.clock.deadline).tick)
        except StoppedError as error:
            self.work.stopped = error.reason
            return None

    def _false_lemmas(self) -> dict[str, PropertyResult]:
        """Give the lemmas that a run breaks, as the explorer finds it: they can help nobody."""
        marked = [each.name for each in self.module.claims if each.lemma]
        if not marked or not all(each.holds for each in assumptions(self.spec.program)):
            return {}
        return dict(look_for_runs(self.spec, marked, self.work.clock).broken)

    def _every(self, theory: Theory) -> list[Goal]:
        """Give all that can be proved: the lemmas that may be true, the claims, `evaluation`."""
        system = theory.system
        marked = {each.name for each in self.module.claims if each.lemma} - {*self.false}
        helping = [each for each in lemmas(system) if each.name in marked]
        return [*helping, *goals(system), evaluation(system)]

    def _wanted(self, theory: Theory) -> list[Goal]:
        """Give what is asked for."""
        names = self.request.properties
        return [each for each in self._every(theory) if not names or each.name in names]

    def _rest(self, theory: Theory) -> list[Goal]:
        """Give what is not asked for, and may help."""
        names = self.request.properties
        return [each for each in self._every(theory) if names and each.name not in names]

    def _prove_in_turn(self, theory: Theory, wanted: list[Goal], unknown: Unknown | None) -> Theory:
        """Prove what is wanted; what was proved helps with what was not, and is known then."""
        found = self.found
        known = {each.name for each in theory.known}
        while True:
            open_ = [each for each in wanted if not _is_known(found.get(each.name))]
            for each in open_:
                if each.name in known:
                    found[each.name] = Proved(1, tuple(sorted(known - {each.name})))
                    continue
                if unknown is not None:
                    found.setdefault(each.name, unknown)
                    continue
                proof = found[each.name] = prove(theory, each, self.request.k)
                if isinstance(proof, Proved):
                    self.made.append(Induction((each.name,), proof.k))
                if isinstance(proof, Proved) and not each.over_steps:
                    theory = replace(theory, known=(*theory.known, each))
                    known.add(each.name)
            still = [each for each in open_ if not isinstance(found[each.name], Proved)]
            if not still or len(still) == len(open_) or self.proving.is_over:
                return theory

    def _kind(self, goal: Goal) -> ClaimKind:
        if goal.name == EVALUATION:
            return ClaimKind.EVALUATION
        return ClaimKind.STEP_INVARIANT if goal.over_steps else ClaimKind.INVARIANT

    def _replayed(self, values: dict[str, int], name: str, trace: Trace) -> Trace | None:
        """Take a run of other sizes by the class; `None` where there is no spec of these."""
        try:
            spec = at_sizes(self.spec, values)
        except (SpecError, ConfigError):
            return None
        found = violated(spec, name, trace)
        return None if found is None else found.trace


def _is_known(proof: Proof | None) -> bool:
    """Tell whether a claim is proved, or broken by a run."""
    return isinstance(proof, Proved | Refuted)
