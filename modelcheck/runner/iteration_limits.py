"""Find where the IR has an error and CPython goes on: unrolled loops, tables and prefetching."""

from __future__ import annotations

from collections.abc import Generator, Sequence
from contextlib import contextmanager

from modelcheck.compiler.checks.call_graph import CallGraph
from modelcheck.ir.expr import Lookup
from modelcheck.ir.module import Module
from modelcheck.ir.stmt import Fail, Function
from modelcheck.loader.errors.expressions import WhileLoop
from modelcheck.passes.prefetched_generators import fallible_prefetches
from modelcheck.source.diagnostic import InternalError, SpecError
from modelcheck.source.span import Span


def limited_loops(module: Module, roots: Sequence[Function] | None = None) -> list[WhileLoop]:
    """Return a diagnostic for each `while` loop and recursive call that is unrolled to a limit.

    The IR lacks the steps that exceed a limit, so with such a loop nothing is proved unless
    `evaluation` is.  With `roots`, return only those that they reach.
    """
    graph = CallGraph()
    functions = graph.all_functions(module) if roots is None else graph.reachable(*roots)
    nodes = (node for function in functions for node in graph.nodes(function))
    limits = {(x.span, x.is_recursion) for x in nodes if isinstance(x, Fail) and x.is_limit}
    return [
        WhileLoop("recursion", "go deeper than it is unrolled", span=span)
        if is_recursion
        else WhileLoop(span=span)
        for span, is_recursion in sorted(limits)
    ]


def table_lookups(
    module: Module, roots: Sequence[Function] | None = None, *, only_limits: bool = False
) -> list[Span]:
    """Return the lookups in tables that may lack an entry: all, or those that `roots` reach."""
    graph = CallGraph()
    functions = graph.all_functions(module) if roots is None else graph.reachable(*roots)
    nodes = (node for function in functions for node in graph.nodes(function))
    tables = (node for node in nodes if isinstance(node, Lookup) and node.is_tabulated)
    return sorted({table.span for table in tables if table.is_limit or not only_limits})


def prefetches(module: Module, roots: Sequence[Function] | None = None) -> list[Span]:
    """Return the prefetched generators that may raise: all, or those that `roots` reach."""
    graph = CallGraph()
    functions = graph.all_functions(module) if roots is None else graph.reachable(*roots)
    return sorted({items.span for function in functions for items in fallible_prefetches(function)})


def may_raise_spuriously(module: Module, roots: Sequence[Function] | None = None) -> bool:
    """Return whether an error of the IR may be only a table's missing entry, or a prefetch."""
    return bool(table_lookups(module, roots) or prefetches(module, roots))


@contextmanager
def explain_iteration_limits(module: Module, roots: Sequence[Function] | None) -> Generator[None]:
    """Turn a failed replay into MC120 if `roots`, or with `None` any function, reach a limit.

    A solver sees an error where such a loop exceeds its limit, and CPython goes on.
    """
    try:
        yield
    except InternalError:
        loops = limited_loops(module, roots)
        if not loops:
            raise
        raise SpecError(*loops) from None
