"""A store with write and delete requests, where a `case` guard narrows an optional value."""

from __future__ import annotations

from typing import NamedTuple

from modelcheck.lang import Spec, Symmetric, action, init, require


class Key(Symmetric, size=2):
    """A key."""


class Value(Symmetric, size=2):
    """A value."""


class Request(NamedTuple):
    key: Key
    value: Value | None


class Store(Spec):
    asked: Request | None
    table: dict[Key, Value]

    @init
    def start(self) -> None:
        self.asked = None
        self.table = {}

    @action
    def ask(self, key: Key, value: Value | None) -> None:
        require(self.asked is None)
        self.asked = Request(key, value)

    @action
    def answer(self) -> None:
        match self.asked:
            case Request(key, value) if value is not None:
                self.table[key] = value
            case _:
                require(self.asked is not None)
        self.asked = None
