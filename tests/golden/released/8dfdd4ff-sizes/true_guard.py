from typing import Annotated, Final

from annotated_types import Interval

from modelcheck import Spec, action, require

N: Final = 3
Shard = Annotated[int, Interval(ge=0, lt=N)]


class Router(Spec):
    load: dict[int, int] = {s: 0 for s in range(16)}

    @action
    def flip(self, s: Shard) -> None:
        require(s in self.load and self.load[s] < 2)
        self.load[s] = 0
