"""Thanos compactor and store gateways (https://github.com/thanos-io/thanos/issues/564).

Gateways poll the bucket for blocks. The compactor removes its source blocks as soon
as it has uploaded the result, so queries fail until the next poll. The fix delays
the deletion for longer than the sync interval.
"""

from dataclasses import dataclass, field
from itertools import chain

from modelcheck import Spec, Symmetric, action, final, invariant, require

SYNC_INTERVAL = 1
SAMPLES = {"b1": (10, 11), "b2": (12,)}


class Replica(Symmetric, size=2): ...


class ObjectNotFound(KeyError): ...


@dataclass(frozen=True, slots=True)
class Meta:
    ulid: str
    sources: frozenset[str]

    def supersedes(self, other: "Meta") -> bool:
        return self.sources > other.sources


@dataclass(slots=True)
class Bucket:
    objects: dict[str, Meta | tuple[int, ...]] = field(default_factory=dict)

    @classmethod
    def seeded(cls) -> "Bucket":
        bucket = cls()
        for ulid, samples in SAMPLES.items():
            bucket.put(f"{ulid}/chunks", samples)
            bucket.put(f"{ulid}/meta.json", Meta(ulid, frozenset([ulid])))
        return bucket

    def put(self, key, body):
        self.objects[key] = body

    def get(self, key):
        if key not in self.objects:
            raise ObjectNotFound(key)
        return self.objects[key]

    def delete_prefix(self, prefix):
        self.objects = {
            key: body for key, body in self.objects.items() if not key.startswith(prefix)
        }

    def metas(self) -> list[Meta]:
        return [self.objects[key] for key in sorted(self.objects) if key.endswith("/meta.json")]


def deduplicate(metas: list[Meta]) -> list[Meta]:
    """Return the blocks that no other block contains."""
    return [meta for meta in metas if not any(other.supersedes(meta) for other in metas)]


@dataclass(slots=True)
class Gateway:
    blocks: set[str]
    cache_age: int = 0

    def sync(self, bucket: Bucket):
        self.blocks = {meta.ulid for meta in deduplicate(bucket.metas())}
        self.cache_age = 0

    def series(self, bucket: Bucket) -> list[int]:
        return sorted(chain.from_iterable(bucket.get(f"{ulid}/chunks") for ulid in self.blocks))


@dataclass(slots=True)
class Compactor:
    uploading: Meta | None = None

    def upload_chunks(self, bucket: Bucket, plan: list[Meta]):
        ulid = "+".join(meta.ulid for meta in plan)
        samples = [sample for meta in plan for sample in bucket.get(f"{meta.ulid}/chunks")]
        bucket.put(f"{ulid}/chunks", tuple(samples))
        self.uploading = Meta(ulid, frozenset().union(*(meta.sources for meta in plan)))

    def upload_meta(self, bucket: Bucket):
        # The metadata goes last, so that readers ignore a partial upload.
        meta, self.uploading = self.uploading, None
        bucket.put(f"{meta.ulid}/meta.json", meta)


class BlockDeletion(Spec):
    DELETE_DELAY = 0

    bucket: Bucket = Bucket.seeded()
    compactor: Compactor = Compactor()
    gateways: dict[Replica, Gateway] = {replica: Gateway(set(SAMPLES)) for replica in Replica}
    mark_age: dict[str, int] = {}
    last_status: str = "ok"

    @action(by="compactor")
    def compact(self):
        plan = deduplicate(self.bucket.metas())
        require(len(plan) > 1 and self.compactor.uploading is None)
        self.compactor.upload_chunks(self.bucket, plan)

    @action(by="compactor")
    def publish(self):
        require(self.compactor.uploading is not None)
        self.compactor.upload_meta(self.bucket)

    @action(by="compactor")
    def restart(self):
        require(self.compactor.uploading is not None)
        self.compactor = Compactor()

    @action(by="compactor")
    def mark(self, ulid: str):
        metas = self.bucket.metas()
        garbage = {meta.ulid for meta in set(metas) - set(deduplicate(metas))}
        require(ulid in garbage)
        self.mark_age.setdefault(ulid, 0)

    @action(by="compactor")
    def delete(self, ulid: str):
        require(ulid in self.mark_age and self.mark_age[ulid] >= self.DELETE_DELAY)
        self.bucket.delete_prefix(ulid + "/")
        del self.mark_age[ulid]

    @action
    def sync(self, replica: Replica):
        require(self.gateways[replica].cache_age == SYNC_INTERVAL)
        self.gateways[replica].sync(self.bucket)

    @action
    def tick(self):
        require(all(gateway.cache_age < SYNC_INTERVAL for gateway in self.gateways.values()))
        for gateway in self.gateways.values():
            gateway.cache_age += 1
        for ulid, age in self.mark_age.items():
            self.mark_age[ulid] = min(age + 1, self.DELETE_DELAY)

    @action
    def query(self, replica: Replica):
        try:
            samples = self.gateways[replica].series(self.bucket)
        except ObjectNotFound:
            self.last_status = "not found"
        else:
            self.last_status = "ok" if samples == sorted(chain(*SAMPLES.values())) else "partial"

    @invariant
    def queries_succeed(self):
        return self.last_status == "ok"

    @final
    def compacted(self):
        return len(self.bucket.metas()) == 1


class BlockDeletionFixed(BlockDeletion):
    DELETE_DELAY = SYNC_INTERVAL + 1
