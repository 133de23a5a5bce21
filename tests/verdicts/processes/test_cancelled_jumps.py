"""An `__exit__` that raises cancels the `return`, `break` or `continue` in its `with`."""

from __future__ import annotations

import pytest
from support.process_forms import outcome

pytestmark = pytest.mark.thorough

FAILS = "@contextmanager;def fails():; yield; raise KeyError"
SWALLOWED = [
    "with suppress(KeyError), fails():; JUMP",
    "for _ in self.items:; try:;  with fails():;   return; except KeyError:;  pass",
    "for _ in self.items:; with suppress(KeyError):;  with fails():;   return",
    "with fails() if self.n else suppress(KeyError):; with fails():;  JUMP",
    "try:; with fails():;  JUMP;except KeyError:; pass",
]
FORMS = sorted(
    {x.replace("JUMP", jump) for x in SWALLOWED for jump in ("return", "break", "continue")}
)


@pytest.mark.parametrize("form", FORMS)
def test_the_code_after_a_cancelled_jump_runs(tmp_path, form):
    body = f"for _ in range(1):; yield 'a'; {form.replace(';', '; ')}; self.n = 1"
    assert outcome(tmp_path, body, "items: list[int] = [1]", FAILS) == "ok"


@pytest.mark.parametrize(("manager", "answer"), [("fails()", "ok"), ("nullcontext()", "")])
def test_a_result_is_assigned_only_if_the_exit_succeeds(tmp_path, manager, answer):
    body = "x = 1;try:; x = yield from self.get();except KeyError:; pass;yield 'b';self.n = x"
    helper = f"def get(self):; yield 'a'; with {manager}:;  return 2"
    assert outcome(tmp_path, body, helper, f"from contextlib import nullcontext;{FAILS}") == answer
