"""The cross-check reads the remaining items of a `for` without consuming its iterator."""

from __future__ import annotations

from pathlib import Path

import pytest

from modelcheck.cli.main import run

SPEC = """\
from modelcheck import Spec, Steps, process

class Sum(Spec):
    n: int = 2

    @process
    def add(self) -> Steps:
        for a, b in {items}:
            yield "add"
            self.n += a + b
"""


@pytest.mark.thorough
@pytest.mark.parametrize(
    "items",
    [
        "enumerate([self.n, 1, 5], 1)",
        "zip(range(self.n), reversed([3, 4]))",
        "enumerate({self.n: 1, 7: 2}.values())",
    ],
)
def test_a_loop_over_an_iterator_agrees_with_cpython(
    tmp_path: Path, capsys: pytest.CaptureFixture[str], items: str
) -> None:
    (path := tmp_path / "loop.py").write_text(SPEC.format(items=items))
    assert run(["check", str(path), "--engine=python", "--cross-check=all"]) == 0
    assert "CPython: all" in capsys.readouterr().out
