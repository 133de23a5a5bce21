"""`mc sweep`: check a spec over a grid of parameter values."""

from __future__ import annotations

import sys
from typing import TYPE_CHECKING

import click

from modelcheck.cli.options import (
    color_option,
    engine_options,
    limit_options,
    parameter_option,
    parse_engine_options,
    report_options,
    spec_argument,
)
from modelcheck.cli.output import print_diagnostics, print_error
from modelcheck.cli.report_command import ReportCommand
from modelcheck.cli.report_writer import format_spec_error
from modelcheck.report.terminal.layout import RenderOptions
from modelcheck.report.terminal.progress import ProgressLine
from modelcheck.semantics.results.verdict import Limits

if TYPE_CHECKING:
    from modelcheck.cli.report_writer import ReportWriter
    from modelcheck.explicit.limits import Progress
    from modelcheck.manifests.parameters import RawParameters
    from modelcheck.report.no_verdict import NoVerdict
    from modelcheck.report.results.sweep import Sweep
    from modelcheck.source.diagnostic import Diagnostic

_EPILOG = """\b
Examples:
  mc sweep specs/isis.py -p Receiver=1..3
  mc sweep specs/bracha.py -p N=3..7 -p F=0..2 -p T=F
  mc sweep specs/bracha.py -p N=3..9 --memory 2G    more is not decided

The first range goes across, the second one down.  Limits are those of each cell.

Exit codes: 0 the claims hold in every cell inside of the assumptions; otherwise as for `mc check`,
the worst of the cells.
"""


def _format_no_verdict(found: NoVerdict, form: str) -> str:
    from modelcheck.report.json_sweep import no_verdict_sweep_json

    return no_verdict_sweep_json(found) if form == "json" else format_spec_error(found, form)


@click.command(
    "sweep",
    cls=ReportCommand,
    tell=_format_no_verdict,
    beside="text",
    epilog=_EPILOG,
)
@spec_argument
@parameter_option
@limit_options
@engine_options
@report_options("text", "json", "html")
@color_option
def command(
    *,
    spec: str,
    given: RawParameters,
    seconds: float | None,
    memory: int | None,
    max_depth: int | None,
    max_states: int | None,
    engine: str,
    symmetry: str | None,
    workers: int | None,
    delivery: ReportWriter,
) -> int:
    """Check SPEC for every combination of the values of some parameters.

    A parameter has a range, as in `-p N=3..7`, or a value, or follows another, as in `-p T=F`.
    """
    from modelcheck.commands.sweep import SweepRequest, sweep
    from modelcheck.report.text.sweep import legend_lines

    progress = ProgressLine(sys.stderr)

    def observe(seen: Progress) -> None:
        progress.draw(
            distinct=seen.distinct,
            generated=seen.generated,
            frontier=seen.frontier,
            depth=seen.depth,
            seconds=seen.seconds,
        )

    limits = Limits(max_states, max_depth, seconds, memory)
    swept = sweep(
        SweepRequest(spec, given, limits, parse_engine_options(engine, symmetry, workers)), observe
    )
    progress.clear()
    _print_rejected_cells(swept)
    delivery.keep(_text(swept, delivery.saved, RenderOptions()))
    delivery.finish()
    is_brief = delivery.shown == "summary"
    text = (
        "\n".join(legend_lines(swept)) if is_brief else _text(swept, delivery.shown, delivery.page)
    )
    if text:
        delivery.show(text)
    return swept.exit_code


def _text(swept: Sweep, form: str, on: RenderOptions) -> str:
    from modelcheck.report.json_sweep import sweep_json
    from modelcheck.report.text.sweep import sweep_text

    match form:
        case "json":
            return sweep_json(swept)
        case "html":
            from modelcheck.report.html.render import sweep_section  # slow to load, as jinja2 is

            return sweep_section(swept, sweep_text(swept, on))
        case _:
            return sweep_text(swept, on)


def _print_rejected_cells(swept: Sweep) -> None:
    """Tell each thing that is wrong with parameters once, and in which cells."""
    from modelcheck.report.text.sweep import point_text

    cells: dict[tuple[Diagnostic, ...], list[str]] = {}
    for cell in swept.cells:
        if cell.findings:
            cells.setdefault(cell.findings, []).append(point_text(cell.point))
    for findings, points in cells.items():
        print_diagnostics(findings)
        print_error(f"in {', '.join(points)}")
