"""The Kubernetes ReplicaSet controller: two informers, a work queue and expectations.

Bug (kubernetes/kubernetes#69376): expectations are keyed by name and cleared only by a sync that
finds no ReplicaSet. One that is quickly recreated inherits them and gets no pods.
Fix (kubernetes/kubernetes#82572): clear them in the informer's delete handler.
A sync is atomic here, and expectations do not expire.
"""

import enum
from dataclasses import dataclass, field
from typing import Generic, Optional, TypeVar

from modelcheck import Spec, action, final, invariant, leads_to, require, temporal

NAME = "web"
REPLICAS = 2
INCARNATIONS = 2

T = TypeVar("T")


class EventType(enum.Enum):
    ADDED = enum.auto()
    DELETED = enum.auto()


@dataclass(frozen=True)
class OwnerReference:
    name: str
    uid: int


@dataclass(frozen=True)
class ReplicaSet:
    name: str
    uid: int
    replicas: int

    def owns(self, pod: "Pod") -> bool:
        return pod.owner == OwnerReference(self.name, self.uid)


@dataclass(frozen=True)
class Pod:
    name: str
    owner: OwnerReference


@dataclass(frozen=True)
class WatchEvent(Generic[T]):
    type: EventType
    object: T


@dataclass
class Resource(Generic[T]):
    """The API server's objects of one kind, and their undelivered watch events."""

    items: dict[str, T] = field(default_factory=dict)
    watch: list[WatchEvent[T]] = field(default_factory=list)
    created: int = 0

    def create(self, obj: T) -> None:
        self.items[obj.name] = obj
        self.created += 1
        self.watch.append(WatchEvent(EventType.ADDED, obj))

    def delete(self, name: str) -> None:
        self.watch.append(WatchEvent(EventType.DELETED, self.items.pop(name)))


@dataclass
class Controller:
    replica_sets: dict[str, ReplicaSet] = field(default_factory=dict)
    pods: dict[str, Pod] = field(default_factory=dict)
    expected_adds: dict[str, int] = field(default_factory=dict)
    queue: list[str] = field(default_factory=list)

    def enqueue(self, key: str) -> None:
        if key not in self.queue:
            self.queue.append(key)

    def resolve_owner(self, pod: Pod) -> Optional[ReplicaSet]:
        rs = self.replica_sets.get(pod.owner.name)
        return rs if rs and rs.owns(pod) else None

    def add_replica_set(self, rs: ReplicaSet) -> None:
        self.replica_sets[rs.name] = rs
        self.enqueue(rs.name)

    def delete_replica_set(self, rs: ReplicaSet) -> None:
        del self.replica_sets[rs.name]
        self.enqueue(rs.name)

    def on_pod_event(self, event: WatchEvent[Pod]) -> None:
        pod = event.object
        rs = self.resolve_owner(pod)
        if event.type is EventType.ADDED:
            self.pods[pod.name] = pod
            if rs is not None and rs.name in self.expected_adds:
                self.expected_adds[rs.name] -= 1
        else:
            del self.pods[pod.name]
        if rs is not None:
            self.enqueue(rs.name)

    def sync(self, key: str, client: Resource[Pod]) -> None:
        rs = self.replica_sets.get(key)
        if rs is None:
            self.expected_adds.pop(key, None)
            return
        if self.expected_adds.get(key, 0) > 0:
            return
        missing = rs.replicas - len(list(filter(rs.owns, self.pods.values())))
        if missing > 0:
            self.expected_adds[key] = missing
            for _ in range(missing):
                client.create(Pod(f"{key}-{client.created}", OwnerReference(key, rs.uid)))


class PatchedController(Controller):
    def delete_replica_set(self, rs: ReplicaSet) -> None:
        self.expected_adds.pop(rs.name, None)
        super().delete_replica_set(rs)


class ReplicaSetExpectations(Spec):
    replica_sets: Resource[ReplicaSet] = Resource()
    pods: Resource[Pod] = Resource()
    controller: Controller = Controller()

    @action(by="client")
    def create(self) -> None:
        require(NAME not in self.replica_sets.items)
        self.replica_sets.create(ReplicaSet(NAME, self.replica_sets.created, REPLICAS))

    @action(by="client")
    def delete(self) -> None:
        require(NAME in self.replica_sets.items and self.replica_sets.created < INCARNATIONS)
        self.replica_sets.delete(NAME)

    @action(fair="weak")
    def replica_set_informer(self) -> None:
        require(self.replica_sets.watch)
        event = self.replica_sets.watch.pop(0)
        handlers = {
            EventType.ADDED: self.controller.add_replica_set,
            EventType.DELETED: self.controller.delete_replica_set,
        }
        handlers[event.type](event.object)

    @action(fair="weak")
    def pod_informer(self) -> None:
        require(self.pods.watch)
        self.controller.on_pod_event(self.pods.watch.pop(0))

    @action(fair="weak")
    def process_next_item(self) -> None:
        require(self.controller.queue)
        self.controller.sync(self.controller.queue.pop(0), self.pods)

    @action
    def collect_garbage(self, name: str) -> None:
        require(name in self.pods.items)
        pod = self.pods.items[name]
        require(not any(rs.owns(pod) for rs in self.replica_sets.items.values()))
        # Bound: otherwise a lagging controller could replace collected pods without end.
        require(self.controller.resolve_owner(pod) is None)
        self.pods.delete(name)

    def shortfall(self) -> int:
        rs = self.replica_sets.items.get(NAME)
        if rs is None:
            return 0
        return rs.replicas - sum(1 for pod in self.pods.items.values() if rs.owns(pod))

    @invariant
    def no_surplus_pods(self) -> bool:
        return self.shortfall() >= 0

    @temporal
    def converges(self):
        return leads_to(lambda: self.shortfall() > 0, lambda: self.shortfall() == 0)

    @final
    def idle(self) -> bool:
        return not (self.controller.queue or self.pods.watch or self.replica_sets.watch)


class ReplicaSetExpectationsFixed(ReplicaSetExpectations):
    controller: Controller = PatchedController()
