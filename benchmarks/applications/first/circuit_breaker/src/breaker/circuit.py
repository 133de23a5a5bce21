"""A circuit breaker for the worker threads of a web server."""

import enum
import logging
import threading
import time
from collections.abc import Callable
from dataclasses import dataclass
from typing import TypeVar

logger = logging.getLogger(__name__)

T = TypeVar("T")


class State(enum.Enum):
    CLOSED = "closed"
    OPEN = "open"
    HALF_OPEN = "half-open"


class CircuitOpen(Exception):
    """The call was refused without reaching the service."""


@dataclass(frozen=True)
class Permit:
    """Permission for one call, whose outcome must be reported."""

    is_probe: bool


class CircuitBreaker:
    """Stops calls to a failing service.

    Consecutive failures open the circuit. It refuses all calls for the
    cooldown, and then admits one probe, whose outcome closes or reopens it.
    """

    def __init__(
        self,
        name: str,
        threshold: int = 5,
        cooldown_s: float = 30,
        clock: Callable[[], float] = time.monotonic,
    ) -> None:
        if threshold < 1:
            raise ValueError("threshold must be positive")
        self.name = name
        self._threshold = threshold
        self._cooldown_s = cooldown_s
        self._clock = clock
        self._lock = threading.Lock()
        self._state = State.CLOSED
        self._failures = 0
        self._retry_at: float = 0

    @property
    def state(self) -> State:
        with self._lock:
            return self._state

    def call(self, function: Callable[[], T]) -> T:
        """Return the result of a function, or raise CircuitOpen."""
        permit = self.acquire()
        try:
            result = function()
        except BaseException:
            self.record_failure(permit)
            raise
        self.record_success(permit)
        return result

    def acquire(self) -> Permit:
        """Return a permit, or raise CircuitOpen."""
        with self._lock:
            if self._state is State.CLOSED:
                return Permit(is_probe=False)
            if self._state is State.OPEN and self._clock() >= self._retry_at:
                self._enter(State.HALF_OPEN)
                return Permit(is_probe=True)
            raise CircuitOpen(self.name)

    def record_success(self, permit: Permit) -> None:
        with self._lock:
            self._failures = 0
            if self._state is State.HALF_OPEN:
                self._enter(State.CLOSED)

    def record_failure(self, permit: Permit) -> None:
        with self._lock:
            if permit.is_probe:
                self._open()
            elif self._state is State.CLOSED:
                self._failures += 1
                if self._failures >= self._threshold:
                    self._open()

    def _open(self) -> None:
        self._failures = 0
        self._retry_at = self._clock() + self._cooldown_s
        self._enter(State.OPEN)

    def _enter(self, state: State) -> None:
        logger.info("%s: %s -> %s", self.name, self._state.value, state.value)
        self._state = state
