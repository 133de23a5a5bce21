"""A compiled `@init` with choices yields the same initial states as the Python engine.

Counts, verdicts and traces are all compared.
"""

from __future__ import annotations

import os
from contextlib import suppress
from dataclasses import replace
from functools import partial
from pathlib import Path
from random import Random
from typing import Final
from unittest.mock import patch

import pytest
from support.engines import explore_native, load_program, native_options

from modelcheck.engines.model import StepError
from modelcheck.engines.native.abi.bailouts import Unsupported
from modelcheck.engines.native.abi.claim_bits import assign_claim_bits
from modelcheck.engines.native.abi.state_layout import layout_fields
from modelcheck.engines.native.search.initial_states import (
    INVALID_INITIAL_STATE,
    enumerate_initial_states,
)
from modelcheck.engines.native.search.python_fallback import PythonFallback
from modelcheck.engines.python.choice_enumeration import use_context
from modelcheck.engines.python.loaded_spec import Program
from modelcheck.engines.python.transition_system import TransitionSystem
from modelcheck.engines.random_walk import SimulationOptions
from modelcheck.host.cache import Cache
from modelcheck.results.slowdown import Effect
from modelcheck.results.verdict import Result
from modelcheck.runner.drivers.native import explore
from modelcheck.runner.drivers.native_simulation import NativeStepper
from modelcheck.runner.drivers.python import Options
from modelcheck.runner.drivers.python import explore as explore_in_python
from modelcheck.runner.drivers.simulation import simulate

pytestmark = pytest.mark.thorough_except(
    "test_simulation_starts_in_the_same_states_in_both_engines[different]",
    "many",
    "test_one_initial_state_per_orbit_is_stored[different]",
)

SPEC: Final = '''
"""Digits that are chosen, and then turned."""

from __future__ import annotations

from typing import Annotated

from annotated_types import Interval
from modelcheck.lang import (
    Ordered, Spec, Symmetric, action, constraint, cover, init, invariant, oneof, require, subsets,
)


class Wheel({sort}, size=3):
    """It shows a digit."""


class Lock(Spec):
    shows: dict[Wheel, Annotated[int, Interval(ge=0, le=3)]]
    loose: set[Wheel]

    @init
    def start(self) -> None:
{body}

    @action
    def turn(self, w: Wheel) -> None:
        self.shows[w] = (self.shows[w] + 1) % 4

    @invariant
    def not_all_three(self) -> bool:
        return any(self.shows[w] != 3 for w in Wheel)

    @invariant
    def not_loose(self, w: Wheel) -> bool:
        return self.shows[w] != 2 or w not in self.loose

    @cover
    def falls(self) -> bool:
        return sum(self.shows[w] for w in Wheel) == 5
'''
BODIES: Final = {
    "each": """
        self.shows = {w: oneof(range(3)) for w in Wheel}
        self.loose = set()""",
    "different": """
        self.shows = {w: oneof(range(4)) for w in Wheel}
        require(all(a == b or self.shows[a] != self.shows[b] for a in Wheel for b in Wheel))
        self.loose = set(oneof(subsets(Wheel, max=1)))""",
    "again": """
        # Many choices lead to one state.
        first, second = oneof(range(4)), oneof(range(3))
        require(first > second)
        self.shows = {w: (first + second) % 4 for w in Wheel}
        self.loose = {oneof(Wheel)} if first == 3 else set()""",
    "late": """
        # Only the last ones violate something.
        self.loose = set(oneof(subsets(Wheel)))
        self.shows = {w: 0 for w in Wheel}
        if len(self.loose) == 3:
            self.shows = {w: oneof({1, 3}) for w in Wheel}""",
    "many": """
        # More choices than compiled code writes down, of nothing mostly.
        total = 0
        for each in range(70):
            total += oneof({each % 2, 0}) if each > 66 else oneof({0})
        self.shows = {w: total for w in Wheel}
        self.loose = set()""",
}
FAILING_BODIES: Final = {
    "none": """
        self.shows = {w: oneof(range(2)) for w in Wheel}
        require(sum(self.shows[w] for w in Wheel) > 3)
        self.loose = set()""",
    "raises": """
        self.shows = {w: oneof(range(2)) for w in Wheel}
        self.loose = set()
        require(all(4 // (3 - self.shows[w] - self.shows[v]) > 0 for w in Wheel for v in Wheel))
        one = 3 - sum(self.shows[w] for w in Wheel)
        require(3 // one > 0)""",
    "leaves its bound": """
        self.shows = {w: oneof(range(3)) * 2 for w in Wheel}
        self.loose = set()""",
}


def load_lock_spec(folder: Path, body: str, sort: str = "Ordered") -> Program:
    path = folder / "lock.py"
    text = SPEC.replace("{sort}", sort).replace("{body}", body.removeprefix("\n"))
    path.write_text(text, encoding="utf-8")
    return load_program(path, "Lock")


@pytest.fixture(autouse=True)
def always_compile_init() -> object:
    with patch("modelcheck.engines.native.search.initial_states.JIT_THRESHOLD", 0):
        yield


@pytest.mark.parametrize("keep_going", [False, True], ids=["first", "all"])
@pytest.mark.parametrize("body", BODIES.values(), ids=BODIES)
def test_the_engines_agree_on_initial_choices(body: str, tmp_path: Path, keep_going: bool) -> None:
    program, options = load_lock_spec(tmp_path, body), Options(keep_going=keep_going)
    assert explore_native(program, options, workers=1) == explore_in_python(program, options)


@pytest.mark.parametrize("body", FAILING_BODIES.values(), ids=FAILING_BODIES)
def test_a_failing_init_falls_back_to_the_python_engine(body: str, tmp_path: Path) -> None:
    with pytest.raises(Unsupported) as raised:
        explore_native(load_lock_spec(tmp_path, body), Options(), workers=1)
    assert raised.value.reason == INVALID_INITIAL_STATE


@pytest.mark.parametrize(
    "body", [*BODIES.values(), FAILING_BODIES["raises"]], ids=[*BODIES, "raises"]
)
def test_simulation_starts_in_the_same_states_in_both_engines(body: str, tmp_path: Path) -> None:
    program, runs = load_lock_spec(tmp_path, body), SimulationOptions(runs=5, max_length=5, seed=3)
    result = simulate(
        program, runs, make_stepper=partial(NativeStepper, names=None, native=native_options())
    )
    assert replace(result, engine="python") == simulate(program, runs)


def test_enumerating_initial_states_in_python_is_reported(tmp_path: Path) -> None:
    body = """
        self.shows = {w: oneof(range(3)) for w in Wheel}
        self.loose = set()
        require(len({a * 9223372036854775808 for a in range(3)}) > 1)"""
    program, options = load_lock_spec(tmp_path, body), Options()
    result = explore(program, options, native_options(is_symmetric=False))
    (slowdown,) = result.slowdowns
    assert slowdown.effects == (Effect.INITIAL_STATES,)
    assert slowdown.cause.reason.startswith("`9223372036854775808`")
    assert (slowdown.cause.span.line, slowdown.cause.help) == (26, "keep integers below 2**63")
    assert replace(result, engine="python", note=None) == explore_in_python(program, options)


@pytest.mark.parametrize("body", ["each", "different", "late"])
def test_one_initial_state_per_orbit_is_stored(body: str, tmp_path: Path) -> None:
    program, options = load_lock_spec(tmp_path, BODIES[body], "Symmetric"), Options(keep_going=True)
    result = explore(program, options, native_options())
    assert result.symmetry.group_order == 6
    unreduced = explore_in_python(program, options)
    assert result.statistics.distinct < unreduced.statistics.distinct
    assert _verdict_summary(result) == _verdict_summary(unreduced)


def _verdict_summary(result: Result) -> object:
    kinds = [(each.name, type(each.verdict)) for each in result.properties]
    return kinds, [(each.name, each.witness is None) for each in result.covers]


SEED: Final = int(os.environ.get("FUZZ_SEED", "16"))
GENERATED_COUNT: Final = int(os.environ.get("FUZZ_INITS", "8"))


def _random_init_body(random: Random) -> str:
    """Generate an `@init` body with choices, and guards on them."""
    lines = ["self.loose = set()", "self.shows = {w: 0 for w in Wheel}", "a = 1", "b = 1"]
    names = ["a", "b"]
    for _ in range(random.randint(3, 6)):
        low, high = random.randint(0, 1), random.randint(2, 4)
        choice = f"oneof(range({low}, {high}))"
        one, other = random.sample(names, 2)
        relation = random.choice(("<", "<=", "!=", "=="))
        entry, next_ = f"self.shows[{random.choice('wv')}]", f"self.shows[{random.choice('wv')}]"
        clauses = f"for w in Wheel for v in Wheel{random.choice(('', ' if w != v'))}"
        lines.append(
            random.choice(
                (
                    f"a = {choice}",
                    f"b = {choice} if {one} {relation} 1 else {other}",
                    f"self.shows = {{w: {choice} for w in Wheel}}",
                    f"self.shows = {{w: (a + {choice}) % 4 for w in Wheel}}",
                    f"self.shows = {{w: {choice} // max(1, {one}) for w in Wheel}}",
                    f"self.loose = set(oneof(subsets(Wheel, max={low + 1})))",
                    f"require({one} {relation} {other} or {one} > 1)",
                    f"require({one} < 4 and {other} // ({one} + {low}) < 3)",
                    f"require(all({entry} {relation} {next_} or w == v {clauses}))",
                    f"require(all({entry} < 3 or w in self.loose {clauses}))",
                    f"require(len(set(self.shows.values())) == {high - 1})",
                )
            )
        )
    return "\n".join(f"        {each}" for each in lines)


def _initial_states_by_engine(program: Program) -> tuple[bytes, bytes]:
    """Return the packed initial states from compiled code and from the Python engine."""
    system = TransitionSystem(program)
    layout, bits = layout_fields(program.module.fields), assign_claim_bits(program.module)
    with use_context(system.context):
        reference = PythonFallback(system, layout, bits, None)
        compiled = b"".join(enumerate_initial_states(reference, Cache(None)).batches())
        packed = [
            reference.to_packed(after).to_bytes(layout.words * 8, "little")
            for _, _, _, after in system.initial_transitions()
            if not isinstance(after, StepError)
        ]
    return compiled, b"".join(packed)


def test_the_engines_agree_on_generated_init_bodies(tmp_path: Path) -> None:
    random, compared = Random(SEED), 0  # noqa: S311  # deterministic
    for _ in range(GENERATED_COUNT):
        with suppress(Unsupported):  # no initial state, or an error: left to the Python engine
            compiled, expected = _initial_states_by_engine(
                load_lock_spec(tmp_path, _random_init_body(random))
            )
            assert compiled == expected
            compared += 1
    assert compared > GENERATED_COUNT // 3
