"""A Patroni switchover on Kubernetes, where the HA loop and the REST API share one DCS client.

Bug (patroni/patroni#3718): a /cluster request refreshes the client during an election. The
candidate's compare-and-swap then uses the new resource version and overwrites a valid lock.
Fix (in this model): use the version from the snapshot in which the lock was free.
"""

import copy
from collections import namedtuple

from modelcheck import Spec, action, invariant, process, require

PRIMARY = "pg-0"
REPLICAS = ("pg-1", "pg-2")
CYCLES = 1


class ApiException(Exception):
    def __init__(self, status, reason):
        super().__init__(reason)
        self.status = status


class Cluster(namedtuple("Cluster", "leader version transitions")):
    def is_unlocked(self):
        return not self.leader


class ApiServer:
    """The Endpoints object whose annotations hold the leader lock."""

    def __init__(self, leader):
        self.metadata = {
            "resourceVersion": 1,
            "annotations": {"leader": leader, "transitions": "0"},
        }

    def read(self):
        return copy.deepcopy(self.metadata)

    def patch(self, annotations, resource_version):
        if resource_version != self.metadata["resourceVersion"]:
            raise ApiException(409, "Conflict")
        for name, value in annotations.items():
            if value is None:
                self.metadata["annotations"].pop(name, None)
            else:
                self.metadata["annotations"][name] = value
        self.metadata["resourceVersion"] += 1
        return self.read()


class KubernetesDcs:
    def __init__(self, name, metadata):
        self._name = name
        self._cache = metadata
        self._leader_version = None

    def on_watch_event(self, metadata):
        """Update the cache, and return whether the event was newer."""
        if metadata["resourceVersion"] <= self._cache["resourceVersion"]:
            return False
        self._cache = metadata
        return True

    def get_cluster(self):
        annotations = self._cache["annotations"]
        self._leader_version = self._cache["resourceVersion"]
        return Cluster(
            leader=annotations.get("leader"),
            version=self._leader_version,
            transitions=int(annotations.get("transitions", "0")),
        )

    def _patch(self, api, version=None, **annotations):
        try:
            self._cache = api.patch(annotations, version or self._leader_version)
        except ApiException as e:
            if e.status != 409:
                raise
            return False
        return True

    def acquire_leader(self, api, cluster, version=None):
        return self._patch(
            api, version, leader=self._name, transitions=str(cluster.transitions + 1)
        )

    def delete_leader(self, api):
        return self.get_cluster().leader == self._name and self._patch(api, leader=None)


class Member:
    def __init__(self, name):
        self.name = name
        self.dcs = KubernetesDcs(name, ApiServer(PRIMARY).read())
        self.role = "primary" if name == PRIMARY else "replica"
        self.upstream = None if name == PRIMARY else PRIMARY

    def promote(self):
        self.role, self.upstream = "primary", None

    def follow(self, leader):
        self.role, self.upstream = "replica", leader


class LeaderRace(Spec):
    PIN_VERSION = False

    api: ApiServer = ApiServer(PRIMARY)
    members: dict[str, Member] = {name: Member(name) for name in (PRIMARY,) + REPLICAS}

    @process([PRIMARY])
    def switchover(self, name):
        self.members[name].follow(None)
        yield "release lock"
        self.members[name].dcs.delete_leader(self.api)

    @process(REPLICAS)
    def ha_loop(self, name):
        member = self.members[name]
        for _ in range(CYCLES):
            cluster = member.dcs.get_cluster()
            if cluster.is_unlocked():
                yield "compare WAL positions"
                version = cluster.version if self.PIN_VERSION else None
                if member.dcs.acquire_leader(self.api, cluster, version):
                    yield "promote"
                    member.promote()
                else:
                    member.follow(member.dcs.get_cluster().leader)
            elif cluster.leader != name:
                member.follow(cluster.leader)
            yield "sleep"

    @process(REPLICAS)
    def rest_api(self, name):
        yield "GET /cluster"
        self.members[name].dcs.get_cluster()

    @action
    def watch_event(self, name: str):
        require(name in REPLICAS)
        changed = self.members[name].dcs.on_watch_event(self.api.read())
        require(changed)

    @invariant
    def single_primary(self):
        return sum(m.role == "primary" for m in self.members.values()) <= 1

    @invariant
    def never_follows_itself(self):
        return all(m.upstream != m.name for m in self.members.values())


class LeaderRaceFixed(LeaderRace):
    PIN_VERSION = True
