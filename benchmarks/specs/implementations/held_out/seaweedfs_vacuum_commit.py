"""Volume compaction in SeaweedFS (https://github.com/seaweedfs/seaweedfs/pull/9944).

A compaction commits by renaming the data file and then the index. A crash between
the renames pairs new data with old offsets. The fix writes a commit marker first,
and completes the renames on startup if it exists. File operations are durable here.
"""

from collections import defaultdict
from contextlib import suppress
from typing import NamedTuple

from modelcheck import Spec, Steps, action, final, invariant, process, require

DAT, IDX, CPD, CPX, CPC = ".dat", ".idx", ".cpd", ".cpx", ".cpc"
RENAMES = ((CPD, DAT), (CPX, IDX))
TOMBSTONE = -1
SERVERS = ["volume-1"]


class Needle(NamedTuple):
    key: int
    data: bytes


class IndexEntry(NamedTuple):
    key: int
    offset: int


class Put(NamedTuple):
    key: int
    data: bytes


class Delete(NamedTuple):
    key: int


class Volume:
    def __init__(self, *needles):
        self.files = defaultdict(list)
        for needle in needles:
            self.append(needle)

    def append(self, needle, data=DAT, index=IDX):
        self.files[index].append(IndexEntry(needle.key, len(self.files[data])))
        self.files[data].append(needle)

    def rename(self, source, target):
        if source not in self.files:
            raise FileNotFoundError(source)
        self.files[target] = self.files.pop(source)

    def unlink(self, *names):
        for name in names:
            self.files.pop(name, None)

    def needle_map(self):
        latest = dict(self.files[IDX])
        return {key: offset for key, offset in latest.items() if offset != TOMBSTONE}

    def read(self, key):
        try:
            needle = self.files[DAT][self.needle_map()[key]]
        except (KeyError, IndexError):
            return None
        return needle.data if needle.key == key else None

    def handle(self, request):
        if type(request) is Put:
            self.append(Needle(*request))
        else:
            self.files[IDX].append(IndexEntry(request.key, TOMBSTONE))

    def copy_live(self):
        """Copy the live needles, and return the number of index entries covered."""
        self.files[CPD], self.files[CPX] = [], []
        for key in sorted(self.needle_map()):
            data = self.read(key)
            if data is not None:
                self.append(Needle(key, data), CPD, CPX)
        return len(self.files[IDX])

    def catch_up(self, start):
        """Replay the requests that arrived during the copy."""
        for entry in self.files[IDX][start:]:
            if entry.offset == TOMBSTONE:
                self.files[CPX].append(entry)
            else:
                self.append(self.files[DAT][entry.offset], data=CPD, index=CPX)


class Vacuum(Spec):
    USE_MARKER = False

    volume: Volume = Volume(Needle(1, b"old"), Needle(2, b"logo"), Needle(1, b"new"))
    requests: list[Put | Delete] = [Put(3, b"photo"), Delete(2)]
    expected: dict[int, bytes | None] = {1: b"new", 2: b"logo"}
    vacuumed: bool = False

    def swap_files(self):
        for source, target in RENAMES:
            yield f"rename {source}"
            with suppress(FileNotFoundError):
                self.volume.rename(source, target)
        yield "remove marker"
        self.volume.unlink(CPC)

    @process(SERVERS, crashes=1, restarts=1)
    def server(self, name: str) -> Steps:
        volume = self.volume
        if CPC in volume.files:
            yield from self.swap_files()
        else:
            volume.unlink(CPD, CPX)

        yield "serve"
        covered = volume.copy_live()

        yield "compact"
        volume.catch_up(covered)
        if self.USE_MARKER:
            yield "write marker"
            volume.files[CPC] = []
        yield from self.swap_files()
        self.vacuumed = True

        yield "serve compacted"
        require(not self.requests)

    def is_serving(self):
        server = self.server[SERVERS[0]]
        return server.at("serve") or server.at("compact") or server.at("serve compacted")

    @action(by="client")
    def request(self):
        require(self.is_serving() and len(self.requests) != 0)
        request = self.requests.pop(0)
        self.volume.handle(request)
        self.expected[request.key] = getattr(request, "data", None)

    @invariant
    def reads_return_last_write(self):
        if not self.is_serving():
            return True
        return {key: self.volume.read(key) for key in self.expected} == self.expected

    @final
    def finished(self):
        return self.vacuumed and not self.requests


class VacuumFixed(Vacuum):
    USE_MARKER = True
