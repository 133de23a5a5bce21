"""An optional value is stored where the type has no `None`."""

from modelcheck import Spec, action, final, invariant, require


class Acks(Spec):
    link: list[tuple] = []
    acked: dict[str, list[tuple[int, int]]] = {"a": []}
    best: int = 0

    @action
    def send(self):
        require(not self.link and not self.acked["a"])
        self.link.append(("ping", None))
        self.link.append(("ack", (1, 2)))

    @action
    def receive(self):
        require(self.link)
        kind, number = self.link.pop(0)
        if kind == "ack":
            self.acked["a"].append(number)
            self.best = max(self.acked["a"])[0]

    @invariant
    def small(self):
        return len(self.acked["a"]) <= 1

    @final
    def done(self):
        return True
