"""A lease-based distributed lock whose storage rejects stale fencing tokens."""

from __future__ import annotations

from dataclasses import dataclass, replace
from typing import Final

from modelcheck import Spec, Symmetric, action, final, init, invariant, require

TTL: Final = 2
HORIZON: Final = 5
MAX_TOKEN: Final = 3


class Client(Symmetric, size=2): ...


@dataclass(frozen=True, slots=True)
class Lease:
    token: int
    expires: int

    def renewed(self, now: int) -> Lease:
        return replace(self, expires=now + TTL)


class Fencing(Spec):
    now: int
    current: Lease | None
    believed: dict[Client, Lease]
    accepted: list[int]

    @init
    def start(self) -> None:
        self.now = 0
        self.current = None
        self.believed = {}
        self.accepted = []

    @action
    def tick(self) -> None:
        require(self.now < HORIZON)
        self.now += 1

    @action
    def acquire(self, c: Client) -> None:
        require(not self.current or self.current.expires <= self.now)
        token = self.current.token + 1 if self.current else 1
        require(token <= MAX_TOKEN)
        self.current = Lease(token, self.now + TTL)
        self.believed[c] = Lease(token, self.now + TTL)

    @action
    def renew(self, c: Client) -> None:
        require(c in self.believed and self.believed[c] == self.current)
        self.believed[c] = self.believed[c].renewed(self.now)
        self.current = self.current.renewed(self.now)

    @action
    def write(self, c: Client) -> None:
        require(c in self.believed)
        if (token := self.believed.pop(c).token) >= max(self.accepted, default=0):
            self.accepted.append(token)

    @invariant
    def writes_in_token_order(self) -> bool:
        return all(a < b for a, b in zip(self.accepted, self.accepted[1:]))

    @final
    def time_is_up(self) -> bool:
        return self.now == HORIZON
