"""Hidden deadlocks, each also without its masking action, and specs that have none."""

from __future__ import annotations

from typing import Annotated

from annotated_types import Interval

from modelcheck.lang import Ordered, Spec, Symmetric, action, final, init, require


class Clerk(Symmetric, size=2):
    """A clerk who opens the safe once."""


class Key(Symmetric, size=2):
    """One of the two keys."""


class Philosopher(Ordered, size=2):
    """A philosopher, and the fork to the left."""


class Safe(Spec):
    """Clerks who take both keys one by one, while a clock ticks."""

    holder: dict[Key, Clerk | None]
    opened: set[Clerk]
    tick: bool

    @init
    def start(self) -> None:
        self.holder = {k: None for k in Key}
        self.opened = set()
        self.tick = False

    @action
    def take(self, c: Clerk, k: Key) -> None:
        require(c not in self.opened and self.holder[k] is None)
        self.holder[k] = c

    @action
    def open(self, c: Clerk) -> None:
        require(all(self.holder[k] == c for k in Key))
        self.opened.add(c)
        self.holder = {k: None for k in Key}

    @action
    def clock(self) -> None:
        self.tick = not self.tick

    @final
    def done(self) -> bool:
        return self.opened == set(Clerk)


class SafeWithoutClock(Safe):
    @action
    def clock(self) -> None:
        require(self.tick)  # never so
        self.tick = False


class PatientSafe(Safe):
    """A clerk gives a key back when the clock strikes."""

    @action
    def clock(self) -> None:
        self.tick = not self.tick

    @action
    def give_back(self, k: Key) -> None:
        require(self.tick)
        self.holder[k] = None


class Poll(Spec):
    """A process polls a flag, which leaves the state unchanged."""

    raised: bool
    crashed: bool
    seen: bool

    @init
    def start(self) -> None:
        self.raised = False
        self.crashed = False
        self.seen = False

    @action
    def crash(self) -> None:
        require(not self.raised and not self.crashed)
        self.crashed = True

    @action
    def lift(self) -> None:
        require(not self.crashed and not self.raised)
        self.raised = True

    @action
    def poll(self) -> None:
        require(not self.seen)
        self.seen = self.raised

    @final
    def over(self) -> bool:
        return self.seen


class PollWithoutLooking(Poll):
    @action
    def poll(self) -> None:
        require(self.raised and not self.seen)
        self.seen = True


class Table(Spec):
    """Philosophers eat forever, or until each has one fork."""

    held: dict[Philosopher, Philosopher | None]
    tick: bool

    @init
    def start(self) -> None:
        self.held = {f: None for f in Philosopher}
        self.tick = False

    @action
    def take(self, p: Philosopher, f: Philosopher) -> None:
        require(self.held[f] is None and (f == p or self.held[p] == p))
        self.held[f] = p

    @action
    def put(self, p: Philosopher) -> None:
        require(all(self.held[f] == p for f in Philosopher))
        self.held = {f: None for f in Philosopher}

    @action
    def clock(self) -> None:
        self.tick = not self.tick


class TableWithoutClock(Table):
    @action
    def clock(self) -> None:
        require(self.tick)  # never so
        self.tick = False


class PoliteTable(Table):
    """Nobody takes a fork while another one has any."""

    @action
    def take(self, p: Philosopher, f: Philosopher) -> None:
        require(self.held[f] is None and all(self.held[g] in {None, p} for g in Philosopher))
        self.held[f] = p


class Deadline(Spec):
    """Time always advances; an answer or a timeout comes only later."""

    now: Annotated[int, Interval(ge=0, le=4)]
    answered: bool
    given_up: bool

    @init
    def start(self) -> None:
        self.now = 0
        self.answered = False
        self.given_up = False

    @action
    def wait(self) -> None:
        if self.now < 4:
            self.now += 1

    @action
    def answer(self) -> None:
        require(2 <= self.now <= 3 and not self.given_up)
        self.answered = True

    @action
    def give_up(self) -> None:
        require(self.now == 4 and not self.answered)
        self.given_up = True

    @final
    def over(self) -> bool:
        return self.answered or self.given_up


class Gossip(Spec):
    """Everyone learns the rumour and keeps spreading it; no state is declared final."""

    know: set[Clerk]

    @init
    def start(self) -> None:
        self.know = set()

    @action
    def learn(self, c: Clerk) -> None:
        require(len(self.know) == 0)
        self.know.add(c)

    @action
    def tell(self, a: Clerk, b: Clerk) -> None:
        if a in self.know:
            self.know.add(b)


class Leader(Spec):
    """A leader is elected, and sends heartbeats forever."""

    leader: Philosopher | None
    beat: bool

    @init
    def start(self) -> None:
        self.leader = None
        self.beat = False

    @action
    def win(self, p: Philosopher) -> None:
        require(self.leader is None)
        self.leader = p

    @action
    def heartbeat(self) -> None:
        self.beat = not self.beat


class Lamp(Spec):
    """A switch, and nothing else."""

    on: bool

    @init
    def start(self) -> None:
        self.on = False

    @action
    def switch(self) -> None:
        self.on = not self.on


class Shelf(Spec):
    """Its `@final` predicate raises."""

    books: dict[Philosopher, bool]
    lit: bool

    @init
    def start(self) -> None:
        self.books = {}
        self.lit = False

    @action
    def switch(self) -> None:
        self.lit = not self.lit

    @final
    def all_read(self) -> bool:
        return all(self.books[p] for p in Philosopher)
