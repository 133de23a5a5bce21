"""Build a module's top-level symbol table and import list without executing it."""

from __future__ import annotations

import ast
import re
from collections.abc import Iterator, Mapping
from dataclasses import dataclass
from pathlib import Path
from typing import Final, TypeAlias

from modelcheck.frontend.syntax.module_finder import (
    Module,
    ModuleLocation,
    OpaqueModule,
    find_module,
    find_relative_module,
)
from modelcheck.frontend.syntax.parser import parse, read_source
from modelcheck.frontend.syntax.traversal import scope_statements
from modelcheck.source.diagnostic import ConfigError, SpecError

_IMPORT: Final = re.compile(r"^[ \t]*(from|import)[ \t]+(.+)$", re.MULTILINE)
_NAME: Final = re.compile(r"[\w.]+")


@dataclass(frozen=True)
class ImportRef:
    """`import module`, or `from module import member`; `level` counts the dots before it."""

    module: str
    level: int = 0
    member: str | None = None

    @property
    def label(self) -> str:
        """The module as its import reads."""
        return f"{'.' * self.level}{self.module}"

    def place(self, folder: Path) -> Module:
        """Give where the module stands that a file in `folder` imports."""
        if self.level:
            return find_relative_module(self.module, self.level, folder)
        return find_module(self.module, folder)


Binding: TypeAlias = ImportRef | ast.expr | ast.stmt


@dataclass(frozen=True)
class ModuleSymbols:
    """A module's text: what each of its names may be, and the modules of which it takes all."""

    folder: Path
    tree: ast.Module
    names: Mapping[str, tuple[Binding, ...]]
    starred: tuple[ImportRef, ...]


def read_symbols(path: Path) -> ModuleSymbols:
    """Read the module at `path`, a real one.

    Raises: `SpecError` and `ConfigError` where it is not Python, or cannot be read.
    """
    tree = parse(read_source(path, str(path)))
    names: dict[str, tuple[Binding, ...]] = {}
    starred: list[ImportRef] = []
    for statement in scope_statements(tree.body):
        for name, bound in _bound(statement):
            if name == "*" and isinstance(bound, ImportRef):
                starred.append(bound)
            else:
                names[name] = (*names.get(name, ()), bound)
    return ModuleSymbols(path.parent, tree, names, tuple(starred))


def _bound(statement: ast.stmt) -> Iterator[tuple[str, Binding]]:
    """Yield the names that a statement gives a meaning to, with what that may be."""
    match statement:
        case ast.ClassDef(name=name) | ast.FunctionDef(name=name) | ast.AsyncFunctionDef(name=name):
            yield name, statement
        case ast.Import(names=aliases):
            for each in aliases:
                first = each.name.partition(".")[0]
                yield each.asname or first, ImportRef(each.name if each.asname else first)
        case ast.ImportFrom(module=module, names=aliases, level=level):
            for each in aliases:
                yield each.asname or each.name, ImportRef(module or "", level, each.name)
        case ast.Assign(targets=targets, value=value):
            for each in targets:
                yield from ((name, value) for name in _stored(each))
        case ast.AnnAssign(target=target, value=ast.expr() as value):
            yield from ((name, value) for name in _stored(target))
        case ast.For(target=target):
            yield from ((name, statement) for name in _stored(target))
        case ast.With(items=items):
            for each in items:
                if each.optional_vars is not None:
                    yield from ((name, statement) for name in _stored(each.optional_vars))
        case _:
            pass


def _stored(target: ast.expr) -> Iterator[str]:
    return (each.id for each in ast.walk(target) if isinstance(each, ast.Name))


def imports_language(path: Path, text: str, seen: set[Path]) -> bool:
    """Tell whether a file imports the language, be it by way of the author's other files.

    It may be no Python: lines that look like imports are taken for some.  `seen` is added to.
    """
    seen.add(path)
    for found in _IMPORT.finditer(text):
        for each in _imported(found[1], found[2]):
            match each.place(path.parent):
                case OpaqueModule.LANGUAGE:
                    return True
                case ModuleLocation(file=Path() as file) if file not in seen and _is_user_module(
                    file
                ):
                    if imports_language(file, _raw(file), seen):
                        return True
                case _:
                    pass
    return False


def _imported(word: str, rest: str) -> Iterator[ImportRef]:
    first, *others = _NAME.findall(rest) or [""]
    if word == "import":
        yield from (ImportRef(each) for each in (first, *others) if each.strip("."))
        return
    module = first.lstrip(".")
    level = len(first) - len(module)
    yield ImportRef(module, level)
    inner = (f"{module}.{each}".strip(".") for each in others if each != "import")
    yield from (ImportRef(each, level) for each in inner)


def _is_user_module(file: Path) -> bool:
    return "site-packages" not in file.parts


def _raw(file: Path) -> str:
    try:
        return read_source(file, str(file)).text
    except (SpecError, ConfigError):
        return ""
