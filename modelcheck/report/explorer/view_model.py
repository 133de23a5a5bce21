"""View model of the explorer: plain data passed to its templates."""

from __future__ import annotations

from dataclasses import dataclass
from typing import TYPE_CHECKING

if TYPE_CHECKING:
    from modelcheck.report.explanations.violations import Line
    from modelcheck.semantics.results.state_analysis import DisabledAction, Status


@dataclass(frozen=True, slots=True)
class ModelView:
    """The spec's name and parameters, and the `covers` and `claims` that a search can aim for."""

    name: str
    description: str
    parameters: str
    false_assumptions: tuple[str, ...]
    covers: tuple[str, ...]
    claims: tuple[str, ...]


@dataclass(frozen=True, slots=True)
class ViolationView:
    """A claim that is false, or fails to evaluate, in the selected state."""

    name: str
    description: str
    because: tuple[Line, ...]
    raises: bool


@dataclass(frozen=True, slots=True)
class StatusView:
    """What is true of the selected state.

    `excluded_by` names the constraints that are false, and `error` is what the step into it raised.
    """

    status: Status
    violations: tuple[ViolationView, ...]
    reached: tuple[str, ...]
    excluded_by: tuple[str, ...]
    error: str | None


@dataclass(frozen=True, slots=True)
class StepButton:
    """An enabled step.  `arguments` omits the process, and `detail` has its choices."""

    key: str
    action: str
    arguments: str
    detail: str
    description: str
    tags: tuple[str, ...]


@dataclass(frozen=True, slots=True)
class StepListView:
    """One page of the steps of a state that match the filter, grouped by process.

    `total` counts the enabled steps, and `matching` those that pass the filter.
    """

    groups: tuple[tuple[str | None, tuple[StepButton, ...]], ...]
    total: int
    matching: int
    page: int
    pages: int
    disabled: tuple[tuple[str | None, tuple[DisabledAction, ...]], ...]
    omitted_disabled: int
