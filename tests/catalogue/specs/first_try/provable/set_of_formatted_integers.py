"""A set holds strings that are formatted from a plain integer."""

from modelcheck import Spec, action, final, invariant, require


class Pods(Spec):
    created: int = 0
    pods: set[str] = set()

    @action
    def create(self):
        require(self.created < 3)
        self.pods.add(f"web-{self.created}")
        self.created += 1

    @invariant
    def unique(self):
        return len(self.pods) <= self.created

    @final
    def full(self):
        return self.created == 3
