"""Native engine options: workers, symmetry reduction, cache and optimisation level."""

from __future__ import annotations

from dataclasses import dataclass, field
from typing import TYPE_CHECKING

from modelcheck.explicit.jit.cache import Cache

if TYPE_CHECKING:
    from modelcheck.explicit.jit.compiler import OptLevel


@dataclass(frozen=True)
class NativeOptions:
    """Options of the native engine.

    `is_symmetric` enables symmetry reduction. `opt_level=None` selects tiered compilation; see
    `compile_spec`.
    """

    workers: int = 1
    is_symmetric: bool = True
    cache: Cache = field(default_factory=lambda: Cache(None))
    opt_level: OptLevel | None = None
