"""More templates for plain specs, kept apart so that the seeds of the tests keep their specs."""

from __future__ import annotations

from typing import Final

from fuzz.source.plain.features import Feature

RECURSION: Final = Feature(
    declarations="""
def root(parents: dict[int, int], x: int, fuel: int) -> int:
    return x if fuel <= 0 or parents[x] == x else root(parents, parents[x], fuel - 1)


def unwind(items: list[int], x: int) -> int:
    if not items or items[-1] == x:
        return len(items)
    return items.pop() - unwind(items, x)
""",
    fields=("parents: dict[int, int] = {0: 0, 1: 0, 2: 1}",),
    expressions={},  # each call is inlined 16 deep, so nested ones take seconds to compile
    statements=(
        "self.parents[k] = <key>\nself.n = root(self.parents, <key>, 9 * k)",
        "self.log.append(<int> + unwind(self.log, <value>))",
    ),
)

UNIONS: Final = Feature(
    declarations="""
from modelcheck import fail, least


@dataclass(frozen=True)
class Put:
    COST: ClassVar[int] = 2
    key: int
    value: int | None = None


@dataclass(frozen=True)
class Get:
    COST: ClassVar[int] = 1
    key: int
""",
    fields=("call: Put | Get | None = Get(1)", "calls: set[Put | Get] = {Put(0), Get(2)}"),
    expressions={
        "call": (
            *("Get(k)", "Put(k, <key>)", "least(self.calls)", "(self.call or fail('none'))"),
            *("replace(<call>, key=<key>)", "replace(self.call, key=k)", "least([<call>, <call>])"),
        ),
        "int": ("<call>.key", "<call>.COST", "self.call.key", "k if <bool> else fail('no case')"),
        "bool": ("<call> in self.calls", "<call> == self.call", "isinstance(self.call, Put)"),
    },
    statements=(
        "self.call = <call> if <bool> else None",
        "self.calls ^= {<call>, <call>}",
        "self.call = replace(self.call, value=<key>)",
    ),
)

NESTED_SETS: Final = Feature(
    declarations="from modelcheck import least",
    fields=(
        "edges: set[tuple[int, int]] = {(0, 1), (2, 0)}",
        "groups: set[frozenset[int]] = {frozenset({0, 1}), frozenset({2})}",
    ),
    expressions={
        "edge": ("(k, 1)", "(<key>, <int>)", "least(self.edges)", "max({k: 1, 1: <key>}.items())"),
        "group": ("frozenset(self.log)", "frozenset({k, <int>})", "least({<group>, <group>})"),
        "int": ("len({<edge>, <edge>})", "sum(least(self.groups))", "(*<edge>, k)[<key>]"),
        "bool": ("<group> in {<group>, frozenset()}", "{<edge>, (0, 1)} <= self.edges"),
    },
    statements=(
        "self.edges ^= {<edge>, <edge>}",
        "self.groups = self.groups - {<group>} | {<group>, <group>}",
        "for x, y in {<edge>, <edge>}:\n    self.n += x * y",
    ),
)

PARTIAL_OPERATIONS: Final = Feature(
    declarations="class Score(TypedDict):\n    idle: int\n    busy: int",
    fields=("best: int | None = 1", "score: Score = {'idle': 0, 'busy': 1}"),
    expressions={
        "int": ("math.ceil(<int> / 2)", "math.floor(-<int> / N)", "self.score[<word>]"),
        "bool": ("<int> > N / 2", "self.best < <int>", "(k, self.best) < (<key>, 1)"),
    },
    statements=(
        "self.best = <int> if <bool> else None",
        "self.score['busy'] += <value>",
        "try:\n    self.log.remove(k)\n    self.n = self.log.index(1)\nexcept ValueError: pass",
    ),
)

EXTRA_FEATURES: Final = (RECURSION, UNIONS, NESTED_SETS, PARTIAL_OPERATIONS)
