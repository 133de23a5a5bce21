"""Results of analyses beside the verdicts: of a counterexample, and of a state graph."""

from __future__ import annotations

from typing import TYPE_CHECKING, Final

from modelcheck.source.frozen import frozen

if TYPE_CHECKING:
    from modelcheck.ir.claims import ClaimKind
    from modelcheck.ir.values import Value
    from modelcheck.results.verdict import PropertyResult, Reason
    from modelcheck.semantics.trace import Binding, Step


@frozen(slots=True)
class NecessaryStep:
    """A necessary step of a trace, and the first step that is disabled without it.

    If `first_disabled` is `None`, all other steps remain enabled but the claim is not violated.
    """

    number: int
    first_disabled: int | None


@frozen(slots=True)
class PointOfNoReturn:
    """The step after which every continuation violates the claim; 0 is the initial state.

    `is_first` means that the violation was shown to be avoidable before it.  Each of `alternatives`
    is a sequence of steps, enabled before it, after which it is harmless.
    """

    number: int
    is_first: bool
    alternatives: tuple[tuple[Step, ...], ...]


@frozen(slots=True)
class StarvedAction:
    """An action that is enabled in a lasso's loop but never taken there.

    It is enabled after step `enabled_after`, and disabled after step `disabled_after`, if any.
    """

    action: str
    arguments: Binding
    enabled_after: int
    disabled_after: int | None


@frozen(slots=True)
class TraceAnalysis:
    """The analysis of a counterexample.  Step numbers refer to the original trace.

    `minimised` has only the necessary steps.  `point_of_no_return` is `None` if the violation is
    avoidable until the end, or if the search for it did not finish (`is_no_return_decided` is
    false).  `starved` applies to lassos, including stuttering ones.  `stopped` is the limit that
    ended the analysis early.
    """

    minimised: PropertyResult
    original_length: int
    """The number of steps in the original trace."""
    necessary_steps: tuple[NecessaryStep, ...]
    is_minimal: bool
    point_of_no_return: PointOfNoReturn | None
    is_no_return_decided: bool
    starved: tuple[StarvedAction, ...]
    stopped: Reason | None

    @property
    def is_complete(self) -> bool:
        """Whether the analysis finished before any limit was reached."""
        return (
            self.is_minimal
            and self.is_no_return_decided
            and (self.point_of_no_return is None or self.point_of_no_return.is_first)
        )


# --- A state graph, or its projection onto some parts of the state, with the claims' hits.

MAX_NODES: Final = 2000
"""A larger graph is neither legible nor quick to lay out."""


@frozen(slots=True)
class GraphMark:
    """A violated claim or a reached cover.  For an evaluation error, `name` is what raised."""

    kind: ClaimKind
    name: str


@frozen(slots=True)
class GraphNode:
    """The states that have these values.  A flag or mark is set if it applies to any of them.

    `is_expanded` is false if a constraint or a limit hides the steps of all of them.
    """

    values: tuple[Value, ...]
    marks: tuple[GraphMark, ...]
    is_initial: bool
    is_final: bool
    is_expanded: bool


@frozen(slots=True)
class GraphEdge:
    """The steps from one node to another, which are given by their indexes."""

    source: int
    target: int
    labels: tuple[str, ...]
    marks: tuple[GraphMark, ...]
    is_fault: bool
    """Whether all of the steps are faults."""


@frozen(slots=True)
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
