"""On integers near or beyond 64 bits, compiled code matches CPython or rejects the spec.

Python's integers are unbounded. Whatever does not fit in a machine word falls back to the Python
engine, for one step or for the whole spec.
"""

from __future__ import annotations

from pathlib import Path
from typing import Final

import pytest
from support.engines import explore_native, load_program

from modelcheck.engines.native.abi.bailouts import Unsupported
from modelcheck.ir.bit_width import bit_width
from modelcheck.ir.types import IntType
from modelcheck.runner.drivers.python import Options
from modelcheck.runner.drivers.python import explore as explore_in_python

pytestmark = pytest.mark.thorough_except("parts2")

SPEC: Final = '''
"""One number, and one step."""

from __future__ import annotations

from collections import Counter
from typing import Annotated, Final

from annotated_types import Interval, MaxLen
from modelcheck.lang import Ordered, Spec, action, init, invariant, require

P62: Final[int] = 2**62
P63: Final[int] = 2**63
P64: Final[int] = 2**64


class One(Ordered, size=1):
    pass


class Numbers(Spec):
    x: Annotated[int, Interval(ge={low}, le={high})]
    more: {more}

    @init
    def start(self) -> None:
        self.x = {start}
        self.more = {empty}

    @action
    def step(self{parameter}) -> None:
{body}

    @invariant
    def is_within(self) -> bool:
        return {low} <= self.x and self.x <= {high}
'''
OVERFLOWING_BODIES: Final = {
    "the least number is divided by minus one": """
        y = -1 - self.x
        for _ in range(63):
            y = y + y
        self.x = (y // (-1 - self.x) + y % (-1 - self.x)) % 11
""",
    "a range is longer than numbers are": """
        self.x = sum(1 for _ in range(self.x - P62 - P62, P62 - 1 + P62, P62)) % 11
""",
    "a range goes down further than numbers do": """
        self.x = (self.x + sum(1 for _ in range(P62 - 1 + P62 - self.x, -P62 - P62, -P62))) % 11
""",
    "the stride of a range has no negative": """
        self.x = (self.x + sum(1 for _ in range(3, self.x - 20, -P62 - P62))) % 11
""",
    "a list holds what counts of values do not reach": """
        many = [self.x]
        for _ in range(8):
            many[0] = many[0] + P62 // 4
        self.x = many[0] // P62
""",
}
UNSUPPORTED: Final = (
    {"low": "-P63", "high": "P63 - 1", "start": "-P63", "body": "self.x = -(self.x // 3)"},
    {"high": "P64", "body": "self.x = P64 - self.x"},
    {"high": "P63", "start": "P63 - 1", "body": "self.x = min(self.x + 1, P63)"},
    {
        "low": "P64",
        "high": "P64 + 3",
        "start": "P64",
        "body": "require(self.x > 5)\n        self.x = P64",
    },
    {"low": "P63 - 2", "high": "P63 + 2", "start": "P63 - 2", "body": "self.x = self.x + 1"},
    {"body": "self.x = min(P64 + self.x, 5)"},
    {"body": "require(self.x < P64)\n        self.x = 1"},
    {
        "parameter": ", n: Annotated[int, Interval(ge=P63 - 1, le=P63 + 1)]",
        "body": "require(n > 5)\n        self.x = 1",
    },
    {
        "more": "Annotated[Counter[One], Interval(ge=0, le=P64)]",
        "empty": "Counter()",
        "body": "self.more[min(One)] += P62 + P62 - 1",
    },
)


@pytest.fixture
def write_spec(write):
    def fill_in(**parts: str) -> Path:
        usual = {"low": "0", "high": "10", "start": "0", "more": "bool", "empty": "False"}
        parts = {**usual, "parameter": "", **parts}
        if not parts["body"].startswith("\n"):
            parts["body"] = f"        {parts['body']}"
        return write("numbers.py", SPEC.format(**parts))

    return fill_in


# In machine code, the overflowing division of the first case raises SIGFPE.
@pytest.mark.parametrize("what", OVERFLOWING_BODIES)
def test_intermediate_overflow_gives_the_result_of_cpython(what: str, write_spec) -> None:
    program = load_program(write_spec(body=OVERFLOWING_BODIES[what]), "Numbers")
    options = Options(keep_going=True)
    expected = explore_in_python(program, options)
    assert expected.statistics.generated > 1
    assert explore_native(program, options, workers=1) == expected


# Truncating these would merge distinct states or invent violations.
@pytest.mark.parametrize("parts", UNSUPPORTED)
def test_integers_wider_than_a_word_are_unsupported_natively(
    parts: dict[str, str], write_spec
) -> None:
    program, options = load_program(write_spec(**parts), "Numbers"), Options()
    explore_in_python(program, options)
    with pytest.raises(Unsupported, match=r"does not fit in the 64-bit|more values than"):
        explore_native(program, options, workers=1)


# `mc dump --stage layout` prints these widths.
@pytest.mark.parametrize("most", [1, 2**61, 2**62 - 1, 2**62, 2**63, 2**64, 2**70])
def test_bit_width_is_exact_for_large_ranges(most: int) -> None:
    assert (
        bit_width(IntType(-1, most - 2))
        == bit_width(IntType(0, most - 1))
        == (most - 1).bit_length()
    )


def test_a_list_bound_may_be_wider_than_a_word(write_spec) -> None:
    body = "require(len(self.more) < 3)\n        self.more = self.more + [min(One)]"
    path = write_spec(more="Annotated[list[One], MaxLen(P64)]", empty="[]", body=body)
    program = load_program(path, "Numbers")
    assert explore_native(program, Options(), workers=1) == explore_in_python(program, Options())
