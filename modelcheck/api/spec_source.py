"""Locate a spec class's source: a file, a notebook or the REPL history."""

from __future__ import annotations

import linecache
import os
import sys
from typing import TYPE_CHECKING, Final, cast

from modelcheck.api.notebook import assemble_module

if TYPE_CHECKING:
    from collections.abc import Sequence
    from types import ModuleType

_NOTEBOOK: Final = "notebook.py"
"""The file name that diagnostics use for notebook cells."""
_REPL_FILENAME_PREFIX: Final = "<python-input-"
"""The prefix of the pseudo-files in which the REPL keeps its input."""


def locate_source(spec: type, *, with_variants: bool = False) -> tuple[str, str | None]:
    """Return `path.py::Class`, and the source text if the class has no file, as in a notebook.

    With `with_variants`, that text includes the variants of the class.
    Raises: `ValueError` if the source is unavailable.
    """
    __tracebackhide__ = True  # Notebooks show only the message.
    name = spec.__qualname__
    if "." in name:
        enclosing = name.removesuffix(f".{spec.__name__}").removesuffix(".<locals>")
        message = (
            f"`{spec.__name__}` is defined in `{enclosing}`: "
            "define the spec class at the top level of its file"
        )
        raise ValueError(message)
    module = sys.modules.get(spec.__module__)
    cells, path = _session_history(module), _method_source_file(spec)
    if not (path and _is_python_file(path)):
        is_interactive = cells is not None or (path or "").startswith("<")
        path = None if is_interactive else getattr(module, "__file__", None)
    if path and _is_python_file(path):
        return f"{os.path.relpath(path)}::{name}", None
    if cells is None:
        message = (
            f"`{name}` has no source file, and was not defined in a notebook: "
            "write it to a file, and import it from there"
        )
        raise ValueError(message)

    return f"{_NOTEBOOK}::{name}", assemble_module(name, cells, with_variants=with_variants)


def _method_source_file(spec: type) -> str | None:
    """Return the file that a class's methods were compiled from, such as `<stdin>`."""
    codes = (getattr(each, "__code__", None) for each in vars(spec).values())
    return next((str(each.co_filename) for each in codes if each is not None), None)


def _is_python_file(path: str) -> bool:
    return path.endswith(".py") and os.path.isfile(path)  # noqa: PTH113  # never raises


def _session_history(module: ModuleType | None) -> Sequence[str] | None:
    """Return the inputs of a notebook or REPL session, in order.

    IPython keeps them in `In`, and Python 3.13 and later in `linecache`.
    """
    cells: object = getattr(module, "In", None)
    if isinstance(cells, list):
        return cast("Sequence[str]", cells)
    filenames = [each for each in linecache.cache if each.startswith(_REPL_FILENAME_PREFIX)]
    if module is not sys.modules["__main__"] or not filenames:
        return None
    filenames.sort(key=lambda each: int(each.removeprefix(_REPL_FILENAME_PREFIX).rstrip(">")))
    return ["".join(linecache.getlines(each)) for each in filenames]
