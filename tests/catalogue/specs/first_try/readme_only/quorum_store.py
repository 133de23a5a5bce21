import itertools

import modelcheck as mc

NODES = ["n1", "n2", "n3"]
W, R = 2, 2
VALUES = ["red", "blue"]


class QuorumStore(mc.Spec):
    store = {n: (0, None) for n in NODES}
    version = 0
    in_flight = set()
    acked = {}
    committed = 0

    @mc.action
    def put(self, value):
        mc.require(value in VALUES)
        mc.require(self.version < 2)
        self.version += 1
        self.acked[self.version] = set()
        self.in_flight.update((n, self.version, value) for n in NODES)

    @mc.action
    def apply(self, msg):
        mc.require(msg in self.in_flight)
        self.in_flight.remove(msg)
        node, version, value = msg
        if version > self.store[node][0]:
            self.store[node] = (version, value)
        self.acked[version].add(node)
        if len(self.acked[version]) >= W:
            self.committed = max(self.committed, version)

    def read(self, quorum):
        return max((self.store[n] for n in quorum), key=lambda pair: pair[0])

    @mc.invariant
    def reads_see_committed(self):
        return all(self.read(q)[0] >= self.committed for q in itertools.combinations(NODES, R))

    @mc.final
    def idle(self):
        return len(self.in_flight) == 0
