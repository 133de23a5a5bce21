"""An infinite spec, whose last violation lies beyond the states that the tier has searched."""

from modelcheck import Spec, action, invariant, require


class Growing(Spec):
    loads: dict[int, int] = {}
    peak: int = 0

    @action
    def assign(self, worker: int) -> None:
        require(worker in range(4))
        self.loads[worker] = self.loads.get(worker, 0) + 1
        self.peak = self.loads[max(self.loads, key=lambda each: self.loads[each])]

    @invariant
    def is_light(self) -> bool:
        return self.peak < 2

    @invariant
    def is_bearable(self) -> bool:
        return self.peak < 12

    @invariant
    def is_safe(self) -> bool:
        return self.peak < 14
