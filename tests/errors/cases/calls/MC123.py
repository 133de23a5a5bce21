from modelcheck.lang import Ordered, Spec, action, invariant


class Job(Ordered, size=50): ...


def nest(value, n):
    return nest((value, n), n - 1) if n else 0


def forever(n):
    return forever(n)  # error: MC123


def sums(n):
    for k in range(n):
        yield sum(sums(k))  # error: MC123


def chains(n: int) -> bool:
    return n == 0 or any(chains(n - 1) for _ in Job)


class Worker(Spec):
    count: int = 0

    @action
    def work(self) -> None:
        self.count = nest(0, 3)  # error: MC123
        self.count = forever(3)
        self.count = sum(sums(3))

    @invariant
    def wide(self) -> bool:
        return chains(self.count)  # error: MC123
