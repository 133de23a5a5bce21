"""The result of checking one log against a spec, and of explaining why it does not conform."""

from __future__ import annotations

from enum import Enum
from typing import TYPE_CHECKING, TypeAlias

from modelcheck.source.exit_codes import ExitCode
from modelcheck.source.frozen import frozen

if TYPE_CHECKING:
    from modelcheck.results.state_analysis import Cause


class ConformanceVerdict(Enum):
    """Whether some behaviour of the spec explains the log."""

    CONFORMS = "conforms"
    """A trace was found, and the spec's class has replayed it."""
    DIFFERS = "differs"
    VIOLATED = "violated"
    """The log conforms, but no trace that explains it keeps the claims."""
    EMPTY = "empty"
    """No event became a step or an observation."""
    INCONCLUSIVE = "inconclusive"

    @property
    def exit_code(self) -> ExitCode:
        """The exit code of this verdict."""
        return {
            ConformanceVerdict.CONFORMS: ExitCode.HOLDS,
            ConformanceVerdict.DIFFERS: ExitCode.SAFETY,
            ConformanceVerdict.VIOLATED: ExitCode.SAFETY,
            ConformanceVerdict.EMPTY: ExitCode.UNREACHED,
            ConformanceVerdict.INCONCLUSIVE: ExitCode.INCONCLUSIVE,
        }[self]


Counts: TypeAlias = tuple[tuple[str, int], ...]


@frozen
class Skipped:
    """Lines or files that are not entries.  `kind` is a stable name, `first` the earliest place."""

    kind: str
    description: str
    count: int
    first: str


@frozen
class BrokenClaim:
    """A claim that is false after `step` steps; `path` and `line` locate the latest event."""

    name: str
    step: int
    path: str | None = None
    line: int | None = None
    message: str | None = None


@frozen
class ClaimResults:
    """The claims of a spec along the trace that explains a log.

    `too_costly` claims were not evaluated at every step.  `not_safety` ones are about infinite or
    other behaviours, so the trace says nothing about them.  Every explaining trace breaks each of
    the `violated` claims or, if there are `jointly` claims, at least one of those.
    """

    holding: tuple[str, ...] = ()
    violated: tuple[BrokenClaim, ...] = ()
    too_costly: tuple[str, ...] = ()
    not_safety: tuple[str, ...] = ()
    unselected: tuple[str, ...] = ()
    """The lemmas, or else the claims that `--property` does not name."""
    jointly: tuple[str, ...] = ()
    unsettled: tuple[str, ...] = ()
    """The claims that this trace does not keep, but that another may."""

    @property
    def violated_names(self) -> tuple[str, ...]:
        """The claims that the verdict `violated` is about."""
        return self.jointly or tuple(claim.name for claim in self.violated)


@frozen
class Conformance:
    """One checked log, and what the verdict rests on.  All text uses the log's names.

    `log` names the log as it was typed.  `explained` of its `events` are on the trace that was
    found, or on the one that got farthest.  `reason` says why the verdict is inconclusive; the
    event that `divergence` blames is then only a suspect.
    """

    spec: str
    log: str
    files: tuple[str, ...]
    verdict: ConformanceVerdict
    reason: str | None = None
    reason_code: str | None = None
    """A stable name for `reason`."""
    events: int = 0
    explained: int = 0
    open_calls: int = 0
    """The calls without a return, which need no explanation and are not among `events`."""
    divergence: Divergence | None = None
    order: str = ""
    """The order of events that was assumed."""
    sizes: Counts = ()
    """The sorts whose size comes from the log."""
    spec_sizes: Counts = ()
    """The spec's own sizes, where they exceed those of the log."""
    kept: Counts = ()
    """Those of `spec_sizes` that were used, because only they explain the log."""
    parameters: tuple[tuple[str, str], ...] = ()
    split: str | None = None
    keys: int = 0
    key: str | None = None
    """With `split`, the key that the verdict is about, unless the log conforms."""
    inferred: tuple[str, ...] = ()
    """What was taken for granted in reading the files."""
    skipped: tuple[Skipped, ...] = ()
    ignored: Counts = ()
    """The entries that the mapping drops, by event."""
    unchecked: Counts = ()
    """The logged values that nothing was compared with, by name."""
    hidden: Counts = ()
    """The steps on the trace that have no event, by action."""
    unseen: tuple[str, ...] = ()
    """The actions that are not on the trace."""
    has_claims: bool = False
    claims: ClaimResults | None = None
    """Set if the claims were evaluated along the trace."""
    false_assumptions: tuple[str, ...] = ()
    """The spec's assumptions that the log's sizes do not meet."""
    notes: tuple[str, ...] = ()
    """The lines that say why the search is slow."""
    visited: int = 0
    seconds: float = 0.0
    debug_command: str | None = None

    @property
    def broken_claims(self) -> tuple[BrokenClaim, ...]:
        """The claims that the trace violates."""
        return () if self.claims is None else self.claims.violated

    @property
    def exit_code(self) -> ExitCode:
        """The exit code for this log alone."""
        return self.verdict.exit_code


@frozen(slots=True)
class Blocked:
    """An event that is due but that no step explains.  All text uses the log's names.

    `because` has unwrapped lines; those that start with spaces quote the spec.  If a value differs,
    `location` names it, and `logged` and `expected` are the two sides.  `spec_location` is the
    `file:line` of the false guard, or else of the action.
    """

    path: str
    line: int
    event: str
    step: str
    """The step that the event stands for, such as `propose(node-a, 2c59)`; empty if none."""
    cause: Cause
    because: tuple[str, ...]
    spec_location: str | None = None
    location: str | None = None
    logged: str | None = None
    expected: str | None = None
    return_line: int | None = None


@frozen(slots=True)
class Divergence:
    """The point beyond which the search could not explain a log.

    `allowed` has steps or results that the spec permits in place of the blamed event, and `waiting`
    the other events that are due.  `hints` are sentences that say what to do.
    """

    blamed: Blocked
    allowed: tuple[str, ...] = ()
    waiting: tuple[Blocked, ...] = ()
    hints: tuple[str, ...] = ()
    prefix_html: str = ""
    """The diagram of the last explained steps and the blamed event, if a report needs it."""
