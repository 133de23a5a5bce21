"""A string is built from a count whose bounds depend on `N`.

It is "s0" with N = 3 and N = 4. With N = 5, five steps give "s1".
`mc prove --for-all N` must report that `one_shard` is violated.
"""

from typing import Annotated

from annotated_types import Interval

from modelcheck import Spec, action, assume, invariant

N = 3


class Shards(Spec):
    keys: Annotated[int, Interval(ge=0, le=N)] = 0
    shard: str = "s0"

    @assume
    def positive(self) -> bool:
        return N >= 1

    @action
    def add(self) -> None:
        self.keys = min(self.keys + 1, N)
        self.shard = f"s{self.keys // 5}"

    @invariant
    def one_shard(self) -> bool:
        return self.shard == "s0"
