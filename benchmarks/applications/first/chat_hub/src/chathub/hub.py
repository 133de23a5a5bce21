"""The connection handler of the chat server."""

from .room import Room, Socket

MAX_TEXT_LENGTH = 2000


class NameTaken(Exception):
    """The room already has a member of this name."""


class Hub:
    def __init__(self) -> None:
        self._rooms: dict[str, Room] = {}

    def room(self, name: str) -> Room:
        """Return a room, creating it on first use."""
        if name not in self._rooms:
            self._rooms[name] = Room(name)
        return self._rooms[name]

    def occupancy(self) -> dict[str, int]:
        return {name: len(room.members) for name, room in self._rooms.items()}

    async def serve(self, room_name: str, user: str, socket: Socket) -> None:
        """Publish what a user writes, until the connection closes."""
        room = self.room(room_name)
        if user in room.members:
            raise NameTaken(user)
        room.add(user, socket)
        try:
            while (frame := await socket.receive()) is not None:
                text = frame.strip()[:MAX_TEXT_LENGTH]
                if text:
                    await room.publish(user, text)
        finally:
            room.remove(user)
