"""An AST rewrite that routes the loops of a search through `runtime.searches.Search`.

any(test for k in d)        any(Search(d).results(lambda items: (test for k in items), True))

for k in d:                 for k in (search := Search(d)):
    if test:                    try:
        return False                if test: return search.returning(False)
                                except search.caught as exit: search.record(exit)
                            else:
                                if search.has_returned(): return search.value
"""

from __future__ import annotations

import ast
from collections.abc import Callable
from typing import Any, Final, TypeAlias

from modelcheck.frontend.syntax.traversal import scope_statements, walk

Loop: TypeAlias = ast.For | ast.comprehension
Hook: TypeAlias = Callable[[Loop], str]
"""Returns the source of an expression that makes the `Search` of a loop over `ITERABLE`."""

ORDERED_BUILTINS: Final = ("range", "sorted")
_SCOPE_BOUND: Final = (ast.NamedExpr, ast.Yield, ast.YieldFrom, ast.Await)


def find_search_candidates(tree: ast.AST) -> list[ast.AST]:
    """Return the nodes in functions that may stop iterating early, inner ones first."""
    nodes = walk(tree)
    functions = [each for each in nodes if isinstance(each, ast.FunctionDef | ast.Lambda)]
    found: set[ast.AST] = set()
    for function in functions:
        found.update(filter(_is_search_expression, walk(function)))
        statements = scope_statements(function.body) if isinstance(function.body, list) else ()
        found.update(each for each in statements if isinstance(each, ast.For))
    return [x for x in reversed(nodes) if x in found and not all(map(_is_ordered, own_loops(x)))]


def _is_ordered(loop: Loop) -> bool:
    return isinstance(loop.iter, ast.Call) and getattr(loop.iter.func, "id", "") in ORDERED_BUILTINS


def _is_search_expression(node: ast.AST) -> bool:
    """Return whether `node` consumes a generator expression that can move into a lambda."""
    return _generator(node) is not None and not any(
        isinstance(each, _SCOPE_BOUND)
        or (isinstance(each, ast.comprehension) and each.is_async)
        or (isinstance(node, ast.Compare) and getattr(each, "id", None) == "super")
        for each in walk(node)
    )


def _generator(node: ast.AST) -> ast.GeneratorExp | None:
    match node:
        case ast.Call(ast.Name("any" | "all"), [ast.GeneratorExp() as items], []) | ast.Compare(
            _, [ast.In() | ast.NotIn()], [ast.GeneratorExp() as items]
        ):
            return items
        case _:
            return None


def own_loops(search: ast.AST) -> list[Loop]:
    """Return the loops that `rewrite_search` passes to its hook."""
    if isinstance(search, ast.For):
        return [search]
    return [*items.generators] if (items := _generator(search)) else []


def site_node(loop: Loop) -> ast.For | ast.expr:
    """Return the node whose position the loop has in the IR."""
    return loop if isinstance(loop, ast.For) else loop.target


def rewrite_search(search: ast.AST, hook: Hook) -> None:
    """Rewrite a search in place, preserving source positions.  Requires: inner ones come first."""
    match search:
        case ast.For():
            _rewrite_loop(search, hook)
        case ast.Call(ast.Name(name), [ast.GeneratorExp() as items]):
            search.args = [_results(items, items.generators, hook, deciding=name == "any")]
        case ast.Compare(left, _, [ast.GeneratorExp() as items]):
            items.elt = _fill("_sought in (ITEM,)", items.elt, ITEM=items.elt).value
            results = _results(items, items.generators, hook, deciding=True)
            call = _fill("(lambda _sought: RESULTS)(LEFT)", search, RESULTS=results, LEFT=left)
            search.left, search.comparators = _fill("True", search).value, [call.value]
        case _:
            pass


def _results(
    items: ast.GeneratorExp, clauses: list[ast.comprehension], hook: Hook, *, deciding: bool
) -> ast.expr:
    first, *rest = clauses
    source = _fill("_items", first.iter).value
    generator = ast.GeneratorExp(items.elt, [ast.comprehension(first.target, source, first.ifs, 0)])
    if rest:
        inner = _results(items, rest, hook, deciding=deciding)
        flattened = _fill("(_item for _item in INNER)", items, INNER=inner).value
        generator.elt = flattened.elt
        generator.generators += flattened.generators
    text = f"{hook(first)}.results(lambda _items: ITEMS, {deciding})"
    return _fill(text, items, ITERABLE=first.iter, ITEMS=ast.copy_location(generator, items)).value


def _rewrite_loop(loop: ast.For, hook: Hook) -> None:
    name = f"_search{loop.lineno}"
    for each in scope_statements(loop.body):
        if isinstance(each, ast.Return):
            value = each.value or _fill("None", each).value
            each.value = _fill(f"{name}.returning(VALUE)", each, VALUE=value).value
    guarded = _fill(f"try: pass\nexcept {name}.caught as _exit: {name}.record(_exit)", loop.iter)
    guarded.body, loop.body = loop.body, [guarded]
    loop.orelse.insert(0, _fill(f"if {name}.has_returned(): return {name}.value", loop.iter))
    loop.iter = _fill(f"({name} := {hook(loop)})", loop.iter, ITERABLE=loop.iter).value


def _fill(template: str, location: ast.AST, **parts: ast.expr) -> Any:  # noqa: ANN401  # any statement
    """Parse a statement at `location`, with `parts` in place of their names.

    Its own variables start with one underscore.  They get names that no identifier can equal.
    """

    class Filler(ast.NodeTransformer):
        def visit(self, node: ast.AST) -> ast.AST:
            if isinstance(node, ast.Name) and node.id in parts:
                return parts[node.id]
            for attribute in ("id", "arg", "name"):
                name = getattr(node, attribute, None) or ""
                if name.startswith("_") and not name.startswith("__"):
                    setattr(node, attribute, f".{name[1:]}")
            return ast.copy_location(self.generic_visit(node), location)

    return Filler().visit(ast.parse(template).body[0])
