"""Only `refuses` catches an inbox that delivers a message too early."""

from typing import Literal

import pytest

from modelcheck import Spec, action, require
from modelcheck.testing import DriveFailure, Drives, drive, refuses

pytestmark = pytest.mark.thorough

Number = Literal[0, 1, 2]


class Fifo(Spec):
    arrived: set[Number] = set()  # noqa: RUF012  # a spec's field
    delivered: int = 0

    @action
    def receive(self, n: Number) -> None:
        self.arrived.add(n)

    @action
    def deliver(self, n: Number) -> None:
        require(n in self.arrived and n == self.delivered)
        self.delivered += 1


class Inbox:
    def __init__(self) -> None:
        self.arrived: set[int] = set()
        self.delivered = 0

    def deliver(self, n: int) -> None:
        if n not in self.arrived:  # The bug: `or n != self.delivered` is missing.
            raise LookupError(n)
        self.delivered += 1


class Plain(Drives[Fifo]):
    def start(self) -> None:
        self.inbox = Inbox()

    def receive(self, n: int) -> None:
        self.inbox.arrived.add(n)

    def deliver(self, n: int) -> None:
        self.inbox.deliver(n)

    def state(self) -> dict[str, object]:
        return {"arrived": self.inbox.arrived, "delivered": self.inbox.delivered}


class Strict(Plain):
    @refuses(LookupError)
    def deliver(self, n: int) -> None:
        self.inbox.deliver(n)


class Corrected(Strict):
    @refuses(LookupError)
    def deliver(self, n: int) -> None:
        if n != self.inbox.delivered:
            raise LookupError(n)
        self.inbox.deliver(n)


PASSED = """\
Plain agrees with Fifo
ran           58 steps in 8 runs
covered       52 of 52 transitions
"""
FAILED = """\
Strict differs from Fifo
after 2 steps (every shorter sequence passed):

   0  start()
   1  receive(1)
   2  deliver(1)  (disabled in the spec)

spec            refuses the call: LookupError
implementation  accepts it"""


def test_only_refuses_catches_the_inbox_that_delivers_too_early(capsys):
    drive(Plain)()
    with pytest.raises(DriveFailure) as caught:
        drive(Strict)()
    assert (capsys.readouterr().out, str(caught.value)) == (PASSED, FAILED)


def test_refuses_passes_the_corrected_inbox():
    drive(Corrected)()
