"""The note on a spec that is outside the compiled subset, for every report format."""

from __future__ import annotations

from dataclasses import dataclass, replace
from typing import TYPE_CHECKING, Final

from modelcheck.ir.claims import ClaimKind
from modelcheck.ir.types import SortType
from modelcheck.semantics.results.verdict import Method
from modelcheck.source.quoting import escape_controls

if TYPE_CHECKING:
    from collections.abc import Iterator, Sequence

    from modelcheck.report.results.outcome import Outcome
    from modelcheck.source.diagnostic import Diagnostic

_VACUITY_CHECKS: Final = {
    "clause_coverage": "unreached clauses",
    "unused_parameters": "unused parameters",
    "vacuous_liveness": "vacuous liveness",
    "hidden_deadlock": "deadlocks hidden by always-enabled actions",
}
"""The vacuity checks that need the IR: their names in JSON, and what they look for."""


@dataclass(frozen=True)
class PythonTierNote:
    """Why a spec is not compiled (`reason` is the first cause), and what the check lacks."""

    reason: Diagnostic
    other_lines: int
    is_symmetry_off: bool = False
    skipped_checks: tuple[str, ...] = ()

    @classmethod
    def from_reasons(cls, reasons: Sequence[Diagnostic]) -> PythonTierNote:
        """Return the note on the first of `reasons`, which counts the lines of the others."""
        return cls(reasons[0], len({(each.span.path, each.span.line) for each in reasons}) - 1)

    @property
    def cause(self) -> str:
        """The place, the construct and its code."""
        span = self.reason.span
        return (
            f"{escape_controls(span.path)}:{span.line}: {self.reason.message} [{self.reason.code}]"
        )

    @property
    def summary(self) -> str:
        symmetry = ", without symmetry reduction" if self.is_symmetry_off else ""
        return f"not compiled, so checked by the slower Python engine{symmetry}"

    @property
    def fix(self) -> str:
        """What to write for full speed, and how to see the other causes."""
        count = f"{self.other_lines} more line{'s' if self.other_lines > 1 else ''}"
        others = f"; `mc check --engine native` lists {count}" if self.other_lines else ""
        return f"for full speed: {self.reason.help}{others}"

    @property
    def skipped(self) -> str:
        """The vacuity checks that did not run, or "" if the search would not have run them."""
        checks = ", ".join(_VACUITY_CHECKS[each] for each in self.skipped_checks)
        return checks and f"the vacuity checks for {checks}"

    @property
    def text(self) -> str:
        """The whole note, on one line."""
        skipped = f"; not run: {self.skipped}" if self.skipped else ""
        return f"{self.summary}: {self.cause}; {self.fix}{skipped}"


def python_tier_note(outcome: Outcome) -> PythonTierNote | None:
    """Return the note for a spec on the Python tier, or `None` if it was compiled."""
    if not outcome.not_compiled:
        return None
    sorts = (each.type for each in outcome.module.named if isinstance(each.type, SortType))
    is_exhaustive = outcome.result.method is Method.EXHAUSTIVE
    return replace(
        PythonTierNote.from_reasons(outcome.not_compiled),
        is_symmetry_off=is_exhaustive and any(each.symmetric and each.size > 1 for each in sorts),
        skipped_checks=tuple(_skipped_checks(outcome)) if is_exhaustive else (),
    )


def _skipped_checks(outcome: Outcome) -> Iterator[str]:
    """Yield the vacuity checks that this search would have run on compiled code."""
    module, result = outcome.module, outcome.result
    if result.complete:
        yield from ("clause_coverage", "unused_parameters")
    if module.temporal and result.is_exhaustive_within_constraints:
        yield "vacuous_liveness"
    if result.complete and not module.claims_of_kind(ClaimKind.FINAL):
        yield "hidden_deadlock"
