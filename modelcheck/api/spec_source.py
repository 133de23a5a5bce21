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
"""What findings call the cells of a notebook."""
_REPL_FILENAME_PREFIX: Final = "<python-input-"
"""How the files begin that stand for what was typed."""


def locate_source(spec: type, *, with_twins: bool = False) -> tuple[str, str | None]:
    """Give `path.py::Class`, and the text of the file where there is none: that of a notebook.

    That has the broken twins of the class too, if it is to be `with_twins`.
    Raises: `ValueError` where the source cannot be had, which says what to do.
    """
    __tracebackhide__ = True  # notebooks then show the message alone
    name = spec.__qualname__
    if "." in name:
        inside = name.removesuffix(f".{spec.__name__}").removesuffix(".<locals>")
        message = (
            f"`{spec.__name__}` is defined in `{inside}`, and a spec's file is read from the top: "
            "define the class at the left margin of its file"
        )
        raise ValueError(message)
    module = sys.modules.get(spec.__module__)
    cells, written = _session_history(module), _file_of_methods(spec)
    if not (written and _is_source(written)):
        is_typed = cells is not None or (written or "").startswith("<")
        written = None if is_typed else getattr(module, "__file__", None)
    if written and _is_source(written):
        return f"{os.path.relpath(written)}::{name}", None
    if cells is None:
        message = (
            f"`{name}` has no file from which to read it, and was not defined in a notebook: "
            "write it to a file, and import it from there"
        )
        raise ValueError(message)

    return f"{_NOTEBOOK}::{name}", assemble_module(name, cells, with_twins=with_twins)


def _file_of_methods(spec: type) -> str | None:
    """Give what the methods of a class say that they were compiled from; `<stdin>` for a prompt."""
    codes = (getattr(each, "__code__", None) for each in vars(spec).values())
    return next((str(each.co_filename) for each in codes if each is not None), None)


def _is_source(path: str) -> bool:
    return path.endswith(".py") and os.path.isfile(path)  # noqa: PTH113  # pathlib is slow to load


def _session_history(module: ModuleType | None) -> Sequence[str] | None:
    """Give what was run in a notebook, or typed at Python's prompt, in that order.

    IPython keeps it in `In`, and Python since 3.13 where tracebacks look for lines.
    """
    cells: object = getattr(module, "In", None)
    if isinstance(cells, list):
        return cast("Sequence[str]", cells)
    typed = [each for each in linecache.cache if each.startswith(_REPL_FILENAME_PREFIX)]
    if module is not sys.modules["__main__"] or not typed:
        return None
    typed.sort(key=lambda each: int(each.removeprefix(_REPL_FILENAME_PREFIX).rstrip(">")))
    return ["".join(linecache.getlines(each)) for each in typed]
