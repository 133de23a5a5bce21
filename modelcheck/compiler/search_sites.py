"""Find the loops that CPython must run to their end, to raise the same errors as compiled code.

A *search* is a loop that stops early, such as `any(table[k] for k in keys)`.  If `keys` is a set
and `table` lacks one of them, then whether it raises depends on the order of the set.  Compiled
code therefore evaluates it for every element.  The Python engine, which runs the spec's class, must
do the same.  It needs the `Site` of each such loop: its module, line and column.

This pass finds those loops in the IR (`fallible_loops`), and matches them by position with the
loops of the syntax tree that the loader can instrument (`canonical_iteration`).  A loop without a
match makes the spec uncompilable, since the engines could otherwise disagree.

Tests: `tests/verdicts/test_compiler.py`, `tests/verdicts/cases/dict_order_hides_error.py`.
"""

from __future__ import annotations

import ast
from collections.abc import Iterable, Sequence
from functools import cache
from typing import NamedTuple

from modelcheck.compiler.checks.call_graph import CallGraph
from modelcheck.compiler.checks.iteration_order import assigned_values, filling_iterables
from modelcheck.compiler.rewrites.insertion_order import fixed_key_sources
from modelcheck.ir.expr import Expr, FieldRead, Items, Keys, Local, MapValues
from modelcheck.ir.module import Module
from modelcheck.ir.stmt import For, Function
from modelcheck.ir.traversal import Node
from modelcheck.ir.types import ListType
from modelcheck.loader.errors.checks import hidden_search
from modelcheck.loader.execution import UserModule
from modelcheck.loader.syntax import canonical_iteration
from modelcheck.passes.fallible_searches import fallible_loops, order_sources
from modelcheck.runtime.searches import Site
from modelcheck.source.diagnostic import SpecError
from modelcheck.source.span import Span


class _Loop(NamedTuple):
    """What identifies a loop both in the IR and in the syntax tree."""

    span: Span
    is_statement: bool
    """The `for` of a generator function is a comprehension in the IR, and must not match."""


def find_search_sites(module: Module, files: Iterable[UserModule]) -> dict[Site, tuple[str, Span]]:
    """Return each loop to run to its end, with its function's name and its collection's span.

    Raises: `SpecError` (MC186) for such a loop that is not written as one, as in `any(map(...))`.
    """
    searches = _unordered_searches(module)
    paths = {loop.span.path for loop in searches}
    sites = {
        _Loop(file.source.span(written), is_statement=isinstance(written, ast.For)): (
            file.name,
            written.lineno,
            written.col_offset,
        )
        for file in files
        if file.source.path in paths
        for search in canonical_iteration.find_search_candidates(file.tree)
        for written in map(canonical_iteration.site_node, canonical_iteration.own_loops(search))
    }
    if unmatched := sorted(searches.keys() - sites.keys()):
        raise SpecError(*(hidden_search(loop.span) for loop in unmatched))
    return {sites[loop]: search for loop, search in searches.items()}


def _unordered_searches(module: Module) -> dict[_Loop, tuple[str, Span]]:
    """Return the searches that may raise, and whose order on CPython is not fixed."""
    call_graph = CallGraph()
    fixed_fields = cache(lambda: fixed_key_sources(module))

    def has_real_order(source: Expr, function: Function) -> bool:
        """Return whether CPython iterates over `source` in one order, whatever the history."""
        match source:
            case Keys(FieldRead(name)) | MapValues(FieldRead(name)) | Items(FieldRead(name)):
                return name in fixed_fields()
            case Local(name, ListType()) if name not in function.parameter_names:
                return _is_built_from_sorts(name, function.body)
            case _:
                return False

    return {
        _Loop(loop.span, is_statement=isinstance(loop, For)): (function.name, loop.iterable.span)
        for function in call_graph.all_functions(module)
        for node in call_graph.nodes(function)
        for loop in fallible_loops(node)
        if not all(has_real_order(origin, function) for origin in order_sources(loop.iterable))
    }


def _is_built_from_sorts(name: str, nodes: Sequence[Node]) -> bool:
    """Return whether a local list inherits its order from no dict or set."""
    values = assigned_values(name, nodes)
    inputs = (*values, *filling_iterables(name, nodes))
    sources = (source for value in inputs for source in order_sources(value))
    # An append has the list itself as a source.
    return bool(values) and all(
        isinstance(source, Local) and source.name == name for source in sources
    )
