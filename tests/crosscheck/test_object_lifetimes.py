"""The live instance keeps alive nothing that a step drops."""

from __future__ import annotations

from collections.abc import Callable
from typing import Any, Final

import pytest

SPEC: Final = """
import weakref
from modelcheck import Spec, action, final, init, invariant, oneof, require

class Listener:
    def __init__(self, n): self.n = n

class Events(Spec):
    alive: list[Listener]
    listeners: weakref.WeakSet
    reached: int = 2
    @init
    def start(self) -> None:
        self.alive = [Listener(0), Listener(1)]
        self.listeners = weakref.WeakSet(self.alive)
    @action
    def close(self{parameter}) -> None:
        {step}
        self.reached = len(self.listeners){held}
    @final
    def done(self) -> bool:
        return not self.alive
    @invariant
    def only_the_living_are_reached(self) -> bool:
        return self.reached == len(self.alive) == len(self.listeners)
"""


@pytest.mark.thorough
@pytest.mark.parametrize(
    ("parameter", "step", "held"),
    [
        ("", "require(len(self.alive) > 0); self.alive.pop()", ""),
        ("", "require(len(self.alive) > 0); self.alive.remove(oneof(self.alive))", ""),
        (", it: Listener", "require(it in self.alive); self.alive.remove(it)", " - 1"),
    ],
    ids=["part", "choice", "argument"],
)
def test_a_dropped_object_dies_at_once(
    mc: Callable[..., Any], write: Callable[..., Any], parameter: str, step: str, held: str
) -> None:
    path = write("events.py", SPEC.format(parameter=parameter, step=step, held=held))
    done = mc("check --cross-check all", path)
    assert done.code == 0, done.text
