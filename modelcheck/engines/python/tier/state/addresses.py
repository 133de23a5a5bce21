"""Find what depends on the addresses of a state's objects, which differ in every copy of it.

Each step runs on a new copy of the state, so the tier is faithful to CPython only if no result
depends on an address.  There are three ways in which one can:

- A stored `id` is stale in a copy.  After `self.seen = {id(self.job)}`, the next step would find
  `id(self.job) in self.seen` false.  `refuse_stored_address` refuses such a state.
- A set of objects that are hashed by address has another order in each copy.  Installed code is not
  instrumented and sees that order.  If `sets_ordered_by_address` finds such a set,
  `address_audit.py` repeats the steps on copies at other addresses.
- A class is compared by address too, so one that a step defines makes the result of each run a
  different state.  `held_classes` lets `rejections.py` name it in the diagnostic.

The *named roots* are usually the fields of an instance, as in `[(jobs, "self.jobs")]`.  A *leaf* is
an object that is stored without children, such as a number or a class; `leaf_key` is `None` for any
other.

Each function walks all the objects that it is given, so none is called for every step.  `pinned`
has the `id`s of the objects that all states share, whose addresses are fixed.  The tests are in
`tests/verdicts/test_library_state.py`.
"""

from __future__ import annotations

from collections.abc import Container, Iterable, Iterator
from contextlib import suppress
from typing import TypeAlias

from modelcheck.engines.python.tier.state.errors import Unfreezable
from modelcheck.lang import Component, Spec
from modelcheck.lang.order import class_of, is_a
from modelcheck.tier_runtime.structure import PyObject, UnsupportedObject, decompose, leaf_key

_Named: TypeAlias = tuple[PyObject, str]
"""An object and its path: an expression for diagnostics, such as `self.jobs[...].owner`."""


def _parts(roots: Iterable[_Named], skipped: Container[int]) -> Iterator[_Named]:
    """Yield each object within the named roots once, with its shortest path.

    The breadth-first search leaves out the spec, its components and the `id`s in `skipped`.  It
    does not look into an object that cannot be decomposed.
    """
    pending, seen = [*roots], set[int]()
    # `pending` is never shortened, so it keeps each object alive and the `id`s in `seen` unique.
    for obj, path in pending:
        if id(obj) in seen or id(obj) in skipped or is_a(obj, (Spec, Component)):
            continue
        seen.add(id(obj))
        yield obj, path
        if leaf_key(obj) is None:
            with suppress(UnsupportedObject):
                shape, children = decompose(obj)
                # The items of an object come first, and then its attributes.
                paths = [f"{path}[...]"] * (len(children) - len(shape.names))
                paths += [f"{path}.{name}" for name in shape.names]
                pending += zip(children, paths, strict=True)


def refuse_stored_address(roots: Iterable[_Named], pinned: Container[int]) -> None:
    """Check that no integer within the named roots is the `id` of an object within them.

    After a step, callers ask only if the heap has met a new integer that looks like an address
    (`Heap.has_new_address`).  A value derived from an `id`, such as its text, is not found.

    The objects with an `id` in `pinned` are never copied, so theirs is allowed.
    Raises: `Unfreezable`.
    """
    parts = [*_parts(roots, skipped=())]
    paths = {id(obj): path for obj, path in parts if leaf_key(obj) is None}
    for obj, path in parts:
        if type(obj) is int and obj in paths and obj not in pinned:
            holder = path.removesuffix("[...]")
            problem = f"`{holder}` holds the `id` of `{paths[obj]}`, which changes in each step"
            hint = "store the object itself or a key; for a library, do that in a subclass"
            raise Unfreezable(problem, hint)


def held_classes(roots: Iterable[_Named]) -> dict[type, str]:
    """Return each class within the named roots, with the attribute that holds it or an instance."""
    holders: dict[type, str] = {}
    for obj, path in _parts(roots, skipped=()):
        cls = obj if is_a(obj, type) else class_of(obj)
        # Strip each trailing `[...]`, which leaves the attribute.
        holders.setdefault(cls, path.rstrip("[.]"))
    return holders


def set_paths(roots: Iterable[_Named], pinned: Container[int]) -> list[str]:
    """Return the paths of the mutable sets within the named roots that have several members.

    A diagnostic names them as the sets that `set_layouts.py` may have reordered.  That module never
    reorders a `frozenset`, so those are left out here.
    """
    return [path for obj, path in _parts(roots, pinned) if is_a(obj, set) and len(obj) > 1]


def sets_ordered_by_address(roots: Iterable[_Named], pinned: Container[int]) -> list[str]:
    """Return the paths of the sets whose order may differ between copies of the named roots.

    A `frozenset` counts too, since it is built again whenever its members are copied.
    """
    return [
        path
        for obj, path in _parts(roots, pinned)
        if is_a(obj, (set, frozenset)) and len(obj) > 1 and _has_address_hash(obj, pinned)
    ]


def _has_address_hash(members: PyObject, pinned: Container[int]) -> bool:
    """Return whether a set holds, at any depth, an object that is copied and hashed by address."""
    return any(
        class_of(part).__hash__ is object.__hash__ and leaf_key(part) is None
        for part, _ in _parts([(members, "")], pinned)
    )
