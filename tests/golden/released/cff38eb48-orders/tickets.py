"""A proof for every size presumes that no two tickets tie.  The tier stores the order of `notes`."""

from typing import NamedTuple

from modelcheck import Ordered, Spec, action, invariant


class Client(Ordered, size=3): ...


class Ticket(NamedTuple):
    is_open: bool
    client: Client


class Tickets(Spec):
    known: set[Client] = set()
    tickets: set[Ticket] = set()
    notes: dict[Client, bool] = {}
    first: Client | None = None

    @action
    def open(self, client: Client) -> None:
        self.known.add(client)
        self.tickets.add(Ticket(True, client))
        self.notes[client] = True
        for other in list(self.notes):
            self.notes[other] = False
        self.first = min(self.tickets, key=lambda ticket: ticket.client).client

    @invariant
    def is_least(self) -> bool:
        return self.first is None or all(client >= self.first for client in self.known)

    @invariant(lemma=True)
    def are_known(self) -> bool:
        return self.tickets == {Ticket(True, client) for client in self.known}
