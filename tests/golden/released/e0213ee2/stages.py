"""Temporal claims whose verdicts depend on the first levels of the search."""

from modelcheck import Formula, Spec, action, always, eventually, final, implies, require, temporal


class Pipeline(Spec):
    stage: dict[int, int] = {0: 0, 1: 0}
    is_jammed: bool = False

    @action(fair="weak")
    def promote(self, job: int) -> None:
        require(job in range(2) and self.stage[job] < 3 and not self.is_jammed)
        self.stage[job] += 1

    @final
    def is_over(self) -> bool:
        return self.is_jammed or sum(self.stage.values()) == 6

    @temporal
    def ends_unless_jammed(self) -> Formula:
        return implies(always(lambda: not self.is_jammed), always(eventually(lambda: self.is_over())))

    @temporal
    def finishes(self) -> Formula:
        return eventually(lambda: sum(self.stage.values()) == 6)


class Jams(Pipeline):
    @action
    def jam(self) -> None:
        require(sum(self.stage.values()) == 0)
        self.is_jammed = True


class Loops(Pipeline):
    @action
    def restart(self) -> None:
        require(sum(self.stage.values()) == 1)
        self.stage = {0: 0, 1: 0}
