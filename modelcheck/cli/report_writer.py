"""Send a report to stdout, a file or both; never leave a stale report file.

A "no result yet" placeholder is written before the work starts, so a killed process never leaves
the previous run's report behind.

At the end the file has the report, or the diagnostics of a rejected command. After Ctrl-C or an
internal error it has the results so far, marked as such. A gate that is killed leaves its completed
runs. In JUnit XML, every outcome without a verdict is an `error`.

Files are replaced atomically, and keep their mode and line endings. A symbolic link is followed.
Pipes and devices receive only the final report. `-o -` and `-o /dev/stdout` mean standard output.
"""

from __future__ import annotations

from collections.abc import Callable, Collection, Iterable, Sequence
from contextlib import suppress
from dataclasses import dataclass, field, replace
from functools import partial
from pathlib import Path
from typing import TYPE_CHECKING, Final, cast

from modelcheck.cli import output
from modelcheck.cli.overwrite_guard import check_safe_to_overwrite
from modelcheck.formats import FORMATS, OUTCOME, Renderers
from modelcheck.source.diagnostic import ConfigError, Diagnostic

if TYPE_CHECKING:
    from modelcheck.cli.error_handling import Failure
    from modelcheck.report.no_verdict import NoVerdict
    from modelcheck.report.terminal import RenderOptions
    from modelcheck.results.outcome import Outcome
    from modelcheck.runner.spec_loading import RejectedSpec

_TEXT_FORMATS: Final = frozenset({"text", "summary"})
"""Formats whose diagnostics are printed separately, on stderr."""


@dataclass
class ReportWriter:
    """Writes a report to stdout and, if `path` is set, to a file, each in its own format.

    `subject` is the command's target.
    """

    stdout_format: str
    render_options: RenderOptions
    path: Path | None
    file_format: str
    subject: str | None
    renderers: Renderers
    last_line: str | None = None
    """What a text file ends with."""
    is_terse: bool = False
    """Whether `--json` or `--quiet` was given, so that only a report states a verdict."""
    time_limit_s: float | None = None
    """The time that each spec has, which also ends the drawing of its traces."""
    _file_parts: list[str] = field(default_factory=list[str])
    _stdout_parts: list[str] = field(default_factory=list[str])
    """Output buffered until the end, for formats that form a single document."""
    _printed_errors: set[Diagnostic] = field(default_factory=set[Diagnostic])
    _is_finished: bool = False

    @property
    def has_diagrams(self) -> bool:
        """Whether either format includes trace diagrams."""
        return FORMATS[self.stdout_format].has_diagrams or FORMATS[self.file_format].has_diagrams

    @property
    def has_json(self) -> bool:
        """Whether a JSON report is printed or saved."""
        return "json" in {self.stdout_format, self.file_format}

    @property
    def is_text(self) -> bool:
        """Whether both formats are plain text."""
        return {self.stdout_format, self.file_format} <= _TEXT_FORMATS

    def begin(self, inputs: Sequence[str]) -> None:
        """Write the placeholder report. `inputs` are the other paths on the command line.

        Raises: `ConfigError` if the file must not be replaced (MC373) or is not writable (MC306);
        nothing is written to it afterwards.
        """
        # If a check fails, `report_failure` must find no path to write to.
        path, self.path = self.path, None
        if path is not None:
            check_safe_to_overwrite(path, inputs)
            output.check_writable(path)
            self._write_placeholder(path)
        self.path = path

    def save_partial_report(self, done: Collection[object]) -> None:
        """Update the placeholder with the jobs `done` so far, in case the process is killed."""
        if self.path is not None:
            with suppress(ConfigError):  # the final write reports the same error
                self._write_placeholder(self.path, done)

    def _write_placeholder(self, path: Path, done: Collection[object] = ()) -> None:
        from modelcheck.report.errors import NoResult  # slow to load: see `main`
        from modelcheck.report.no_verdict import NoVerdict, NoVerdictReason

        if output.is_stream(path):  # What a pipe has received cannot be replaced.
            return
        diagnostic = NoResult(
            "the command is still running, or was killed", "wait for it to finish, or run it again"
        )
        unfinished = NoVerdict(self.subject, NoVerdictReason.UNFINISHED, None, (diagnostic,))
        part = self.renderers.render_no_verdict(unfinished, self.file_format, done)
        output.write_file(path, self._file_contents([part]))

    def _file_contents(self, parts: Sequence[str]) -> str:
        return f"{self.renderers.join(parts, self.file_format, self.subject)}\n"

    def render(self, result: object) -> str:
        """Return `result` in the format of stdout."""
        return self.render_as(result, self.stdout_format, self.render_options)

    def render_as(self, result: object, form: str, options: RenderOptions) -> str:
        """Return `result` in a format, or its plain report if drawing outlasts the time limit."""
        render = partial(self.renderers.render, result, form, options)
        # The plain JSON report would be no faster.
        if self.time_limit_s is None or form == "json" or form not in self.renderers.plain:
            return render()
        from modelcheck.limits import TimeLimitExceeded, run_drawing  # slow to load

        outcome = cast("Outcome", result)
        if outcome.result.violations:
            with suppress(TimeLimitExceeded):
                return run_drawing(render, self.time_limit_s - outcome.seconds.total)
            return self.renderers.render_plain(replace(outcome, is_drawing_cut_short=True), form)
        return render()

    def write_stdout(self, text: str) -> None:
        """Print `text` to stdout, or buffer it if the format is a single document."""
        if FORMATS[self.stdout_format].join is not None:
            self._stdout_parts.append(text)
            if self._is_finished:
                self._flush_stdout()
            return
        (output.emit if self.stdout_format in _TEXT_FORMATS else output.emit_utf8)(text)

    def save(self, result: object) -> None:
        """Add `result` to the contents of the report file, if there is one."""
        if self.path is not None:
            options = self.render_options.for_file()
            self._file_parts.append(self.render_as(result, self.file_format, options))

    def report(self, render: Callable[[str, RenderOptions], str]) -> None:
        """Print and save a result that `render` returns for a given format."""
        if self.path is not None:
            self._file_parts.append(render(self.file_format, self.render_options.for_file()))
        self.write_stdout(render(self.stdout_format, self.render_options))

    def report_no_verdict(self, no_verdict: NoVerdict) -> None:
        """Report a missing verdict, both on stdout and in the file."""
        if self.path is not None:
            self._file_parts.append(self.renderers.render_no_verdict(no_verdict, self.file_format))
        if self.stdout_format not in _TEXT_FORMATS:
            self.write_stdout(self.renderers.render_no_verdict(no_verdict, self.stdout_format))

    def report_rejected(self, rejected: RejectedSpec) -> NoVerdict:
        """Print the diagnostics of a spec that was not checked, and report the missing verdict.

        An error that several specs share, such as one in their base class, is printed only once.
        """
        from modelcheck.report.no_verdict import NoVerdict, NoVerdictReason

        errors = rejected.error.diagnostics
        if unseen := tuple(error for error in errors if error not in self._printed_errors):
            output.print_diagnostics(unseen)
        self._printed_errors.update(errors)
        missing = NoVerdict(rejected.spec, NoVerdictReason.REFUSED, rejected.exit_code, errors)
        self.report_no_verdict(missing)
        return missing

    def finish(self) -> None:
        """Write the report file and any buffered output.

        Raises: `ConfigError` (MC306) if writing fails.
        """
        if self._is_finished:
            return
        self._is_finished = True
        if self.last_line is not None and self.file_format == "text":
            self._file_parts.append(self.last_line)
        if self.path is not None and self._file_parts:
            output.write_report(self.path, self._file_contents(self._file_parts))
        if self._stdout_parts:
            self._flush_stdout()

    def conclude(self, results: Iterable[object], rejected: Iterable[NoVerdict] = ()) -> None:
        """Finish the report, add GitHub's job summary if it is wanted, and name the file."""
        self.finish()
        if "github" in {self.stdout_format, self.file_format}:
            renderers, options = self.renderers, self.render_options
            parts = [renderers.render(result, "markdown", options) for result in results]
            parts += [renderers.render_no_verdict(failure, "markdown") for failure in rejected]
            output.append_github_summary(f"{renderers.join(parts, 'markdown', None)}\n")
        if self.path is not None and self.stdout_format != "json":
            output.emit(f"report in {self.path}")

    def _flush_stdout(self) -> None:
        output.emit_utf8(self.renderers.join(self._stdout_parts, self.stdout_format, self.subject))

    def report_failure(self, failure: Failure) -> None:
        """Append `failure` to the results so far, and finish the report."""
        if self._is_finished:
            return
        from modelcheck.report.no_verdict import NoVerdict

        with suppress(ConfigError):  # do not mask the original error
            self.report_no_verdict(
                NoVerdict(self.subject, failure.reason, failure.exit_code, failure.diagnostics)
            )
            self.finish()


def make_report_writer(
    form: str | None,
    path: Path | None,
    *,
    as_json: bool,
    quiet: bool,
    color: str,
    subject: str | None = None,
    renderers: Renderers = OUTCOME,
    stdout_format: str = "summary",
    selected_covers: Iterable[str] = (),
    is_full: bool = False,
) -> ReportWriter:
    """Create the writer that the report options ask for.

    `stdout_format` is printed when the report goes to a file. Text reports include the traces of
    `selected_covers`, and do not abbreviate long traces if `is_full` is set.
    """
    saved = form or ("json" if as_json else "text")
    if as_json:
        shown = "json"
    elif quiet:
        shown = "summary"
    else:
        shown = saved if path is None else stdout_format
    options = output.terminal_options(color, selected_covers, is_full=is_full)
    return ReportWriter(shown, options, path, saved, subject, renderers, is_terse=as_json or quiet)
