"""A thrown class that `yield from` treats specially is rejected where that matters."""

from __future__ import annotations

import pytest
from support.process_forms import outcome

pytestmark = pytest.mark.thorough


@pytest.mark.parametrize(
    ("cls", "clause", "answer"),
    [
        ("GeneratorExit", "except BaseException: return", "MC383"),
        ("GeneratorExit", "finally: yield 'b'", "MC383"),
        ("GeneratorExit", "finally: self.n = 2", "ok"),
        ("GeneratorExit", "except Exception: return", "ok"),
        ("StopIteration", "finally: self.n = 2", "MC383"),
        ("Cancelled", "finally: yield 'b'", "ok"),
    ],
)
def test_a_class_passes_through_a_helper_or_is_rejected(tmp_path, cls, clause, answer):
    body = f"try:; yield from self.wait();except {cls}:; self.n = 1"
    members = (
        f"def wait(self):; try: yield 'a'; {clause}"
        f";@action;def hit(self):; require(self.p.at('a')); self.p.throw({cls})"
    )
    assert outcome(tmp_path, body, members, "from modelcheck import Cancelled") == answer
