"""`functools.cache` is on a method of a mutable object in the state, and becomes stale.

In CPython, commit(), grow(), commit() commits with 2 of 5.  The cache is not part of the state, so
the spec is rejected (MC407).
"""

import functools

from modelcheck.lang import Spec, action, init, invariant


class Cluster:
    def __init__(self):
        self.members = {1, 2, 3}

    @functools.cache
    def quorum(self):
        return len(self.members) // 2 + 1


class Membership(Spec):
    @init
    def start(self) -> None:
        self.cluster = Cluster()
        self.had_majority = True

    @action
    def grow(self) -> None:
        self.cluster.members |= {4, 5}

    @action
    def commit(self) -> None:
        self.had_majority = 2 * self.cluster.quorum() > len(self.cluster.members)

    @invariant
    def majority(self) -> bool:
        return self.had_majority


if __name__ == "__main__":
    s = Membership()
    s.start(), s.commit(), s.grow(), s.commit()
    print("majority:", s.majority())
