"""Verdicts, search statistics, limits and cross-checks, shared by all engines.

`Holds` can be built only from a `Completeness` without a cutoff, other than a constraint that the
user has accepted.  A variant, a row of the gate or a cell of a sweep passes only if no phase was
cut short (`tests/cli/process/test_cut_short.py`).  A wall-clock limit never yields a verdict, even
for the gate's proofs (`tests/verdicts/test_limits.py`).
"""

from __future__ import annotations

import math
from dataclasses import field, replace
from enum import Enum
from typing import TYPE_CHECKING, Final, NamedTuple, TypeAlias

from modelcheck.ir.claims import ClaimKind
from modelcheck.semantics.trace import CallStack
from modelcheck.source.diagnostic import Diagnostic, InternalError
from modelcheck.source.frozen import frozen

if TYPE_CHECKING:
    from collections.abc import Iterable, Sequence

    from modelcheck.ir.module import Module
    from modelcheck.ir.temporal import FairKind
    from modelcheck.ir.values import Value
    from modelcheck.results.profile import Profile
    from modelcheck.results.proof import Certificate, ClaimProof, InferredLemma
    from modelcheck.results.slowdown import Slowdown
    from modelcheck.results.state_analysis import Clause, DisabledAction, FalseGuard
    from modelcheck.results.vacuity import VacuousPass
    from modelcheck.semantics.state_measures import ConstraintSuggestion
    from modelcheck.semantics.trace import Binding, GuaranteeViolation, State, Trace
    from modelcheck.source.span import SourceFile, Span


class Method(Enum):
    """The verification method."""

    EXHAUSTIVE = "exhaustive"
    SIMULATION = "simulation"
    HUNT = "hunt"
    """A portfolio of randomised searches, which can only find violations."""
    REPLAY = "replay"
    """The replay of one saved trace, which can only confirm a violation."""
    BOUNDED = "bounded"
    """Bounded model checking, up to a length that no trace exceeds."""
    INDUCTION = "k-inductive"
    FOR_ALL = "proved for all N"
    """Induction for all parameter values that satisfy the assumptions."""

    @property
    def counts_states(self) -> bool:
        """Whether the method enumerates states, so that state counts are available."""
        return self in {Method.EXHAUSTIVE, Method.SIMULATION}

    @property
    def is_proof(self) -> bool:
        """Whether it is an inductive proof, which covers neither liveness nor refinement."""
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
    HUNT = "hunt"
    REPLAY = "replay"
    NOT_HUNTED = "not-hunted"
    """The claim is of a kind that a hunt does not test."""
    MERGED = "merged-paths"
    """A search whose states are paths has ended, but its key may have merged states that differ."""
    NOT_BY_PATHS = "not-by-paths"
    """The claim is about steps or behaviours, which such a search does not check."""
    DROPPED = "dropped-messages"
    """The claim could see a dead message, or its delivery, and the search has dropped those."""
    ASSUMPTION = "assumption"
    """An assumption is false for the parameters, so nothing was explored."""
    STOPPED = "stopped at the first violation"
    """The search stopped at a violation of another claim."""
    EVALUATION = "evaluation error"
    """The claim raises in some state, or `@init` never completes: `evaluation` is violated."""
    UNKNOWN = "unknown"
    """z3 answered `unknown`."""
    INDUCTION = "counterexample to induction"
    """The claim is true before some step and false after it."""
    NOT_ENCODABLE = "beyond formulas"
    """The claim cannot be encoded in SMT."""
    NOT_SHARDED = "not-sharded"
    """The claim, or the whole spec, cannot be checked by a sharded search."""
    UNTRACKED = "untracked-parameter"
    """The claim's monotonic parameters cannot be followed in finitely many states."""
    NODE_LOST = "node-lost"
    """A node of the cluster failed, and its states could not be recovered."""
    CROSS_CHECK = "cross-check"
    """A live instance of the class did something else than the engine or the encoding."""


_NOT_LIMITS: Final = frozenset(
    {
        Reason.EVALUATION,
        Reason.NOT_ENCODABLE,
        Reason.UNTRACKED,
        Reason.NOT_HUNTED,
        Reason.NOT_BY_PATHS,
    }
)
"""Reasons that concern one claim, and that a longer search would not remove."""


@frozen(slots=True)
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


@frozen(slots=True)
class Holds:
    """The claim holds in every reachable state or step.  Built by `Completeness.verdict`.

    `fair` lists the fair methods and actions, with their kinds, under which it holds.  If the user
    asked which are needed, it lists only those, and `needs` has a counterexample for each.
    `within` names the accepted constraints; nothing is claimed about states outside them.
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


@frozen(slots=True)
class RequiredFairness:
    """Fairness of this kind for `name` is required.

    `counterexample` is what happens without it: for strong fairness, a cycle that is weakly fair.
    """

    name: str
    kind: FairKind
    counterexample: Violated


@frozen(slots=True)
class RefinementViolation:
    """A step that the abstract spec does not allow, as a pair of abstract states.

    `before` is `None` for an initial state.  `allowed` lists the abstract spec's successors by
    action, or its initial states under the name of its `@init`.
    """

    before: State | None
    after: State
    allowed: tuple[tuple[str, tuple[State, ...]], ...]


@frozen(slots=True)
class Spin:
    """A resumption that returns to the same state by these `choices`.

    If the lasso is fair only because it counts, `exits` has the instance's steps that it avoids.
    """

    choices: tuple[Value, ...]
    exits: tuple[tuple[State, State], ...] = field(default=(), compare=False, repr=False)


@frozen(slots=True)
class FairnessWitness:
    """Why a lasso satisfies the fairness constraint of method or action `name` for `binding`.

    Either step `taken` of the loop belongs to it or, if that is `None`, it is disabled after step
    `disabled_after`, or has a `spin` there.
    """

    name: str
    binding: Binding
    taken: int | None
    disabled_after: int | None = None
    spin: Spin | None = None


@frozen(slots=True)
class LassoLoop:
    """The loop of a lasso: the last state equals the state after step `start`.

    If `start` is the last step, the trace stutters.  `fair` has a witness for each relevant
    fairness constraint.  On request, `missing` is a minimal set of action fairness under which the
    claim would hold; `is_unfixable_by_fairness` means that there is none.  With
    `is_missing_vacuous`, the claim would hold only because no fair behaviour within the constraints
    would exercise it.  `is_shortest` means that no fair lasso with fewer steps violates the claim;
    it is computed only for the guarantees of histories.  `avoided_branch` is an action and a result
    of its `oneof` that a cycle never takes, although it is fair to all actions.  `neglected` has
    the actions without fairness that could leave the loop at any time, if they were looked for.
    """

    start: int
    fair: tuple[FairnessWitness, ...] = ()
    missing: tuple[tuple[str, FairKind], ...] = ()
    is_unfixable_by_fairness: bool = False
    is_missing_vacuous: bool = False
    is_shortest: bool = False
    avoided_branch: tuple[str, Value] | None = None
    neglected: tuple[str, ...] = ()
    bounds: tuple[tuple[str, str, str], ...] = field(default=(), compare=False)
    """Each fair action that seems to stop at a bound, the comparison, and a constraint for it."""


@frozen(slots=True)
class Future:
    """Other states that are reachable from the end of a trace; all of them, if `is_complete`."""

    states: tuple[State, ...]
    is_complete: bool


@frozen(slots=True)
class Violated:
    """A counterexample, replayed in CPython, for this binding of the claim's parameters.

    From an exhaustive search it is a shortest one.  For `evaluation`, `message` is the error and
    `raising_claim` names the claim that raised it, unless a step did.  For a refinement,
    `unmatched` describes the last step.  For a liveness claim, `loop` closes the lasso; a bad
    prefix has none.  On request, `point_of_no_return` is the first step after which the violation
    is unavoidable.  For a guarantee of a history, `explanation` names the offending events.
    For a recoverable claim, `future` has the states that can follow.
    `blocked` has the false guards in the last state of a deadlock, or throughout a loop.
    """

    trace: Trace
    binding: Binding
    message: str | None = None
    raising_claim: str | None = None
    unmatched: RefinementViolation | None = None
    loop: LassoLoop | None = None
    point_of_no_return: int | None = None
    explanation: GuaranteeViolation | None = None
    blocked: tuple[DisabledAction, ...] = field(default=(), compare=False)
    future: Future | None = field(default=None, compare=False, repr=False)
    assertion: FalseGuard | None = field(default=None, compare=False, repr=False)
    """The condition of the `assert` that fails in the last step."""
    names_read: frozenset[str] = field(default=frozenset(), compare=False, repr=False)
    """For a claim without IR, the attributes that it may read in the last state, if known."""
    clauses: tuple[Clause, ...] = field(default=(), compare=False, repr=False)
    """For a claim without IR that one element makes false, the clauses that lead to it."""
    hunt_seed: int | None = None
    """The seed of the hunt that found the trace, which then need not be a shortest one."""
    claim_stack: CallStack = field(default=(), compare=False, repr=False)
    """The calls that have led to the error of `raising_claim`."""

    @property
    def stack(self) -> CallStack:
        """The calls that have led to the evaluation error, in a claim or in the last step."""
        return self.claim_stack or self.trace.steps[-1].stack

    @property
    def has_cycle(self) -> bool:
        """Whether the trace is a lasso whose loop takes steps, rather than stutters."""
        return self.loop_start not in {None, self.trace.depth}

    @property
    def loop_start(self) -> int | None:
        """The step after which a lasso's loop begins, or `None` for a finite trace."""
        return None if self.loop is None else self.loop.start


@frozen(slots=True)
class Inconclusive:
    """There is no replayed counterexample, but the search or proof was incomplete.

    If the reason is a constraint, `fair` and `needs` are as for `Holds` within it.
    With `unconfirmed_depth`, a violation of that length was found, but not replayed.
    """

    reason: Reason
    fair: tuple[tuple[str, FairKind], ...] = field(default=(), compare=False)
    needs: tuple[RequiredFairness, ...] = field(default=(), compare=False)
    unconfirmed_depth: int | None = None


Verdict: TypeAlias = Holds | Violated | Inconclusive


@frozen(slots=True)
class PropertyResult:
    """The verdict on one claim."""

    name: str
    kind: ClaimKind
    verdict: Verdict

    @property
    def has_violation(self) -> bool:
        """Whether a violation was found, even if it is unconfirmed."""
        if isinstance(self.verdict, Inconclusive):
            return self.verdict.unconfirmed_depth is not None
        return isinstance(self.verdict, Violated)

    @property
    def could_see_dropped_message(self) -> bool:
        """Whether the claim is left open because the search has dropped dead messages."""
        return self.verdict == Inconclusive(Reason.DROPPED)


@frozen(slots=True)
class CoverResult:
    """A cover and a shortest trace that reaches it, or `None` if none was found."""

    name: str
    witness: Trace | None
    binding: Binding
    hits: int | None = None
    """In a simulation or a hunt: how often it was reached.  The witness may then be longer."""


@frozen(slots=True)
class AssumptionResult:
    """Whether an assumption holds for the parameter values."""

    name: str
    holds: bool


@frozen(slots=True)
class ActionCount:
    """The number of generated states that an action produced."""

    name: str
    taken: int


@frozen(slots=True)
class AbstractActionCoverage:
    """The actions of the spec `abstract` that the refinement `name` did and did not exercise.

    Steps that stutter in the abstract spec count for no action.
    """

    name: str
    abstract: str
    taken: tuple[str, ...]
    missed: tuple[str, ...]


@frozen(slots=True)
class Statistics:
    """Search statistics.  `generated` counts as TLC does; `depth` is in steps."""

    distinct: int
    generated: int
    depth: int


@frozen(slots=True)
class Sharding:
    """How a sharded search ran.  Nothing else in a result depends on it.

    `store` and `nodes` are `None` without a store and without a cluster.  `resumed` has the counts
    of the checkpoint that this run began with, and `saved` those of the store's last one.  This run
    committed `checkpoints`, which took `checkpoint_s` of wall-clock time.
    """

    store: str | None = None
    nodes: int | None = None
    resumed: Statistics | None = None
    saved: Statistics | None = None
    checkpoints: int = 0
    checkpoint_s: float = 0.0
    disk_bytes: int = 0
    peak_disk_bytes: int = 0
    lost_nodes: int = 0


@frozen(slots=True)
class Restart:
    """Memory was full at `distinct` states, and the search began again with compressed ones."""

    distinct: int
    abandoned: str | None = None
    """Why that got no further, if the result is the first search's."""


@frozen(slots=True)
class DeadMessages:
    """A search has dropped the dead messages of the fields `networks`, so its counts are smaller.

    Its traces need not be shortest ones.  It ran `rounds` times, since some messages had revived.
    """

    networks: tuple[str, ...]
    rounds: int
    has_lost_symmetry: bool
    """Whether the usual search would have used symmetry reduction."""


@frozen(slots=True)
class Limits:
    """Resource limits of a search; `None` means unlimited."""

    states: int | None = None
    depth: int | None = None
    seconds: float | None = None
    memory_bytes: int | None = None
    budget_ends_at: float = math.inf
    """A reading of `time.process_time`, valid only in this process: see `Deadline`."""

    @property
    def bounds_resources(self) -> bool:
        """Whether time or memory is limited."""
        return self.seconds is not None or self.memory_bytes is not None

    def remaining_after(self, seconds: float) -> Limits:
        """Return the limits that remain after `seconds` have elapsed."""
        if self.seconds is None:
            return self
        return replace(self, seconds=max(0.0, self.seconds - seconds))


NO_LIMITS = Limits()


@frozen(slots=True)
class Symmetry:
    """The symmetry reduction in use: the symmetric sorts and the order of their group.

    One state per orbit is stored; order 1 means no reduction.
    """

    sorts: tuple[str, ...] = ()
    group_order: int = 1


NO_SYMMETRY = Symmetry()


class Advice(Enum):
    """An analysis that adds to settled verdicts, and changes none."""

    VACUITY = "vacuity"
    HIDDEN_DEADLOCK = "hidden deadlocks"
    STUCK = "stuck"
    TRACES = "simpler traces"
    SPEED = "hints on speed"
    DEAD_CODE = "dead code"


@frozen(slots=True)
class CutShort:
    """Advice that is missing or incomplete.  Without a `reason`, it exceeded its budget."""

    advice: Advice
    reason: Reason | None


@frozen(slots=True)
class DeadCode:
    """Lines of a function that no reachable state ran.  If `is_implied`, other rows explain it."""

    source: SourceFile
    function: str
    line: int
    end_line: int
    is_whole: bool
    is_implied: bool


class ParameterRange(NamedTuple):
    """Inclusive bounds that the assumptions put on a symbolic integer or the size of a sort."""

    name: str
    least: int | None
    greatest: int


class Scope(NamedTuple):
    """The models that a result is about: the `model` row of a report."""

    fixed: Binding = ()
    """The sizes and constants that have one value."""
    checked: tuple[AssumptionResult, ...] = ()
    """If nothing is symbolic, the value of each assumption."""
    sorts: tuple[str, ...] = ()
    """The sorts of every size."""
    integers: tuple[str, ...] = ()
    """The constants of every value."""
    assumed: tuple[str, ...] = ()
    """If something is symbolic, the source of each assumption."""
    ranges: tuple[ParameterRange, ...] = ()
    always_starts: bool | None = None
    """Whether an initial state is proved for every size; `None` if no claim is proved for them."""

    @property
    def is_symbolic(self) -> bool:
        """Whether any parameter may vary."""
        return bool(self.sorts + self.integers)


@frozen(slots=True)
class Result:
    """An engine's result for one model.

    `complete` means that every reachable state was visited; otherwise `stopped` says why not.  If
    only accepted constraints pruned the search, `within` names them.  `properties` has every
    selected claim, and `deadlock` and `evaluation` only if they are violated.  Timing is excluded,
    so that the same input gives an equal result.
    """

    method: Method
    statistics: Statistics
    complete: bool
    stopped: Reason | None
    properties: tuple[PropertyResult, ...]
    covers: tuple[CoverResult, ...]
    actions: tuple[ActionCount, ...]
    assumptions: tuple[AssumptionResult, ...]
    engine: str = "python"
    symmetry: Symmetry = NO_SYMMETRY
    note: str | None = None
    """A remark for the user on how the result was obtained."""
    is_accelerated: bool = field(default=False, compare=False)
    """Whether the spec took the accelerated path, on which either engine may find a violation."""
    has_untried_orders: bool = field(default=False, compare=False)
    """Whether the search has tried only two orders of a set."""
    obstacles: tuple[Diagnostic, ...] = field(default=(), compare=False)
    """Why a spec on the Python tier has no accelerator, besides its own `reasons`.

    If the accelerator has searched, these are those reasons: why it had no symmetry reduction.
    """
    dead_messages: DeadMessages | None = None
    has_path_states: bool = False
    """Whether states held suspended code, and were rebuilt by running their steps again."""
    path_gaps: tuple[str, ...] = ()
    """For such a search, each known reason why it may have missed a violation, as a clause."""
    lengths: tuple[tuple[int, int], ...] = ()
    """Simulation: a histogram of trace lengths, as `(length, count)` pairs."""
    walks: tuple[Trace, ...] = ()
    """Simulation: the first random traces, as requested.  Replay: a trace that shows nothing."""
    seed: int | None = None
    """A hunt: its seed."""
    safe_depth: int | None = None
    """A search that a limit ended: every trace of up to this many steps was checked for safety."""
    refinement_coverage: tuple[AbstractActionCoverage, ...] = ()
    """The abstract action coverage of each selected refinement."""
    proofs: tuple[ClaimProof, ...] = ()
    """Proofs: how each claim was proved, or why it was not."""
    unknowns: tuple[str, ...] = ()
    """Proofs: the symbolic parameters."""
    untested: tuple[VacuousPass, ...] = ()
    """Complete search: the checks that passed vacuously."""
    liveness_states: int | None = None
    """The number of states in the liveness check, if it ran a separate search."""
    certificate: Certificate | None = None
    """Proofs: the certificate, if one was requested."""
    unchecked_axioms: tuple[str, ...] = ()
    """Proofs: the steps for which the consistency check of the encoding's side axioms gave up."""
    abstractions: tuple[str, ...] = ()
    """Proofs: sentences about what was generalised or dropped, and so is not proved."""
    scope: Scope | None = None
    """Proofs: the models that they cover."""
    within: tuple[str, ...] = ()
    excluded_states: int = 0
    """Exhaustive search: the number of states excluded by a constraint."""
    unused_ghosts: tuple[str, ...] = ()
    """Exhaustive search: ghost fields that enlarge the state space but that no claim reads."""
    lemmas: tuple[InferredLemma, ...] = ()
    """Proofs: the lemmas inferred to make the claims inductive."""
    has_sought_lemmas: bool = False
    """Proofs: whether `--find` was given, so that no help advises it."""
    liveness_cutoff: Reason | None = None
    """The limit that ended the liveness check, which follows the search for safety violations."""
    growth: Growth | None = None
    """A search that a limit ended: the fields that keep growing, if any were found."""
    profile: Profile | None = field(default=None, compare=False, repr=False)
    slowdowns: tuple[Slowdown, ...] = field(default=(), compare=False)
    """Why parts of the check ran in the Python engine, or without symmetry reduction."""
    sharding: Sharding | None = field(default=None, compare=False)
    """A search with a store or a cluster: its checkpoints, disk use and nodes."""
    restart: Restart | None = field(default=None, compare=False)
    cross_check: CrossCheck | None = field(default=None, compare=False)
    """What was compared with a live instance of the class."""
    dead_code: tuple[DeadCode, ...] = field(default=(), compare=False)
    is_liveness_reduced: bool = field(default=False, compare=False)
    """Whether safety checks on an acyclic graph decided temporal claims."""
    lacks_only_cross_check: bool = field(default=False, compare=False)
    """Whether the search finished, and then a limit ended its cross-check."""
    cut_short: tuple[CutShort, ...] = field(default=(), compare=False)
    profile_s: float = field(default=0.0, compare=False, repr=False)
    """The wall time of the profile, which does not count against the time limit."""
    advice_s: float = field(default=0.0, compare=False, repr=False)
    """Under a time limit, the wall time that advice took.  Later work on a verdict gets it back."""
    advice_steps: float = field(default=math.inf, compare=False, repr=False)
    """What is left of the budget for advice, in compiled steps."""

    def with_verdict(self, name: str, verdict: Verdict) -> Result:
        """Return the result with another verdict on one of its claims."""
        claims = (replace(x, verdict=verdict) if x.name == name else x for x in self.properties)
        return replace(self, properties=tuple(claims))

    def without_advice(self, advice: Advice, reason: Reason | None) -> Result:
        """Return the result with this advice listed as cut short."""
        if any(entry.advice is advice for entry in self.cut_short):
            return self
        return replace(self, cut_short=(*self.cut_short, CutShort(advice, reason)))

    @property
    def unconfirmed(self) -> dict[str, Inconclusive]:
        """The verdicts on the claims whose violations were found, but not replayed."""
        return {
            claim.name: verdict
            for claim in self.properties
            if isinstance(verdict := claim.verdict, Inconclusive) and claim.has_violation
        }

    @property
    def violations(self) -> list[tuple[PropertyResult, Violated]]:
        """The violated claims, each with its counterexample."""
        pairs = ((claim, claim.verdict) for claim in self.properties)
        return [(claim, verdict) for claim, verdict in pairs if isinstance(verdict, Violated)]

    @property
    def violated(self) -> dict[str, Violated]:
        """The counterexamples, by the name of the claim."""
        return {claim.name: verdict for claim, verdict in self.violations}

    @property
    def cover_depths(self) -> dict[str, int]:
        """The length of the witness of each cover that was reached."""
        return {it.name: it.witness.depth for it in self.covers if it.witness is not None}

    @property
    def unreached_covers(self) -> list[str]:
        """The names of the covers that have no witness."""
        return [cover.name for cover in self.covers if cover.witness is None]

    @property
    def held(self) -> set[str]:
        """The names of the claims whose verdict is `Holds`."""
        return {claim.name for claim in self.properties if isinstance(claim.verdict, Holds)}

    def proof(self, name: str) -> ClaimProof | None:
        """Return the proof of the claim `name`, if one was attempted."""
        return next((proof for proof in self.proofs if proof.name == name), None)

    @property
    def cutoff(self) -> Reason | None:
        """The limit that cut any phase short; a passing result requires `None`.

        Accepted constraints (`within`) do not count as limits.
        """
        reasons = (
            claim.verdict.reason
            for claim in self.properties
            if isinstance(claim.verdict, Inconclusive) and claim.verdict.reason not in _NOT_LIMITS
        )
        stopped = None if self.within else self.stopped
        candidates = [reason for reason in (stopped, self.liveness_cutoff, *reasons) if reason]
        # A constraint comes last, because a manifest may accept it.
        return min(candidates, key=lambda reason: reason is Reason.CONSTRAINT, default=None)

    @property
    def is_clean_search_by_paths(self) -> bool:
        """Whether such a search ended by itself, without a violation or a known gap."""
        has_violation = any(claim.has_violation for claim in self.properties)
        return self.stopped is Reason.MERGED and not (has_violation or self.path_gaps)

    @property
    def has_undecided(self) -> bool:
        """Whether a claim is left open because it could see a dropped message."""
        return any(claim.could_see_dropped_message for claim in self.properties)

    @property
    def is_refuted(self) -> bool:
        """Whether it has a trace of the cross-check, which the engines may be unable to follow."""
        return self.cross_check is not None and self.cross_check.refuted is not None

    @property
    def is_search_finished(self) -> bool:
        """Whether nothing but constraints, accepted or not, cut the search for states short."""
        return self.stopped in {None, Reason.CONSTRAINT}

    @property
    def is_exhaustive_within_constraints(self) -> bool:
        """Whether the search was exhaustive, at least within the accepted constraints."""
        return self.complete or bool(self.within)


@frozen(slots=True)
class Growth:
    """The fields that kept growing along a long walk, and a constraint that would stop them.

    It is a heuristic: a field that stops growing only after thousands of steps is listed too.
    """

    fields: tuple[str, ...]
    constraint: ConstraintSuggestion
    possible_bounds: tuple[str, ...] = ()
    """The parameters that are large enough to be a bound that the walk did not reach."""

    @property
    def advice(self) -> str:
        """The words that introduce the constraint."""
        if not self.possible_bounds:
            return "to make it finite, add:"
        names = " or ".join(f"`{name}`" for name in self.possible_bounds)
        return f"if {names} is the bound, lower it with `-p`; otherwise add:"

    @property
    def summary(self) -> str:
        """One sentence, without its full stop."""
        *others, last = (f"`{name}`" for name in self.fields)
        names, verb = (f"{', '.join(others)} and {last}", "keep") if others else (last, "keeps")
        return f"{names} {verb} growing, so the state space may be infinite"


def with_safe_depth(result: Result) -> Result:
    """Set `safe_depth` in the result of a breadth-first search, if a limit has ended it.

    Requires: the result has every violation that the search has hit.
    """
    depth = result.statistics.depth
    if result.stopped is not Reason.DEPTH:
        depth -= 1  # The last level may be incomplete.
    is_cut_off = not result.is_search_finished and result.stopped is not Reason.STOPPED
    is_known = is_cut_off and depth >= 0 and not (result.violations or result.unconfirmed)
    return replace(result, safe_depth=depth) if is_known else result


def with_earlier_violations(result: Result, earlier: Sequence[Result], reason: Reason) -> Result:
    """Add to a result that a limit has cut off what `earlier` results of its model had found.

    Of several counterexamples to a claim, the last is taken.
    """
    claims, counts = {claim.name: claim for claim in result.properties}, result.statistics
    replayed = {*result.violated}
    for part in reversed(earlier):
        for claim in part.properties:
            if claim.name in replayed or not claim.has_violation:
                continue
            if isinstance(verdict := claim.verdict, Inconclusive):
                verdict = replace(verdict, reason=reason)
            else:
                replayed.add(claim.name)
            claims[claim.name] = replace(claim, verdict=verdict)
            counts = max(counts, part.statistics, key=lambda candidate: candidate.generated)
    properties = tuple(claims.values())
    if properties == result.properties:
        return result
    return replace(result, properties=properties, statistics=counts, safe_depth=None)


def withdraw(result: Result, reason: Reason) -> Result:
    """Return a result in which nothing holds; the violations that were found stay."""
    properties = tuple(
        claim if claim.has_violation else replace(claim, verdict=Inconclusive(reason))
        for claim in result.properties
    )
    return replace(
        result,
        properties=properties,
        complete=False,
        stopped=reason,
        within=(),
        untested=(),
        safe_depth=None,
    )


def relative_to_constraints(result: Result, module: Module, requested: Iterable[str]) -> Result:
    """Turn `inconclusive` into `holds within` if every state constraint is accepted.

    A constraint is accepted if it is named in `requested` or declared with `within`.  The result is
    unchanged if anything else cut the search short.
    Requires: `result` is from a search that was exhaustive within the constraints.  It does not
    apply to proofs, which fail even if only traces outside the constraints violate the claim.
    """
    constraints = module.claims_of_kind(ClaimKind.CONSTRAINT)
    names = tuple(constraint.name for constraint in constraints)
    accepted = {*requested, *(constraint.name for constraint in constraints if constraint.within)}
    if result.stopped is not Reason.CONSTRAINT or not accepted.issuperset(names):
        return result
    completeness = Completeness(result.method, result.stopped)
    properties = tuple(
        replace(claim, verdict=Holds(completeness, verdict.fair, verdict.needs, names))
        if isinstance(verdict := claim.verdict, Inconclusive)
        and verdict.reason is Reason.CONSTRAINT
        else claim
        for claim in result.properties
    )
    return replace(result, properties=properties, within=names)


@frozen(slots=True)
class Disagreement:
    """After `steps`, or in the stored `state`, the checker and CPython differ on `subject`.

    `span` is the action or claim in question.  Everything else is text for the user.
    """

    subject: str
    checker: str
    python: str
    span: Span
    steps: tuple[str, ...] = ()
    state: tuple[str, ...] = ()
    is_in_new_interpreter: bool = False
    is_constructed: bool = False
    """Whether `steps` begin in `state`, which was constructed and may be unreachable."""


@frozen(slots=True)
class Tour:
    """An attempt to take every transition on a live instance: it has `taken` some of the `known`.

    If it `is_reduced`, they are those of one state of each orbit.  A limit may have `stopped` it.
    The liveness claims that it `left_out` were not decided again.
    """

    taken: int
    known: int
    is_complete: bool
    is_reduced: bool
    left_out: tuple[str, ...] = ()
    stopped: Reason | None = None


@frozen(slots=True)
class BranchCount:
    """The branches of the actions that a search has `taken`, and how many were `compared`."""

    compared: int
    taken: int


@frozen(slots=True)
class NewInterpreter:
    """The `traces` that recurred in a new interpreter, and the `paths` that were sampled there.

    `hash_seeds` are those of the paths.  `gap` says why some trace or path could not be judged.
    """

    traces: int = 0
    paths: int = 0
    steps: int = 0
    hash_seeds: tuple[int, ...] = ()
    gap: str | None = None


@frozen(slots=True)
class CrossCheck:
    """How many steps, stored states and traces were compared, and the first difference.

    `refuted` names the claim that the live instance violates although the search missed that.
    `is_sampled` means that walks were attempted, even if none could be followed.
    `is_expanded` means that they ran processes as generated actions, not as generators.
    `looked_up` counts the states found in the visited set, and `liveness` names the claims whose
    verdicts were derived again.  The `uncompared_fields` hold objects that it cannot read.
    `is_tour_refused` means that all transitions were asked for, but the search left no visited set.
    """

    steps: int = 0
    stored_states: int = 0
    traces: int = 0
    disagreement: Disagreement | None = None
    refuted: str | None = None
    is_sampled: bool = False
    is_expanded: bool = False
    tour: Tour | None = None
    looked_up: int = 0
    dropped_deliveries: int = 0
    """The dropped messages that the instance has received, to no effect."""
    liveness: tuple[str, ...] = ()
    branches: BranchCount | None = None
    probes: int | None = None
    """For a proof: the steps that were compared from constructed states."""
    uncompared_fields: tuple[str, ...] = ()
    is_tour_refused: bool = False
    new_interpreter: NewInterpreter | None = None
    refuting_seed: int | None = None
    """The hash seed of the new interpreter in which a claim was `refuted`, if it was there."""


@frozen(slots=True)
class UnknownObligation:
    """An obligation that the solver could not decide, with the solver's explanation."""

    claims: tuple[str, ...]
    obligation: str
    reason: Reason
    solver_message: str


@frozen(slots=True)
class RecheckResult:
    """A certificate that matches its spec, and how many of its obligations were discharged.

    The first `answered` had the expected status.  `undecided` is the next one, or `None` if all
    were discharged.  `claims` are those that the discharged obligations prove.
    """

    certificate: Certificate
    claims: tuple[str, ...]
    answered: int
    undecided: UnknownObligation | None
    unchecked_axioms: tuple[str, ...] = ()
    abstractions: tuple[str, ...] = ()
    scope: Scope = Scope()
