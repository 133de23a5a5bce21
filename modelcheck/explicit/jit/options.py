"""Native engine options: workers, symmetry reduction, cache and optimisation level."""

from __future__ import annotations

from dataclasses import dataclass, field
from typing import TYPE_CHECKING

from modelcheck.explicit.jit.cache import Cache

if TYPE_CHECKING:
    from modelcheck.explicit.jit.compiler import OptLevel


@dataclass(frozen=True)
class NativeOptions:
    """How compiled code explores: by how many workers, one state per orbit or all of them.

    `care` is that of the spec's own code, as in `code_of`.
    """

    workers: int = 1
    is_symmetric: bool = True
    cache: Cache = field(default_factory=lambda: Cache(None))
    care: OptLevel | None = None
