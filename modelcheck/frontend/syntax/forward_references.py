"""Normalise annotations: parse forward references and desugar `type` statements."""

from __future__ import annotations

import ast
from typing import Any, TypeAlias, cast

_TypeStatement: TypeAlias = Any  # `ast.TypeAlias` needs Python 3.12


def normalise_annotations(tree: ast.Module) -> ast.Module:
    """Parse the string annotations in `tree`, in place, and return it.

    The `type` statements of Python 3.12 become annotated assignments.
    Requires: `tree` is not shared.
    """
    _AnnotationNormaliser().visit(tree)
    return tree


class _AnnotationNormaliser(ast.NodeTransformer):
    def visit_AnnAssign(self, node: ast.AnnAssign) -> ast.AST:
        node.annotation = _parse_forward_references(node.annotation)
        if node.value is not None and "TypeAlias" in ast.unparse(node.annotation):
            node.value = _parse_forward_references(node.value)
        return self.generic_visit(node)

    def visit_TypeAlias(self, node: _TypeStatement) -> ast.AST:
        target = ast.Name(node.name.id, ast.Store())
        named = ast.AnnAssign(target, ast.Name("TypeAlias", ast.Load()), node.value, simple=1)
        return self.visit_AnnAssign(ast.fix_missing_locations(ast.copy_location(named, node)))

    def visit_Assign(self, node: ast.Assign) -> ast.AST:
        if isinstance(node.value, ast.Subscript):
            node.value = _parse_forward_references(node.value)
        return self.generic_visit(node)

    def visit_arg(self, node: ast.arg) -> ast.AST:
        if node.annotation is not None:
            node.annotation = _parse_forward_references(node.annotation)
        return node

    def visit_FunctionDef(self, node: ast.FunctionDef) -> ast.AST:
        if node.returns is not None:
            node.returns = _parse_forward_references(node.returns)
        return self.generic_visit(node)


class _ForwardReferenceParser(ast.NodeTransformer):
    def visit_Subscript(self, node: ast.Subscript) -> ast.AST:
        is_literal = ast.unparse(node.value).rpartition(".")[2] == "Literal"
        return node if is_literal else self.generic_visit(node)

    def visit_Constant(self, node: ast.Constant) -> ast.expr:
        if not isinstance(node.value, str):
            return node
        try:
            parsed = _parse_forward_references(ast.parse(node.value, mode="eval").body)
        except SyntaxError:
            return node
        for each in ast.walk(parsed):
            ast.copy_location(each, node)
        return parsed


def _parse_forward_references(node: ast.expr) -> ast.expr:
    return cast(
        "ast.expr", _ForwardReferenceParser().visit(node)
    )  # maps expressions to expressions
