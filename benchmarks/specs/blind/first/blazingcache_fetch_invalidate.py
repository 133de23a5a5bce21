"""BlazingCache: a client keeps an entry that was invalidated (diennea/blazingcache#120).

Clients hold the data, and the server records which of them holds each key so that it can send
them invalidations. A client's I/O thread passes a fetch reply to the application thread, which
stores it. If an invalidation is handled between those two steps, it finds nothing to remove.
The entry is stored afterwards, and the server no longer knows that this client has it.

The report's remedy is a lock in the client that serialises the operations on a key. Here it is
held from the arrival of the fetch reply until the entry is stored.

There is one key. Where the server gets a fetched value from is not modelled.

This spec was written by a model from the README alone.
"""

from collections import deque
from dataclasses import dataclass, field

from modelcheck import Spec, Symmetric, action, invariant, require

MAX_VERSION = 3


class ClientId(Symmetric, size=3): ...


@dataclass(frozen=True)
class FetchReply:
    version: int


@dataclass(frozen=True)
class Invalidate:
    pass


Message = FetchReply | Invalidate


@dataclass
class CacheClient:
    entry: int | None = None
    fetching: bool = False
    fetched: int | None = None  # the completed future that the application thread will read
    key_locked: bool = False
    channel: deque[Message] = field(default_factory=deque)


class BlazingCache(Spec):
    clients: dict[ClientId, CacheClient] = {client: CacheClient() for client in ClientId}

    # Messages on their way to the server.
    fetch_requests: set[ClientId] = set()
    acks: set[ClientId] = set()

    # The server. It runs no other operation on the key while it waits for acks.
    version: int = 1
    holders: set[ClientId] = set()
    awaiting: set[ClientId] = set()

    def lock_key(self, client: CacheClient) -> None:
        require(not client.key_locked)
        client.key_locked = True

    def unlock_key(self, client: CacheClient) -> None:
        client.key_locked = False

    @action(by="application")
    def fetch(self, who: ClientId) -> None:
        client = self.clients[who]
        require(client.entry is None and not client.fetching)
        client.fetching = True
        self.fetch_requests.add(who)

    @action(by="application")
    def store_fetched_entry(self, who: ClientId) -> None:
        client = self.clients[who]
        require(client.fetched is not None)
        client.entry, client.fetched = client.fetched, None
        client.fetching = False
        self.unlock_key(client)

    @action(by="application")
    def evict(self, who: ClientId) -> None:
        """Drop the entry to free memory. The server may go on listing this client."""
        client = self.clients[who]
        require(client.entry is not None)
        client.entry = None

    @action(by="I/O thread")
    def receive(self, who: ClientId) -> None:
        client = self.clients[who]
        require(len(client.channel) > 0)
        self.lock_key(client)
        match client.channel.popleft():
            case FetchReply(version=version):
                client.fetched = version
            case Invalidate():
                client.entry = None
                self.acks.add(who)
                self.unlock_key(client)

    @action(by="server")
    def serve_fetch(self, who: ClientId) -> None:
        require(who in self.fetch_requests and not self.awaiting)
        self.fetch_requests.remove(who)
        self.holders.add(who)
        self.clients[who].channel.append(FetchReply(self.version))

    @action(by="server")
    def invalidate(self) -> None:
        """Tell all holders that somebody has changed the underlying data."""
        require(not self.awaiting and self.version < MAX_VERSION)
        self.version += 1
        self.awaiting = set(self.holders)
        for who in self.holders:
            self.clients[who].channel.append(Invalidate())

    @action(by="server")
    def receive_ack(self, who: ClientId) -> None:
        require(who in self.acks)
        self.acks.remove(who)
        self.awaiting.discard(who)
        self.holders.discard(who)

    @invariant
    def server_knows_every_holder(self) -> bool:
        caching = {who for who, client in self.clients.items() if client.entry is not None}
        return caching <= self.holders

    @invariant
    def no_stale_entry_after_invalidation(self) -> bool:
        if self.awaiting:
            return True
        return all(client.entry in (None, self.version) for client in self.clients.values())

    @invariant
    def acks_are_expected(self) -> bool:
        return self.acks <= self.awaiting


class NoClientLock(BlazingCache):
    """The reported bug.

    It should violate server_knows_every_holder and no_stale_entry_after_invalidation.
    """

    def lock_key(self, client: CacheClient) -> None:
        pass

    def unlock_key(self, client: CacheClient) -> None:
        pass
