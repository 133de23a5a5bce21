"""Histories that pass without `open_group` and `is_quiet`, although each could be inferred."""

from modelcheck import Spec, action, final, invariant, require
from modelcheck.guarantees import BroadcastHistory


class Base(Spec):
    is_sent: bool = False
    history = BroadcastHistory[int, str](range(2), promises=("no_creation",))

    @action
    def send(self) -> None:
        require(not self.is_sent)
        self.is_sent = True
        self.history.broadcast(0, "m")
        self.history.deliver(1, "m")

    @final
    def quiet(self) -> bool:
        return self.is_sent

    @invariant
    def recorded(self) -> bool:
        return self.is_sent == self.history.was_broadcast("m")


class Closed(Base):
    has_client: bool = False

    @action
    def request(self) -> None:
        require(self.has_client)
        self.history.submit("client", "m")

    @invariant
    def alone(self) -> bool:
        return not self.has_client


class Quiet(Base):
    history = BroadcastHistory[int, str](range(2), promises=("no_creation", "validity_when_quiet"))
