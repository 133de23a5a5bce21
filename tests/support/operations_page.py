"""The operations of the language as the source declares them: the page `docs/operations.md`.

It is read from the source, so that it names what is there.
"""

from __future__ import annotations

import ast
from collections.abc import Iterator, Mapping
from pathlib import Path
from typing import Final, get_args

from modelcheck.ir.expr import Expr

SOURCE: Final = Path(__file__).parents[2] / "modelcheck"
LOWERING: Final = "frontend/lowering"
TABLES: Final = {
    "primitives/intrinsics.py": "",
    "primitives/builtin_functions.py": "",
    "primitives/sets.py": "set.",
    "primitives/dicts.py": "dict.",
    "primitives/lists.py": "list.",
    "primitives/counters.py": "Counter.",
}
"""Where functions and methods are declared, and what stands before their names."""
NODES: Final = {each.__name__: each for each in get_args(Expr)}
ENGINES: Final = {
    "meaning": ("semantics/interpreter/expressions.py", "evaluate"),
    "machine code": ("explicit/codegen/lowering/expressions.py", "_dispatch"),
    "formula": ("symbolic/encoding/expressions.py", "evaluate"),
}
"""Where each engine has a case for each expression."""

_WRAPPING: Final = {"TypedValue": -1, "Truth": -1, "_unwrap_partial": 0}
"""What gives one of its arguments in another form, and which that is."""
_SMALL: Final = ("Generator", "Literal", "Local", "TupleOf")
"""What stands in most calls, whatever they do."""


def forms(path: str, function: str) -> dict[str, str]:
    """Give for each expression what the match in `function` makes of it: mostly a function."""
    tree = ast.parse((SOURCE / path).read_text("utf-8"))
    (body,) = (each for each in tree.body if getattr(each, "name", None) == function)
    (match,) = (each for each in ast.walk(body) if isinstance(each, ast.Match))
    found: dict[str, str] = {}
    for case in match.cases:
        for name in _kinds(case.pattern):
            found.setdefault(name, _form(case.body[-1]))
    return found


def _kinds(pattern: ast.pattern) -> Iterator[str]:
    match pattern:
        case ast.MatchOr(patterns):
            for each in patterns:
                yield from _kinds(each)
        case ast.MatchClass(ast.Name(name)):
            yield name
        case _:
            pass


def _form(statement: ast.stmt) -> str:
    match statement:
        case ast.Return(value) if value is not None:
            return _called(value) or "in place"
        case _:
            return "none"


def _called(value: ast.expr) -> str:
    """Give the function whose result an expression is."""
    match value:
        case ast.Call(ast.Name(name), [_, *_] as given) if name in _WRAPPING:
            inner = given[_WRAPPING[name]]
            return _called(inner.elts[-1] if isinstance(inner, ast.Tuple) else inner)
        case ast.Call(function):
            return f"`{ast.unparse(function)}`"
        case _:
            return ""


def declared() -> Iterator[tuple[str, str, tuple[str, ...]]]:
    """Give the files with tables of names, the names, and what expressions each stands for."""
    files = {
        path.relative_to(SOURCE / LOWERING).as_posix(): ast.parse(path.read_text("utf-8"))
        for path in (SOURCE / LOWERING).rglob("*.py")
    }
    made = {path: _made(tree) for path, tree in files.items()}
    others = {name: nodes for each in made.values() for name, nodes in each.items()}
    for path, before in TABLES.items():
        for name, value in _named(files[path]):
            if nodes := _stands_for(value, {**others, **made[path]}):
                yield path, f"{before}{name}", nodes


def _made(tree: ast.Module) -> dict[str, tuple[str, ...]]:
    functions = {each.name: each for each in tree.body if isinstance(each, ast.FunctionDef)}

    def nodes(function: ast.FunctionDef) -> Iterator[str]:
        """Give what a function makes, and what those of its file do that it ends in."""
        yield from _nodes(function)
        match function.body[-1]:
            case ast.Return(ast.Call(ast.Name(name))) if name in functions:
                yield from nodes(functions[name])
            case _:
                pass

    return {name: tuple(dict.fromkeys(nodes(each))) for name, each in functions.items()}


def _named(tree: ast.Module) -> Iterator[tuple[str, ast.expr]]:
    """Give the rows of the tables of a file."""
    for statement in tree.body:
        match statement:
            case ast.AnnAssign(value=ast.Dict(keys, values)):
                names = (str(ast.literal_eval(each)) for each in keys if each is not None)
                yield from zip(names, values, strict=True)
            case ast.AnnAssign(value=ast.Tuple(rows)):
                pairs = (each.elts for each in rows if isinstance(each, ast.Tuple))
                yield from ((ast.unparse(name), value) for name, value in pairs)
            case _:
                pass


def _stands_for(value: ast.expr, made: Mapping[str, tuple[str, ...]]) -> tuple[str, ...]:
    names = [each.id for each in ast.walk(value) if isinstance(each, ast.Name)]
    nodes = (node for name in names for node in made.get(name, ()))
    return tuple(dict.fromkeys((*nodes, *_nodes(value))))


def _nodes(tree: ast.AST) -> tuple[str, ...]:
    called = [each.func for each in ast.walk(tree) if isinstance(each, ast.Call)]
    names = dict.fromkeys(each.id for each in called if isinstance(each, ast.Name))
    return tuple(name for name in names if name in NODES and name not in _SMALL)


_TOP: Final = """\
# Operations

What each function and method of the language stands for, and what each engine makes of that.
`pytest tests/docs/test_operations.py --update-golden` reads this page from the source, and
[recipes.md](recipes.md) says how to add to it.

## Functions and methods

Each is declared once, with the arguments that it takes and their types.

| Python | stands for | in `modelcheck/frontend/lowering/` |
|---|---|---|
"""
_MIDDLE: Final = """
## Expressions

The interpreter (`semantics/interpreter/expressions.py`), the code generator
(`explicit/codegen/lowering/expressions.py`) and the SMT encoder
(`symbolic/encoding/expressions.py`) each have a case for every expression. The table names the
function that the case calls.
 Where there is none, the engine says that it cannot, or goes through the elements without
making a value of them. What all must give is what CPython gives.

| expression | what it is | type | meaning | machine code | formula |
|---|---|---|---|---|---|
"""


def page() -> str:
    """Give the page."""
    functions = [
        f"| `{name}` | {', '.join(nodes)} | `{path}` |\n" for path, name, nodes in declared()
    ]
    engines = [forms(*where) for where in ENGINES.values()]
    expressions = [
        f"| {' | '.join((name, *_described(node), *(engine[name] for engine in engines)))} |\n"
        for name, node in NODES.items()
    ]
    return "".join((_TOP, *functions, _MIDDLE, *expressions))


def _described(node: type) -> tuple[str, str]:
    """Give the first line about an expression, and the type of its value."""
    what = (node.__doc__ or "").partition("\n")[0]
    type_ = str(node.__annotations__["type"])
    return what.replace("|", "\\|"), type_.replace(" | ", " or ")
