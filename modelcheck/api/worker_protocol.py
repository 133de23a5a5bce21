"""Request and response types exchanged with the child process."""

from __future__ import annotations

from dataclasses import dataclass
from typing import TYPE_CHECKING, TypeAlias

if TYPE_CHECKING:
    from modelcheck.api.errors import CheckError
    from modelcheck.api.result import CheckResult


@dataclass(frozen=True)
class WorkerRequest:
    """The arguments of a check; fields match the `mc check` options of the same name.

    `text` is the source of `spec` if it has no file, as in a notebook.  With `alone`, only the
    variant is checked, not its base spec.
    """

    spec: str
    text: str | None = None
    parameters: tuple[tuple[str, object], ...] = ()
    model: str | None = None
    claims: tuple[str, ...] = ()
    variant: str | None = None
    alone: bool = False
    keep_going: bool = False
    within: tuple[str, ...] = ()
    regardless: bool = False
    needs_fairness: bool = False
    engine: str = "auto"
    symmetry: bool = True
    workers: int | None = None
    max_states: int | None = None
    max_depth: int | None = None
    time: float | None = None
    memory: int | None = None
    store: str | None = None
    cluster: str | None = None
    cross_check: int | None = None


WorkerResponse: TypeAlias = "CheckResult | CheckError"
