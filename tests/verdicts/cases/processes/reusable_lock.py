"""Two processes take the user's own locks in opposite orders."""

from modelcheck import Component, Spec, Steps, process, require


class Lock(Component):
    is_held: bool

    def __init__(self) -> None:
        self.is_held = False

    def acquire(self) -> Steps:
        yield "acquire"
        require(not self.is_held)
        self.is_held = True

    def release(self) -> None:
        self.is_held = False


class TwoLocks(Spec):
    a: Lock = Lock()
    b: Lock = Lock()

    @process
    def left(self) -> Steps:
        yield from self.a.acquire()
        yield from self.b.acquire()
        self.b.release()
        self.a.release()

    @process
    def right(self) -> Steps:
        yield from self.b.acquire()
        yield from self.a.acquire()
        self.a.release()
        self.b.release()
