"""`happened` finds its action however that was defined, and compares arguments with `==`."""

from __future__ import annotations

import pytest

from modelcheck import check

SPEC = """
from enum import IntEnum, StrEnum
from modelcheck.lang import *

class Letter(StrEnum):
    A = "a"

class Digit(IntEnum):
    ONE = 1

def flip(self):
    self.on = not self.on

def make_action():
    def step(self):
        flip(self)
    return action(fair="weak")(step)

def logged(method):
    def wrapper(self):
        method(self)
    return wrapper

class S(Spec):
    on: bool = False
{member}
    @temporal
    def recurs(self):
        return always(eventually(lambda: happened({arguments})))

    @temporal
    def never(self):
        return always(lambda: not happened({arguments}))
"""
WITH_PARAMETER = """
    @action(fair="weak")
    def go(self, k: {}):
        try:  # for the Python tier
            flip(self)
        finally:
            pass
"""
ASSIGNED = "    go = make_action()"
WRAPPED = """
    @action(fair="weak")
    @logged
    def go(self):
        flip(self)
"""


def assert_it_happens(path, member, arguments):
    path.write_text(SPEC.format(member=member, arguments=arguments), encoding="utf-8")
    result = check(path, keep_going=True)
    assert {name: claim.verdict for name, claim in result.claims.items()} == {
        "recurs": "holds",
        "never": "violated",
    }


@pytest.mark.thorough
@pytest.mark.parametrize(("enum", "equal"), [("Letter", "'a'"), ("Digit", "1")])
def test_an_argument_may_only_equal_that_of_the_step(tmp_path, enum, equal):
    assert_it_happens(tmp_path / "s.py", WITH_PARAMETER.format(enum), f"self.go, {equal}")


@pytest.mark.thorough
@pytest.mark.parametrize("member", [ASSIGNED, WRAPPED], ids=["assigned", "wrapped"])
def test_an_action_may_be_a_function_of_another_name(tmp_path, member):
    assert_it_happens(tmp_path / "s.py", member, "self.go")
