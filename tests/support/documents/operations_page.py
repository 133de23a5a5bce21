"""Generate `docs/contributing/operations.md` from the source of the front end and the engines."""

from __future__ import annotations

import ast
import re
from collections.abc import Iterator, Mapping
from pathlib import Path
from typing import Final, get_args

from modelcheck.ir.expr import Expr

SOURCE: Final = Path(__file__).parents[3] / "modelcheck"
LOWERING: Final = "compiler/lowering"
TABLES: Final = {
    "primitives/intrinsics.py": "",
    "primitives/builtin_functions.py": "",
    "primitives/itertools_functions.py": "",
    "primitives/sets.py": "set.",
    "primitives/dicts.py": "dict.",
    "primitives/lists.py": "list.",
    "primitives/counters.py": "Counter.",
    "calls/library.py": "",
}
"""The files that declare functions and methods, and the prefix of their names."""
_OTHER_PREFIXES: Final = {
    "DEQUE_MUTATING_METHODS": "deque.",
    "ORDERED_MUTATING_METHODS": "OrderedDict.",
}
"""The tables whose names do not have the prefix of their file."""
NODES: Final = {each.__name__: each for each in get_args(Expr)}
ENGINES: Final = {
    "interpreter": ("semantics/interpreter/evaluation.py", "evaluate"),
    "code generator": ("engines/native/codegen/lowering/expressions.py", "_emit_by_node_type"),
    "SMT encoder": ("proofs/one_size/encoding/expressions.py", "evaluate"),
}
"""Each engine's expression dispatcher."""

_WRAPPING: Final = {"TypedValue": -1, "SymbolicBool": -1, "_unwrap_partial": 0}
"""Wrapper calls, and the index of the argument that each wraps."""
_BUILDERS: Final = {"_copy": "Convert"}
"""The helpers that stand for the constructor of a node."""
_TRIVIAL_NODES: Final = ("Generator", "Literal", "Local", "TupleOf")
"""Nodes too common to be worth listing."""


def _parse(path: Path) -> ast.Module:
    """Parse a source file, with nodes, values and terms named without their module."""
    return ast.parse(re.sub(r"(?<![\w.])(ex|val|smt|types)\.(?=\w)", "", path.read_text("utf-8")))


def expression_handlers(path: str, function: str) -> dict[str, str]:
    """Map each expression node to the handler that the `match` in `function` calls."""
    tree = _parse(SOURCE / path)
    (body,) = (each for each in tree.body if getattr(each, "name", None) == function)
    (match,) = (each for each in ast.walk(body) if isinstance(each, ast.Match))
    handlers: dict[str, str] = {}
    for case in match.cases:
        for name in _matched_classes(case.pattern):
            handlers.setdefault(name, _handler_name(case.body[-1]))
    return handlers


def _matched_classes(pattern: ast.pattern) -> Iterator[str]:
    match pattern:
        case ast.MatchOr(patterns):
            for each in patterns:
                yield from _matched_classes(each)
        case ast.MatchClass(ast.Name(name)):
            yield name
        case _:
            pass


def _handler_name(statement: ast.stmt) -> str:
    match statement:
        case ast.Return(value) if value is not None:
            return _callee_name(value) or "in place"
        case _:
            return "none"


def _callee_name(value: ast.expr) -> str:
    """Return the name of the function that computes `value`, looking through wrappers."""
    match value:
        case ast.Call(ast.Name(name), [_, *_] as arguments) if name in _WRAPPING:
            inner = arguments[_WRAPPING[name]]
            return _callee_name(inner.elts[-1] if isinstance(inner, ast.Tuple) else inner)
        case ast.Call(function):
            return f"`{ast.unparse(function)}`"
        case _:
            return ""


def declared_primitives() -> Iterator[tuple[str, str, tuple[str, ...]]]:
    """Yield (file, name, IR nodes) for each declared function and method."""
    files = {
        path.relative_to(SOURCE / LOWERING).as_posix(): _parse(path)
        for path in (SOURCE / LOWERING).rglob("*.py")
    }
    built_nodes = {path: _nodes_by_function(tree) for path, tree in files.items()}
    others = {name: nodes for each in built_nodes.values() for name, nodes in each.items()}
    for path, prefix in TABLES.items():
        for table, name, value in _table_entries(files[path]):
            nodes = _lowered_nodes(value, {**others, **built_nodes[path]})
            yield path, f"{_OTHER_PREFIXES.get(table, prefix)}{name}", nodes


def _nodes_by_function(tree: ast.Module) -> dict[str, tuple[str, ...]]:
    functions = {each.name: each for each in tree.body if isinstance(each, ast.FunctionDef)}

    def nodes(function: ast.FunctionDef) -> Iterator[str]:
        """Yield the nodes that a function builds, following tail calls within its file."""
        yield from _constructed_nodes(function)
        for node in ast.walk(function):
            match node:
                case ast.Lambda(body=ast.Call(ast.Name(name))) if name in functions:
                    yield from _constructed_nodes(functions[name])
        match function.body[-1]:
            case ast.Return(ast.Call(ast.Name(name))) if name in functions:
                yield from nodes(functions[name])
            case _:
                pass

    return {name: tuple(dict.fromkeys(nodes(each))) for name, each in functions.items()}


def _table_entries(tree: ast.Module) -> Iterator[tuple[str, str, ast.expr]]:
    """Yield (table, name, lowering) for each entry, except those copied from another table."""
    for statement in tree.body:
        match statement:
            case ast.AnnAssign(ast.Name(table), annotation, ast.Dict(keys, values)) if (
                "MethodTable" in ast.unparse(annotation)
            ):
                for key, value in zip(keys, values, strict=True):
                    if key is not None:
                        yield table, str(ast.literal_eval(key)), value
            case ast.AnnAssign(ast.Name(table), annotation, ast.Tuple(rows)) if (
                "CallLowering" in ast.unparse(annotation)
            ):
                pairs = (each.elts for each in rows if isinstance(each, ast.Tuple))
                yield from ((table, ast.unparse(name), value) for name, value in pairs)
            case _:
                pass


def _lowered_nodes(value: ast.expr, built_nodes: Mapping[str, tuple[str, ...]]) -> tuple[str, ...]:
    names = re.findall(r"\w+", ast.unparse(value))
    nodes = (node for name in names for node in built_nodes.get(name, ()))
    return tuple(dict.fromkeys((*nodes, *_constructed_nodes(value))))


def _constructed_nodes(tree: ast.AST) -> tuple[str, ...]:
    called = [each.func for each in ast.walk(tree) if isinstance(each, ast.Call)]
    names = dict.fromkeys(_BUILDERS.get(x.id, x.id) for x in called if isinstance(x, ast.Name))
    return tuple(name for name in names if name in NODES and name not in _TRIVIAL_NODES)


_TOP: Final = """\
# Operations

The IR nodes that each function and method lowers to, and where each engine handles them.
`pytest tests/docs/test_operations.py --update-golden` generates this page from the source, and
[recipes.md](../recipes.md) explains how to add an operation.

## Functions and methods

Each is declared once, with its parameters and their types. The table lists the nodes that its own
lowering builds; "indirect" means that shared helpers build them all. A deque also has a list's
`count`, `index`, `copy`, `remove`, `clear` and `reverse`, and an `OrderedDict` has a dict's
methods.

| Python | IR nodes | in `modelcheck/compiler/lowering/` |
|---|---|---|
"""
_MIDDLE: Final = """
These have no entry in a table:

| Python | lowered to | in `modelcheck/compiler/lowering/` |
|---|---|---|
| methods of `str`, f-strings, `+`, `*`, `%` and slices of strings, `str`, `repr`, `chr`, `ord`, \
`format`, `bin`, `hex`, `oct` | a lookup in a table that CPython fills; where the operands have \
too many values, some become operations on a list of characters | `expressions/strings.py` |
| `bisect.bisect_left`, `bisect.bisect_right`, `heapq.nsmallest`, `heapq.nlargest`, `copy.copy`, \
`copy.deepcopy`, `functools.reduce`, `math.gcd`, `math.prod`, the functions of `operator` | a case \
of `lower_library_call` for each | `calls/library.py` |

The functions that change a heap are written in Python in `calls/library_definitions.py`, and are
compiled like a spec's helpers.

## Expressions

The interpreter (`semantics/interpreter/evaluation.py`), the code generator
(`engines/native/codegen/lowering/expressions.py`) and the SMT encoder
(`proofs/one_size/encoding/expressions.py`) each have a case for every expression. The table names
the function that the case calls.
`none` means that the engine rejects the expression, or iterates over it without building a value.
Every engine must give the same result as CPython.

| expression | description | type | interpreter | code generator | SMT encoder |
|---|---|---|---|---|---|
"""


def render_operations_page() -> str:
    functions = [
        f"| `{name}` | {', '.join(nodes) or 'indirect'} | `{path}` |\n"
        for path, name, nodes in declared_primitives()
    ]
    engines = [expression_handlers(*where) for where in ENGINES.values()]
    expressions = [
        "| "
        f"{' | '.join((name, *_summary_and_type(node), *(engine[name] for engine in engines)))} |\n"
        for name, node in NODES.items()
    ]
    return "".join((_TOP, *functions, _MIDDLE, *expressions))


def _summary_and_type(node: type) -> tuple[str, str]:
    """Return a node's summary line and result type."""
    summary = (node.__doc__ or "").partition("\n")[0]
    type_ = str(node.__annotations__["type"]).replace("ty.", "")
    return summary.replace("|", "\\|"), type_.replace(" | ", " or ")
