"""`Map([... for ... in d.items()])` keeps the last of the pairs with equal keys.

`owner_is_2` is violated: the last pair is (7, 1), so the owner is 1.
"""

from modelcheck.lang import Map, Spec, action, init, invariant


class Index(Spec):
    holds: dict[int, int]
    owner: int

    @init
    def start(self) -> None:
        self.holds = {2: 7, 1: 7}
        self.owner = 2

    @action
    def rebuild(self) -> None:
        self.owner = Map([(lock, node) for node, lock in self.holds.items()])[7]

    @invariant
    def owner_is_2(self) -> bool:
        return self.owner == 2


if __name__ == "__main__":
    s = Index()
    s.start(), s.rebuild()
    print("owner_is_2:", s.owner_is_2())
