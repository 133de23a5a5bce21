"""Test depth: a representative sample by default, everything if `FUZZ_SPECS` is set.

`FUZZ_SPECS=300 pytest tests/differential` generates 300 specs per fuzz test, different ones on each
run, and checks every variant and more states of every spec.
"""

from __future__ import annotations

import os
from typing import Final

FUZZ_SPECS: Final = os.environ.get("FUZZ_SPECS")
IS_FULL: Final = FUZZ_SPECS is not None


def fuzz_spec_count(default: int) -> int:
    """Return how many specs to generate: `FUZZ_SPECS`, or else `default`."""
    return int(FUZZ_SPECS or default)


def example_count(default: int, thorough: int) -> int:
    """Return how many examples a property test should try."""
    return thorough if IS_FULL else default
