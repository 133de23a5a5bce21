"""Run every lint on a spec, or on a file that cannot be executed."""

from __future__ import annotations

from typing import TYPE_CHECKING

from modelcheck.frontend.lints.effects import check_effects
from modelcheck.frontend.lints.methods import check_methods
from modelcheck.frontend.lints.names import check_import_time_names, check_names
from modelcheck.frontend.lints.source_index import File, SpecSource
from modelcheck.frontend.loader.user_modules import is_component_module
from modelcheck.frontend.syntax.missing_imports import with_missing_imports
from modelcheck.frontend.syntax.traversal import module_classes

if TYPE_CHECKING:
    import ast

    from modelcheck.frontend.loader.loader import LoadedFile
    from modelcheck.source.diagnostic import Diagnostic
    from modelcheck.source.span import SourceFile


def index_spec(loaded: LoadedFile, name: str) -> SpecSource:
    """Index the source of the spec class `name`."""
    files = {
        module: File(each.source, each.tree)
        for module, each in loaded.imported.items()
        if not is_component_module(module)
    }
    return SpecSource(File(loaded.source, loaded.tree), loaded.get_spec(name).node, files)


def lint_file(source: SourceFile, tree: ast.Module) -> list[Diagnostic]:
    """Return the certain errors in a file's declarations and specs, without executing it."""
    file = File(source, tree)
    diagnostics = [*check_import_time_names(file)]
    for spec in (SpecSource(file, each, {}) for each in module_classes(tree)):
        if any(file.api.resolve(x) == "Spec" for _, node in spec.classes for x in node.bases):
            diagnostics += lint_spec(spec)
        elif not spec.is_closed and any(each.role for each in spec.methods):
            diagnostics += check_names(spec)  # Its base is in another file, or undefined.
    defined = file.global_names
    return [x if defined is None else with_missing_imports(x, defined) for x in diagnostics]


def lint_spec(spec: SpecSource) -> list[Diagnostic]:
    """Return the certain errors in a spec class and in the code that it uses."""
    return [*check_names(spec), *check_effects(spec), *check_methods(spec)]
