"""An AST rewrite that keeps `except`, `finally` and `with` from catching a failed `require`.

                              outer = __guards__.current_exception()
    try:                      try:
        with lock: ...            with __guards__.managed(lock): ...
    except Exception: ...     except __guards__.caught(Exception): ...
    finally: ...              finally:
                                  with __guards__.Cleanup(outer): ...

It also makes it an error to drop the generator or coroutine that a call returns, and adds the tests
and notes for which the process pass has marked a statement. The hooks are in
`tier_runtime/failed_guards.py`. A `match` that repeats an earlier one (`processes/matching.py`) is
made to test the number of its case.
"""

from __future__ import annotations

import ast
from typing import Final

from modelcheck.loader.syntax.traversal import located, unqualified_name
from modelcheck.source.span import is_generated, origin_of

_HOOKS: Final = "__guards__"
_CREATE_NO_GENERATOR: Final = ("require", "print")
BLOCKS: Final = ("body", "orelse", "finalbody", "handlers", "cases")


def protect_guards(tree: ast.Module) -> ast.Module:
    """Rewrite the functions of `tree` in place, preserving source positions."""
    if _rewrite_blocks(tree, is_in_function=False):
        start = int(ast.get_docstring(tree) is not None)
        while getattr(tree.body[start], "module", None) == "__future__":
            start += 1
        hooks = ast.ImportFrom("modelcheck.tier_runtime", [ast.alias("failed_guards", _HOOKS)], 0)
        tree.body.insert(start, located(hooks, tree.body[start]))
    return tree


def _rewrite_blocks(parent: ast.AST, *, is_in_function: bool) -> bool:
    """Rewrite the statements within `parent`, and return whether any has changed."""
    is_in_function |= isinstance(parent, ast.FunctionDef | ast.AsyncFunctionDef)
    has_changed = False
    for name in BLOCKS:
        block: list[ast.AST] = getattr(parent, name, [])
        for node in [*block]:
            has_changed |= _rewrite_blocks(node, is_in_function=is_in_function)
            if is_in_function or isinstance(node, ast.FunctionDef):
                has_changed |= _rewrite(node, block)
            if isinstance(node, ast.stmt) and (classes := getattr(node, "handled_classes", None)):
                check = ast.withitem(_hook("SingleBase", ast.Constant(classes)))
                block[block.index(node)] = located(ast.With([check], [node]), node)
                has_changed = True
    return has_changed


def _rewrite(node: ast.AST, block: list[ast.AST]) -> bool:
    match node:
        case ast.Expr(ast.Call(callee) as call) if _may_drop_generator(callee):
            name = ast.Constant(unqualified_name(callee) or "this")
            node.value = located(_hook("discard", call, name), call)
        case ast.ExceptHandler(ast.Attribute(ast.Name(name))) if not name.isidentifier():
            return False  # It belongs to a search, which raises the exception again.
        case ast.ExceptHandler():
            hook = _hook("caught", *filter(None, [node.type]))
            names = (getattr(x, "id", None) or getattr(x, "attr", None) for x in ast.walk(node))
            if node.name and "Disabled" in names:  # as in `isinstance(error, Disabled)`
                hook.keywords = [ast.keyword("is_named", ast.Constant(True))]
            # The clause of a generated `try` stands for one of the user's.
            handler = vars(node).get("handler", ("", node.lineno))
            hook.keywords.append(ast.keyword("handler", ast.Constant(handler)))
            if variable := vars(node).get("variable"):
                hook.keywords.append(ast.keyword("variable", ast.Constant(variable)))
            node.type = located(hook, node.type or node)
        case ast.Pass() if note := getattr(node, "note", None):
            hook = _hook("note_raise", *map(ast.Constant, note))
            block[block.index(node)] = located(ast.Expr(hook), node)
        case ast.Match() if number := getattr(node, "case_number", None):
            node.subject = located(ast.Name(number, ast.Load()), node.subject)
            for index, case in enumerate(node.cases):
                case.pattern = located(ast.MatchValue(ast.Constant(index)), case.pattern)
                case.guard = None
        case ast.Try(finalbody=[]) if is_generated(node):
            for handler in node.handlers:
                position = map(ast.Constant, (node.lineno, node.col_offset))
                hook = _hook("enter_handler", ast.Name("__name__", ast.Load()), *position)
                handler.body = [located(ast.Expr(hook), handler), *handler.body]
        case ast.FunctionDef() if hasattr(node, "is_throw"):
            node.body = [located(ast.With([ast.withitem(_hook("Throw"))], node.body), node)]
        case ast.With():
            for item in node.items:
                item.context_expr = located(_hook("managed", item.context_expr), item.context_expr)
        case ast.Try(finalbody=[first, *_]) | ast.TryStar(finalbody=[first, *_]):
            outer = f".try{node.lineno}"  # not an identifier, so no local has this name
            setup = ast.Assign([ast.Name(outer, ast.Store())], _hook("current_exception"))
            block.insert(block.index(node), located(setup, node))
            cleanup = ast.withitem(_hook("Cleanup", ast.Name(outer, ast.Load())))
            node.finalbody = [located(ast.With([cleanup], node.finalbody), first)]
        case _:
            return False
    return True


def _may_drop_generator(callee: ast.expr) -> bool:
    is_written = not is_generated(callee) or origin_of(callee) is not None
    is_known = isinstance(callee, ast.Name) and callee.id in _CREATE_NO_GENERATOR
    return is_written and not is_known


def _hook(name: str, *arguments: ast.expr) -> ast.Call:
    return ast.Call(ast.Attribute(ast.Name(_HOOKS, ast.Load()), name, ast.Load()), [*arguments], [])
