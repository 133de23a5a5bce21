"""How much is compared: a part that shows most of it, or, with `FUZZ_SPECS`, all of it.

`FUZZ_SPECS=300 pytest tests/differential` makes up so many specs in each test that makes any,
others every time, and looks at every twin and at more states of every spec.
"""

from __future__ import annotations

import os
from typing import Final

GIVEN: Final = os.environ.get("FUZZ_SPECS")
IS_FULL: Final = GIVEN is not None


def made_up(usual: int) -> int:
    """Give how many specs are made up, where it is usually so many."""
    return int(GIVEN or usual)


def examples(usual: int, all_: int) -> int:
    """Give how many examples a law is tried on."""
    return all_ if IS_FULL else usual
