"""A string is built from a field that is briefly out of bounds.

Bounds are checked only at the end of a step, so `tick` sets `label` to "t4" and ends within them.
`mc prove` and `mc bmc` must report that `never_late` is violated after 1 step.
"""

from typing import Annotated

from annotated_types import Interval

from modelcheck import Spec, action, invariant


class Clock(Spec):
    now: Annotated[int, Interval(ge=0, le=3)] = 3
    label: str = "t3"

    @action
    def tick(self) -> None:
        self.now += 1
        self.label = f"t{self.now}"
        self.now %= 4

    @invariant
    def never_late(self) -> bool:
        return self.label != "t4"
