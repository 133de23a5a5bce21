"""Match the loops that must run to their end with the places where the class can do so."""

from __future__ import annotations

import ast
from collections.abc import Iterable, Sequence
from functools import cache

from modelcheck.frontend.checks.call_graph import CallGraph
from modelcheck.frontend.errors.checks import hidden_search
from modelcheck.frontend.loader.execution import UserModule
from modelcheck.frontend.rewrites.insertion_order import fixed_key_sources
from modelcheck.frontend.syntax.searches import find_search_candidates, own_loops, site_node
from modelcheck.ir.expr import Expr, FieldRead, Items, Keys, Local, MapValues
from modelcheck.ir.module import Module
from modelcheck.ir.stmt import Assign, For, Function, LocalPlace
from modelcheck.ir.traversal import Node, walk
from modelcheck.ir.types import ListType
from modelcheck.passes.fallible_searches import fallible_loops, order_sources
from modelcheck.runtime.searches import Site
from modelcheck.source.diagnostic import SpecError
from modelcheck.source.span import Span


def find_search_sites(module: Module, files: Iterable[UserModule]) -> dict[Site, tuple[str, Span]]:
    """Return the function and the location of each loop that the class has to run to its end.

    Raises: `SpecError` (MC186) for such a loop that is not written as one, as in `any(map(...))`.
    """
    call_graph = CallGraph()
    fixed_fields = cache(lambda: fixed_key_sources(module))

    def has_real_order(source: Expr, function: Function) -> bool:
        match source:
            case Keys(FieldRead(name)) | MapValues(FieldRead(name)) | Items(FieldRead(name)):
                return name in fixed_fields()
            case Local(name, ListType()) if all(x.name != name for x in function.parameters):
                return _is_built_from_sorts(name, call_graph.nodes(function))
            case _:
                return False

    # The `for` of a generator function is a comprehension in the IR, and must not match.
    searches = {
        (loop.span, isinstance(loop, For)): (function.name, loop.iterable.span)
        for function in call_graph.all_functions(module)
        for node in call_graph.nodes(function)
        for loop in fallible_loops(node)
        if not all(has_real_order(each, function) for each in order_sources(loop.iterable))
    }
    paths = {span.path for span, _ in searches}
    sites = {
        (file.source.span(node), isinstance(node, ast.For)): (
            file.name,
            node.lineno,
            node.col_offset,
        )
        for file in files
        if file.source.path in paths
        for search in find_search_candidates(file.tree)
        for node in map(site_node, own_loops(search))
    }
    if unmatched := sorted(searches.keys() - sites.keys()):
        raise SpecError(*(hidden_search(span) for span, _ in unmatched))
    return {sites[key]: search for key, search in searches.items()}


def _is_built_from_sorts(name: str, nodes: Sequence[Node]) -> bool:
    """Return whether a local list inherits its order from no dict or set."""

    def values(code: Iterable[Node]) -> list[Expr]:
        assignments = (each for each in code if isinstance(each, Assign))
        return [
            x.value for x in assignments if isinstance(x.place, LocalPlace) and x.place.name == name
        ]

    feeding = [x.iterable for x in nodes if isinstance(x, For) and values(walk(x))]
    sources = (source for each in (*values(nodes), *feeding) for source in order_sources(each))
    return bool(values(nodes)) and all(isinstance(x, Local) and x.name == name for x in sources)
