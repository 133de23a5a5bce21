"""`mc check`: exhaustive explicit-state model checking."""

from __future__ import annotations

from pathlib import Path
from typing import TYPE_CHECKING

import click

from modelcheck.cli.options import (
    CHECK_FORMATS,
    color_option,
    engine_options,
    full_option,
    limit_options,
    parameter_option,
    parse_engine_options,
    report_options,
    spec_argument,
)
from modelcheck.cli.output import note
from modelcheck.cli.report_command import ReportCommand
from modelcheck.commands.common.request import CheckRequest
from modelcheck.semantics.results.verdict import Limits

if TYPE_CHECKING:
    from modelcheck.cli.report_writer import ReportWriter
    from modelcheck.manifests.parameters import RawParameters

_EPILOG = """\b
Examples:
  mc check specs/isis.py                     the one spec in the file
  mc check specs/isis.py -p Receiver=3       with three receivers
  mc check specs/isis.py::WithoutTieBreak    a broken twin, as it stands
  mc check specs/isis.py --property done     the run to a cover
  mc check specs/isis.py --variant all       the spec, its twins as declared
  mc check specs/isis.py --regardless        under a false assumption as well
  mc check specs/isis.py --model large       a model of specs/isis.toml
  mc check specs --json                      each spec of a folder on a line

Exit codes: 0 holds, 10 an assumption is false, 11 deadlock, 12 a claim is violated, 13 one about
whole runs is, 14 a cover is unreached or a twin not as declared, 20 inconclusive, 75 an evaluation
error, 150 the spec is rejected, 2 wrong usage, 255 a bug of the checker.
"""


@click.command(
    "check",
    cls=ReportCommand,
    epilog=_EPILOG,
)
@spec_argument
@parameter_option
@click.option("--variant", metavar="NAME|all", help="Check broken twins beside the spec.")
@click.option("--keep-going", is_flag=True, help="Visit every state, whatever is violated.")
@click.option(
    "--property",
    "properties",
    multiple=True,
    metavar="NAME",
    help="Look at this claim only, or `deadlock`, or a cover, with its run.  Repeatable.",
)
@click.option(
    "--needs-fairness",
    is_flag=True,
    help="Say which fairness each claim about whole runs needs, or would.",
)
@click.option(
    "--within",
    multiple=True,
    metavar="NAME",
    help="Take this @constraint for a part of the question.  Repeatable.",
)
@click.option("--regardless", is_flag=True, help="Explore even if an @assume is false.")
@click.option("--model", metavar="NAME", help="Take the parameters of a model of the manifest.")
@limit_options
@engine_options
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
    needs_fairness: bool,
    seconds: float | None,
    memory: int | None,
    max_depth: int | None,
    max_states: int | None,
    engine: str,
    symmetry: str | None,
    workers: int | None,
    regardless: bool,
    within: tuple[str, ...],
    model: str | None,
    delivery: ReportWriter,
) -> int:
    """Visit every reachable state of SPEC and judge its claims.

    SPEC is `path.py`, `path.py::Class`, or a folder: every spec in it.
    """
    from modelcheck.cli.reporter import Reporter
    from modelcheck.commands.check import check

    means = parse_engine_options(engine, symmetry, workers)
    limits = Limits(max_states, max_depth, seconds, memory)
    request = CheckRequest(
        spec,
        given,
        limits,
        keep_going,
        properties,
        variant,
        means,
        model,
        regardless,
        note,
        needs_fairness,
        within,
        delivery.has_pictures,
        lists_lemmas=delivery.has_json,
    )
    reports = Reporter(
        delivery,
        brief=Path(spec).is_dir(),
        titled=Path(spec).is_dir() or variant is not None,
    )
    return reports.show_all(check(request, reports.observe))
