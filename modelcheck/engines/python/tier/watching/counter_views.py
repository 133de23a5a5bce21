"""Adapters that show a closure's cell or an `itertools.count` as a namespace with one variable.

`shallow_copies.py` can then copy and restore either like the attributes of a class: it reads them
through a `MappingProxyType`, and writes them by `setattr` on their owner.
"""

from __future__ import annotations

from collections.abc import Iterator, Mapping
from types import MappingProxyType

from modelcheck.tier_runtime.structure import PyObject


class CountProgress:
    """A number that grows when an `itertools.count` advances.  Setting it spares the count."""

    def __init__(self, counter: Iterator[object]) -> None:
        self.counter = counter
        self._last_seen, self._progress = repr(counter), 0

    @property
    def progress(self) -> int:
        if repr(self.counter) != self._last_seen:
            self.progress = self._progress + 1
        return self._progress

    @progress.setter
    def progress(self, value: int) -> None:
        self._last_seen, self._progress = repr(self.counter), value


class _Attribute(Mapping[str, PyObject]):  # noqa: PLW1641  # A mapping has no hash.
    def __init__(self, owner: object, name: str) -> None:
        self._owner, self._name = owner, name

    def copy(self) -> dict[str, PyObject]:
        try:
            return {self._name: getattr(self._owner, self._name)}
        except ValueError:  # an empty cell
            return {}

    def __eq__(self, other: object) -> bool:  # That of `Mapping` is too slow for every run.
        return self.copy() == other

    def __getitem__(self, name: str) -> PyObject:
        return self.copy()[name]

    def __iter__(self) -> Iterator[str]:
        return iter(self.copy())

    def __len__(self) -> int:
        return len(self.copy())


def attribute_view(owner: object, name: str) -> MappingProxyType[str, PyObject]:
    """Return a live mapping that has only the given attribute of an object."""
    return MappingProxyType(_Attribute(owner, name))
