"""Violated (12)."""

from modelcheck.lang import Spec, action, invariant, oneof


class S(Spec):
    x: bytes = b""

    @action
    def go(self):
        self.x = oneof([b"a", b"b"])

    @invariant
    def ok(self):
        return self.x != b"b"
