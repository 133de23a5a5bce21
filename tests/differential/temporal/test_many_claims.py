"""Both engines give the verdicts of the definition to many temporal claims about small graphs.

Each claim looks at another part of the graph, so one compilation poses dozens of problems. The
oracle tries every set of states as the one that a behaviour finally stays in.
"""

from __future__ import annotations

from dataclasses import dataclass
from itertools import combinations
from random import Random
from typing import Final

import pytest
from support.engines import explore_native, load_program, native_options
from support.fuzzing import fuzz_spec_count

from modelcheck.engines.options import Options, OptLevel
from modelcheck.results.verdict import Holds, Result, Violated
from modelcheck.runner.drivers import native
from modelcheck.runner.drivers.python import explore

STATES: Final = range(7)
EVERYWHERE: Final = frozenset(STATES)
STARTS: Final = frozenset({0, 1})
CLAIMS: Final = 24
HEAD: Final = """\
from modelcheck.lang import *
class Graph(Spec):
    at: int
    @init
    def start(self) -> None: self.at = oneof((0, 1))
    @final
    def may_end(self) -> bool: return True
"""
ACTION: Final = """\
    @action{fair}
    def go{number}(self) -> None:
        require(self.at in {sources})
        self.at = {targets}[self.at]
"""
States = frozenset[int]


@dataclass(frozen=True)
class Action:
    fairness: str | None
    targets: dict[int, int]


NESTED_CYCLES: Final = [
    Action("weak", {0: 1, 1: 2, 2: 3, 3: 2, 4: 5, 5: 6}),
    Action(None, {1: 0, 2: 0}),
    Action("strong", {0: 4}),
]
"""Only the inner cycle is fair, since the outer one starves the way out. Few graphs are so."""


def random_actions(rng: Random, *, is_acyclic: bool) -> list[Action]:
    def random_action(fairness: str | None, size: int) -> Action:
        sources = rng.sample(STATES[:-1] if is_acyclic else STATES, size)
        # An acyclic graph has two states at each depth.
        later = {
            a: [b for b in STATES if (b // 2 == a // 2 + 1 if is_acyclic else b != a)]
            for a in sources
        }
        return Action(fairness, {source: rng.choice(later[source]) for source in sources})

    # The first keeps most behaviours moving; the rare strong ones starve in some cycles only.
    kinds = [
        ("weak", 5 if is_acyclic else 6),
        (None, 5),
        (None, 3),
        ("strong", 1),
        ("strong", 2),
        ("weak", 3),
    ]
    return [random_action(*kind) for kind in kinds]


def reachable(actions: list[Action], starts: States, within: States) -> States:
    found = starts & within
    while new := {a.targets.get(state) for a in actions for state in found} & (within - found):
        found |= new
    return found


def fair_endings(actions: list[Action]) -> list[States]:
    """Return the strongly connected sets in which a fair behaviour can stay, using every edge."""

    def is_fair(action: Action, states: States) -> bool:
        enabled = states & action.targets.keys()
        is_taken = any(action.targets[state] in states for state in enabled)
        is_excused = enabled != states if action.fairness == "weak" else not enabled
        return action.fairness is None or is_taken or is_excused

    subsets = (frozenset(some) for size in STATES for some in combinations(STATES, size + 1))
    return [
        states
        for states in subsets
        if all(is_fair(action, states) for action in actions)
        and all(reachable(actions, frozenset({state}), states) == states for state in states)
    ]


def random_claim(
    rng: Random, actions: list[Action], endings: list[States], kinds: list[str]
) -> tuple[str, bool]:
    """Return a formula, and whether a fair behaviour violates it."""

    def can_avoid(goal: States, starts: States) -> bool:
        avoiding = reachable(actions, starts, EVERYWHERE - goal)
        return any(states <= avoiding for states in endings)

    p, q = (frozenset(rng.sample(STATES, rng.choice((1, 1, 2, 4)))) for _ in range(2))
    in_p, in_q = (f"lambda: self.at in {set(states)}" for states in (p, q))
    reached = reachable(actions, STARTS, EVERYWHERE)
    match rng.choice(kinds):
        case "eventually":
            return f"eventually({in_q})", can_avoid(q, STARTS)
        case "leads to":
            return f"leads_to({in_p}, {in_q})", can_avoid(q, p & reached)
        case "recurs":
            return f"always(eventually({in_q}))", can_avoid(q, reached)
        case "settles":
            is_violated = any(states <= reached and states & q for states in endings)
            return f"eventually(always(lambda: self.at not in {set(q)}))", is_violated
        case _:
            parts = [random_claim(rng, actions, endings, kinds[:-1]) for _ in range(2)]
            (first, fails_first), (second, fails_second) = parts
            return f"all_of({first}, {second})", fails_first or fails_second


def verdicts(result: Result) -> dict[str, type]:
    return {claim.name: type(claim.verdict) for claim in result.properties}


@pytest.mark.parametrize("seed", range(fuzz_spec_count(12)))
def test_each_claim_has_the_verdict_of_the_definition(seed, write):
    rng = Random(seed)  # noqa: S311  # not for secrets
    is_acyclic = seed % 4 == 0
    actions = NESTED_CYCLES if seed == 1 else random_actions(rng, is_acyclic=is_acyclic)
    endings = fair_endings(actions)
    kinds = ["eventually", "leads to", "recurs", "settles", "both"]
    claims = {f"claim{n}": random_claim(rng, actions, endings, kinds) for n in range(CLAIMS)}
    text = HEAD
    for number, action in enumerate(actions):
        fair = f"(fair={action.fairness!r})" if action.fairness else ""
        text += ACTION.format(
            fair=fair, number=number, sources=set(action.targets), targets=action.targets
        )
    for name, (formula, _) in claims.items():
        text += f"    @temporal\n    def {name}(self) -> Formula: return {formula}\n"
    program, options = load_program(write("graph.py", text), "Graph"), Options(keep_going=True)
    expected = {name: Violated if fails else Holds for name, (_, fails) in claims.items()}
    for result in (explore_native(program, options, 1, [OptLevel.NONE]), explore(program, options)):
        assert verdicts(result) == expected, text
    if is_acyclic:  # A claim that needs the whole graph would hide what the safety checks say.
        conjunctions = [name for name, (formula, _) in claims.items() if "all_of" in formula]
        for name in conjunctions[:5]:
            alone = explore_native(
                program, Options(properties=frozenset({name})), 1, [OptLevel.NONE]
            )
            assert verdicts(alone) == {name: expected[name]}, text


RING: Final = """\
from modelcheck.lang import *
class Node(Symmetric, size=3): ...
class Ring(Spec):
    at: dict[Node, int] = {node: 0 for node in Node}
    last: Node | None = None
    @final
    def may_end(self) -> bool: return True
"""
NODE_ACTION: Final = """\
    @action(fair={fair!r})
    def go{number}(self, node: Node) -> None:
        require(self.at[node] == {source} and {guard})
        self.at[node] = {target}
        {effect}
"""
GUARDS: Final = ("True", "self.last != node", "all(self.at[other] != {} for other in Node)")
PREDICATES: Final = (
    "self.at[node] == {}",
    "self.at[node] != {}",
    "self.last == node",
    "any(self.at[other] == {} for other in Node)",
)
FORMULAS: Final = (
    "eventually({})",
    "leads_to({}, {})",
    "always(eventually({}))",
    "eventually(always({}))",
    "implies(always(eventually({})), always(eventually({})))",
    "any_of(always({}), eventually({}))",
)


@pytest.mark.parametrize("seed", range(fuzz_spec_count(5)))
def test_symmetry_reduction_changes_no_verdict_about_a_node(seed, write):
    rng = Random(seed)  # noqa: S311  # not for secrets
    text = RING
    for number, (source, target) in enumerate([(0, 1), (1, 2), (2, 0), rng.sample(range(3), 2)]):
        text += NODE_ACTION.format(
            fair=rng.choice(("weak", "strong")),
            number=number,
            source=source,
            target=target,
            guard=rng.choice(GUARDS).format(target),
            effect="self.last = node" if number == 1 else "pass",
        )
    for number, formula in enumerate(2 * FORMULAS):
        operands = (f"lambda: {rng.choice(PREDICATES).format(rng.randrange(3))}" for _ in range(2))
        text += f"    @temporal\n    def claim{number}(self, node: Node) -> Formula:\n"
        text += f"        return {formula.format(*operands)}\n"
    program, options = load_program(write("ring.py", text), "Ring"), Options(keep_going=True)
    reduced = native.explore(program, options, native_options(opt_level=OptLevel.NONE))
    assert reduced.symmetry.group_order == 6
    assert {*verdicts(reduced).values()} <= {Holds, Violated}
    assert verdicts(reduced) == verdicts(explore(program, options)), text
