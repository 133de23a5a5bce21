"""AST rewrites for the Python engine: canonical iteration order, loop limits and searches.

    all(self.vote[q] for q in self.voted)
    all(self.vote[q] for q in __in_order__(self.voted))

`__in_order__` is a global of the module: see NOTE(order-of-sets).  The same rewrite silences
`print` during a check, and lets the engine run searches to their end.
"""

from __future__ import annotations

import ast
from collections.abc import Callable, Iterator, Mapping
from contextvars import ContextVar
from itertools import repeat
from typing import Any, Final, NamedTuple, TypeAlias, TypeVar

from modelcheck.lang.intrinsics import current_run
from modelcheck.lang.lazy_choices import LAZY_GLOBALS, defer_subsets
from modelcheck.lang.order import in_order
from modelcheck.loader.syntax.line_probes import add_line_probes
from modelcheck.loader.syntax.traversal import child_nodes, of_type, scope_statements, walk
from modelcheck.tier_runtime.control import MAX_ITERATIONS
from modelcheck.tier_runtime.searches import Search, Site

_N = TypeVar("_N", bound=ast.AST)
_IN_ORDER_NAME: Final = "__in_order__"
_PRINT_NAME: Final = "__print__"
_SEARCH_NAME: Final = "__search__"
_SEQUENCE_CONSTRUCTORS: Final = ("list", "tuple")
_ORDERED_BUILTINS: Final = ("range", "sorted")
_SCOPE_BOUND: Final = (ast.NamedExpr, ast.Yield, ast.YieldFrom, ast.Await)


# --- Stop a `while` loop that does not end, with an evaluation error.
#
# while test: ...        ->        rounds = __iterations__(line)
#                                  while rounds() and test: ...

_COUNTER_NAME: Final = "__iterations__"
"""The global under which the rewritten code finds `_iteration_counter`."""


def _iteration_counter(line: int) -> Callable[[], bool]:
    """Return a function that is true `MAX_ITERATIONS` times, and then raises `RuntimeError`."""

    def iterations() -> Iterator[bool]:
        yield from repeat(True, MAX_ITERATIONS)
        message = f"the `while` in line {line} does not end within {MAX_ITERATIONS:,} iterations"
        raise RuntimeError(message)

    return iterations().__next__


def _limit_loops(tree: ast.AST) -> None:
    """Rewrite the `while` loops of all functions in place, preserving source positions."""
    functions = of_type(walk(tree), ast.FunctionDef)
    nodes = walk(*functions)
    for parent in dict.fromkeys(node for node in nodes if hasattr(node, "body")):
        for name in ("body", "orelse", "finalbody"):
            block: list[ast.stmt] | ast.expr = getattr(parent, name, [])
            if isinstance(block, list) and any(
                isinstance(statement, ast.While) for statement in block
            ):
                setattr(parent, name, [new for statement in block for new in _limited(statement)])


def _limited(statement: ast.stmt) -> Iterator[ast.stmt]:
    if isinstance(statement, ast.While):
        name = f".while{statement.lineno}"  # not an identifier, so no local has this name
        start = ast.Call(ast.Name(_COUNTER_NAME, ast.Load()), [ast.Constant(statement.lineno)], [])
        setup = ast.copy_location(ast.Assign([ast.Name(name, ast.Store())], start), statement.test)
        test = ast.BoolOp(ast.And(), [ast.Call(ast.Name(name, ast.Load()), [], []), statement.test])
        statement.test = ast.fix_missing_locations(ast.copy_location(test, statement.test))
        yield ast.fix_missing_locations(setup)
    yield statement


# --- Make sets and dicts iterate in canonical order.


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
        if type(node) in (ast.Name, ast.Attribute, ast.Constant):  # most nodes
            continue
        defer_subsets(node)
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
        _limit_loops(tree)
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
    return (lambda: True) if _is_importing.get() else _iteration_counter(line)


INJECTED_GLOBALS: Final = {
    _IN_ORDER_NAME: _in_order_unless_importing,
    _COUNTER_NAME: _counter_unless_importing,
    _PRINT_NAME: _unless_checking,
    _SEARCH_NAME: _search,
    **LAZY_GLOBALS,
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
    expands: bool = True
    """Whether processes are expanded into actions, or stay generators."""


def _rewrite_module(tree: ast.Module) -> ast.Module:
    return add_line_probes(canonicalise_iteration(tree))


CANONICAL_ITERATION: Final = Instrumentation(_rewrite_module, INJECTED_GLOBALS)


def _wrap_in_order(iterable: ast.expr) -> ast.expr:
    match iterable:
        case ast.Call(func=ast.Name(id=name)) if name in _ORDERED_BUILTINS:
            return iterable
        case ast.GeneratorExp() | ast.ListComp() | ast.List() | ast.Starred():
            return iterable
        case ast.Name(name) | ast.NamedExpr(ast.Name(name)) if name.startswith("."):  # a search
            return iterable
        case _:
            function = ast.copy_location(ast.Name(_IN_ORDER_NAME, ast.Load()), iterable)
            return ast.copy_location(ast.Call(function, [iterable], []), iterable)


# --- Route the loops of a search through `tier_runtime.searches.Search`.
#
# any(test for k in d)        any(Search(d).results(lambda items: (test for k in items), True))
#
# for k in d:                 for k in (search := Search(d)):
#     if test:                    try:
#         return False                if test: return search.returning(False)
#                                 except search.caught as exit: search.record(exit)
#                             else:
#                                 if search.has_returned(): return search.value

Loop: TypeAlias = ast.For | ast.comprehension
Hook: TypeAlias = Callable[[Loop], str]
"""Returns the source of an expression that makes the `Search` of a loop over `ITERABLE`."""


def find_search_candidates(tree: ast.AST) -> list[ast.AST]:
    """Return the nodes in functions that may stop iterating early, inner ones first."""
    nodes = walk(*_outermost_functions(tree))
    found: set[ast.AST] = set()
    for node in nodes:
        if isinstance(node, ast.FunctionDef):
            found.update(of_type(scope_statements(node.body), ast.For))
        elif isinstance(node, (ast.Call, ast.Compare)) and _is_search_expression(node):
            found.add(node)
    return [x for x in reversed(nodes) if x in found and not all(map(_is_ordered, own_loops(x)))]


def _outermost_functions(tree: ast.AST) -> Iterator[ast.AST]:
    pending = [tree]
    for node in pending:  # grows during iteration
        if isinstance(node, ast.FunctionDef | ast.Lambda):
            yield node
        else:
            pending += child_nodes(node)


def _is_ordered(loop: Loop) -> bool:
    return (
        isinstance(loop.iter, ast.Call) and getattr(loop.iter.func, "id", "") in _ORDERED_BUILTINS
    )


def _is_search_expression(node: ast.AST) -> bool:
    """Return whether `node` consumes a generator expression that can move into a lambda."""
    return _generator(node) is not None and not any(
        isinstance(child, _SCOPE_BOUND)
        or (isinstance(child, ast.comprehension) and child.is_async)
        or (isinstance(node, ast.Compare) and getattr(child, "id", None) == "super")
        for child in walk(node)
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
    for statement in scope_statements(loop.body):
        if isinstance(statement, ast.Return):
            value = statement.value or _fill("None", statement).value
            statement.value = _fill(f"{name}.returning(VALUE)", statement, VALUE=value).value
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
