"""A guard tests membership in an object whose `__contains__` disagrees with its `__iter__`.

In CPython, receive(2) violates `in_order`.  The values of `n` cannot be listed, so the spec is
rejected (MC161).
"""

from modelcheck.lang import Spec, action, final, init, invariant, require


class Window:
    """`in` tests whether a sequence number is acceptable; iteration gives the buffered ones."""

    def __init__(self):
        self.base = 0
        self.buffered = set()

    def __contains__(self, n):
        return self.base <= n < self.base + 3

    def __iter__(self):
        return iter(sorted(self.buffered))


class Receiver(Spec):
    @init
    def start(self) -> None:
        self.window = Window()

    @action
    def receive(self, n: int) -> None:
        require(n in self.window)
        self.window.buffered.add(n)

    @invariant
    def in_order(self) -> bool:
        return list(self.window) == list(range(len(self.window.buffered)))

    @final
    def done(self) -> bool:
        return True


if __name__ == "__main__":
    s = Receiver()
    s.start(), s.receive(2)
    print("in_order:", s.in_order())
