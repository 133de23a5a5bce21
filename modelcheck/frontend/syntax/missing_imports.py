"""Add missing imports: to a help, for the code that it suggests, and to a file's text."""

from __future__ import annotations

import ast
import re
from dataclasses import replace
from typing import TYPE_CHECKING, Final

from modelcheck.frontend.syntax.language_imports import home_module, import_statement
from modelcheck.source.span import char_column

if TYPE_CHECKING:
    from collections.abc import Container, Iterable

    from modelcheck.source.diagnostic import Diagnostic
    from modelcheck.source.span import SourceFile

_CODE: Final = re.compile(r"`([^`]+)`")
_GLOBAL: Final = re.compile(r"(?<![\w.])(?<!def )(\w+(?=[(\[])|(?<=@)\w+|[A-Z]\w+)")
"""A name that is called, subscripted, a decorator or capitalised, and is not an attribute."""


def with_missing_imports(diagnostic: Diagnostic, defined: Container[str]) -> Diagnostic:
    """Add an import for each well-known name in the help's code that is not `defined`."""
    text, missing = diagnostic.help, dict[str, list[str]]()
    names = (name for code in _CODE.findall(text) for name in _GLOBAL.findall(code))
    for name in dict.fromkeys(names):
        module = home_module(name)
        if module is not None and name not in defined and f"import {name}" not in text:
            missing.setdefault(module, []).append(name)
    imports = tuple(f"from {module} import {', '.join(sorted(x))}" for module, x in missing.items())
    return replace(diagnostic, imports=imports) if imports else diagnostic


def text_with_imports(source: SourceFile, tree: ast.Module, names: Iterable[str]) -> str | None:
    """Return the text with imports of the well-known `names`, or `None` if none can be added.

    They join the line of the first import, so that all later code keeps its position.
    """
    statements = [*filter(None, map(import_statement, dict.fromkeys(names)))]
    imports = [each for each in tree.body if isinstance(each, ast.Import | ast.ImportFrom)]
    if not statements or not imports:
        return None
    futures = [each for each in imports if getattr(each, "module", None) == "__future__"]
    anchor = futures[-1] if futures else imports[0]
    number, lines = anchor.end_lineno or anchor.lineno, [*source.lines]
    line = lines[number - 1]
    end = char_column(line, anchor.end_col_offset or 0) - 1
    lines[number - 1] = "; ".join([line[:end], *statements]) + line[end:]
    return "\n".join(lines)
