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
    """Return the diagnostics of a failed round, without those that only follow from others."""
    causes = [cause for cause in without_inferred_mistakes(context) if not _names_frame(cause)]
    # A *frame* is the record of a suspended process's locals.  It has no type if an `except` clause
    # that lowering has omitted saves its exception there.
    handlers = dict.fromkeys(context.omitted_handlers.values())
    omitted = [caught_in_process(handler) for handler in handlers]
    return [*(causes or omitted or context.diagnostics), *context.untyped_results]


def _names_frame(diagnostic: Diagnostic) -> bool:
    """Return whether it is about a frame, whose type stays open if a local cannot be compiled."""
    is_about_type = isinstance(diagnostic, UnsupportedType | UnknownAttribute)
    return is_about_type and frame_label(diagnostic.type) is not None


def at_users_lines(diagnostics: Sequence[Diagnostic], context: LoweringContext) -> list[Diagnostic]:
    """Return the diagnostics with none in the package, which only its arguments can make wrong.

    A limit of the compiler there is dropped if one of the user's lines may explain it.
    """
    modules = context.loaded.local_modules()
    paths = {
        module.name: module.source.path for module in modules if is_component_module(module.name)
    }
    # Both dicts are built in reverse, so that the first entry for a key wins.
    sites = dict(reversed([*_construction_sites(context.root, paths, None)]))
    own = [diagnostic for diagnostic in diagnostics if diagnostic.span.path not in sites]
    moved = {
        (diagnostic.code, sites[diagnostic.span.path]): replace(
            diagnostic, span=sites[diagnostic.span.path]
        )
        for diagnostic in reversed(diagnostics)
        if diagnostic.span.path in sites and not (own and isinstance(diagnostic, NotCompilable))
    }
    return [*own, *reversed(moved.values())]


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
