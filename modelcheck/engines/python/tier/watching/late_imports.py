"""An import hook (PEP 451) that reports the modules that an action or a claim is first to import.

For `import late; late.SEEN.add(1)` within an action, `globals_snapshot.py` must copy `SEEN` between
the two statements.  A copy taken after the action would hide the change.  Importing `late` in
advance would run code that the spec may never reach.

The hook affects neither which module is found nor how it runs.  It reports only modules that Python
loads from source files, and not those that they import in turn: a package is half built until its
own import ends.

The tests are in `tests/verdicts/test_library_state.py`.
"""

from __future__ import annotations

import sys
from collections.abc import Callable, Generator
from contextlib import AbstractContextManager, ExitStack, contextmanager
from importlib.machinery import ModuleSpec, SourceFileLoader
from importlib.util import find_spec
from types import ModuleType


class ImportHook:
    """While first in `sys.meta_path`, it has each new module executed within `around_import()`."""

    def __init__(self, around_import: Callable[[], AbstractContextManager[None]]) -> None:
        self._around_import = around_import
        self._is_suspended = False

    @contextmanager
    def _suspended(self) -> Generator[None]:
        was_suspended, self._is_suspended = self._is_suspended, True
        try:
            yield
        finally:
            self._is_suspended = was_suspended

    def find_spec(self, name: str, _path: object, _target: object = None, /) -> ModuleSpec | None:
        """Return what the other finders find, or `None` to leave the import to them."""
        if self._is_suspended:
            return None
        with self._suspended():
            spec = find_spec(name)
        loader = getattr(spec, "loader", None)
        if not isinstance(loader, SourceFileLoader):
            return None

        def execute_once(module: ModuleType) -> None:
            vars(loader).pop("exec_module", None)
            with ExitStack() as cleanup, self._suspended(), self._around_import():
                try:
                    loader.exec_module(module)
                except Exception:
                    # The importer is about to discard this module, so hide it from the snapshot.
                    if name in sys.modules:
                        cleanup.callback(sys.modules.setdefault, name, sys.modules.pop(name))
                    raise
                # Python binds a submodule in its package only later, but the snapshot looks there.
                package, _, attribute = name.rpartition(".")
                if package:
                    setattr(sys.modules[package], attribute, sys.modules.get(name, module))

        vars(loader)["exec_module"] = execute_once  # Each module has a loader of its own.
        return spec
