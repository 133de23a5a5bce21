"""Read the user's modules that a function may be the first to import, for the source analyses.

`observations.py` assumes the worst of a package that it has not read.  It trusts the rest of a
package of which it has read a part.  So if a method has `from . import audit`, it must be given
that file too.  The files are only parsed; nothing is imported here.

Tests: `tests/verdicts/test_late_imports.py`.
"""

from __future__ import annotations

import ast
import os
from collections.abc import Iterator, Sequence
from contextlib import suppress
from importlib.util import resolve_name
from pathlib import Path

from modelcheck.compiler.python_tier.effects import last_name
from modelcheck.loader.execution import UserModule
from modelcheck.loader.syntax.parser import read_source
from modelcheck.loader.syntax.traversal import of_type, walk
from modelcheck.source.diagnostic import ConfigError, SpecError
from modelcheck.tier_runtime.module_places import Place


def late_modules(modules: Sequence[UserModule]) -> list[UserModule]:
    """Return the further modules that the import statements in functions lead to."""
    modules = [module for module in modules if module.place is not Place.CHECKER]
    # For each top-level name that the analyses trust, the folder in which an import finds it.
    roots = {module.name.partition(".")[0]: _root(module) for module in modules}
    seen = {module.name for module in modules}
    found: list[UserModule] = []
    pending = [
        name
        for module in modules
        for name in _imported_names(module, _within_functions(walk(module.tree)))
    ]
    for name in pending:  # grows during iteration
        package = name.partition(".")[0]
        if name in seen or package not in roots:
            continue
        seen.add(name)
        parent = name.rpartition(".")[0]
        pending.append(parent)
        stem = Path(roots[package], *name.split("."))
        for file, base in (stem / "__init__.py", name), (Path(f"{stem}.py"), parent):
            if not os.path.isfile(file):  # noqa: PTH113  # `Path.is_file` may raise
                continue
            # A file that cannot be parsed cannot be imported either.
            with suppress(ConfigError, SpecError):
                namespace = {"__name__": name, "__file__": str(file), "__package__": base}
                source = read_source(file, os.path.relpath(file))
                module = UserModule(name, source, namespace, Place.ELSEWHERE)
                pending += _imported_names(module, walk(module.tree))
                found.append(module)
    return found


def _root(module: UserModule) -> Path:
    """Return the folder that has the top-level package of a module."""
    file = Path(str(module.namespace.get("__file__")))
    packages = Path(*str(module.namespace.get("__package__") or "").split("."))
    return file.parents[: len(packages.parts) + 1][-1]


def _imported_names(module: UserModule, nodes: Sequence[ast.AST]) -> Iterator[str]:
    """Yield the absolute name of all that the statements among `nodes` import, module or not."""
    for statement in of_type(nodes, ast.Import):
        yield from (alias.name for alias in statement.names)
    for node in of_type(nodes, ast.ImportFrom):
        with suppress(ImportError):  # It is relative, and leads out of the package.
            package = str(module.namespace.get("__package__") or "")
            base = resolve_name("." * node.level + (node.module or ""), package)
            yield from (f"{base}.{alias.name}" for alias in node.names)


def computed_imports(nodes: Sequence[ast.AST]) -> list[ast.AST]:
    """Return the uses of `import_module` and `__import__` in functions, which may load anything."""
    names = {"import_module", "__import__"}
    names.update(x.asname for x in of_type(nodes, ast.alias) if x.name in names and x.asname)
    return [node for node in _within_functions(nodes) if last_name(node) in names]


def _within_functions(nodes: Sequence[ast.AST]) -> Sequence[ast.AST]:
    return walk(*of_type(nodes, ast.FunctionDef, ast.AsyncFunctionDef, ast.Lambda))
