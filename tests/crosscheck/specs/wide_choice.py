"""Holds, in about a second."""

from modelcheck.lang import Spec, Symmetric, action, invariant, oneof, subsets


class P(Symmetric, size=10): ...


class S(Spec):
    up: set[P] = set()

    @action
    def go(self):
        self.up = set(oneof(subsets(P)))

    @invariant
    def ok(self):
        return len(self.up) <= 16
