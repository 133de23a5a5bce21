"""Send a room's target temperature to a radiator valve over a slow radio link."""

from collections.abc import Callable
from typing import Protocol

from .debounce import Debouncer

MIN_CELSIUS = 5
MAX_CELSIUS = 30
PRESETS = {"away": 12, "night": 17, "comfort": 21}


class Valve(Protocol):
    async def write_target(self, celsius: int) -> None:
        """Raise OSError if the valve does not acknowledge."""


class Thermostat:
    """Send the latest target. A failed write is shown to the user, and is not retried."""

    def __init__(self, valve: Valve, cooldown_s: float = 5) -> None:
        self._valve = valve
        self._debouncer = Debouncer(self._push, cooldown_s)
        self._listeners: list[Callable[[], None]] = []
        self.target: int | None = None
        self.confirmed: int | None = None
        self.is_available = True

    def add_listener(self, listener: Callable[[], None]) -> None:
        self._listeners.append(listener)

    async def set_target(self, celsius: int) -> None:
        if not MIN_CELSIUS <= celsius <= MAX_CELSIUS:
            raise ValueError(f"{celsius} is out of range")
        self.target = celsius
        self._debouncer.request()

    async def set_preset(self, name: str) -> None:
        await self.set_target(PRESETS[name])

    async def close(self) -> None:
        self._debouncer.close()

    async def _push(self) -> None:
        target = self.target
        assert target is not None
        try:
            await self._valve.write_target(target)
        except OSError:
            self.is_available = False
            raise
        else:
            self.confirmed = target
            self.is_available = True
        finally:
            for listener in self._listeners:
                listener()
