"""Rebuild a module from the notebook cells that a spec class depends on.

[1] from modelcheck.lang import Spec, Symmetric, ...      kept
[2] class Process(Symmetric, size=2): ...                 kept
[3] print("hello")                                        left out
[4] class Lock(Spec): ...                                 kept
"""

from __future__ import annotations

import ast
import re
from dataclasses import dataclass
from symtable import SymbolTable, symtable
from typing import TYPE_CHECKING, Final

from modelcheck.frontend.syntax.outline import decorator_names

if TYPE_CHECKING:
    from collections.abc import Iterator, Sequence

_COMPREHENSIONS: Final = ("listcomp", "setcomp", "dictcomp", "genexpr")
_WORD: Final = re.compile(r"[^\W\d]\w*")
_FUTURE: Final = "from __future__ import annotations\n\n"


@dataclass(frozen=True)
class _Statement:
    """A statement of a cell: the names that it gives a value, and those that it needs.

    Those in `at_once` it needs when it is run, the others once a function in it is called.  One
    that `changes` a value needs the one before.
    """

    text: str
    gives: frozenset[str]
    at_once: frozenset[str] = frozenset()
    later: frozenset[str] = frozenset()
    changes: bool = False
    is_twin: bool = False


def assemble_module(name: str, cells: Sequence[str], *, with_twins: bool = False) -> str:
    """Give the text of a module that defines `name` as the cells do, which were run in this order.

    It defines the broken twins of that class as well, if it is to be `with_twins`.

    Raises: `ValueError` where something was defined anew after what was made from it.
    """
    __tracebackhide__ = True  # notebooks then show the message alone
    statements = [each for cell in cells for each in _statements(cell)]
    everywhere = [number for number, each in enumerate(statements) if "*" in each.gives]
    kept = {*everywhere}
    twins = _variants(name, statements) if with_twins else ()
    waiting = [(each, len(statements)) for each in (name, *twins)]
    seen = set(waiting)
    while waiting:
        wanted, before = waiting.pop()
        found = _definition(wanted, statements[:before])
        last = _definition(wanted, statements)
        is_elsewhere = not found and any(number < before for number in everywhere)
        if not is_elsewhere and _texts(found, statements) != _texts(last, statements):
            message = (
                f"`{wanted}` was defined anew after what was made from it, on the way to "
                f"`{name}`: run the cells below that of `{wanted}` again"
            )
            raise ValueError(message)
        for number in {*found} - kept:
            kept.add(number)
            one = statements[number]
            needs = {(each, number) for each in one.at_once - one.gives}
            needs |= {(each, len(statements)) for each in one.later}
            waiting += needs - seen
            seen |= needs
    return _FUTURE + "\n\n".join(statements[number].text for number in sorted(kept))


def _variants(name: str, statements: Sequence[_Statement]) -> dict[str, None]:
    """Give the variants of a class, and those of its variants."""
    found = dict[str, None]()
    for each in statements:
        if each.is_twin and each.at_once & {name, *found}:
            found |= dict.fromkeys(each.gives)
    return found


def _definition(name: str, statements: Sequence[_Statement]) -> list[int]:
    """Give the last statement that gives `name` a value, and those that changed it since."""
    found: list[int] = []
    for number in range(len(statements) - 1, -1, -1):
        if name in statements[number].gives:
            found.append(number)
            if not statements[number].changes:
                break
    return found


def _texts(numbers: Sequence[int], statements: Sequence[_Statement]) -> list[str]:
    return [statements[number].text for number in numbers]


def _statements(cell: str) -> Iterator[_Statement]:
    """Yield the statements of a cell; one that did not run, as it is not Python, has none."""
    try:
        body = ast.parse(cell).body
    except (SyntaxError, ValueError):
        return
    lines = cell.splitlines()
    for each in body:
        if isinstance(each, ast.ImportFrom) and each.module == "__future__":
            continue
        if isinstance(each, ast.Import | ast.ImportFrom):  # each name apart: few are needed
            for name in each.names:
                each.names = [name]
                yield _Statement(ast.unparse(each), frozenset(_bound_names(each)))
            continue
        first = min((mark.lineno for mark in getattr(each, "decorator_list", ())), default=0)
        text = "\n".join(lines[(first or each.lineno) - 1 : each.end_lineno])
        at_once, later = _free_names(each, text)
        yield _Statement(
            text,
            frozenset(_bound_names(each)),
            at_once,
            later - at_once,
            isinstance(each, ast.AugAssign),
            "variant" in decorator_names(each),
        )


def _bound_names(statement: ast.stmt) -> Iterator[str]:
    """Yield the names that a statement gives a value; `*` for those that nobody knows."""
    match statement:
        case ast.ClassDef(name=name) | ast.FunctionDef(name=name):
            yield name
        case ast.Import(names=names) | ast.ImportFrom(names=names):
            for each in names:
                yield each.asname or each.name.partition(".")[0]
        case _:
            for each in ast.walk(statement):
                if isinstance(each, ast.Name) and isinstance(each.ctx, ast.Store):
                    yield each.id
                elif isinstance(each, ast.ClassDef | ast.FunctionDef):
                    yield each.name


def _free_names(statement: ast.stmt, text: str) -> tuple[frozenset[str], frozenset[str]]:
    """Give the names that a statement takes from its module: when it is run, and in its functions.

    Those of parameters and other locals are not among them.
    """
    at_once, later = set[str](), set(_names_in_string_annotations(statement))
    waiting: list[tuple[SymbolTable, set[str]]] = [(symtable(text, "a cell", "exec"), at_once)]
    while waiting:
        table, names = waiting.pop()
        is_top = table.get_type() == "module"
        names |= {
            each.get_name()
            for each in table.get_symbols()
            if each.is_referenced() and (is_top or each.is_global())
        }
        for inner in table.get_children():
            is_called = inner.get_type() == "function" and inner.get_name() not in _COMPREHENSIONS
            waiting.append((inner, later if is_called else names))
    return frozenset(at_once), frozenset(later)


def _names_in_string_annotations(statement: ast.stmt) -> Iterator[str]:
    """Yield the names in annotations that are written as texts."""
    for node in ast.walk(statement):
        for part in (getattr(node, "annotation", None), getattr(node, "returns", None)):
            for each in ast.walk(part) if isinstance(part, ast.expr) else ():
                if isinstance(each, ast.Constant) and isinstance(each.value, str):
                    yield from _WORD.findall(each.value)
