"""Check that initial states map to initial states of the abstract spec.

Compiled code applies the refinement mapping, and the Python engine checks only the first state with
each image.
"""

from __future__ import annotations

import ctypes
from dataclasses import dataclass
from typing import TYPE_CHECKING

from modelcheck.explicit.abi.state_layout import layout_fields
from modelcheck.explicit.codegen.refinement import YES, mapping_symbol
from modelcheck.explicit.search.python_fallback import ReferenceFallback
from modelcheck.ir.claims import ClaimKind

if TYPE_CHECKING:
    from collections.abc import Callable

    from modelcheck.explicit.claim_hits import Hit
    from modelcheck.explicit.cpython.refinement import RefinementChecker
    from modelcheck.explicit.jit.tiered_compilation import CompiledSpec

    _Mapping = Callable[[bytes], bytes | None]
    """Returns the packed image of a state, or `None` if compiled code bails out."""


@dataclass(frozen=True, slots=True)
class InitialStateHit:
    """A hit in an initial state, with the state's index and canonical form."""

    index: int
    state: int
    hit: Hit


class InitialRefinementCheck:
    """Records the first violation of each refinement, and the first error, in initial states."""

    def __init__(self, fallback: ReferenceFallback, code: CompiledSpec) -> None:
        """Load the compiled refinement mappings from `code`."""
        self.hits: dict[tuple[ClaimKind, str], InitialStateHit] = {}
        self._fallback, self._code = fallback, code
        self._mappings = [
            (each, _load_mapping(each, fallback, code)) for each in fallback.claims.refinements
        ]
        self._checked_images: set[tuple[str, bytes]] = set()

    def check_state(self, index: int, state: bytes) -> None:
        """Check the initial state with this index.

        Raises: `SymmetryUnsound` if a mapping raises under symmetry reduction.
        """
        for checker, mapping in self._mappings:
            image = mapping(state)
            if image is not None:
                if (checker.name, image) in self._checked_images:
                    continue
                self._checked_images.add((checker.name, image))
            packed = int.from_bytes(state, "little")
            for hit in checker.check_initial_state(self._fallback.to_interned(packed)):
                if hit.kind is ClaimKind.EVALUATION:
                    self._fallback.record_mapping_error(checker.name, hit)
                key = hit.kind, hit.name
                self.hits.setdefault(
                    key, InitialStateHit(index, self._code.canonicalise(packed), hit)
                )

    @property
    def has_violation(self) -> bool:
        """Whether some initial state has a violation or an error."""
        return bool(self.hits)


def _load_mapping(
    checker: RefinementChecker, fallback: ReferenceFallback, code: CompiledSpec
) -> _Mapping:
    words = layout_fields(fallback.compiled.refinement(checker.name).abstract.fields).words
    out, engine = (ctypes.c_uint64 * words)(), code.kernel.engine
    prototype = ctypes.CFUNCTYPE(ctypes.c_int32, ctypes.c_char_p, ctypes.c_void_p)
    function = prototype(engine.get_function_address(mapping_symbol(checker.name)))

    def image(state: bytes) -> bytes | None:
        return bytes(out) if function(state, out) == YES else None

    return image
