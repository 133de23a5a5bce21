"""HTTP/2 flow control in Dart's client, where cancelled streams exhaust the connection window.

Source: https://github.com/dart-lang/http/issues/1374

The server charges DATA frames to the window until it sees RST_STREAM. The client discards those
frames without returning their credit, so other streams eventually stall. The fix modelled here
sends WINDOW_UPDATE for discarded frames. Per-stream windows are omitted.
"""

from collections import deque
from collections.abc import Iterator
from dataclasses import dataclass

from modelcheck import Spec, action, final, invariant, leads_to, require, temporal

STREAMS = 3
BODY_BYTES = 2
FRAME_BYTES = 1
WINDOW_BYTES = 2
MAX_CANCELS = 1


@dataclass(frozen=True, slots=True)
class Headers:
    stream_id: int


@dataclass(frozen=True, slots=True)
class Data:
    stream_id: int
    length: int
    end_stream: bool = False


@dataclass(frozen=True, slots=True)
class Reset:
    stream_id: int


@dataclass(frozen=True, slots=True)
class WindowUpdate:
    increment: int


Frame = Headers | Reset | WindowUpdate


@dataclass
class Stream:
    buffered: int = 0
    has_ended: bool = False


class Client:
    def __init__(self, *, refunds_discarded: bool = False):
        self.refunds_discarded = refunds_discarded
        self.next_id = 1
        self.streams: dict[int, Stream] = {}

    def open(self) -> Iterator[Frame]:
        stream_id = self.next_id
        self.next_id += 2
        self.streams[stream_id] = Stream()
        yield Headers(stream_id)

    def cancel(self, stream_id: int) -> Iterator[Frame]:
        stream = self.streams.pop(stream_id)
        if not stream.has_ended:
            yield Reset(stream_id)
        if stream.buffered:
            yield WindowUpdate(stream.buffered)

    def read(self, stream_id: int) -> Iterator[Frame]:
        stream = self.streams[stream_id]
        yield WindowUpdate(stream.buffered)
        stream.buffered = 0
        if stream.has_ended:
            del self.streams[stream_id]

    def on_data(self, frame: Data) -> Iterator[Frame]:
        stream = self.streams.get(frame.stream_id)
        if stream is not None:
            stream.buffered += frame.length
            stream.has_ended = frame.end_stream
        elif self.refunds_discarded:
            yield WindowUpdate(frame.length)


class Server:
    def __init__(self, window: int):
        self.window = window
        self.unsent: dict[int, int] = {}

    def on_frame(self, frame: Frame) -> None:
        match frame:
            case Headers(stream_id=stream_id):
                self.unsent[stream_id] = BODY_BYTES
            case Reset(stream_id=stream_id):
                self.unsent.pop(stream_id, None)
            case WindowUpdate(increment=increment):
                self.window += increment
            case _:
                raise ValueError(f"unexpected frame: {frame!r}")

    def next_frame(self, stream_id: int) -> Data:
        length = min(self.window, FRAME_BYTES, self.unsent[stream_id])
        self.window -= length
        self.unsent[stream_id] -= length
        if self.unsent[stream_id]:
            return Data(stream_id, length)
        del self.unsent[stream_id]
        return Data(stream_id, length, end_stream=True)


class X(Spec):
    """DATA for an unknown stream is ignored."""

    client: Client = Client()
    server: Server = Server(WINDOW_BYTES)
    upstream: deque[Frame] = deque()
    downstream: deque[Data] = deque()
    cancelled: int = 0

    @action(by="client")
    def request(self):
        require(self.client.next_id < 2 * STREAMS)
        self.upstream.extend(self.client.open())

    @action(by="client")
    def cancel(self, stream_id: int):
        require(stream_id in self.client.streams)
        require(self.cancelled < MAX_CANCELS)
        self.cancelled += 1
        self.upstream.extend(self.client.cancel(stream_id))

    @action(by="client", fair="weak")
    def read(self, stream_id: int):
        require(stream_id in self.client.streams)
        require(self.client.streams[stream_id].buffered > 0)
        self.upstream.extend(self.client.read(stream_id))

    @action(by="client", fair="weak")
    def client_receive(self):
        require(self.downstream)
        self.upstream.extend(self.client.on_data(self.downstream.popleft()))

    @action(by="server", fair="weak")
    def server_receive(self):
        require(self.upstream)
        self.server.on_frame(self.upstream.popleft())

    @action(by="server", fair="weak")
    def server_send(self, stream_id: int):
        require(stream_id in self.server.unsent)
        require(self.server.window > 0)
        self.downstream.append(self.server.next_frame(stream_id))

    @invariant
    def window_is_respected(self):
        buffered = sum(stream.buffered for stream in self.client.streams.values())
        return buffered + sum(frame.length for frame in self.downstream) <= WINDOW_BYTES

    @temporal
    def responses_complete(self):
        return leads_to(lambda: len(self.client.streams) > 0, lambda: not self.client.streams)

    @final
    def quiescent(self):
        return not (self.upstream or self.downstream)


class XFixed(X):
    """Discarded DATA is credited to the connection window."""

    client: Client = Client(refunds_discarded=True)
