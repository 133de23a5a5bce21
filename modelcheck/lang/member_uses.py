"""Flow-insensitive summary of what source files may change, and compare by identity.

`defaults.py` needs it for `pending = list(STATES)`.  In CPython the field holds the very objects
of `STATES`.  A state may refer to those only while no step changes them; otherwise it needs copies.

The summary goes by names, and not by types.  `node.is_up = False` may change any object that has an
`is_up`, and `node.log` may hand its list to anything, unless its context only reads the list.  If
the summary misses a change, the Python tier rejects the spec for changing a global.

It reads source and not bytecode, since the engine and the cross-check instrument code differently,
and must decide alike.  The tests are in `tests/verdicts/test_default_members.py`.
"""

from __future__ import annotations

import ast
import linecache
from collections.abc import Container, Iterable, Iterator
from functools import lru_cache
from types import FunctionType
from typing import Final

_FUNCTIONS: Final = (ast.FunctionDef, ast.AsyncFunctionDef, ast.Lambda)
_CONSTRUCTORS: Final = frozenset({"__init__", "__post_init__"})
_READERS: Final = frozenset(
    {"all", "any", "bool", "enumerate", "frozenset", "len", "list", "max", "min", "oneof", "set"}
    | {"sorted", "sum", "tuple", "copy", "count", "get", "index", "items", "keys", "values"}
)
"""Functions and methods that neither change a built-in collection nor keep it."""
_REFLECTION: Final = frozenset(
    {"setattr", "delattr", "vars", "__dict__", "__setattr__", "cached_property", "exec", "eval"}
    | {"getattr", "attrgetter", "methodcaller"}
)
"""Code with one of these names may change an attribute without naming it."""


class MemberUses:
    """The summary of the files that define some functions, without code that runs on import."""

    def __init__(self, functions: Iterable[FunctionType], specs: Container[object]) -> None:
        """`specs` has the names of the classes whose methods the checker may call."""
        # Generated methods, such as those of a dataclass, have no source.
        paths = {
            function.__code__.co_filename
            for function in functions
            if not (function.__code__.co_filename[:1] == "<" and function.__name__[:2] == "__")
        }
        texts = ["".join(linecache.getlines(path)) for path in paths]
        self._is_unknown = not all(texts)
        self._stored: set[tuple[str | None, str]] = set()
        """The assigned attributes, each with the class of its owner if that is `self`."""
        self._declared: set[str] = set()
        """The attributes that a constructor or a class body declares."""
        self._lent: set[str] = set()
        """The attributes whose collections may be changed."""
        self._lends_all = False
        self.compared: set[tuple[str, str]] = set()
        """Such as `("self.x", "NODES")` for `self.x[0] in NODES`, and the reverse pair."""
        trees = [*map(_parse, texts)]
        mentioned = {name for tree in trees for name in _mentions(tree)}
        self.uses_identity = "id" in mentioned
        """Whether `is` or `id` may distinguish two equal objects."""
        for tree in trees:
            for owner, node in _outside_functions(tree):
                name = getattr(node, "name", "__lambda__")
                is_called = name in mentioned or name[:2] == "__" or owner in specs
                if owner and isinstance(node, ast.Name) and isinstance(node.ctx, ast.Store):
                    self._declared.add(node.id)
                elif isinstance(node, _FUNCTIONS) and (is_called or vars(node)["decorator_list"]):
                    self._add_writes(node, owner, is_constructor=name in _CONSTRUCTORS)
                    self._add_comparisons(node)
        self._is_unknown |= not _REFLECTION.isdisjoint(mentioned)

    def may_assign(self, obj: object) -> bool:
        """Return whether an attribute of `obj` may be assigned or deleted."""
        classes = {cls.__name__ for cls in type(obj).__mro__}
        absent = self._declared.difference(object.__dir__(obj))
        return self._is_unknown or any(
            name not in absent if owner is None else owner in classes
            for owner, name in self._stored
        )

    def may_lend(self, attribute: str) -> bool:
        """Return whether a collection in an attribute of this name may be changed."""
        return self._lends_all or attribute in self._lent

    def _add_writes(self, function: ast.AST, owner: str | None, *, is_constructor: bool) -> None:
        read = {operand for node in ast.walk(function) for operand in _only_read(node)}
        for node in ast.walk(function):
            match node:
                case ast.Attribute(ast.Name("self"), name) if is_constructor:
                    self._declared.add(name)
                case ast.Attribute(receiver, name, ast.Store() | ast.Del()):
                    is_own = isinstance(receiver, ast.Name) and receiver.id == "self"
                    self._stored.add((owner if is_own else None, name))
                case ast.Attribute(attr=name) if node not in read:
                    self._lent.add(name)
                case ast.MatchClass(patterns=positional, kwd_attrs=names):
                    self._lent.update(names)
                    self._lends_all |= bool(positional)
                case _:
                    pass

    def _add_comparisons(self, function: ast.AST) -> None:
        nodes = [*ast.walk(function)]
        loops = (node for node in nodes if isinstance(node, (ast.For, ast.comprehension)))
        iterables = {_origin(loop.target): _origin(loop.iter) for loop in loops}
        iterables.pop("", None)
        for node in nodes:
            match node:
                case ast.Compare(left, [operator], [right]) if type(right) is not ast.Constant:
                    self.uses_identity |= isinstance(operator, (ast.Is, ast.IsNot))
                    origins = _origin(left), _origin(right)
                    first, second = map(iterables.get, origins, origins)
                    self.compared |= {(first, second), (second, first)}
                case _:
                    pass


@lru_cache
def _parse(text: str) -> ast.Module:
    try:
        return ast.parse(text)
    except SyntaxError:  # The file has changed since its import, so it may do anything.
        return ast.parse("exec")


def _origin(node: ast.AST) -> str:
    """Return the variable or field that an expression is, or is an item of; otherwise `""`."""
    match node:
        case ast.Subscript(collection):
            return _origin(collection)
        case ast.Attribute(ast.Name("self"), name):
            return f"self.{name}"
        case ast.Attribute(ast.Name(), name) | ast.Name(name):
            return name
        case _:
            return ""


def _outside_functions(tree: ast.Module) -> list[tuple[str | None, ast.AST]]:
    """Return the nodes that are in no function, each with the name of its class."""
    found: list[tuple[str | None, ast.AST]] = [(None, tree)]
    for owner, node in found:  # grows during iteration
        if not isinstance(node, _FUNCTIONS):
            inner = node.name if isinstance(node, ast.ClassDef) else owner
            found += [(inner, child) for child in ast.iter_child_nodes(node)]
    return found


def _mentions(tree: ast.Module) -> Iterator[str]:
    """Yield the names in a file, except those of functions that only its import calls."""
    callees = {node.func for _, node in _outside_functions(tree) if isinstance(node, ast.Call)}
    for node in ast.walk(tree):
        if isinstance(node, ast.alias):
            yield node.name
        elif node not in callees:
            yield getattr(node, "id", None) or getattr(node, "attr", "")


def _only_read(node: ast.AST) -> list[ast.expr]:
    """Return the operands that `node` neither changes nor passes on, if they are collections."""
    match node:
        case ast.Compare(left, _, others):
            return [left, *others]
        case (
            ast.For(iter=operand)
            | ast.comprehension(iter=operand)
            | ast.If(test=operand)
            | ast.UnaryOp(operand=operand)
            | ast.Subscript(operand, _, ast.Load())
        ):
            return [operand]
        case ast.Call(ast.Attribute(operand, name)) | ast.Call(ast.Name(name), [operand]) if (
            name in _READERS
        ):
            return [operand]
        case _:
            return []
