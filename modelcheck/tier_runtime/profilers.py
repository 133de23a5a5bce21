"""Install a profile function (`sys.setprofile`) for a while, beside the user's own tools."""

from __future__ import annotations

import sys
from collections.abc import Callable, Generator
from contextlib import contextmanager
from types import FrameType, FunctionType
from typing import Any, TypeAlias

Profiler: TypeAlias = Callable[[FrameType, str, Any], None]


def add_profiler(profile: Profiler) -> object:
    """Install `profile`, and return the previous profiler, for `restore_profiler`.

    A previous one that is a plain function stays active, since it may be a guard.
    """
    previous: Any = sys.getprofile()

    def call_both(frame: FrameType, event: str, argument: object) -> None:
        previous(frame, event, argument)
        profile(frame, event, argument)

    sys.setprofile(call_both if type(previous) is FunctionType else profile)
    return previous


def restore_profiler(previous: Any) -> None:  # noqa: ANN401  # what `sys.getprofile` returns
    """Install the profiler that was active before."""
    if hasattr(previous, "enable"):  # `cProfile`, whose object is not a profile function
        sys.setprofile(None)
        previous.enable()
    else:
        sys.setprofile(previous)


@contextmanager
def profiling(profile: Profiler) -> Generator[None]:
    """Have `profile` see the calls of the block."""
    previous = add_profiler(profile)
    try:
        yield
    finally:
        restore_profiler(previous)
