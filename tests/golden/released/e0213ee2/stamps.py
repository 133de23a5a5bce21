"""Guards whose collections have wider bounds than their parameters."""

from typing import Annotated

from annotated_types import Interval

from modelcheck import Monotonic, Spec, Symmetric, action, final, invariant, require

N = 2
Stamp = Annotated[int, Interval(ge=0, le=1)]
Wide = Annotated[int, Interval(ge=0, le=3)]


class Node(Symmetric, size=2): ...


class Time(Monotonic): ...


class Stamps(Spec):
    net: set[tuple[Node, Wide]] = set()
    last: Wide = 0

    @action
    def send(self, n: Node, t: Stamp):
        self.net.add((n, t))

    @action
    def receive(self, m: tuple[Node, Stamp]):
        require(m in self.net)
        self.net.remove(m)
        self.last = m[1]

    @invariant
    def small(self):
        return self.last <= 1 and all(m[1] <= 1 for m in self.net)

    @final
    def anywhere(self):
        return True


class Late(Stamps):
    """The release never received the late message, and so found that `small` holds."""

    @action
    def send_late(self, n: Node):
        self.net.add((n, 3))

    @invariant
    def small(self):
        return self.last <= 1


class Timed(Stamps):
    now: Time = Time(0)

    @action
    def tick(self):
        self.now += 1


class Counted(Stamps):
    count: int = 0

    @action
    def step(self):
        require(self.count < N)
        self.count += 1

    @invariant
    def bounded(self):
        return self.count == 0 or self.count <= N
