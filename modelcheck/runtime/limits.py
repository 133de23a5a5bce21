"""The limit that stops a step that does not end, on both tiers."""

from typing import Final

MAX_ITERATIONS: Final = 1_000_000
"""The number of loop iterations after which a step is taken not to end."""
