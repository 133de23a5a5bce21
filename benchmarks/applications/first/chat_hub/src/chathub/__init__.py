"""Chat rooms over WebSocket-like connections."""

from .hub import Hub, NameTaken
from .room import Message, Room

__all__ = ["Hub", "Message", "NameTaken", "Room"]
