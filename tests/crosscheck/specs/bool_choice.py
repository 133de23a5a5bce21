"""Violated (12)."""

from typing import Any
from modelcheck.lang import Spec, action, invariant, oneof


class S(Spec):
    x: Any = None

    @action
    def go(self):
        self.x = oneof([1, 1.0])

    @invariant
    def ok(self):
        return not isinstance(self.x, float)
