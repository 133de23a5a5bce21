"""Classify the iterable of a `for` that yields: a constant, a snapshot, or one that may change."""

from __future__ import annotations

import ast
from collections.abc import Collection
from dataclasses import dataclass
from typing import Final

from modelcheck.loader.syntax.processes.generators import free_names
from modelcheck.loader.syntax.processes.objects import Objects
from modelcheck.loader.syntax.traversal import child_nodes, is_name, unqualified_name, walk

_SNAPSHOTS: Final = ("range", "tuple", "list", "sorted")
_ADAPTERS: Final = ("zip", "enumerate", "reversed")
_PURE: Final = (*_SNAPSHOTS, *_ADAPTERS, "len", "min", "max")
_DISPLAYS: Final = (ast.List, ast.Set, ast.Dict, ast.ListComp, ast.SetComp, ast.DictComp)


@dataclass(frozen=True)
class Iterables:
    """Questions about expressions in a process whose `variables` are `self` and its locals."""

    objects: Objects
    variables: Collection[str]

    def is_constant(self, node: ast.expr) -> bool:
        """Return whether evaluating `node` again gives items that no code can tell apart."""
        nodes = walk(node)
        items = (
            x for it in nodes if isinstance(it, (ast.Tuple, *_DISPLAYS)) for x in child_nodes(it)
        )
        return (
            all(name.id not in self.variables for name in free_names(node))
            and all(self.is_builtin(x.func, _PURE) for x in nodes if isinstance(x, ast.Call))
            and all(_is_flat(x) for x in items if isinstance(x, ast.expr))
        )

    def is_builtin(self, node: ast.expr, names: Collection[str]) -> bool:
        program = self.objects.program
        is_global = isinstance(node, ast.Name) and node.id not in self.variables
        return is_global and program.resolve(node, program.host) in [f"builtins.{x}" for x in names]

    def is_snapshot(self, items: ast.expr) -> bool:
        """Return whether a collection cannot change while the loop waits."""
        match items:
            case ast.Subscript(slice=ast.Slice()) | ast.Call(ast.Attribute(attr="copy"), []):
                return "copy" not in self.objects.functions or isinstance(items, ast.Subscript)
            case ast.Call(callee, arguments) if self.is_builtin(callee, _ADAPTERS):
                return all(map(self.is_snapshot, arguments))
            case ast.Call(ast.Attribute(table, "items" | "keys" | "values"), []):
                return self._is_part_of_constant(table) or isinstance(table, ast.Dict)
            case ast.Call(callee):
                return self.is_builtin(callee, (*_SNAPSHOTS, "set", "frozenset", "dict"))
            case ast.IfExp(_, left, right):
                return self.is_snapshot(left) and self.is_snapshot(right)
            case _:
                is_new = isinstance(items, (ast.Tuple, ast.BinOp, *_DISPLAYS))
                return is_new or self._is_part_of_constant(items)

    def _is_part_of_constant(self, node: ast.expr) -> bool:
        # An item of a display or of a snapshot may be shared with a field.
        match node:
            case ast.Attribute(owner, name) if is_name(owner, "self"):
                return self._is_class_constant(name)
            case ast.Attribute(owner) | ast.Subscript(owner):
                return self._is_part_of_constant(owner)
            case _:
                return isinstance(node, ast.Name | ast.Constant | ast.Tuple) and self.is_constant(
                    node
                )

    def _is_class_constant(self, name: str) -> bool:
        members = (owner.members.get(name) for owner in self.objects.cls.mro)
        annotation = next((x.annotation for x in members if isinstance(x, ast.AnnAssign)), None)
        qualifier = annotation.value if isinstance(annotation, ast.Subscript) else annotation
        is_declared = qualifier is not None and unqualified_name(qualifier) in {"Final", "ClassVar"}
        return is_declared and not self.objects.is_assigned(name)


def _is_flat(node: ast.expr) -> bool:
    """Return whether an expression certainly creates no mutable object."""
    match node:
        case ast.BinOp(ast.Constant(), ast.Add() | ast.Sub()) | ast.BinOp(
            _, ast.Add() | ast.Sub(), ast.Constant()
        ):
            return True
        case ast.Subscript(value, key):
            return not isinstance(key, ast.Slice) and _is_flat(value)
        case _:  # the caller looks into a tuple
            return isinstance(
                node, ast.Constant | ast.Name | ast.Attribute | ast.UnaryOp | ast.Tuple
            )
