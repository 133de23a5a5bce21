"""A `str` field flows into a field of type `Literal["open", "closed"]`.

With five processes, `mode` becomes "full", which is an evaluation error.
`mc prove --for-all Process` must not prove `evaluation`.
"""

from typing import Literal

from modelcheck import Spec, Symmetric, action


class Process(Symmetric, size=3): ...


class Room(Spec):
    joined: set[Process] = set()
    status: str = "open"
    mode: Literal["open", "closed"] = "open"

    @action
    def join(self, p: Process) -> None:
        self.joined.add(p)
        if len(self.joined) >= 5:
            self.status = "full"

    @action
    def publish(self) -> None:
        self.mode = self.status
