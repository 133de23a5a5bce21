from dataclasses import dataclass, replace
from enum import StrEnum

from modelcheck import Spec, action, invariant, oneof, require


class Mode(StrEnum):
    CLOSED = "closed"
    OPEN = "open"
    HALF_OPEN = "half-open"


@dataclass(frozen=True)
class Config:
    threshold: int = 2
    cooldown: int = 2
    callers: int = 3


CFG = Config()


@dataclass(frozen=True, slots=True)
class Breaker:
    mode: Mode = Mode.CLOSED
    failures: int = 0
    timer: int = 0

    def record(self, success: bool) -> "Breaker":
        if success:
            return Breaker()
        if self.mode == Mode.HALF_OPEN or self.failures + 1 >= CFG.threshold:
            return Breaker(Mode.OPEN, timer=CFG.cooldown)
        return replace(self, failures=self.failures + 1)


class Service(Spec):
    breaker: Breaker = Breaker()
    calls: dict[int, Mode] = {}

    @action(by="caller")
    def call(self, caller: int):
        require(caller in range(CFG.callers) and caller not in self.calls)
        match self.breaker:
            case Breaker(mode=Mode.CLOSED):
                pass
            case Breaker(mode=Mode.OPEN, timer=0):
                self.breaker = replace(self.breaker, mode=Mode.HALF_OPEN)
            case _:
                require(False)
        self.calls[caller] = self.breaker.mode

    @action(by="caller")
    def reply(self, caller: int):
        require(caller in self.calls)
        del self.calls[caller]
        self.breaker = self.breaker.record(success=oneof((True, False)))

    @action
    def tick(self):
        require(self.breaker.timer > 0)
        self.breaker = replace(self.breaker, timer=self.breaker.timer - 1)

    @invariant
    def one_probe_at_a_time(self):
        return list(self.calls.values()).count(Mode.HALF_OPEN) <= 1
