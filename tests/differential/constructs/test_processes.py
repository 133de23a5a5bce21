"""A spec with processes has the states, verdicts and depths of its real generators."""

from __future__ import annotations

import re
from pathlib import Path
from textwrap import indent
from typing import Final

import pytest
from fuzz.processes import HEADER, ProcessProgram, random_process_program
from fuzz.source.draw import RandomSource, seeded_randint
from fuzz.unwinding import random_unwinding_program
from support.engines import explore_native, load_program
from support.fuzzing import IS_FUZZING, fuzz_spec_count
from support.oracles.generator_replay import Answer, search
from support.oracles.generator_tree import compare_engine, compare_expansion
from support.oracles.process_comparison import answer_of, compare_with_generators

from modelcheck.engines.options import Options, OptLevel
from modelcheck.runner.drivers.python import explore

SEED: Final = 0
ALGORITHMS: Final = Path(__file__).parents[1] / "specs" / "processes.py"
ANSWERS: Final = {
    "OptimisticCounter": Answer(48, {}),
    "PetersonLock": Answer(32, {}),
    "Billing": Answer(34, {"never_pays_twice": 5}),
    "FreeList": Answer(228, {"head_is_free": 13}),
    "BlockingCommit": Answer(69, {"deadlock": 6}),
}


@pytest.mark.parametrize("name", ANSWERS)
def test_the_oracle_finds_the_known_answer(name: str) -> None:
    assert search(ALGORITHMS.read_text(encoding="utf-8"), name) == ANSWERS[name]


@pytest.mark.thorough
@pytest.mark.parametrize("name", ANSWERS)
def test_an_algorithm_is_compiled_and_has_its_known_answer(name: str) -> None:
    program = load_program(ALGORITHMS, name)  # raises unless it is in the compiled subset
    assert answer_of(explore(program, Options(keep_going=True))) == ANSWERS[name]


@pytest.mark.thorough
@pytest.mark.parametrize("name", ANSWERS)
def test_the_native_engine_finds_the_known_answer(name: str) -> None:
    program = load_program(ALGORITHMS, name)
    result = explore_native(program, Options(keep_going=True), 1, (OptLevel.NONE,))
    assert answer_of(result) == ANSWERS[name]


# --- The rules for counting, with states counted by hand

SPEC: Final = """
class Base(Spec):
    a: int = 0

    @process
    def run(self) -> Steps:
"""
HELPERS: Final = {
    "pause": '    def pause(self) -> Steps:\n        yield "paused"\n',
    "spin": '    def spin(self) -> Steps:\n        while True:\n            yield "spinning"\n',
}
RULES: Final = {
    "a leading yield is the beginning": (2, 'yield "p"'),
    "so is one after while True": (1, 'while True:; while True:;  yield "p"'),
    "a leading call is a step": (3, "yield from self.pause()"),
    "call sites differ": (4, "yield from self.pause();yield from self.pause()"),
    "a live local counts": (4, 'x = oneof((0, 1));yield "p";self.a = x * 0'),
    "a dead local does not": (3, 'x = oneof((0, 1));yield "p";x = 0;self.a = x'),
    "both outcomes of a test count": (4, 'x = oneof((0, 1));yield "p";if self.a:; self.a = x'),
    "a caller's local counts": (4, "x = oneof((0, 1));yield from self.pause();self.a = x * 0"),
    "unless the helper never returns": (2, "x = oneof((0, 1));yield from self.spin();self.a = x"),
    "remaining items count": (4, 'for _ in (1, 1):; yield "p"'),
    "they count by value": (5, 'for _ in range(oneof((0, 1)), 4, 2):; yield "p"'),
    "used items do not": (3, 'for _ in range(oneof((0, 1)), 2, 2):; yield "p"'),
    "nor those before a break": (3, 'for _ in range(oneof((1, 2))):; yield "p"; break'),
}
"""The number of states, and the body of a process; `;` ends a line and a space indents it."""


@pytest.mark.mostly_thorough
@pytest.mark.parametrize("rule", RULES)
def test_states_are_counted_by_the_rule(rule: str) -> None:
    distinct, body = RULES[rule]
    text = HEADER + SPEC + indent(body.replace(";", "\n"), " " * 8) + "\n"
    text += "".join(helper for name, helper in HELPERS.items() if name in body)
    assert search(text, "Base") == Answer(distinct, {})
    compare_with_generators(ProcessProgram(text, ("Base",)), on_python_tier=False, natively=False)


# --- Generated programs

CONSTRUCTS: Final = (
    *("while True:", r"while \w+ <", r"for \w+ in range", r"in tuple\(", "break", "continue"),
    *(r"(?m)^( +)(for|while) .*\n(\1 .*\n)+\1else:", r"case \(", r"case .* if ", r"return \w"),
    *(r"= yield from self\.\w+\(\w", r"yield from self\.outer", r"require\(", r"oneof\("),
    *(": Small =", "TOP = ", r"@process\(Node", "def second", r"\.restart\(", r"\.stop\("),
    *(r"\.local\(", r"old\(self\)\.first", r"\(Base\):\n +@process", r"\(Base\):\n +def"),
)


def generated(number: int) -> ProcessProgram:
    return random_process_program(RandomSource(seeded_randint(SEED, number)))


def compare(number: int, *, natively: bool) -> None:
    program = generated(number)
    print(program.text)  # noqa: T201  # shown if the test fails
    tally = compare_with_generators(program, on_python_tier=True, natively=natively)
    if tally["too large"]:
        pytest.skip("it has too many states for the oracle")
    assert IS_FUZZING or not natively or tally["classes natively"]


def test_the_generated_programs_contain_each_construct() -> None:
    text = "".join(generated(number).text for number in range(100))
    assert [each for each in CONSTRUCTS if not re.search(each, text)] == []


@pytest.mark.thorough
@pytest.mark.parametrize("number", range(fuzz_spec_count(12)))
def test_a_generated_program_agrees_with_its_generators(number: int) -> None:
    compare(number, natively=number % 5 == 0)


@pytest.mark.thorough_except("1", "9", "18")
@pytest.mark.parametrize("number", range(fuzz_spec_count(20)))
def test_a_generated_program_with_exceptions_has_the_steps_of_its_generators(number: int) -> None:
    text = random_unwinding_program(RandomSource(seeded_randint(1, number)))
    print(text)  # noqa: T201  # shown if the test fails
    tally = compare_expansion(text) if number % 10 else compare_engine(text, is_checked=True)
    assert tally["paths"]
