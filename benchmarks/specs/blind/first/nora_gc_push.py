"""NORA registry: garbage collection deletes a layer during a push (getnora-io/nora#584).

A client pushes an image's layers first and its manifest last. The collector lists the blobs that
no manifest names, and deletes them later. A layer whose manifest has not been written yet looks
like garbage, so the registry can end up with an image that cannot be pulled.

The fix (pull request 611) is a grace period: the collector spares blobs that were written
recently, and those whose age it cannot find out.

We assume that a push takes less time than the grace period, and that it uploads new layers only.
Ages are measured from the start of the collector's pass.

This spec was written by a model from the README alone.
"""

from dataclasses import dataclass, field
from enum import Enum

from modelcheck import Spec, Steps, Symmetric, action, invariant, oneof, process, require

LAYERS = 2
GRACE_TICKS = 2
MAX_PUSH_TICKS = 1
END_OF_TIME = 3


class Image(Symmetric, size=2): ...


class Phase(Enum):
    IDLE = 0
    LIST_BLOBS = 1
    READ_MANIFESTS = 2
    SWEEP = 3


@dataclass(frozen=True)
class Digest:
    image: Image
    layer: int


@dataclass
class Collector:
    phase: Phase = Phase.IDLE
    started_at: int = 0
    candidates: set[Digest] = field(default_factory=set)


def layers_of(image: Image) -> list[Digest]:
    return [Digest(image, layer) for layer in range(LAYERS)]


class Registry(Spec):
    now: int = 0
    blobs: dict[Digest, int] = {}  # modification times
    manifests: set[Image] = set()
    push_started: dict[Image, int] = {}
    gc: Collector = Collector()

    def referenced_blobs(self) -> set[Digest]:
        return {digest for image in self.manifests for digest in layers_of(image)}

    def may_delete(self, modified: int | None) -> bool:
        if modified is None:
            return False
        return self.gc.started_at - modified >= GRACE_TICKS

    @action(by="clock")
    def tick(self) -> None:
        require(self.now < END_OF_TIME)
        require(all(self.now - start < MAX_PUSH_TICKS for start in self.push_started.values()))
        self.now += 1

    @process(Image)
    def push(self, me: Image) -> Steps:
        self.push_started[me] = self.now
        for digest in layers_of(me):
            self.blobs[digest] = self.now
            yield "next_request"
        client_gave_up = oneof([False, True])
        if not client_gave_up:
            self.manifests.add(me)
        del self.push_started[me]

    @action(by="user")
    def delete_image(self, image: Image) -> None:
        require(image in self.manifests)
        self.manifests.remove(image)

    @action(by="collector")
    def start_pass(self) -> None:
        require(self.gc.phase is Phase.IDLE)
        self.gc = Collector(phase=Phase.LIST_BLOBS, started_at=self.now)

    @action(by="collector")
    def list_blobs(self) -> None:
        require(self.gc.phase is Phase.LIST_BLOBS)
        self.gc.candidates = set(self.blobs)
        self.gc.phase = Phase.READ_MANIFESTS

    @action(by="collector")
    def read_manifests(self) -> None:
        require(self.gc.phase is Phase.READ_MANIFESTS)
        self.gc.candidates -= self.referenced_blobs()
        self.gc.phase = Phase.SWEEP

    @action(by="collector")
    def sweep_blob(self) -> None:
        require(self.gc.phase is Phase.SWEEP and len(self.gc.candidates) > 0)
        digest = oneof(self.gc.candidates)
        self.gc.candidates.remove(digest)
        stat_failed = oneof([False, True])
        modified = None if stat_failed else self.blobs.get(digest)
        if self.may_delete(modified):
            self.blobs.pop(digest, None)

    @action(by="collector")
    def finish_pass(self) -> None:
        require(self.gc.phase is Phase.SWEEP and not self.gc.candidates)
        self.gc = Collector()

    @invariant
    def every_image_can_be_pulled(self) -> bool:
        return all(digest in self.blobs for digest in self.referenced_blobs())

    @invariant
    def only_the_collector_removes_candidates(self) -> bool:
        return self.gc.candidates <= self.blobs.keys()

    @invariant
    def pushes_end_within_the_grace_period(self) -> bool:
        return all(self.now - start < GRACE_TICKS for start in self.push_started.values())

    @invariant
    def no_blob_is_from_the_future(self) -> bool:
        return all(modified <= self.now for modified in self.blobs.values())


class NoGracePeriod(Registry):
    """The reported bug. It should violate every_image_can_be_pulled.

    1. A client uploads a layer.
    2. The collector finds no manifest that names the layer.
    3. The client uploads the rest of the image.
    4. The collector deletes the layer.
    """

    def may_delete(self, modified: int | None) -> bool:
        return True
