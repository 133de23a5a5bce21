"""An AST rewrite that makes the functions of a spec report the branches that they take.

    if a and b:                 if a and (__control__.probe("right") or b):
        x = 1                       __control__.probe("then")
                                    x = 1
                                else:
                                    __control__.probe("else")
    require(c)                  require(__control__.probe("guard") or c)

The branches are the arms of `if`, `match`, `except` and conditional expressions, the operands of
`and` and `or`, and the bodies of loops.

A probe returns `None`.  Comprehensions and lambdas get none: they are the inner loops of claims,
and the expansion of a process leaves them as they are.
"""

from __future__ import annotations

import ast
from collections.abc import Iterator
from typing import Final

from modelcheck.loader.syntax.traversal import child_nodes
from modelcheck.source.span import is_generated
from modelcheck.tier_runtime.control import CONTROL_NAME, GUARD_PROBE, LOCATION_PROBE

_INNER_LOOPS: Final = (ast.Lambda, ast.ListComp, ast.SetComp, ast.DictComp, ast.GeneratorExp)
_BRANCHING: Final = (
    *(ast.If, ast.For, ast.While, ast.match_case, ast.ExceptHandler),
    *(ast.IfExp, ast.BoolOp),
)


def find_branching_nodes(tree: ast.Module) -> Iterator[tuple[str, ast.AST]]:
    """Yield the nodes in functions that choose which code runs, each with its function."""
    pending: list[tuple[str, ast.AST]] = [("", tree)]
    while pending:
        function, node = pending.pop()
        if isinstance(node, ast.FunctionDef):
            function = f"{node.name}:{node.lineno}"
        if function and (isinstance(node, _BRANCHING) or _is_guard(node)):
            yield function, node
        if not isinstance(node, _INNER_LOOPS):
            pending += ((function, child) for child in child_nodes(node))


def add_probes(nodes: list[tuple[str, ast.AST]]) -> None:
    """Rewrite the result of `find_branching_nodes` in place, preserving source positions.

    A probe is named by its module's text alone, since the rewritten code may be cached.
    """
    for number, (function, node) in enumerate(nodes):
        name = f"{function}:{number}"
        match node:
            case ast.If():
                prefix = LOCATION_PROBE if _is_test_of_location(node.test) else ""
                node.body.insert(0, _statement(f"{prefix}{name}:then", node.test))
                node.orelse.insert(0, _statement(f"{name}:else", node.test))
            case ast.For() | ast.While() | ast.match_case() | ast.ExceptHandler():
                node.body.insert(0, _statement(name, node.body[0]))
            case ast.IfExp():
                node.body = _probed(f"{name}:then", node.body)
                node.orelse = _probed(f"{name}:else", node.orelse)
            case ast.BoolOp():
                operands = enumerate(node.values[1:])
                node.values[1:] = [_probed(f"{name}:{n}", operand) for n, operand in operands]
            case ast.Call(args=[test, *_]):
                node.args[0] = _probed(f"{GUARD_PROBE}{name}", test)
            case _:
                pass


def _is_guard(node: ast.AST) -> bool:
    match node:
        case ast.Call(ast.Name("require"), [test]):
            return not isinstance(test, ast.Starred)
        case _:
            return False


def _is_test_of_location(test: ast.expr) -> bool:
    """Return whether a test is the `isinstance` by which generated code finds a process's frame."""
    return isinstance(test, ast.Call) and is_generated(test)


def _probe(name: str, location: ast.AST) -> ast.expr:
    hook = ast.Attribute(ast.Name(CONTROL_NAME, ast.Load()), "probe", ast.Load())
    call = ast.Call(hook, [ast.Constant(name)], [])
    return ast.fix_missing_locations(ast.copy_location(call, location))


def _statement(name: str, location: ast.AST) -> ast.stmt:
    return ast.copy_location(ast.Expr(_probe(name, location)), location)


def _probed(name: str, value: ast.expr) -> ast.expr:
    return ast.copy_location(ast.BoolOp(ast.Or(), [_probe(name, value), value]), value)
