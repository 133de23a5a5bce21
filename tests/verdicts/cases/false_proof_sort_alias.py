"""A class constant counts a sort through another name.

`F` is 1 with four or five processes, and 2 with seven, where `at_most_one_crash` is violated.
`mc prove --for-all Process` must reject the spec (MC343).
"""

from typing import ClassVar

from modelcheck import Spec, Symmetric, action, final, invariant, require


class Process(Symmetric, size=4): ...


class Crashes(Spec):
    GROUP: ClassVar = Process
    F: ClassVar = (len(GROUP) - 1) // 3
    crashed: set[Process] = set()

    @action
    def crash(self, p: Process) -> None:
        require(len(self.crashed) < self.F)
        self.crashed.add(p)

    @invariant
    def at_most_one_crash(self) -> bool:
        return len(self.crashed) <= 1

    @final
    def done(self) -> bool:
        return True
