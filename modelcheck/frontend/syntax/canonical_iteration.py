"""An AST rewrite that makes sets and dicts iterate in canonical order.

    all(self.vote[q] for q in self.voted)
    all(self.vote[q] for q in __in_order__(self.voted))

`__in_order__` is a global of the module: see NOTE(order-of-sets).  The same rewrite silences
`print` during a check, and lets the engine run searches to their end.
"""

from __future__ import annotations

import ast
from collections.abc import Callable, Mapping
from contextvars import ContextVar
from typing import Any, Final, NamedTuple, TypeVar

from modelcheck.frontend.syntax.loop_limits import COUNTER_NAME, iteration_counter, limit_loops
from modelcheck.frontend.syntax.searches import (
    ORDERED_BUILTINS,
    Loop,
    find_search_candidates,
    rewrite_search,
    site_node,
)
from modelcheck.frontend.syntax.traversal import walk
from modelcheck.lang.intrinsics import current_run
from modelcheck.lang.order import in_order
from modelcheck.runtime.searches import Search, Site

_N = TypeVar("_N", bound=ast.AST)

_IN_ORDER_NAME: Final = "__in_order__"
_PRINT_NAME: Final = "__print__"
_SEARCH_NAME: Final = "__search__"
_SEQUENCE_CONSTRUCTORS: Final = ("list", "tuple")

_is_importing: Final = ContextVar("is_importing", default=False)


def canonicalise_iteration(tree: _N) -> _N:
    """Rewrite `tree` in place to iterate in canonical order, preserving source positions.

    Its `while` loops also get an iteration limit.
    Requires: the code runs with `INJECTED_GLOBALS` among its globals.
    """
    for search in find_search_candidates(tree):
        rewrite_search(search, _search_hook)
    has_while = False
    for node in walk(tree):
        match node:
            case ast.While():
                has_while = True
            case ast.comprehension(iter=iterable) | ast.For(iter=iterable):
                node.iter = _wrap_in_order(iterable)
            case ast.Call(func=ast.Name(id=name), args=[only]) if name in _SEQUENCE_CONSTRUCTORS:
                node.args = [_wrap_in_order(only)]
            case ast.Call(func=ast.Name(id="print") as function):
                hook = ast.copy_location(ast.Name(_PRINT_NAME, ast.Load()), function)
                node.func = ast.copy_location(ast.Call(hook, [function], []), function)
            case _:
                pass
    if has_while:
        limit_loops(tree)
    return tree


def _search_hook(loop: Loop) -> str:
    node = site_node(loop)
    return f"{_SEARCH_NAME}(ITERABLE, (__name__, {node.lineno}, {node.col_offset}))"


def _search(iterable: Any, site: Site) -> Search:  # noqa: ANN401  # the user's object
    """Return a search that runs to its end if the current check says so for this loop."""
    searches = getattr(current_run.get(), "searches", None)
    elements: Any = _in_order_unless_importing(iterable)
    return Search(iterable, elements, searches.get(site) if searches else None)


def _unless_checking(function: object) -> object:
    """Return `function`, or a silent `print` during a check, where native code prints nothing."""
    is_silent = function is print and getattr(current_run.get(), "is_silent", False)
    return _print_nothing if is_silent else function


def _print_nothing(*_: object, **__: object) -> None:
    return


def _in_order_unless_importing(iterable: object) -> object:
    keeps_order = _is_importing.get() and type(iterable) not in {set, frozenset}
    return iterable if keeps_order else in_order(iterable)


def _counter_unless_importing(line: int) -> Callable[[], bool]:
    return (lambda: True) if _is_importing.get() else iteration_counter(line)


INJECTED_GLOBALS: Final = {
    _IN_ORDER_NAME: _in_order_unless_importing,
    COUNTER_NAME: _counter_unless_importing,
    _PRINT_NAME: _unless_checking,
    _SEARCH_NAME: _search,
}
"""The globals that the rewritten code needs."""


class ImportSemantics:
    """A context in which a module computes its constants, as in `list(TABLE)`.

    Dicts keep CPython's order, and the import's time limit replaces the iteration limit of loops.
    This also applies to the functions of other modules that it calls.
    """

    # Not a `contextmanager`: that calls `next`, which the module may have replaced.
    def __enter__(self) -> None:
        self._token = _is_importing.set(True)

    def __exit__(self, *_: object) -> None:
        _is_importing.reset(self._token)


class Instrumentation(NamedTuple):
    """A rewrite of the user's modules, and the globals that the rewritten code needs."""

    rewrite: Callable[[ast.Module], ast.Module]
    globals: Mapping[str, object]
    external: Instrumentation | None = None
    """Applies to the user's modules outside the spec's folder."""


CANONICAL_ITERATION: Final = Instrumentation(canonicalise_iteration, INJECTED_GLOBALS)


def _wrap_in_order(iterable: ast.expr) -> ast.expr:
    match iterable:
        case ast.Call(func=ast.Name(id=name)) if name in ORDERED_BUILTINS:
            return iterable
        case ast.GeneratorExp() | ast.ListComp() | ast.List() | ast.Starred():
            return iterable
        case ast.Name(name) | ast.NamedExpr(ast.Name(name)) if name.startswith("."):  # a search
            return iterable
        case _:
            function = ast.copy_location(ast.Name(_IN_ORDER_NAME, ast.Load()), iterable)
            return ast.copy_location(ast.Call(function, [iterable], []), iterable)
