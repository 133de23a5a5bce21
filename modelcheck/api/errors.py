"""`CheckError` for a check without a result, and `ValueError` for an invalid argument."""

from __future__ import annotations

from collections.abc import Iterable, Mapping
from dataclasses import dataclass
from numbers import Real
from typing import cast

from modelcheck.loader.parameter_overrides import format_override
from modelcheck.manifests.parameters import RawParameters


@dataclass(frozen=True)
class Finding:
    """A diagnostic about a spec or a call, with its source location if it has one.

    Lines and columns start at 1.  `mc explain CODE` describes the code.
    """

    code: str
    message: str
    help: str
    path: str | None
    line: int | None
    column: int | None


class CheckError(Exception):
    """A check has no result: the spec, a parameter or a name is invalid, or the process died.

    `str(error)` is what `mc check` would print, including source lines. `findings` has every
    diagnostic as a `Finding`, with the same six attributes as the exception.

    ```pycon
    >>> from modelcheck import CheckError
    >>> try:
    ...     check("specs/outbox.py", parameters={"Ordr": 3})
    ... except CheckError as error:
    ...     print(error.code, error.help)
    MC111 did you mean `Order`?
    ```
    """

    def __init__(self, text: str, findings: tuple[Finding, ...], exit_code: int) -> None:
        """Store the rendered text and at least one diagnostic."""
        super().__init__(text, findings, exit_code)
        self.findings = findings
        self.exit_code = exit_code

    def __str__(self) -> str:
        """Return the rendered diagnostics."""
        return str(self.args[0])

    @property
    def code(self) -> str:
        """The error code of the first diagnostic."""
        return self.findings[0].code

    @property
    def message(self) -> str:
        """The message of the first diagnostic, without its location and source lines."""
        return self.findings[0].message

    @property
    def help(self) -> str:
        """The suggested fix of the first diagnostic."""
        return self.findings[0].help

    @property
    def path(self) -> str | None:
        """The file of the first diagnostic."""
        return self.findings[0].path

    @property
    def line(self) -> int | None:
        """The line of the first diagnostic."""
        return self.findings[0].line

    @property
    def column(self) -> int | None:
        """The column of the first diagnostic."""
        return self.findings[0].column


def validate_argument(name: str, value: object, is_valid: bool, expected: str) -> None:
    """Say what the argument `name` must be, unless it `is_valid`."""
    if not is_valid:
        message = f"`{name}` is {value!r}, and must be {expected}"
        raise ValueError(message)


def has_type(value: object, *types: type) -> bool:
    """Check the type of an argument; a bool does not count as a number."""
    return isinstance(value, types) and not isinstance(value, bool)


def validate_flags(**flags: object) -> None:
    """Check Boolean arguments."""
    for name, flag in flags.items():
        # A false value such as `None` can only mean off, but "off" would be true.
        validate_argument(name, flag, not flag or flag in (True, False), "True or False")


def validate_count(name: str, limit: int | None, minimum: int) -> None:
    """Check an optional integer limit."""
    is_valid = limit is None or (has_type(limit, int) and limit >= minimum)
    validate_argument(name, limit, is_valid, f"an integer of at least {minimum}")


def validate_time(time: float | None) -> None:
    """Check an optional time limit."""
    validate_argument("time", time, time is None or has_type(time, Real), "a number of seconds")
    validate_argument("time", time, time is None or time > 0, "more than 0")


def normalise_names(argument: str, names: Iterable[str]) -> tuple[str, ...]:
    """Return `names` as a tuple; a single string counts as one name."""
    expected = "a name or a list of names"
    validate_argument(argument, names, has_type(names, Iterable), expected)
    normalised = (names,) if isinstance(names, str) else tuple(names)
    validate_argument(argument, names, all(has_type(name, str) for name in normalised), expected)
    return normalised


def serialize_parameters(parameters: Mapping[str, object] | None) -> RawParameters:
    """Return the items, with the values in `-p` syntax."""
    overrides = parameters or {}
    is_valid = has_type(overrides, Mapping) and all(has_type(name, str) for name in overrides)
    validate_argument("parameters", parameters, is_valid, "a mapping from names to values")
    return tuple((name, _serialize_parameter(value)) for name, value in overrides.items())


def _serialize_parameter(value: object) -> str:
    return format_override(tuple(cast("list[object]", value)) if isinstance(value, list) else value)
