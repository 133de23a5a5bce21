"""An AST rewrite that defers building the subsets of a choice until they are read.

    oneof(subsets(sent))        oneof(__lazy__(oneof, subsets)(sent))

An engine runs a method once for each option, but reads the options only in the first run.
`subsets` itself must return a list, so only a call whose result goes straight to `oneof` is lazy.
"""

from __future__ import annotations

import ast
from typing import Final

from modelcheck.lang.intrinsics import LazySubsets, oneof, subsets

_HOOK_NAME: Final = "__lazy__"


def defer_subsets(node: ast.AST) -> None:
    """Rewrite `node` in place if it is such a choice.  The code needs `LAZY_GLOBALS`."""
    match node:
        case ast.Call(
            ast.Name("oneof") | ast.Attribute(ast.Name(), "oneof") as outer,
            [ast.Call(ast.Name("subsets") | ast.Attribute(attr="subsets") as inner, [_]) as call],
        ):
            hook = ast.copy_location(ast.Name(_HOOK_NAME, ast.Load()), inner)
            call.func = ast.copy_location(ast.Call(hook, [outer, inner], []), inner)
        case _:
            pass


def _lazy(outer: object, inner: object) -> object:
    return LazySubsets if outer is oneof and inner is subsets else inner


LAZY_GLOBALS: Final = {_HOOK_NAME: _lazy}
