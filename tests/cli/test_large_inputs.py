"""Long ranges, deep nesting and huge integers end in a verdict or in a diagnostic."""

from __future__ import annotations

import re
import subprocess
import sys

import pytest

import modelcheck
from modelcheck.cli.main import run

TEMPLATE = """\
import math
from typing import Annotated
from annotated_types import MaxLen
from modelcheck.lang import Spec, action, init, invariant, oneof

class Large(Spec):
    x: int
    {field}

    @init
    def start(self) -> None:
        {init}

    @action
    def step(self) -> None:
        {step}

    @invariant
    def ok(self) -> bool:
        return {claim}
"""
DEFAULTS = {
    "field": "",
    "init": "self.x = 0",
    "step": "self.x = (self.x + 1) % 3",
    "claim": "self.x < 5",
}
LINES = {"field": 8, "init": 12, "step": 16, "claim": 20}


@pytest.fixture
def write_spec(write):
    def fill_in(**parts):
        return str(write("large.py", TEMPLATE.format(**DEFAULTS | parts)))

    return fill_in


@pytest.mark.mostly_thorough
@pytest.mark.parametrize("command", ["bmc", "prove"])
@pytest.mark.parametrize(
    ("part", "text"),
    [
        ("claim", "any(self.x == i for i in range(2**32))"),
        ("claim", "any(self.x == i for i in range(2**70, 0, -2))"),
        ("claim", "all(self.x != i + j for i in range(5000) for j in range(5000))"),
        ("step", "for i in range(2**32): self.x = (self.x + i) % 3"),
        ("step", "self.x = oneof(range(2**32))"),
        ("init", "self.x = oneof(range(2**32))"),
        ("field", "log: Annotated[list[bool], MaxLen(50_000)] = [True] * 6000"),
    ],
)
def test_what_cannot_be_unrolled_is_refused_by_line(write_spec, capsys, command, part, text):
    assert run([command, write_spec(**{part: text})]) == 2
    assert re.search(rf"MC356.* more than .*\n.*large.py:{LINES[part]}:", capsys.readouterr().err)


@pytest.mark.thorough
@pytest.mark.parametrize(("start", "code"), [(0, 0), (1, 12)])
def test_membership_in_a_long_range_is_not_unrolled(write_spec, start, code):
    assert run(["prove", write_spec(claim=f"self.x in range({start}, 2**50)")]) == code


@pytest.mark.thorough
def test_compiled_code_tests_membership_in_a_range_without_a_loop(write_spec):
    ranges = ["0, 2**60", "-7, 2**60, 3", "2**60, -3, -4", "5, -2**60, -2", "4, 4", "-2, 3, -1"]
    numbers = range(-9, 10)
    masks = [sum(1 << n + 9 for n in numbers if n in eval(f"range({x})")) for x in ranges]  # noqa: S307
    claim = " and ".join(
        f"(self.x in range({each})) == ({mask} >> self.x + 9 & 1 == 1)"
        for each, mask in zip(ranges, masks, strict=True)
    )
    path = write_spec(step="self.x = (self.x + 10) % 19 - 9", claim=claim)
    assert run(["check", path, "--engine", "native"]) == 0


def test_a_violation_is_explained_without_listing_a_range(write_spec, capsys):
    path = write_spec(claim="self.x in range(1, 2**50)")
    assert run(["check", path, "--engine", "python"]) == 12
    assert re.search(r"self.x in range\(1, 2\*\*50\).* 0\n", capsys.readouterr().out)


@pytest.mark.thorough
def test_the_slow_path_does_not_list_the_iterations_of_a_loop(write_spec):
    step = "self.x = math.gcd(2**60, 2**50); self.y = self.x * 2**40 % 97"
    assert run(["check", write_spec(field="y: int = 0", step=step)]) == 12


def elif_chain(length):
    branches = (f"if self.x == {n}:\n            self.x = {n + 1}" for n in range(length))
    return "\n        el".join(branches)


@pytest.mark.thorough
def test_a_long_elif_chain_gets_a_verdict(write_spec):
    assert run(["check", write_spec(step=elif_chain(400))]) == 12


@pytest.mark.thorough
def test_a_long_elif_chain_is_refused_at_its_deepest_line(write_spec, capsys):
    assert run(["check", write_spec(step=elif_chain(600))]) == 150
    last = LINES["step"] + 2 * 600 - 1
    assert re.search(rf"MC104.*nested too deeply\n.*large.py:{last}:", capsys.readouterr().err)


@pytest.mark.parametrize(
    ("command", "function"),
    [("bmc", "commands.bmc.normalise"), ("dump", "ir.printer.document.render_flat")],
)
def test_a_later_pass_that_runs_out_of_stack_is_not_an_internal_error(
    write_spec, capsys, monkeypatch, command, function
):
    def overflow(*_):
        raise RecursionError

    monkeypatch.setattr(f"modelcheck.{function}", overflow)
    assert run([command, write_spec()]) == 150
    assert "nested too deeply" in capsys.readouterr().err


@pytest.mark.thorough
def test_an_integer_of_5000_digits_is_reported_by_the_command(write_spec):
    command = [sys.executable, "-m", "modelcheck", "check", write_spec(step="self.x = 10**5000")]
    done = subprocess.run(command, capture_output=True, text=True, check=False)
    assert done.returncode == 12
    assert "1" + "0" * 5000 in done.stdout


@pytest.mark.thorough
def test_an_integer_of_5000_digits_is_reported_by_the_api(write_spec):
    limit = sys.get_int_max_str_digits()
    assert "1" + "0" * 5000 in modelcheck.check(write_spec(step="self.x = 10**5000")).report("json")
    assert sys.get_int_max_str_digits() == limit
