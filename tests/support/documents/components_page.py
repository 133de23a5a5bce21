"""Generate `docs/reference/language/components.md` from the components' docstrings."""

from __future__ import annotations

import ast
import inspect
from collections.abc import Iterator
from types import ModuleType
from typing import Final

from modelcheck import Component, components
from modelcheck.components import clocks, detectors, faults, links, sync
from support.documents.docstrings import bullet, definition, members, signature

_HEAD: Final = """# Components

<!-- `pytest tests/docs/test_components_page.py --update-golden`
generates this page from the docstrings of `modelcheck.components`. -->
"""

_SEE_ALSO: Final = """\
[Networks and faults](../../how-to/faults.md) shows components in use. Broadcast layers and
histories are [components too](../guarantees.md). To run real asyncio code instead of a model of it,
use [`EventLoop`](../../how-to/real-code.md).
"""


def render_components_page() -> str:
    """Render the package's introduction, each component, and how to write one."""
    blocks = [
        _HEAD,
        _docstring(components),
        _SEE_ALSO,
        "## Links\n",
        _docstring(links),
        *_classes(links),
        "## Faults and time\n",
        *_classes(faults, detectors, clocks),
        "## Locks and queues\n",
        _docstring(sync),
        *_classes(sync),
        "## Writing a component\n",
        _docstring(Component),
        _methods(Component),
    ]
    return "\n".join(blocks)


def _docstring(subject: object) -> str:
    return f"{inspect.getdoc(subject)}\n"


def _classes(*modules: ModuleType) -> Iterator[str]:
    """Yield a section for each class that the package exports, other than exceptions."""
    for module in modules:
        for name, cls in vars(module).items():
            if name in components.PUBLIC_NAMES and not issubclass(cls, Exception):
                parameters = ", ".join(each.__name__ for each in getattr(cls, "__parameters__", ()))
                yield f"### `{name}[{parameters}]`\n" if parameters else f"### `{name}`\n"
                yield _docstring(cls)
                yield _constructor(cls) + _methods(cls)


def _functions(cls: type) -> dict[str, ast.FunctionDef]:
    return {node.name: node for node in definition(cls).body if isinstance(node, ast.FunctionDef)}


def _constructor(cls: type) -> str:
    """Return a list item for the class's own `__init__`, if it has one."""
    node = _functions(cls).get("__init__")
    if node is None:
        return ""
    return bullet(signature(node).replace("__init__", cls.__name__), ast.get_docstring(node))


def _methods(cls: type) -> str:
    """Return a list of the public methods, with actions and claims under their decorators."""
    functions = _functions(cls)
    items = []
    for call, text in members(cls):
        decorators = map(ast.unparse, functions[call.partition("(")[0]].decorator_list)
        marks = "".join(f"@{each} " for each in decorators if not each.startswith("_"))
        items.append(bullet(marks.replace("'", '"') + call, text))
    return "".join(items)
