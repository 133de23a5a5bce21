"""A lock whose lemmas come from `mc prove --find`."""

from modelcheck import Spec, Symmetric, action, invariant, require


class Client(Symmetric, size=2): ...


class Lock(Spec):
    is_free: bool = True
    holding: set[Client] = set()

    @action
    def acquire(self, c: Client) -> None:
        require(self.is_free)
        self.is_free = False
        self.holding.add(c)

    @action
    def release(self, c: Client) -> None:
        require(c in self.holding)
        self.is_free = True
        self.holding.remove(c)

    @invariant
    def exclusive(self) -> bool:
        return len(self.holding) <= 1

    @invariant(lemma=True)
    def never_is_free_and_holding(self, c: Client) -> bool:
        """It never happens that is_free is true and c is in holding.

        If this were not so, `acquire` could break `exclusive`.
        """
        return not (self.is_free and c in self.holding)
