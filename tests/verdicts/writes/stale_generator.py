"""The generator sees the new `high` and skips 2, so `both_accepted` fails in round 3."""

from modelcheck import Spec, action, final, invariant, require

ROUNDS = 4


class S(Spec):
    round: int = 0
    high: int = 0
    accepted: int = 0

    def accept(self, seq: int) -> int:
        self.accepted += 1
        return seq

    @action
    def receive(self):
        require(self.round < ROUNDS)
        self.round += 1
        self.high = self.accepted = 0
        batch = [3, 2] if self.round == 3 else [2, 3]
        for seq in (s for s in batch if s > self.high):
            self.high = self.accept(seq)

    @final
    def finished(self):
        return self.round >= ROUNDS

    @invariant
    def both_accepted(self):
        return self.round == 0 or self.accepted == 2
