"""Violated (13)."""

from modelcheck.lang import Spec, action, final, oneof, require
from modelcheck.lang import temporal, eventually


class S(Spec):
    x: bytes = b""
    n: int = 0

    @action(fair="weak")
    def go(self):
        require(self.x == b"")
        self.x = oneof([b"a", b"b"])

    @action(fair="weak")
    def use(self):
        require(self.x != b"" and self.n == 0)
        self.n = 1 if self.x == b"a" else 2

    @final
    def done(self):
        return self.n > 0

    @temporal
    def one(self):
        return eventually(lambda: self.n == 1)
