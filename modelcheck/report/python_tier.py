"""The note on a spec that is outside the compiled subset, for every report format."""

from __future__ import annotations

from dataclasses import dataclass, replace
from typing import TYPE_CHECKING, Final

from modelcheck.ir.claims import ClaimKind
from modelcheck.ir.types import SortType
from modelcheck.semantics.results.verdict import Method
from modelcheck.source.diagnostic import NotCompilable
from modelcheck.source.quoting import escape_controls

if TYPE_CHECKING:
    from collections.abc import Iterator, Sequence

    from modelcheck.ir.module import Module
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
    """Why a spec is not compiled, and what the check lacks.  `reasons` has one for each line."""

    reasons: tuple[Diagnostic, ...]
    is_symmetry_off: bool = False
    skipped_checks: tuple[str, ...] = ()

    @classmethod
    def from_reasons(
        cls, reasons: Sequence[Diagnostic], searched: Module | None = None
    ) -> PythonTierNote:
        """Return the note on `reasons`; `searched` is the spec, if its search is exhaustive."""
        first = {(each.span.path, each.span.line): each for each in reversed(reasons)}
        types = () if searched is None else (each.type for each in searched.named)
        return cls(
            tuple(each for each in reasons if each in first.values()),
            any(isinstance(each, SortType) and each.symmetric and each.size > 1 for each in types),
        )

    @property
    def blockers(self) -> list[str]:
        """The place, construct and code of each reason, and its help unless that is a repeat."""
        lines: list[str] = []
        for each in self.reasons:
            place = f"{escape_controls(each.span.path)}:{each.span.line}"
            lines.append(f"{place}: {each.message} [{each.code}]")
            if advice := each.advice if isinstance(each, NotCompilable) else each.help:
                lines.append(f"help: {advice}")
        return [*dict.fromkeys(lines)]

    @property
    def summary(self) -> str:
        symmetry = ", without symmetry reduction" if self.is_symmetry_off else ""
        return f"not compiled, so checked by the slower Python engine{symmetry}"

    @property
    def skipped(self) -> str:
        """The vacuity checks that did not run, or "" if the search would not have run them."""
        checks = ", ".join(_VACUITY_CHECKS[each] for each in self.skipped_checks)
        return checks and f"the vacuity checks for {checks}"

    @property
    def text(self) -> str:
        """The whole note, on one line."""
        skipped = f"; not run: {self.skipped}" if self.skipped else ""
        return f"{self.summary}: {'; '.join(self.blockers)}{skipped}"


def python_tier_note(outcome: Outcome) -> PythonTierNote | None:
    """Return the note for a spec on the Python tier, or `None` if it was compiled."""
    if not outcome.not_compiled:
        return None
    is_exhaustive = outcome.result.method is Method.EXHAUSTIVE
    return replace(
        PythonTierNote.from_reasons(
            outcome.not_compiled, outcome.module if is_exhaustive else None
        ),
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
