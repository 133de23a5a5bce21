"""Decode the claim bits and state ids of a native search into verdicts."""

from __future__ import annotations

from collections.abc import Iterator
from dataclasses import dataclass
from typing import TYPE_CHECKING

from modelcheck.explicit.abi.search_context import DEADLOCK
from modelcheck.explicit.cpython.spec_model import module_signature
from modelcheck.explicit.engines.native_counterexamples import (
    HitLocation,
    TraceBuilder,
    hit_location,
)
from modelcheck.explicit.hits import Hit, HitLog
from modelcheck.explicit.limits import STOP_EXCEPTIONS, LimitMonitor, reason_of
from modelcheck.ir.claims import ClaimKind
from modelcheck.semantics.results.verdict import (
    ActionCount,
    Method,
    Reason,
    Result,
    Statistics,
    Symmetry,
)

if TYPE_CHECKING:
    from modelcheck.explicit.abi.claim_bits import ClaimBits
    from modelcheck.explicit.search.interface import SearchResult
    from modelcheck.explicit.symmetry.permutations import SymmetryGroup
    from modelcheck.ir.module import Module


@dataclass(frozen=True)
class ResultBuilder:
    """Builds the `Result` of a native search for the claims in `names`."""

    module: Module
    names: frozenset[str] | None
    bits: ClaimBits
    group: SymmetryGroup
    found: SearchResult
    witness: TraceBuilder

    def result(self, monitor: LimitMonitor) -> Result:
        """Return the verdicts, with every trace replayed.

        If a limit or an interrupt prevents that, every claim is inconclusive.
        """
        try:
            return monitor.telling(lambda: self._result(self.findings(), self.found.stopped))
        except STOP_EXCEPTIONS as error:
            return self._result(HitLog(), reason_of(error))

    def findings(self) -> HitLog[HitLocation]:
        """Return the first hit of each claim and cover."""
        hits: HitLog[HitLocation] = HitLog(raisers=self.witness.raisers)
        for hit, where in self._said():
            hits.add(hit, where.depth, where)
        return hits

    def _result(self, hits: HitLog[HitLocation], stopped: Reason | None) -> Result:
        search, module, replay_hit = self.found, self.module, self.witness.shown
        claims = module_signature(module).claims
        counts = zip(module.actions, search.taken, strict=True)
        properties = hits.properties(claims, self.names, stopped, replay_hit)
        return Result(
            method=Method.EXHAUSTIVE,
            figures=Statistics(search.distinct, search.generated, search.depth),
            complete=stopped is None,
            stopped=stopped,
            properties=properties,
            covers=hits.covers(claims, self.names, replay_hit),
            actions=tuple(ActionCount(each.name, count) for each, count in counts),
            assumptions=self.witness.assumptions,
            engine="native",
            symmetry=Symmetry(self.group.names, self.group.order),
            matched=self.witness.matched(),
            outside=search.store.stored - search.store.distinct,
            untested=self.witness.untested(properties) if stopped is None else (),
        )

    def _said(self) -> Iterator[tuple[Hit, HitLocation]]:
        """Yield the hit of each claim bit that was set, with where it was first set."""
        search, bits = self.found, self.bits
        for bit, claim in enumerate(bits.states):
            if bit in search.first and claim.kind.is_selectable:
                yield Hit(claim.name, claim.kind), hit_location(search, search.first[bit])
        for bit, claim in enumerate(bits.steps):
            if bit in search.steps and claim.kind.is_selectable:
                before, after = search.steps[bit]
                yield Hit(claim.name, claim.kind), hit_location(search, before, step_to=after)
        if DEADLOCK in search.first and (self.names is None or "deadlock" in self.names):
            where = hit_location(search, search.first[DEADLOCK], is_stuck=True)
            yield Hit("deadlock", ClaimKind.DEADLOCK), where
        yield from self.witness.others()
