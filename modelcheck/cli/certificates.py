"""What `mc prove` does with certificates: it writes one, or checks one instead of proving."""

from __future__ import annotations

from collections.abc import Iterator
from dataclasses import dataclass
from pathlib import Path

import click
from click.core import ParameterSource

from modelcheck.cli.output import emit, write_report
from modelcheck.commands.errors import ExclusiveOptions
from modelcheck.commands.examining import SpecResult
from modelcheck.commands.proofs.certificates import serialize_certificate
from modelcheck.commands.proofs.recheck import recheck
from modelcheck.report.outcome import Outcome
from modelcheck.report.recheck_text import recheck_report
from modelcheck.report.rows import RenderOptions
from modelcheck.source.diagnostic import ConfigError
from modelcheck.source.exits import ExitCode

_RECHECK_OPTIONS = frozenset({"spec", "recheck", "seconds", "quiet", "color"})
"""What goes together with `--recheck`."""


def write_certificates(
    checked: Iterator[SpecResult], path: Path, *, silent: bool
) -> Iterator[SpecResult]:
    """Pass on what was checked, and write its certificate; tell so unless `silent`.

    Raises: `ConfigError` (MC306) when it cannot be written.
    """
    for each in checked:
        yield each
        if isinstance(each, Outcome) and each.result.certificate is not None:
            write_report(path, serialize_certificate(each.result.certificate))
            if not silent:
                emit(f"certificate in {path}")


@dataclass(frozen=True)
class RecheckArgs:
    """What `mc prove --recheck` was called with."""

    path: Path
    spec: str | None
    seconds: float | None
    page: RenderOptions
    is_brief: bool


def run_recheck(call: RecheckArgs, context: click.Context) -> int:
    """Check a certificate, show what was checked, and give the exit code.

    Raises: `ConfigError` for options that the certificate decides (MC312), and as `recheck` does.
    """
    for each in context.command.params:
        name = str(each.name)
        given = context.get_parameter_source(name) is ParameterSource.COMMANDLINE
        if given and name not in _RECHECK_OPTIONS:
            why = "the certificate says what is checked, and of which parameters"
            raise ConfigError(ExclusiveOptions(max(each.opts, key=len), "--recheck", why))
    found = recheck(call.path, call.spec, call.seconds)
    emit(recheck_report(found, call.page, brief=call.is_brief))
    return ExitCode.HOLDS if found.open is None else ExitCode.INCONCLUSIVE
