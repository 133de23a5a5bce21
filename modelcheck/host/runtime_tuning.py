"""Tune CPython's garbage-collection threshold, GIL switch interval and limit on digits."""

from __future__ import annotations

import gc
import sys
from typing import Final

_GC_THRESHOLD: Final = 250_000
"""Allocations between young-generation collections.

A short check creates little cyclic garbage, and the default threshold costs a tenth of its time.
This one exceeds what the imports allocate.
"""
_GIL_SWITCH_INTERVAL_S: Final = 0.0002
"""Short, because each of the many calls into LLVM waits this long to retake the GIL."""


def tune_runtime() -> None:
    """Tune the interpreter for the rest of a process that only checks specs."""
    gc.freeze()  # Scanning a forked parent's objects would copy their pages.
    gc.set_threshold(_GC_THRESHOLD, *gc.get_threshold()[1:])  # Restoring it would trigger a GC.
    sys.setswitchinterval(_GIL_SWITCH_INTERVAL_S)
    sys.set_int_max_str_digits(0)  # Reports, digests and formulas print a spec's integers.
