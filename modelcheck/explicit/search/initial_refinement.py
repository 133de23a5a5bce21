"""Check that initial states map to initial states of the abstract spec.

Steps are judged by compiled code.  It maps initial states as well, and the class looks at the
first of those that are mapped to one: the others are as good.
"""

from __future__ import annotations

import ctypes
from dataclasses import dataclass
from typing import TYPE_CHECKING

from modelcheck.explicit.abi.layout import layout_fields
from modelcheck.explicit.codegen.refinement import YES, mapping_symbol
from modelcheck.explicit.search.fallback import ReferenceFallback, SymmetryUnsound
from modelcheck.ir.claims import ClaimKind

if TYPE_CHECKING:
    from collections.abc import Callable

    from modelcheck.explicit.cpython.refinement import RefinementChecker
    from modelcheck.explicit.hits import Hit
    from modelcheck.explicit.jit.tiered_compilation import CompiledSpec

    _Image = Callable[[bytes], bytes | None]
    """Gives what a state is mapped to; `None` where the class has to tell."""


@dataclass(frozen=True, slots=True)
class InitialStateHit:
    """An initial state, by its number and as it is stored, and what was seen there."""

    number: int
    state: int
    hit: Hit


class InitialRefinementCheck:
    """What was seen of refinements in initial states: of each, and of what raised, the first."""

    def __init__(self, reference: ReferenceFallback, code: CompiledSpec) -> None:
        """Prepare to look at the states that `code` is about."""
        self.seen: dict[tuple[ClaimKind, str], InitialStateHit] = {}
        self._reference, self._code = reference, code
        self._images = [
            (each, _image(each, reference, code)) for each in reference.judge_of.refined
        ]
        self._known: set[tuple[str, bytes]] = set()

    def look(self, number: int, state: bytes) -> None:
        """Look at the initial state of this number.

        Raises: `SymmetryUnsound` where a mapping raises, and not every state is looked at.
        """
        for refined, image_of_it in self._images:
            image = image_of_it(state)
            if image is not None:
                if (refined.name, image) in self._known:
                    continue
                self._known.add((refined.name, image))
            packed = int.from_bytes(state, "little")
            for hit in refined.of_start(self._reference.known(packed)):
                if hit.kind is ClaimKind.EVALUATION:
                    if self._reference.is_symmetric:
                        raise SymmetryUnsound
                    self._reference.raisers.add(refined.name)
                key = hit.kind, hit.name
                self.seen.setdefault(
                    key, InitialStateHit(number, self._code.canonical(packed), hit)
                )

    @property
    def has_violation(self) -> bool:
        """Whether something is wrong."""
        return bool(self.seen)


def _image(refined: RefinementChecker, reference: ReferenceFallback, code: CompiledSpec) -> _Image:
    words = layout_fields(reference.compiled.refinement(refined.name).abstract.fields).words
    out, engine = (ctypes.c_uint64 * words)(), code.kernel.engine
    kind = ctypes.CFUNCTYPE(ctypes.c_int32, ctypes.c_char_p, ctypes.c_void_p)
    function = kind(engine.get_function_address(mapping_symbol(refined.name)))

    def image(state: bytes) -> bytes | None:
        return bytes(out) if function(state, out) == YES else None

    return image
