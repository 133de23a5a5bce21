"""Find the searches: `any`, `all` and loops that stop at the first match and have no effect.

The result of a search does not depend on the order of a dict, but whether it raises may.  So the
order is dropped only for the searches that `runtime/searches.py` runs to their end.
"""

from __future__ import annotations

import ast
from collections import Counter
from collections.abc import Iterable, Iterator
from typing import Final

from modelcheck.frontend.python_tier.effects import EffectAnalysis, last_name

_DEFAULTING: Final = frozenset({"defaultdict", "__missing__"})


def find_searches(effects: EffectAnalysis) -> dict[ast.AST, bool]:
    """Return the calls and loops of one module that are searches, and whether each looks up a key.

    Looking up a key has an effect if the program `has_default_dicts`.
    """
    calls = [each for each in effects.nodes if _is_search_call(each, effects)]
    loops = [
        loop
        for each in effects.nodes
        if isinstance(each, ast.FunctionDef)
        for loop in _search_loops(each.body, each, effects)
    ]
    return {each: _looks_up(_repeated_parts(each), effects, set()) for each in (*calls, *loops)}


def has_default_dicts(nodes: Iterable[ast.AST]) -> bool:
    """Return whether reading a missing key may insert it."""
    return any(
        (each.name if isinstance(each, ast.alias | ast.FunctionDef) else last_name(each))
        in _DEFAULTING
        for each in nodes
        if not isinstance(each, ast.alias) or each.asname
    )


def _is_search_call(node: ast.AST, effects: EffectAnalysis) -> bool:
    match node:
        case ast.Call(ast.Name("any" | "all" as name), [ast.GeneratorExp() as items], []):
            is_builtin = name not in effects.rebound and name not in effects.functions
            # A named generator is inlined for the analysis, but not for the instrumentation.
            is_inlined = (items.lineno, items.col_offset) < (node.lineno, node.col_offset)
            return is_builtin and not is_inlined and not effects.has_effect(items, set())
        case _:
            return False


def _search_loops(
    nodes: Iterable[ast.AST], function: ast.FunctionDef, effects: EffectAnalysis
) -> Iterator[ast.For]:
    """Yield the outermost search loops that belong to `function` itself."""
    for each in nodes:
        if isinstance(each, ast.For) and _is_search_loop(each, function, effects):
            yield each
        elif not isinstance(each, ast.expr | ast.FunctionDef | ast.ClassDef):
            yield from _search_loops(ast.iter_child_nodes(each), function, effects)


def _is_search_loop(loop: ast.For, function: ast.FunctionDef, effects: EffectAnalysis) -> bool:
    """Return whether a loop only looks for an element, to return one fixed constant."""
    results: set[str] = set()
    for node in ast.walk(loop):
        if isinstance(node, ast.Return) and isinstance(node.value, ast.Constant):
            results.add(repr(node.value.value))
        elif isinstance(node, ast.stmt):
            if not isinstance(node, ast.For | ast.If | ast.Continue):
                return False
        elif isinstance(node, ast.Yield | ast.YieldFrom) or last_name(node) == "super":
            return False
    targets = {n for e in ast.walk(loop) if isinstance(e, ast.For) for n in _names(e.target)}
    is_used_outside = not targets.isdisjoint(_names(function) - _names(loop) + _names(loop.iter))
    return len(results) == 1 and not (
        loop.orelse or is_used_outside or effects.has_effect(loop, set())
    )


def _names(node: ast.AST) -> Counter[str]:
    return Counter(
        each.id if isinstance(each, ast.Name) else each.arg
        for each in ast.walk(node)
        if isinstance(each, ast.Name | ast.arg)
    )


def _repeated_parts(search: ast.AST) -> list[ast.AST]:
    """Return the code of a search without its first iterable, which is evaluated once."""
    match search:
        case ast.Call(args=[ast.GeneratorExp(element, [first, *others])]):
            return [element, *first.ifs, *others]
        case _:
            return [*getattr(search, "body", ())]


def _looks_up(code: Iterable[ast.AST], effects: EffectAnalysis, seen: set[str]) -> bool:
    for node in (inner for each in code for inner in ast.walk(each)):
        name = last_name(node)
        if isinstance(node, ast.Subscript):
            return True
        if name in effects.functions and name not in seen:
            seen.add(name)
            body = (line for each in effects.functions[name] for line in each.body)
            if _looks_up(body, effects, seen):
                return True
    return False
