"""A helper gives the domain of a parameter."""

from modelcheck import Spec, action, final, invariant, require

PORTS = ["http", "ssh"]


class Ports(Spec):
    used: set[str] = set()

    def free(self) -> set[str]:
        return set(PORTS) - self.used

    @action
    def bind(self, port: str):
        require(port in self.free())
        self.used.add(port)

    @invariant
    def few(self):
        return len(self.used) <= 2

    @final
    def done(self):
        return True
