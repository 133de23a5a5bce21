"""The built-in parameter `History.promises=all`, which switches on every guarantee."""

from __future__ import annotations

from collections.abc import Mapping
from typing import Final

from modelcheck.frontend.errors.loading import ParameterTypeMismatch
from modelcheck.frontend.loader.import_hooks import ParameterOverrides
from modelcheck.source.diagnostic import ConfigError

ALL_PROMISES: Final = ("History.promises", "all")
"""The name and the only value of the parameter."""

HISTORY_MODULE: Final = "modelcheck.guarantees.history"

ALL_PROMISES_OVERRIDES: Final[ParameterOverrides] = {HISTORY_MODULE: {"PROMISES_ALL": True}}


def split_all_promises(parameters: Mapping[str, str]) -> tuple[dict[str, str], bool]:
    """Return the spec's own parameters, and whether all guarantees are switched on.

    Raises: `ConfigError` (MC112) for any value but `all`.
    """
    name, value = ALL_PROMISES
    others = dict(parameters)
    text = others.pop(name, None)
    if text is not None and text != value:
        hint = f"write `-p {name}={value}`, and select guarantees with `--property`"
        raise ConfigError(ParameterTypeMismatch(name, f"`{text}`", f"`{value}`", hint))
    return others, text is not None
