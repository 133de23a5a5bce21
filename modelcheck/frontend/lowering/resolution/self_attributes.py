"""Find the attributes of `self` that methods assign or mutate, from the syntax alone."""

from __future__ import annotations

import ast
from collections.abc import Iterator, Mapping

from modelcheck.frontend.syntax.guards.leading_guards import MUTATING_METHODS, mutated_argument
from modelcheck.frontend.syntax.traversal import walk


def changed_attributes(tree: ast.AST) -> Iterator[str]:
    """Yield each `name` for which `self.name`, or a part of it, is visibly changed in `tree`."""
    for node in walk(tree):
        place = mutated_argument(node)
        if isinstance(node, ast.Attribute | ast.Subscript) and not isinstance(node.ctx, ast.Load):
            place = node
        elif isinstance(node, ast.Attribute) and node.attr in MUTATING_METHODS:
            place = node.value
        while isinstance(place, ast.Attribute | ast.Subscript):
            if isinstance(place, ast.Attribute) and getattr(place.value, "id", None) == "self":
                yield place.attr
            place = place.value


def initialised_attributes(
    initialiser: ast.FunctionDef, methods: Mapping[str, list[ast.FunctionDef]]
) -> Iterator[tuple[ast.FunctionDef, ast.Attribute, ast.expr | None]]:
    """Yield each `self.name = ...` of an initialiser and its callees, with its annotation."""
    pending = [initialiser]
    for definition in pending:  # grows during iteration
        nodes = walk(definition)
        self_name = definition.args.args[0].arg if definition.args.args else None
        annotations = {e.target: e.annotation for e in nodes if isinstance(e, ast.AnnAssign)}
        attributes = [each for each in nodes if isinstance(each, ast.Attribute)]
        for node in sorted(attributes, key=lambda each: (each.lineno, each.col_offset)):
            is_own = getattr(node.value, "id", None) == self_name
            if is_own and isinstance(node.ctx, ast.Store):
                yield definition, node, annotations.get(node)
            elif is_own or ast.unparse(node.value) == "super()":
                pending += [each for each in methods.get(node.attr, ()) if each not in pending]
