"""Repeat the search of a log that differs, with elements that the log does not name."""

from __future__ import annotations

from typing import TYPE_CHECKING, NamedTuple

from modelcheck.explicit.conformance.problem import Status
from modelcheck.source.diagnostic import ConfigError, SpecError

if TYPE_CHECKING:
    from collections.abc import Callable

    from modelcheck.commands.conformance.log_loader import LoadedLog
    from modelcheck.explicit.conformance.problem import SearchResult
    from modelcheck.report.results.conformance import Counts


class Retry(NamedTuple):
    """The searches at the larger sizes.  `is_accepted` if these are the spec's own, and suffice."""

    loaded: LoadedLog
    searches: list[SearchResult]
    is_accepted: bool


def retry_larger(
    loaded: LoadedLog,
    load: Callable[[Counts], LoadedLog],
    search: Callable[[LoadedLog], tuple[list[SearchResult], bool]],
) -> Retry | None:
    """Search at the log's `larger_sizes`; return `None` if there are none that can be loaded."""
    if not loaded.larger_sizes:
        return None
    try:
        larger = load(loaded.larger_sizes)
    except (ConfigError, SpecError):  # The spec or the mapping does not fit these sizes.
        return None
    searches, _ = search(larger)
    is_found = all(each.status is Status.FOUND for each in searches)
    return Retry(larger, searches, is_found and {*loaded.larger_sizes} <= {*loaded.spec_sizes})
