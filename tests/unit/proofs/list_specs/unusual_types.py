"""Lists beside values for which the obvious term raises, or does not compile."""
# ruff: noqa: RUF012

from collections import deque
from dataclasses import dataclass

from modelcheck import Spec, Steps, Symmetric, action, process, require


class Node(Symmetric, size=2): ...


@dataclass(frozen=True, kw_only=True)
class Key:
    node: Node


class Log(Spec):
    log: list[bool] = []
    n: int = 0

    @action
    def add(self) -> None:
        require(self.n < 2)
        self.log.append(True)
        self.n += 1


class DequeOrInt(Log):
    copy: int | deque[bool] = 0

    @action
    def read(self) -> None:
        self.copy = deque(self.log)


class TwoTuples(Log):
    sent: set[tuple[int, frozenset[int]] | tuple[bool]] = {(1, frozenset({1})), (True,)}


class KeywordKey(Log):
    copy: dict[Key, list[bool]] = {Key(node=p): [] for p in Node}


class SingletonKey(Log):
    copy: dict[tuple[Node], list[bool]] = {(p,): [] for p in Node}


class Unassigned(Log):
    @process
    def reader(self) -> Steps:
        if self.n:
            seen = self.n
        yield "use"
        if self.n > 2:
            self.n = seen  # pyrefly: ignore
