"""Print each spec's result as it arrives, with a progress line."""

from __future__ import annotations

import sys
import time
from dataclasses import dataclass, field, replace
from enum import Enum
from typing import TYPE_CHECKING, Final

from modelcheck.cli.error_handling import Failure, classify_exception
from modelcheck.cli.output import emit, has_known_width, print_diagnostics, print_error, print_note
from modelcheck.host.interrupts import current_latch
from modelcheck.limits import Progress, SlowAdvice, StageProgress
from modelcheck.report.dead_stores import dead_stores
from modelcheck.report.no_verdict import NoVerdict
from modelcheck.report.notes import (
    PythonTierNote,
    cut_short_notes,
    python_tier_note,
    result_notes,
    resume_note,
    slow_mode_note,
    symmetry_help,
)
from modelcheck.report.progress import ProgressLine
from modelcheck.report.terminal import wrap_words
from modelcheck.report.text import check
from modelcheck.report.text.result_line import overall_result
from modelcheck.results.slowdown import Effect
from modelcheck.runner.exit_status import worst_exit_code
from modelcheck.runner.progress_log import PythonTierStart, ViolationsFound, show_sharded_progress
from modelcheck.runner.spec_loading import RejectedSpec
from modelcheck.source.diagnostic import Diagnostic
from modelcheck.source.exit_codes import ExitCode
from modelcheck.source.explanation_faults import optional_explanation
from modelcheck.source.quoting import escape_controls, quote_names

if TYPE_CHECKING:
    from collections.abc import Iterable

    from modelcheck.cli.report_writer import ReportWriter
    from modelcheck.results.outcome import Outcome
    from modelcheck.runner.spec_runner import SpecResult


_PROGRESS_DELAY_S: Final = 1.0
"""How long a search runs before progress is shown."""
_FIRST_PHASE: Final = "loading and compiling"


class _LastOutput(Enum):
    NOTHING = 0
    LINE = 1
    BLOCK = 2


@dataclass
class Reporter:
    """Prints each outcome as it arrives, and collects the report file.

    `brief` prints one line for a spec that passes, as suits a folder. `titled` adds a title to each
    report, for when there may be several. `locates_failures` adds their locations, for an editor.
    """

    writer: ReportWriter
    brief: bool
    titled: bool = False
    locates_failures: bool = False
    _progress: ProgressLine = field(default_factory=lambda: ProgressLine(sys.stderr))
    _start: float = field(default_factory=time.monotonic)
    """When the work on the next result began."""
    _last: _LastOutput = _LastOutput.NOTHING
    _printed_notes: set[str] = field(default_factory=set[str])
    _printed_warnings: set[Diagnostic] = field(default_factory=set[Diagnostic])
    _explained: dict[Diagnostic, str] = field(default_factory=dict[Diagnostic, str])
    """The reasons for using the Python engine that have been shown, each with its spec."""
    _tier_start: PythonTierStart | None = None
    """The announcement of the latest search on the Python tier."""
    _violated: dict[str, None] = field(default_factory=dict[str, None])
    """The claims that the running check has found violated, in that order."""
    _violation_note: str | None = None
    """What to say about them if their report has to wait for advice."""

    def __post_init__(self) -> None:
        self.writer.render_options = replace(self.writer.render_options, is_titled=self.titled)
        self._progress.set_status(_FIRST_PHASE)

    def show_search_progress(self, progress: Progress) -> None:
        """Update the progress line of an explicit-state search."""
        if isinstance(progress, PythonTierStart):
            self._tier_start = progress
            self._print_blockers(progress.spec, progress.tier_note)
            return
        if isinstance(progress, ViolationsFound):
            self._show_violations(progress)
            return
        if isinstance(progress, SlowAdvice):
            self.print_note_once(self._violation_note)
        if isinstance(progress, StageProgress):
            self.show_stage_progress(progress)
            return
        self.print_note_once(progress.note)
        self._print_slow_modes(progress)
        if progress.sharding is not None:
            self.print_note_once(resume_note(progress.sharding))
            show_sharded_progress(self._progress, progress, progress.sharding)
            return
        if progress.note is not None and not progress.generated:
            return  # It has no counts.
        self._progress.show_statistics(
            distinct=progress.distinct,
            generated=progress.generated,
            frontier=progress.frontier,
            depth=progress.depth,
            seconds=progress.seconds,
        )

    def _show_violations(self, found: ViolationsFound) -> None:
        """Name the violated claims in the progress line at once, and prepare a note for logs."""
        if self.writer.is_terse:
            return
        self._violated |= dict.fromkeys(found.claims)
        text = escape_controls(f"{found.spec} violates {quote_names([*self._violated])}")
        self._violation_note = f"{text}; the report follows"
        self._progress.prefix = f"{text}; "
        self._progress.show_or_log("checking", time.monotonic() - self._start)

    def _print_slow_modes(self, progress: Progress) -> None:
        """Print these notes exactly as `_report_outcome` would, so that it does not repeat them."""
        start = self._tier_start
        if start is not None and not start.tier_note.libraries:
            for slowdown in progress.slow_modes:
                self.print_note_once(self._wrap_note(slow_mode_note(start.spec, slowdown)))

    def clear_progress(self) -> None:
        """Erase the progress line."""
        self._progress.clear()

    def show_bmc_progress(self, progress: Progress) -> None:
        """Update the progress line of bounded model checking."""
        self.show_stage_progress(progress)
        if progress.seconds >= _PROGRESS_DELAY_S and not isinstance(progress, StageProgress):
            self._progress.show_or_log(f"traces of {progress.depth} steps", progress.seconds)

    def show_stage_progress(self, progress: Progress) -> None:
        """Name the phase of a check or a proof in the progress line."""
        self.print_note_once(progress.note)
        if isinstance(progress, StageProgress):
            stage, seconds = escape_controls(progress.stage), time.monotonic() - self._start
            if not self._progress.set_status(stage) and seconds >= _PROGRESS_DELAY_S:
                self._progress.show_or_log(stage, seconds)

    def report_results(
        self, checked: Iterable[SpecResult], *, has_result_line: bool = False
    ) -> int:
        """Report all results, or those that arrive before Ctrl-C, and return the exit code."""
        codes: list[int] = []
        outcomes: list[Outcome] = []
        rejected: list[NoVerdict] = []
        is_variant: dict[str, bool] = {}
        verdict_lines: list[str] = []
        interruption: Failure | None = None
        try:
            for result in checked:
                self._progress.clear()
                self._violated.clear()
                self._violation_note, self._progress.prefix = None, ""
                codes.append(result.exit_code)
                if isinstance(result, RejectedSpec):
                    is_variant[result.spec] = result.is_variant
                    rejected.append(self.writer.report_rejected(result))
                    verdict_lines.append(f"{escape_controls(result.spec)}: not checked (see above)")
                else:
                    outcomes.append(result)
                    self._progress.set_status("writing the report")
                    with current_latch().shield():
                        self._report_outcome(result)
                    verdict_lines.append(check.verdict_line(result, self.writer.render_options))
                self._start = time.monotonic()
                self._progress.set_status(_FIRST_PHASE)
        except KeyboardInterrupt as error:
            print_error(f"interrupted: nothing {'more ' if codes else ''}was established")
            codes.append(ExitCode.INCONCLUSIVE)
            interruption = classify_exception(error)
        self._progress.set_status(None)
        has_variants = any(outcome.declared is not None for outcome in outcomes)
        if has_variants and self.writer.stdout_format == "text":
            table = check.variant_table(outcomes, self.writer.render_options, is_variant)
            self._print_separated(table, _LastOutput.BLOCK)
        elif self.writer.stdout_format == "text" and any(x.has_siblings for x in outcomes):
            self._print_separated("\n".join(verdict_lines), _LastOutput.BLOCK)
        code = int(worst_exit_code(codes))
        if has_result_line and outcomes:  # Without an outcome there is an error, not a report.
            line = overall_result(outcomes, code, len(rejected), is_interrupted=bool(interruption))
            self.writer.last_line = line.render(self.writer.render_options.for_file())
            if self.writer.stdout_format == "text":
                self._print_separated(line.render(self.writer.render_options), _LastOutput.BLOCK)
        if interruption is not None:
            self.writer.report_failure(interruption)
        self.writer.conclude(outcomes, rejected)
        return code

    def _report_outcome(self, outcome: Outcome) -> None:
        self.writer.save(outcome)
        with optional_explanation("the notes and warnings"):
            self._print_notes(outcome)
        self._print_outcome(outcome)
        if self.locates_failures:
            from modelcheck.report.ci.annotations import failure_locations  # for --watch

            with optional_explanation("the locations of the failures"):
                if locations := failure_locations(outcome):
                    print_error(f"\n{locations}")

    def _print_notes(self, outcome: Outcome) -> None:
        has_slow_mode = any(Effect.SLOW_MODE in entry.effects for entry in outcome.result.slowdowns)
        # In a log, a note on one line is easier to search for.
        wraps_notes = has_slow_mode or has_known_width()
        for note in result_notes(outcome):
            self.print_note_once(self._wrap_note(note) if wraps_notes else note)
        self.print_note_once(self._wrap_note(*symmetry_help(outcome)) or None)
        self.print_note_once(check.unused_parameters_text(outcome))
        self._print_warnings(outcome)

    def print_note_once(self, note: str | None) -> None:
        """Print `note` unless it was printed before."""
        if note is not None and note not in self._printed_notes:
            self._printed_notes.add(note)
            self._progress.clear()
            print_note(note)

    def _print_blockers(self, name: str, note: PythonTierNote) -> None:
        """Print why the spec `name` is not compiled, except for the reasons already shown."""
        if reasons := tuple(reason for reason in note.reasons if reason not in self._explained):
            self._explained.update(dict.fromkeys(reasons, name))
            self._progress.clear()
            blockers = replace(note, reasons=reasons).blockers
            print_note(self._wrap_note(f"{name} is {note.summary}", *blockers))

    def _wrap_note(self, *texts: str) -> str:
        width = self.writer.render_options.width - len("note: ")
        return "\n      ".join(line for text in texts for line in wrap_words(text, width, "", "  "))

    def _print_warnings(self, outcome: Outcome) -> None:
        """Print a spec's warnings, except those already printed for a spec that shares its code."""
        found = (*outcome.warnings, *dead_stores(outcome))
        if warnings := tuple(warning for warning in found if warning not in self._printed_warnings):
            self._printed_warnings.update(warnings)
            print_diagnostics(warnings, outcome.sources)

    def _print_outcome(self, outcome: Outcome) -> None:
        is_abbreviated = outcome.exit_code == 0 and (self.brief or outcome.declared is not None)
        if (note := python_tier_note(outcome)) is not None:
            name = outcome.module.name
            self._print_blockers(name, note)  # in case no search has started
            if outcome.declared is None and name not in self._explained.values():
                self.print_note_once(f"{name} is not compiled, for the same reasons")
            if note.skipped and (is_abbreviated or self.writer.stdout_format != "text"):
                self.print_note_once(self._wrap_note(f"not run: {note.skipped}"))
        if is_abbreviated or self.writer.stdout_format != "text":
            caveats = [caveat.text for caveat in outcome.history_notes]
            if outcome.declared is None:
                caveats += cut_short_notes(outcome.result)
            for caveat in caveats:
                self.print_note_once(self._wrap_note(f"{outcome.module.name}: {caveat}"))
        match self.writer.stdout_format:
            case "text" if not is_abbreviated:
                options = replace(self.writer.render_options, lists_blockers=False)
                text = self.writer.render_as(outcome, "text", options)
                self._print_separated(text, _LastOutput.BLOCK)
            case "text" if outcome.declared is not None:
                pass  # shown in the variant table instead
            case "text" | "summary":
                self._print_separated(
                    check.verdict_line(outcome, self.writer.render_options), _LastOutput.LINE
                )
            case _:
                self.writer.write_stdout(self.writer.render(outcome))

    def _print_separated(self, text: str, kind: _LastOutput) -> None:
        """Print `text`, separating blocks from their neighbours with a blank line."""
        needs_blank_line = (
            _LastOutput.BLOCK in {kind, self._last} and self._last is not _LastOutput.NOTHING
        )
        emit(f"\n{text}" if needs_blank_line else text)
        self._last = kind
