from collections import defaultdict

from modelcheck import Spec, action, invariant, require

PARTITIONS = [0, 1]
CONSUMERS = ["c0", "c1"]
LOG_END = 2


def assign(members):
    """Round-robin assignor."""
    ordered = sorted(members)
    if not ordered:
        return {}
    return {p: ordered[i % len(ordered)] for i, p in enumerate(PARTITIONS)}


class ConsumerGroup(Spec):
    members: set[str] = set()
    owner: dict[int, str] = {}
    committed: dict[int, int] = {p: 0 for p in PARTITIONS}
    position: dict[tuple[str, int], int] = {}
    processed: defaultdict[int, set[int]] = defaultdict(set)

    def rebalance(self):
        self.owner = assign(self.members)
        self.position = {
            (c, p): self.position.get((c, p), self.committed[p]) for p, c in self.owner.items()
        }

    @action(by="c")
    def join_or_leave(self, c: str):
        require(c in CONSUMERS)
        self.members ^= {c}
        self.rebalance()

    @action(by="c")
    def poll(self, c: str, p: int):
        require((c, p) in self.position)
        require((offset := self.position[c, p]) < LOG_END)
        self.processed[p].add(offset)
        self.position[c, p] = offset + 1

    @action(by="c")
    def commit(self, c: str):
        require(c in self.members)
        self.committed.update({p: pos for (who, p), pos in self.position.items() if who == c})

    @invariant
    def at_least_once(self):
        return all(set(range(n)) <= self.processed.get(p, set()) for p, n in self.committed.items())
