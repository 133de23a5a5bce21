"""A parameter `t: int` takes its values from a set that holds 2.0, which equals 2.

`not_early` is violated by speed_up(), fire(2).
"""

from modelcheck.lang import Spec, action, final, invariant, require


class Timers(Spec):
    pending: set[int] = {4}
    fired_at: int | None = None

    @action
    def speed_up(self) -> None:
        require(self.pending == {4})
        self.pending = {t / 2 for t in self.pending}

    @action
    def fire(self, t: int) -> None:
        require(t in self.pending)
        self.fired_at = t

    @invariant
    def not_early(self) -> bool:
        return self.fired_at is None or self.fired_at >= 4

    @final
    def done(self) -> bool:
        return True


if __name__ == "__main__":
    s = Timers()
    s.speed_up(), s.fire(2)
    print("not_early:", s.not_early())
