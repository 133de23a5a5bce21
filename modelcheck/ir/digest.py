"""A structural hash of an IR module that is stable across processes.

Modules that are equal have one digest, and others have others: what counts of a node is what
counts when nodes are compared.  Its docstring and its place in the source do not.
"""

from __future__ import annotations

import hashlib
from collections.abc import Callable
from dataclasses import fields, is_dataclass
from enum import Enum
from operator import attrgetter
from typing import cast

from modelcheck.ir.module import Module
from modelcheck.ir.values import Value, canonical_key


def digest_of(module: Module) -> str:
    """Give the digest of a module.

    Cost: each node once, however many calls lead to it.
    """
    writer = _StructuralHasher()
    writer.intern(module)
    return hashlib.sha256("\n".join(writer.numbers).encode()).hexdigest()


class _StructuralHasher:
    """Numbers different things as it meets them, each written with the numbers of its parts."""

    def __init__(self) -> None:
        self.numbers: dict[str, str] = {}
        self._known: dict[int, str] = {}
        """The numbers of nodes by their identity: the module keeps them alive."""
        self._parts: dict[type, Callable[[object], tuple[object, ...]] | None] = {}

    def intern(self, thing: object) -> str:
        """Give the number of a thing, which is that of all that are equal to it."""
        known = self._known.get(id(thing))
        if known is not None:
            return known
        kind = type(thing)
        if kind is tuple:
            text = " ".join(["tuple", *map(self.intern, cast("tuple[object, ...]", thing))])
        elif kind is frozenset:
            members = sorted(cast("frozenset[Value]", thing), key=canonical_key)
            text = " ".join(["set", *map(self.intern, members)])
        elif type(thing) is int:
            text = f"{thing:x}"  # decimal digits are given up to a limit
        elif isinstance(thing, Enum):
            text = f"{kind.__name__}.{thing.name}"
        else:
            parts = self._parts_of(kind)
            if parts is None:
                text = repr(thing)
            else:
                text = " ".join([kind.__name__, *map(self.intern, parts(thing))])
        found = self.numbers.setdefault(text, str(len(self.numbers)))
        self._known[id(thing)] = found
        return found

    def _parts_of(self, kind: type) -> Callable[[object], tuple[object, ...]] | None:
        """Give what gives the fields by which nodes of a class are compared."""
        if kind not in self._parts:
            self._parts[kind] = _getter(kind) if is_dataclass(kind) else None
        return self._parts[kind]


def _getter(kind: type) -> Callable[[object], tuple[object, ...]]:
    names = [each.name for each in fields(kind) if each.compare]
    if len(names) > 1:
        return attrgetter(*names)
    return lambda thing: tuple(getattr(thing, name) for name in names)
