"""Spec discovery: decide statically whether a file defines a spec, else import it."""

from __future__ import annotations

from dataclasses import dataclass
from pathlib import Path
from typing import TypeAlias

from modelcheck.frontend.errors.loading import NoSpec
from modelcheck.frontend.loader.loader import load_spec_file
from modelcheck.frontend.syntax.base_classes import (
    BaseClassResolver,
    Classification,
    UnresolvedBase,
)
from modelcheck.frontend.syntax.parser import read_source
from modelcheck.frontend.syntax.symbol_table import imports_language
from modelcheck.host.supervisor import ChildCrash, call_in_child
from modelcheck.source.diagnostic import ConfigError, SpecError


@dataclass(frozen=True)
class Undetermined:
    """A file might define a spec, but nothing in it suggests so."""

    reason: str


DiscoveryAnswer: TypeAlias = bool | Undetermined


def defines_spec(path: Path, resolver: BaseClassResolver) -> DiscoveryAnswer:
    """Return whether the file at `path` defines a subclass of `Spec`.

    An unreadable file counts as a spec, so that checking it reports the error.  A file is executed
    only if it imports the language and has a base class that cannot be resolved statically.
    """
    try:
        kind = resolver.classify_file(path)
    except ConfigError:
        return True
    except SpecError:
        return _imports_language(path) or Undetermined(
            "not valid Python, and `modelcheck` is not imported"
        )
    if isinstance(kind, UnresolvedBase):
        return Undetermined(f"a base class comes from `{kind.module}`, which is not found")
    if kind is Classification.UNKNOWN:
        return _imports_language(path) and _probe_for_spec_in_child(path)
    return kind is Classification.SPEC


def _imports_language(path: Path) -> bool:
    """Return whether a file imports the language; an undecodable file might."""
    try:
        source = read_source(path, str(path))
    except (ConfigError, SpecError):
        return True
    return imports_language(path.resolve(), source.text, set())


def _probe_for_spec_in_child(path: Path) -> bool:
    try:
        return call_in_child(_defines_spec_when_imported, path)
    except ChildCrash:
        return True


def _defines_spec_when_imported(path: Path) -> bool:
    """Execute the file; on any error but "no spec", leave the report to its check."""
    try:
        load_spec_file(path, {})
    except SpecError as error:
        return not any(isinstance(each, NoSpec) for each in error.diagnostics)
    except ConfigError:
        return True
    return True
