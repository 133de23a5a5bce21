"""`mc bmc`: bounded model checking with z3."""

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
    spec_argument,
)
from modelcheck.cli.output import note
from modelcheck.cli.param_types import DurationType, SizeType
from modelcheck.cli.report_command import ReportCommand
from modelcheck.commands.common.request import CheckRequest
from modelcheck.semantics.results.verdict import Limits

if TYPE_CHECKING:
    from modelcheck.cli.report_writer import ReportWriter
    from modelcheck.manifests.parameters import RawParameters

_EPILOG = """\b
Examples:
  mc bmc specs/isis.py --max-depth 8             runs of up to 8 steps
  mc bmc specs/isis.py::WithoutTieBreak          a broken twin, as it stands
  mc bmc specs/isis.py --variant all             the spec, twins as declared
  mc bmc specs/byzantine_generals_oral.py        to the last round: holds
  mc bmc specs/isis.py -p Receiver=3 --time 60   what fits into a minute
  mc bmc specs/isis.py --property total_order    one claim

A claim holds if no run of any length breaks it: where every run ends within so many steps. Else
the exit code is 20, and the report says how far was looked.

Exit codes: 0 holds, 10 an assumption is false, 11 deadlock, 12 a claim is violated, 14 a cover is
unreached or a twin not as declared, 20 inconclusive, 75 an evaluation error, 150 the spec is
rejected, 2 wrong usage, 255 a bug of the checker.
"""


@click.command(
    "bmc",
    cls=ReportCommand,
    epilog=_EPILOG,
)
@spec_argument
@parameter_option
@click.option("--variant", metavar="NAME|all", help="Look at broken twins beside the spec.")
@click.option("--keep-going", is_flag=True, help="Look at longer runs after a violation.")
@click.option(
    "--property",
    "properties",
    multiple=True,
    metavar="NAME",
    help="Look at this claim only, or `deadlock`, or a cover, with its run.  Repeatable.",
)
@click.option(
    "--within",
    multiple=True,
    metavar="NAME",
    help="Take this @constraint for a part of the question.  Repeatable.",
)
@click.option("--regardless", is_flag=True, help="Look even if an @assume is false.")
@click.option("--model", metavar="NAME", help="Take the parameters of a model of the manifest.")
@click.option(
    "--max-depth",
    type=click.IntRange(min=0),
    default=20,
    show_default=True,
    metavar="N",
    help="The most steps of a run.",
)
@click.option(
    "--time",
    "seconds",
    type=DurationType(),
    help="Stop after so many seconds, or as in 5m or 2h: inconclusive.",
)
@click.option(
    "--memory",
    type=SizeType(),
    help="Stop when the process takes more, as in 512M or 2G: inconclusive.",
)
@report_options(*CHECK_FORMATS)
@full_option
@color_option
def command(
    *,
    spec: str,
    given: RawParameters,
    variant: str | None,
    keep_going: bool,
    properties: tuple[str, ...],
    regardless: bool,
    within: tuple[str, ...],
    model: str | None,
    max_depth: int,
    seconds: float | None,
    memory: int | None,
    delivery: ReportWriter,
) -> int:
    """Look at the runs of SPEC of up to so many steps, the short ones first.

    SPEC is `path.py`, `path.py::Class`, or a folder: every spec in it.
    """
    require_z3()
    from modelcheck.cli.reporter import Reporter
    from modelcheck.commands.bmc import check_bounded

    limits = Limits(depth=max_depth, seconds=seconds, memory_bytes=memory)
    request = CheckRequest(
        spec,
        given,
        limits,
        keep_going,
        properties,
        variant,
        model=model,
        regardless=regardless,
        tell=note,
        within=within,
        lists_lemmas=delivery.has_json,
    )
    reports = Reporter(
        delivery,
        brief=Path(spec).is_dir(),
        titled=Path(spec).is_dir() or variant is not None,
    )
    return reports.show_all(check_bounded(request, reports.observe_length))
