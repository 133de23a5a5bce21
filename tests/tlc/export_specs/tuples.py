"""Messages that are tuples of several lengths, with fair delivery."""

from modelcheck.lang import Spec, action, eventually, invariant, oneof, require, temporal


class Tuples(Spec):
    network: set[tuple[str] | tuple[str, int | str] | tuple[str, int, int]] = set()  # noqa: RUF012
    names: set[str] = {"a", "b"}  # noqa: RUF012
    last: int = 0

    @action
    def send(self) -> None:
        self.network.add(oneof([("tick",), ("get", 1), ("name", "x"), ("put", 1, 2)]))

    @action
    def receive(self, m) -> None:
        require(m in self.network)
        self.network.remove(m)
        match m:
            case ("put", _, value):
                self.last = value
            case ("get", int(key)):
                self.last = key
            case _:
                self.last = len(m) + 2

    @action(fair="weak")
    def forget(self, name: str) -> None:
        require(name in self.names)
        self.names.remove(name)

    @invariant
    def small(self) -> bool:
        return self.last <= 4

    @temporal
    def forgotten(self):
        return eventually(lambda: not self.names)
