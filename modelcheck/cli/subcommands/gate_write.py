"""`mc gate --write`: show the manifest diff, ask for confirmation and apply it."""

from __future__ import annotations

import sys
from collections import Counter
from difflib import unified_diff
from typing import TYPE_CHECKING

import click

from modelcheck.cli.output import make_folder, note, print_diagnostics, print_error, write_file
from modelcheck.cli.overwrite_guard import Generated, check_generated, check_unchanged
from modelcheck.commands.common.exit_status import worst_exit_code
from modelcheck.gate.manifest_update import plan_updates
from modelcheck.source.exit_codes import ExitCode

if TYPE_CHECKING:
    from collections.abc import Sequence

    from modelcheck.cli.report_writer import ReportWriter
    from modelcheck.gate.manifest_update import ManifestUpdate
    from modelcheck.gate.request import GateRequest
    from modelcheck.gate.runner import Observer
    from modelcheck.report.terminal.progress import ProgressLine


def update_manifests(
    request: GateRequest,
    observe: Observer,
    progress: ProgressLine,
    delivery: ReportWriter,
    *,
    is_agreed: bool,
) -> int:
    """Show how the manifests would change, and write them if that is agreed.

    On a terminal a person is asked; elsewhere nothing is written that is not agreed already.
    Gives 14 where a change is left to be written, and what runs that failed ask for.
    """
    if delivery.path is not None or delivery.shown not in {"text", "summary"}:
        message = "`--write` shows what changes, and gives no report"
        raise click.UsageError(message)
    found = plan_updates(request, observe)
    progress.clear()
    findings = tuple(dict.fromkeys(each for row in found.failed for each in row.findings))
    if findings:
        print_diagnostics(findings)
    codes = [row.exit_code for row in found.failed]
    if not found.manifests:
        if not findings:
            delivery.show("every manifest says what is found")
        return worst_exit_code(codes)
    for each in found.manifests:
        if each.is_page:
            check_generated(each.path, Generated.GATE_PAGE)
    delivery.show("\n".join(map(_unified_diff, found.manifests)))
    for each in found.manifests:
        for warning in each.warnings:
            print_error(f"warning: {warning}")
    files = _counted(found.manifests)
    if not is_agreed and sys.stdin.isatty() and sys.stdout.isatty():
        is_agreed = click.confirm(f"\nWrite {files}?", default=False)
    if not is_agreed:
        note(f"nothing is written: `--yes` writes {files}")
        return worst_exit_code([*codes, ExitCode.UNREACHED])
    for each in found.manifests:
        check_unchanged(each.path, each.before)
    for each in found.manifests:
        if each.is_page:
            make_folder(each.path.parent)
            write_file(each.path, each.after, Generated.GATE_PAGE)
        else:
            write_file(each.path, each.after, keeps_encoding=True)
    delivery.show(f"\n{files} written")
    return worst_exit_code(codes)


def _counted(proposals: Sequence[ManifestUpdate]) -> str:
    """Return, for example, `1 manifest and 2 pages`."""
    counts = Counter("page" if each.is_page else "manifest" for each in proposals)
    return " and ".join(f"{count} {noun}{'s' * (count > 1)}" for noun, count in counts.items())


def _unified_diff(proposal: ManifestUpdate) -> str:
    before, after = proposal.before.splitlines(), proposal.after.splitlines()
    name = str(proposal.path)
    return "\n".join(
        unified_diff(before, after, name if before else "/dev/null", name, lineterm="")
    )
