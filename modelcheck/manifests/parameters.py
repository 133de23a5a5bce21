"""Type alias for unparsed NAME=VALUE parameter settings."""

from __future__ import annotations

from typing import TypeAlias

RawParameters: TypeAlias = tuple[tuple[str, str], ...]
"""(name, value) pairs, with each value as typed on the command line."""
