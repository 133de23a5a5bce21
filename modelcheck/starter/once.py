"""Clients send requests to a server over a network that may duplicate them.

Edit this into your own protocol. `mc check` checks the claims in every reachable state.
"""

from __future__ import annotations

from typing import Annotated

from annotated_types import Interval

from modelcheck.lang import (
    Spec,
    Symmetric,
    action,
    cover,
    final,
    init,
    invariant,
    require,
    variant,
)


class Client(Symmetric, size=2):
    """The clients; `-p Client=3` checks three of them."""


class Once(Spec):
    """Every request is served once."""

    network: set[Client]
    served: dict[Client, Annotated[int, Interval(ge=0, le=2)]]

    @init
    def start(self) -> None:
        self.network = set()
        self.served = {c: 0 for c in Client}

    @action
    def ask(self, c: Client) -> None:
        """A client sends its request, which stays in the network and may be redelivered."""
        require(c not in self.network)
        self.network.add(c)

    @action
    def serve(self, c: Client) -> None:
        """The server handles a request that it has not served yet."""
        require(c in self.network and self.served[c] == 0)
        self.served[c] += 1

    @invariant
    def at_most_once(self, c: Client) -> bool:
        """No request is served twice."""
        return self.served[c] <= 1

    @final
    def all_served(self) -> bool:
        """Stopping here is normal termination, not a deadlock."""
        return all(self.served[c] > 0 for c in Client)

    @cover
    def one_before_the_other(self, c: Client, d: Client) -> bool:
        """A client is served before another one has sent its request."""
        return self.served[c] == 1 and d not in self.network


@variant(breaks="at_most_once")
class WithoutMemory(Once):
    """The server forgets what it has served, which shows that the claim can fail."""

    @action
    def serve(self, c: Client) -> None:
        require(c in self.network and self.served[c] < 2)
        self.served[c] += 1
