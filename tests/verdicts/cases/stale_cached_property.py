"""The `cached_property` of a frozen dataclass with a mutable field becomes stale.

`routes_to_member` is violated: route(), leave(), route() routes to the node that has left.
"""

from dataclasses import dataclass
from functools import cached_property

from modelcheck.lang import Spec, action, init, invariant


@dataclass(frozen=True)
class Ring:
    nodes: set[int]

    @cached_property
    def owner(self) -> int:
        return min(self.nodes)


class Router(Spec):
    @init
    def start(self) -> None:
        self.ring = Ring({1, 2})
        self.lost = False

    @action
    def leave(self) -> None:
        self.ring.nodes.discard(1)

    @action
    def route(self) -> None:
        self.lost = self.ring.owner not in self.ring.nodes

    @invariant
    def routes_to_member(self) -> bool:
        return not self.lost


if __name__ == "__main__":
    s = Router()
    s.start(), s.route(), s.leave(), s.route()
    print("routes_to_member:", s.routes_to_member())
