"""The result of `mc classify LOG`, which `commands/classify/logs.py` builds."""

from __future__ import annotations

from collections.abc import Mapping, Sequence
from typing import Final

from modelcheck.conformance.classify.history import History
from modelcheck.conformance.request import ClassifyRequest
from modelcheck.logs.entries import Assumption
from modelcheck.results.conformance import Counts, Skipped
from modelcheck.source.exit_codes import ExitCode
from modelcheck.source.frozen import frozen

_MAX_NAMED_FILES: Final = 3


@frozen
class LogClassification:
    """The histories of the log in `request`, and what was left out of them."""

    request: ClassifyRequest
    """With its globs and aliases expanded."""
    aliases: Mapping[str, Sequence[str]]
    """The guarantees for which each promise such as `exactly_once` stood."""
    files: tuple[str, ...]
    histories: tuple[History, ...]
    split: str | None
    inferred: tuple[str, ...]
    skipped: tuple[Skipped, ...]
    ignored: Counts
    exit_code: ExitCode
    seconds: float
    advice: str = ""
    """How to name the events, if there are no histories."""
    assumptions: tuple[Assumption, ...] = ()
    """Those of all files and histories."""

    @property
    def label(self) -> str:
        first, *others = paths = sorted(self.request.logs)
        return (
            f"{first} and {len(others):,} other files"
            if len(paths) > _MAX_NAMED_FILES
            else ", ".join(paths)
        )

    @property
    def is_stopped_by_strict(self) -> bool:
        """Whether nothing promised is violated, but `--strict` rejects the assumptions."""
        is_undecided = self.exit_code == ExitCode.UNREACHED
        return self.request.strict and bool(self.assumptions) and is_undecided
