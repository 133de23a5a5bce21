"""Diagnostics for logs whose guarantees cannot be decided."""

from __future__ import annotations

from collections.abc import Sequence
from typing import Final

from modelcheck.source.diagnostic import ConfigError, Diagnostic
from modelcheck.source.quoting import did_you_mean, quote_names

_MAX_NAMED: Final = 12


class RepeatedBroadcast(Diagnostic):
    """A message has two senders or topics, so a delivery could belong to either broadcast."""

    code = "MC830"
    message_template = "the message {value} was already broadcast at {first}"
    help_template = (
        "name a key that is unique with `--message-key`, or several that deliveries have too, as "
        "in `--message-key {keys}` (`--sender-key` names the sender's); if values may repeat, "
        "and each copy must be delivered, give `--allow equal-messages`"
    )
    value: str
    first: str
    keys: str


class ScatteredProcess(Diagnostic):
    """The events of one process are in files that have no order."""

    code = "MC831"
    message_template = (
        "process `{process}` also has events in `{other}`, and their order is unknown"
    )
    help_template = (
        "for one process, concatenate the files, oldest first; for several, such as containers with"
        " one PID, give `--process-by-file`; classify separate runs alone"
    )
    process: str
    other: str


class UnknownName(Diagnostic):
    """An option names a guarantee or a process that the log does not have."""

    code = "MC832"
    message_template = "`{option}` names `{name}`, which is not a {what} of this log"
    help_template = "{advice}"
    option: str
    name: str
    what: str
    advice: str


class AmbiguousGroup(Diagnostic):
    """A process is in several consumer groups, and an event of it belongs to none in particular."""

    code = "MC833"
    message_template = "process `{process}` is in several groups: {groups}"
    help_template = "name it in one `--group` only, or log each of its consumers as its own process"
    process: str
    groups: str


def name_one_of(known: list[str]) -> str:
    listed = quote_names(known[:_MAX_NAMED]) + (", ..." if known[_MAX_NAMED:] else "")
    return f"name one of {listed}"


def unknown_name(option: str, name: str, what: str, known: list[str]) -> ConfigError:
    """Return the error for a name that is not among the `known` ones."""
    advice = did_you_mean(name, known) or name_one_of(known)
    return ConfigError(UnknownName(option, name, what, advice))


def check_names(option: str, names: Sequence[str], what: str, known: list[str]) -> None:
    """Raise `ConfigError` for the first of an option's `names` that is not `known`."""
    for name in names:
        if name not in known:
            raise unknown_name(option, name, what, known)
