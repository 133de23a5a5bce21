"""AST traversal: all nodes, child nodes and module-level statements; and substitution."""

from __future__ import annotations

import ast
from collections.abc import Callable, Iterable, Iterator, Mapping, Sequence
from copy import deepcopy
from functools import cache, lru_cache
from typing import Any, Final, TypeGuard, TypeVar, cast

from modelcheck.lang.order import class_of

_N = TypeVar("_N", bound=ast.AST)

CACHED_MODULES: Final = 64
"""The size of a cache by module.  A load cycles through up to 20 bundled ones, and the user's."""

_LEAF_FIELDS: Final = frozenset(
    {"arg", "asname", "attr", "conversion", "ctx", "id", "is_async", "kind", "level", "module"}
    | {"rest", "simple", "type_comment", "type_ignores"}
)
"""AST fields that hold no child nodes, and `ctx`, whose nodes are skipped."""

_WITHOUT_BLOCKS: Final = frozenset({ast.Assign, ast.AnnAssign, ast.Expr, ast.FunctionDef})
"""The commonest statements that have no block in the enclosing scope."""


def walk(*trees: ast.AST) -> list[ast.AST]:
    """Return the nodes of each tree in turn: like `ast.walk`, but faster, and without `ctx`."""
    nodes: list[ast.AST] = []
    for tree in trees:
        queue = [tree]
        _append_children(queue, queue)
        nodes += queue
    return nodes


def of_type(nodes: Iterable[object], *kinds: type[_N]) -> list[_N]:
    """Return the nodes that are instances of one of `kinds`, in their order."""
    return [node for node in nodes if isinstance(node, kinds)]


@lru_cache(maxsize=CACHED_MODULES)
def names_in_functions(tree: ast.Module) -> frozenset[str]:
    """Return the names that occur in the bodies of a module's functions and methods."""
    scopes = (tree, *module_classes(tree))
    functions = (node for scope in scopes for node in of_type(scope.body, ast.FunctionDef))
    return frozenset(name for function in functions for name in all_names(*function.body))


def keyword_values(call: ast.Call) -> list[ast.expr]:
    return [keyword.value for keyword in call.keywords]


def bound_names(nodes: Iterable[ast.AST]) -> Iterator[str]:
    """Yield the names that the nodes themselves bind; pass a `walk` to include children."""
    for node in nodes:
        match node:
            case ast.Name(id=name, ctx=ast.Store()) | ast.arg(arg=name):
                yield name
            case ast.alias(name=name, asname=alias):
                yield alias or name.partition(".")[0]
            case ast.MatchMapping(rest=str(name)):
                yield name
            case _ if isinstance(name := getattr(node, "name", None), str):
                yield name  # a definition, capture pattern, `except` clause or type parameter
            case _:
                pass


def is_name(node: ast.AST, name: str) -> TypeGuard[ast.Name]:
    return isinstance(node, ast.Name) and node.id == name


def is_none(node: ast.AST) -> bool:
    return isinstance(node, ast.Constant) and node.value is None


def has_starred(items: Iterable[ast.AST]) -> bool:
    """Return whether one of the arguments or items is unpacked with `*`."""
    return any(isinstance(item, ast.Starred) for item in items)


def without_subscript(node: _N) -> _N | ast.expr:
    """Return `Box` for `Box[int]`, and any other node unchanged."""
    return node.value if isinstance(node, ast.Subscript) else node


def unqualified_name(node: ast.AST) -> str:
    """Return `f` for `f` and `m.f`, and "" for any other node."""
    match node:
        case ast.Name(id=name) | ast.Attribute(attr=name):
            return name
        case _:
            return ""


def attribute_chain(node: ast.AST) -> tuple[str, ...]:
    """Return `("a", "b", "c")` for `a.b.c`, and `()` for any other node."""
    match node:
        case ast.Name(id=name):
            return (name,)
        case ast.Attribute(value=value, attr=attribute) if prefix := attribute_chain(value):
            return (*prefix, attribute)
        case _:
            return ()


def defaults(signature: ast.arguments) -> list[tuple[ast.arg, ast.expr]]:
    """Return the parameters that have a default, each with it."""
    positional = [*signature.posonlyargs, *signature.args]
    pairs = (
        *zip(positional[::-1], signature.defaults[::-1], strict=False),
        *zip(signature.kwonlyargs, signature.kw_defaults, strict=True),
    )
    return [(parameter, default) for parameter, default in pairs if default]


def blocking_flag(call: ast.Call) -> bool | None:
    """Return the literal in `f(False)` or `f(blocking=False)`, and `None` for any other call."""
    match call.args, call.keywords:
        case ([ast.Constant(bool(flag))], []) | (
            [],
            [ast.keyword("blocking", ast.Constant(bool(flag)))],
        ):
            return flag
        case _:
            return None


def all_names(*trees: ast.AST) -> list[str]:
    """Return every occurrence of a name in the trees, bound or free, breadth first."""
    return [node.id for node in of_type(walk(*trees), ast.Name)]


def located(node: _N, origin: ast.AST) -> _N:
    """Return generated syntax with the source location of `origin`."""
    return ast.fix_missing_locations(ast.copy_location(node, origin))


def renamed(tree: _N, names: Mapping[str, str]) -> _N:
    """Return a copy with other names for some variables, whether they are bound or free."""
    result = deepcopy(tree)
    for node in walk(result):
        match node:
            case ast.Name(name) if name in names:
                node.id = names[name]
            case ast.arg(name) if name in names:
                node.arg = names[name]
            case ast.MatchAs(name=str(name)) | ast.MatchStar(str(name)) if name in names:
                node.name = names[name]
            case _:
                pass
    return result


def substitute(root: ast.AST, replacements: Mapping[Any, ast.AST | Sequence[ast.stmt]]) -> None:
    """Replace nodes below `root`, in place; a replacement may contain the node that it replaces."""
    for parent in walk(root) if replacements else ():
        for name, child in ast.iter_fields(parent):
            if isinstance(child, list):
                items: list[ast.AST] = []
                for old in cast("list[ast.AST]", child):
                    new = replacements.get(old, old)  # a statement may become any number of them
                    items += new if isinstance(new, list) else [cast("ast.AST", new)]
                child[:] = items
            elif isinstance(child, ast.AST) and child in replacements:
                setattr(parent, name, replacements[child])


def substitute_names(tree: _N, replacement: Callable[[ast.Name], ast.AST]) -> _N:
    """Put `replacement(name)` for each `Name`, bound or free, in place; return the new root.

    A replacement is neither copied nor visited, and nothing keeps its names from being captured.
    """
    return _NameSubstituter(replacement).visit(tree)


class _NameSubstituter(ast.NodeTransformer):
    def __init__(self, replacement: Callable[[ast.Name], ast.AST]) -> None:
        self._replacement = replacement

    def visit_Name(self, node: ast.Name) -> ast.AST:
        return self._replacement(node)


def named_assignments(
    statements: Iterable[ast.stmt],
) -> Iterator[tuple[ast.stmt, ast.Name, ast.expr | None]]:
    """Yield each `name = value` and `name: T [= value]`, with its target and value."""
    for statement in statements:
        match statement:
            case ast.Assign([ast.Name() as name], value) | ast.AnnAssign(
                ast.Name() as name, _, value
            ):
                yield statement, name, value
            case _:
                pass


def returned_values(definition: ast.FunctionDef | ast.AsyncFunctionDef) -> Iterator[ast.expr]:
    """Yield what a function's own `return` statements return, other than `None`."""
    pending: list[ast.AST] = [*definition.body]
    for node in pending:  # grows during iteration
        if isinstance(node, ast.Return) and node.value is not None:
            if not is_none(node.value):
                yield node.value
        elif not isinstance(node, ast.FunctionDef | ast.ClassDef | ast.expr):
            pending += child_nodes(node)


def child_nodes(node: ast.AST) -> list[ast.AST]:
    """Return the direct children of `node`, without `ctx` nodes."""
    children: list[ast.AST] = []
    _append_children([node], children)
    return children


def _append_children(parents: list[ast.AST], nodes: list[ast.AST]) -> None:
    for node in parents:
        for name in _child_fields(type(node)):
            value: Any = getattr(node, name, None)  # Any: a node, a list of any items, or a scalar
            if class_of(value) is list:
                for item in value:
                    if isinstance(item, ast.AST):
                        nodes.append(item)  # noqa: PERF401  # a comprehension costs a call
            elif isinstance(value, ast.AST):
                nodes.append(value)


@cache
def _child_fields(kind: type[ast.AST]) -> tuple[str, ...]:
    if kind is ast.Constant:
        return ()
    return tuple(name for name in kind._fields if name not in _LEAF_FIELDS)


def scope_blocks(body: list[ast.stmt]) -> Iterator[list[ast.stmt]]:
    """Yield `body` and its nested blocks, without entering classes or functions."""
    yield body
    for statement in body:
        for block in _nested_blocks(statement):
            yield from scope_blocks(block)


def scope_statements(body: Sequence[ast.stmt]) -> Iterator[ast.stmt]:
    """Yield the statements of `body` recursively, without entering classes or functions."""
    for statement in body:
        yield statement
        if type(statement) not in _WITHOUT_BLOCKS:
            for block in _nested_blocks(statement):
                yield from scope_statements(block)


def module_classes(tree: ast.Module) -> list[ast.ClassDef]:
    """Return the module-level classes, in source order."""
    return of_type(scope_statements(tree.body), ast.ClassDef)


def possible_bases(cls: ast.ClassDef, tree: ast.Module) -> list[ast.expr]:
    """Return the expressions that may name a base: `A` for `A[T]`, `f(A)` or an alias of these."""
    assignments = [*named_assignments(scope_statements(tree.body))]
    bases = [*cls.bases]
    for base in bases:  # grows during iteration
        match base:
            case ast.Subscript(generic):
                parts = [generic]
            case ast.IfExp(_, then, otherwise):
                parts = [then, otherwise]
            case ast.Call(_, arguments):
                parts = arguments
            case ast.Name(name):
                parts = [value for _, alias, value in assignments if value and alias.id == name]
            case _:
                continue
        bases += [part for part in parts if part not in bases]
    return bases


def _nested_blocks(statement: ast.stmt) -> Iterator[list[ast.stmt]]:
    match statement:
        case ast.Try() | ast.TryStar():
            yield statement.body
            yield from (handler.body for handler in statement.handlers)
            yield statement.orelse
            yield statement.finalbody
        case ast.Match(cases=cases):
            yield from (case.body for case in cases)
        case ast.If() | ast.For() | ast.While():
            yield statement.body
            yield statement.orelse
        case ast.With(body=body):
            yield body
        case _:
            pass


def has_return(node: ast.AST) -> bool:
    return ast.Return in map(type, ast.walk(node))


def without_returns(body: list[ast.stmt], targets: list[ast.expr]) -> list[ast.stmt]:
    """Return a function's body as a block that assigns its result to `targets`, if there are any.

    What follows an `if` that may return is copied into its branches.  A `return` in any other
    compound statement stays.
    """
    for index, statement in enumerate(body):
        if isinstance(statement, ast.Return):
            value = statement.value or ast.Constant(None)
            last: ast.stmt = ast.Assign(deepcopy(targets), value) if targets else ast.Expr(value)
            if not targets and isinstance(value, ast.Constant | ast.Name):
                last = ast.Pass()
            return [*body[:index], located(last, statement)]
        if isinstance(statement, ast.Raise) and (targets or has_return(body[-1])):
            return body[: index + 1]
        if isinstance(statement, ast.If) and has_return(statement):
            rest = [*body[index + 1 :], located(ast.Return(None), statement)]
            then = without_returns(statement.body + deepcopy(rest), targets)
            otherwise = without_returns(statement.orelse + rest, targets)
            return [*body[:index], located(ast.If(statement.test, then, otherwise), statement)]
    return (
        without_returns([*body, located(ast.Return(None), body[-1])], targets) if targets else body
    )
