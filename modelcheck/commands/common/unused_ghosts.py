"""Warn about ghost fields that enlarge the state space but that no claim reads."""

from __future__ import annotations

from typing import TYPE_CHECKING

if TYPE_CHECKING:
    from modelcheck.ir.module import Module
    from modelcheck.semantics.results.verdict import Result


def unused_ghost_warning(spec: str, module: Module, result: Result) -> str | None:
    """Return a warning that names the ghost fields that add states but are never read."""
    if not result.unused_ghosts:
        return None
    lines = {each.name: each.span.line for each in module.fields}
    names = " and ".join(f"`{name}` (line {lines[name]})" for name in result.unused_ghosts)
    verb, pronoun = ("makes", "it") if len(result.unused_ghosts) == 1 else ("make", "them")
    return f"{spec}: {names} {verb} states, and no claim reads {pronoun}"
