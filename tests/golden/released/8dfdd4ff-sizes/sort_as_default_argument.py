from modelcheck import Component, Elements, Spec, Symmetric, action, invariant


class Node(Symmetric, size=3): ...


class Budget(Component):
    down: int

    def __init__(self, most: int) -> None:
        self.most = most
        self.down = 0

    @action
    def drain(self, n: Node) -> None:
        if self.down < self.most:
            self.down += 1


class Rollout(Component):
    budget: Budget

    def __init__(self, nodes: Elements[Node] = Node) -> None:
        self.nodes = nodes
        self.budget = Budget(1 + len(nodes) // 20)


class Cluster(Spec):
    rollout: Rollout = Rollout()

    @invariant
    def at_most_one_down(self) -> bool:
        return self.rollout.budget.down <= 1
