"""Memory layout of the choice vector, which records a step's nondeterministic choices.

0        the length of the forced prefix; later choices take their first option
1        the number of choices made so far
2 ...    the selected option of each choice
64 ...   the number of options of each choice
"""

from __future__ import annotations

from typing import Final

PREFIX_LENGTH: Final = 0
CHOICE_COUNT: Final = 1
SELECTED_OFFSET: Final = 2
"""The offset of the selected options."""
MAX_CHOICES: Final = 62
"""The most choices in one step. With more, the step bails out to the Python engine."""
OPTION_COUNTS_OFFSET: Final = SELECTED_OFFSET + MAX_CHOICES
"""The offset of the option counts."""
CHOICE_VECTOR_WORDS: Final = OPTION_COUNTS_OFFSET + MAX_CHOICES
"""The number of words."""

PROGRESS_OFFSET: Final = CHOICE_VECTOR_WORDS
"""The offset of the progress word, in a vector that persists across calls."""
EXHAUSTED: Final = 2
"""The progress word is 0 before the first run, 1 after a run, and this after the last."""
