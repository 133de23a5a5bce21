"""Conservative analyses without types: side effects, and searches that stop at a match."""

from __future__ import annotations

import ast
from collections import Counter, defaultdict
from collections.abc import Iterable, Iterator, Sequence
from typing import Final

from modelcheck.ir.claims import ROLES
from modelcheck.ir.collection_methods import MUTATING_METHODS
from modelcheck.loader.syntax.traversal import of_type, unqualified_name, walk

IGNORE_ARGUMENTS: Final = frozenset(
    {"len", "bool", "int", "abs", "range", "isinstance", "type", "hash", "require", "super"}
    | {"happened", "possible", "print", "fail"}
)
IGNORE_ORDER: Final = frozenset(
    {"all", "any", "set", "frozenset", "sorted", "min", "max", "sum", "oneof", "the", "subsets"}
    | {"Map"}
)
COPIES: Final = frozenset({"old", "deepcopy", "dict", "Counter", "replace"})
PURE_FUNCTIONS: Final = frozenset(
    {"list", "tuple", "zip", "enumerate", "reversed", "str", "divmod", "round", "float"}
    | {"chain", "from_iterable", *IGNORE_ARGUMENTS, *IGNORE_ORDER, *COPIES}
)
_TRANSPARENT_DECORATORS: Final = frozenset({"property", "staticmethod", "classmethod", *ROLES})

_DEFAULTING: Final = frozenset({"defaultdict", "__missing__"})


def last_name(node: ast.AST) -> str:
    """Return `f` for `f`, `m.f` and a call of those."""
    return unqualified_name(node.func if isinstance(node, ast.Call) else node)


class EffectAnalysis:
    """The functions and classes that some nodes define, and what a call may change."""

    def __init__(self, nodes: Sequence[ast.AST]) -> None:
        self.nodes = nodes
        self.functions: defaultdict[str, list[ast.FunctionDef]] = defaultdict(list)
        self.classes = {node.name for node in self.nodes if isinstance(node, ast.ClassDef)}
        self.rebound: set[str] = set()
        """The names that something other than a `def` binds, so that a call of one is unknown."""
        for node in self.nodes:
            match node:
                case ast.FunctionDef(name=name):
                    self.functions[name].append(node)
                    if not _TRANSPARENT_DECORATORS.issuperset(map(last_name, node.decorator_list)):
                        self.rebound.add(name)
                case ast.Name(id=name, ctx=ast.Store()) | ast.arg(arg=name):
                    self.rebound.add(name)
                case ast.Attribute(attr=name, ctx=ast.Store()) | ast.alias(asname=str(name)):
                    self.rebound.add(name)
                case _:
                    pass

    def has_effect(self, code: ast.AST, seen: set[str]) -> bool:
        """Return whether `code` may write to anything but its own variables."""
        for node in ast.walk(code):
            match node:
                case ast.NamedExpr() | ast.Nonlocal() | ast.AugAssign():
                    return True
                case ast.Attribute(ctx=context) | ast.Subscript(ctx=context):
                    if not isinstance(context, ast.Load):
                        return True
                case ast.Call() if self.call_has_effect(node, seen):
                    return True
                case _:
                    pass
        return False

    def call_has_effect(self, call: ast.Call, seen: set[str]) -> bool:
        name = last_name(call)
        if name in MUTATING_METHODS or name in self.rebound:
            return True
        if name in self.functions:
            is_new = name not in seen
            seen.add(name)
            # A function that is being analysed adds nothing to its own effects.
            return is_new and any(self.has_effect(callee, seen) for callee in self.functions[name])
        is_builtin_method = isinstance(call.func, ast.Attribute) and any(
            hasattr(cls, name) for cls in (Counter, set, list, str)
        )
        return not (name in PURE_FUNCTIONS or name in self.classes or is_builtin_method)


# --- Find the searches: `any`, `all` and loops that stop at the first match and have no effect.
#
# The result of a search does not depend on the order of a dict, but whether it raises may.  So the
# order is dropped only for the searches that `tier_runtime/searches.py` runs to their end.


def find_searches(effects: EffectAnalysis) -> dict[ast.AST, bool]:
    """Return the calls and loops of one module that are searches, and whether each looks up a key.

    Looking up a key has an effect if the program `has_default_dicts`.
    """
    calls = [node for node in effects.nodes if _is_search_call(node, effects)]
    loops = [
        loop
        for node in effects.nodes
        if isinstance(node, ast.FunctionDef)
        for loop in _search_loops(node.body, node, effects)
    ]
    return {
        search: _looks_up(_repeated_parts(search), effects, set()) for search in (*calls, *loops)
    }


def has_default_dicts(nodes: Iterable[ast.AST]) -> bool:
    """Return whether reading a missing key may insert it."""
    return any(
        (node.name if isinstance(node, ast.alias | ast.FunctionDef) else last_name(node))
        in _DEFAULTING
        for node in nodes
        if not isinstance(node, ast.alias) or node.asname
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
    for node in nodes:
        if isinstance(node, ast.For) and _is_search_loop(node, function, effects):
            yield node
        elif not isinstance(node, ast.expr | ast.FunctionDef | ast.ClassDef):
            yield from _search_loops(ast.iter_child_nodes(node), function, effects)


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
    targets = {n for inner in of_type(walk(loop), ast.For) for n in _names(inner.target)}
    is_used_outside = not targets.isdisjoint(_names(function) - _names(loop) + _names(loop.iter))
    return len(results) == 1 and not (
        loop.orelse or is_used_outside or effects.has_effect(loop, set())
    )


def _names(node: ast.AST) -> Counter[str]:
    return Counter(
        child.id if isinstance(child, ast.Name) else child.arg
        for child in of_type(walk(node), ast.Name, ast.arg)
    )


def _repeated_parts(search: ast.AST) -> list[ast.AST]:
    """Return the code of a search without its first iterable, which is evaluated once."""
    match search:
        case ast.Call(args=[ast.GeneratorExp(element, [first, *others])]):
            return [element, *first.ifs, *others]
        case _:
            return [*getattr(search, "body", ())]


def _looks_up(code: Iterable[ast.AST], effects: EffectAnalysis, seen: set[str]) -> bool:
    for node in walk(*code):
        name = last_name(node)
        if isinstance(node, ast.Subscript):
            return True
        if name in effects.functions and name not in seen:
            seen.add(name)
            body = (line for callee in effects.functions[name] for line in callee.body)
            if _looks_up(body, effects, seen):
                return True
    return False
