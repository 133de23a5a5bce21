import enum

from modelcheck import Spec, action, invariant, require

CORES = range(3)
VALUES = (0, 1, 2)


class Line(enum.Enum):
    M = "modified"
    E = "exclusive"
    S = "shared"
    I = "invalid"


class Mesi(Spec):
    state: list[Line] = [Line.I for _ in CORES]
    data: list[int | None] = [None for _ in CORES]
    memory: int = 0
    latest: int = 0

    def snoop(self, core: int, *, exclusive: bool) -> None:
        for other, line in enumerate(self.state):
            if other == core:
                continue
            match line, exclusive:
                case Line.I, _:
                    continue
                case Line.M, _:
                    self.memory = self.data[other]
            if exclusive:
                self.state[other], self.data[other] = Line.I, None
            else:
                self.state[other] = Line.S

    @action(by="core")
    def load(self, core: int):
        require(core in CORES and self.state[core] == Line.I)
        self.snoop(core, exclusive=False)
        self.state[core] = Line.S if Line.S in self.state else Line.E
        self.data[core] = self.memory

    @action(by="core")
    def store(self, core: int, value: int):
        require(core in CORES and value in VALUES)
        self.snoop(core, exclusive=True)
        self.state[core] = Line.M
        self.data[core] = self.latest = value

    @action(by="core")
    def evict(self, core: int):
        require(core in CORES and self.state[core] != Line.I)
        if self.state[core] is Line.M:
            self.memory = self.data[core]
        self.state[core], self.data[core] = Line.I, None

    @invariant
    def coherent(self):
        return all(d in (None, self.latest) for d in self.data)

    @invariant
    def single_writer(self):
        valid = [s for s in self.state if s is not Line.I]
        return len(valid) <= 1 or all(s.name == "S" for s in valid)
