"""The built-in parameter `History.promises`, which switches on guarantees that are not promised."""

from __future__ import annotations

from collections.abc import Mapping
from typing import Final

from modelcheck.frontend.errors.loading import ParameterTypeMismatch
from modelcheck.frontend.loader.import_hooks import ParameterOverrides
from modelcheck.source.diagnostic import ConfigError

PROMISES_PARAMETER: Final = "History.promises"
HISTORY_MODULE: Final = "modelcheck.guarantees.history"

_CONSTANTS: Final = {"all": "PROMISES_ALL", "finite": "PROMISES_FINITE"}
"""For each value of the parameter, the constant of `HISTORY_MODULE` that it makes true."""


def split_promises(parameters: Mapping[str, str]) -> tuple[dict[str, str], str | None]:
    """Return the spec's own parameters, and the value of `History.promises`, if it is given.

    Raises: `ConfigError` (MC112) for an invalid value.
    """
    others = dict(parameters)
    text = others.pop(PROMISES_PARAMETER, None)
    if text is not None and text not in _CONSTANTS:
        expected = " or ".join(f"`{each}`" for each in _CONSTANTS)
        hint = f"write `-p {PROMISES_PARAMETER}=all`, and select guarantees with `--property`"
        raise ConfigError(ParameterTypeMismatch(PROMISES_PARAMETER, f"`{text}`", expected, hint))
    return others, text


def promises_overrides(promises: str | None) -> ParameterOverrides:
    """Return the module overrides for a value from `split_promises`."""
    return {} if promises is None else {HISTORY_MODULE: {_CONSTANTS[promises]: True}}
