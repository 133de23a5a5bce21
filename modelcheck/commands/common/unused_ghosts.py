"""Warn about ghost fields that enlarge the state space but that no claim reads."""

from __future__ import annotations

from typing import TYPE_CHECKING

if TYPE_CHECKING:
    from modelcheck.ir.module import Module
    from modelcheck.semantics.results.verdict import Result


def unused_ghost_warning(spec: str, module: Module, result: Result) -> str | None:
    """Say which ghosts of the `spec` make states though no claim reads them."""
    if not result.unread:
        return None
    lines = {each.name: each.span.line for each in module.fields}
    named = " and ".join(f"`{name}` (line {lines[name]})" for name in result.unread)
    verb, them = ("makes", "it") if len(result.unread) == 1 else ("make", "them")
    return f"{spec}: {named} {verb} states, and no claim reads {them}"
