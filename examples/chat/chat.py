"""A question and its answer, broadcast to a group."""

from modelcheck import Spec, Symmetric, action, final, init, invariant, require
from modelcheck.components.broadcast import Broadcast, CrashStopFaults, FifoBroadcast


class User(Symmetric, size=3): ...


class Chat(Spec):
    posted: set[str] = set()
    seen: dict[User, set[str]] = {u: set() for u in User}
    group: Broadcast[User, str]
    faults: CrashStopFaults[User]

    @init
    def start(self) -> None:
        self.group = FifoBroadcast(User, deliver=self.show)
        self.faults = CrashStopFaults(User, 1, stop=self.group.crash)

    @action
    def ask(self, u: User) -> None:
        require("question" not in self.posted)
        self.posted.add("question")
        self.group.broadcast(u, "question")

    def show(self, u: User, sender: User, text: str) -> None:
        self.seen[u].add(text)
        if u != sender and "answer" not in self.posted:
            self.posted.add("answer")
            self.group.broadcast(u, "answer")

    @invariant
    def question_first(self, u: User) -> bool:
        return "answer" not in self.seen[u] or "question" in self.seen[u]

    @final
    def quiet(self) -> bool:
        return self.group.is_quiet()
