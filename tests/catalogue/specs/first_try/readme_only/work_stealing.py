from collections import deque
from dataclasses import dataclass, field
from itertools import chain

from modelcheck import Spec, action, final, invariant, require

CHILDREN = {"root": ["a", "b"], "a": ["a1", "a2"], "b": ["b1"]}
ALL_TASKS = {"root", *chain.from_iterable(CHILDREN.values())}


@dataclass
class Worker:
    tasks: deque[str] = field(default_factory=deque)
    current: str | None = None

    @property
    def idle(self) -> bool:
        return self.current is None and not self.tasks

    def __len__(self) -> int:
        return len(self.tasks)


class Pool(Spec):
    workers: list[Worker] = [Worker(deque(["root"])), Worker(), Worker()]
    completed: set[str] = set()

    def worker(self, w: int) -> Worker:
        return self.workers[w]

    @action(by="w")
    def take(self, w: int):
        require(w in range(3))
        me = self.worker(w)
        require(me.current is None and len(me) > 0)
        me.current = me.tasks.pop()

    @action(by="w")
    def steal(self, w: int):
        require(w in range(3) and self.workers[w].idle)
        victim = max(self.workers, key=len)
        require(victim.tasks)
        self.workers[w].current = victim.tasks.popleft()

    @action(by="w")
    def run(self, w: int):
        require(w in range(3))
        me = self.worker(w)
        require(me.current is not None)
        assert me.current not in self.completed, "ran twice"
        me.tasks.extend(CHILDREN.get(me.current, []))
        self.completed.add(me.current)
        me.current = None

    @invariant
    def no_duplicates(self):
        queued = list(chain(*(w.tasks for w in self.workers)))
        return len(queued) == len(set(queued) - self.completed)

    @final
    def all_ran(self):
        return self.completed == ALL_TASKS
