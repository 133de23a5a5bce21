"""Deliver file system events to handlers on one thread."""

import queue
import threading
from collections.abc import Callable

Handler = Callable[[str, str], None]


class Observer:
    """Once unschedule() returns, the directory's handler is not called again."""

    def __init__(self) -> None:
        self._events: queue.SimpleQueue[tuple[str, str] | None] = queue.SimpleQueue()
        self._handlers: dict[str, Handler] = {}
        self._lock = threading.RLock()
        self._thread: threading.Thread | None = None

    def start(self) -> None:
        self._thread = threading.Thread(target=self._run, name="observer", daemon=True)
        self._thread.start()

    def stop(self) -> None:
        if self._thread is not None:
            self._events.put(None)
            self._thread.join()
            self._thread = None

    def schedule(self, directory: str, handler: Handler) -> None:
        with self._lock:
            self._handlers[directory] = handler

    def unschedule(self, directory: str) -> None:
        with self._lock:
            self._handlers.pop(directory, None)

    def directories(self) -> list[str]:
        with self._lock:
            return sorted(self._handlers)

    def post(self, directory: str, filename: str) -> None:
        """Queue an event from the platform's notification API."""
        self._events.put((directory, filename))

    def dispatch_next(self) -> bool:
        """Wait for one event and deliver it. Return False once stopped."""
        event = self._events.get()
        if event is None:
            return False
        with self._lock:
            handler = self._handlers.get(event[0])
            if handler is not None:
                handler(*event)
        return True

    def _run(self) -> None:
        while self.dispatch_next():
            pass
