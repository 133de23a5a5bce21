"""Memoise a deterministic computation by the fields that it read, as LTSmin caches transitions."""

from __future__ import annotations

from collections.abc import Iterable
from typing import Final, Generic, TypeVar

from modelcheck.explicit.cpython.choice_enumeration import InternedState
from modelcheck.lang.order import class_of
from modelcheck.runtime.structure import PyObject

_T = TypeVar("_T")

_MAX_ENTRIES: Final = 8192
_FIELD: Final = -1


class ReadCache(Generic[_T]):
    """A result holds in every state that agrees with its own on the fields that were read.

    It is a decision tree.  An inner node is a dict that maps `_FIELD` to the index of a field, and
    that field's values to subtrees.  A leaf is a result, which is neither a dict nor `None`.
    """

    __slots__ = ("_root", "_size")

    def __init__(self) -> None:
        self._root: dict[int, PyObject] = {}
        """Holds the tree under the key 0."""
        self._size = 0

    def get(self, state: InternedState) -> _T | None:
        node: PyObject = self._root.get(0)
        while class_of(node) is dict:
            node = node.get(state[node[_FIELD]])
        return node

    def put(self, state: InternedState, reads: Iterable[int], result: _T) -> None:
        fields = dict.fromkeys(reads)
        if len(fields) == len(state):
            return  # no other state can use it
        if self._size == _MAX_ENTRIES:
            self._root.clear()
            self._size = 0
        self._size += 1
        parent: PyObject = self._root
        key: int = 0
        while class_of(node := parent.get(key)) is dict:
            parent, key = node, state[node[_FIELD]]
            fields.pop(node[_FIELD], None)
        for field in fields:
            parent[key] = {_FIELD: field}
            parent, key = parent[key], state[field]
        parent[key] = result
