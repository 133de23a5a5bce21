"""Generate logs of a model: record a random walk, forget parts of it, and perhaps corrupt it."""

from __future__ import annotations

import copy
from collections.abc import Callable, Sequence
from dataclasses import dataclass, field
from itertools import product
from random import Random

from support.oracles.naive_conformance import StateGraph

from modelcheck.conformance.reading.ordering import order_events
from modelcheck.conformance.search.problem import Problem
from modelcheck.engines.model import ModelState, StepError, Transition
from modelcheck.logs.entries import Call, CallStatus, Entry
from modelcheck.logs.events import ANY, Observation, Origin, StepPattern

ORDERS = ("lines", "lines", "clocks", "skew", "calls", "calls")


@dataclass
class Location:
    """An observable expression, with its elements bound."""

    text: str
    read: Callable[[object], object] = field(repr=False)

    def __call__(self, state: object) -> object:
        return self.read(state)


def bind_locations(texts: Sequence[str], processes, keys) -> list[list[Location]]:
    """Return the instances of each expression."""
    return [
        [
            Location(f"{text} with p={p}, k={k}", eval(f"lambda s: {text}", {"p": p, "k": k}))  # noqa: S307  # generated
            for p, k in product(processes, keys)
        ]
        for text in texts
    ]


class LogGenerator:
    def __init__(self, graph: StateGraph, locations: list[list[Location]], seed: int) -> None:
        self.graph = graph
        self.locations = locations
        self.random = random = Random(seed)  # noqa: S311  # test data
        self.actions = range(len(graph.model.signature.actions))
        self.hidden = tuple(random.sample(self.actions, random.choice([0, 0, 0, 0, 0, 1, 1, 2])))
        # Symmetry reduction needs unnamed elements, and an observation may name any.
        self.observes = random.random() < 0.7
        self.vagueness = random.choice([0, 0, 0.2, 0.6]) if self.observes else 0.5
        self.order = random.choice(ORDERS)
        self.visited = [each[3] for each in graph.initial]

    def generate(self, *, is_corrupted: bool) -> Problem:
        """Return a log, which conforms unless it is corrupted."""
        random = self.random
        steps = self._walk(random.randint(3, 9))
        if is_corrupted:
            for _ in range(random.randint(1, 3)):
                self._corrupt(steps)
        entries = self._entries(len(steps))
        mapped = sorted(
            zip(entries, ([each] for each in steps), strict=True),
            key=lambda pair: (pair[0].path, pair[0].line),
        )
        truncated = []
        if self.order == "lines" and mapped and random.random() < 0.1:
            truncated = [mapped.pop()[0].path]
        order = order_events(
            mapped, skew_s=2 if self.order == "skew" else None, truncated=truncated
        )
        return Problem(order.chains, self.hidden, order.truncated)

    def _walk(self, length: int) -> list[tuple[StepPattern, ...]]:
        random = self.random
        state = random.choice(self.graph.initial)[3]
        steps = []
        for _ in range(2 * length):
            transitions = [
                each for each in self.graph.successors(state) if not isinstance(each[3], StepError)
            ]
            if len(steps) >= length or not transitions:
                break
            if self.observes and random.random() < 0.25:
                steps.append((StepPattern(None, observations=self._observe(state, state)),))
                continue
            action = random.choice(sorted({each[0] for each in transitions}))
            transition = random.choice([each for each in transitions if each[0] == action])
            if action not in self.hidden or random.random() < 0.1:
                patterns = [self._pattern(state, transition)]
                if random.random() < self.vagueness / 2:
                    patterns.append(self._pattern(state, random.choice(transitions)))
                    random.shuffle(patterns)
                steps.append(tuple(patterns))
            state = transition.target
            self.visited.append(state)
        return steps

    def _pattern(self, state: ModelState, transition: Transition) -> StepPattern:
        action, arguments, choices, after = transition
        return StepPattern(
            action,
            tuple(map(self._forget, arguments)),
            tuple(map(self._forget, choices)) if self.random.random() < 0.4 else None,
            self._observe(state, after) if self.observes and self.random.random() < 0.5 else (),
        )

    def _forget(self, value: object) -> object:
        if self.random.random() < self.vagueness:
            return ANY
        return type(value)(*map(self._forget, value)) if isinstance(value, tuple) else value

    def _observe(self, before: ModelState, after: ModelState) -> tuple[Observation, ...]:
        """Observe a location, preferably one that the step changes."""
        found: tuple[Observation, ...] = ()
        for _ in range(3):
            location = self.random.choice(self.random.choice(self.locations))
            old, new = (self._read(location, each) for each in (before, after))
            if new is LookupError:
                continue
            if isinstance(new, list) and new[: len(old)] == old and self.random.random() < 0.7:
                found = (Observation(location, new[len(old) :], is_suffix=True),)
            else:
                found = (Observation(location, new),)
            if old != new:
                break
        return found

    def _read(self, location: Location, state: ModelState) -> object:
        try:
            return copy.copy(location(self.graph.model.view(state)))
        except LookupError:
            return LookupError

    def _corrupt(self, steps: list[tuple[StepPattern, ...]]) -> None:
        """Lose, repeat, move or replace an event, or give it the values of another state."""
        random = self.random
        if not steps:
            return
        source, target = random.randrange(len(steps)), random.randrange(len(steps))
        match random.randrange(7 if self.observes else 4):
            case 0:
                del steps[source]
            case 1:
                steps.insert(target, steps[source])
            case 2:
                steps.insert(target, steps.pop(source))
            case 3:
                steps[source : source + 1] = self._walk(6)[-1:]
            case _:
                state = random.choice(self.visited)
                wrong = self._observe(random.choice(self.visited), state)
                steps[source] = tuple(each._replace(observations=wrong) for each in steps[source])

    def _entries(self, count: int) -> list[Entry]:
        """Return entries whose order allows the order of the list."""
        random = self.random
        processes = "abcd"[: random.randint(1, 4)]
        clocks = {each: {each: 0} for each in processes}
        entries: list[Entry] = []
        for now in range(count):
            process = random.choice(processes)
            entry = Entry(process, now + 1, process, f"e{now}", {})
            if self.order == "clocks":
                clock = clocks[process]
                if entries and random.random() < 0.5:
                    for name, value in random.choice(entries).fields["clock"].items():
                        clock[name] = max(value, clock.get(name, 0))
                clock[process] += 1
                entry.fields["clock"] = dict(clock)
            elif self.order == "calls":
                start, end = now - random.randrange(4), now + random.randrange(4)
                entry.path, entry.line = "history", 100 + 10 * start + now
                entry.fields.update(event=entry.name, call=start)
                returned = Origin(entry.path, 109 + 10 * end + now)
                is_open = random.random() < 0.3
                entry.call = Call() if is_open else Call(CallStatus.RETURNED, None, returned, end)
            else:
                entry.time = now + random.randrange(3 if self.order == "skew" else 20)
            entries.append(entry)
        return entries
