"""A lock service with leases. Storage does not check fencing tokens."""
from __future__ import annotations

from dataclasses import dataclass
from typing import Optional

from modelcheck import Spec, action, final, invariant, require

CLIENTS = ("a", "b")
TTL = 2
HORIZON = 5


@dataclass(frozen=True)
class Lease:
    owner: str
    token: int
    expires: int

    def valid_at(self, now: int) -> bool:
        return now < self.expires


class Leases(Spec):
    now: int = 0
    current: Optional[Lease] = None
    held: dict[str, Lease] = {}
    checked: set[str] = set()
    writes: list[int] = []

    @action
    def tick(self):
        require(self.now < HORIZON)
        self.now += 1

    @action(by="c")
    def acquire(self, c: str):
        require(c in CLIENTS and c not in self.held)
        require(self.current is None or not self.current.valid_at(self.now))
        token = self.current.token + 1 if self.current else 1
        self.held[c] = self.current = Lease(c, token, self.now + TTL)

    @action(by="c")
    def check(self, c: str):
        require(c in self.held and c not in self.checked)
        if self.held[c].valid_at(self.now):
            self.checked.add(c)
        else:
            del self.held[c]

    @action(by="c")
    def write(self, c: str):
        require(c in self.checked)
        self.checked.discard(c)
        self.writes.append(self.held.pop(c).token)

    @invariant
    def tokens_increase(self):
        return all(a < b for a, b in zip(self.writes, self.writes[1:]))

    @final
    def out_of_time(self):
        return self.now == HORIZON
