"""A saved `Counter` keeps its zero counts.

There is a deadlock, because `Counter(a=0, b=0)` is true.
"""

from collections import Counter

from modelcheck import Spec, Steps, process, require


class Acks(Spec):
    @process
    def collect(self) -> Steps:
        missing = Counter("ab")
        for node in ("a", "b"):
            yield "ack"
            missing[node] -= 1
        yield "commit"
        require(not missing)
