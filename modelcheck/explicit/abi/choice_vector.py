"""Memory layout of the choice vector, which records a step's nondeterministic choices.

0        how many choices the run is given; those after it take their first option
1        how many it has made
2 ...    which option each of them takes
64 ...   of how many options
"""

from __future__ import annotations

from typing import Final

PREFIX_LENGTH: Final = 0
CHOICE_COUNT: Final = 1
SELECTED_OFFSET: Final = 2
"""Where the options that are taken begin."""
MAX_CHOICES: Final = 62
"""How many choices one run may make: more are for the reference engine."""
COUNTS: Final = SELECTED_OFFSET + MAX_CHOICES
"""Where the numbers of options begin."""
LENGTH: Final = COUNTS + MAX_CHOICES
"""How many words there are."""

PROGRESS_OFFSET: Final = LENGTH
"""Where, behind them, a place that outlives a call says how far its runs are."""
EXHAUSTED: Final = 2
"""It says 0 before the first run, 1 after one, and this after the last."""
