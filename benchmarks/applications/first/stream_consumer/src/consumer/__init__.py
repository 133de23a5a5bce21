"""An at-least-once consumer for one partition of a log."""

from .offsets import OffsetTracker
from .worker import Consumer, Record

__all__ = ["Consumer", "OffsetTracker", "Record"]
