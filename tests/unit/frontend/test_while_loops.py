"""`while` across classes: what a method of the parent does to the number that is compared."""

from __future__ import annotations

from pathlib import Path

import pytest
from support.engines import program_of

from modelcheck.source.diagnostic import SpecError

SPEC = '''
"""Something is counted."""

from typing import Annotated

from annotated_types import Interval
from modelcheck.lang import Spec, action, init


class Counting(Spec):
    count: Annotated[int, Interval(ge=0, le=3)]

    @init
    def start(self) -> None:
        self.count = 0

    @action
    def begin_again(self) -> None:
        self.forget()

    def forget(self) -> None:
        self.count = 0


class Forgetful(Counting):
    @action
    def work(self) -> None:
        while self.count < 3:
            self.count += 1
            super().forget()
'''


def test_a_method_of_the_parent_may_undo_what_a_round_does(tmp_path: Path) -> None:
    path = tmp_path / "counting.py"
    path.write_text(SPEC, encoding="utf-8")
    with pytest.raises(SpecError, match="nothing shows that this `while` ends"):
        program_of(path, "Forgetful")
