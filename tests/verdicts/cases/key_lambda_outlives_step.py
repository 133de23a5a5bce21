"""A saved `partial` holds a lambda that reads a local.

The spec is rejected (MC382), because in CPython the lambda sees the new `home`.
"""

from functools import partial

from modelcheck import Spec, Steps, action, final, invariant, process, require

LIMIT = 5


class Router(Spec):
    chosen: int = 1
    misses: int = 0

    @action
    def heartbeat(self, ok: bool):
        require(self.misses < LIMIT)
        self.misses = 0 if ok else self.misses + 1

    @process
    def route(self) -> Steps:
        home = 1
        nearest = partial(min, key=lambda site: abs(site - home))
        yield "probe"
        if self.misses == LIMIT:
            home = 5
        self.chosen = nearest((1, 5))

    @invariant
    def stays_local(self):
        return self.chosen != 5

    @final
    def anywhere(self):
        return True
