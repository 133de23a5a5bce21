"""Find the context manager within which imports give the modules of a spec's own execution.

`loader/module_table.py` implements it.  This part is here because every layer may call a spec.
"""

from __future__ import annotations

import os
import sys
from collections.abc import Sequence
from contextlib import AbstractContextManager, nullcontext, suppress
from importlib.machinery import PathFinder
from types import FunctionType
from typing import Final

from modelcheck.lang.order import STANDARD_PACKAGES

IMPORT_SCOPE: Final = "__import_scope__"
"""The global in which each module that the loader executes has that context manager."""


def import_scope(spec: type) -> AbstractContextManager[None]:
    """Return the scope in which to call the methods of a spec class, or of a subclass of one."""
    members = (member for cls in spec.__mro__ for member in vars(cls).values())
    namespaces = (member.__globals__ for member in members if type(member) is FunctionType)
    scopes = (namespace[IMPORT_SCOPE] for namespace in namespaces if IMPORT_SCOPE in namespace)
    return next(scopes, nullcontext())


def scope_of_caller() -> AbstractContextManager[None]:
    """Return the scope of the module whose code calls this."""
    return sys._getframe(1).f_globals.get(IMPORT_SCOPE) or nullcontext()  # noqa: SLF001


def with_folder_last(path: Sequence[str], folder: os.PathLike[str]) -> list[str]:
    """Return the `sys.path` for the imports of functions, given that of the spec's load.

    The spec's `folder` has other specs too, and a `raft.py` among them is not what a library means
    by `import raft`.  So the entry that the load has added for it moves to the end.
    """
    others = [*path]
    with suppress(ValueError):  # The spec has removed it.
        others.remove(str(folder))
    return [*others, str(folder)]


def is_name_taken(name: str, file: str) -> bool:
    """Return whether a function that imports the `name` of the spec's `file` means another file."""
    other = getattr(PathFinder.find_spec(name), "origin", None) or file
    return name in STANDARD_PACKAGES or os.path.realpath(other) != os.path.realpath(file)
