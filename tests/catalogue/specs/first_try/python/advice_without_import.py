"""Uses `Interval` without importing it."""
from typing import Annotated

from modelcheck.lang import *


class Count(Spec):
    n: Annotated[int, Interval(ge=0, le=3)]

    @init
    def start(self) -> None:
        self.n = 0
