"""`mc sweep`: check a spec over a grid of parameter values."""

from __future__ import annotations

from typing import TYPE_CHECKING

import click

from modelcheck.cli import options
from modelcheck.cli.output import print_diagnostics, print_error
from modelcheck.cli.report_on_failure import ReportCommand
from modelcheck.formats import SWEEP

if TYPE_CHECKING:
    from modelcheck.cli.report_writer import ReportWriter
    from modelcheck.results.sweep import Sweep
    from modelcheck.source.diagnostic import Diagnostic

_EPILOG = """\b
Examples:
  mc init specs/bracha --from all_n/bracha         copy the example spec
  mc sweep specs/bracha.py -p N=3..7               one row of cells
  mc sweep specs/bracha.py -p N=3..7 -p F=0..2 -p T=F
  mc sweep specs/bracha.py -p N=3..9 --memory 2G   a memory limit per cell

The first range gives the columns, the second the rows, and a third one grid for each of its
values.  Limits apply to each cell, and Ctrl-C keeps the finished cells.  Cells that violate an
assumption are checked too, but an evaluation error there is no verdict.

Exit codes: 0 the claims hold in every cell that satisfies the assumptions; otherwise the worst
exit code of any cell, as for `mc check`.
"""


@click.command("sweep", cls=ReportCommand, renderers=SWEEP, stdout_format="text", epilog=_EPILOG)
@options.spec_argument
@options.parameter_option
@options.limit_options
@options.engine_options
@options.cross_check_option
@options.report_options(*SWEEP.choices)
@options.color_option
def command(*, writer: ReportWriter, **flags: options.Flag) -> int:
    """Check SPEC for every combination of parameter values.

    A parameter takes a range (`-p N=3..7`, `-p FIXED=false..true`), a value, or the value of
    another (`-p T=F`).
    """
    from modelcheck.cli.result_printer import Reporter
    from modelcheck.commands.sweep import sweep

    reporter = Reporter(writer, brief=False)
    result = sweep(options.parse_check_request(flags), reporter.show_search_progress)
    reporter.clear_progress()
    _print_rejected_cells(result)
    reporter.print_note_once(next(filter(None, (cell.note for cell in result.cells)), None))
    text = writer.render(result)  # before `finish`, after which a failure is not reported
    writer.save(result)
    writer.finish()
    if text:
        writer.write_stdout(text)
    return result.exit_code


def _print_rejected_cells(result: Sweep) -> None:
    """Print each distinct parameter error once, followed by the cells that have it."""
    from modelcheck.report.sweep import point_text

    cells: dict[tuple[Diagnostic, ...], list[str]] = {}
    for cell in result.cells:
        if cell.findings:
            cells.setdefault(cell.findings, []).append(point_text(cell.point))
    for diagnostics, points in cells.items():
        print_diagnostics(diagnostics)
        print_error(f"in {', '.join(points)}")
