"""A state graph, or its projection onto some parts of the state, with the claims' hits."""

from __future__ import annotations

from dataclasses import dataclass
from typing import TYPE_CHECKING, Final

if TYPE_CHECKING:
    from modelcheck.ir.claims import ClaimKind
    from modelcheck.ir.values import Value
    from modelcheck.semantics.results.verdict import Reason

MAX_NODES: Final = 2000
"""A larger graph is neither legible nor quick to lay out."""


@dataclass(frozen=True, slots=True)
class GraphMark:
    """A violated claim or a reached cover.  For an evaluation error, `name` is what raised."""

    kind: ClaimKind
    name: str


@dataclass(frozen=True, slots=True)
class GraphNode:
    """The states that have these values.  A flag or mark is set if it applies to any of them.

    `is_expanded` is false if a constraint or a limit hides the steps of all of them.
    """

    values: tuple[Value, ...]
    marks: tuple[GraphMark, ...]
    is_initial: bool
    is_final: bool
    is_expanded: bool


@dataclass(frozen=True, slots=True)
class GraphEdge:
    """The steps from one node to another, which are given by their indexes."""

    source: int
    target: int
    labels: tuple[str, ...]
    marks: tuple[GraphMark, ...]
    is_fault: bool
    """Whether all of the steps are faults."""


@dataclass(frozen=True, slots=True)
class StateGraph:
    """A graph whose nodes have a value for each of `columns`.

    A projection omits the steps that leave its values unchanged, unless they have a mark.
    `stopped` is why the graph is incomplete.  With `is_modulo_shifts`, monotonic values are
    relative to the least in their state.
    """

    columns: tuple[str, ...]
    nodes: tuple[GraphNode, ...]
    edges: tuple[GraphEdge, ...]
    is_projection: bool
    is_modulo_shifts: bool
    stopped: Reason | None
