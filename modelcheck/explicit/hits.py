"""Record the first shortest hit of each claim and cover, and derive the verdicts."""

from __future__ import annotations

from collections.abc import Callable, Iterable
from dataclasses import dataclass, field
from typing import TYPE_CHECKING, Generic, TypeVar

from modelcheck.ir.claims import IMPLICIT_CLAIMS, ClaimKind
from modelcheck.semantics.results.verdict import (
    Completeness,
    CoverResult,
    Inconclusive,
    Method,
    PropertyResult,
    Reason,
    RefinementViolation,
    Verdict,
    Violated,
)
from modelcheck.semantics.trace import Binding, Trace

if TYPE_CHECKING:
    from modelcheck.explicit.options import Options

_W = TypeVar("_W")


@dataclass(frozen=True, slots=True)
class ClaimInfo:
    """The name and kind of a claim, cover or constraint."""

    name: str
    kind: ClaimKind


@dataclass(frozen=True, slots=True)
class Hit:
    """A claim is violated or a cover reached, for this binding.

    Of `evaluation`, `message` says what was raised, and `raiser` is the claim that did, if it
    was not a step.  Of a refinement, `unmatched` is the step.
    """

    name: str
    kind: ClaimKind
    binding: Binding = ()
    message: str | None = None
    raiser: str | None = None
    unmatched: RefinementViolation | None = None


@dataclass(frozen=True, slots=True)
class LocatedHit(Generic[_W]):
    """A hit, how many steps from an initial state it is, and where in the search."""

    hit: Hit
    depth: int
    where: _W


@dataclass(slots=True)
class HitLog(Generic[_W]):
    """The first of the shortest findings of each property and cover."""

    by_name: dict[tuple[ClaimKind, str], LocatedHit[_W]] = field(
        default_factory=dict[tuple[ClaimKind, str], LocatedHit[_W]]
    )
    raisers: set[str] = field(default_factory=set[str])
    """The claims that raised somewhere: what they say of everything is not known."""

    def add(self, hit: Hit, depth: int, where: _W) -> None:
        """Keep the hit unless there is one of its property that is as short."""
        if hit.raiser is not None:
            self.raisers.add(hit.raiser)
        key = hit.kind, hit.name
        known = self.by_name.get(key)
        if known is None or depth < known.depth:
            self.by_name[key] = LocatedHit(hit, depth, where)

    @property
    def any_violation(self) -> bool:
        """Whether a property is violated."""
        return any(kind.has_counterexamples for kind, _ in self.by_name)

    def looked_at(self, options: Options) -> list[tuple[ClaimKind, str]]:
        """Give whose runs somebody looks at: those of violations, and of covers asked for."""
        covers = frozenset(name for kind, name in self.by_name if kind is ClaimKind.COVER)
        if not options.shows_covers:
            covers &= options.properties or frozenset()
        return [key for key in self.by_name if key[0].has_counterexamples or key[1] in covers]

    def properties(
        self,
        claims: Iterable[ClaimInfo],
        names: frozenset[str] | None,
        otherwise: Reason | None,
        show: Callable[[LocatedHit[_W]], tuple[Trace, Hit]],
        method: Method = Method.EXHAUSTIVE,
    ) -> tuple[PropertyResult, ...]:
        """Give the verdicts on the claims in `names`, and on what else is violated.

        Claims that no run breaks hold, by this method, or are inconclusive: for the reason
        `otherwise`, or because they raised.
        """
        wanted = [
            (each.name, each.kind)
            for each in claims
            if each.kind.has_counterexamples and (names is None or each.name in names)
        ]
        implied = [
            (name, kind) for name, kind in IMPLICIT_CLAIMS.items() if (kind, name) in self.by_name
        ]
        # `show` gives the run to a finding, and the hit at its end, as they are replayed.
        return tuple(
            PropertyResult(
                name, kind, self._violated(kind, name, show) or self._open(name, otherwise, method)
            )
            for name, kind in wanted + implied
        )

    def _open(self, name: str, otherwise: Reason | None, method: Method) -> Verdict:
        if name in self.raisers:
            return Inconclusive(Reason.EVALUATION)
        return Completeness(method, otherwise).verdict()

    def _violated(
        self, kind: ClaimKind, name: str, show: Callable[[LocatedHit[_W]], tuple[Trace, Hit]]
    ) -> Violated | None:
        found = self.by_name.get((kind, name))
        if found is None:
            return None
        trace, hit = show(found)
        return Violated(trace, hit.binding, hit.message, hit.raiser, hit.unmatched)

    def covers(
        self,
        claims: Iterable[ClaimInfo],
        names: frozenset[str] | None,
        show: Callable[[LocatedHit[_W]], tuple[Trace, Hit]],
    ) -> tuple[CoverResult, ...]:
        """Give the covers in `names`, with the runs that reach them."""
        results: list[CoverResult] = []
        for claim in claims:
            if claim.kind is not ClaimKind.COVER or (names is not None and claim.name not in names):
                continue
            found = self.by_name.get((claim.kind, claim.name))
            if found is None:
                results.append(CoverResult(claim.name, None, ()))
            else:
                trace, hit = show(found)
                results.append(CoverResult(claim.name, trace, hit.binding))
        return tuple(results)
