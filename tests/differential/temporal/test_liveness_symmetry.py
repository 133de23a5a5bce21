"""Claims about whole runs where elements are interchangeable: the classical unsound case, and more.

Two clients are served in turn.  Through one state per orbit this looks like a single client that
waits and is served for ever, or like one that always waits.
"""

from __future__ import annotations

from pathlib import Path

import pytest
from support.engines import means, program_of

from modelcheck.explicit.engines.native import explore
from modelcheck.explicit.engines.reference import explore as explore_class
from modelcheck.explicit.options import Options
from modelcheck.semantics.results.verdict import Holds, Result, Violated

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


def verdicts(result: Result) -> dict[str, type]:
    return {each.name: type(each.verdict) for each in result.properties}


@pytest.mark.parametrize(
    ("fair", "size", "expected"),
    [
        # A run may stop at any client, and then serves the others no more.
        ("", 2, {"served_again": Violated, "left_again": Violated, "kept": Violated}),
        # Of two, each is served in turn: it stays possible as long as the other one is.
        ('(fair="weak")', 2, {"served_again": Holds, "left_again": Holds, "kept": Violated}),
        # Of three, two may take turns: to serve the third is possible all the time.
        ('(fair="weak")', 3, {"served_again": Holds, "left_again": Holds, "kept": Violated}),
        ('(fair="strong")', 3, {"served_again": Holds, "left_again": Holds, "kept": Violated}),
    ],
)
def test_elements_keep_their_names_along_a_run(
    tmp_path: Path, fair: str, size: int, expected: dict[str, type]
) -> None:
    path = tmp_path / "turns.py"
    path.write_text(TURNS.format(fair=fair, size=size), encoding="utf-8")
    program = program_of(path, "Turns")
    found = explore(program, Options(), means())
    assert found.symmetry.group_order > 1
    assert found.states_for_runs == size + 1
    assert verdicts(found) == expected
    assert verdicts(explore_class(program, Options())) == expected
