"""A file's own decorator named `process` shadows the language's, as in CPython.

Command: mc check own_process_decorator.py
Answer: holds, with 3 states.
"""

from modelcheck import *


def process(function):
    return function


class Ring(Spec):
    position: int = 0

    @process
    def successor(self) -> int:
        return (self.position + 1) % 3

    @action
    def move(self) -> None:
        self.position = self.successor()

    @invariant
    def on_the_ring(self) -> bool:
        return self.position < 3
