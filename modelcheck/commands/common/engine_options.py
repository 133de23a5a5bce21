"""Engine options: engine choice, symmetry reduction and worker count."""

from __future__ import annotations

from dataclasses import dataclass
from enum import Enum
from typing import TYPE_CHECKING, Final

if TYPE_CHECKING:
    from modelcheck.explicit.liveness.result import LivenessMemo


class Engine(Enum):
    """The value of `--engine`."""

    AUTO = "auto"
    NATIVE = "native"
    PYTHON = "python"


@dataclass(frozen=True)
class EngineOptions:
    """How to search. `workers` is the native engine's thread count; `None` is automatic.

    Searches that share a `liveness_memo` check the liveness of a model only once.
    """

    engine: Engine = Engine.AUTO
    uses_symmetry: bool = True
    workers: int | None = None
    liveness_memo: LivenessMemo | None = None


DEFAULT_ENGINE_OPTIONS: Final = EngineOptions()
