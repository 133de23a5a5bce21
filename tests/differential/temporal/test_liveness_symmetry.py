"""Liveness checking stays sound with symmetric sorts, in the classic problem case.

Two clients are served in turn. In the quotient graph this looks like one client that is served
forever, or one that always waits.
"""

from __future__ import annotations

from pathlib import Path

import pytest
from support.engines import load_program, native_options

from modelcheck.engines.options import Options
from modelcheck.results.verdict import Holds, Result, Violated
from modelcheck.runner.drivers.native import explore
from modelcheck.runner.drivers.python import explore as explore_in_python

pytestmark = pytest.mark.thorough_except(
    "test_symmetric_elements_keep_their_identity_along_a_behaviour"
)

TURNS = '''
from __future__ import annotations

from modelcheck.lang import *


class Client(Symmetric, size={size}):
    """Interchangeable."""


class Turns(Spec):
    served: Client | None

    @init
    def start(self) -> None:
        self.served = None

    @action{fair}
    def serve(self, c: Client) -> None:
        require(self.served != c)
        self.served = c

    @temporal
    def served_again(self, c: Client) -> Formula:
        return always(eventually(lambda: self.served == c))

    @temporal
    def left_again(self, c: Client) -> Formula:
        return always(eventually(lambda: self.served != c))

    @temporal
    def kept(self) -> Formula:
        return any_of(*(self.keeps(c) for c in Client))

    def keeps(self, c: Client) -> Formula:
        return eventually(always(lambda: self.served == c))
'''


def verdict_types(result: Result) -> dict[str, type]:
    return {each.name: type(each.verdict) for each in result.properties}


@pytest.mark.parametrize(
    ("fair", "size", "expected"),
    [
        # Without fairness, a behaviour may stutter at any client and starve the others.
        ("", 2, {"served_again": Violated, "left_again": Violated, "kept": Violated}),
        # Two clients alternate: serving one stays enabled while the other is served.
        ('(fair="weak")', 2, {"served_again": Holds, "left_again": Holds, "kept": Violated}),
        # Two of three clients could alternate, but serving the third is continuously enabled.
        ('(fair="weak")', 3, {"served_again": Holds, "left_again": Holds, "kept": Violated}),
        ('(fair="strong")', 3, {"served_again": Holds, "left_again": Holds, "kept": Violated}),
    ],
)
def test_symmetric_elements_keep_their_identity_along_a_behaviour(
    tmp_path: Path, fair: str, size: int, expected: dict[str, type]
) -> None:
    path = tmp_path / "turns.py"
    path.write_text(TURNS.format(fair=fair, size=size), encoding="utf-8")
    program = load_program(path, "Turns")
    result = explore(program, Options(), native_options())
    assert result.symmetry.group_order > 1
    assert result.liveness_states == size + 1
    assert verdict_types(result) == expected
    assert verdict_types(explore_in_python(program, Options())) == expected
