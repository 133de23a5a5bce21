"""A frame has a loop counter and two locals of one name."""

from modelcheck import Spec, Steps, invariant, oneof, process


class Reader(Spec):
    db: dict[str, int] = {"k": 1}
    last: tuple[str, int] | None = None

    def get(self, key: str) -> Steps[int]:
        yield "cache_get"
        yield "db_read"
        return self.db[key]

    @process
    def reader(self) -> Steps:
        for _ in range(2):
            yield "pick"
            key = oneof(["k"])
            value = yield from self.get(key)
            self.last = (key, value)

    @invariant
    def nothing_read(self) -> bool:
        return self.last is None
