"""A decorator computes the constant `F` from the parameter `N`.

`F` is 1 with N = 4 and N = 5, and 2 with N = 7, where `at_most_one` is violated.
`mc prove --for-all N` must reject the spec (MC343).
"""

from modelcheck import Spec, action, assume, invariant

N = 4


def computed(function):
    return function()


@computed
def F():
    return (N - 1) // 3


class Crashes(Spec):
    crashed: int = 0

    @assume
    def positive(self) -> bool:
        return N >= 4

    @action
    def crash(self) -> None:
        self.crashed = min(self.crashed + 1, F)

    @invariant
    def at_most_one(self) -> bool:
        return self.crashed <= 1
