from itertools import combinations

from modelcheck import Spec, action, invariant, require

REPLICAS = ["x", "y"]
ITEMS = ["milk", "eggs"]


class Replica:
    def __init__(self, name):
        self.name = name
        self.counter = 0
        self.adds = set()
        self.tombstones = set()

    def add(self, item):
        self.counter += 1
        self.adds.add((item, self.name, self.counter))

    def remove(self, item):
        self.tombstones |= {tag for tag in self.adds if tag[0] == item}

    def value(self):
        return {item for item, *_ in self.adds - self.tombstones}

    def merge(self, other):
        self.adds.update(other.adds)
        self.tombstones.update(other.tombstones)


class ShoppingList(Spec):
    replicas = {name: Replica(name) for name in REPLICAS}

    @action(by="r")
    def add(self, r, item):
        require(r in REPLICAS and item in ITEMS)
        require(self.replicas[r].counter < (2 if r == "x" else 1))
        self.replicas[r].add(item)

    @action(by="r")
    def remove(self, r, item):
        require(r in REPLICAS)
        require(item in self.replicas[r].value())
        self.replicas[r].remove(item)

    @action
    def sync(self, src, dst):
        require(src in REPLICAS and dst in REPLICAS and src != dst)
        self.replicas[dst].merge(self.replicas[src])

    @invariant
    def convergence(self):
        for a, b in combinations(self.replicas.values(), 2):
            if (a.adds, a.tombstones) == (b.adds, b.tombstones) and a.value() != b.value():
                return False
        return True

    @invariant
    def tombstones_were_added(self):
        return all(r.tombstones.issubset(r.adds) for r in self.replicas.values())
