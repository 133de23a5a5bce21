"""Tune CPython's garbage-collection threshold and GIL switch interval."""

from __future__ import annotations

import gc
import sys
from typing import Final

_GC_THRESHOLD: Final = 100_000
"""After how many new objects there is a search for garbage among them.

Most of what a short check makes stays, or goes by itself: to look through it again and again takes
a tenth of the time.
"""
_GIL_SWITCH_INTERVAL_S: Final = 0.0002
"""How long a thread runs Python code while another waits to.

LLVM is called many times for each module, and would wait for so long each time.
"""


def tune_runtime() -> None:
    """Let a process that does nothing else check as fast as it can, to its end."""
    gc.set_threshold(_GC_THRESHOLD, *gc.get_threshold()[1:])  # to set it back would start a search
    sys.setswitchinterval(_GIL_SWITCH_INTERVAL_S)
