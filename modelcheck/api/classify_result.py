"""The public, immutable result type returned by `classify()`."""

from __future__ import annotations

from dataclasses import dataclass, field
from typing import TYPE_CHECKING

from modelcheck.api.old_pickles import register_old_names
from modelcheck.conformance.classify.report import history_name
from modelcheck.conformance.classify.result import LogClassification
from modelcheck.formats import LOG_CLASSIFICATION
from modelcheck.lang.values import Map
from modelcheck.report.terminal import RenderOptions

if TYPE_CHECKING:
    from modelcheck.api.conform_result import Form
    from modelcheck.conformance.classify.history import History
    from modelcheck.conformance.classify.run import Verdict


@dataclass(frozen=True)
class HistoryResult:
    """The verdicts on the broadcast, multicast or consensus events of a log."""

    kind: str
    """The kind of history."""
    name: str
    """The textbook name of what it guarantees."""
    verdicts: Map[str, Verdict]
    """The verdict on each guarantee."""
    because: Map[str, str]
    """For each guarantee that is violated or outstanding, the reason."""
    lines: Map[str, tuple[tuple[str, int], ...]]
    """For each such guarantee, the lines that show it, as pairs of a path and a number."""


@dataclass(frozen=True)
class ClassifyResult:
    """The result of `classify`, which is true exactly when `mc classify` would exit with 0."""

    exit_code: int
    """The exit code of `mc classify`."""
    histories: tuple[HistoryResult, ...]
    """A `HistoryResult` for each history in the log."""
    _result: LogClassification = field(compare=False, repr=False)

    def __bool__(self) -> bool:
        """Return whether the log has events, and no promise is violated or vacuous."""
        return self.exit_code == 0

    def must_hold(self) -> None:
        """Raise an `AssertionError` with the report, unless the result is true."""
        __tracebackhide__ = True  # pytest shows only the report.
        if not self:
            raise AssertionError(self.report())

    def report(self, form: Form = "text") -> str:
        """Return the report in a format of `mc classify --report`."""
        part = LOG_CLASSIFICATION.render(self._result, form, RenderOptions())
        return LOG_CLASSIFICATION.join([part], form, self._result.label)


def to_classify_result(result: LogClassification) -> ClassifyResult:
    """Convert the result of the command."""
    return ClassifyResult(int(result.exit_code), tuple(map(_convert, result.histories)), result)


def _convert(history: History) -> HistoryResult:
    shown = {name: it.witnesses[0] for name, it in history.guarantees.items() if it.witnesses}
    return HistoryResult(
        history.kind,
        history_name(history),
        Map((name, it.verdict) for name, it in history.guarantees.items()),
        Map((name, it.explanation) for name, it in shown.items()),
        Map((name, tuple(event.origin for event in it.events)) for name, it in shown.items()),
    )


register_old_names()
