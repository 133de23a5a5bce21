"""`mc gate`: check every model against the results its manifest expects."""

from __future__ import annotations

import sys
from functools import partial
from pathlib import Path
from time import monotonic
from typing import TYPE_CHECKING, Final

import click

from modelcheck.cli.options import (
    color_option,
    limit_options,
    report_options,
)
from modelcheck.cli.output import add_to_summary, note, print_diagnostics
from modelcheck.cli.param_types import NonEmptyStringType
from modelcheck.cli.report_command import ReportCommand
from modelcheck.cli.report_writer import format_spec_error
from modelcheck.host.interrupts import sigterm_as_interrupt
from modelcheck.report.format_names import CI_FORMATS
from modelcheck.report.terminal.layout import RenderOptions
from modelcheck.report.terminal.progress import ProgressLine
from modelcheck.semantics.results.verdict import Limits

if TYPE_CHECKING:
    from collections.abc import Collection, Iterable, Sequence

    from modelcheck.cli.report_writer import ReportWriter
    from modelcheck.report.no_verdict import NoVerdict
    from modelcheck.report.results.gate import GateResult, GateRow

_EPILOG = """\b
Examples:
  mc gate                              every fast model of the specs in specs/
  mc gate specs --all                  the slow ones too
  mc gate specs/isis.py                those of one spec
  mc gate specs/isis.py --write        write its manifest, from what is found
  mc gate specs --report junit -o gate.xml
  mc gate specs --report github        annotations for GitHub's workflows

Exit codes: 0 all is as declared, 2 a manifest is missing or wrong, 14 something is not as declared,
20 a run did not come to its end, 150 a spec is rejected.
"""

_SAVE_INTERVAL_S: Final = 1.0
"""How often the file of the report is written while runs are made."""


def _format_no_verdict(found: NoVerdict, form: str, done: Iterable[GateRow] = ()) -> str:
    """Give the report of a gate that has no result, with the runs that were `done`."""
    from modelcheck.report.ci.gate import no_verdict_gate_report
    from modelcheck.report.results.gate import GateResult
    from modelcheck.report.text.gate import gate_text

    rows = tuple(sorted(done, key=lambda row: row.spec.partition("::")[0]))
    if form != "text":
        return no_verdict_gate_report(found, form, rows)
    why = format_spec_error(found, form)
    so_far = GateResult(
        found.subject or "", rows, sum(row.seconds for row in rows), found.exit_code or 0
    )
    return f"{why}\n\n{gate_text(so_far, RenderOptions())}" if rows else why


def _join(parts: Sequence[str], form: str, subject: str | None) -> str:  # noqa: ARG001  # a `Joiner`
    """Give what a file has: the report of a gate is whole, however many specs it is about."""
    return "\n".join(parts)


@click.command(
    "gate",
    cls=ReportCommand,
    tell=_format_no_verdict,
    join=_join,
    beside="text",
    epilog=_EPILOG,
)
@click.argument("folder", metavar="[PATH]", default="specs", type=NonEmptyStringType())
@click.option("--all", "slow", is_flag=True, help="Run the slow models too.")
@click.option(
    "--fresh", is_flag=True, help="Make every run anew, also those whose verdict is known."
)
@click.option(
    "--workers",
    "processes",
    type=click.IntRange(min=1),
    metavar="N",
    help="How many processes run models; by default, as many as processors.",
)
@click.option(
    "--write",
    "writes",
    is_flag=True,
    help="Make the manifests say what is found; shows what changes, and asks.",
)
@click.option("--yes", "is_agreed", is_flag=True, help="With --write: write without asking.")
@limit_options
@report_options("text", "json", *CI_FORMATS)
@color_option
def command(
    *,
    folder: str,
    slow: bool,
    fresh: bool,
    processes: int | None,
    writes: bool,
    is_agreed: bool,
    seconds: float | None,
    memory: int | None,
    max_depth: int | None,
    max_states: int | None,
    delivery: ReportWriter,
) -> int:
    """Run every model of every manifest under PATH, and compare with what is declared.

    PATH is a folder or a spec's file.  Whatever cannot be run, or is not as declared, is red.
    """
    from modelcheck.gate.request import GateRequest
    from modelcheck.gate.runner import gate

    limits = Limits(max_states, max_depth, seconds, memory)
    progress = ProgressLine(sys.stderr)
    request = GateRequest(Path(folder), slow, limits, processes, fresh)

    kept = 0.0

    def observe(done: Collection[GateRow], total: int) -> None:
        nonlocal kept
        progress.tell(f"{len(done)} of {total} runs")
        if monotonic() > kept + _SAVE_INTERVAL_S:
            delivery.keep_so_far(partial(_format_no_verdict, done=done))
            kept = monotonic()

    if writes:
        from modelcheck.cli.subcommands.gate_write import update_manifests  # few calls write

        return update_manifests(request, observe, progress, delivery, is_agreed=is_agreed)
    if is_agreed:
        message = "`--yes` says what to do with `--write`"
        raise click.UsageError(message)
    with sigterm_as_interrupt():  # whoever runs jobs ends them so
        gated = gate(request, observe)
    progress.clear()
    delivery.keep(_text(gated, delivery.saved, RenderOptions()))
    delivery.finish()
    if delivery.saved == "github":
        from modelcheck.cli.subcommands.gate_annotations import (
            pull_request_comment,  # only GitHub shows it
        )

        add_to_summary(f"{pull_request_comment(gated)}\n")
    for each in gated.notes:
        note(each)
    # A twin is rejected for what is wrong with its spec: that is told once.
    findings = tuple(dict.fromkeys(each for row in gated.red for each in row.findings))
    if delivery.shown in {"text", "summary", "junit"} and findings:
        print_diagnostics(findings)
    text = _text(gated, delivery.shown, delivery.page)
    if text:
        delivery.show(text)
    return gated.exit_code


def _text(gated: GateResult, form: str, on: RenderOptions) -> str:
    from modelcheck.report.ci.gate import gate_github, gate_json, gate_sarif
    from modelcheck.report.ci.junit import gate_junit
    from modelcheck.report.text.gate import gate_summary, gate_text

    match form:
        case "junit":
            return gate_junit(gated)
        case "github" | "sarif":
            from modelcheck.cli.subcommands.gate_annotations import (
                relocate_to_specs,  # other forms show the manifest
            )

            write = gate_github if form == "github" else gate_sarif
            return write(relocate_to_specs(gated))
        case "markdown":
            from modelcheck.cli.subcommands.gate_annotations import pull_request_comment  # as above

            return pull_request_comment(gated).rstrip("\n")
        case "json":
            return gate_json(gated)
        case "summary":
            return gate_summary(gated, on)
        case _:
            return gate_text(gated, on)
