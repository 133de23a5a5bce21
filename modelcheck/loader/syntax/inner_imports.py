"""An AST rewrite that gives an `import` within a function the modules of its own execution.

    def __eq__(self, other):            def __eq__(self, other):
        from bank import Account            with scope_of_caller():
                                                from bank import Account

The Python tier runs whole steps in that scope (`loader/module_table.py`).  The rewrite is for all
the other places in which the checker calls the user's code: to compare, copy or print an object,
or to compute a constant.  It costs several times as much as the import itself, so it leaves out the
standard library, of which there is only one copy.
"""

from __future__ import annotations

import ast
from opcode import opmap
from types import CodeType
from typing import Final, cast

from modelcheck.lang.order import STANDARD_PACKAGES
from modelcheck.loader.syntax.exception_handlers import BLOCKS
from modelcheck.loader.syntax.traversal import located, walk

# It names no global that all user modules have: `lang.defaults.named_globals` would conclude that
# the function uses only that variable of the imported module.
_SCOPE: Final = (
    "__import__('modelcheck.lang.import_scope', fromlist=['scope_of_caller']).scope_of_caller()"
)


def scope_inner_imports(tree: ast.Module) -> ast.Module:
    """Rewrite `tree` in place, preserving source positions."""
    _rewrite_blocks(tree, is_in_function=False)
    return tree


def _rewrite_blocks(parent: ast.AST, *, is_in_function: bool) -> None:
    is_in_function |= isinstance(parent, ast.FunctionDef | ast.AsyncFunctionDef)
    for name in BLOCKS:
        block: list[ast.AST] = getattr(parent, name, [])
        for index, node in enumerate(block):
            _rewrite_blocks(node, is_in_function=is_in_function)
            if is_in_function and not _imported_packages(node) <= STANDARD_PACKAGES:
                scope = ast.withitem(ast.parse(_SCOPE, mode="eval").body)
                for part in walk(scope.context_expr):
                    ast.copy_location(part, node)
                block[index] = located(ast.With([scope], [cast("ast.stmt", node)]), node)


def _imported_packages(node: ast.AST) -> set[str]:
    """Return the top-level names that a statement imports; "" stands for a relative import."""
    if isinstance(node, ast.ImportFrom):
        return {"" if node.level else str(node.module).partition(".")[0]}
    aliases = node.names if isinstance(node, ast.Import) else []
    return {alias.name.partition(".")[0] for alias in aliases}


def has_inner_import(code: CodeType) -> bool:
    """Return whether a function or class within `code` has an `import` statement."""
    # Each instruction has one byte of argument.
    return any(
        opmap["IMPORT_NAME"] in inner.co_code[::2] or has_inner_import(inner)
        for inner in code.co_consts
        if isinstance(inner, CodeType)
    )
