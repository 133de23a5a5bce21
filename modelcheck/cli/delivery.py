"""A report on its way to whoever asked for it: standard output, a file, or both.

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
    emit_for_machines,
    page,
    place_report,
    write_report,
)
from modelcheck.cli.protecting import check_replaceable
from modelcheck.report.forms import PICTURES, TOGETHER, unjudged_part, whole
from modelcheck.source.diagnostic import ConfigError

if TYPE_CHECKING:
    from modelcheck.cli.endings import Ending
    from modelcheck.report.rows import Page
    from modelcheck.report.unjudged import Unjudged

_FOR_PEOPLE: Final = frozenset({"text", "summary"})
"""The forms whose findings are told on standard error, beside them."""

Teller: TypeAlias = Callable[["Unjudged", str], str]
"""Gives the report of what has no verdict, in a form."""


Joiner: TypeAlias = Callable[[Sequence[str], str, str | None], str]
"""Gives what a file has in a form, from the parts that were told, and what the call is about."""


def tell_spec(found: Unjudged, form: str) -> str:
    """Give the report of a spec that has no verdict."""
    from modelcheck.commands.opening import sources_of  # slow to load

    return unjudged_part(found, {} if form == "json" else sources_of(found.findings), form)


@dataclass
class Delivery:
    """What is `shown` on standard output, and what is `saved` in the file at `path`, if any.

    `subject` is what the call is about, and `tell` reports that it has no verdict.  `join` makes a
    file of what was told.
    """

    shown: str
    page: Page
    path: Path | None
    saved: str
    subject: str | None
    tell: Teller
    join: Joiner = whole
    _parts: list[str] = field(default_factory=list[str])
    _shown: list[str] = field(default_factory=list[str])
    """What waits to be shown: one page has all of it."""
    _is_over: bool = False

    @property
    def has_pictures(self) -> bool:
        """Whether somebody looks at pictures of runs."""
        return not PICTURES.isdisjoint({self.shown, self.saved})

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
            check_replaceable(path, named)
            check_writable(path)
            self._place(path, self.tell)
        self.path = path

    def keep_so_far(self, tell: Teller) -> None:
        """Let the file say what was found until now, as `tell` does: the run may be killed."""
        if self.path is not None:
            with suppress(ConfigError):  # at the end, the same is told
                self._place(self.path, tell)

    def _place(self, path: Path, tell: Teller) -> None:
        unfinished = tell(_unfinished(self.subject), self.saved)
        place_report(path, f"{self.join([unfinished], self.saved, self.subject)}\n")

    def show(self, text: str) -> None:
        """Write a text in the form that is shown to standard output; a page at the end."""
        if self.shown in TOGETHER:
            self._shown.append(text)
            if self._is_over:
                self._show_page()
            return
        (emit if self.shown in _FOR_PEOPLE else emit_for_machines)(text)

    def keep(self, text: str) -> None:
        """Add a text in the form that is saved to what the file will have."""
        self._parts.append(text)

    def refuse(self, found: Unjudged) -> None:
        """Show and keep that something has no verdict."""
        if self.path is not None:
            self.keep(self.tell(found, self.saved))
        if self.shown not in _FOR_PEOPLE:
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
        emit_for_machines(self.join(self._shown, self.shown, self.subject))

    def fail(self, ending: Ending) -> None:
        """Report an end without a verdict, after what was found until then."""
        if self._is_over:
            return
        from modelcheck.report.unjudged import Unjudged

        with suppress(ConfigError):  # the first error is the one to tell
            self.refuse(Unjudged(self.subject, ending.why, ending.exit_code, ending.findings))
            self.finish()


def report_to(
    form: str | None,
    path: Path | None,
    *,
    as_json: bool,
    quiet: bool,
    color: str,
    subject: str | None = None,
    tell: Teller = tell_spec,
    join: Joiner = whole,
    beside: str = "summary",
    asked: Iterable[str] = (),
    is_full: bool = False,
) -> Delivery:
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
    return Delivery(shown, page(color, asked, is_full=is_full), path, saved, subject, tell, join)


def _unfinished(subject: str | None) -> Unjudged:
    from modelcheck.report.errors import NoResult  # slow to load: see `main`
    from modelcheck.report.unjudged import Unjudged, Why

    finding = NoResult("the run goes on, or was killed", "wait for its end, or run it again")
    return Unjudged(subject, Why.UNFINISHED, None, (finding,))
