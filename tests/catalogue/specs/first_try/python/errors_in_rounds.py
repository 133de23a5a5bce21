"""A list of strings, and a constant without `Final`."""
from modelcheck.lang import Spec, action, init

LIMIT = 2


class Log(Spec):
    done: list[str]

    @init
    def start(self) -> None:
        self.done = []

    @action
    def clear(self) -> None:
        if len(self.done) < LIMIT:
            self.done = []
