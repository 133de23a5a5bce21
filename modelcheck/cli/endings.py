"""What it means when a run ends with an exception: an exit code, and what a report says."""

from __future__ import annotations

import errno
from dataclasses import dataclass
from pathlib import Path
from typing import TYPE_CHECKING, Final

import click

from modelcheck.report.errors import NoResult
from modelcheck.report.unjudged import Why
from modelcheck.source.diagnostic import ConfigError, SpecError
from modelcheck.source.exits import Exit

if TYPE_CHECKING:
    from modelcheck.source.diagnostic import Diagnostic

_SHORT: Final = frozenset({errno.EMFILE, errno.ENFILE, errno.ENOMEM, errno.EAGAIN})
"""What the system says when it has no more of something."""


@dataclass(frozen=True)
class Ending:
    """An end without a verdict: why, the exit code, and at least one finding."""

    why: Why
    exit_code: int
    findings: tuple[Diagnostic, ...]


def ending_of(error: BaseException) -> Ending:
    """Say what an exception that ends a run means; what is not known is a bug of the checker."""
    match error:
        case SpecError(diagnostics=findings):
            return Ending(Why.REFUSED, Exit.REJECTED, findings)
        case ConfigError(diagnostics=findings):
            return Ending(Why.REFUSED, Exit.USAGE, findings)
        case KeyboardInterrupt() | click.Abort():
            return _interrupted()
        case click.ClickException(exit_code=code):
            said = error.format_message()
            return Ending(Why.REFUSED, code, (NoResult(said, "`--help` shows how to call it"),))
        case OSError(errno=number, strerror=str(says)) if number in _SHORT:
            return _short_of(says)
        case MemoryError():
            return _short_of("Cannot allocate memory")
        case FileNotFoundError() if not _is_somewhere():
            why = "the folder that `mc` was called in is gone"
            return Ending(Why.REFUSED, Exit.USAGE, (NoResult(why, "go to one that exists"),))
        case _ if isinstance(error.__cause__, KeyboardInterrupt):  # as Python wraps it in classes
            return _interrupted()
        case _:
            why = f"the checker has a bug, {type(error).__name__}: {error}"
            advice = "report it, with what `mc` printed on standard error"
            return Ending(Why.BUG, Exit.BUG, (NoResult(why, advice),))


def _short_of(what: str) -> Ending:
    why = f"the system has no more for this run: {what}"
    advice = "close other programs, or raise the limits of the shell (`ulimit -a`)"
    return Ending(Why.UNFINISHED, Exit.INCONCLUSIVE, (NoResult(why, advice),))


def _interrupted() -> Ending:
    finding = NoResult("the run was interrupted", "let it come to its end")
    return Ending(Why.INTERRUPTED, Exit.INCONCLUSIVE, (finding,))


def _is_somewhere() -> bool:
    """Tell whether the working folder is there."""
    try:
        Path.cwd()
    except OSError:
        return False
    return True
