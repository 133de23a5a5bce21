"""Holds."""

from typing import Literal
from modelcheck.lang import Spec, action, invariant

PORTS = {3, 10, 8}
INDEX = {p: i for i, p in enumerate(PORTS)}


class S(Spec):
    at: int = 0

    @action
    def go(self, p: Literal[3, 10, 8]):
        self.at = INDEX[p]

    @invariant
    def ok(self):
        return self.at < 3
