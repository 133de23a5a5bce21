"""Decode the claim bits and state ids of a native search into verdicts."""

from __future__ import annotations

from collections.abc import Iterator
from dataclasses import dataclass
from typing import TYPE_CHECKING

from modelcheck.explicit.abi.kernel_structs import DEADLOCK
from modelcheck.explicit.claim_hits import Hit, HitLog
from modelcheck.explicit.cpython.spec_model import module_signature
from modelcheck.explicit.engines.native_counterexamples import (
    HitLocation,
    TraceBuilder,
    hit_location,
)
from modelcheck.ir.claims import ClaimKind
from modelcheck.limits import STOP_EXCEPTIONS, Deadline, stop_reason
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
    from modelcheck.explicit.search.interface import SearchOutcome
    from modelcheck.explicit.symmetry.permutations import SymmetryGroup
    from modelcheck.ir.module import Module


@dataclass(frozen=True)
class ResultBuilder:
    """Builds the `Result` of a native search for the claims in `names`."""

    module: Module
    names: frozenset[str] | None
    bits: ClaimBits
    group: SymmetryGroup
    search: SearchOutcome
    traces: TraceBuilder

    def build_result(self, deadline: Deadline) -> Result:
        """Return the verdicts, with every trace replayed.

        If a limit or an interrupt prevents that, every claim is inconclusive.
        """
        try:
            return deadline.run_with_grace_period(
                lambda: self._result_from(self.collect_hits(), self.search.stopped)
            )
        except STOP_EXCEPTIONS as error:
            return self._result_from(HitLog(), stop_reason(error))

    def collect_hits(self) -> HitLog[HitLocation]:
        """Return the first hit of each claim and cover."""
        hits: HitLog[HitLocation] = HitLog(raisers=self.traces.raisers)
        for hit, where in self._decode_claim_bits():
            hits.add(hit, where.depth, where)
        return hits

    def _result_from(self, hits: HitLog[HitLocation], stopped: Reason | None) -> Result:
        search, module, replay_hit = self.search, self.module, self.traces.replay_hit
        claims = module_signature(module).claims
        counts = zip(module.actions, search.action_counts, strict=True)
        properties = hits.claim_results(claims, self.names, stopped, replay_hit)
        return Result(
            method=Method.EXHAUSTIVE,
            statistics=Statistics(search.distinct, search.generated, search.depth),
            complete=stopped is None,
            stopped=stopped,
            properties=properties,
            covers=hits.cover_results(claims, self.names, replay_hit),
            actions=tuple(ActionCount(each.name, count) for each, count in counts),
            assumptions=self.traces.assumptions,
            engine="native",
            symmetry=Symmetry(self.group.names, self.group.order),
            refinement_coverage=self.traces.abstract_action_coverage(),
            excluded_states=search.store.stored_count - search.store.distinct_count,
            untested=self.traces.find_vacuity(properties) if stopped is None else (),
        )

    def _decode_claim_bits(self) -> Iterator[tuple[Hit, HitLocation]]:
        """Yield the hit of each claim bit that was set, with where it was first set."""
        search, bits = self.search, self.bits
        for bit, claim in enumerate(bits.states):
            if bit in search.first_states and claim.kind.is_selectable:
                yield Hit(claim.name, claim.kind), hit_location(search, search.first_states[bit])
        for bit, claim in enumerate(bits.steps):
            if bit in search.first_steps and claim.kind.is_selectable:
                before, after = search.first_steps[bit]
                yield Hit(claim.name, claim.kind), hit_location(search, before, step_to=after)
        if DEADLOCK in search.first_states and (self.names is None or "deadlock" in self.names):
            where = hit_location(search, search.first_states[DEADLOCK], is_stuck=True)
            yield Hit("deadlock", ClaimKind.DEADLOCK), where
        yield from self.traces.hits_without_bits()
