"""The note on a long log whose spec is not compiled, so that only the general search can run."""

from __future__ import annotations

from typing import TYPE_CHECKING, Final

if TYPE_CHECKING:
    from modelcheck.commands.conformance.log_loader import LoadedLog

LONG_LOG_EVENTS: Final = 1000


def slow_search_note(loaded: LoadedLog) -> tuple[str, ...]:
    """Return the lines of the note: the cost, its cause and the fix.  There may be none."""
    lengths = (
        sum(each.returned is None and not each.is_optional for c in problem.chains for each in c)
        for _, problem in loaded.mapped.problems
    )
    # Calls get the general search on either tier.
    if not loaded.not_compiled or max(lengths) < LONG_LOG_EVENTS:
        return ()
    from modelcheck.report.python_tier import PythonTierNote  # slow to load

    note = PythonTierNote.from_reasons(loaded.not_compiled)
    cost = "not compiled, so time and memory may grow with the square of the log's length"
    return cost, *note.blockers
