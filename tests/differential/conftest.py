"""Let false claims reach the prover, instead of the search that precedes it."""

from support.first_search import prover_alone  # noqa: F401  # an autouse fixture
