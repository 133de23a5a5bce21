"""Generate `docs/explanation/common-mistakes.md` from the docstrings of the library's variants."""

from __future__ import annotations

import ast
import re
from collections.abc import Iterator

from protocols import GROUPS, SPECS

from support.documents.docstrings import bullet

_INTRODUCTION = """# Common mistakes

<!-- `pytest tests/docs/test_common_mistakes.py --update-golden`
generates this page from the docstrings in `specs/`. -->

Each entry is a variant in [the library](../reference/protocols.md): a protocol with one mistake.
To see the counterexample of an entry, check it by name:

```sh
mc check specs/fifo_broadcast.py::WithoutRescan
```

A name in lower case is a cover of the correct spec, and `mc check SPEC --property NAME` prints a
trace that reaches it. Each spec's docstring cites the published algorithm.
"""


def render_mistakes_page() -> str:
    parts = [_INTRODUCTION]
    for topic, names in GROUPS.items():
        if sections := [part for name in names for part in _spec_section(name)]:
            parts += [f"## {topic[0].upper()}{topic[1:]}\n", *sections]
    return "\n".join(parts)


def _spec_section(name: str) -> Iterator[str]:
    """Yield a heading, the paragraphs that explain a spec's mistakes, and its variants."""
    module = ast.parse((SPECS / f"{name}.py").read_bytes())
    variants = _decorated(module, "variant")
    if not variants:
        return
    summary, *paragraphs = ast.get_docstring(module).split("\n\n")
    yield f"### [`{name}`](../../specs/{name}.py)\n\n{summary}\n"
    examples = {node.name for node in [*variants, *_decorated(module, "cover")]}
    for paragraph in paragraphs:
        is_lesson = not examples.isdisjoint(re.findall(r"`(\w+)`", paragraph))
        if is_lesson and not paragraph.startswith("Assumptions:"):
            yield f"{paragraph}\n"
    yield "".join(bullet(node.name, ast.get_docstring(node)) for node in variants)


def _decorated(module: ast.Module, decorator: str) -> list[ast.ClassDef | ast.FunctionDef]:
    return [
        node
        for node in ast.walk(module)
        if isinstance(node, ast.ClassDef | ast.FunctionDef)
        and any(ast.unparse(each).partition("(")[0] == decorator for each in node.decorator_list)
    ]
