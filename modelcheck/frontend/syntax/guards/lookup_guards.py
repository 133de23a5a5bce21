"""Recognise guards that are false for a missing key, such as `self.status.get(job) == "done"`."""

from __future__ import annotations

import ast
import operator
from collections.abc import Callable, Mapping
from enum import Enum
from typing import Any, Final

from modelcheck.frontend.syntax.guards.leading_guards import MethodSite, names_in
from modelcheck.frontend.syntax.traversal import walk

_COMPARISONS: Final[Mapping[type[ast.cmpop], Callable[[Any, Any], bool]]] = {
    ast.Eq: operator.eq,
    ast.NotEq: operator.ne,
    ast.Is: operator.is_,
    ast.IsNot: operator.is_not,
    ast.Lt: operator.lt,
    ast.LtE: operator.le,
    ast.Gt: operator.gt,
    ast.GtE: operator.ge,
    ast.In: lambda item, items: item in items,
}


def table_containing(
    key: str, test: ast.expr, site: MethodSite, parameters: frozenset[str]
) -> ast.expr | None:
    """Return `table` if `test` can only be true when `table.get(key)` finds the key."""
    match test.left if isinstance(test, ast.Compare) else test:
        case ast.Call(ast.Attribute(table, "get"), [ast.Name(name), *defaults], []) if name == key:
            pass
        case _:
            return None
    defines_get = any(
        isinstance(each, ast.FunctionDef) and each.name == "get" for each in walk(site.tree)
    )
    operands = (*defaults, *getattr(test, "comparators", ()))
    if defines_get or any(names_in(each) & parameters for each in operands):
        return None
    try:
        missing = _constant(defaults[0], site, allows_globals=False) if defaults else None
        if isinstance(test, ast.Compare):
            other = _constant(test.comparators[0], site, allows_globals=missing is None)
            missing = _COMPARISONS[type(test.ops[0])](missing, other)
    except (AttributeError, KeyError, TypeError, ValueError):
        return None
    return None if missing else table


def _constant(node: ast.expr, site: MethodSite, *, allows_globals: bool) -> object:
    """Return the value of a literal, an enum member or a global string or integer.

    A global may be a symbolic parameter, so only a comparison with `None` may depend on it.
    Raises: `ValueError` for another expression.
    """
    match node:
        case ast.Tuple(items) | ast.List(items) | ast.Set(items) if allows_globals:
            values = (_constant(each, site, allows_globals=allows_globals) for each in items)
            return tuple(values) if isinstance(node, ast.Tuple) else list(values)
        case ast.Attribute(owner, name) if isinstance(enum := site.resolve(owner), type(Enum)):
            return getattr(enum, name)
        case ast.Name() if allows_globals and type(value := site.resolve(node)) in {int, str}:
            return value
        case _:
            return ast.literal_eval(node)
