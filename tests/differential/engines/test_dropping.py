"""Without its networks, a search that drops dead messages has the states of the full search.

One spec holds many random protocols, which `@init` chooses from, so that they are compiled once.
"""

from dataclasses import replace
from itertools import product
from random import Random

import pytest

from modelcheck.compiler.options import DEFAULT_OPTIONS
from modelcheck.engines.options import EngineOptions, Options
from modelcheck.runner import spec_loading
from modelcheck.runner.search import search_and_cross_check

PROTOCOLS = 50
STAGES, KINDS = 4, 3

SPEC = """\
from modelcheck import *

RULES = {rules}
STARTS = {starts}

class S(Spec):
    protocol: int
    at: list[int] = [0, 0]
    seen: list[int] = [0, 0]
    ticks: int = 0
    net: {type} = {empty}

    def send(self, node: int, kind: int) -> None:
        {send}

    @init
    def start(self) -> None:
        self.protocol = oneof(range({count}))
        for node, kind in STARTS[self.protocol]:
            self.send(node, kind)

    @action
    def tick(self, node: int) -> None:
        require(node in range(2) and self.ticks < 2 and self.at[node] < {stages} - 1)
        require({tick_guard})
        self.ticks += 1
        self.send(1 - node, self.at[node] % {kinds})
        self.at[node] += 1

    def handle(self, node: int, kind: int) -> None:
        row = (self.protocol * 2 + node) * {stages} + self.at[node]
        stage, reply = RULES[row * {kinds} + kind]
        if stage >= 0:
            self.at[node], self.seen[node] = stage, kind
        if reply >= 0:
            self.send(1 - node, reply)
{actions}
    @final
    def ends_well(self) -> bool:
        return self.at[0] != self.protocol % {stages} or self.at[1] != self.seen[0]

    @invariant
    def settles(self) -> bool:
        return not ({is_quiet}) or self.ticks < 2 or self.at != [self.seen[1], 3]
"""
PAIRS = {
    "type": "set[tuple[int, int]]",
    "empty": "set()",
    "send": "self.net.add((node, kind))",
    "tick_guard": "True",
    "is_quiet": "not self.net",
    "actions": """
    @action
    def receive(self, m: tuple[int, int]) -> None:
        require(m in self.net)
        self.net.remove(m)
        self.handle(m[0], m[1])
""",
}
INBOXES = {
    "type": "dict[int, set[int]]",
    "empty": "{0: set(), 1: set()}",
    "send": "self.net[node] |= {kind}",
    "tick_guard": "len(self.net[node]) < 2",
    "is_quiet": "all(len(inbox) == 0 for inbox in self.net.values())",
    "actions": """
    @action
    def receive(self, node: int) -> None:
        require(node in range(2))
        kind = oneof(self.net[node])
        self.net[node].discard(kind)
        self.handle(node, kind)

    @action
    def crash(self) -> None:
        require(self.ticks == 1)
        self.ticks = 2
        self.net[0] = self.net[0] - oneof(subsets(self.net[0]))
""",
}
FORMS = {
    "bit vector": PAIRS,
    "sorted array": {
        **PAIRS,
        "type": "set[tuple[int, int, int, int]]",
        "send": "self.net.add((node, kind, kind << 40, (node + 1) << 50))",
        "actions": PAIRS["actions"].replace("int, int", "int, int, int, int"),
    },
    "duplicates": {
        **PAIRS,
        "actions": PAIRS["actions"].replace("self.net.remove(m)", "pass")
        + """
    @action
    def lose(self, m: tuple[int, int]) -> None:
        require(m in self.net)
        self.net -= {m}
""",
    },
    "dict": INBOXES,
    "list": {
        **INBOXES,
        "type": "list[set[int]]",
        "empty": "[set(), set()]",
        "is_quiet": "len(self.net[0]) + len(self.net[1]) == 0",
    },
}


def random_spec(form, seed):
    """Return protocols that ignore most messages, and sometimes go back to an earlier stage."""
    random, rules = Random(seed), []  # noqa: S311
    for _, _, stage, _ in product(range(PROTOCOLS), range(2), range(STAGES), range(KINDS)):
        later = random.randrange(STAGES) if random.random() < 0.15 else min(STAGES - 1, stage + 1)
        reply = random.randrange(KINDS) if random.random() < 0.6 else -1
        rules.append((later, reply) if random.random() < 0.3 else (-1, -1))
    messages = [*product(range(2), range(KINDS))]
    starts = tuple(tuple(random.sample(messages, 3)) for _ in range(PROTOCOLS))
    sizes = {"count": PROTOCOLS, "stages": STAGES, "kinds": KINDS}
    return SPEC.format(rules=tuple(rules), starts=starts, **sizes, **FORMS[form])


def search(spec, engine):
    """Return the result, the cores, and those of the states with empty networks."""
    stored = []
    result = search_and_cross_check(spec, Options(keep_going=True, on_stored=stored.append), engine)
    reader = stored[-1].reader
    states = [*map(reader.values, range(reader.size))]
    networks = {state[-1] for state in states}
    empty = min(networks, key=lambda network: len(repr(network)))
    quiet = {state[:-1] for state in states if state[-1] == empty}
    return result, {state[:-1] for state in states}, quiet


@pytest.mark.mostly_thorough
@pytest.mark.parametrize("form", FORMS)
@pytest.mark.parametrize("seed", range(4))
def test_messages_that_revive_are_kept(form, seed, write):
    target = spec_loading.Target(write("s.py", random_spec(form, f"{form} {seed}")), None)
    file, (cls,) = spec_loading.load_target(target, ())
    spec = spec_loading.prepare_spec(target, (), file, cls, DEFAULT_OPTIONS)
    plain = EngineOptions(cross_check=300)
    full, *expected = search(spec, plain)
    reduced, *actual = search(spec, replace(plain, drops_dead_messages=True))
    assert reduced.dead_messages is not None, reduced.note
    assert reduced.dead_messages.rounds > 1
    assert reduced.statistics.distinct < full.statistics.distinct
    assert actual == expected
    assert (reduced.violated.keys(), reduced.held) == (full.violated.keys(), full.held)
    assert reduced.cross_check.disagreement is None
