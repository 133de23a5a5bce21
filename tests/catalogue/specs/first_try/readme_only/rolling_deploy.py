from typing import TypedDict

from modelcheck import Spec, action, invariant, require

REPLICAS = 3
MAX_SURGE = 1
MAX_UNAVAILABLE = 1


class Pod(TypedDict):
    version: str
    ready: bool


class Rollout(Spec):
    pods: dict[str, Pod] = {f"web-{i}": {"version": "v1", "ready": True} for i in range(REPLICAS)}
    target: str = "v1"
    rollouts: int = 0

    def available(self) -> int:
        return len([p for p in self.pods.values() if p["ready"]])

    @action
    def deploy(self, version: str):
        require(version in {"v1", "v2"} - {self.target} and self.rollouts < 2)
        self.target = version
        self.rollouts += 1

    @action
    def create_pod(self):
        current = sum(1 for p in self.pods.values() if p["version"] == self.target)
        require(current < REPLICAS and len(self.pods) < REPLICAS + MAX_SURGE)
        name = next(f"web-{i}" for i in range(REPLICAS + MAX_SURGE) if f"web-{i}" not in self.pods)
        self.pods[name] = Pod(version=self.target, ready=False)

    @action
    def probe(self, name: str):
        require(name in self.pods)
        self.pods[name]["ready"] = True

    @action
    def delete_pod(self, name: str):
        require(name in self.pods)
        pod = self.pods[name]
        require(pod["version"] != self.target)
        require(self.available() - int(pod["ready"]) >= REPLICAS - MAX_UNAVAILABLE)
        del self.pods[name]

    @invariant
    def enough_capacity(self):
        return self.available() >= REPLICAS - MAX_UNAVAILABLE

    @invariant
    def surge_is_bounded(self):
        return len(self.pods) <= REPLICAS + MAX_SURGE
