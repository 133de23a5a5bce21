"""Complete the help of a diagnostic with the imports that its suggested code needs."""

from __future__ import annotations

import re
from dataclasses import replace
from typing import TYPE_CHECKING, Final

from modelcheck.frontend.syntax.language_imports import home_module

if TYPE_CHECKING:
    from collections.abc import Container

    from modelcheck.source.diagnostic import Diagnostic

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
