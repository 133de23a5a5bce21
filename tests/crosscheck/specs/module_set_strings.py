"""Holds."""

from typing import Literal
from modelcheck.lang import Spec, action, invariant

NAMES = {"ann", "bob", "cy"}
RANK = dict(zip(NAMES, range(3)))


class S(Spec):
    at: int = 0

    @action
    def go(self, p: Literal["ann", "bob", "cy"]):
        self.at = RANK[p]

    @invariant
    def ok(self):
        return self.at < 3
