"""The lease is `None` in the second iteration, so `both_written` fails in round 3."""

from modelcheck import Spec, action, final, invariant, require

ROUNDS = 4


class S(Spec):
    round: int = 0
    lease: int | None = None
    writes: int = 0

    @action
    def flush(self):
        def release():
            self.lease = None

        require(self.round < ROUNDS)
        self.round += 1
        self.lease = self.round
        self.writes = 0
        if self.lease is not None:
            for _ in range(2):
                if self.lease is not None:
                    self.writes += 1
                if self.round == 3:
                    release()

    @final
    def finished(self):
        return self.round >= ROUNDS

    @invariant
    def both_written(self):
        return self.round == 0 or self.writes == 2
