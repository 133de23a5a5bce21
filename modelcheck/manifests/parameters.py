"""Type alias for unparsed NAME=VALUE parameter settings."""

from __future__ import annotations

from typing import TypeAlias

RawParameters: TypeAlias = tuple[tuple[str, str], ...]
"""A name and a text each, as it was typed."""
