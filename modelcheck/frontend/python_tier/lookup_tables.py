"""Find the global `defaultdict`s whose inserted defaults no function can observe."""

from __future__ import annotations

import ast
from collections.abc import Iterator, Sequence
from typing import Final

from modelcheck.frontend.python_tier.effects import EffectAnalysis, last_name

_FACTORIES: Final = frozenset({"set", "frozenset", "list", "tuple", "dict", "int", "bool", "str"})
_READERS: Final = frozenset({"len", "bool", "all", "any", "sum", "sorted", "oneof"}) | _FACTORIES
"""The functions that neither keep nor change their argument."""


def find_lookup_tables(trees: Sequence[ast.Module], effects: EffectAnalysis) -> frozenset[str]:
    """Return the names of those that functions only subscript, without keeping the result."""
    shadowed = effects.rebound | effects.functions.keys() | effects.classes
    tables = {
        target: target.id
        for tree in trees
        for target, factory in _definitions(tree)
        if factory in _FACTORIES - shadowed
    }
    if not tables:
        return frozenset()
    allowed: set[ast.AST] = {*tables}
    for tree in trees:
        deferred = {
            inner
            for each in ast.walk(tree)
            if isinstance(each, ast.FunctionDef | ast.Lambda)
            for inner in ast.walk(each)
        }
        for node in ast.walk(tree):
            parts = _read_operands(node, shadowed) if node in deferred else [node]
            allowed.update(each.value for each in parts if isinstance(each, ast.Subscript))
    other_uses = {
        each.name if isinstance(each, ast.alias) else last_name(each)
        for each in effects.nodes
        if each not in allowed
    }
    names = list(tables.values())
    return frozenset(each for each in names if names.count(each) == 1) - other_uses


def _definitions(tree: ast.Module) -> Iterator[tuple[ast.Name, str]]:
    for statement in tree.body:
        match statement:
            case ast.Assign(
                [ast.Name() as target], ast.Call(_, [ast.Name(factory), *_]) as call
            ) | ast.AnnAssign(
                ast.Name() as target, _, ast.Call(_, [ast.Name(factory), *_]) as call
            ) if last_name(call) == "defaultdict":
                yield target, factory
            case _:
                pass


def _read_operands(node: ast.AST, shadowed: set[str]) -> list[ast.expr]:
    match node:
        case ast.Compare(left, operators, others) if not any(
            isinstance(each, ast.Is | ast.IsNot) for each in operators
        ):
            return [left, *others]
        case ast.BinOp(left, _, right):
            return [left, right]
        case ast.For(iter=operand) | ast.comprehension(iter=operand) | ast.If(test=operand):
            return [operand]
        case ast.UnaryOp(operand=operand):
            return [operand]
        case ast.Call(ast.Name(name), [operand]) if name in _READERS - shadowed:
            return [operand]
        case _:
            return []
