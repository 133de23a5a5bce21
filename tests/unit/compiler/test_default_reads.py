"""The rewrite of `defaultdict` reads memoises helpers, with the insertions that they make."""

from __future__ import annotations

from pathlib import Path
from typing import Final
from unittest.mock import patch

import pytest
from support.engines import explore_native, load_program

from modelcheck.compiler.rewrites import default_reads
from modelcheck.engines.options import Options, OptLevel
from modelcheck.source.diagnostic import SpecError

DEPTH: Final = 10
SPEC: Final = """\
from collections import defaultdict

from modelcheck import Spec, action, invariant

class Chain(Spec):
    hits: defaultdict[int, int] = defaultdict(int)
    n: int = 0

    @action
    def first(self): self.n = self.level0(0)
    @action
    def second(self): self.n = self.level0(1)
"""
HELPERS: Final = (
    "".join(f"    def level{n}(self, k: int): return self.level{n + 1}(k)\n" for n in range(DEPTH))
    + f"    def level{DEPTH}(self, k: int): return self.hits[k]\n"
)


@pytest.mark.thorough
def test_the_work_is_linear_in_the_depth_of_calls(tmp_path: Path) -> None:
    (path := tmp_path / "spec.py").write_text(SPEC + HELPERS)
    with patch.object(default_reads, "_operands", wraps=default_reads._operands) as visit:  # noqa: SLF001  # called once per statement
        program = load_program(path, "Chain")
    assert DEPTH < visit.call_count < 10 * DEPTH
    result = explore_native(program, Options(), 1, (OptLevel.NONE,))
    assert result.statistics.distinct == 4  # the subsets of the keys 0 and 1


def test_a_claim_may_not_observe_the_insertion_of_a_helper_that_steps_use(tmp_path: Path) -> None:
    claim = "    @invariant\n    def claim(self): return self.level0(2) < len(self.hits)\n"
    (path := tmp_path / "spec.py").write_text(SPEC + HELPERS + claim)
    with pytest.raises(SpecError, match="a claim also reads its keys"):
        load_program(path, "Chain")
