"""Mutual exclusion, whose proof needs lemmas about labels that are not identifiers."""

from modelcheck import Spec, Steps, invariant, process, require


class Mutex(Spec):
    is_held: bool = False

    @process(range(2))
    def worker(self, w: int) -> Steps:
        yield "take lock"
        require(not self.is_held)
        self.is_held = True
        try:
            if w:
                return
            yield 'say "é|<"\n*) \\'
        finally:
            yield "clean {up}"
            self.is_held = False

    @invariant
    def exclusion(self) -> bool:
        return not (self.worker[0].at("clean {up}") and self.worker[1].at("clean {up}"))
