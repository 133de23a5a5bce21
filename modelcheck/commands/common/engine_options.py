"""Engine options: engine choice, symmetry reduction and worker count."""

from __future__ import annotations

from dataclasses import dataclass
from enum import Enum
from typing import TYPE_CHECKING, Final

if TYPE_CHECKING:
    from modelcheck.explicit.engines.result_cache import SearchRecord  # which loads LLVM


class Engine(Enum):
    """What explores."""

    AUTO = "auto"
    NATIVE = "native"
    PYTHON = "python"


@dataclass(frozen=True)
class EngineOptions:
    """By what a spec is explored; `workers` are those of compiled code, `None` as many as fit.

    `every_state` is what a search without symmetry has found, which was asked the same.
    """

    engine: Engine = Engine.AUTO
    is_symmetric: bool = True
    workers: int | None = None
    every_state: SearchRecord | None = None


DEFAULT_ENGINE_OPTIONS: Final = EngineOptions()
