"""`mc conform`: check whether a spec explains the logs of a system."""

from __future__ import annotations

import sys
from contextlib import suppress
from functools import cache
from pathlib import Path
from typing import TYPE_CHECKING

import click

from modelcheck.cli import options
from modelcheck.cli.output import print_diagnostics, print_note
from modelcheck.cli.report_on_failure import ReportCommand
from modelcheck.conformance.request import ConformRequest
from modelcheck.formats import CONFORMANCE
from modelcheck.report.progress import ProgressLine
from modelcheck.source.quoting import escape_controls

if TYPE_CHECKING:
    from collections.abc import Iterator

    from modelcheck.cli.report_writer import ReportWriter
    from modelcheck.results.conformance import Conformance
    from modelcheck.source.diagnostic import ConfigError

_EPILOG = """\b
Examples:
  mc init specs/isis --from isis                  copy the example spec
  echo '{"event": "multicast"}' > a.jsonl         the log of one process
  echo '{"event": "propose"}' > b.jsonl           and of another
  mc conform specs/isis.py a.jsonl b.jsonl        do they fit together?
  mc conform specs/isis.py b.jsonl                no: nothing was sent
  mc conform specs/isis.py b.jsonl --hidden multicast
  mc conform specs/isis.py a.jsonl b.jsonl --claims --json

Limits apply to each log.  Without --time or --max-states, a search with hidden steps stops once it
has made no progress for about ten seconds.

Exit codes: 0 conforms, 2 usage error, unreadable log or faulty mapping, 12 differs or violates a
claim, 14 no event became a step, 20 inconclusive, 150 invalid spec, 255 internal error.
"""


def _reject_blanks(
    ctx: click.Context, parameter: click.Parameter, paths: tuple[str, ...]
) -> tuple[str, ...]:
    for path in paths:
        options.reject_blank(ctx, parameter, path)
    return paths


def logs_in_folders(ctx: click.Context) -> Iterator[str]:
    """Yield the logs in the given folders, and the report if it would become one of them."""
    report: Path | None = ctx.params.get("path")
    if report is None:
        return
    from modelcheck.conformance.reading.files import is_named_like_a_log, list_folder

    for folder in map(Path, ctx.params.get("logs") or ()):
        with suppress(OSError, ValueError):  # An unusable name is reported where it is read.
            files = list_folder(folder)
            files += {folder / report.name, *(file.parent / report.name for file in files)}
            yield from map(str, filter(is_named_like_a_log, files))


@click.command(
    "conform",
    cls=ReportCommand,
    renderers=CONFORMANCE,
    implied_inputs=logs_in_folders,
    epilog=_EPILOG,
)
@options.spec_argument
@click.argument(
    "logs",
    metavar="LOG...",
    type=click.Path(readable=False),
    nargs=-1,
    required=True,
    callback=_reject_blanks,
)
@options.log_options
@click.option(
    "--each", "is_each_file_a_log", is_flag=True, help="Check each file as a log of its own."
)
@click.option(
    "--claims",
    "checks_claims",
    is_flag=True,
    help="Also require a trace that keeps the invariants.",
)
@options.properties_option(
    help="Check only this claim along the trace, however long that takes.  Repeatable."
)
@options.parameter_option
@options.max_states_option(
    help="Limit on visited states.  The result is inconclusive if it is reached."
)
@options.resource_limit_options
@options.report_options(*CONFORMANCE.choices)
@click.option("--full", is_flag=True, help="Print every item of a long list.")
@options.color_option
def command(*, writer: ReportWriter, **flags: options.Flag) -> int:
    """Check whether some behaviour of SPEC explains the logs of a system.

    SPEC is `path.py` or `path.py::Class`: a spec, or a plain class whose methods are the operations
    of a linearizable object.  LOG is a file or a folder.  Files of events are the processes of one
    log; each Jepsen history is a log of its own.
    """
    request = ConformRequest(**flags, has_diagrams=writer.has_diagrams)
    progress = ProgressLine(sys.stderr)
    try:
        return _report(request, writer, progress)
    finally:
        progress.clear()


def _report(request: ConformRequest, writer: ReportWriter, progress: ProgressLine) -> int:
    """Report each result as it arrives, and return the exit code."""
    from modelcheck.cli.error_handling import classify_exception
    from modelcheck.commands.conform import conform
    from modelcheck.conformance.report import totals_text
    from modelcheck.report.no_verdict import NoVerdict
    from modelcheck.runner.exit_status import worst_exit_code

    is_text = writer.stdout_format == "text"
    reported: list[Conformance] = []
    refused: list[NoVerdict] = []

    def write(text: str) -> None:
        gap = "\n" if (reported or refused) and is_text else ""
        writer.write_stdout(gap + text)

    @cache  # Several logs may have the same note.
    def show_note(text: str) -> None:
        progress.clear()
        print_note(text)

    def show_refusal(log: str, error: ConfigError) -> None:
        progress.clear()
        missing = NoVerdict(log, *classify_exception(error), spec=request.spec)
        if writer.stdout_format in {"text", "summary"}:
            label = "refused".ljust(9 if is_text else 12)  # As wide as for a verdict.
            write(f"{label}  {escape_controls(log)}  no verdict ({missing.findings[0].code})")
        print_diagnostics(missing.findings)
        writer.report_no_verdict(missing)
        refused.append(missing)

    for result in conform(request, progress.show_text, show_note, show_refusal):
        progress.clear()
        writer.save(result)
        write(writer.render(result))
        reported.append(result)
    if len(reported) + len(refused) > 1 and is_text:
        write(totals_text([log.verdict for log in reported], len(refused)))
    writer.conclude(reported, refused)
    return worst_exit_code(log.exit_code or 0 for log in (*reported, *refused))
