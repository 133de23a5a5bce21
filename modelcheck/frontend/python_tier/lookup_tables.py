"""Find the global tables that need no watching: they are only read, or gain unseen defaults."""

from __future__ import annotations

import ast
from collections.abc import Iterator, Sequence
from typing import Final

from modelcheck.frontend.python_tier.effects import EffectAnalysis, last_name

_FACTORIES: Final = frozenset({"set", "frozenset", "list", "tuple", "dict", "int", "bool", "str"})
_READERS: Final = frozenset({"len", "bool", "all", "any", "sum", "sorted", "oneof"}) | _FACTORIES
"""The functions that neither keep nor change their argument."""
_DISPLAYS: Final = (ast.Dict, ast.List, ast.Set, ast.DictComp, ast.ListComp, ast.SetComp)
_REFLECTION: Final = frozenset({"globals", "vars", "__dict__", "__globals__", "eval", "exec"})


def find_constant_tables(trees: Sequence[ast.Module], effects: EffectAnalysis) -> frozenset[str]:
    """Return the names of the dicts, lists and sets that are only read; their items may change."""
    shadowed = effects.rebound | effects.functions.keys() | effects.classes
    tables: list[ast.Name] = []
    for statement in (each for tree in trees for each in tree.body):
        match statement:
            case ast.Assign([ast.Name() as target], value) | ast.AnnAssign(
                ast.Name() as target, _, value
            ) if isinstance(value, _DISPLAYS):
                tables.append(target)
            case _:
                pass
    allowed: set[ast.AST] = {*tables}
    for node in effects.nodes:
        match node:
            case ast.Subscript(table, _, ast.Load()) | ast.Call(ast.Attribute(table, "get")):
                allowed.add(table)
            case _:
                allowed.update(_read_operands(node, shadowed))
    others = _other_uses(effects, allowed)
    names = {each.id for each in tables} if others.isdisjoint(_REFLECTION) else set[str]()
    return frozenset(names - others)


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
    names = list(tables.values())
    return frozenset(each for each in names if names.count(each) == 1) - _other_uses(
        effects, allowed
    )


def _other_uses(effects: EffectAnalysis, allowed: set[ast.AST]) -> set[str]:
    """Return the names in all other nodes, including the strings, which `getattr` may take."""
    others = [each for each in effects.nodes if each not in allowed]
    return {
        *(each.name if isinstance(each, ast.alias) else last_name(each) for each in others),
        *(e.value for e in others if isinstance(e, ast.Constant) and isinstance(e.value, str)),
    }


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
