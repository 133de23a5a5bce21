"""Move the diagnostics inside the package's components to the user's line that constructs them."""

from __future__ import annotations

from collections.abc import Iterator, Sequence
from dataclasses import replace

from modelcheck.frontend.loader.user_modules import is_component_module
from modelcheck.frontend.lowering.core.component_instances import Instance
from modelcheck.frontend.lowering.core.context import LoweringContext
from modelcheck.source.diagnostic import Diagnostic, NotCompilable
from modelcheck.source.span import Span


def at_users_lines(diagnostics: Sequence[Diagnostic], context: LoweringContext) -> list[Diagnostic]:
    """Return the diagnostics with none in the package, which only its arguments can make wrong.

    A limit of the compiler there is dropped if one of the user's lines may explain it.
    """
    modules = context.loaded.local_modules()
    paths = {each.name: each.source.path for each in modules if is_component_module(each.name)}
    sites = dict(reversed([*_construction_sites(context.root, paths, None)]))
    own = [each for each in diagnostics if each.span.path not in sites]
    moved = {
        (each.code, sites[each.span.path]): replace(each, span=sites[each.span.path])
        for each in reversed(diagnostics)
        if each.span.path in sites and not (own and isinstance(each, NotCompilable))
    }
    return [*own, *reversed(moved.values())]


def _construction_sites(
    owner: Instance, paths: dict[str, str], outer: Span | None
) -> Iterator[tuple[str, Span]]:
    """Yield each file of the package that a component uses, with the nearest line of the user."""
    for each in owner.components.values():
        site = each.site if each.site and each.site.path not in paths.values() else outer
        for cls in each.cls.__mro__:
            if site is not None and cls.__module__ in paths:
                yield paths[cls.__module__], site
        yield from _construction_sites(each, paths, site)
