"""Public, immutable result types returned by `conform()`."""

from __future__ import annotations

from collections.abc import Sequence
from dataclasses import dataclass, field
from importlib import import_module
from typing import Literal, TypeAlias

from modelcheck.api.old_pickles import register_old_names
from modelcheck.conformance.report import totals_text
from modelcheck.formats import CONFORMANCE
from modelcheck.lang.values import Map
from modelcheck.report.terminal import RenderOptions
from modelcheck.results.conformance import Conformance
from modelcheck.runner.exit_status import worst_exit_code

Verdict: TypeAlias = Literal["conforms", "differs", "violated", "empty", "inconclusive"]
Form: TypeAlias = Literal["text", "json", "html", "junit", "sarif", "github", "markdown"]


@dataclass(frozen=True)
class LogResult:
    """The result for one log.

    `log`, `verdict`, `reason`, `detail`, `exit_code`, `events`, `explained`, `sizes`, `inferred`,
    `skipped`, `ignored`, `unchecked`, `hidden` and `unseen` are as in its JSON report.
    """

    log: str
    verdict: Verdict
    reason: str | None
    detail: str | None
    exit_code: int
    events: int
    explained: int
    path: str | None
    """The file of the first event that nothing explains.

    If the verdict is inconclusive, that event is only a suspect.
    """
    line: int | None
    """The line of that event."""
    because: str | None
    """Why no step explains it."""
    allowed: tuple[str, ...]
    """What the spec permits instead."""
    violated: tuple[str, ...]
    """With `claims=True`, the claims that no explaining trace keeps, alone or else together."""
    sizes: Map[str, int]
    skipped: Map[str, int]
    ignored: Map[str, int]
    unchecked: Map[str, int]
    hidden: Map[str, int]
    unseen: tuple[str, ...]
    inferred: tuple[str, ...] = ()


@dataclass(frozen=True)
class ConformResult:
    """The result of `conform`, which is true exactly when `mc conform` would exit with 0."""

    spec: str
    verdict: Verdict
    """`"conforms"`, `"differs"`, `"violated"`, `"empty"` or `"inconclusive"`, for the worst log."""
    exit_code: int
    """The exit code of `mc conform`."""
    logs: tuple[LogResult, ...]
    """A `LogResult` for each independent log."""
    seconds: float = field(compare=False)
    _results: tuple[Conformance, ...] = field(compare=False, repr=False)

    def __bool__(self) -> bool:
        """Return whether every log conforms."""
        return self.exit_code == 0

    def must_conform(self) -> None:
        """Raise an `AssertionError` with the reports of the logs that do not conform, if any."""
        __tracebackhide__ = True  # pytest shows only the report.
        if failed := [result for result in self._results if result.exit_code]:
            raise AssertionError(_render(failed, "text"))

    def report(self, form: Form = "text") -> str:
        """Return the report in a format of `mc conform --report`."""
        return _render(self._results, form)

    def __repr__(self) -> str:
        """Summarise the verdict in one line."""
        if len(self.logs) > 1:
            return f"<{self.spec}: {totals_text([result.verdict for result in self._results])}>"
        log = self.logs[0]  # pyright: ignore[reportGeneralTypeIssues]
        detail = f"{log.path}:{log.line}" if log.verdict == "differs" and log.path else log.reason
        return f"<{self.spec}: {self.verdict}{f' ({detail})' if detail else ''}>"


def to_conform_result(results: Sequence[Conformance]) -> ConformResult:
    """Convert the results of one or more logs."""
    logs = tuple(map(_to_log_result, results))
    code = int(worst_exit_code(log.exit_code for log in logs))
    verdict: Verdict = next(log.verdict for log in logs if log.exit_code == code)
    seconds = sum(result.seconds for result in results)
    return ConformResult(results[0].spec, verdict, code, logs, seconds, tuple(results))


def _to_log_result(result: Conformance) -> LogResult:
    divergence = result.divergence
    return LogResult(
        log=result.log,
        verdict=result.verdict.value,
        reason=result.reason_code,
        detail=result.reason,
        exit_code=int(result.exit_code),
        events=result.events,
        explained=result.explained,
        path=None if divergence is None else divergence.blamed.path,
        line=None if divergence is None else divergence.blamed.line,
        because=None if divergence is None else "\n".join(divergence.blamed.because),
        allowed=() if divergence is None else divergence.allowed,
        violated=() if result.claims is None else result.claims.violated_names,
        sizes=Map(result.sizes + result.kept),
        skipped=Map((skip.kind, skip.count) for skip in result.skipped),
        ignored=Map(result.ignored),
        unchecked=Map(result.unchecked),
        hidden=Map(result.hidden),
        unseen=result.unseen,
        inferred=result.inferred,
    )


def _render(results: Sequence[Conformance], form: str) -> str:
    parts = [CONFORMANCE.render(result, form, RenderOptions()) for result in results]
    return CONFORMANCE.join(parts, form, results[0].spec)


import_module("modelcheck.results.state_analysis")  # Old pickles name it.
register_old_names()
