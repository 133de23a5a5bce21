"""Result types for `mc gate`: one row per job."""

from __future__ import annotations

from dataclasses import field
from typing import TYPE_CHECKING

from modelcheck.ir.claims import ClaimNames
from modelcheck.source.frozen import frozen

if TYPE_CHECKING:
    from modelcheck.results.outcome import Outcome
    from modelcheck.results.verdict import DeadMessages, Reason, Statistics
    from modelcheck.source.decoding import TomlValue
    from modelcheck.source.diagnostic import Diagnostic


@frozen
class GateRow:
    """The result of a spec or variant under one model; without `model`, of an unusable file.

    `result` and `figures` come from the search without symmetry reduction, and `orbits` counts the
    distinct states with it; each is `None` if unknown. `stopped` says why the search ended early,
    and `notes` are caveats about the check. `found` is the manifest table that matches a complete
    search. `is_cached` marks a cached row. `descriptions` has the descriptions of the claims that
    hold, and that of the class under "". `lemmas` names the lemmas among them. `violations` has
    the counterexamples that the manifest does not expect. `names` resolves the manifest's names.
    """

    spec: str
    model: str | None
    result: str | None
    figures: Statistics | None
    orbits: int | None
    seconds: float
    findings: tuple[Diagnostic, ...]
    exit_code: int
    stopped: Reason | None = None
    notes: tuple[str, ...] = ()
    found: dict[str, TomlValue] | None = None
    is_cached: bool = False
    descriptions: tuple[tuple[str, str], ...] = ()
    lemmas: tuple[str, ...] = ()
    names: ClaimNames = field(default=ClaimNames(), compare=False, repr=False)
    violations: Outcome | None = field(default=None, compare=False, repr=False)
    is_partial: bool = False
    """Whether the search was given up after its violations, which are all that `found` has."""
    has_path_states: bool = False
    has_order_sites: bool = False
    dead_messages: DeadMessages | None = None
    is_variant: bool = False
    involves_slow_model: bool = False
    is_brief: bool = False
    """Whether the manifest lists only claims for this class."""

    @property
    def file(self) -> str:
        """The path of the spec's file."""
        return self.spec.partition("::")[0]

    @property
    def violation_findings(self) -> tuple[Diagnostic, ...]:
        """The diagnostics of `violations`, with which `findings` starts."""
        return self.findings[: len(self.violations.result.properties)] if self.violations else ()

    @property
    def title(self) -> str:
        """The spec, followed by the model in parentheses."""
        return self.spec if self.model is None else f"{self.spec} ({self.model})"


@frozen
class SkippedModel:
    """A spec under a slow model, which only `mc gate --all` runs."""

    spec: str
    model: str
    is_brief: bool = field(default=False, compare=False)

    @property
    def file(self) -> str:
        """The path of the spec's file."""
        return self.spec.partition("::")[0]

    @property
    def title(self) -> str:
        """The title that its `GateRow` would have."""
        return f"{self.spec} ({self.model})"


@frozen
class GateResult:
    """All rows of a gate, ordered by spec, model and variant.

    `notes` has the warnings about the folder and the rows' notes, without duplicates.
    """

    path: str
    rows: tuple[GateRow, ...]
    seconds: float
    exit_code: int
    not_run: tuple[SkippedModel, ...] = ()
    notes: tuple[str, ...] = ()

    @property
    def cached_count(self) -> int:
        """The number of cached rows."""
        return sum(row.is_cached for row in self.rows)

    @property
    def failed_rows(self) -> tuple[GateRow, ...]:
        """The rows that have diagnostics."""
        return tuple(row for row in self.rows if row.findings)
