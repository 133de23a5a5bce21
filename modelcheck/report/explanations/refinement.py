"""Explain why a step matches no action of the abstract spec.

seen as Counters, the step leads
  from  echoed = {ZERO: 0, ONE: 2}
        ready = {ZERO: 0, ONE: 0}
  by    ready[ONE]: 0 -> 1
and no action of Counters matches it:
  echo       echoed[ONE]: 2 -> 3
  get_ready  disabled
"""

from __future__ import annotations

from typing import TYPE_CHECKING, Final

from modelcheck.ir.values import format_value
from modelcheck.report.terminal.layout import wrap_words
from modelcheck.report.traces.state_diff import diff_states

if TYPE_CHECKING:
    from modelcheck.ir.module import Module
    from modelcheck.semantics.results.verdict import RefinementViolation
    from modelcheck.semantics.trace import State

_MAX_SUCCESSORS_SHOWN: Final = 4


def explain_refinement_failure(
    abstract: Module, violation: RefinementViolation, width: int
) -> list[str]:
    """Return lines that explain why a step or initial state has no counterpart in `abstract`."""
    names = [each.name for each in abstract.fields]
    after, before = violation.after, violation.before
    if before is None:
        lead = [f"mapped to {abstract.name}, the initial state is"]
        lead += _labeled_lines("", 0, _format_state(names, after), width)
        instead = f"which is not an initial state of {abstract.name}:"
        candidates = [
            (name, [", ".join(_format_state(names, each)) for each in states])
            for name, states in violation.allowed
        ]
    else:
        lead = [f"mapped to {abstract.name}, the step goes"]
        lead += _labeled_lines("from", 4, _format_state(names, before), width)
        lead += _labeled_lines("by", 4, _format_changes(names, before, after), width)
        instead = f"and no action of {abstract.name} matches it:"
        candidates = [
            (name, [", ".join(_format_changes(names, before, each)) for each in states])
            for name, states in violation.allowed
        ]
    column = max((len(name) for name, _ in candidates), default=0)
    rows = [
        line
        for name, successors in candidates
        for line in _labeled_lines(name, column, _limit_successors(successors), width)
    ]
    return [*lead, instead, *rows]


def _format_state(names: list[str], state: State) -> list[str]:
    return [f"{name} = {format_value(value)}" for name, value in zip(names, state, strict=True)]


def _format_changes(names: list[str], before: State, after: State) -> list[str]:
    return [str(each) for each in diff_states(names, before, after)] or ["nothing changes"]


def _limit_successors(successors: list[str]) -> list[str]:
    if not successors:
        return ["disabled"]
    more = len(successors) - _MAX_SUCCESSORS_SHOWN
    return successors if more <= 0 else [*successors[:_MAX_SUCCESSORS_SHOWN], f"and {more} more"]


def _labeled_lines(label: str, label_width: int, texts: list[str], width: int) -> list[str]:
    """Return the wrapped `texts` as lines, with `label` before the first."""
    indent = 2 + (label_width + 2 if label_width else 0)
    lines = [line for text in texts for line in wrap_words(text, max(20, width - indent))]
    first = f"  {label:<{label_width}}  " if label_width else "  "
    return [f"{' ' * indent if number else first}{line}" for number, line in enumerate(lines)]
