"""Result types for `mc gate`: one row per job."""

from __future__ import annotations

from dataclasses import dataclass
from typing import TYPE_CHECKING

if TYPE_CHECKING:
    from modelcheck.semantics.results.verdict import Reason, Statistics
    from modelcheck.source.diagnostic import Diagnostic
    from modelcheck.source.toml import TomlValue


@dataclass(frozen=True)
class GateRow:
    """A spec or a twin under a model; without a `model`, a file of which nothing can be run.

    `result` and `figures` are what was found without symmetry, `orbits` the distinct states with
    it; `None` where nothing was established.  `stopped` says why a run did not come to its end,
    `notes` what a person should know of how it was looked at, `found` what its table in a manifest
    must say, where all was seen.  One that `is_remembered` was made by an earlier gate.
    `says` has what the claims that were found to hold say, and under "" what the class does;
    `lemmas` names those of them that help to prove others.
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
    is_remembered: bool = False
    says: tuple[tuple[str, str], ...] = ()
    lemmas: tuple[str, ...] = ()

    @property
    def title(self) -> str:
        """The row's name: what is run, and under which model."""
        return self.spec if self.model is None else f"{self.spec} ({self.model})"


@dataclass(frozen=True)
class SkippedModel:
    """A spec under a slow model, which a gate leaves to `mc gate --all`."""

    spec: str
    model: str

    @property
    def file(self) -> str:
        """The file of the spec."""
        return self.spec.partition("::")[0]

    @property
    def title(self) -> str:
        """The name as that of a row."""
        return f"{self.spec} ({self.model})"


@dataclass(frozen=True)
class GateResult:
    """All the rows of a gate, in the order of specs, models and twins.

    `notes` say what of a folder was passed over, and those of the rows, each once.
    """

    path: str
    rows: tuple[GateRow, ...]
    seconds: float
    exit_code: int
    not_run: tuple[SkippedModel, ...] = ()
    notes: tuple[str, ...] = ()

    @property
    def remembered(self) -> int:
        """How many runs were made by earlier gates."""
        return sum(row.is_remembered for row in self.rows)

    @property
    def red(self) -> tuple[GateRow, ...]:
        """The rows that are not as declared."""
        return tuple(row for row in self.rows if row.findings)
