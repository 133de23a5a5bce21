"""Print each spec's result as it arrives, with a progress line."""

from __future__ import annotations

import sys
from dataclasses import dataclass, field
from enum import Enum
from typing import TYPE_CHECKING, Final

from modelcheck.cli.error_handling import classify_exception
from modelcheck.cli.output import add_to_summary, emit, print_diagnostics, print_error
from modelcheck.commands.common.exit_status import worst_exit_code
from modelcheck.commands.common.rejected_spec import RejectedSpec
from modelcheck.report.dead_stores import DeadStore, dead_stores
from modelcheck.report.formats import join_reports, render_outcome
from modelcheck.report.no_verdict import NoVerdict, NoVerdictReason
from modelcheck.report.terminal.layout import RenderOptions
from modelcheck.report.terminal.progress import ProgressLine
from modelcheck.report.text.check import summary, unused_parameters_text
from modelcheck.report.text.variants import variant_table
from modelcheck.source.exit_codes import ExitCode

if TYPE_CHECKING:
    from collections.abc import Iterable

    from modelcheck.cli.report_writer import ReportWriter
    from modelcheck.commands.common.runner import SpecResult
    from modelcheck.explicit.limits import Progress
    from modelcheck.report.results.outcome import Outcome


_PROGRESS_DELAY_S: Final = 1.0
"""How long a search runs before progress is shown."""


class _LastOutput(Enum):
    NOTHING = 0
    LINE = 1
    BLOCK = 2


@dataclass
class Reporter:
    """Prints each outcome as it arrives, and collects the report file.

    `brief` prints one line for a spec that passes, as suits a folder. `titled` adds a title to each
    report, for when there may be several.
    """

    to: ReportWriter
    brief: bool
    titled: bool = False
    _progress: ProgressLine = field(default_factory=lambda: ProgressLine(sys.stderr))
    _last: _LastOutput = _LastOutput.NOTHING
    _noted: set[str] = field(default_factory=set[str])
    _warned: set[DeadStore] = field(default_factory=set[DeadStore])

    def observe(self, progress: Progress) -> None:
        """Update the progress line of an explicit-state search."""
        self._progress.draw(
            distinct=progress.distinct,
            generated=progress.generated,
            frontier=progress.frontier,
            depth=progress.depth,
            seconds=progress.seconds,
        )

    def observe_length(self, length: int, seconds: float) -> None:
        """Update the progress line of bounded model checking."""
        if seconds >= _PROGRESS_DELAY_S:
            self._progress.tell(f"traces of {length} steps, {seconds:.0f} s")

    def show_all(self, checked: Iterable[SpecResult]) -> int:
        """Report all results, or those that arrive before Ctrl-C, and return the exit code."""
        codes: list[int] = []
        outcomes: list[Outcome] = []
        rejected: list[RejectedSpec] = []
        try:
            for each in checked:
                self._progress.clear()
                codes.append(each.exit_code)
                if isinstance(each, RejectedSpec):
                    print_diagnostics(each.error.diagnostics, each.sources)
                    rejected.append(each)
                    self.to.refuse(_no_verdict(each))
                else:
                    outcomes.append(each)
                    if self.to.path is not None:
                        self.to.keep(self._part(each, self.to.saved, self.to.page.in_file()))
                    self._note(each.result.note)
                    self._note(unused_parameters_text(each))
                    self._warn(each)
                    self._show(each)
        except KeyboardInterrupt as error:
            print_error(f"interrupted: nothing {'more ' if codes else ''}was established")
            codes.append(ExitCode.INCONCLUSIVE)
            self._fail(error)
        if any(each.declared is not None for each in outcomes) and self.to.shown == "text":
            names = {each.spec: each.twin for each in rejected}
            self._put(variant_table(outcomes, self.to.page, names), _LastOutput.BLOCK)
        self.to.finish()
        if "github" in {self.to.shown, self.to.saved}:
            parts = [self._part(each, "markdown", self.to.page) for each in outcomes]
            parts += [self.to.tell(_no_verdict(each), "markdown") for each in rejected]
            add_to_summary(f"{join_reports(parts, 'markdown', None)}\n")
        if self.to.path is not None and self.to.shown != "json":
            emit(f"report in {self.to.path}")
        return int(worst_exit_code(codes))

    def _fail(self, error: BaseException) -> None:

        self.to.fail(classify_exception(error))

    def _note(self, note: str | None) -> None:
        """Print `note` unless it was printed before."""
        if note is not None and note not in self._noted:
            self._noted.add(note)
            print_error(f"note: {note}")

    def _warn(self, outcome: Outcome) -> None:
        """Print a spec's warnings, except those already printed for a spec that shares its code."""
        if warnings := tuple(each for each in dead_stores(outcome) if each not in self._warned):
            self._warned.update(warnings)
            print_diagnostics(warnings, outcome.sources)

    def _show(self, outcome: Outcome) -> None:
        is_abbreviated = outcome.exit_code == 0 and (self.brief or outcome.declared is not None)
        match self.to.shown:
            case "text" if not is_abbreviated:
                self._put(self._part(outcome, "text", self.to.page), _LastOutput.BLOCK)
            case "text" if outcome.declared is not None:
                pass  # shown in the variant table instead
            case "text" | "summary":
                self._put(summary(outcome, self.to.page), _LastOutput.LINE)
            case form:
                self.to.show(self._part(outcome, form, self.to.page))

    def _part(self, outcome: Outcome, form: str, options: RenderOptions) -> str:
        return render_outcome(outcome, form, options, titled=self.titled)

    def _put(self, text: str, kind: _LastOutput) -> None:
        """Print `text`, separating blocks from their neighbours with a blank line."""
        needs_blank_line = (
            _LastOutput.BLOCK in {kind, self._last} and self._last is not _LastOutput.NOTHING
        )
        emit(f"\n{text}" if needs_blank_line else text)
        self._last = kind


def _no_verdict(rejected: RejectedSpec) -> NoVerdict:

    return NoVerdict(
        rejected.spec, NoVerdictReason.REFUSED, rejected.exit_code, rejected.error.diagnostics
    )
