"""Clients that upload in chunks: `is_served` is violated, since a client may stay idle (13)."""

from typing import Annotated

from annotated_types import Interval

from modelcheck.lang import (
    Formula,
    Ordered,
    Spec,
    Steps,
    eventually,
    final,
    init,
    invariant,
    oneof,
    process,
    temporal,
)


class Client(Ordered, size=1):
    pass


class Upload(Spec):
    stored: dict[Client, Annotated[int, Interval(ge=0, le=6)]]

    @init
    def start(self) -> None:
        self.stored = {c: 0 for c in Client}

    @process(Client, fair="weak", unfair=("idle",))
    def client(self, c: Client) -> Steps:
        yield "idle"
        size = oneof((1, 2))
        for _ in range(3):
            yield "read"
            if oneof((False, True)):  # the server has this chunk already
                continue
            yield from self.send(c, size)

    def send(self, c: Client, size: int) -> Steps:
        yield "write"
        self.stored[c] += size

    @final
    def quiet(self) -> bool:
        return all(self.client[c].at("done") for c in Client)

    @invariant
    def within_quota(self, c: Client) -> bool:
        return self.stored[c] <= 6

    @temporal
    def is_served(self, c: Client) -> Formula:
        return eventually(lambda: self.client[c].at("done"))
