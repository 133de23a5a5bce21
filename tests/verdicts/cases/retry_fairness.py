"""A retry and a strongly fair spin loop may never end; a thread that blocks does."""

from modelcheck import Formula, Spec, Steps, eventually, oneof, process, require, temporal


class Fairness(Spec):
    is_locked: bool = False

    @process(fair="weak")
    def client(self) -> Steps:
        while True:
            yield "send"
            if oneof(("ok", "busy")) == "ok":
                return

    @process(fair="weak")
    def owner(self) -> Steps:
        while True:
            yield "toggle"
            self.is_locked = not self.is_locked

    @process(fair="strong")
    def spinner(self) -> Steps:
        while True:
            yield "test"
            if not self.is_locked:
                return

    @process(fair="strong")
    def sleeper(self) -> Steps:
        yield "wait"
        require(not self.is_locked)

    @temporal
    def client_ends(self) -> Formula:
        return eventually(lambda: self.client.at("done"))

    @temporal
    def spinner_ends(self) -> Formula:
        return eventually(lambda: self.spinner.at("done"))

    @temporal
    def sleeper_ends(self) -> Formula:
        return eventually(lambda: self.sleeper.at("done"))
