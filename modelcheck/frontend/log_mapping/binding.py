"""Find the logged value of each parameter of an action or a mapping's function in an entry."""

from __future__ import annotations

from types import NoneType
from typing import TYPE_CHECKING, Final

from modelcheck.frontend.log_mapping.conversion import MismatchError, show
from modelcheck.frontend.log_mapping.errors import (
    MissingKey,
    UncheckedValue,
    WrongValue,
    entry_span,
)
from modelcheck.logs.entries import NO_RESULT, Outcome
from modelcheck.source.diagnostic import ConfigError

if TYPE_CHECKING:
    from collections.abc import Sequence

    from modelcheck.logs.entries import Call, Entry
    from modelcheck.runtime.description import TypeHint
    from modelcheck.runtime.structure import PyObject

ARGUMENTS: Final = "args"
"""The key of an array of positional arguments."""
RESULT: Final = "result"


def named_values(
    entry: Entry, names: Sequence[str], actor: str | None = None
) -> dict[str, PyObject]:
    """Return an entry's keys, with its positional arguments under the parameters' `names`.

    They are in `args`, or in Jepsen's `value`.  They start after `actor` if one is lacking.
    Raises: `ConfigError` if their number is wrong.
    """
    values = entry.fields
    is_jepsen = entry.call is not None and entry.call.is_jepsen
    key = "value" if is_jepsen else ARGUMENTS
    if key not in values or (key in names and not is_jepsen):
        return values
    values = dict(values)
    given = values.pop(key)
    unbound = [name for name in names if name not in values and name != RESULT]
    others = [name for name in unbound if name != actor]
    if is_jepsen and type(given) is dict and len(unbound) > 1 and given.keys() <= set(unbound):
        return values | given
    for targets in (unbound, others):
        if is_jepsen and given is None and not others:
            return values
        if is_jepsen and len(targets) == 1:
            return values | {targets[0]: given}
        if type(given) in {list, tuple} and len(given) == len(targets):
            return values | dict(zip(targets, given, strict=True))
    expected = f"an array of {', '.join(others)}" if others else "absent"
    advice = "declare one parameter for each logged argument"
    problem = WrongValue(entry.name, key, show(given), expected, advice, span=entry_span(entry))
    raise ConfigError(problem)


def is_dropped(call: Call | None, result: TypeHint | None) -> bool:
    """Return whether a call failed without effect and without a result to check."""
    is_boolean = result is not None and result.cls is bool
    return call is not None and call.outcome is Outcome.FAILED and not is_boolean


def logged_result(entry: Entry, hint: TypeHint) -> object:
    """Return the result of an entry, for an operation of the result type `hint`, or `NO_RESULT`.

    In Jepsen's formats the outcome is the result of a Boolean operation, such as compare-and-set.
    """
    call = entry.call
    if call is None:
        return entry.fields.get(RESULT, NO_RESULT)
    if call.outcome is Outcome.OPEN or (call.is_jepsen and hint.cls is NoneType):
        return NO_RESULT
    if call.outcome is Outcome.FAILED:
        return False
    if call.is_jepsen and hint.cls is bool and type(call.result) is not bool:
        return True
    return call.result


def require_result(entry: Entry, hint: TypeHint) -> None:
    """Reject a return that lacks the declared result, since any result would then conform."""
    call = entry.call
    if call is None or call.returned is None or call.outcome is not Outcome.RETURNED:
        return
    if hint.cls is not NoneType and logged_result(entry, hint) is NO_RESULT:
        problem = "its return has no key `result`"
        advice = "log the result under that key, or rename it with `@log.parser`"
        span = entry_span(call.returned)
        raise ConfigError(UncheckedValue(entry.name, problem, advice, span=span))


def wrong_value(entry: Entry, key: str, error: MismatchError, advice: str) -> ConfigError:
    """Return the error for a key of an entry that cannot be converted."""
    returned = entry.call.returned if key == RESULT and entry.call else None
    span = entry_span(returned or entry)
    value = show(error.value)
    return ConfigError(
        WrongValue(entry.name, key + error.path, value, error.expected, advice, span=span)
    )


def missing_key(entry: Entry, key: str, advice: str) -> ConfigError:
    """Return the error for a key that an entry lacks."""
    present = ", ".join(f"`{each}`" for each in entry.fields) or "none"
    return ConfigError(MissingKey(entry.name, key, present, advice, span=entry_span(entry)))
