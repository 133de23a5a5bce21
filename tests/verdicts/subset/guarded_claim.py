"""Both claims are untested, because no process is ever "req"."""

from modelcheck import Formula, Spec, action, invariant, leads_to, require, temporal


class Memory(Spec):
    ctl: dict[int, str] = {p: "rdy" for p in range(2)}

    @action
    def request(self, p: int) -> None:
        require(p in range(2) and self.ctl[p] == "rdy")
        self.ctl[p] = "busy"

    @action
    def respond(self, p: int) -> None:
        require(p in range(2) and self.ctl[p] == "busy")
        self.ctl[p] = "rdy"

    @invariant
    def other_is_ready(self, p: int) -> bool:
        require(p in range(2) and self.ctl[p] == "req")
        return self.ctl[1 - p] == "rdy"

    @temporal
    def answered(self) -> Formula:
        return leads_to(lambda: self.ctl[0] == "req", lambda: self.ctl[0] == "rdy")
