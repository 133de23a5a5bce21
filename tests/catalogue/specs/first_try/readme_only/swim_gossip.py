import logging

from modelcheck import Spec, action, invariant, require

log = logging.getLogger(__name__)

ALIVE, SUSPECT, DEAD = range(3)
MEMBERS = ["a", "b", "c"]
WATCHED = "c"


class Swim(Spec):
    """What everybody believes about one member, as (incarnation, status)."""

    MAX_INCARNATION = 2

    view = {m: (0, ALIVE) for m in MEMBERS}

    @staticmethod
    def newer(mine, theirs):
        return theirs if theirs > mine else mine

    @action(by="m")
    def probe_fails(self, m):
        require(m in MEMBERS and m != WATCHED)
        incarnation, status = self.view[m]
        require(status != DEAD)
        log.debug("%s could not reach %s", m, WATCHED)
        self.view[m] = incarnation, status + 1

    @action(by="src")
    def gossip(self, src, dst):
        require(src in MEMBERS)
        require(dst in MEMBERS)
        require(src != dst)
        merged = self.newer(self.view[dst], self.view[src])
        if dst == WATCHED and merged[1] != ALIVE:
            require(merged[0] < self.MAX_INCARNATION)
            merged = (merged[0] + 1, ALIVE)
        self.view[dst] = merged

    @invariant
    def only_the_member_raises_its_incarnation(self):
        return max(inc for inc, _ in self.view.values()) == self.view[WATCHED][0]

    @invariant
    def believes_in_itself(self):
        return self.view[WATCHED][-1] == ALIVE
