"""Tell a library, which is checked as it is, from code that is written for the compiler.

When a spec does not compile, each construct that stops the compiler (a *limit*) gets a note on how
to rewrite it.  That is useless advice for a spec that drives, say, `cachetools.LRUCache`: its
author wants to check that code unchanged.  `tiers.py` calls `uncompiled_libraries` to name it
instead.

`ModuleOrigin.gets_rewrite_hints` guesses whether a user's module is written for the compiler.  It
is if it is not installed and imports `modelcheck` or a sort, or if it is a single file beside the
spec and has a type annotation.  Any other module outside the standard library counts as a library.
The guess may affect only messages, never the engine or a verdict.

The short note has no rewrites and no slow modes.  JSON still has those, and `--engine native` lists
what is not compiled.  The note is given in full if a line of the user's own looks like a mistake.

Tests: `tests/cli/reports/test_library_objects.py`.
"""

from __future__ import annotations

import ast
from collections.abc import Iterable, Iterator
from enum import Enum
from typing import Final

from modelcheck.compiler.python_tier.frame_inspection import value_of
from modelcheck.compiler.python_tier.installed_sources import imported_packages
from modelcheck.lang.order import STANDARD_PACKAGES
from modelcheck.lang.sorts import Sort
from modelcheck.loader.execution import UserModule
from modelcheck.loader.spec_file import LoadedFile
from modelcheck.source.diagnostic import Diagnostic
from modelcheck.source.span import SourceFile, Span

_NOT_LIBRARIES: Final = STANDARD_PACKAGES | {"modelcheck"}
_PLAIN_PACKAGES: Final = frozenset(
    {"__future__", "abc", "annotated_types", "collections", "copy", "dataclasses", "enum"}
    | {"functools", "itertools", "math", "modelcheck", "typing"}
)
"""The packages that add no attributes to a state, except through `_HIDDEN_ATTRIBUTES`.

A missing package only makes `--show` more lenient.  A wrong one makes it reject a valid name.
"""
_HIDDEN_ATTRIBUTES: Final = (
    *("setattr", "__setattr__", "__dict__", "vars", "make_dataclass", "namedtuple"),
    *("ChainMap", "UserDict", "UserList", "UserString", "partial"),
)
"""Names through which an object can get an attribute that the source does not spell out."""


def uncompiled_libraries(file: LoadedFile, limits: Iterable[Diagnostic]) -> tuple[str, ...]:
    """Return the sorted top-level names of the libraries that keep a spec from compiling.

    Those are the ones that contain one of `limits`, or have a class that is named at one.
    There are none if a limit in other code looks like a mistake, which the note must not hide.
    """
    # The local modules are the spec and `file.imported`: what it imports from its own folder, and
    # the components that come with `modelcheck`.
    by_path = {module.source.path: module for module in file.local_modules()}
    modules: set[str] = set()
    for limit in limits:
        module = by_path.get(limit.span.path)
        if module is None:
            continue
        looks_like_mistake = getattr(limit, "is_suspect", False)
        if looks_like_mistake and not _is_library(module.name, file):
            return ()
        modules.add(module.name)
        for cls in _object_classes_at(limit.span, module, file):
            modules.update(base.__module__ for base in cls.__mro__)
    libraries = {_package(name) for name in modules if _is_library(name, file)}
    if not libraries and "asyncio.events" in modules:  # No rewrite compiles an event loop.
        return ("asyncio",)
    return tuple(sorted(libraries))


def names_all_attributes(file: LoadedFile) -> bool:
    """Return whether the files in the spec's folder spell out each attribute of a state.

    Only then may `--show` reject a name for not occurring in those files, which
    `runner/spec_runner.py` does.  This does not use the guess of what is a library.
    """
    known = _PLAIN_PACKAGES.union(map(_package, file.imported))
    return all(
        known.issuperset(_imported_packages(module.source))
        and not module.source.mentions(*_HIDDEN_ATTRIBUTES)
        for module in file.local_modules()
        if _package(module.name) != "modelcheck"
    )


def _is_library(module_name: str, file: LoadedFile) -> bool:
    # Unlike `local_modules`, this finds user code in any folder, and no bundled component.
    module = file.user_module(module_name)
    if module is None:
        return _package(module_name) not in _NOT_LIBRARIES
    return module_name != file.name and not module.origin.gets_rewrite_hints


def _imported_packages(source: SourceFile) -> Iterable[str]:
    return imported_packages([*source.find(ast.Import, ast.ImportFrom)]).values()


def _object_classes_at(span: Span, module: UserModule, file: LoadedFile) -> Iterator[type]:
    """Yield the classes named on the first line of `span`, except those of immutable values."""
    for node in module.source.find(ast.Name, ast.Attribute):
        if node.lineno != span.line:
            continue
        cls = value_of(node, module.namespace)
        if not isinstance(cls, type) or _is_value_class(cls):
            continue
        # A neighbour's class often compiles, and its own limits are reported in its file.
        home = file.imported.get(cls.__module__)
        if home is None or not home.origin.is_neighbour:
            yield cls


def _is_value_class(cls: type) -> bool:
    is_frozen = getattr(vars(cls).get("__dataclass_params__"), "frozen", False)
    return is_frozen or issubclass(cls, (Enum, tuple, Sort, BaseException))


def _package(module: str) -> str:
    return module.partition(".")[0]
