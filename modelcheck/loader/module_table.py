"""The part of `sys.modules` that belongs to one execution of a spec's file.

A process may hold several executions: with other parameters, instrumented for the Python tier, or
fresh for the cross-check.  Each has its own copy of the user's modules, and the host, such as a
test, may have yet another.  Python finds a module by its name alone, whether for `import`, `pickle`
or `mock.patch`.  So `with table:` swaps that execution's modules into `sys.modules`, and then swaps
them out again, together with any that the block was the first to import.

Invariant: the only table in `sys.modules` is the innermost that has been entered.  Like
`sys.modules`, that is per process, so two threads must not run different executions at once.

Tests: `tests/verdicts/test_late_imports.py`.
"""

from __future__ import annotations

import sys
from collections.abc import Callable, Mapping, Sequence
from functools import cached_property
from importlib.machinery import ModuleSpec, PathFinder, SourceFileLoader
from pathlib import Path
from threading import RLock
from types import ModuleType
from typing import Final, TypeAlias

import modelcheck
from modelcheck.lang.import_scope import is_name_taken, with_folder_last
from modelcheck.lang.order import STANDARD_PACKAGES
from modelcheck.loader import user_modules

Modules: TypeAlias = dict[str, ModuleType]
LoaderFactory: TypeAlias = Callable[[str, str], SourceFileLoader]
"""Returns the loader of a user module, given its name and its file."""

_COMPONENT_NAMES: Final = {name: f"modelcheck.{name}" for name in user_modules.COMPONENT_PACKAGES}


class _Host:
    """What is in `sys.modules` while no table is."""

    def install(self) -> None: ...
    def uninstall(self) -> None: ...


_ENTERED: Final[list[ModuleTable | _Host]] = [_Host()]
_LOCK: Final = RLock()


class ModuleTable:
    """A re-entrant context manager, and meanwhile a finder.  It does nothing before `fill`."""

    def __init__(self, own: ModuleType, folder: Path, make_loader: LoaderFactory) -> None:
        self._own, self._folder, self._make_loader = own, folder, make_loader
        self._is_filled = False
        self._loaded: Modules = {}
        self._late: Modules = {}
        self._path: list[str] = []
        self._appended: list[str] = []
        """The folders that `install` has added to `sys.path`."""
        self.hidden: Modules = {}
        """The host's modules that the table has last displaced."""
        # A swap may happen for each state, so `sys.modules` is scanned only if its size changes.
        self._size_outside = self._size_inside = 0

    def fill(self, loaded: Modules, late: Modules, path: Sequence[str]) -> None:
        """Take the modules and the `sys.path` of the load, and the dict for later imports."""
        self._loaded, self._late, self._is_filled = loaded, late, True
        self._path = with_folder_last(path, self._folder)

    def __enter__(self) -> None:
        with _LOCK:
            outer = _ENTERED[-1]
            inner = self if self._is_filled else outer
            _switch(outer, inner)
            _ENTERED.append(inner)

    def __exit__(self, *_: object) -> None:
        with _LOCK:
            _switch(_ENTERED.pop(), _ENTERED[-1])

    def install(self) -> None:
        """Put the modules in the place of the host's user modules, and of any namesakes."""
        modules, names = self._modules(), self.hidden.keys()
        if len(sys.modules) != self._size_outside:
            names = (user_modules.reimported_modules(self._folder) | modules).keys()
        self.hidden = {name: sys.modules[name] for name in names if name in sys.modules}
        _replace_modules(self.hidden, modules)
        sys.meta_path.insert(sys.meta_path.index(PathFinder), self)
        # A namespace package finds its parts through `sys.path`, without asking any finder.
        self._appended = [folder for folder in self._path if folder not in sys.path]
        sys.path += self._appended
        self._size_inside = len(sys.modules)

    def uninstall(self) -> None:
        """Undo `install`, and keep the user modules that have been imported since."""
        sys.meta_path.remove(self)
        sys.path[:] = [folder for folder in sys.path if folder not in self._appended]
        if len(sys.modules) != self._size_inside:
            found, known = user_modules.reimported_modules(self._folder), self._modules()
            self._late.update({name: found[name] for name in found if name not in known})
        _replace_modules(self._modules(), self.hidden)
        self._size_outside = len(sys.modules)

    def _modules(self) -> Modules:
        return {**self._loaded, **self._late, **self._own_entry}

    @cached_property
    def _own_entry(self) -> Modules:
        """The spec's module, unless it is named after one that it may import, as in `queue.py`."""
        name = self._own.__name__
        return {} if is_name_taken(name, str(self._own.__file__)) else {name: self._own}

    def find_spec(
        self, name: str, path: Sequence[str] | None, target: ModuleType | None = None, /
    ) -> ModuleSpec | None:
        """Find a module as the load would have, or return `None` to leave it to other finders."""
        # The checker imports these too, so a folder that the spec has put first must not hide them.
        if name == self._own.__name__ or name in STANDARD_PACKAGES:
            return None
        spec = PathFinder.find_spec(name, self._path if path is None else path, target)
        spec = spec or _find_elsewhere(name, path)
        loader = getattr(spec, "loader", None)
        if (
            spec
            and type(loader) is SourceFileLoader
            and user_modules.is_user_module(name, loader.path)
        ):
            spec.loader = self._make_loader(name, loader.path)
        return spec


def _find_elsewhere(name: str, path: Sequence[str] | None) -> ModuleSpec | None:
    """Try the finders that follow Python's own, such as that of an editable install."""
    others = sys.meta_path[sys.meta_path.index(PathFinder) + 1 :]
    specs = (other.find_spec(name, path) for other in others if hasattr(other, "find_spec"))
    return next(filter(None, specs), None)


def _switch(old: ModuleTable | _Host, new: ModuleTable | _Host) -> None:
    if old is not new:
        old.uninstall()
        new.install()


def _replace_modules(old: Mapping[str, ModuleType], new: Mapping[str, ModuleType]) -> None:
    for name in old:
        sys.modules.pop(name, None)
    sys.modules.update(new)
    bind_component_packages(new)


def bind_component_packages(modules: Mapping[str, ModuleType]) -> None:
    """Make `modelcheck.components` and the like the packages in `modules`, or else unbound."""
    for attribute, name in _COMPONENT_NAMES.items():
        vars(modelcheck).pop(attribute, None)  # pyright: ignore[reportAttributeAccessIssue]
        if name in modules:
            setattr(modelcheck, attribute, modules[name])
