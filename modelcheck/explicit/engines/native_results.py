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
    """A search of a spec, and who knows the runs to what it saw; `names` was asked for."""

    module: Module
    names: frozenset[str] | None
    bits: ClaimBits
    group: SymmetryGroup
    found: SearchResult
    witness: TraceBuilder

    def result(self, watch: LimitMonitor) -> Result:
        """Give the result, with every run replayed.

        Whatever ends that leaves the figures: nothing is then said of any claim.
        """
        try:
            return watch.telling(self._told)
        except STOP_EXCEPTIONS as end:
            return self._result(HitLog(), reason_of(end))

    def _told(self) -> Result:
        return self._result(self.findings(), self.found.stopped)

    def findings(self) -> HitLog[HitLocation]:
        """Give what the search saw."""
        findings: HitLog[HitLocation] = HitLog(raisers=self.witness.raisers)
        for hit, where in self._said():
            findings.add(hit, where.depth, where)
        return findings

    def _result(self, findings: HitLog[HitLocation], stopped: Reason | None) -> Result:
        found, module, shown = self.found, self.module, self.witness.shown
        claims = module_signature(module).claims
        counts = zip(module.actions, found.taken, strict=True)
        properties = findings.properties(claims, self.names, stopped, shown)
        return Result(
            method=Method.EXHAUSTIVE,
            figures=Statistics(found.distinct, found.generated, found.depth),
            complete=stopped is None,
            stopped=stopped,
            properties=properties,
            covers=findings.covers(claims, self.names, shown),
            actions=tuple(ActionCount(each.name, taken) for each, taken in counts),
            assumptions=self.witness.assumptions,
            engine="native",
            symmetry=Symmetry(self.group.names, self.group.order),
            matched=self.witness.matched(),
            outside=found.store.stored - found.store.distinct,
            untested=self.witness.untested(properties) if stopped is None else (),
        )

    def _said(self) -> Iterator[tuple[Hit, HitLocation]]:
        """Give what each bit says that was seen, and where it was seen first."""
        found, bits = self.found, self.bits
        for number, claim in enumerate(bits.states):
            if number in found.first and claim.kind.is_selectable:
                yield Hit(claim.name, claim.kind), hit_location(found, found.first[number])
        for number, claim in enumerate(bits.steps):
            if number in found.steps and claim.kind.is_selectable:
                before, after = found.steps[number]
                yield Hit(claim.name, claim.kind), hit_location(found, before, step_to=after)
        if DEADLOCK in found.first and (self.names is None or "deadlock" in self.names):
            where = hit_location(found, found.first[DEADLOCK], is_stuck=True)
            yield Hit("deadlock", ClaimKind.DEADLOCK), where
        yield from self.witness.others()
