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
    """Has the code that looks for runs, once it is written; without such claims there is none."""

    def __init__(self, module: Module, options: Options, cache: Cache) -> None:
        """Remember what is asked."""
        self._module, self._options, self._cache = module, options, cache
        self.code: LivenessCode | None = None

    def write(self, words: int, indexes: StateIdFormat) -> Iterator[None]:
        """Write it in two steps, for states of so many words: what all specs share comes first."""
        names = self._options.properties
        if self._module.has_temporal_claims(names):
            from modelcheck.explicit.liveness.native.compilation import LivenessCode  # slow to load

            self.code = LivenessCode(self._cache, words, indexes)
            yield
            self.code.write(self._module, self._options)

    def begin(self) -> None:
        """Let it be compiled during the search."""
        if self.code is not None:
            self.code.begin()
