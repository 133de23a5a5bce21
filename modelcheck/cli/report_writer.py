"""Send a report to stdout, a file or both; never leave a stale report file.

However a run ends, its report is true.  Before the work begins, the file says that there is no
result yet: that is what a run leaves that is killed, and never the report of the run before.
"""

from __future__ import annotations

from collections.abc import Callable, Iterable, Sequence
from contextlib import suppress
from dataclasses import dataclass, field
from pathlib import Path
from typing import TYPE_CHECKING, Final, TypeAlias

from modelcheck.cli.output import (
    check_writable,
    emit,
    emit_utf8,
    terminal_options,
    write_placeholder,
    write_report,
)
from modelcheck.cli.overwrite_guard import check_safe_to_overwrite
from modelcheck.report.format_names import DIAGRAM_FORMATS, SINGLE_DOCUMENT_FORMATS
from modelcheck.source.diagnostic import ConfigError

if TYPE_CHECKING:
    from modelcheck.cli.error_handling import Failure
    from modelcheck.report.no_verdict import NoVerdict
    from modelcheck.report.terminal.layout import RenderOptions

_TEXT_FORMATS: Final = frozenset({"text", "summary"})
"""The forms whose findings are told on standard error, beside them."""

NoVerdictFormatter: TypeAlias = Callable[["NoVerdict", str], str]
"""Gives the report of what has no verdict, in a form."""


ReportJoiner: TypeAlias = Callable[[Sequence[str], str, str | None], str]
"""Gives what a file has in a form, from the parts that were told, and what the call is about."""


def format_spec_error(found: NoVerdict, form: str) -> str:
    """Give the report of a spec that has no verdict."""
    from modelcheck.commands.common.loader import sources_of  # slow to load
    from modelcheck.report.formats import render_no_verdict

    return render_no_verdict(found, {} if form == "json" else sources_of(found.findings), form)


def join_spec_reports(parts: Sequence[str], form: str, subject: str | None) -> str:
    """Call `join_reports`, importing the renderers only now: `--help` does not need them."""
    from modelcheck.report.formats import join_reports

    return join_reports(parts, form, subject)


@dataclass
class ReportWriter:
    """What is `shown` on standard output, and what is `saved` in the file at `path`, if any.

    `subject` is what the call is about, and `tell` reports that it has no verdict.  `join` makes a
    file of what was told.
    """

    shown: str
    page: RenderOptions
    path: Path | None
    saved: str
    subject: str | None
    tell: NoVerdictFormatter
    join: ReportJoiner = join_spec_reports
    _parts: list[str] = field(default_factory=list[str])
    _shown: list[str] = field(default_factory=list[str])
    """What waits to be shown: one page has all of it."""
    _is_over: bool = False

    @property
    def has_pictures(self) -> bool:
        """Whether somebody looks at pictures of runs."""
        return not DIAGRAM_FORMATS.isdisjoint({self.shown, self.saved})

    @property
    def has_json(self) -> bool:
        """Whether a JSON report is printed or saved."""
        return "json" in {self.shown, self.saved}

    def begin(self, named: Sequence[str]) -> None:
        """Let the file say that there is no result yet; `named` are the other files of the call.

        Raises: `ConfigError` when it must not be replaced (MC373), or cannot be written (MC306);
        nothing is then written to it later.
        """
        path, self.path = self.path, None
        if path is not None:
            check_safe_to_overwrite(path, named)
            check_writable(path)
            self._place(path, self.tell)
        self.path = path

    def keep_so_far(self, tell: NoVerdictFormatter) -> None:
        """Let the file say what was found until now, as `tell` does: the run may be killed."""
        if self.path is not None:
            with suppress(ConfigError):  # at the end, the same is told
                self._place(self.path, tell)

    def _place(self, path: Path, tell: NoVerdictFormatter) -> None:
        unfinished = tell(_unfinished(self.subject), self.saved)
        write_placeholder(path, f"{self.join([unfinished], self.saved, self.subject)}\n")

    def show(self, text: str) -> None:
        """Write a text in the form that is shown to standard output; a page at the end."""
        if self.shown in SINGLE_DOCUMENT_FORMATS:
            self._shown.append(text)
            if self._is_over:
                self._show_page()
            return
        (emit if self.shown in _TEXT_FORMATS else emit_utf8)(text)

    def keep(self, text: str) -> None:
        """Add a text in the form that is saved to what the file will have."""
        self._parts.append(text)

    def refuse(self, found: NoVerdict) -> None:
        """Show and keep that something has no verdict."""
        if self.path is not None:
            self.keep(self.tell(found, self.saved))
        if self.shown not in _TEXT_FORMATS:
            self.show(self.tell(found, self.shown))

    def finish(self) -> None:
        """Write the file, or the page to standard output.

        Raises: `ConfigError` (MC306) when it cannot be written.
        """
        if self._is_over:
            return
        self._is_over = True
        if self.path is not None and self._parts:
            write_report(self.path, f"{self.join(self._parts, self.saved, self.subject)}\n")
        if self._shown:
            self._show_page()

    def _show_page(self) -> None:
        emit_utf8(self.join(self._shown, self.shown, self.subject))

    def fail(self, ending: Failure) -> None:
        """Report an end without a verdict, after what was found until then."""
        if self._is_over:
            return
        from modelcheck.report.no_verdict import NoVerdict

        with suppress(ConfigError):  # the first error is the one to tell
            self.refuse(NoVerdict(self.subject, ending.why, ending.exit_code, ending.findings))
            self.finish()


def make_report_writer(
    form: str | None,
    path: Path | None,
    *,
    as_json: bool,
    quiet: bool,
    color: str,
    subject: str | None = None,
    tell: NoVerdictFormatter = format_spec_error,
    join: ReportJoiner = join_spec_reports,
    beside: str = "summary",
    asked: Iterable[str] = (),
    is_full: bool = False,
) -> ReportWriter:
    """Decide where a report goes, from the options that ask for it.

    Beside a file, standard output has the form `beside`.  It has the runs to the covers in
    `asked`, and all steps of long runs if it `is_full`.
    """
    saved = form or ("json" if as_json else "text")
    if as_json:
        shown = "json"
    elif quiet:
        shown = "summary"
    else:
        shown = saved if path is None else beside
    return ReportWriter(
        shown, terminal_options(color, asked, is_full=is_full), path, saved, subject, tell, join
    )


def _unfinished(subject: str | None) -> NoVerdict:
    from modelcheck.report.no_verdict import NoVerdict, NoVerdictReason
    from modelcheck.report.saved_traces.errors import NoResult  # slow to load: see `main`

    finding = NoResult("the run goes on, or was killed", "wait for its end, or run it again")
    return NoVerdict(subject, NoVerdictReason.UNFINISHED, None, (finding,))
