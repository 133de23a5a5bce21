"""What a finished search hands to the cross-check: its transition system, code and states."""

from __future__ import annotations

from dataclasses import dataclass
from itertools import islice
from typing import TYPE_CHECKING

if TYPE_CHECKING:
    from collections.abc import Callable, Sequence

    from modelcheck.explicit.cpython.transition_system import TransitionSystem
    from modelcheck.explicit.jit.compiler import Kernel
    from modelcheck.explicit.search.initial_states import InitialStates
    from modelcheck.explicit.search.python_fallback import ReferenceFallback
    from modelcheck.explicit.symmetry.permutations import SymmetryGroup


@dataclass(frozen=True)
class NativeSample:
    """The code of a native search.  `sample` returns up to so many stored states, of all depths."""

    kernel: Kernel
    fallback: ReferenceFallback
    group: SymmetryGroup
    initial_states: InitialStates
    sample: Callable[[int], Sequence[int]]

    def initial_count(self, limit: int) -> int:
        """Return the number of initial states, or `limit` if that is less."""
        from modelcheck.explicit.search.initial_states import iter_packed_states  # loaded by now

        states = iter_packed_states(self.initial_states, self.fallback.layout.words * 8)
        return sum(1 for _ in islice(states, limit))


@dataclass(frozen=True)
class Searched:
    """The transition system of a search, and its compiled form if that is what ran."""

    system: TransitionSystem
    native: NativeSample | None = None


def evenly_spaced(count: int, size: int) -> list[int]:
    """Return up to `size` indexes below `count`, in ascending order and including the last."""
    return sorted({count - 1 - n * count // size for n in range(size if count else 0)})
