"""A module outside the spec's folder tells two equal frozen timers apart with `is`.

`fires_once` is violated by fire(), fire().
"""

import pathlib
import sys

sys.path.insert(0, str(pathlib.Path(__file__).resolve().parent.parent / "src"))

from timers import Wheel

from modelcheck.lang import Spec, action, final, init, invariant, require


class Retry(Spec):
    @init
    def start(self) -> None:
        self.wheel = Wheel()
        self.wheel.add(5)
        self.wheel.add(5)
        self.fired = 0

    @action
    def fire(self) -> None:
        require(len(self.wheel.timers) > 0)
        self.wheel.fire_first()
        self.fired += 1

    @invariant
    def fires_once(self) -> bool:
        return self.fired <= 1

    @final
    def done(self) -> bool:
        return True


if __name__ == "__main__":
    s = Retry()
    s.start(), s.fire(), s.fire()
    print("fires_once:", s.fires_once())
