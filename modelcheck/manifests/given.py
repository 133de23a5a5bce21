"""Parameters, as calls and manifests give them."""

from __future__ import annotations

from typing import TypeAlias

RawParameters: TypeAlias = tuple[tuple[str, str], ...]
"""A name and a text each, as it was typed."""
