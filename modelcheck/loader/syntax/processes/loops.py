"""Turn a `for` that yields into a `while` over a constant, a snapshot or a live collection."""

from __future__ import annotations

import ast
from collections.abc import Collection
from dataclasses import dataclass
from typing import Final, Literal

from modelcheck.lang.processes import Slot
from modelcheck.loader.syntax.processes import unwinding
from modelcheck.loader.syntax.processes.calls import has_star
from modelcheck.loader.syntax.processes.context import Flattener, Scope
from modelcheck.loader.syntax.processes.generators import free_names, has_yield
from modelcheck.loader.syntax.processes.hoisting import eager_nodes
from modelcheck.loader.syntax.processes.objects import Objects
from modelcheck.loader.syntax.processes.templates import edited
from modelcheck.loader.syntax.traversal import child_nodes, is_name, unqualified_name, walk

_SNAPSHOTS: Final = ("range", "tuple", "list", "sorted")
_ADAPTERS: Final = ("zip", "enumerate", "reversed")
_PURE: Final = (*_SNAPSHOTS, *_ADAPTERS, "len", "min", "max")
_DISPLAYS: Final = (ast.List, ast.Set, ast.Dict, ast.ListComp, ast.SetComp, ast.DictComp)


def needs_while(process: Flattener, node: ast.For, scope: Scope) -> bool:
    """Return whether a `for` yields, or has a `try` or a call that can then be flattened."""
    if has_yield(edited(node, iter=None)):
        return True
    if scope.kept or not _iterables(process).is_snapshot(node.iter):
        return False
    parts = (x for it in node.body for x in eager_nodes(it) if isinstance(x, ast.Try | ast.Call))
    return any(unwinding.has_jump(process, part, scope) for part in parts)


def _iterables(process: Flattener) -> _Iterables:
    return _Iterables(process.objects, {"self", *process.sources})


def flatten_for(process: Flattener, node: ast.For, scope: Scope) -> list[ast.stmt]:
    """Return a `while` that saves the position of a `for` in a hidden local."""
    editor, line, items = process.editor, node.lineno, node.iter
    iterables = _iterables(process)
    if not iterables.is_snapshot(items):
        problem = f"a `for` that yields needs a snapshot, and `{vars(node)['text']}` is not one"
        with editor.recovering():
            editor.reject(items, problem, f"iterate over `tuple({vars(node)['text']})`")
    kind: Literal["next", "index", "rest"]
    values: ast.expr | None = items if iterables.is_constant(items) else None
    match items:
        case ast.Call(ast.Name("range"), [*start, stop]) if (
            len(start) <= 1 and iterables.is_constant(stop) and not has_star(items)
        ):
            first = start[0] if start else editor.expression(line, "0")
            kind, parts = "next", (first, stop)
            templates = "# = $0", "# < $1", "$2 = #; # = # + 1", "$range($0, $1 + 1)"
        case _ if values is not None:
            listed = ast.copy_location(editor.expression(line, "$list($0)", items), items)
            is_list = isinstance(items, ast.Call) and is_name(items.func, "sorted")
            kind, parts = "index", (items if is_list else listed, items)
            templates = "# = 0", "# < $len($0)", "$2 = $0[#]; # = # + 1", "$range($len($0) + 1)"
        case _:
            if isinstance(items, ast.Tuple):  # its length must not be part of its type
                items = ast.copy_location(ast.List(items.elts, ast.Load()), items)
            saved = ast.copy_location(editor.expression(line, "$tuple($0)", items), items)
            kind, parts = "rest", (saved, items)
            templates = "# = $0", "$len(#) > 0", "$2 = #[0]; # = #[1:]", ""
    state, target = editor.fresh(f"_{kind}"), getattr(node.target, "id", "")
    setup, test, advance, positions = (x.replace("#", state) for x in templates)
    name = process.slots[target].name if target in process.slots else "item"
    number = sum(slot.loop is not None for slot in process.slots.values())
    attribute, depth = f"{kind}{number}__{name}", len(scope.chain)
    process.slots[state] = Slot(attribute, name, depth, kind, vars(node)["site"])
    if values is not None:
        process.bounds[state] = editor.expression(line, f"$element_type({positions})", *parts)
        if target in process.single_stores:
            process.bounds[target] = editor.expression(line, "$element_type($0)", values)
    loop = editor.statement(line, f"while {test}: {advance}", *parts, node.target)
    loop.body += process.block(node.body, scope)
    loop.orelse = process.block(node.orelse, scope)
    return [*process.block(editor.statements(line, setup, *parts), scope), loop]


@dataclass(frozen=True)
class _Iterables:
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
