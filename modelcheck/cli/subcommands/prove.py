"""`mc prove`: prove claims by induction, and write or recheck proof certificates."""

from __future__ import annotations

from collections.abc import Iterator
from dataclasses import dataclass
from pathlib import Path

import click
from click.core import ParameterSource

from modelcheck.cli.options import (
    CHECK_FORMATS,
    color_option,
    full_option,
    parameter_option,
    report_options,
    require_z3,
    resource_limit_options,
)
from modelcheck.cli.output import check_writable, emit, note, write_report
from modelcheck.cli.overwrite_guard import check_safe_to_overwrite
from modelcheck.cli.param_types import NameListType, NonEmptyStringType
from modelcheck.cli.report_command import ReportCommand
from modelcheck.cli.report_writer import ReportWriter
from modelcheck.commands.common.errors import ExclusiveOptions
from modelcheck.commands.common.runner import SpecResult
from modelcheck.commands.proofs.certificates import serialize_certificate
from modelcheck.commands.proofs.recheck import recheck
from modelcheck.manifests.parameters import RawParameters
from modelcheck.report.results.outcome import Outcome
from modelcheck.report.terminal.layout import RenderOptions
from modelcheck.report.text.recheck import recheck_report
from modelcheck.source.diagnostic import ConfigError
from modelcheck.source.exit_codes import ExitCode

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


_EPILOG = """\b
Examples:
  mc prove specs/two_phase_commit.py                  by induction, at the default size
  mc prove specs/gossip.py --for-all Process          for every number of processes
  mc prove specs/all_n/bracha.py --for-all N,T,F      for every N, T and F
  mc prove specs/all_n/bracha.py --property agreement one claim
  mc prove specs/bracha_broadcast.py --find           and find the lemmas that it needs
  mc prove specs/isis.py --k 5 --time 60              over up to 5 steps, within a minute
  mc prove SPEC --certificate proof.json              and write what the proofs come down to
  mc prove --recheck proof.json                       check that again, without the search

A claim holds if it does at the start, and no step leads from where it holds, with the lemmas that
are proved before it, to where it does not.  A claim may be true and not inductive: then the exit
code is 20, and the steps in the way are shown.

Exit codes: 0 proved, 10 an assumption is false, 12 a claim is violated, 20 inconclusive, 75 an
evaluation error, 150 the spec is rejected, 2 wrong usage, 255 a bug of the checker.
"""


@click.command("prove", cls=ReportCommand, epilog=_EPILOG)
@click.argument("spec", metavar="[SPEC]", type=NonEmptyStringType(), required=False)
@parameter_option
@click.option(
    "--property",
    "properties",
    multiple=True,
    metavar="NAME",
    help="Prove this claim only.  Repeatable.",
)
@click.option("--model", metavar="NAME", help="Take the parameters of a model of the manifest.")
@click.option(
    "--for-all",
    "for_all",
    type=NameListType(),
    default=(),
    metavar="NAMES",
    help="Prove it for every size of these sorts and every value of these constants.",
)
@click.option(
    "--k",
    "k",
    type=click.IntRange(min=1),
    default=3,
    show_default=True,
    metavar="N",
    help="The most steps of an induction.",
)
@resource_limit_options
@click.option(
    "--find",
    "find",
    is_flag=True,
    help="Find the lemmas that a proof needs: 60 s for each claim, or --time for all.",
)
@click.option(
    "--certificate",
    "certificate",
    type=click.Path(path_type=Path),
    metavar="PATH",
    help="Write what the proofs come down to, for `--recheck` and for other solvers.",
)
@click.option(
    "--recheck",
    "recheck",
    type=click.Path(path_type=Path),
    metavar="PATH",
    help="Check a certificate instead, of the spec it names or of SPEC.",
)
@report_options(*CHECK_FORMATS)
@full_option
@color_option
@click.pass_context
def command(
    context: click.Context,
    *,
    spec: str | None,
    given: RawParameters,
    properties: tuple[str, ...],
    model: str | None,
    for_all: tuple[str, ...],
    k: int,
    seconds: float | None,
    memory: int | None,
    find: bool,
    certificate: Path | None,
    recheck: Path | None,
    delivery: ReportWriter,
) -> int:
    """Prove the claims of SPEC by induction, with its lemmas."""
    require_z3()
    from modelcheck.cli.reporter import Reporter
    from modelcheck.commands.common.loader import one_target
    from modelcheck.commands.proofs.prove import prove_all
    from modelcheck.commands.proofs.request import ProveRequest

    if recheck is not None:
        brief = delivery.shown == "summary"
        return run_recheck(RecheckArgs(recheck, spec, seconds, delivery.page, brief), context)
    if spec is None:
        raise click.MissingParameter(ctx=context, param_hint="'SPEC'", param_type="argument")
    if find and certificate is not None:
        message = "a certificate is of lemmas in the spec: paste there what --find has found"
        raise click.UsageError(message, context)
    request = ProveRequest(
        spec,
        given,
        properties,
        k,
        for_all,
        seconds,
        model,
        certified=certificate is not None,
        find=find,
        memory_bytes=memory,
        tell=note,
    )
    reports = Reporter(
        delivery,
        brief=Path(spec).is_dir(),
        titled=Path(spec).is_dir(),
    )
    checked = prove_all(request)
    if certificate is not None:
        one_target(spec)
        check_safe_to_overwrite(certificate, [spec])
        check_writable(certificate)
        checked = write_certificates(checked, certificate, silent=delivery.shown == "json")
    return reports.show_all(checked)
