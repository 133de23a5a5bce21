"""Generate random protocols over any number of processes and ordered ranks."""

from __future__ import annotations

from typing import Final

from fuzz.protocols import (
    DECLARED,
    SETS,
    Effect,
    FieldTemplate,
    ProtocolVocabulary,
    random_protocol,
)
from fuzz.source.draw import RandomSource
from fuzz.source.specs import GeneratedSpec

_DECLARED: Final = '''
class Rank(Ordered, size=2):
    """A place in an order."""


QUORUM: Final[int] = 2
"""So many are enough."""

'''

_UP_FROM: Final = "{{x for x in Rank if x >= {}}}"
_FIELDS: Final = (
    FieldTemplate(
        "voted: dict[Rank, set[Proc]]",
        "{b: set() for b in Rank}",
        (
            Effect("self.voted[b].add(p)", "p in self.voted[b]", "p not in self.voted[b]"),
            Effect(
                "self.voted[b] |= self.voted[c]",
                "self.voted[b] >= self.voted[c]",
                "c < b and len(self.voted[c]) >= QUORUM",
            ),
            Effect(
                "some = oneof(subsets(Proc)); require(len(some) >= QUORUM); "
                "self.voted[b] = set(some)",
                "len(self.voted[b]) >= QUORUM",
                "not self.voted[b]",
            ),
        ),
        (
            "any(x in self.voted[c] for x in self.voted[b])",
            "any(p in self.voted[x] for x in Rank if x < b)",
            "all(self.voted[x] <= self.voted[b] for x in Rank if x > c)",
        ),
        (Effect("self.voted[max(x for x in Rank if x < b)].add(p)", "p in self.voted[b]"),),
    ),
    FieldTemplate(
        "top: Rank | None",
        "None",
        (
            Effect("self.top = b", f"self.top in {_UP_FROM.format('b')}", "self.top is None"),
            Effect(
                "self.top = min(x for x in Rank if self.top is None or x > self.top)",
                "self.top in Rank",
                "self.top != max(Rank)",
            ),
        ),
        ("self.top == b", "self.top == max(Rank)"),
        (),
    ),
    FieldTemplate(
        "seen: set[Rank]",
        "set()",
        (
            Effect("self.seen.add(b)", "b in self.seen", "all(x < b for x in self.seen)"),
            Effect(
                "self.seen = {x for x in self.seen if x >= b}",
                "min(self.seen, default=b) >= b",
                "b in self.seen",
            ),
        ),
        ("max(self.seen, default=c) == c", "len(self.seen) * 2 > len(Rank)"),
        (Effect("self.seen.remove(min(self.seen))", "b not in self.seen"),),
    ),
    FieldTemplate(
        "at: dict[Proc, Rank]",
        "{p: min(Rank) for p in Proc}",
        (
            Effect("self.at[p] = b", "self.at[p] >= b", "self.at[p] < b"),
            Effect("self.at[p] = max(self.at[p], self.at[q])", "self.at[p] >= self.at[q]"),
            Effect(
                "self.at = {x: max(self.at[x], b) for x in Proc}",
                "all(self.at[x] >= b for x in Proc)",
            ),
        ),
        (
            "len({x for x in Proc if self.at[x] >= b}) >= QUORUM",
            "self.at[p] == max(self.at[x] for x in Proc)",
            "sum(1 for x in Proc if self.at[x] == self.at[p]) * 2 > len(Proc)",
        ),
        (),
    ),
    FieldTemplate(
        "asked: set[tuple[Proc, Rank]]",
        "set()",
        (
            Effect("self.asked.add((p, b))", "(p, b) in self.asked"),
            Effect(
                "self.asked = {(x, y) for x, y in self.asked if x != p}",
                "not any(x == p for x, _ in self.asked)",
                "(p, b) in self.asked",
            ),
            Effect(
                "self.asked |= {(x, b) for x in Proc if (x, c) in self.asked}",
                "len({x for x in Proc if (x, b) in self.asked}) >= QUORUM",
                "len({x for x in Proc if (x, c) in self.asked}) >= QUORUM",
            ),
        ),
        (
            "any((p, x) in self.asked for x in Rank if x < b)",
            "len({x for x, _ in self.asked}) * 2 > len(Proc)",
        ),
        (Effect("self.asked.remove((p, b))", "(p, b) not in self.asked"),),
    ),
    FieldTemplate(
        "first: dict[Rank, Proc | None]",
        "{b: None for b in Rank}",
        (
            Effect("self.first[b] = p", "self.first[b] == p", "self.first[b] is None"),
            Effect(
                "self.first[b] = self.first[max(x for x in Rank if x < b)]",
                "any(self.first[x] == self.first[b] for x in Rank if x < b)",
                "b > min(Rank)",
            ),
        ),
        (
            "sum(1 for x in Rank if self.first[x] == p) * 2 > len(Rank)",
            "all(self.first[x] == self.first[b] for x in Rank)",
        ),
        (),
    ),
)

RANKS: Final = ProtocolVocabulary(
    f"{DECLARED}\n{_DECLARED}",
    (*SETS, *_FIELDS),
    {"p": "Proc", "q": "Proc", "b": "Rank", "c": "Rank"},
    [
        "@assume",
        "def quorums(self) -> bool:",
        "    return QUORUM * 2 > len(Proc) and QUORUM <= len(Proc)",
    ],
)


def random_ranked_protocol(rng: RandomSource) -> GeneratedSpec:
    """Generate a protocol for any sizes of `Proc` and `Rank`, with intersecting quorums."""
    return random_protocol(rng, RANKS)
