"""Read the installed pure-Python packages that a spec imports, for the analyses of its source.

The Python tier is faster if no code compares identities or changes frozen objects, which
`observations.py` decides from the source.  If a spec has `import cachetools`, `declare.py` calls
`installed_modules` to get every file of that package, and of the packages that it imports in turn.
The files are only parsed; nothing is imported here.

Invariant: a package is returned whole or not at all.  The analyses assume the worst of a package
that is missing, which costs only speed.  They would trust a part of one as if it were the whole.

Tests: `tests/verdicts/test_folders.py`, `tests/unit/engines/python/tier/test_slow_modes.py`.
"""

from __future__ import annotations

import ast
import sys
from collections.abc import Collection, Sequence
from importlib.machinery import EXTENSION_SUFFIXES, PathFinder
from pathlib import Path
from typing import Final

from modelcheck.compiler.python_tier.effects import last_name
from modelcheck.lang.order import STANDARD_PACKAGES, is_standard_namespace
from modelcheck.loader.execution import UserModule
from modelcheck.loader.syntax.parser import parse, read_source
from modelcheck.loader.syntax.traversal import walk
from modelcheck.source.diagnostic import ConfigError, SpecError
from modelcheck.tier_runtime.module_places import Place

_MAX_BYTES: Final = 500_000
"""The total size of the sources to read, which bounds the cost at start-up."""


def imported_packages(nodes: Sequence[ast.AST]) -> dict[ast.AST, str]:
    """Return the top-level package of each absolute import that is not for type checkers only.

    `nodes` must include their descendants, as the result of `walk` does.
    The key is the statement for `from a.b import c`, and the `ast.alias` for `import a.b`.
    """
    executed = set(nodes)
    for node in nodes:
        if isinstance(node, ast.If) and last_name(node.test) == "TYPE_CHECKING":
            executed.difference_update(node.body)
    packages: dict[ast.AST, str] = {}
    for node in executed:
        if isinstance(node, ast.Import):
            packages |= {alias: _top_level(alias.name) for alias in node.names}
        elif isinstance(node, ast.ImportFrom) and not node.level:
            packages[node] = _top_level(node.module or "")
    return packages


def has_namesake(standard_name: str) -> bool:
    """Return whether a standard module's name would import another, like a user's `sched.py`."""
    if standard_name in sys.modules:
        return not is_standard_namespace(getattr(sys.modules[standard_name], "__dict__", {}))
    file = getattr(PathFinder.find_spec(standard_name), "origin", None)
    namespace = {"__name__": standard_name, "__file__": file}
    return file is not None and not is_standard_namespace(namespace)


def _top_level(module_name: str) -> str:
    return module_name.partition(".")[0]


def installed_modules(modules: Sequence[UserModule], skipped: Collection[str]) -> list[UserModule]:
    """Return the modules of the packages that `modules` import, directly or not.

    A package is read whole, since a step may import more of it.  One that is `skipped`, not
    loaded, too large or not pure Python is left out.

    `skipped` has the top-level packages that the analyses trust without reading them.  Packages are
    found through `sys.modules`, so the spec must have been executed.
    """
    seen = {*skipped, *STANDARD_PACKAGES, *(_top_level(module.name) for module in modules)}
    remaining_bytes = _MAX_BYTES
    worklist = [*modules]
    for module in worklist:  # grows during iteration
        for package in sorted({*imported_packages(walk(module.tree)).values()} - seen):
            seen.add(package)
            try:
                files = _source_files(package)
                size = sum(file.stat().st_size for file in files.values())
                if size <= remaining_bytes:
                    # The list is complete before it is added, so an error leaves out the package.
                    worklist += [*map(_read_module, files, files.values())]
                    remaining_bytes -= size
            except (OSError, ConfigError, SpecError):
                continue
    return worklist[len(modules) :]


def _source_files(package: str) -> dict[str, Path]:
    """Return the files of a loaded pure-Python package, by module name; of any other, none."""
    root = Path(getattr(sys.modules.get(package), "__file__", None) or "")
    if root.stem == "__init__":
        files, folder = sorted(root.parent.rglob("*")), root.parents[1]
    else:  # a single module
        files, folder = [root], root.parent
    has_extension = any(file.name.endswith(tuple(EXTENSION_SUFFIXES)) for file in files)
    if root.suffix != ".py" or has_extension:
        return {}
    return {
        ".".join(file.relative_to(folder).with_suffix("").parts).removesuffix(".__init__"): file
        for file in files
        if file.suffix == ".py"
    }


def _read_module(name: str, file: Path) -> UserModule:
    # A file of the package that nothing has imported yet has no globals.
    namespace = getattr(sys.modules.get(name), "__dict__", {})
    module = UserModule(name, read_source(file, str(file)), namespace, Place.INSTALLED)
    # Preset the cached property `tree`.  Its getter would also rewrite `@process` methods, of which
    # a library has none.
    vars(module)["tree"] = parse(module.source)
    return module
