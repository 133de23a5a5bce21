"""Hindsight's single-flight statistics cache, where a load survives an invalidation.

Source: https://github.com/vectorize-io/hindsight/pull/2315

Concurrent misses share one query. Invalidation removes the cached value but not a running query,
so later callers join it and its outdated result is cached. The fix detaches the query, and lets a
loader update the cache only while it is still the registered one. Entries may expire at any time.
"""

from dataclasses import dataclass, field

from modelcheck import Spec, Steps, action, final, invariant, oneof, process, require

BANKS = ("notes",)
REQUESTS = 3
MUTATIONS = 1
MAX_QUERY_FAILURES = 1


class QueryError(Exception):
    pass


@dataclass
class Future:
    value: int | None = None
    has_failed: bool = False

    def done(self) -> bool:
        return self.has_failed or self.value is not None

    def result(self) -> int:
        if self.value is None:
            raise QueryError("the shared query failed")
        return self.value


@dataclass
class Database:
    rows: dict[str, int]
    failures_left: int = MAX_QUERY_FAILURES

    def count(self, bank: str):
        """Return the row count as of the query's execution, or raise QueryError."""
        yield "execute query"
        if self.failures_left and oneof((True, False)):
            self.failures_left -= 1
            raise QueryError("statement timeout")
        count = self.rows[bank]
        yield "receive rows"
        return count


@dataclass
class StatsCache:
    entries: dict[str, int] = field(default_factory=dict)
    in_flight: dict[str, int] = field(default_factory=dict)  # bank to index in `futures`
    futures: list[Future] = field(default_factory=list)

    def begin_load(self, bank: str) -> int:
        ticket = len(self.futures)
        self.futures.append(Future())
        self.in_flight[bank] = ticket
        return ticket

    def end_load(self, bank: str, ticket: int) -> None:
        del self.in_flight[bank]
        future = self.futures[ticket]
        if not future.has_failed:
            self.entries[bank] = future.result()

    def invalidate(self, bank: str) -> None:
        self.entries.pop(bank, None)

    def get_or_load(self, bank: str, loader):
        """Return the cached value, the result of a running load, or that of a new one."""
        if bank in self.entries:
            return self.entries[bank]
        if bank in self.in_flight:
            ticket = self.in_flight[bank]
            yield "await shared query"
            require(self.futures[ticket].done())
            return self.futures[ticket].result()
        ticket = self.begin_load(bank)
        try:
            value = yield from loader(bank)
            self.futures[ticket].value = value
            return value
        except QueryError:
            self.futures[ticket].has_failed = True
            raise
        finally:
            self.end_load(bank, ticket)


class DetachingStatsCache(StatsCache):
    def end_load(self, bank: str, ticket: int) -> None:
        if self.in_flight.get(bank) == ticket:
            super().end_load(bank, ticket)

    def invalidate(self, bank: str) -> None:
        super().invalidate(bank)
        self.in_flight.pop(bank, None)


class X(Spec):
    """Invalidation ignores running loads."""

    database: Database = Database({bank: 0 for bank in BANKS})
    cache: StatsCache = StatsCache()
    acknowledged: dict[str, int] = {bank: 0 for bank in BANKS}
    outcomes: list[str | None] = [None] * REQUESTS

    @process(range(REQUESTS))
    def get_stats(self, request: int) -> Steps:
        bank = BANKS[request % len(BANKS)]
        minimum = self.acknowledged[bank]
        try:
            count = yield from self.cache.get_or_load(bank, self.database.count)
        except QueryError:
            self.outcomes[request] = "error"
            return
        self.outcomes[request] = "fresh" if count >= minimum else "stale"

    @process(range(MUTATIONS))
    def add_row(self, mutation: int) -> Steps:
        bank = oneof(BANKS)
        self.database.rows[bank] += 1
        yield "invalidate"
        self.cache.invalidate(bank)
        self.acknowledged[bank] += 1

    @action(by="clock")
    def expire(self, bank: str) -> None:
        require(bank in self.cache.entries)
        del self.cache.entries[bank]

    @invariant
    def no_stale_response(self) -> bool:
        return "stale" not in self.outcomes

    @invariant
    def no_stale_entry(self) -> bool:
        return all(count >= self.acknowledged[bank] for bank, count in self.cache.entries.items())

    @final
    def all_answered(self) -> bool:
        return None not in self.outcomes


class XFixed(X):
    """Invalidation detaches running loads."""

    cache: StatsCache = DetachingStatsCache()
