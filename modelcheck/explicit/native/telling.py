"""From what a search saw, as bits and numbers, to what a person is told."""

from __future__ import annotations

from collections.abc import Iterator
from dataclasses import dataclass
from typing import TYPE_CHECKING, Protocol

from modelcheck.explicit.native.kernel.fields import DEADLOCK
from modelcheck.explicit.reference.findings import Finding, Findings, Hit
from modelcheck.explicit.reference.watch import ENDS, Watch, reason_of
from modelcheck.ir.claims import ClaimKind
from modelcheck.semantics.verdict import ActionCount, Figures, Method, Reason, Result, Symmetry

if TYPE_CHECKING:
    from modelcheck.explicit.native.meaning import Bits
    from modelcheck.explicit.native.searched import Found
    from modelcheck.explicit.native.symmetry.permutations import Group
    from modelcheck.ir.module import Module
    from modelcheck.semantics.trace import Trace
    from modelcheck.semantics.untested import Untested
    from modelcheck.semantics.verdict import AssumptionResult, Matched, PropertyResult


@dataclass(frozen=True)
class Where:
    """Where something was found: in the last of these packed states, or beyond it.

    `step_to` is the state that a step from there leads to, where the finding is about a step;
    `raises` says that it is about a step that raises, `is_stuck` that about there being none.
    """

    path: tuple[int, ...]
    step_to: int | None = None
    raises: bool = False
    is_stuck: bool = False

    @property
    def depth(self) -> int:
        """The steps of a run that shows it."""
        return len(self.path) - 1 + (self.step_to is not None or self.raises)


class Witness(Protocol):
    """Knows the runs to what a search saw, as the class takes them."""

    @property
    def raisers(self) -> set[str]:
        """The claims that raised somewhere."""
        ...

    @property
    def assumptions(self) -> tuple[AssumptionResult, ...]:
        """What the spec assumes of its parameters."""
        ...

    def others(self) -> Iterator[tuple[Hit, Where]]:
        """Give what was seen that no bit stands for."""
        ...

    def shown(self, finding: Finding[Where]) -> tuple[Trace, Hit]:
        """Give the run to a finding, and the hit at its end."""
        ...

    def matched(self) -> tuple[Matched, ...]:
        """Give what was seen of the abstract specs, for each refinement that was asked for."""
        ...

    def untested(self, properties: tuple[PropertyResult, ...]) -> tuple[Untested, ...]:
        """Give what was not put to the test, though every state was seen, with these verdicts."""
        ...


@dataclass(frozen=True)
class Telling:
    """A search of a spec, and who knows the runs to what it saw; `names` was asked for."""

    module: Module
    names: frozenset[str] | None
    bits: Bits
    group: Group
    found: Found
    witness: Witness

    def result(self, watch: Watch) -> Result:
        """Give the result, with every run replayed.

        Whatever ends that leaves the figures: nothing is then said of any claim.
        """
        try:
            return watch.telling(self._told)
        except ENDS as end:
            return self._result(Findings(), reason_of(end))

    def _told(self) -> Result:
        return self._result(self.findings(), self.found.stopped)

    def findings(self) -> Findings[Where]:
        """Give what the search saw."""
        findings: Findings[Where] = Findings(raisers=self.witness.raisers)
        for hit, where in self._said():
            findings.add(hit, where.depth, where)
        return findings

    def _result(self, findings: Findings[Where], stopped: Reason | None) -> Result:
        found, module, shown = self.found, self.module, self.witness.shown
        counts = zip(module.actions, found.taken, strict=True)
        properties = findings.properties(module, self.names, stopped, shown)
        return Result(
            method=Method.EXHAUSTIVE,
            figures=Figures(found.distinct, found.generated, found.depth),
            complete=stopped is None,
            stopped=stopped,
            properties=properties,
            covers=findings.covers(module, self.names, shown),
            actions=tuple(ActionCount(each.name, taken) for each, taken in counts),
            assumptions=self.witness.assumptions,
            engine="native",
            symmetry=Symmetry(self.group.names, self.group.order),
            matched=self.witness.matched(),
            outside=found.arrays.stored - found.arrays.distinct,
            untested=self.witness.untested(properties) if stopped is None else (),
        )

    def _said(self) -> Iterator[tuple[Hit, Where]]:
        """Give what each bit says that was seen, and where it was seen first."""
        found, bits = self.found, self.bits
        for number, claim in enumerate(bits.states):
            if number in found.first and claim.kind.is_asked_for:
                yield Hit(claim.name, claim.kind), where_of(found, found.first[number])
        for number, claim in enumerate(bits.steps):
            if number in found.steps and claim.kind.is_asked_for:
                before, after = found.steps[number]
                yield Hit(claim.name, claim.kind), where_of(found, before, step_to=after)
        if DEADLOCK in found.first and (self.names is None or "deadlock" in self.names):
            where = where_of(found, found.first[DEADLOCK], is_stuck=True)
            yield Hit("deadlock", ClaimKind.DEADLOCK), where
        yield from self.witness.others()


def where_of(
    found: Found,
    index: int,
    *,
    step_to: int | None = None,
    raises: bool = False,
    is_stuck: bool = False,
) -> Where:
    """Say that something was found in the state of this number, or beyond it."""
    return Where(tuple(found.path(index)), step_to, raises, is_stuck)
