"""The compiler lowers `startswith` to the comparison of a slice."""

from modelcheck import Spec, action, invariant, require

DATA = "ab"


class Prefix(Spec):
    got: str = ""

    @action
    def receive(self, i: int) -> None:
        require(i in range(2) and len(self.got) < 2)
        self.got += DATA[i]

    @invariant
    def is_prefix(self) -> bool:
        return DATA.startswith(self.got)
