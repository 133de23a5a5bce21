"""A JSON-RPC client that multiplexes calls over one transport."""

import asyncio
import contextlib
import json
import logging
from collections.abc import Callable
from typing import Any, Protocol

log = logging.getLogger(__name__)


class Transport(Protocol):
    async def send(self, frame: str) -> None: ...

    async def receive(self) -> str | None:
        """Return the next frame, or None at the end of the stream."""


class RemoteError(Exception):
    """The server answered with an error."""


class Disconnected(Exception):
    """The connection ended before the answer came."""


class Client:
    def __init__(self, transport: Transport, timeout_s: float = 10) -> None:
        self._transport = transport
        self._timeout_s = timeout_s
        self._next_id = 0
        self._pending: dict[int, asyncio.Future[Any]] = {}
        self._handlers: dict[str, Callable[[Any], None]] = {}
        self._reader: asyncio.Task[None] | None = None
        self.is_connected = False

    async def connect(self) -> None:
        self.is_connected = True
        self._reader = asyncio.create_task(self._read_frames())

    async def close(self) -> None:
        if self._reader is not None:
            self._reader.cancel()
            with contextlib.suppress(asyncio.CancelledError):
                await self._reader
        self._disconnect()

    def subscribe(self, method: str, handler: Callable[[Any], None]) -> None:
        self._handlers[method] = handler

    async def call(self, method: str, *params: Any) -> Any:
        """Return the result, or raise RemoteError, Disconnected or TimeoutError."""
        if not self.is_connected:
            raise Disconnected
        self._next_id += 1
        call_id = self._next_id
        answer = asyncio.get_running_loop().create_future()
        self._pending[call_id] = answer
        request = {"jsonrpc": "2.0", "id": call_id, "method": method, "params": params}
        try:
            async with asyncio.timeout(self._timeout_s):
                await self._transport.send(json.dumps(request))
                return await answer
        finally:
            self._pending.pop(call_id, None)

    async def _read_frames(self) -> None:
        try:
            while (frame := await self._transport.receive()) is not None:
                try:
                    message = json.loads(frame)
                except ValueError:
                    log.warning("ignoring a malformed frame")
                    continue
                if "id" in message:
                    self._resolve(message)
                else:
                    self._notify(message)
        finally:
            self._disconnect()

    def _resolve(self, message: dict[str, Any]) -> None:
        answer = self._pending.pop(message["id"], None)
        if answer is None:
            log.debug("no caller waits for %s", message["id"])
        elif "error" in message:
            answer.set_exception(RemoteError(message["error"]))
        else:
            answer.set_result(message["result"])

    def _notify(self, message: dict[str, Any]) -> None:
        handler = self._handlers.get(message["method"])
        if handler is not None:
            try:
                handler(message.get("params"))
            except Exception:
                log.exception("handler of %s failed", message["method"])

    def _disconnect(self) -> None:
        self.is_connected = False
        pending, self._pending = self._pending, {}
        for answer in pending.values():
            if not answer.done():
                answer.set_exception(Disconnected())
