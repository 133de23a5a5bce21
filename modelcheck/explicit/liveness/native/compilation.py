"""Generate and compile the liveness kernel and the spec's predicates for it."""

from __future__ import annotations

from dataclasses import dataclass
from functools import partial
from typing import TYPE_CHECKING, Final

from modelcheck.explicit.abi.errors import Unsupported
from modelcheck.explicit.jit.compiler import OptLevel
from modelcheck.explicit.jit.future import Future
from modelcheck.explicit.jit.tiered_compilation import object_code
from modelcheck.explicit.liveness.checker import liveness_claims
from modelcheck.explicit.liveness.native.entry_points import liveness_module
from modelcheck.explicit.liveness.native.loader import load_functions
from modelcheck.explicit.liveness.native.predicates import CompiledPredicates, compile_predicates

if TYPE_CHECKING:
    from modelcheck.explicit.abi.state_ids import StateIdFormat
    from modelcheck.explicit.jit.cache import Cache
    from modelcheck.explicit.liveness.native.emptiness import Functions
    from modelcheck.explicit.options import Options
    from modelcheck.explicit.search.interface import SearchResult
    from modelcheck.ir.module import Module

_OPTIMISE_THRESHOLD: Final = 1 << 18
"""With fewer steps than that, it takes longer to compile well than to look at them."""


@dataclass(frozen=True)
class _StoreFormat:
    """How states are stored, as far as code depends on it."""

    words: int
    indexes: StateIdFormat


class LivenessCode:
    """The code that looks for runs of a spec that break its claims.

    It is compiled quickly beside whatever is done meanwhile: for a long search, it is compiled well
    once that is over.
    """

    def __init__(self, cache: Cache, words: int, indexes: StateIdFormat) -> None:
        """Begin to compile what all specs share whose states have so many words."""
        self._cache, self._states = cache, _StoreFormat(words, indexes)
        self._shared = Future(partial(self._shared_code, self._states, OptLevel.QUICK))
        self._judges: CompiledPredicates | Unsupported = Unsupported(
            "what judges moments is not written"
        )
        self._judging: Future[bytes] | None = None

    def write(self, module: Module, options: Options) -> None:
        """Write what judges the moments of runs, for the claims that are asked for."""
        every = options.needs_fairness
        fair = [each.name for each in module.actions if every or each.fair is not None]
        claims = liveness_claims(module, options.properties)
        try:
            self._judges = compile_predicates(module, fair, claims)
        except Unsupported as why:
            self._judges = why

    @property
    def judges(self) -> CompiledPredicates:
        """What judges moments.  Raises: `Unsupported` where the class has to be asked."""
        if isinstance(self._judges, Unsupported):
            raise self._judges
        return self._judges

    def begin(self) -> None:
        """Compile the rest."""
        if isinstance(self._judges, CompiledPredicates):
            self._judging = Future(partial(self._code, self._judges.text, OptLevel.QUICK))

    def functions(self, found: SearchResult) -> Functions:
        """Give the functions that look in the states of a search.  Raises: as `judges`."""
        text, engine = self.judges.text, found.kernels[-1].engine
        states = _StoreFormat(found.arrays.words, found.arrays.indexes)
        care = OptLevel.QUICK if found.generated < _OPTIMISE_THRESHOLD else OptLevel.PLAIN
        judging, shared = self._judging, self._shared
        if judging is None or care is not OptLevel.QUICK:
            judging = Future(partial(self._code, text, care))
        if states != self._states or care is not OptLevel.QUICK:
            shared = Future(partial(self._shared_code, states, care))
        objects = judging.result(), shared.result()
        return Future(lambda: load_functions(objects, engine)).result()

    def _shared_code(self, states: _StoreFormat, care: OptLevel) -> bytes:
        return self._code(str(liveness_module(states.words, states.indexes)), care)

    def _code(self, text: str, care: OptLevel) -> bytes:
        return object_code(text, care, self._cache)
