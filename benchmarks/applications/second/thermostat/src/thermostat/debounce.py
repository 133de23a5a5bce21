"""Run a coroutine function at once, and then at most once per cooldown."""

import asyncio
import logging
from collections.abc import Awaitable, Callable

log = logging.getLogger(__name__)


class Debouncer:
    """Requests during a run or its cooldown are merged into one later run."""

    def __init__(self, function: Callable[[], Awaitable[None]], cooldown_s: float) -> None:
        self._function = function
        self._cooldown_s = cooldown_s
        self._task: asyncio.Task[None] | None = None
        self._timer: asyncio.TimerHandle | None = None
        self._requested = False
        self._closed = False

    def request(self) -> None:
        if self._closed:
            return
        if self._task is not None or self._timer is not None:
            self._requested = True
        else:
            self._launch()

    def close(self) -> None:
        self._closed = True
        if self._timer is not None:
            self._timer.cancel()
        if self._task is not None:
            self._task.cancel()

    def _launch(self) -> None:
        self._requested = False
        self._task = asyncio.create_task(self._run())

    async def _run(self) -> None:
        try:
            await self._function()
        except Exception as error:
            log.warning("update failed: %s", error)
            return
        finally:
            self._task = None
        loop = asyncio.get_running_loop()
        self._timer = loop.call_later(self._cooldown_s, self._end_cooldown)

    def _end_cooldown(self) -> None:
        self._timer = None
        if self._requested:
            self._launch()
