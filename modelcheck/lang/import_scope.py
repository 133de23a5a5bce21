"""Find the context manager within which imports give the modules of a spec's own execution.

`loader/module_table.py` implements it.  This part is here because every layer may call a spec.
"""

from __future__ import annotations

import sys
from contextlib import AbstractContextManager, nullcontext
from types import FunctionType
from typing import Final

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
