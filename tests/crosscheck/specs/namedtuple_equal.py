"""Holds."""

from typing import NamedTuple
from modelcheck.lang import Spec, action, final, init, require


class Req(NamedTuple):
    n: int


class Ack(NamedTuple):
    n: int


class S(Spec):
    net: list

    @init
    def start(self):
        self.net = [Req(1)]

    @action
    def serve(self, m: Req):
        require(m in self.net)
        self.net.remove(m)
        self.net.append(Ack(m.n))

    @action
    def ack(self, m: Ack):
        require(m in self.net)
        self.net.remove(m)

    @final
    def done(self):
        return not self.net
