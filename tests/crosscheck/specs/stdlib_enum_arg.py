"""Holds."""

from modelcheck.lang import Spec, action, invariant
import http


class S(Spec):
    m: http.HTTPMethod = http.HTTPMethod.GET
    t: float = 0.0

    @action
    def go(self, m: http.HTTPMethod):
        self.m = m

    @invariant
    def ok(self):
        return self.m != "x"
