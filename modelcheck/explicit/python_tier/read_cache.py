"""Memoise a deterministic computation by the fields that it read, as LTSmin caches transitions."""

from __future__ import annotations

from collections.abc import Callable, Iterable
from operator import itemgetter
from typing import Final, Generic, TypeVar

from modelcheck.explicit.cpython.choice_enumeration import InternedState

_T = TypeVar("_T")

_MAX_ENTRIES: Final = 4096
_MAX_READ_SETS: Final = 8


class ReadCache(Generic[_T]):
    """A result holds in every state that agrees with its own on the fields that were read."""

    __slots__ = ("_tables",)

    def __init__(self) -> None:
        self._tables: list[
            tuple[Callable[[InternedState], object], dict[object, _T], set[int]]
        ] = []

    def get(self, state: InternedState) -> _T | None:
        for project, table, _ in self._tables:
            result = table.get(project(state))
            if result is not None:
                return result
        return None

    def put(self, state: InternedState, reads: Iterable[int], result: _T) -> None:
        fields = set(reads)
        if len(fields) == len(state):
            return  # no other state can use it
        for project, table, known in self._tables:
            if known == fields:
                if len(table) >= _MAX_ENTRIES:
                    table.clear()
                table[project(state)] = result
                return
        if len(self._tables) < _MAX_READ_SETS:
            project = itemgetter(*fields) if fields else len
            self._tables.append((project, {project(state): result}, fields))
