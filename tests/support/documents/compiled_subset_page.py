"""Generate `docs/reference/language/compiled-subset.md` from the compiler's tables and tests."""

from __future__ import annotations

import ast
import difflib
import textwrap
from collections import defaultdict
from collections.abc import Iterator
from typing import Final

from modelcheck.compiler.lowering.calls.library import lower_library_call
from modelcheck.engines.native.abi.bailouts import Bailout
from modelcheck.lang.order import ascending, least
from modelcheck.tier_runtime.slow_modes import SlowMode
from support.documents.compiled_forms import CASES, CLASSES, SPEC, Case
from support.documents.docstrings import definition, members, section
from support.documents.operations_page import declared_primitives

_PAGE: Final = """\
# The compiled subset

<!-- `pytest tests/docs/test_compiled_subset.py --update-golden`
generates this page from the compiler's tables and tests. -->

Use this page to look up one construct. [What compiles](not-compiled.md#what-compiles) explains the usual obstacles.
Code beyond a limit under "Iteration order" is still compiled while [all its orders agree](not-compiled.md#iteration-order).

## Functions and methods

| of | these compile |
|---|---|
{functions}
A deque also has a list's `count`, `index`, `copy`, `remove`, `clear` and `reverse`, and an `OrderedDict` has a dict's
methods. The next sections give the limits.

## How to read the examples

Each example is the body of `step` below, after any definitions and further fields that it needs.
Lines with `-` are not compiled. Lines with `+` are the nearest form that is, which may mean something else.

```python
{spec}
```

{cases}
## The least element

{least}
## Slowdowns

A slowdown changes no verdict. A note, and `slowdowns` in JSON, give its line and its fix.

### When a spec is compiled

Compiled code leaves these steps to CPython, and any step with an evaluation error. A search with symmetry reduction then
starts again without it. In `@init` or a temporal claim, CPython takes over that whole part.

| cause | fix |
|---|---|
{bailouts}
Symmetry reduction is also lost if constants tell all elements of a sort apart. Choose with `oneof` in `@init` instead.

### When a spec is not compiled

A step is *memoised* if its result is reused in other states.

| construct | the note says | fix |
|---|---|---|
{slow_modes}"""  # noqa: E501  # the page's own lines
_GROUP_BY_FILE: Final = {
    "primitives/intrinsics.py": "modelcheck",
    "primitives/builtin_functions.py": "builtins and collections",
}
_INTERNAL: Final = frozenset({"iteration_keys", "iteration_length"})
"""Functions that only the loader's translation of a process calls."""


def render_compiled_subset_page() -> str:
    constructs = {name: _summary(text) for name, text in members(SlowMode)}
    return _PAGE.format(
        functions="".join(
            _row(group, ", ".join(f"`{name}`" for name in names))
            for group, names in _functions_by_group().items()
        ),
        spec=f"{CLASSES}\n\n{SPEC}        ...",
        cases="\n".join(
            "\n".join((f"## {heading}\n", *map(_example, cases)))
            for heading, cases in CASES.items()
        ),
        least="\n".join(section(function, level=3) for function in (least, ascending)),
        bailouts="".join(_row(*bailout.value) for bailout in Bailout),
        slow_modes="".join(
            _row(
                constructs[mode.name], mode.value[0].format(step="a_step", cls="Job"), mode.value[1]
            )
            for mode in SlowMode
        ),
    )


def _summary(docstring: str) -> str:
    return " ".join(docstring.partition("\n\n")[0].split()).removesuffix(".")


def _row(*cells: str) -> str:
    return f"| {' | '.join(cells)} |\n"


def _functions_by_group() -> dict[str, list[str]]:
    groups: dict[str, list[str]] = defaultdict(list)
    declared = [(path, name) for path, name, _ in declared_primitives() if name not in _INTERNAL]
    for path, name in (*declared, *(("", name) for name in _library_functions())):
        owner, _, short_name = name.partition(".")
        if short_name:
            groups[f"`{owner.lstrip('_')}`"].append(short_name)
        else:
            groups[_GROUP_BY_FILE[path]].append(name)
    return {group: sorted(set(names), key=str.lower) for group, names in groups.items()}


def _library_functions() -> Iterator[str]:
    """Yield the names that `lower_library_call` has a case for."""
    for node in ast.walk(definition(lower_library_call)):
        if isinstance(node, ast.MatchValue):
            yield ast.literal_eval(node.value)


def _example(case: Case) -> str:
    inside = _lines(case.inside())
    language, lines = "python", inside
    if case.is_limit:
        outside = _lines(case.outside())
        changes = difflib.unified_diff(outside, inside, n=len(outside) + len(inside))
        language, lines = "diff", list(changes)[3:]  # without the headers of the file and the hunk
    code = "\n".join(line.rstrip() for line in lines)
    return f"{textwrap.fill(case.statement, 125)}\n\n```{language}\n{code}\n```\n"


def _lines(case: Case) -> list[str]:
    fields = case.fields and f"class Example(Spec):\n{textwrap.indent(case.fields, ' ')}"
    parts = (ast.unparse(ast.parse(code)) for code in (case.definitions, fields, case.body) if code)
    return "\n\n".join(parts).splitlines()
