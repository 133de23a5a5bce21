"""Violated (12)."""

from modelcheck.lang import Spec, action, invariant, oneof


class S(Spec):
    d: dict = {}

    @action
    def go(self):
        self.d = oneof([{1: 0, 2: 0}, {2: 0, 1: 0}])

    @invariant
    def ok(self):
        return list(self.d) != [2, 1]
