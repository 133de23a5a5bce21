"""A ghost field decides an early `return`, in a spec outside the compiled subset.

The spec is rejected (MC192), as it is without the unrelated field `ratio`.  The invariant holds only
because the ghost field stops the action.
"""

from modelcheck.lang import Ghost, Spec, action, invariant


class Counter(Spec):
    ratio: float = 0.5
    count: int = 0
    calls: Ghost[int] = 0

    @action
    def step(self):
        if self.calls >= 1:
            return
        self.calls += 1
        self.count += 1

    @invariant
    def small(self):
        return self.count < 2
