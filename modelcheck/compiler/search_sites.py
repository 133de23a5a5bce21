"""Find the loops that CPython must run to their end, to raise the same errors as compiled code.

A *search* is a loop that stops early, such as `any(table[k] for k in keys)`.  If `keys` is a set
and `table` lacks one of them, then whether it raises depends on the order of the set.  Compiled
code therefore evaluates it for every element.  The Python engine, which runs the spec's class, must
do the same.  It needs the `Site` of each such loop: its module, line and column.

`_unordered_searches` finds those loops in the IR, and `_instrumentable_loops` finds the candidates
in the syntax tree.  They are matched by span.  A mismatch is never silent: a search without a
candidate makes the spec uncompilable.

Tests: `test_compiled_code_does_not_skip_an_error` in `tests/verdicts/test_compiler.py`, and
`tests/verdicts/cases/dict_order_hides_error.py`.
"""

from __future__ import annotations

import ast
from collections.abc import Iterable, Iterator, Sequence
from functools import cache
from typing import NamedTuple

from modelcheck.compiler.checks.call_graph import CallGraph, assigned_values, filling_iterables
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
from modelcheck.source.diagnostic import SpecError
from modelcheck.source.span import Span
from modelcheck.tier_runtime.searches import Site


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
    sites: dict[_Loop, Site] = {}
    for file in files:
        if file.source.path in paths:
            sites.update(_instrumentable_loops(file))
    if unmatched := sorted(searches.keys() - sites.keys()):
        raise SpecError(*(hidden_search(loop.span) for loop in unmatched))
    return {sites[loop]: search for loop, search in searches.items()}


def _instrumentable_loops(file: UserModule) -> Iterator[tuple[_Loop, Site]]:
    """Yield each loop in the source of `file` that the loader can make run to its end."""
    # A candidate is a `for` statement, or an expression like `any(...)` with a loop per clause.
    for search in canonical_iteration.find_search_candidates(file.tree):
        for written_loop in canonical_iteration.own_loops(search):
            # The node whose span the IR has: the whole statement, or the target of a clause.
            node = canonical_iteration.site_node(written_loop)
            loop = _Loop(file.source.span(node), is_statement=isinstance(node, ast.For))
            yield loop, (file.name, node.lineno, node.col_offset)


def _unordered_searches(module: Module) -> dict[_Loop, tuple[str, Span]]:
    """Return the searches that may raise, and whose order on CPython is not fixed."""
    call_graph = CallGraph()
    # The dict fields that CPython always has in the compiled order.  Few specs need to know them.
    fixed_fields = cache(lambda: fixed_key_sources(module))

    def has_fixed_order(source: Expr, function: Function) -> bool:
        """Return whether CPython iterates over `source` in one order, whatever the history."""
        match source:
            case Keys(FieldRead(name)) | MapValues(FieldRead(name)) | Items(FieldRead(name)):
                return name in fixed_fields()
            case Local(name, type=ListType()) if name not in function.parameter_names:
                return _is_built_in_fixed_order(name, function.body)
            case _:
                return False

    searches: dict[_Loop, tuple[str, Span]] = {}
    for function in call_graph.all_functions(module):
        for node in call_graph.nodes(function):
            for loop in fallible_loops(node):  # those that may both raise and stop early
                # The unordered collections behind it, such as `keys` for `[f(k) for k in keys]`.
                sources = order_sources(loop.iterable)
                if all(has_fixed_order(source, function) for source in sources):
                    continue
                key = _Loop(loop.span, is_statement=isinstance(loop, For))
                searches[key] = (function.name, loop.iterable.span)
    return searches


def _is_built_in_fixed_order(name: str, body: Sequence[Node]) -> bool:
    """Return whether the local list `name` inherits its order from no dict or set.

    That is so for `[n for n in Node]`: `order_sources` skips a sort, even a symmetric one, since
    every engine iterates it in the same order.
    """
    values = assigned_values(name, body)
    if not values:  # It is bound in another way, for example by a loop.
        return False
    # In `for k in keys: out.append(k)`, the list also takes the order of `keys`.
    enclosing_iterables = filling_iterables(name, body)
    for value in (*values, *enclosing_iterables):
        for source in order_sources(value):
            # An append is `out = out + [k]`, so the list is a source of itself.
            is_list_itself = isinstance(source, Local) and source.name == name
            if not is_list_itself:
                return False
    return True
