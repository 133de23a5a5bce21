"""Select an enabled step by its action and by arguments and choices that a caller wrote."""

from __future__ import annotations

from typing import TYPE_CHECKING, Final

from modelcheck.api.result_conversion import to_public_value
from modelcheck.commands.exploration.position import INIT_KEY
from modelcheck.explicit.cpython.value_conversion import to_value
from modelcheck.ir.values import Atom, format_value
from modelcheck.report.explanations.disabled_actions import disabled_action_lines
from modelcheck.source.spelling import did_you_mean

if TYPE_CHECKING:
    from collections.abc import Sequence

    from modelcheck.commands.exploration.position import Position
    from modelcheck.ir.values import Value
    from modelcheck.semantics.results.state_analysis import EnabledStep

_WIDTH: Final = 80
_MAX_LISTED: Final = 8


def select_step(
    position: Position,
    action: str | None,
    arguments: Sequence[object],
    choices: Sequence[object] | None,
) -> EnabledStep | str:
    """Return the one step whose arguments and choices start with these, or why there is none."""
    names = [*position.shared.action_indexes]
    if action is not None and action not in names:
        hint = did_you_mean(action, names) or f"there are {', '.join(names)}"
        return f"there is no action `{action}`; {hint}"
    steps = position.steps_of(action)
    called = [e for e in steps if _start_with([v for _, v in e.step.arguments], arguments)]
    chosen = [each for each in called if _start_with(each.step.choices, choices or ())]
    if len(chosen) == 1:
        return chosen[0]
    call = INIT_KEY if action is None else f"{action}({', '.join(map(str, arguments))})"
    if chosen:
        return f"{len(chosen):,} steps match {call}; add arguments or `choices`:{_listed(chosen)}"
    if called:
        return (
            f"{call} does not offer the choices {[*(choices or ())]}; there are:{_listed(called)}"
        )
    disabled = position.why_disabled(action or "", lambda each: _start_with(each, arguments))
    if disabled is not None:
        return "disabled: " + "\n".join(disabled_action_lines([disabled], _WIDTH))
    if steps:
        return f"{call} is not enabled; there are:{_listed(steps)}"
    blocked = (each for each in position.disabled if each.action == action)
    return "\n".join(
        [f"no step of `{action}` is enabled:", *disabled_action_lines(blocked, _WIDTH)]
    )


def _start_with(values: Sequence[Value], given: Sequence[object]) -> bool:
    return len(given) <= len(values) and all(map(_denotes, given, values))


def _denotes(given: object, value: Value) -> bool:
    """Return whether `given` is the value's public form, its text, or an object of the spec."""
    public = to_public_value(value)
    if isinstance(given, bool) != isinstance(public, bool) and isinstance(given, int):
        return False
    if given == public or (isinstance(given, str) and given == format_value(value)):
        return True
    try:
        return to_public_value(to_value(given)) == public
    except TypeError:  # A trace has a value such as a float by its text.
        return isinstance(value, Atom) and repr(given) == value.name


def _listed(steps: Sequence[EnabledStep]) -> str:
    more = [f"and {len(steps) - _MAX_LISTED:,} more"] if len(steps) > _MAX_LISTED else []
    return "".join(f"\n  {line}" for line in (*(each.key for each in steps[:_MAX_LISTED]), *more))
