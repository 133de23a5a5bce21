"""Verdicts, search statistics and limits, shared by all engines."""

from __future__ import annotations

from dataclasses import dataclass, field, replace
from enum import Enum
from typing import TYPE_CHECKING, Final, TypeAlias

from modelcheck.source.diagnostic import InternalError

if TYPE_CHECKING:
    from modelcheck.ir.claims import ClaimKind
    from modelcheck.ir.temporal import FairKind
    from modelcheck.semantics.results.certificate import Certificate
    from modelcheck.semantics.results.proof import ClaimProof, InferredLemma
    from modelcheck.semantics.results.vacuity import Untested
    from modelcheck.semantics.trace import Binding, State, Trace


class Method(Enum):
    """How a claim was looked at."""

    EXHAUSTIVE = "exhaustive"
    SIMULATION = "simulation"
    BOUNDED = "bounded"
    """Every run up to a length, and there is none that is longer."""
    INDUCTION = "k-inductive"
    FOR_ALL = "proved for all N"
    """By induction, for every value of the constants that the assumptions allow."""

    @property
    def counts_states(self) -> bool:
        """Whether states are looked at one by one, and how many there are is known."""
        return self in {Method.EXHAUSTIVE, Method.SIMULATION}

    @property
    def is_proof(self) -> bool:
        """Whether it says nothing about whole runs, nor of how steps are seen in another spec."""
        return self in {Method.INDUCTION, Method.FOR_ALL}


class Reason(Enum):
    """Why a verdict is inconclusive."""

    TIME = "time"
    STATES = "max-states"
    DEPTH = "max-depth"
    MEMORY = "memory"
    INTERRUPTED = "interrupted"
    CONSTRAINT = "constraint"
    SIMULATION = "simulation"
    ASSUMPTION = "assumption"
    """An assumption is false under the parameters, so nothing was explored."""
    STOPPED = "stopped at the first violation"
    """Another claim was violated first, and the search ended there."""
    EVALUATION = "evaluation error"
    """The claim itself raises in some state, or no start completes: `evaluation` is violated."""
    UNKNOWN = "unknown"
    """z3 cannot tell."""
    INDUCTION = "counterexample to induction"
    """A step leads from states in which the claim holds to one in which it does not."""
    BEYOND = "beyond formulas"
    """The claim asks for something of which no formula is made."""


_NOT_LIMITS: Final = frozenset({Reason.EVALUATION, Reason.BEYOND})
"""Reasons that concern one claim, and that a longer search would not remove."""


@dataclass(frozen=True, slots=True)
class Completeness:
    """Whether a search or proof covered every behaviour: the evidence that `Holds` requires.

    `cutoff` is why it did not, or `None` if it did.
    """

    method: Method
    cutoff: Reason | None

    def verdict(
        self, fair: tuple[tuple[str, FairKind], ...] = (), needs: tuple[RequiredFairness, ...] = ()
    ) -> Holds | Inconclusive:
        """Return the verdict on a claim for which no counterexample was found."""
        if self.cutoff is Reason.CONSTRAINT:
            return Inconclusive(self.cutoff, fair, needs)
        return Holds(self, fair, needs) if self.cutoff is None else Inconclusive(self.cutoff)


@dataclass(frozen=True, slots=True)
class Holds:
    """Every reachable state, or step, was seen.  Engines get one from `Completeness.verdict`.

    `fair` has the methods and actions by whose fairness no run breaks it, and of which kind that
    is: other runs would.  Where it was asked which of these are needed, it has no others, and
    `needs` has a run for each.  `within` names the constraints that are part of the claim: of
    states outside, nothing is said.
    """

    completeness: Completeness
    fair: tuple[tuple[str, FairKind], ...] = ()
    needs: tuple[RequiredFairness, ...] = ()
    within: tuple[str, ...] = ()

    def __post_init__(self) -> None:
        """Raise `InternalError` if anything but the constraints in `within` cut the search."""
        cutoff = self.completeness.cutoff
        if cutoff is not None and not (cutoff is Reason.CONSTRAINT and self.within):
            message = f"a claim cannot hold after an incomplete search ({cutoff.value})"
            raise InternalError(message)

    @property
    def method(self) -> Method:
        """How the claim was established."""
        return self.completeness.method


@dataclass(frozen=True, slots=True)
class RequiredFairness:
    """Without fairness to the steps of `name`, which must be of this kind, `broken` is a run."""

    name: str
    kind: FairKind
    broken: Violated


@dataclass(frozen=True, slots=True)
class RefinementViolation:
    """A step that is none of the abstract spec, as states of that: `before` is `None` for a start.

    `ways` has what the abstract spec does instead: by action, the states that it leads to; by
    the name of its @init, where it begins.
    """

    before: State | None
    after: State
    ways: tuple[tuple[str, tuple[State, ...]], ...]


@dataclass(frozen=True, slots=True)
class FairnessWitness:
    """Why a run is fair to a set of steps: that of the method or action `name`, for `binding`.

    Step `taken` is one of them, and is taken again and again; or, where that is `None`, none is
    possible in the state after step `impossible`.
    """

    name: str
    binding: Binding
    taken: int | None
    impossible: int | None = None


@dataclass(frozen=True, slots=True)
class LassoLoop:
    """How a run goes on for ever: its last state is that after step `start`, and all repeats.

    Where that is the last step itself, the run has ended.  `fair` has the sets of steps that
    could object.  If it was asked, `missing` has the least fairness of actions by which the claim
    would hold; none is enough where `is_lost`.  With `is_missing_vacuous`, the claim would hold
    only because no fair behaviour within the constraints would exercise it.
    """

    start: int
    fair: tuple[FairnessWitness, ...] = ()
    missing: tuple[tuple[str, FairKind], ...] = ()
    is_lost: bool = False
    is_missing_vacuous: bool = False


@dataclass(frozen=True, slots=True)
class Violated:
    """A run breaks the claim, for these values of its parameters; replayed in CPython.

    Of an exhaustive search it is a shortest one.  `message` says what was raised, where the
    claim is `evaluation`; `raiser` is then the claim of the spec that did, if it was not a step.
    `unmatched` is the last step, where the claim is that every step is one of another spec.
    `loop` is how the run goes on, where the claim is about whole runs; a bad prefix has none.
    After the step `lost` every way on breaks the claim, and not before, if that was asked for.
    """

    trace: Trace
    binding: Binding
    message: str | None = None
    raiser: str | None = None
    unmatched: RefinementViolation | None = None
    loop: LassoLoop | None = None
    lost: int | None = None


@dataclass(frozen=True, slots=True)
class Inconclusive:
    """Neither a violation was found, nor everything seen.

    If a constraint is the reason, `fair` and `needs` are those of `Holds` within it.
    """

    reason: Reason
    fair: tuple[tuple[str, FairKind], ...] = field(default=(), compare=False)
    needs: tuple[RequiredFairness, ...] = field(default=(), compare=False)


Verdict: TypeAlias = Holds | Violated | Inconclusive


@dataclass(frozen=True, slots=True)
class PropertyResult:
    """A claim and what is known of it."""

    name: str
    kind: ClaimKind
    verdict: Verdict


@dataclass(frozen=True, slots=True)
class CoverResult:
    """A cover and the shortest run to it, `None` if none was found."""

    name: str
    witness: Trace | None
    binding: Binding


@dataclass(frozen=True, slots=True)
class AssumptionResult:
    """An assumption and whether it holds of the parameters."""

    name: str
    holds: bool


@dataclass(frozen=True, slots=True)
class ActionCount:
    """An action and how many of the generated states are its outcomes."""

    name: str
    taken: int


@dataclass(frozen=True, slots=True)
class AbstractActionCoverage:
    """Which actions of the spec `abstract` some step was, by the mapping `name`; and which not.

    Steps that leave the abstract state as it is are none of its actions.
    """

    name: str
    abstract: str
    taken: tuple[str, ...]
    missed: tuple[str, ...]


@dataclass(frozen=True, slots=True)
class Statistics:
    """How much was seen.  `generated` counts as TLC does; `depth` counts steps."""

    distinct: int
    generated: int
    depth: int


@dataclass(frozen=True, slots=True)
class Limits:
    """Where a search ends before it is complete; `None` is no limit."""

    states: int | None = None
    depth: int | None = None
    seconds: float | None = None
    memory_bytes: int | None = None

    def after(self, seconds: float) -> Limits:
        """Give what is left of the limits once so many seconds of the run have passed."""
        if self.seconds is None:
            return self
        return replace(self, seconds=max(0.0, self.seconds - seconds))


NO_LIMITS = Limits()


@dataclass(frozen=True, slots=True)
class Symmetry:
    """The sorts with interchangeable elements, and how many permutations leave a spec as it is.

    One state per orbit was stored; of order 1, every state.
    """

    sorts: tuple[str, ...] = ()
    group_order: int = 1


NO_SYMMETRY = Symmetry()


@dataclass(frozen=True, slots=True)
class Result:
    """What an engine found out about one spec under its parameters.

    `complete` says that every reachable state was seen; otherwise `stopped` says why not.  Where
    only constraints that are part of the question cut states off, `within` names them.
    `properties` has every claim that was asked for, and `deadlock` and `evaluation` only if
    violated.  Seconds are not part of it: the same input gives the same value.
    """

    method: Method
    figures: Statistics
    complete: bool
    stopped: Reason | None
    properties: tuple[PropertyResult, ...]
    covers: tuple[CoverResult, ...]
    actions: tuple[ActionCount, ...]
    assumptions: tuple[AssumptionResult, ...]
    engine: str = "python"
    symmetry: Symmetry = NO_SYMMETRY
    note: str | None = None
    """What a person should know of how it was found out."""
    lengths: tuple[tuple[int, int], ...] = ()
    """Of a simulation: the lengths of its runs, and how many runs had each."""
    matched: tuple[AbstractActionCoverage, ...] = ()
    """What of the abstract specs was seen, for each refinement that was asked for."""
    proofs: tuple[ClaimProof, ...] = ()
    """Of proofs: how each claim was proved, or what stands in the way."""
    unknowns: tuple[str, ...] = ()
    """Of proofs: the constants that stood for any integer."""
    untested: tuple[Untested, ...] = ()
    """Of a complete search: what it did not put to the test, though it holds."""
    states_for_runs: int | None = None
    """In how many states runs were looked for, where there was a search of its own for them."""
    certificate: Certificate | None = None
    """Of proofs: what they come down to, if that was asked for."""
    within: tuple[str, ...] = ()
    outside: int = 0
    """Of an exhaustive search: how many states outside of a constraint were met, and left alone."""
    unread: tuple[str, ...] = ()
    """Of an exhaustive search: ghosts that make states, and that no claim reads."""
    lemmas: tuple[InferredLemma, ...] = ()
    """Of proofs: what was found to make the claims inductive."""
    liveness_cutoff: Reason | None = None
    """The limit that ended the liveness check, which follows the search for safety violations."""

    @property
    def cutoff(self) -> Reason | None:
        """The limit that cut any phase short; `None` is required of every green result.

        Constraints in `within` are part of the question, not limits.
        """
        reasons = (
            each.verdict.reason
            for each in self.properties
            if isinstance(each.verdict, Inconclusive) and each.verdict.reason not in _NOT_LIMITS
        )
        stopped = None if self.within else self.stopped
        candidates = [each for each in (stopped, self.liveness_cutoff, *reasons) if each]
        # A constraint comes last, because a manifest may accept it.
        return min(candidates, key=lambda each: each is Reason.CONSTRAINT, default=None)

    @property
    def is_answered(self) -> bool:
        """Whether every state was seen that was asked for."""
        return self.complete or bool(self.within)
