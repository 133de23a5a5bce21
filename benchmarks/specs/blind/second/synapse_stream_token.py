"""Synapse (Matrix homeserver): a worker's stream token gets ahead of its change cache.

Report: matrix-org/synapse#14158, with the fix in matrix-org/synapse#14723.

Bug: on a replicated row, a worker advances its stream position first and tells the stream change
cache second. Another thread can run in between. A sync then takes the new token, hears from the
cache that the room is unchanged, and returns nothing. The client continues from the new token, so
it never gets the event.

Fix: process the rows, and with them all cache updates, before advancing the position.

`AdvanceThenInvalidate` has the bug and `InvalidateThenAdvance` has the fix.

This spec was written by a model from the README alone.
"""

from collections import deque
from dataclasses import dataclass, field
from typing import NamedTuple

from modelcheck import Spec, Steps, Symmetric, action, final, invariant, oneof, process, require

ROOMS = ("!lobby", "!dev")
MAX_EVENTS = 3
CACHE_SIZE = 1


class Client(Symmetric, size=2): ...


class Reactor(Symmetric, size=1): ...


class EventRow(NamedTuple):
    stream_id: int
    room_id: str


@dataclass
class StreamIdTracker:
    current: int = 0

    def advance(self, token: int) -> None:
        self.current = max(self.current, token)


@dataclass
class StreamChangeCache:
    """Remember where in the stream each of the most recently changed entities last changed."""

    max_size: int
    earliest_known_position: int = 0
    last_change: dict[str, int] = field(default_factory=dict)

    def entity_has_changed(self, entity: str, position: int) -> None:
        if position <= self.earliest_known_position:
            return
        self.last_change[entity] = max(position, self.last_change.get(entity, 0))
        while len(self.last_change) > self.max_size:
            oldest = min(self.last_change, key=self.last_change.get)
            evicted_at = self.last_change.pop(oldest)
            self.earliest_known_position = max(self.earliest_known_position, evicted_at)

    def has_entity_changed(self, entity: str, position: int) -> bool:
        if position < self.earliest_known_position:
            return True  # too old to know
        return self.last_change.get(entity, 0) > position

    def get_entities_changed(self, entities: tuple[str, ...], position: int) -> set[str]:
        return {entity for entity in entities if self.has_entity_changed(entity, position)}


@dataclass
class SyncSession:
    since: int = 0
    timeline: list[EventRow] = field(default_factory=list)


class AdvanceThenInvalidate(Spec):
    events_table: list[EventRow] = []
    replication_queue: deque[EventRow] = deque()
    stream_id_gen: StreamIdTracker = StreamIdTracker()
    events_stream_cache: StreamChangeCache = StreamChangeCache(max_size=CACHE_SIZE)
    sessions: dict[Client, SyncSession] = {client: SyncSession() for client in Client}

    # The event persister

    @action(by="persister")
    def persist_event(self) -> None:
        require(len(self.events_table) < MAX_EVENTS)
        row = EventRow(stream_id=len(self.events_table) + 1, room_id=oneof(ROOMS))
        self.events_table.append(row)
        self.replication_queue.append(row)

    # Replication on the sync worker

    def process_replication_rows(self, rows: list[EventRow]) -> None:
        for row in rows:
            self.events_stream_cache.entity_has_changed(row.room_id, row.stream_id)

    def on_rdata(self, token: int, rows: list[EventRow]) -> Steps:
        self.stream_id_gen.advance(token)
        yield "update_caches"
        self.process_replication_rows(rows)

    @process(Reactor)
    def replicate(self, me: Reactor) -> Steps:
        while self.stream_id_gen.current < MAX_EVENTS:
            yield "wait_for_rdata"
            require(len(self.replication_queue) > 0)
            batch_size = oneof(range(1, len(self.replication_queue) + 1))
            rows = [self.replication_queue.popleft() for _ in range(batch_size)]
            yield from self.on_rdata(rows[-1].stream_id, rows)

    # Sync requests on the same worker

    def get_room_events(self, rooms: set[str], from_key: int, to_key: int) -> list[EventRow]:
        return [
            row
            for row in self.events_table
            if row.room_id in rooms and from_key < row.stream_id <= to_key
        ]

    @process(Client)
    def sync(self, me: Client) -> Steps:
        while self.sessions[me].since < MAX_EVENTS:
            yield "long_poll"
            since = self.sessions[me].since
            now_token = self.stream_id_gen.current
            require(now_token > since)
            yield "check_cache"
            changed = self.events_stream_cache.get_entities_changed(ROOMS, since)
            yield "query_database"
            session = self.sessions[me]
            session.timeline.extend(self.get_room_events(changed, since, now_token))
            session.since = now_token

    @invariant
    def clients_miss_no_events(self) -> bool:
        return all(
            session.timeline == self.events_table[: session.since]
            for session in self.sessions.values()
        )

    @invariant
    def worker_is_not_ahead_of_database(self) -> bool:
        return self.stream_id_gen.current <= len(self.events_table)

    @final
    def everyone_has_caught_up(self) -> bool:
        return all(session.since == MAX_EVENTS for session in self.sessions.values())


class InvalidateThenAdvance(AdvanceThenInvalidate):
    def on_rdata(self, token: int, rows: list[EventRow]) -> Steps:
        self.process_replication_rows(rows)
        yield "advance_position"
        self.stream_id_gen.advance(token)
