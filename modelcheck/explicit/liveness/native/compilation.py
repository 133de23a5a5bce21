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
"""With fewer steps, optimising takes longer than it saves."""


@dataclass(frozen=True)
class _StoreFormat:
    """The parameters of the state store on which the liveness kernel depends."""

    words: int
    indexes: StateIdFormat


class LivenessCode:
    """The compiled liveness kernel and predicates of a spec.

    They are compiled unoptimised in the background, and again with optimisation if the state graph
    turns out to be large.
    """

    def __init__(self, cache: Cache, words: int, id_format: StateIdFormat) -> None:
        """Start compiling the kernel, which all specs with this state format share."""
        self._cache, self._states = cache, _StoreFormat(words, id_format)
        self._shared = Future(partial(self._shared_code, self._states, OptLevel.QUICK))
        self._judges: CompiledPredicates | Unsupported = Unsupported(
            "the liveness predicates have not been generated"
        )
        self._judging: Future[bytes] | None = None

    def write(self, module: Module, options: Options) -> None:
        """Generate the IR of the predicates of the selected claims."""
        needs_all_actions = options.needs_fairness
        fair = [each.name for each in module.actions if needs_all_actions or each.fair is not None]
        claims = liveness_claims(module, options.properties)
        try:
            self._judges = compile_predicates(module, fair, claims)
        except Unsupported as error:
            self._judges = error

    @property
    def judges(self) -> CompiledPredicates:
        """The generated predicates. Raises `Unsupported` if they could not be generated."""
        if isinstance(self._judges, Unsupported):
            raise self._judges
        return self._judges

    def begin(self) -> None:
        """Start compiling the predicates."""
        if isinstance(self._judges, CompiledPredicates):
            self._judging = Future(partial(self._code, self._judges.text, OptLevel.QUICK))

    def functions(self, result: SearchResult) -> Functions:
        """Link the kernel for the result of a search. Raises `Unsupported` like `predicates`."""
        text, engine = self.judges.text, result.kernels[-1].engine
        store_format = _StoreFormat(result.arrays.words, result.arrays.indexes)
        opt_level = OptLevel.QUICK if result.generated < _OPTIMISE_THRESHOLD else OptLevel.PLAIN
        predicates_object, kernel_object = self._judging, self._shared
        if predicates_object is None or opt_level is not OptLevel.QUICK:
            predicates_object = Future(partial(self._code, text, opt_level))
        if store_format != self._states or opt_level is not OptLevel.QUICK:
            kernel_object = Future(partial(self._shared_code, store_format, opt_level))
        objects = predicates_object.result(), kernel_object.result()
        return Future(lambda: load_functions(objects, engine)).result()

    def _shared_code(self, store_format: _StoreFormat, opt_level: OptLevel) -> bytes:
        return self._code(str(liveness_module(store_format.words, store_format.indexes)), opt_level)

    def _code(self, text: str, opt_level: OptLevel) -> bytes:
        return object_code(text, opt_level, self._cache)
