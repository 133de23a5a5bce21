"""The chat, over causal broadcast."""

from chat import Chat, User

from modelcheck import init
from modelcheck.components.broadcast import CausalBroadcast, CrashStopFaults, LazyReliableBroadcast


class CausalChat(Chat):
    @init
    def start(self) -> None:
        self.group = CausalBroadcast(User, deliver=self.show, over=LazyReliableBroadcast)
        self.faults = CrashStopFaults(User, 1, stop=self.group.crash)
