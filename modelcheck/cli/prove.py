"""`mc prove`: claims proved by induction, for every size where that can be."""

from __future__ import annotations

from pathlib import Path
from typing import TYPE_CHECKING

import click

from modelcheck.cli.options import (
    CHECK_FORMATS,
    color_option,
    full_option,
    parameter_option,
    report_options,
    require_z3,
    resource_limit_options,
)
from modelcheck.cli.output import check_writable, note
from modelcheck.cli.protecting import check_safe_to_overwrite
from modelcheck.cli.reporting import ReportCommand
from modelcheck.cli.values import NameListType, NonEmptyStringType

if TYPE_CHECKING:
    from modelcheck.cli.delivery import ReportWriter
    from modelcheck.manifests.given import RawParameters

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
    from modelcheck.cli.certificates import (  # `--help` needs no z3
        RecheckArgs,
        run_recheck,
        write_certificates,
    )
    from modelcheck.cli.reports import Reporter
    from modelcheck.commands.opening import one_target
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
