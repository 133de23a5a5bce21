"""The termination check of `while` loops follows calls into base classes."""

from __future__ import annotations

from pathlib import Path

import pytest
from support.engines import load_program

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


def test_a_loop_whose_counter_a_base_method_resets_is_rejected(tmp_path: Path) -> None:
    path = tmp_path / "counting.py"
    path.write_text(SPEC, encoding="utf-8")
    with pytest.raises(SpecError, match="nothing shows that this `while` ends"):
        load_program(path, "Forgetful")
