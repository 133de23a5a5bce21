"""Hold back the states of a tentative search, until its result is accepted.

A search passes its states to the callbacks `on_searched` and `on_stored` of its `Options`, for the
cross-check and the profile. They must not get the states of a search whose result is dropped:

    with closing(HeldSearch(options)) as held:
        result = explore(program, held.options)
        if is_usable(result):
            held.accept()

A sharded search owns processes, so it must be closed, or passed on for its receiver to close.

Tests: `tests/unit/runner/test_held_search.py`.
"""

from __future__ import annotations

from collections.abc import Callable
from dataclasses import replace

from modelcheck.engines.options import Options
from modelcheck.runner.drivers.searched import Searched, StoredSearch


class HeldSearch:
    """Records the calls of the two callbacks, in place of those of `options`."""

    def __init__(self, options: Options) -> None:
        self._receiver = options
        self._searched: list[Searched] = []
        self._stored: list[StoredSearch] = []
        self.options = replace(
            options, on_searched=self._searched.append, on_stored=self._stored.append
        )
        """The options with which to run the tentative search."""

    def accept(self, convert: Callable[[Searched], Searched] = lambda searched: searched) -> None:
        """Pass the search on to the callbacks of the original options.

        Of several searches, `on_searched` gets the first, as adapted by `convert`. The later ones
        are about single claims, and are closed.
        """
        if self._receiver.on_stored is not None and self._stored:
            self._receiver.on_stored(self._stored[-1])
        if self._receiver.on_searched is not None and self._searched:
            self._receiver.on_searched(convert(self._searched.pop(0)))
        self.close()

    def close(self) -> None:
        """Close the searches that were not passed on, and release their states.

        Only a sharded search needs closing. For any other it is enough to drop this object.
        """
        while self._searched:
            self._searched.pop().close()
        self._stored.clear()
