"""`mc simulate`: random simulation of a spec."""

from __future__ import annotations

from pathlib import Path

import click

from modelcheck.cli import options
from modelcheck.cli.output import print_note
from modelcheck.cli.report_on_failure import ReportCommand
from modelcheck.cli.report_writer import ReportWriter

_EPILOG = """\b
Examples:
  mc init specs/isis --from isis                   copy the example spec
  mc simulate specs/isis.py                        100 random traces
  mc simulate specs/isis.py --traces 2             print the first two
  mc simulate specs/isis.py --runs 5000 --seed 7   more traces, another seed
  mc simulate specs/isis.py -p Receiver=5          too large for `mc check`

It stops early once every selected claim is violated.  If no violation is found, the verdict is
inconclusive and the exit code is 20.  `mc check --hunt` finds more bugs.
"""


@click.command("simulate", cls=ReportCommand, epilog=_EPILOG)
@options.spec_argument
@options.parameter_option
@click.option("--runs", type=click.IntRange(min=1), default=100, show_default=True, metavar="N")
@click.option(
    "--length",
    type=click.IntRange(min=0),
    default=100,
    show_default=True,
    metavar="N",
    help="Maximum trace length.",
)
@click.option("--seed", type=int, default=0, show_default=True, metavar="N")
@click.option(
    "--traces",
    type=click.IntRange(min=0),
    metavar="N",
    help="Include the first N traces in the report; in ITF, one per line.  "
    "[default: 1 with --full or --runs 1, otherwise 0]",
)
@options.properties_option(help=None)
@options.resource_limit_options
@options.sampled_cross_check_option
@options.report_options(*options.CHECK_FORMATS)
@options.full_option
@options.show_option
@options.color_option
def command(
    *, traces: int | None, cross_check: int | None, writer: ReportWriter, **flags: options.Flag
) -> int:
    """Run random simulations of SPEC. The same seed gives the same traces."""
    from modelcheck.cli.result_printer import Reporter
    from modelcheck.commands.simulate import SimulateRequest, simulate

    if traces is None:
        traces = int(flags["runs"] == 1 or writer.render_options.is_full)
    request = SimulateRequest(
        **flags,
        on_note=print_note,
        lists_lemmas=writer.has_json,
        traces=traces,
        replays=cross_check != 0,
    )
    is_folder = Path(request.spec).is_dir()
    reporter = Reporter(writer, brief=is_folder, titled=is_folder)
    return reporter.report_results(simulate(request, reporter.show_search_progress))
