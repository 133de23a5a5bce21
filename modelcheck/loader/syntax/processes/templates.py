"""Build syntax for a user's module from templates, without capturing any of its names.

`SourceModule.statements` generates code from a template, as a hygienic macro does. A template is
Python text in which `$0`, `$1` and so on stand for copies of given nodes, and `$name` for a builtin
or a name in `_HOMES`. If the user's module has given that name another meaning, it is imported
under a new one. In a module that assigns `len`, with `self.jobs` as the part:

    n = $len($0)     ->     from builtins import len as len_2
                            n = len_2(self.jobs)

To use another name of a library in a template, add it to `_HOMES`. Generated variables get their
names from `fresh`, which avoids every name in the module. The user's text must pass through
`literal`, so that a `$` in it is not expanded.

Each node of a template is on a line of the user's code, for reports, but in a column of its own
beyond the text, by which `source.span.is_generated` tells it from a written one. The copies of a
part keep the part's position, so several nodes may share one. A generated node has an empty span,
and reports never quote it. One that is inlined from another file also has an `origin` there.

`SourceModule` also collects the diagnostics: `reject` raises one, and `recovering` records it.
"""

from __future__ import annotations

import ast
import re
from collections.abc import Generator, Iterator
from contextlib import contextmanager
from itertools import count
from pathlib import Path
from typing import Any, Final, NoReturn, TypeVar, cast

from modelcheck import lang
from modelcheck.loader.errors.processes import ProcessDiagnostic, UnsupportedInProcess
from modelcheck.loader.syntax.base_classes import module_symbols, statement_names
from modelcheck.loader.syntax.language_imports import find_api_imports
from modelcheck.loader.syntax.traversal import bound_names, of_type, substitute_names, walk
from modelcheck.source.diagnostic import Diagnostic, SpecError
from modelcheck.source.quoting import with_original_names
from modelcheck.source.span import GENERATED_COLUMN, HasLocation, SourceFile

_N = TypeVar("_N", bound=ast.AST)
_T = TypeVar("_T")

_LAYOUT_CLASSES: Final = ("Location", "ProcessLayout", "Site", "Slot")
_HOMES: Final = {
    "Any": "typing",
    "MISSING": "dataclasses",
    "Union": "typing",
    "dataclass": "dataclasses",
    "iteration_keys": "modelcheck.tier_runtime.iteration",
    "iteration_length": "modelcheck.tier_runtime.iteration",
    **dict.fromkeys(lang.PUBLIC_NAMES, "modelcheck.lang"),
    **dict.fromkeys(
        (
            *_LAYOUT_CLASSES,
            "check_identifiers",
            "declare_layouts",
            "element_type",
            "expect_method",
            "identifier_type",
        ),
        "modelcheck.lang.processes",
    ),
}
"""The modules of the names that generated code uses, other than builtins."""


def clone(value: _T) -> _T:
    """Copy a node or a list of nodes. Unlike `deepcopy`, this never shares a subtree."""
    if isinstance(value, list):
        return cast("_T", [*map(clone, cast("list[object]", value))])
    if not isinstance(value, ast.AST):
        return value
    return edited(value, **{name: clone(child) for name, child in vars(value).items()})


def edited(node: _N, **fields: object) -> _N:
    """Return a shallow copy of a node, with other values in some fields."""
    copy = cast("_N", ast.AST.__new__(type(node)))  # pyright: ignore[reportUnnecessaryCast]
    vars(copy).update(vars(node), **fields)
    return copy


def literal(value: object) -> str:
    """Return the template of a value that may contain the user's text."""
    return repr(value).replace("$", r"\x24")


class SourceModule:
    """A user's module, and the names, imports and positions of the code that is added to it."""

    def __init__(self, tree: ast.Module, source: SourceFile) -> None:
        nodes = walk(tree)
        self.tree, self.source, self.api = tree, source, find_api_imports(tree)
        # `bound` has the names that anything but an import binds, in any scope. `names` has all
        # that are in use, and grows as code is generated.
        self.bound = {*bound_names(node for node in nodes if not isinstance(node, ast.alias))}
        self.names = {*bound_names(nodes), *(x.id for x in of_type(nodes, ast.Name))}
        self.globals = {name for statement in tree.body for name in statement_names(statement)}
        self.path = Path(source.location or source.path).resolve()
        self.symbols = module_symbols(self.path, tree)
        self.errors: list[Diagnostic] = []
        self._imports: dict[str, str] = {}
        self._numbers: dict[str, Iterator[int]] = {}
        self._columns = count(GENERATED_COLUMN)

    def reject(
        self,
        node: HasLocation,
        problem: str,
        instead: str,
        kind: type[ProcessDiagnostic] = UnsupportedInProcess,
    ) -> NoReturn:
        """Raise `SpecError` at `node`."""
        is_named = isinstance(node, ast.FunctionDef | ast.AsyncFunctionDef | ast.ClassDef)
        span = self.source.name_span(node) if is_named else self.source.span(node)
        texts = (with_original_names(x, self.names, self.source.words) for x in (problem, instead))
        raise SpecError(kind(*texts, span=span))

    @contextmanager
    def recovering(self) -> Generator[None]:
        """Add the diagnostics of a `SpecError` to `errors`, and continue after the block."""
        try:
            yield
        except SpecError as error:
            self.errors += (found for found in error.diagnostics if found not in self.errors)

    def fresh(self, stem: str, separator: str = "_") -> str:
        """Return a name that occurs nowhere in the module, and reserve it."""
        numbered = (
            f"{stem}{separator}{number}" for number in self._numbers.setdefault(stem, count(2))
        )
        name = stem if stem not in self.names else next(x for x in numbered if x not in self.names)
        self.names.add(name)
        return name

    def statements(self, line: int, template: str, *parts: ast.AST) -> list[ast.stmt]:
        """Parse `template` to nodes on `line`, each at its own position beyond the text.

        `$name` is a builtin or one of `_HOMES`, and `$0` is a copy of `parts[0]`.
        """
        tree = ast.parse(re.sub(r"\$(\w+)", lambda match: self._resolve(match[1]), template))
        self.place(tree, line)
        by_name = {f"__part{index}": part for index, part in enumerate(parts)}

        def part_for(name: ast.Name) -> ast.AST:
            return clone(by_name[name.id]) if name.id in by_name else name

        return substitute_names(tree, part_for).body if parts else tree.body

    def place(self, tree: ast.AST, line: int) -> None:
        """Move each node to a position of its own on `line`, beyond the text."""
        for node in walk(tree):
            if hasattr(node, "lineno"):
                column = next(self._columns)
                vars(node).update(
                    lineno=line, end_lineno=line, col_offset=column, end_col_offset=column
                )

    def statement(self, line: int, template: str, *parts: ast.AST) -> Any:  # noqa: ANN401  # the template decides
        return self.statements(line, template, *parts)[0]

    def expression(self, line: int, template: str, *parts: ast.AST) -> ast.expr:
        return cast("ast.Expr", self.statement(line, template, *parts)).value

    def imports(self, line: int) -> Iterator[ast.stmt]:
        """Yield the imports that the templates so far need."""
        for name, alias in self._imports.items():
            imported = name if alias == name else f"{name} as {alias}"
            yield self.statement(line, f"from {_HOMES.get(name, 'builtins')} import {imported}")

    def generated_import(self, alias: str) -> str | None:
        """Return the dotted name of what a template has imported as `alias`."""
        names = (name for name, other in self._imports.items() if other == alias)
        return next((f"{_HOMES.get(name, 'builtins')}.{name}" for name in names), None)

    def _resolve(self, name: str) -> str:
        """Return the identifier for `$name`, and arrange an import if the module lacks it."""
        if name.isdecimal():
            return f"__part{name}"
        # The plain name will do if the module already has it: a name in `_HOMES` by an import of
        # the language (`api.names`), a builtin if no top-level statement binds it (`globals`). No
        # scope may hide it (`bound`), and no other import may replace it (`api.rebound`).
        is_visible = (
            self.api.names.get(name) == name if name in _HOMES else name not in self.globals
        )
        if is_visible and name not in self.bound and name not in self.api.rebound:
            return name
        if name not in self._imports:
            # Specs often have a `Site` of their own. `import *` skips names with an underscore, so
            # it neither replaces ours by theirs, nor theirs by ours.
            self._imports[name] = self.fresh(f"_{name}" if name in _LAYOUT_CLASSES else name)
        return self._imports[name]
