"""Holds, in about a second."""

from modelcheck.lang import Spec, Symmetric, action, invariant, require


class P(Symmetric, size=8): ...


class S(Spec):
    up: set[P] = set()

    @action
    def go(self, a: frozenset[P], b: frozenset[P]):
        require(a <= self.up)
        self.up = set(a ^ b)

    @invariant
    def ok(self):
        return len(self.up) <= 8
