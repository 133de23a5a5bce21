"""Compare the oral-messages spec with a direct implementation of OM(m) from the paper.

The algorithm is recursive: each lieutenant relays what he heard as the commander of a smaller
instance. The reference below runs it on every table of messages that the traitors can cause.
"""

from __future__ import annotations

from collections import Counter
from collections.abc import Iterator, Mapping, Sequence
from itertools import chain, combinations, product
from pathlib import Path
from typing import TypeAlias

import pytest
from support.engines import load_program, native_options
from support.oracles.brute_force_orbits import reachable_states

from modelcheck.engines.python.loaded_spec import Program
from modelcheck.ir.values import Atom, MapValue, Value
from modelcheck.results.verdict import Result, Violated
from modelcheck.runner.drivers.native import explore
from modelcheck.runner.drivers.python import Options

pytestmark = pytest.mark.thorough_except("test_the_claims_hold_where_the_assumptions_do[3-1-0]")

SPEC = Path(__file__).parents[3] / "specs" / "byzantine_generals_oral.py"
DECIDED = Atom("Phase", "DECIDED", 4)

MessageTable: TypeAlias = Mapping[tuple[tuple[int, ...], int], bool]
"""Whether the order is to attack, by relay path and recipient."""

GameOutcome: TypeAlias = tuple[frozenset[int], bool, tuple[tuple[int, bool], ...]]
"""The traitors, what the commander intends, and what each loyal lieutenant decides."""


def decides_to_attack(
    messages: MessageTable, path: tuple[int, ...], i: int, lieutenants: range, rounds: int
) -> bool:
    """Return the order that `i` attributes to the last general on `path` in OM(rounds)."""
    orders = [messages[path, i]]
    if rounds > 0:
        others = [j for j in lieutenants if j not in (*path, i)]
        orders += [
            decides_to_attack(messages, (*path, j), i, lieutenants, rounds - 1) for j in others
        ]
    return 2 * sum(orders) > len(orders)


def message_tables_after_round(
    before: MessageTable, length: int, traitors: frozenset[int], n: int, *, order: bool
) -> Sequence[MessageTable]:
    """Return every message table possible after the round whose paths have this length."""
    paths = [(0, *rest) for rest in relay_paths(range(1, n), length - 1)]
    heard = [(path, i) for path in paths for i in range(1, n) if i not in {*path, *traitors}]
    free = [(path, i) for path, i in heard if path[-1] in traitors]
    truths = {
        (path, i): before[path[:-1], path[-1]] if path[1:] else order
        for path, i in heard
        if path[-1] not in traitors
    }
    lies = product((False, True), repeat=len(free))
    return [{**before, **truths, **dict(zip(free, each, strict=True))} for each in lies]


def relay_paths(generals: range, count: int) -> Iterator[tuple[int, ...]]:
    """Yield the sequences of `count` distinct generals."""
    return (each for each in product(generals, repeat=count) if len({*each}) == count)


def enumerate_games(n: int, f: int, m: int) -> tuple[int, Counter[GameOutcome]]:
    """Return the state count and the outcomes of OM(m) with at most `f` traitors."""
    lieutenants = range(1, n)
    states, endings = 0, Counter[GameOutcome]()
    traitor_sets = chain.from_iterable(combinations(range(n), count) for count in range(f + 1))
    for traitors, order in product(map(frozenset, traitor_sets), (False, True)):
        tables: Sequence[MessageTable] = [{}]
        states += 1
        for length in range(1, m + 2):
            tables = [
                each
                for messages in tables
                for each in message_tables_after_round(messages, length, traitors, n, order=order)
            ]
            states += len(tables)
        states += len(tables) * (1 if m else 2)  # deciding; OM(0) also has an empty relay round
        loyal = [i for i in lieutenants if i not in traitors]
        for messages in tables:
            decisions = tuple(
                (i, decides_to_attack(messages, (0,), i, lieutenants, m)) for i in loyal
            )
            endings[traitors, order, decisions] += 1
    return states, endings


def violated_claims(endings: Counter[GameOutcome]) -> set[str]:
    """Return the claims that some outcome violates."""
    violated: set[str] = set()
    for traitors, order, decisions in endings:
        orders = {each for _, each in decisions}
        violated |= {"ic1"} if len(orders) > 1 else set()
        violated |= {"ic2"} if 0 not in traitors and not orders <= {order} else set()
    return violated


def explore_spec(n: int, f: int, m: int) -> tuple[Program, Result]:
    program = load_program(SPEC, "ByzantineGeneralsOral", N=str(n), F=str(f), M=str(m))
    result = explore(program, Options(keep_going=True), native_options(is_symmetric=False))
    return program, result


def spec_outcomes(program: Program) -> Counter[GameOutcome]:
    """Return the outcomes of the spec in the Python engine."""
    names = [each.name for each in program.module.fields]
    endings = Counter[GameOutcome]()
    for state in reachable_states(program):
        fields = dict(zip(names, state, strict=True))
        if fields["phase"] == DECIDED:
            traitors, decision = fields["traitors"], fields["decision"]
            assert isinstance(traitors, frozenset)
            assert isinstance(decision, MapValue)
            orders = tuple((general_index(i), is_attack(each)) for i, each in decision.items)
            endings[
                frozenset(map(general_index, traitors)), is_attack(fields["intended"]), orders
            ] += 1
    return endings


def general_index(general: Value) -> int:
    assert isinstance(general, Atom)
    return general.index


def is_attack(order: Value) -> bool:
    assert isinstance(order, Atom)
    return order.name == "ATTACK"


SIZES = [
    (3, 1, 0),
    (3, 1, 1),
    (3, 1, 2),
    (4, 1, 0),
    (4, 1, 1),
    (4, 1, 2),
    (4, 2, 1),
    (5, 0, 2),
    (5, 1, 1),
    (5, 1, 2),
]


@pytest.mark.parametrize(("n", "f", "m"), SIZES)
def test_the_spec_is_the_algorithm_of_the_paper(n: int, f: int, m: int) -> None:
    states, endings = enumerate_games(n, f, m)
    program, result = explore_spec(n, f, m)
    violated = {each.name for each in result.properties if isinstance(each.verdict, Violated)}
    assert result.statistics.distinct == result.statistics.generated == states
    assert violated == violated_claims(endings)
    assert spec_outcomes(program) == endings


@pytest.mark.parametrize(("n", "f", "m"), SIZES)
def test_the_claims_hold_where_the_assumptions_do(n: int, f: int, m: int) -> None:
    _, result = explore_spec(n, f, m)
    if all(each.holds for each in result.assumptions):
        assert not violated_claims(enumerate_games(n, f, m)[1])
