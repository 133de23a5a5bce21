"""Choose which diagnostics of a failed lowering the user sees, and at which lines.

One mistake often causes further diagnostics, which `root_causes` drops.

A spec may also use *components* of this package, such as a network, whose methods are lowered with
it.  If `self.net = Network(...)` has an unsuitable argument, the diagnostic arises in the package's
file, which the user cannot change.  `at_users_lines` moves it to that constructor call.

Neither function returns an empty list if there was a diagnostic, so a failure stays a failure.

Tests: `tests/unit/compiler/test_components.py`, and the reports in `tests/errors/`.
"""

from __future__ import annotations

from collections.abc import Iterator, Sequence
from dataclasses import replace
from itertools import filterfalse

from modelcheck.compiler.lowering.core.context import (
    Instance,
    LoweringContext,
)
from modelcheck.compiler.lowering.core.type_errors import (
    without_inferred_mistakes,
)
from modelcheck.ir.values import frame_label
from modelcheck.loader.errors.expressions import caught_in_process
from modelcheck.loader.errors.typing import (
    UnknownAttribute,
    UnsupportedType,
)
from modelcheck.loader.user_modules import is_component_module
from modelcheck.source.diagnostic import Diagnostic, NotCompilable
from modelcheck.source.span import Span


def root_causes(context: LoweringContext) -> list[Diagnostic]:
    """Return the diagnostics of a failed lowering, without those that only follow from others."""
    # This drops nothing.  It turns an error into a note if its inferred type may be incomplete.
    diagnostics = without_inferred_mistakes(context)
    causes = [*filterfalse(_is_about_frame, diagnostics)]
    if not causes:
        # Only frames have failed.  Name the likely reason or, for lack of one, show the failures.
        causes = _omitted_handler_diagnostics(context) or context.diagnostics
    # `untyped_results` reports calls that only return `[]`, which matter only after a failure.
    return [*causes, *context.untyped_results]


def _omitted_handler_diagnostics(context: LoweringContext) -> list[Diagnostic]:
    """Report each `except` clause that lowering has left out, on the guess that it never runs.

    If such a clause saves its exception in a frame, that frame gets no type.
    """
    distinct_spans = dict.fromkeys(context.omitted_handlers.values())
    return [caught_in_process(span) for span in distinct_spans]


def _is_about_frame(diagnostic: Diagnostic) -> bool:
    """Return whether it is about a *frame*: the generated record of a suspended process's locals.

    A frame has no type if one of the locals fails to compile, so this is only a consequence.
    """
    is_about_type = isinstance(diagnostic, UnsupportedType | UnknownAttribute)
    return is_about_type and frame_label(diagnostic.type) is not None


def at_users_lines(diagnostics: Sequence[Diagnostic], context: LoweringContext) -> list[Diagnostic]:
    """Move each diagnostic in a component's file to the user's call that constructs it.

    The user's own come first.  Of those that move, one is kept for each code and constructor call.
    """
    sites = _sites_by_package_file(context)
    own = [diagnostic for diagnostic in diagnostics if diagnostic.span.path not in sites]
    moved: dict[tuple[str, Span], Diagnostic] = {}
    for diagnostic in reversed(diagnostics):  # so that the first overwrites its duplicates
        site = sites.get(diagnostic.span.path)
        # The package's code may fail to compile only because the user's code does.
        may_follow_from_own = bool(own) and isinstance(diagnostic, NotCompilable)
        if site is not None and not may_follow_from_own:
            moved[diagnostic.code, site] = replace(diagnostic, span=site)
    return [*own, *reversed(moved.values())]


def _sites_by_package_file(context: LoweringContext) -> dict[str, Span]:
    """Map the path of each component's file to the user's first constructor call that uses it.

    A diagnostic does not record its instance, so of two networks, the first is always blamed.
    """
    modules = context.loaded.local_modules()
    paths = {
        module.name: module.source.path for module in modules if is_component_module(module.name)
    }
    sites: dict[str, Span] = {}
    for path, site in _construction_sites(context.root, paths, outer=None):
        sites.setdefault(path, site)
    return sites


def _construction_sites(
    owner: Instance, paths: dict[str, str], outer: Span | None
) -> Iterator[tuple[str, Span]]:
    """Yield each file of the package that a component uses, with the nearest line of the user.

    `paths` has the package's files by module name, and `outer` is that line for `owner` itself.
    """
    for instance in owner.components.values():
        site = (
            instance.site if instance.site and instance.site.path not in paths.values() else outer
        )
        for cls in instance.cls.__mro__:
            if site is not None and cls.__module__ in paths:
                yield paths[cls.__module__], site
        yield from _construction_sites(instance, paths, site)
