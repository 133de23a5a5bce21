"""An f-string in a log call runs a `__repr__` that raises, whatever the log level is.

truncate() is an evaluation error: IndexError in `__repr__`.
"""

import logging

from modelcheck.lang import Spec, action, init, invariant, require

log = logging.getLogger(__name__)


class Replica:
    def __init__(self):
        self.entries = [1]

    def __repr__(self):
        return f"Replica(last={self.entries[-1]})"


class Truncation(Spec):
    replica: Replica

    @init
    def start(self) -> None:
        self.replica = Replica()

    @action
    def append(self) -> None:
        require(len(self.replica.entries) < 2)
        self.replica.entries.append(1)

    @action
    def truncate(self) -> None:
        require(len(self.replica.entries) > 0)
        self.replica.entries.pop()
        log.debug(f"truncated {self.replica}")

    @invariant
    def short(self) -> bool:
        return len(self.replica.entries) <= 2


if __name__ == "__main__":
    s = Truncation()
    s.start(), s.truncate()
