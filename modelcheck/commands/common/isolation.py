"""Run a spec in a child process of its own, and turn a crash into a diagnostic."""

from __future__ import annotations

from collections.abc import Callable, Generator
from typing import TypeVar

from modelcheck.commands.common.exit_status import InconclusiveError
from modelcheck.commands.common.rejected_spec import RejectedSpec
from modelcheck.host.supervisor import (
    ChildCrash,
    ProgressCallback,
    Work,
    call_in_child,
    stream_from_child,
)
from modelcheck.report.saved_traces.errors import crash_diagnostic
from modelcheck.source.diagnostic import SpecError
from modelcheck.source.exit_codes import ExitCode

_T = TypeVar("_T")


def stream_isolated(
    spec: str, work: Work[_T], on_progress: ProgressCallback | None = None
) -> Generator[_T | RejectedSpec]:
    """Yield the results of `work` on `spec`, followed by a rejection (MC374) if its child dies."""
    try:
        yield from stream_from_child(work, on_progress)
    except ChildCrash as crash:
        yield RejectedSpec(spec, _crash_error(spec, crash))


def call_isolated(spec: str, function: Callable[..., _T], *arguments: object) -> _T:
    """Return `function(*arguments)`, which runs `spec`.

    Raises: what `function` raises; `InconclusiveError` or `SpecError` (MC374) if its child dies.
    """
    try:
        return call_in_child(function, *arguments)
    except ChildCrash as crash:
        raise _crash_error(spec, crash) from None


def _crash_error(spec: str, crash: ChildCrash) -> SpecError | InconclusiveError:
    diagnostic = crash_diagnostic(spec, crash)
    if crash.exit_code == ExitCode.REJECTED:  # A stuck import; the child has reported MC119.
        return SpecError(diagnostic)
    return InconclusiveError(diagnostic)
