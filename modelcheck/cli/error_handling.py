"""Map an uncaught exception to an exit code and diagnostics."""

from __future__ import annotations

import errno
from dataclasses import dataclass
from pathlib import Path
from typing import TYPE_CHECKING, Final

import click

from modelcheck.report.no_verdict import NoVerdictReason
from modelcheck.report.saved_traces.errors import NoResult
from modelcheck.source.diagnostic import ConfigError, SpecError
from modelcheck.source.exit_codes import ExitCode

if TYPE_CHECKING:
    from modelcheck.source.diagnostic import Diagnostic

_RESOURCE_ERRNOS: Final = frozenset({errno.EMFILE, errno.ENFILE, errno.ENOMEM, errno.EAGAIN})
"""What the system says when it has no more of something."""


@dataclass(frozen=True)
class Failure:
    """An end without a verdict: why, the exit code, and at least one finding."""

    why: NoVerdictReason
    exit_code: int
    findings: tuple[Diagnostic, ...]


def classify_exception(error: BaseException) -> Failure:
    """Say what an exception that ends a run means; what is not known is a bug of the checker."""
    match error:
        case SpecError(diagnostics=findings):
            return Failure(NoVerdictReason.REFUSED, ExitCode.REJECTED, findings)
        case ConfigError(diagnostics=findings):
            return Failure(NoVerdictReason.REFUSED, ExitCode.USAGE, findings)
        case KeyboardInterrupt() | click.Abort():
            return _interrupted()
        case click.ClickException(exit_code=code):
            said = error.format_message()
            return Failure(
                NoVerdictReason.REFUSED, code, (NoResult(said, "`--help` shows how to call it"),)
            )
        case OSError(errno=number, strerror=str(says)) if number in _RESOURCE_ERRNOS:
            return _resource_failure(says)
        case MemoryError():
            return _resource_failure("Cannot allocate memory")
        case FileNotFoundError() if not _cwd_exists():
            why = "the folder that `mc` was called in is gone"
            return Failure(
                NoVerdictReason.REFUSED, ExitCode.USAGE, (NoResult(why, "go to one that exists"),)
            )
        case _ if isinstance(error.__cause__, KeyboardInterrupt):  # as Python wraps it in classes
            return _interrupted()
        case _:
            why = f"the checker has a bug, {type(error).__name__}: {error}"
            advice = "report it, with what `mc` printed on standard error"
            return Failure(NoVerdictReason.BUG, ExitCode.BUG, (NoResult(why, advice),))


def _resource_failure(what: str) -> Failure:
    why = f"the system has no more for this run: {what}"
    advice = "close other programs, or raise the limits of the shell (`ulimit -a`)"
    return Failure(NoVerdictReason.UNFINISHED, ExitCode.INCONCLUSIVE, (NoResult(why, advice),))


def _interrupted() -> Failure:
    finding = NoResult("the run was interrupted", "let it come to its end")
    return Failure(NoVerdictReason.INTERRUPTED, ExitCode.INCONCLUSIVE, (finding,))


def _cwd_exists() -> bool:
    """Tell whether the working folder is there."""
    try:
        Path.cwd()
    except OSError:
        return False
    return True
