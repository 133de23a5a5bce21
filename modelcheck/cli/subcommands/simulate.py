"""`mc simulate`: random simulation of a spec."""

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
    spec_argument,
)
from modelcheck.cli.output import note
from modelcheck.cli.param_types import DurationType
from modelcheck.cli.report_command import ReportCommand
from modelcheck.semantics.results.verdict import Limits

if TYPE_CHECKING:
    from modelcheck.cli.report_writer import ReportWriter
    from modelcheck.manifests.parameters import RawParameters

_EPILOG = """\b
Examples:
  mc simulate specs/isis.py                        a hundred runs
  mc simulate specs/isis.py --runs 5000 --seed 7   other runs, and more
  mc simulate specs/isis.py -p Receiver=5          too large to check

Where no run violates a claim the verdict is inconclusive, and the exit code 20.
"""


@click.command("simulate", cls=ReportCommand, epilog=_EPILOG)
@spec_argument
@parameter_option
@click.option("--runs", type=click.IntRange(min=1), default=100, show_default=True, metavar="N")
@click.option(
    "--length",
    type=click.IntRange(min=0),
    default=100,
    show_default=True,
    metavar="N",
    help="The most steps of a run.",
)
@click.option("--seed", type=int, default=0, show_default=True, metavar="N")
@click.option("--property", "properties", multiple=True, metavar="NAME")
@click.option("--time", "seconds", type=DurationType())
@report_options(*CHECK_FORMATS)
@full_option
@color_option
def command(
    *,
    spec: str,
    given: RawParameters,
    runs: int,
    length: int,
    seed: int,
    properties: tuple[str, ...],
    seconds: float | None,
    delivery: ReportWriter,
) -> int:
    """Take random runs of SPEC; the same seed gives the same runs."""
    from modelcheck.cli.reporter import Reporter
    from modelcheck.commands.simulate import SimulateRequest, simulate

    limits = Limits(seconds=seconds)
    request = SimulateRequest(
        spec, runs, length, seed, given, limits, properties, note, delivery.has_json
    )
    reports = Reporter(
        delivery,
        brief=Path(spec).is_dir(),
        titled=Path(spec).is_dir(),
    )
    return reports.show_all(simulate(request, reports.observe))
