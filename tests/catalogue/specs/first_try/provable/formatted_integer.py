"""An f-string formats a plain integer."""

from modelcheck import Spec, action, final, invariant, require


class Versions(Spec):
    written: int = 0
    latest: str = "none"

    @action
    def write(self):
        require(self.written < 3)
        self.written += 1
        self.latest = f"v{self.written}"

    @invariant
    def named(self):
        return (self.latest == "none") == (self.written == 0)

    @final
    def done(self):
        return True
