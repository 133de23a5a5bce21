"""An action sets a module-level `threading.Event`, which disables the other action.

In CPython, work() three times violates `bounded`.  The event is not part of the state, so the spec
is rejected (MC402).
"""

import threading

from modelcheck.lang import Spec, action, invariant, require

STOP = threading.Event()


class Worker(Spec):
    jobs: int = 0

    @action
    def shut_down(self) -> None:
        STOP.set()

    @action
    def work(self) -> None:
        require(not STOP.is_set() and self.jobs < 3)
        self.jobs += 1

    @invariant
    def bounded(self) -> bool:
        return self.jobs <= 2


if __name__ == "__main__":
    s = Worker()
    s.work(), s.work(), s.work()
    print("bounded:", s.bounded())
