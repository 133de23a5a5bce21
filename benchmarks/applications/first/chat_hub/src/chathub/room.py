"""A chat room, which delivers messages to its members in one order."""

import asyncio
import json
import logging
from collections import deque
from dataclasses import asdict, dataclass
from typing import Protocol

logger = logging.getLogger(__name__)


class Socket(Protocol):
    async def send(self, frame: str) -> None:
        """Send a frame. Raise ConnectionError if the peer is gone."""

    async def receive(self) -> str | None:
        """Return the next frame, or None once the peer is gone."""


@dataclass(frozen=True)
class Message:
    sequence: int
    author: str
    text: str

    def encode(self) -> str:
        return json.dumps(asdict(self))


class Room:
    def __init__(self, name: str, history_size: int = 50) -> None:
        self.name = name
        self._members: dict[str, Socket] = {}
        self._history: deque[Message] = deque(maxlen=history_size)
        self._sequence = 0
        self._publish_lock = asyncio.Lock()

    @property
    def members(self) -> list[str]:
        return sorted(self._members)

    def history(self, after: int = 0) -> list[Message]:
        """Return the retained messages with a sequence number above `after`."""
        return [message for message in self._history if message.sequence > after]

    def add(self, user: str, socket: Socket) -> None:
        self._members[user] = socket

    def remove(self, user: str) -> None:
        self._members.pop(user, None)

    async def publish(self, author: str, text: str) -> Message:
        """Send a message to every member, including its author."""
        # The lock gives all members the same order.
        async with self._publish_lock:
            self._sequence += 1
            message = Message(self._sequence, author, text)
            self._history.append(message)
            frame = message.encode()
            for user, socket in self._members.items():
                try:
                    await socket.send(frame)
                except ConnectionError:
                    logger.info("%s: could not reach %s", self.name, user)
            return message
