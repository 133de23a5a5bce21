"""Track which plugins need a reload because their files have changed."""

import fnmatch
import threading
from dataclasses import dataclass

from .observer import Observer


@dataclass(frozen=True)
class Watch:
    directory: str
    pattern: str


class PluginWatcher:
    """All methods may be called from any thread."""

    def __init__(self, observer: Observer) -> None:
        self._observer = observer
        self._watches: dict[str, Watch] = {}
        self._changed: set[str] = set()
        self._lock = threading.Lock()

    def add(self, plugin: str, directory: str, pattern: str = "*.py") -> None:
        with self._lock:
            self._watches[plugin] = Watch(directory, pattern)
        self._sync_observer()

    def remove(self, plugin: str) -> None:
        with self._lock:
            self._watches.pop(plugin, None)
            self._changed.discard(plugin)
        self._sync_observer()

    def take_changed(self) -> list[str]:
        """Return the plugins whose files changed since the last call."""
        with self._lock:
            changed, self._changed = self._changed, set()
        return sorted(changed)

    def _sync_observer(self) -> None:
        with self._lock:
            wanted = {watch.directory for watch in self._watches.values()}
            current = set(self._observer.directories())
            for directory in sorted(current - wanted):
                self._observer.unschedule(directory)
            for directory in sorted(wanted - current):
                self._observer.schedule(directory, self._on_event)

    def _on_event(self, directory: str, filename: str) -> None:
        with self._lock:
            for plugin, watch in self._watches.items():
                if watch.directory == directory and fnmatch.fnmatchcase(filename, watch.pattern):
                    self._changed.add(plugin)
