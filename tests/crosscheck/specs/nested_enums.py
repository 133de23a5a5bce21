"""Holds."""

from enum import Enum
from modelcheck.lang import Spec, action, invariant


class Client:
    class State(Enum):
        IDLE = 1
        BUSY = 2


class Server:
    class State(Enum):
        IDLE = 1
        BUSY = 2


class S(Spec):
    c: Client.State = Client.State.IDLE
    s: Server.State = Server.State.IDLE

    @action
    def setc(self, v: Client.State):
        self.c = v

    @action
    def sets(self, v: Server.State):
        self.s = v

    @invariant
    def ok(self):
        return self.s in (Server.State.IDLE, Server.State.BUSY)
