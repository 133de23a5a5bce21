"""Forward substitution of an iterator that is named, and consumed by the next statement.

pairs = zip(xs, ys)                     ->    return all(a < b for a, b in zip(xs, ys))
return all(a < b for a, b in pairs)
"""

from __future__ import annotations

import ast
import builtins
import itertools
from collections.abc import Iterator, Mapping
from copy import deepcopy
from typing import Final, TypeVar, cast

from modelcheck.loader.syntax.traversal import substitute, walk

_Code = TypeVar("_Code", ast.FunctionDef, ast.Module)

_ITERATOR_BUILTINS: Final = (zip, map, filter, enumerate, reversed)


def inline_iterators(
    definition: _Code, namespace: Mapping[str, object], *, is_extended: bool = False
) -> _Code:
    """Return a rewritten copy of `definition`, or itself if it has no such local.

    With `is_extended`, the read may also be in one of the `_leading_operands`.  The Python tier
    does without that: the rewrite decides which orders it stores, and so its released counts.
    """
    if not any(_candidates(definition, namespace, is_extended=is_extended)):
        return definition
    result = deepcopy(definition)
    while found := next(_candidates(result, namespace, is_extended=is_extended), None):
        block, assignment, use = found
        block.remove(assignment)
        substitute(result, {use: assignment.value})
    return result


def _candidates(
    definition: ast.AST, namespace: Mapping[str, object], *, is_extended: bool
) -> Iterator[tuple[list[ast.stmt], ast.Assign, ast.Name]]:
    if not isinstance(definition, ast.FunctionDef):  # other modules may read a global
        for node in ast.iter_child_nodes(definition):
            if isinstance(node, ast.ClassDef | ast.FunctionDef):
                yield from _candidates(node, namespace, is_extended=is_extended)
        return
    nodes = walk(definition)
    parents = (node for node in nodes if not isinstance(node, ast.expr))
    blocks = (getattr(node, part, None) for node in parents for part in ("body", "orelse"))
    for block in (cast("list[ast.stmt]", value) for value in blocks if isinstance(value, list)):
        for first, second in itertools.pairwise(block):
            match first:
                case ast.Assign([ast.Name(name)], value) if _is_iterator(value, namespace):
                    uses = [node for node in nodes if getattr(node, "id", None) == name]
                    use = _first_evaluated(second, name, is_extended=is_extended)
                    if use and {*uses} == {first.targets[0], use} and not _has_outer_names(nodes):
                        yield block, first, use
                case _:
                    pass


def _has_outer_names(nodes: list[ast.AST]) -> bool:
    """Return whether an assignment among `nodes` may bind something other than a local."""
    return any(isinstance(node, ast.Global | ast.Nonlocal | ast.ClassDef) for node in nodes)


def _is_iterator(value: ast.expr, namespace: Mapping[str, object]) -> bool:
    match value:
        case ast.GeneratorExp():
            pass
        case ast.Call(ast.Name(name) | ast.Attribute(ast.Name(name))):
            callee = namespace.get(name, getattr(builtins, name, None))
            is_itertools = callee is itertools or getattr(callee, "__module__", "") == "itertools"
            if not is_itertools and not any(callee is builtin for builtin in _ITERATOR_BUILTINS):
                return False
        case _:
            return False
    return not any(isinstance(node, ast.NamedExpr) for node in walk(value))


def _first_evaluated(node: ast.AST, name: str, *, is_extended: bool) -> ast.Name | None:
    """Return the read of `name` that `node` evaluates once, before anything observable."""
    for operand in _leading_operands(node) if is_extended else ():
        if use := _first_evaluated(operand, name, is_extended=True):
            return use
        # Do not go on to the cases below, which would visit a left operand again at every level.
        if not isinstance(operand, ast.Name | ast.Constant):
            return None
    match node:
        case ast.Name():
            return node if node.id == name else None
        case (
            ast.Return(first)
            | ast.Assign(value=first)
            | ast.AnnAssign(value=first)
            | ast.Expr(first)
            | ast.For(iter=first)
            | ast.If(first)
            | ast.Assert(first)
            | ast.IfExp(first)
            | ast.UnaryOp(operand=first)
            | ast.BinOp(first)
            | ast.Compare(first)
            | ast.BoolOp(values=[first, *_])
            | ast.Call(ast.Name(), [ast.Lambda(ast.arguments(defaults=[])), first, *_])
            | ast.Call(ast.Name() | ast.Attribute(ast.Name() | ast.Constant()), [first, *_])
        ):
            return None if first is None else _first_evaluated(first, name, is_extended=is_extended)
        case ast.GeneratorExp() | ast.ListComp() | ast.SetComp() | ast.DictComp():
            return _first_evaluated(node.generators[0].iter, name, is_extended=is_extended)
        case _:
            return None


def _leading_operands(node: ast.AST) -> list[ast.expr]:
    """Return operands that `node` evaluates in this order, each once, before it does anything."""
    match node:
        case ast.Attribute(value) | ast.Subscript(value):
            return [value]
        case ast.Call(ast.Attribute(value), arguments):
            return [value, *arguments[:1]]
        case ast.BinOp(left, _, right) | ast.Compare(left, _, [right, *_]):
            return [left, right]
        case ast.AugAssign(ast.Name(), _, value):
            return [value]
        case _:
            return []
