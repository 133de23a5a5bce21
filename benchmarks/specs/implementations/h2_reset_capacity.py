"""HTTP/2 connection flow control after a stream reset (hyperium/h2#183).

A client uploads two bodies. The server buffers DATA, releases capacity as the application reads,
and sends WINDOW_UPDATE once half a window is unclaimed. The application may cancel a stream.

Bug: a DATA frame that causes a stream error is charged to the connection window and discarded.
The application never sees it, so that capacity is never released.
Fix: release the connection capacity whenever a DATA frame causes a stream error.
"""

import enum
from collections import deque
from dataclasses import dataclass, field
from typing import Iterator, NamedTuple

from modelcheck import Spec, action, final, invariant, oneof, require

CONNECTION = 0
CONNECTION_WINDOW = 4
STREAM_WINDOW = 2
MAX_FRAME_SIZE = 2
BODIES = {1: 3, 3: 2}


class Kind(enum.IntEnum):
    DATA = 0x0
    RST_STREAM = 0x3
    WINDOW_UPDATE = 0x8


END_STREAM = 0x1


class Frame(NamedTuple):
    kind: Kind
    stream_id: int
    size: int = 0
    flags: int = 0


class StreamError(Exception):
    def __init__(self, stream_id: int, reason: str):
        super().__init__(f"stream {stream_id}: {reason}")
        self.stream_id = stream_id


@dataclass(slots=True)
class FlowControl:
    target: int
    window: int = field(init=False)
    available: int = field(init=False)

    def __post_init__(self) -> None:
        self.window = self.available = self.target

    @property
    def unclaimed(self) -> int:
        return self.available - self.window

    def consume(self, size: int) -> None:
        assert size <= self.window, "FLOW_CONTROL_ERROR"
        self.window -= size
        self.available -= size

    def release(self, stream_id: int, size: int) -> Iterator[Frame]:
        self.available += size
        if self.unclaimed >= self.target / 2:
            yield Frame(Kind.WINDOW_UPDATE, stream_id, self.unclaimed)
            self.window = self.available


@dataclass(slots=True)
class RecvStream:
    flow: FlowControl = field(default_factory=lambda: FlowControl(STREAM_WINDOW))
    chunks: list[int] = field(default_factory=list)
    ended: bool = False


@dataclass(slots=True)
class SendStream:
    remaining: int
    window: int = STREAM_WINDOW


@dataclass
class Server:
    streams: dict[int, RecvStream]
    flow: FlowControl

    def recv_data(self, frame: Frame) -> None:
        self.flow.consume(frame.size)
        stream = self.streams.get(frame.stream_id)
        if stream is None:
            raise StreamError(frame.stream_id, "STREAM_CLOSED")
        stream.flow.consume(frame.size)
        stream.chunks.append(frame.size)
        stream.ended = bool(frame.flags & END_STREAM)

    def read(self, stream_id: int) -> Iterator[Frame]:
        stream = self.streams[stream_id]
        size = stream.chunks.pop(0)
        yield from self.flow.release(CONNECTION, size)
        if not stream.ended:
            yield from stream.flow.release(stream_id, size)
        elif not stream.chunks:
            del self.streams[stream_id]

    def cancel(self, stream_id: int) -> Iterator[Frame]:
        stream = self.streams.pop(stream_id)
        yield Frame(Kind.RST_STREAM, stream_id)
        yield from self.flow.release(CONNECTION, sum(stream.chunks))


@dataclass
class Client:
    streams: dict[int, SendStream]
    window: int = CONNECTION_WINDOW

    def capacity(self, stream_id: int) -> int:
        stream = self.streams[stream_id]
        return min(self.window, stream.window, stream.remaining, MAX_FRAME_SIZE)

    def send_data(self, stream_id: int, size: int) -> Frame:
        stream = self.streams[stream_id]
        self.window -= size
        stream.window -= size
        stream.remaining -= size
        frame = Frame(Kind.DATA, stream_id, size)
        if stream.remaining:
            return frame
        del self.streams[stream_id]
        return frame._replace(flags=END_STREAM)

    def recv(self, frame: Frame) -> None:
        if frame.kind == Kind.RST_STREAM:
            self.streams.pop(frame.stream_id, None)
        elif frame.stream_id == CONNECTION:
            self.window += frame.size
        elif frame.stream_id in self.streams:
            self.streams[frame.stream_id].window += frame.size


class ResetCapacity(Spec):
    RELEASE_ON_ERROR = False

    client: Client = Client({sid: SendStream(size) for sid, size in BODIES.items()})
    server: Server = Server({sid: RecvStream() for sid in BODIES}, FlowControl(CONNECTION_WINDOW))
    upstream: deque[Frame] = deque()
    downstream: deque[Frame] = deque()

    @action
    def upload(self, stream_id: int) -> None:
        require(stream_id in self.client.streams)
        capacity = self.client.capacity(stream_id)
        require(capacity > 0)
        self.upstream.append(self.client.send_data(stream_id, oneof(range(1, capacity + 1))))

    @action
    def server_poll(self) -> None:
        require(bool(self.upstream))
        frame = self.upstream.popleft()
        try:
            self.server.recv_data(frame)
        except StreamError:
            if self.RELEASE_ON_ERROR:
                self.downstream.extend(self.server.flow.release(CONNECTION, frame.size))

    @action
    def client_poll(self) -> None:
        require(bool(self.downstream))
        self.client.recv(self.downstream.popleft())

    @action
    def read_body(self, stream_id: int) -> None:
        require(stream_id in self.server.streams)
        require(bool(self.server.streams[stream_id].chunks))
        self.downstream.extend(self.server.read(stream_id))

    @action
    def cancel(self, stream_id: int) -> None:
        require(stream_id in self.server.streams)
        self.downstream.extend(self.server.cancel(stream_id))

    @invariant
    def capacity_is_conserved(self) -> bool:
        buffered = sum(sum(stream.chunks) for stream in self.server.streams.values())
        return self.server.flow.available + buffered == CONNECTION_WINDOW

    @invariant
    def windows_agree(self) -> bool:
        data = sum(frame.size for frame in self.upstream)
        credit = sum(frame.size for frame in self.downstream if frame.stream_id == CONNECTION)
        return self.client.window + data + credit == self.server.flow.window

    @final
    def streams_closed(self) -> bool:
        return not self.client.streams and not self.server.streams


class ResetCapacityFixed(ResetCapacity):
    RELEASE_ON_ERROR = True
