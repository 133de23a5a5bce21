"""A loop over a view of a `Counter` sees what its body writes, as a loop over a dict does."""

import json

import pytest

SPEC = """\
from collections import Counter
from modelcheck import *

class S(Spec):
    c: Counter[int] = Counter()
    x: int = 0

    @action
    def put(self, k: int):
        require(k in range(2) and self.x == 0)
        self.c[k] = 1

    @action
    def add_up(self):
        require(self.x == 0 and len(self.c) == 2)
        for {}:
            self.x += v
            {}

    @action
    def idle(self):
        pass

    @invariant
    def small(self):
        return self.x < 3
"""


@pytest.mark.parametrize(
    ("loop", "write", "verdict", "is_compiled"),
    [
        ("k, v in self.c.items()", "self.c[1 - k] = 2", "violated", False),
        ("v in self.c.values()", "self.c[0] = self.c[1] = 2", "violated", False),
        ("v in self.c.keys()", "self.c[7] = 1", "violated", False),  # a `RuntimeError`
        ("k, v in self.c.items()", "self.c[k] = 2", "holds", True),
        ("k, v in list(self.c.items())", "self.c[1 - k] = 2", "holds", True),
        ("v in {k: self.c[k] for k in self.c}.values()", "self.c[0] = 2", "holds", True),
    ],
)
def test_only_a_copy_of_a_view_misses_the_writes(loop, write, verdict, is_compiled, mc, tmp_path):
    path = tmp_path / "s.py"
    path.write_text(SPEC.format(loop, write), encoding="utf-8")
    report = json.loads(mc(f"check {path} --json --cross-check off").out)
    assert (report["verdict"], "not_compiled" not in report) == (verdict, is_compiled)
