"""`replace` on an optional and of every field, `fail` as a value, and tuples of any length."""

from dataclasses import dataclass, replace

from modelcheck import Spec, action, fail, invariant, require


@dataclass(frozen=True)
class Msg:
    bal: int
    val: str | None


@dataclass(frozen=True)
class Flag:
    on: bool


class Gaps(Spec):
    best: Msg | None = None
    flag: Flag = Flag(False)
    log: tuple[int, ...] = ()
    n: int = 0

    @action
    def vote(self):
        require(self.best is None)
        self.best = Msg(1, "a")
        self.log += (1,)

    @action
    def reset_ballot(self):
        require(self.n == 1)
        self.best = replace(self.best, bal=0)

    @action
    def turn_on(self):
        self.flag = replace(self.flag, on=True)

    @action
    def count(self):
        require(self.log)
        self.n = 1 if self.n <= 1 else fail("no case applies")

    @invariant
    def log_is_short(self):
        return self.log not in {(1, 2), (3, 4)}
