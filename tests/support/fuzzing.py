"""The depth of the generators: fixed by default, and greater if `FUZZ_SPECS` is set.

`FUZZ_SPECS=300 pytest tests/differential` generates 300 specs per fuzz test, and compares more
states of each spec. It never decides whether a written case runs.
"""

from __future__ import annotations

import os
from typing import Final

_FUZZ_SPECS: Final = os.environ.get("FUZZ_SPECS")
IS_FUZZING: Final = _FUZZ_SPECS is not None


def fuzz_spec_count(default: int) -> int:
    """Return how many specs to generate: `FUZZ_SPECS`, or else `default`."""
    return int(_FUZZ_SPECS or default)


def example_count(default: int, fuzzing: int) -> int:
    """Return how many examples a property test should try."""
    return fuzzing if IS_FUZZING else default
