"""Ghost fields that only multiply states are reported; those that anything reads are not."""

from __future__ import annotations

from pathlib import Path
from typing import Final

import pytest
from support.engines import explore_native, load_program

from modelcheck.results.verdict import Limits
from modelcheck.runner.drivers.python import Options, explore

SPEC: Final = '''
"""A lamp, and what happened to it."""

from __future__ import annotations

from typing import Annotated

from annotated_types import Interval

from modelcheck.lang import (
    Formula, Ghost, Spec, action, always, constraint, cover, final, init, invariant, old, possible,
    step_invariant, temporal,
)


class Lamp(Spec):
    lit: bool
    presses: Ghost[Annotated[int, Interval(ge=0, le=3)]]
    even: Ghost[bool]

    @init
    def start(self) -> None:
        self.lit = False
        self.presses = 0
        self.even = True

    @action
    def press(self) -> None:
        self.lit = not self.lit
        self.presses = min(self.presses + 1, 3)
        self.even = {even}

    @invariant
    def lit_or_not(self) -> bool:
        return self.lit or not self.lit
'''
READERS: Final = {
    "an invariant": """
    @invariant
    def often(self) -> bool:
        return self.presses < 4
""",
    "a helper of a cover": """
    def is_often(self) -> bool:
        return self.presses > 2

    @cover
    def often(self) -> bool:
        return self.is_often()
""",
    "a constraint": """
    @constraint
    def few(self) -> bool:
        return self.presses < 3
""",
    "a final": """
    @final
    def often(self) -> bool:
        return self.presses == 3
""",
    "a step": """
    @step_invariant
    def up(self) -> bool:
        return old(self).presses < 4
""",
    "a call of possible": """
    @invariant
    def goes_on(self) -> bool:
        return possible(self.press)
""",
    "a temporal property": """
    @temporal
    def ever(self) -> Formula:
        return always(lambda: not self.lit or self.lit)
""",
}


def unread_ghosts(folder: Path, more: str = "", even: str = "not self.lit") -> tuple[str, ...]:
    """Return the unread ghost fields, asserting that both engines agree."""
    path = folder / "lamp.py"
    path.write_text(SPEC.replace("{even}", even) + more, encoding="utf-8")
    program, options = load_program(path, "Lamp"), Options(Limits(states=50))
    result = explore(program, options)
    assert explore_native(program, options, workers=1).unused_ghosts == result.unused_ghosts
    return result.unused_ghosts


@pytest.mark.thorough
def test_an_unread_ghost_that_multiplies_states_is_reported(tmp_path: Path) -> None:
    # `even` is a function of `lit`, so it adds no states.
    assert unread_ghosts(tmp_path) == ("presses",)


@pytest.mark.mostly_thorough
@pytest.mark.parametrize("more", READERS.values(), ids=READERS)
def test_a_ghost_that_a_claim_depends_on_is_not_reported(more: str, tmp_path: Path) -> None:
    assert unread_ghosts(tmp_path, more) == ()


@pytest.mark.thorough
def test_a_ghost_that_a_used_ghost_depends_on_is_not_reported(tmp_path: Path) -> None:
    claim = """
    @cover
    def is_even(self) -> bool:
        return self.even
"""
    assert unread_ghosts(tmp_path, claim, "self.presses % 2 == 0") == ()
