"""Classify a module once: where it lies, what it was written for, and what follows from that.

Several parts of the checker treat a "library" differently from a spec.  They draw the line in
different places on purpose, so each has a policy of `ModuleOrigin` that is named for its effect.
Whether a name or a class is Python's own is decided in `lang/order.py`, which every layer can use.

Tests: `tests/unit/loader/test_module_origin.py`.
"""

from __future__ import annotations

import ast
from typing import NamedTuple

from modelcheck.source.span import SourceFile
from modelcheck.tier_runtime.module_places import Place


def imports_checker(source: SourceFile) -> bool:
    """Return whether a file imports any part of `modelcheck`."""
    if not source.mentions("modelcheck"):
        return False  # without parsing
    names = [str(node.module) for node in source.find(ast.ImportFrom)]
    names += [alias.name for alias in source.find(ast.alias)]
    return any(name.partition(".")[0] == "modelcheck" for name in names)


class ModuleOrigin(NamedTuple):
    """The facts about an executed module, and the policies that depend on them."""

    place: Place
    is_in_package: bool
    declares_spec: bool
    """Whether it defines a spec or a component."""
    holds_sort: bool
    """Whether it defines or imports a sort."""
    imports_checker: bool
    """Whether it imports any part of `modelcheck`."""
    imports_language: bool
    """Whether it imports a name of the spec language, such as `require`."""
    has_annotations: bool

    @property
    def is_neighbour(self) -> bool:
        """Whether it is a single file beside the spec."""
        return self.place is Place.BESIDE_SPEC and not self.is_in_package

    @property
    def keeps_zero_counts(self) -> bool:
        """Whether its `Counter`s behave as in CPython: it was not written for the checker."""
        return not self.imports_checker

    @property
    def may_fill_caches(self) -> bool:
        """Whether a step may change its globals, as long as they behave as a cache."""
        return not self.declares_spec

    @property
    def gets_rewrite_hints(self) -> bool:
        """Whether notes say how to make it compile.  This is a guess, so only for messages."""
        is_typed_neighbour = self.is_neighbour and self.has_annotations
        return self.imports_checker or self.holds_sort or is_typed_neighbour

    @property
    def may_have_unreached_errors(self) -> bool:
        """Whether an unknown name or a `global` in it is an error only if that code runs."""
        return not self.imports_language
