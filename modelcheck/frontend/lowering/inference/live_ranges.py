"""Live range splitting: rename a local that is reused for an unrelated value.

for p in Process: ...            for p in Process: ...
for p in range(3): use(p)   ->   for p_2 in range(3): use(p_2)
"""

from __future__ import annotations

import ast
from collections.abc import Iterable, Iterator
from copy import copy
from dataclasses import dataclass
from typing import Final, TypeVar, cast

from modelcheck.frontend.syntax.traversal import child_nodes, walk

_N = TypeVar("_N", bound=ast.AST)

_COMPREHENSIONS: Final = (ast.ListComp, ast.SetComp, ast.DictComp, ast.GeneratorExp)


@dataclass(frozen=True)
class _Region:
    """The targets of a binding, and the nodes that it dominates."""

    targets: frozenset[ast.AST]
    nodes: frozenset[ast.AST]


def split_live_range(
    definition: ast.FunctionDef, target: ast.AST, fresh: str
) -> ast.FunctionDef | None:
    """Rename the binding `target` and its uses to `fresh`, in a copy of the function.

    Return `None` if a use elsewhere may see that binding. Unchanged subtrees are shared.
    """
    if not isinstance(target, ast.Name):
        return None
    name, nodes = target.id, walk(definition)
    if any(
        _is_beyond_analysis(each, name) for each in nodes[1:] if each not in definition.args.args
    ):
        return None
    regions = [*_regions(nodes, name)]
    own = next((each for each in regions if target in each.targets), None)
    if own is None:
        return None
    updated = {each.target for each in nodes if isinstance(each, ast.AugAssign)}
    for use in _occurrences(nodes, name):
        if use in own.nodes or (isinstance(use.ctx, ast.Store) and use not in updated):
            continue
        enclosing = [each.nodes for each in regions if use in each.nodes]
        innermost = min(enclosing, key=len, default=frozenset(nodes))
        if target in innermost and _may_follow(use, target, innermost):
            return None
    return _rename(definition, frozenset(_occurrences(own.targets | own.nodes, name)), fresh)


def _is_beyond_analysis(node: ast.AST, name: str) -> bool:
    match node:
        case ast.FunctionDef() | ast.Assign(value=ast.Lambda()):
            return any(_occurrences(walk(node), name))
        case ast.arg(arg=bound) | ast.MatchAs(name=bound) | ast.MatchStar(name=bound):
            return bound == name
        case _:
            return False


def _occurrences(nodes: Iterable[ast.AST], name: str) -> Iterator[ast.Name]:
    return (each for each in nodes if isinstance(each, ast.Name) and each.id == name)


def _subtrees(roots: Iterable[ast.AST]) -> frozenset[ast.AST]:
    return frozenset(each for root in roots for each in walk(root))


def _regions(nodes: list[ast.AST], name: str) -> Iterator[_Region]:
    def bindings(targets: Iterable[ast.expr]) -> frozenset[ast.AST]:
        names = _occurrences(_subtrees(targets), name)
        return frozenset(each for each in names if isinstance(each.ctx, ast.Store))

    for node in nodes:
        if isinstance(node, ast.For) and (targets := bindings([node.target])):
            yield _Region(targets, _subtrees(node.body))
        elif isinstance(node, _COMPREHENSIONS) and bindings(e.target for e in node.generators):
            yield _Region(frozenset(), _subtrees([node]) - _subtrees([node.generators[0].iter]))
        for block in (getattr(node, "body", None), getattr(node, "orelse", None)):
            statements = cast("list[ast.stmt]", block) if isinstance(block, list) else []
            for index, statement in enumerate(statements):
                if isinstance(statement, ast.Assign) and (targets := bindings(statement.targets)):
                    yield _Region(targets, _subtrees(statements[index + 1 :]))


def _may_follow(use: ast.Name, target: ast.Name, region: frozenset[ast.AST]) -> bool:
    """Return whether `use` may be evaluated after `target` is bound, without leaving `region`."""
    is_operand = False
    for node in region:
        if isinstance(node, ast.For | ast.While) and {use, target} <= _subtrees(node.body):
            return True
        if isinstance(node, ast.While) and use in walk(node.test) and target in walk(node):
            return True
        if isinstance(node, ast.Assign) and target in walk(node):
            is_operand = use in walk(node.value)
        if isinstance(node, ast.For) and target in walk(node.target):
            is_operand = use in walk(node.iter)
    return not is_operand and (use.lineno, use.col_offset) > (target.lineno, target.col_offset)


def _rename(node: _N, names: frozenset[ast.AST], fresh: str) -> _N:
    children = {each: _rename(each, names, fresh) for each in child_nodes(node)}
    if node not in names and all(old is new for old, new in children.items()):
        return node
    result = copy(node)
    for attribute, value in ast.iter_fields(node):
        if isinstance(value, list):
            items = cast("list[ast.AST]", value)
            setattr(result, attribute, [children.get(each, each) for each in items])
        elif isinstance(value, ast.AST):
            setattr(result, attribute, children.get(value, value))
    if isinstance(result, ast.Name):
        result.id = fresh
    return result
