from typing import Annotated

from annotated_types import Interval

from modelcheck import Spec, action, assume

SLOTS = 16


class Batcher(Spec):
    def __init__(self) -> None:
        self.used: Annotated[int, Interval(ge=0, le=SLOTS)] = 0

    @assume
    def large_enough(self) -> bool:
        return SLOTS >= 12

    @action
    def add(self) -> None:
        self.used = 0 if self.used >= 16 else self.used + 1  # the bug: 16 should be SLOTS
