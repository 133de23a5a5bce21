"""Import hooks that apply parameter overrides and AST rewrites to user modules."""

from __future__ import annotations

import ast
import importlib
import os
import sys
import time
from collections.abc import Generator, Mapping, Sequence
from contextlib import contextmanager
from functools import lru_cache
from importlib.abc import MetaPathFinder
from importlib.machinery import ModuleSpec, PathFinder, SourceFileLoader
from importlib.util import decode_source
from pathlib import Path
from types import CodeType, ModuleType
from typing import Final, TypeAlias

from modelcheck.frontend.anew import (
    COMPONENTS,
    LIBRARY,
    Anew,
    folder_text,
    imported_since,
    is_beside,
    is_library,
)
from modelcheck.frontend.loader.user_modules import is_user_module
from modelcheck.frontend.outside import Again, Known, Steps
from modelcheck.frontend.syntax.canonical_iteration import INJECTED_GLOBALS, canonicalise_iteration
from modelcheck.frontend.syntax.parameters import LiteralValue, substitute_matching
from modelcheck.host.endings import outliving, vanish
from modelcheck.host.restoring import restored, surely, with_builtins
from modelcheck.host.watchdog import GiveUp, run_with_watchdog
from modelcheck.source.span import SourceFile

_OUTSIDE: Final = Known()
"""What was imported from elsewhere: as in `sys.modules`, it is there for the whole process."""

_ANEW: Final = Anew()
"""What all specs have anew, of the modules that are loaded."""


class ModuleTimeout(BaseException):
    """The time for a module is over; no `except Exception` of the module catches it."""


ParameterOverrides: TypeAlias = Mapping[str, Mapping[str, LiteralValue]]
"""By the name of a module, the values that its parameters have."""


def run_module(
    code: CodeType,
    module: ModuleType,
    folder: Path,
    given: ParameterOverrides,
    limit_s: float,
    give_up: GiveUp | None = None,
) -> dict[str, ModuleType]:
    """Run `code` as `module`, whose folder is importable; give the author's modules it imports.

    Those that `given` names have their parameters from there, as far as they have such.

    The author's modules in that folder are executed anew, and so are the components that come with
    the checker; those from elsewhere are as if they were, see `outside`.  Afterwards neither they
    nor `module` are in `sys.modules`.  What the module prints goes to standard error, and what it
    does to the process is undone: see `restored`.
    Raises: whatever the module raises; `Ended` where it would end the process; `ReplacedBuiltin`;
    `ModuleTimeout` after `limit_s` seconds.  Where it cannot be ended then, `give_up` is called.
    """
    names = dict(vars(module))
    clock, which, process = time.monotonic, os.getpid, os.getpid()

    def execute() -> None:
        try:
            sys.modules[module.__name__] = module
            exec(code, vars(module))  # noqa: S102  # a spec is a program, run at its author's wish
        finally:
            if which() != process:  # the module has forked
                vanish()

    def run(again: Again | None) -> dict[str, ModuleType]:
        end = clock() + limit_s

        def look() -> type[ModuleTimeout] | None:
            return ModuleTimeout if clock() >= end else None

        vars(module).clear()
        vars(module).update(names)
        steps = Steps(_OUTSIDE, folder, given, again)
        steps.read(code)
        with _isolated(module, folder, given, steps) as imported, outliving(), restored():
            run_with_watchdog(lambda: with_builtins(execute), look, give_up)
        return imported

    again: Again | None = None
    while True:
        try:
            return run(again)
        except Again as error:
            if error is again:
                raise
            again = error


@contextmanager
def _isolated(
    module: ModuleType, folder: Path, given: ParameterOverrides, steps: Steps
) -> Generator[dict[str, ModuleType]]:
    imported: dict[str, ModuleType] = {}
    path, finders, writes_no_bytecode = sys.path, sys.meta_path, sys.dont_write_bytecode
    folders, known = [*path], [*finders]
    others: dict[str, ModuleType] = {}
    beginning = folder_text(folder)
    hidden = {name: sys.modules[name] for name in _ANEW.names(beginning)}
    package = sys.modules[COMPONENTS.rpartition(".")[0]]
    if module.__name__ in sys.modules:
        hidden[module.__name__] = sys.modules[module.__name__]

    def undo() -> None:
        sys.dont_write_bytecode = writes_no_bytecode
        path[:], finders[:] = folders, known
        sys.path, sys.meta_path = path, finders
        sys.modules.pop(module.__name__, None)
        imported.update(imported_since(others, beginning))
        for name in imported:
            sys.modules.pop(name, None)
        sys.modules.update(hidden)
        vars(package).pop(LIBRARY.name, None)
        if COMPONENTS in hidden:
            setattr(package, LIBRARY.name, hidden[COMPONENTS])

    try:
        for name in hidden:
            del sys.modules[name]
        others.update(sys.modules)
        sys.path.insert(0, str(folder))
        sys.meta_path.insert(0, _UserModuleFinder(folder, given, steps))
        sys.dont_write_bytecode = True
        importlib.invalidate_caches()
        steps.begin()
        yield imported
        steps.end()
    finally:
        surely(undo)


class _UserModuleFinder(MetaPathFinder):
    """Finds the author's modules of source: those under a folder are read as the spec itself is."""

    def __init__(self, folder: Path, given: ParameterOverrides, steps: Steps) -> None:
        self._folder = folder_text(folder)
        self._given = given
        self._steps = steps

    def find_spec(
        self, fullname: str, path: Sequence[str] | None, target: ModuleType | None = None
    ) -> ModuleSpec | None:
        """Find what Python would find; where it is not a source of the author's, find nothing."""
        found = PathFinder.find_spec(fullname, path, target) or self._installed(fullname, path)
        if found is None or not isinstance(found.loader, SourceFileLoader):
            return None
        name, file, given = found.loader.name, found.loader.path, self._given.get(fullname)
        if is_library(fullname) or given is not None or is_beside(self._folder, found.origin):
            self._steps.leave()
            found.loader = _RewritingLoader(name, file, given or {}, self._steps)
        elif is_user_module(fullname, found.origin):
            found.loader = _OutsideLoader(name, file, self._steps)
        else:
            return None
        return found

    def _installed(self, fullname: str, path: Sequence[str] | None) -> ModuleSpec | None:
        """Ask the finders of others, such as that of a package installed to be edited."""
        others = (each for each in sys.meta_path if each not in (self, PathFinder))
        found = (each.find_spec(fullname, path) for each in others if hasattr(each, "find_spec"))
        return next((each for each in found if each is not None), None)


class _OutsideLoader(SourceFileLoader):
    """Loads a module from outside of the spec's folder, or gives it as it was."""

    def __init__(self, fullname: str, path: str, steps: Steps) -> None:
        super().__init__(fullname, path)
        self._steps = steps

    def get_code(self, fullname: str) -> CodeType | None:
        """Read the code, as it was compiled before if it was."""
        code = super().get_code(fullname)
        if code is not None:
            self._steps.read(code)
        return code

    def create_module(self, spec: ModuleSpec) -> ModuleType | None:
        """Give the module as another spec has had it, or leave it to be made."""
        return self._steps.find(spec)

    def exec_module(self, module: ModuleType) -> None:
        """Execute the module, unless it was there."""
        self._steps.execute(module, super().exec_module)


class _RewritingLoader(SourceFileLoader):
    """Loads a module from its source, with what `canonicalise_iteration` changes in it."""

    def __init__(
        self, fullname: str, path: str, given: Mapping[str, LiteralValue], steps: Steps
    ) -> None:
        super().__init__(fullname, path)
        self._given = given
        self._steps = steps

    def get_code(self, fullname: str) -> CodeType:
        """Compile the source; compiled files are not looked at."""
        filename = self.get_filename(fullname)
        data = self.get_data(filename)
        code = (
            _compiled(filename, data, self._given) if self._given else _as_written(filename, data)
        )
        self._steps.read(code)
        return code

    def exec_module(self, module: ModuleType) -> None:
        """Execute the module."""
        vars(module).update(INJECTED_GLOBALS)
        self._steps.attempt(module, super().exec_module)


@lru_cache(maxsize=16)
def _as_written(filename: str, data: bytes) -> CodeType:
    return _compiled(filename, data, {})


def _compiled(filename: str, data: bytes, given: Mapping[str, LiteralValue]) -> CodeType:
    tree = ast.parse(data, filename)
    if given:
        tree = substitute_matching(tree, SourceFile(filename, decode_source(data)), given)
    return compile(canonicalise_iteration(tree), filename, "exec", dont_inherit=True, optimize=0)
