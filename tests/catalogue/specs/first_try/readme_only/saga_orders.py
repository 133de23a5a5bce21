from enum import Enum, auto

from modelcheck import Spec, action, final, invariant, oneof, require

STEPS = ("reserve", "charge", "ship")
ORDERS = ["o1", "o2", "o3"]


class Status(Enum):
    RUNNING = auto()
    COMPENSATING = auto()
    COMPLETED = auto()
    ABORTED = auto()

    @property
    def terminal(self) -> bool:
        return self in (Status.COMPLETED, Status.ABORTED)


class Saga(Spec):
    status: dict[str, Status] = dict.fromkeys(ORDERS, Status.RUNNING)
    done: dict[str, list[str]] = {o: [] for o in ORDERS}
    stock: int = 1
    revenue: int = 0

    def _apply(self, step: str, sign: int = 1) -> None:
        if step == "reserve":
            self.stock -= sign
        elif step == "charge":
            self.revenue += 10 * sign

    @action
    def advance(self, order: str) -> None:
        require(order in ORDERS)
        require(self.status[order] is Status.RUNNING)
        steps = self.done[order]
        step = STEPS[len(steps)]
        if oneof([True, False]) or (step == "reserve" and not self.stock):
            self.status[order] = Status.COMPENSATING
            return
        self._apply(step)
        steps.append(step)
        if len(steps) == len(STEPS):
            self.status[order] = Status.COMPLETED

    @action
    def compensate(self, order: str) -> None:
        require(order in ORDERS)
        require(self.status[order] is Status.COMPENSATING)
        if self.done[order]:
            self._apply(self.done[order].pop(), sign=-1)
        else:
            self.status[order] = Status.ABORTED

    @invariant
    def books_balance(self) -> bool:
        return self.revenue == 10 * sum("charge" in d for d in self.done.values())

    @invariant
    def never_oversold(self) -> bool:
        return self.stock >= 0

    @final
    def settled(self) -> bool:
        return all(s.terminal for s in self.status.values())
