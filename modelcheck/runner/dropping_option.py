"""The option `--drop-dead-messages`: what excludes it, and how a manifest's model implies it."""

from __future__ import annotations

from dataclasses import replace
from typing import TYPE_CHECKING

from modelcheck.engines.options import Engine, EngineOptions
from modelcheck.runner.errors import ExclusiveOptions
from modelcheck.source.diagnostic import ConfigError

if TYPE_CHECKING:
    from pathlib import Path


def validate_dropping(engine: EngineOptions, *, is_hunt: bool, has_graph: bool = False) -> None:
    """Raise `ConfigError` (MC312) if the option is given with one that excludes it."""
    conflict = _conflict(engine, is_hunt=is_hunt, has_graph=has_graph)
    if engine.drops_dead_messages and conflict is not None:
        raise ConfigError(ExclusiveOptions("--drop-dead-messages", *conflict))


def with_dropping_of_model(
    engine: EngineOptions, path: Path, model: str | None, *, is_hunt: bool, has_graph: bool = False
) -> EngineOptions:
    """Switch the option on if `model` of the spec file `path` has it, and no other excludes it."""
    if model is None or _conflict(engine, is_hunt=is_hunt, has_graph=has_graph):
        return engine
    from modelcheck.manifests.parser import get_model, read_manifest  # seldom needed

    is_implied = get_model(read_manifest(path), model).drops_dead_messages
    return replace(engine, drops_dead_messages=engine.drops_dead_messages or is_implied)


def _conflict(engine: EngineOptions, *, is_hunt: bool, has_graph: bool) -> tuple[str, str] | None:
    """Return an option that excludes dropping, and why."""
    conflicts = (
        (engine.store is not None, "--store", "only a search in memory drops them"),
        (engine.cluster is not None, "--cluster", "only a search in memory drops them"),
        (is_hunt, "--hunt", "a hunt stores no states"),
        (has_graph, "--graph", "a graph shows every state"),
        (engine.engine is Engine.PYTHON, "--engine python", "only compiled code drops them"),
    )
    return next(((flag, why) for is_present, flag, why in conflicts if is_present), None)
