"""The types that callers of `check`, `load` and `drive` see."""

from __future__ import annotations

from typing import Literal, assert_type

from modelcheck import CheckError, CheckResult, Spec, State, check, load
from modelcheck.testing import Drives, drive, hypothesis, refuses


class Empty(Spec):
    """A spec."""


result = check(Empty, parameters={"N": 3}, claims=["safe"])
assert_type(result, CheckResult)
assert_type(result.verdict, Literal["holds", "holds within", "violated", "inconclusive"])
assert_type(result.figures.distinct, int)
run = result.claims["safe"].run
run.depth  # error: mypy union-attr, pyright reportOptionalMemberAccess
if run is not None:
    assert_type(run.steps[0].action, str | None)
check(3)  # error: mypy arg-type, pyright reportArgumentType
check("a.py", engine="fast")  # error: mypy arg-type, pyright reportArgumentType
try:
    check("a.py")
except CheckError as error:
    assert_type(error.line, int | None)

state = load(Empty).initial_state
assert_type(state.take(state.enabled_steps[0]).undo(), State)
assert_type(state.enabled_steps[0].process, str | None)
state.take(3)  # error: mypy arg-type, pyright reportArgumentType


class Driver(Drives[Empty]):
    """A driver."""

    def start(self) -> None:
        self.count = 0

    @refuses(ValueError)
    def add(self, amount: int) -> None:
        self.count += amount

    async def state(self) -> dict[str, int]:
        return {"count": self.count}

    async def stop(self) -> None:
        self.add("1")  # error: mypy arg-type, pyright reportArgumentType


test_driver = drive(Driver, runs=hypothesis(steps=5))
drive(Empty)  # error: mypy arg-type, pyright reportArgumentType
