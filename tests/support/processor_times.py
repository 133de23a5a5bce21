"""A pytest plugin that limits and records each test's processor time.

Unlike the wall time of `--durations`, it hardly depends on what else the machine is doing. The
record includes fixtures and child processes. The limit turns an endless loop, even in compiled
code, into a crash of the worker, which pytest-xdist reports as the failure of that test. Without
pytest-xdist, it ends pytest. There is no limit while fuzzing.
"""

from __future__ import annotations

import os
import signal
import time
from collections.abc import Generator
from pathlib import Path
from typing import Final

import pytest

from support.fuzzing import IS_FUZZING

QUICK_LIMIT_S: Final = 120
THOROUGH_LIMIT_S: Final = 1800


def pytest_addoption(parser: pytest.Parser) -> None:
    parser.addoption(
        "--processor-times",
        type=Path,
        metavar="FILE",
        help="append each test's processor seconds and id to FILE",
    )


def _processor_time_s() -> float:
    times = os.times()
    return time.process_time() + times.children_user + times.children_system


def _limit_processor_time(limit_s: float) -> None:
    """End this process, but no child, after so much more processor time; 0 lifts the limit."""
    if hasattr(signal, "setitimer") and not IS_FUZZING:
        signal.setitimer(signal.ITIMER_VIRTUAL, limit_s)


@pytest.hookimpl(wrapper=True)
def pytest_runtest_protocol(item: pytest.Item) -> Generator[None, object, object]:
    start_s = _processor_time_s()
    _limit_processor_time(
        THOROUGH_LIMIT_S if item.get_closest_marker("thorough") else QUICK_LIMIT_S
    )
    result = yield
    _limit_processor_time(0)
    if path := item.config.option.processor_times:
        with (item.config.invocation_params.dir / path).open("a", encoding="utf-8") as file:
            file.write(f"{_processor_time_s() - start_s:.3f}\t{item.nodeid}\n")
    return result
