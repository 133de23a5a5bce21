"""Engine options: engine choice, symmetry reduction, worker count, store and cluster."""

from __future__ import annotations

from dataclasses import dataclass
from enum import Enum
from typing import TYPE_CHECKING, Final

if TYPE_CHECKING:
    from pathlib import Path

    from modelcheck.explicit.liveness.result import LivenessMemo


class Engine(Enum):
    """The value of `--engine`."""

    AUTO = "auto"
    NATIVE = "native"
    PYTHON = "python"


@dataclass(frozen=True)
class EngineOptions:
    """How to search. `workers` is the native engine's thread count; `None` is automatic.

    Searches that share a `liveness_memo` check the liveness of a model only once. `store` and
    `cluster` are the values of `--store` and `--cluster`.  `cross_check` is the number of steps to
    compare with a live instance: `None` is automatic, and 0 compares nothing, not even traces.
    """

    engine: Engine = Engine.AUTO
    uses_symmetry: bool = True
    workers: int | None = None
    liveness_memo: LivenessMemo | None = None
    store: Path | None = None
    cluster: str | None = None
    cross_check: int | None = None

    @property
    def is_sharded(self) -> bool:
        """Whether a sharded search is requested."""
        return self.store is not None or self.cluster is not None


DEFAULT_ENGINE_OPTIONS: Final = EngineOptions()
