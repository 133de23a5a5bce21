"""`mc gate`: check every model against the results its manifest expects."""

from __future__ import annotations

import sys
from itertools import chain
from pathlib import Path
from time import monotonic
from typing import TYPE_CHECKING, Final

import click

from modelcheck.cli import options
from modelcheck.cli.output import (
    append_github_summary,
    error_width,
    print_diagnostics,
    print_error,
    print_note,
)
from modelcheck.cli.param_types import NonEmptyStringType
from modelcheck.cli.report_on_failure import ReportCommand
from modelcheck.formats import GATE
from modelcheck.host.interrupts import sigterm_as_interrupt
from modelcheck.report.progress import ProgressLine
from modelcheck.report.terminal import RenderOptions

if TYPE_CHECKING:
    from collections.abc import Collection, Sequence

    from modelcheck.cli.report_writer import ReportWriter
    from modelcheck.results.gate import GateResult, GateRow
    from modelcheck.source.diagnostic import Diagnostic

_EPILOG = """\b
Examples:
  mc init specs/leases --from leases   copy the example spec
  mc gate                              every fast model of the specs in specs/
  mc gate specs --all                  include the slow models
  mc gate specs/leases.py              the models of one spec
  mc gate specs/leases.py --write      create or update its manifest
  mc gate specs --report junit -o gate.xml
  mc gate specs --report github        annotations for GitHub Actions

Exit codes: 0 all results match, 2 missing or invalid manifest, 14 a result does not match,
20 a check did not finish, 150 invalid spec.
"""

_SAVE_INTERVAL_S: Final = 1.0
"""How often the report file is updated while the gate runs."""


@click.command("gate", cls=ReportCommand, renderers=GATE, stdout_format="text", epilog=_EPILOG)
@click.argument("folder", metavar="[PATH]", default="specs", type=NonEmptyStringType())
@click.option("--all", "slow", is_flag=True, help="Include the slow models.")
@click.option("--fresh", is_flag=True, help="Ignore cached results.")
@options.processes_option
@click.option(
    "--write",
    "writes",
    is_flag=True,
    help="Update the manifests to match the results, after showing the diff and asking.",
)
@click.option("--yes", "is_confirmed", is_flag=True, help="With --write: write without asking.")
@options.limit_options
@options.cross_check_option
@options.report_options(*GATE.choices)
@options.color_option
def command(
    *,
    folder: str,
    fresh: bool,
    writes: bool,
    is_confirmed: bool,
    writer: ReportWriter,
    **flags: options.Flag,
) -> int:
    """Check every model under PATH and compare the results with the manifests.

    PATH is a folder or a spec file. The gate fails if a model cannot be checked or its result does
    not match.
    """
    from modelcheck.gate.job import GateRequest
    from modelcheck.gate.runner import run_gate

    progress = ProgressLine(sys.stderr)
    request = GateRequest(Path(folder), fresh=fresh or bool(flags["cross_check"]), **flags)

    last_saved = 0.0

    def observe(done: Collection[GateRow], total: int) -> None:
        nonlocal last_saved
        progress.show_text(f"{len(done)} of {total} runs")
        if monotonic() > last_saved + _SAVE_INTERVAL_S:
            writer.save_partial_report(done)
            last_saved = monotonic()

    if writes:
        from modelcheck.cli.subcommands.gate_write import update_manifests  # few calls write

        return update_manifests(request, observe, progress, writer, is_confirmed=is_confirmed)
    if is_confirmed:
        message = "`--yes` requires `--write`"
        raise click.UsageError(message)
    with sigterm_as_interrupt():  # CI runners cancel jobs with SIGTERM
        result = run_gate(request, observe)
    progress.clear()
    text = writer.render(result)  # before `finish`, after which a failure is not reported
    writer.save(result)
    writer.finish()
    if writer.file_format == "github":
        from modelcheck.gate.report import pull_request_comment

        append_github_summary(f"{pull_request_comment(result)}\n")
    for note in result.notes:
        print_note(note)
    # A variant repeats the errors of its spec; print each only once.
    diagnostics = tuple(dict.fromkeys(chain(*(row.findings for row in result.failed_rows))))
    if writer.stdout_format in {"text", "summary", "junit"} and diagnostics:
        _print_failures(result, diagnostics, writer)
    if text:
        writer.write_stdout(text)
    return result.exit_code


def _print_failures(
    result: GateResult, diagnostics: Sequence[Diagnostic], writer: ReportWriter
) -> None:
    """Print the counterexamples, unless `--quiet`; then the differences; then the other errors."""
    from modelcheck.gate.differences import difference_messages, is_difference
    from modelcheck.report.text.gate import gate_counterexamples

    width = writer.render_options.width
    if writer.stdout_format != "summary":
        for block in gate_counterexamples(result.rows, RenderOptions(width)):
            print_error(f"{block}\n")
    messages = [*difference_messages(result, error_width())]
    others = tuple(diagnostic for diagnostic in diagnostics if not is_difference(diagnostic))
    if messages:
        print_error("\n\n".join(messages) + ("\n" if others else ""))
    if others:
        print_diagnostics(others)
