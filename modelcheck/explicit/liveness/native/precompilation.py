"""Compile the liveness kernel in the background during the safety search."""

from __future__ import annotations

from typing import TYPE_CHECKING

if TYPE_CHECKING:
    from collections.abc import Iterator

    from modelcheck.explicit.abi.state_ids import StateIdFormat
    from modelcheck.explicit.jit.cache import Cache
    from modelcheck.explicit.liveness.native.compilation import LivenessCode
    from modelcheck.explicit.options import Options
    from modelcheck.ir.module import Module


class LivenessPrecompiler:
    """Builds the `LivenessCode` of a spec; `code` stays `None` if there is no temporal claim."""

    def __init__(self, module: Module, options: Options, cache: Cache) -> None:
        self._module, self._options, self._cache = module, options, cache
        self.code: LivenessCode | None = None

    def generate(self, words: int, id_format: StateIdFormat) -> Iterator[None]:
        """Generate the code in two stages, yielding in between; the shared kernel is first."""
        names = self._options.properties
        if self._module.has_temporal_claims(names):
            # slow to import
            from modelcheck.explicit.liveness.native.compilation import LivenessCode

            self.code = LivenessCode(self._cache, words, id_format)
            yield
            self.code.generate_predicates(self._module, self._options)

    def start_compiling(self) -> None:
        """Start compiling, in parallel with the search."""
        if self.code is not None:
            self.code.start_compiling()
