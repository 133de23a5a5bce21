"""The type alias for parsed TOML values."""

from __future__ import annotations

from datetime import date, datetime, time
from typing import TypeAlias

TomlValue: TypeAlias = (
    bool | int | float | str | datetime | date | time | list["TomlValue"] | dict[str, "TomlValue"]
)
"""A value as parsed by `tomllib`."""
