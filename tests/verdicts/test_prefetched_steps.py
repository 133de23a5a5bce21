"""No step is lost for an item of a generator that CPython never asks for."""

from __future__ import annotations

import pytest

pytestmark = pytest.mark.thorough_except("test_a_harmless_choice_is_compiled")

SPEC = """
from collections.abc import Iterable
from itertools import chain, islice
from typing import Annotated, Final
from annotated_types import Interval, MaxLen
from modelcheck import Spec, action, final, invariant, oneof, require
N: Final[int] = 2
Small = Annotated[int, Interval(ge=0, le=3)]
def has_one(items: Iterable[int]) -> bool:
    return any(item == 1 for item in items)
class S(Spec):
    terms: Annotated[list[Small], MaxLen(3)] = [1]
    is_done: bool = False
    is_broken: bool = False
    @action
    def go(self) -> None:
        {body}
    @final
    def may_stop(self) -> bool:
        return True
    @invariant
    def idle(self) -> bool:
        return not self.is_done
    @invariant
    def intact(self) -> bool:
        return not self.is_broken
"""
TERMS = "(self.terms[i] for i in range(3))"
CHOICES = "(oneof(range(len(self.terms) - i)) for i in range(3))"
RAISE_LATER = [
    f"self.is_done = sum(term for _, term in zip([0], {TERMS})) == 1",
    f"self.is_done = list(islice({TERMS}, 1)) == [1]",
    f"self.is_done = any(term == 1 for _, term in enumerate({TERMS}))",
    f"self.is_done = 0 in chain([0], {TERMS})",
    f"self.is_done = not {{1}}.isdisjoint({TERMS})",
    f"self.is_done = 1 in ({TERMS} if self.terms else (i for i in range(2)))",
    f"self.is_done = has_one({TERMS})",
]


@pytest.fixture
def spec(write):
    return lambda body: write("spec.py", SPEC.format(body=body))


@pytest.mark.parametrize(
    "body", [f"self.is_done = next({CHOICES}) == 0", f"self.is_done = 0 in chain([0], {CHOICES})"]
)
@pytest.mark.parametrize("command", ["check --keep-going", "bmc", "prove"])
def test_a_later_choice_without_options_hides_no_violation(mc, spec, body, command):
    done = mc(f"{command} --cross-check off", spec(body))
    if "chain" in body and command != "check --keep-going":
        assert (done.code, "MC159" in done.flat) == (150, True)
    else:
        assert "violated idle" in done.flat


@pytest.mark.parametrize(
    "body",
    [
        "self.is_done = 0 in chain([0], (oneof([0, 1]) for _ in range(3)))",
        f"self.is_done = sum(chain([0], {CHOICES})) == 0",
        f"self.is_done = 0 in chain([0], list({CHOICES}))",
        f"self.is_done = 0 in [*{CHOICES}]",
        f"self.is_done = sum(chain([self.terms[0]], {CHOICES})) == 0",
        f"self.is_done = 0 in {{1}}.union({CHOICES})",
        f"self.is_done = any(x == 0 for x in {CHOICES})",
        f"kept = [0]; kept.extend({CHOICES}); self.is_done = kept[1] == 0",
    ],
)
def test_a_harmless_choice_is_compiled(mc, spec, body):
    assert mc("dump", spec(body)).code == 0


def test_a_symbolic_parameter_may_leave_a_choice_in_chain_without_options(mc, spec):
    path = spec("self.is_done = 0 in chain([0], (oneof(range(N)) for _ in range(3)))")
    assert mc("dump", path).code == 0
    assert "MC159" in mc("prove --for-all N", path).flat


@pytest.mark.parametrize("body", RAISE_LATER)
@pytest.mark.parametrize("options", ["", "--property idle"])
def test_an_error_in_a_later_item_gives_no_false_proof(mc, spec, body, options):
    done = mc(f"prove --cross-check off {options}", spec(body))
    assert "violated idle" in done.flat
    assert "violated evaluation" not in done.flat


@pytest.mark.parametrize("body", RAISE_LATER)
def test_a_withheld_proof_names_the_generator(mc, spec, body):
    done = mc("prove --property intact", spec(body))
    assert "inconclusive intact" in done.flat
    assert "the generator in line 17 may raise for an item that Python never asks for" in done.flat


@pytest.mark.parametrize("body", RAISE_LATER)
def test_bmc_searches_without_z3(mc, spec, body):
    done = mc("bmc --property intact", spec(body))
    assert (done.code, "searched without z3" in done.flat) == (0, True)


@pytest.mark.parametrize(
    "body",
    [
        f"self.is_done = sum(term for _, term in enumerate({TERMS})) == 1",
        f"self.is_done = any(term == 1 for term in {TERMS})",
        f"self.is_done = any(term == 1 for _, term in enumerate(list({TERMS})))",
        "self.is_done = self.terms[1] in chain([0], (x for x, _ in zip(self.terms, [0])))",
        f"self.is_done = 1 in [*{TERMS}]",
        # The fix that the report suggests.
        "self.is_done = 0 in chain([0], (self.terms[i] for i in range(3) if i < len(self.terms)))",
    ],
)
def test_a_generator_that_loses_no_step_keeps_its_proof(mc, spec, body):
    assert "proved intact" in mc("prove --property intact", spec(body)).flat


def test_the_export_warns_of_the_error(mc, spec):
    assert "TLC may stop" in mc("export", spec(RAISE_LATER[0])).flat
    assert "TLC may stop" not in mc("export", spec("self.is_done = True")).flat
