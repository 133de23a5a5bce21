"""Record the first shortest hit of each claim and cover, and derive the verdicts."""

from __future__ import annotations

from collections.abc import Callable, Container, Iterable
from dataclasses import dataclass, field
from typing import Generic, NamedTuple, TypeVar

from modelcheck.engines.options import Options, ShownCovers
from modelcheck.ir.claims import IMPLICIT_CLAIMS, ClaimKind
from modelcheck.results import verdict as verdicts
from modelcheck.semantics.trace import Binding, CallStack, Trace
from modelcheck.source.frozen import frozen

_Location = TypeVar("_Location")


class ClaimInfo(NamedTuple):
    """The name and kind of a claim, cover or constraint."""

    name: str
    kind: ClaimKind


@frozen(slots=True)
class Hit:
    """A violation of a claim, or a reached cover, with the binding of its parameters.

    For an evaluation error, `message` describes the exception and `raiser` names the claim that
    raised it (`None` if a step did).  For a refinement, `unmatched` is the offending step.
    """

    name: str
    kind: ClaimKind
    binding: Binding = ()
    message: str | None = None
    raiser: str | None = None
    unmatched: verdicts.RefinementViolation | None = None
    stack: CallStack = field(default=(), compare=False, repr=False)
    """The calls that have led to the error of `raiser`."""

    def violation(self, trace: Trace) -> verdicts.Violated:
        """Return the verdict for a trace that ends in this hit."""
        return verdicts.Violated(
            trace, self.binding, self.message, self.raiser, self.unmatched, claim_stack=self.stack
        )


@frozen(slots=True)
class LocatedHit(Generic[_Location]):
    """A hit with its depth and an engine-specific location in the search."""

    hit: Hit
    depth: int
    where: _Location


@dataclass(slots=True)
class HitLog(Generic[_Location]):
    """The first hit at minimal depth of each claim and cover."""

    by_name: dict[tuple[ClaimKind, str], LocatedHit[_Location]] = field(
        default_factory=dict[tuple[ClaimKind, str], LocatedHit[_Location]]
    )
    raisers: set[str] = field(default_factory=set[str])
    """The claims that raised in some state, and so cannot be said to hold."""

    def add(self, hit: Hit, depth: int, where: _Location) -> None:
        """Record the hit unless its claim already has one that is no deeper."""
        if hit.raiser is not None:
            self.raisers.add(hit.raiser)
        key = hit.kind, hit.name
        previous = self.by_name.get(key)
        if previous is None or depth < previous.depth:
            self.by_name[key] = LocatedHit(hit, depth, where)

    @property
    def has_violation(self) -> bool:
        """Whether some claim is violated."""
        return any(kind.has_counterexamples for kind, _ in self.by_name)

    def displayed_keys(self, options: Options) -> list[tuple[ClaimKind, str]]:
        """Return the hits whose traces are displayed: violations, and the selected covers."""
        covers = frozenset(name for kind, name in self.by_name if kind is ClaimKind.COVER)
        if options.shown_covers is ShownCovers.NONE:
            covers = frozenset[str]()
        elif options.shown_covers is ShownCovers.SELECTED:
            covers &= options.properties or frozenset()
        return [key for key in self.by_name if key[0].has_counterexamples or key[1] in covers]

    def claim_results(
        self,
        claims: Iterable[ClaimInfo],
        names: frozenset[str] | None,
        incomplete: verdicts.Reason | None,
        replay_hit: Callable[[LocatedHit[_Location]], tuple[Trace, Hit]] | None = None,
        method: verdicts.Method = verdicts.Method.EXHAUSTIVE,
    ) -> tuple[verdicts.PropertyResult, ...]:
        """Return the verdicts of the selected claims and of violated implicit ones.

        A claim without a hit holds, unless it raised or the search is `incomplete`.  `replay_hit`
        returns the replayed trace of a hit, and the hit at its end; without it, the violations are
        unconfirmed.
        """
        selected = [
            (claim.name, claim.kind)
            for claim in claims
            if claim.kind.has_counterexamples and is_selected(claim.name, names)
        ]
        implicit = [
            (name, kind) for name, kind in IMPLICIT_CLAIMS.items() if (kind, name) in self.by_name
        ]

        def verdict(name: str, kind: ClaimKind) -> verdicts.Verdict:
            if (located := self.by_name.get((kind, name))) is not None:
                if replay_hit is None:
                    reason = verdicts.Reason.STOPPED
                    return verdicts.Inconclusive(reason, unconfirmed_depth=located.depth)
                trace, hit = replay_hit(located)
                return hit.violation(trace)
            if name in self.raisers:
                return verdicts.Inconclusive(verdicts.Reason.EVALUATION)
            return verdicts.Completeness(method, incomplete).verdict()

        return tuple(
            verdicts.PropertyResult(*claim, verdict(*claim)) for claim in selected + implicit
        )

    def cover_results(
        self,
        claims: Iterable[ClaimInfo],
        names: frozenset[str] | None,
        replay_hit: Callable[[LocatedHit[_Location]], tuple[Trace, Hit]] | None = None,
    ) -> tuple[verdicts.CoverResult, ...]:
        """Return the selected covers, with the witnesses that `replay_hit` gives, if any."""
        results: list[verdicts.CoverResult] = []
        for claim in claims:
            if claim.kind is not ClaimKind.COVER or (names is not None and claim.name not in names):
                continue
            located = self.by_name.get((claim.kind, claim.name))
            if located is None or replay_hit is None:
                results.append(verdicts.CoverResult(claim.name, None, ()))
            else:
                trace, hit = replay_hit(located)
                results.append(verdicts.CoverResult(claim.name, trace, hit.binding))
        return tuple(results)


def is_selected(name: str, names: Container[str] | None) -> bool:
    """Return whether a claim is among those to check.  `None` selects all."""
    return names is None or name in names
