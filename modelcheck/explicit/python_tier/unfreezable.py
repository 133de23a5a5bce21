"""Explain why an object cannot be part of a state."""

from __future__ import annotations

from collections.abc import Iterator

from modelcheck.explicit.python_tier.heap import Heap, Node
from modelcheck.lang import Component, Spec
from modelcheck.lang.order import class_of, is_a
from modelcheck.runtime.structure import (
    MutatedKey,
    PyObject,
    UnsupportedObject,
    decompose,
    leaf_key,
)


class Unfreezable(BaseException):
    """The state cannot be stored.  `args` holds the problem and the fix."""


def freeze_or_refuse(heap: Heap, obj: PyObject, mask: int, place: str) -> Node:
    """Return the node of the object at `place`.  Raises: `Unfreezable`."""
    try:
        return heap.freeze(obj, mask)
    except MutatedKey:
        problem = f"{place} holds a key whose hash has changed, so lookups no longer find it"
        hint = "remove the key before changing it, or use a key that does not change, such as an id"
        raise Unfreezable(problem, hint) from None
    except UnsupportedObject as error:
        (part,) = error.args
        problem = f"{place} holds a `{class_of(part).__name__}`, which cannot be part of a state"
        hint = "store plain data instead: numbers, strings, collections and instances of classes"
        if is_a(part, (Spec, Component)):
            hint = "make each component a field of its own"
        elif hasattr(part, "__iter__"):
            hint = "store its elements instead: `list(...)`"
        raise Unfreezable(problem, hint) from None
    except RecursionError:
        if not _is_cyclic(obj):
            problem = f"{place} is nested too deeply"
            raise Unfreezable(problem, "use a list instead of nested objects") from None
        problem = f"{place} holds a cyclic structure"
        raise Unfreezable(problem, "refer to objects by a key or an index instead") from None


def _is_cyclic(root: PyObject) -> bool:
    """Search depth first, without recursion, for an object that contains itself."""
    stack: list[tuple[PyObject, Iterator[PyObject]]] = [(None, iter([root]))]
    active: set[int] = set()
    while stack:
        obj = next(stack[-1][1], stack)
        if obj is stack:
            active.discard(id(stack.pop()[0]))
        elif id(obj) in active:
            return True
        elif leaf_key(obj) is None and not is_a(obj, (Spec, Component)):
            active.add(id(obj))
            try:
                stack.append((obj, iter(decompose(obj)[1])))
            except UnsupportedObject:
                return False
    return False
