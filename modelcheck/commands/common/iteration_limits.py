"""Refuse a solver's counterexample that only shows a `while` loop exceeding its iteration limit."""

from __future__ import annotations

from collections.abc import Generator
from contextlib import contextmanager

from modelcheck.frontend.checks.call_graph import CallGraph
from modelcheck.frontend.errors.statements import WhileLoop
from modelcheck.ir.module import Module
from modelcheck.ir.stmt import Fail
from modelcheck.source.diagnostic import InternalError, SpecError
from modelcheck.source.span import Span


def limited_loops(module: Module) -> list[Span]:
    """Return the conditions of the `while` loops that have an iteration limit.

    The IR lacks the steps that exceed a limit, so with such a loop nothing is proved unless
    `evaluation` is.
    """
    graph = CallGraph()
    nodes = (node for each in graph.all_functions(module) for node in graph.nodes(each))
    return sorted({each.span for each in nodes if isinstance(each, Fail) and each.is_limit})


@contextmanager
def explain_iteration_limits(module: Module, *, is_evaluation_error: bool) -> Generator[None]:
    """Turn the failed replay of an evaluation error into MC120, if a loop has a limit.

    A solver sees an error where such a loop exceeds its limit, and CPython goes on.
    """
    try:
        yield
    except InternalError:
        spans = limited_loops(module)
        if not spans or not is_evaluation_error:
            raise
        raise SpecError(*(WhileLoop(span=each) for each in spans)) from None
