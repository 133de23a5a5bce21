"""Bookkeeping of consumed offsets."""


class OffsetTracker:
    def __init__(self, start: int) -> None:
        self._in_progress: set[int] = set()
        self._finished_end = start

    @property
    def in_progress(self) -> int:
        return len(self._in_progress)

    def begin(self, offset: int) -> None:
        self._in_progress.add(offset)

    def finish(self, offset: int) -> None:
        self._in_progress.remove(offset)
        self._finished_end = max(self._finished_end, offset + 1)

    def position(self) -> int:
        """Return the offset at which a restarted consumer should resume."""
        return self._finished_end
