"""Decide from the source whether a spec observes identity, reflects, or only reads a table."""

from __future__ import annotations

import ast
from collections import Counter
from collections.abc import Sequence
from enum import Enum
from typing import Final

from modelcheck.compiler.python_tier.effects import EffectAnalysis, last_name
from modelcheck.lang.order import is_a
from modelcheck.lang.sorts import Sort
from modelcheck.loader.execution import UserModule
from modelcheck.loader.syntax.traversal import is_name, named_assignments, of_type, walk

_ENUMERATIONS: Final = frozenset({"Symmetric", "Ordered", "Enum", "IntEnum", "StrEnum"})

_CONSTRUCTORS: Final = frozenset({"__init__", "__post_init__"})
_RAW_READERS: Final = {
    *("__getattribute__", "__getstate__", "getattr_static", "getmembers_static"),
    "runtime_checkable",  # From Python 3.12, `isinstance` then calls `getattr_static`.
}
_WRITERS: Final = frozenset({"__setattr__", "__delattr__", "__setstate__", *_CONSTRUCTORS})
_FACTORIES: Final = frozenset({"set", "frozenset", "list", "tuple", "dict", "int", "bool", "str"})
_READERS: Final = frozenset({"len", "bool", "all", "any", "sum", "sorted", "oneof"}) | _FACTORIES
"""The functions that neither keep nor change their argument."""
_DISPLAYS: Final = (ast.Dict, ast.List, ast.Set, ast.DictComp, ast.ListComp, ast.SetComp)
_NON_OPERATORS: Final = frozenset(
    f"__{name}__"
    for name in ("init", "post_init", "repr", "str", "hash", "len", "iter", "enter", "exit")
) | {"__all__", "__slots__"}
_REFLECTION: Final = frozenset({"globals", "vars", "__dict__", "__globals__", "eval", "exec"})


def identity_tests(
    nodes: Sequence[ast.AST], local: Sequence[UserModule], external: Sequence[UserModule]
) -> list[ast.AST]:
    """Return the uses of `id`, and of `is` on operands that may be compound objects."""
    enums = {
        cls.name
        for cls in nodes
        if isinstance(cls, ast.ClassDef) and _ENUMERATIONS & {*map(last_name, cls.bases)}
    }
    enums.update(
        name
        for module in (*local, *external)
        for name, value in module.namespace.items()
        if isinstance(value, type) and issubclass(value, Sort | Enum)
    )
    singletons, others = _count_bindings(nodes, enums, external)

    def is_singleton(node: ast.AST) -> bool:
        match node:
            case ast.Attribute(value=ast.Name(id=owner)):
                return owner in enums
            case ast.Name(id=name):
                return name in singletons and not others[name]
            case _:
                return isinstance(node, ast.Constant) or last_name(node) == "type"

    calls = [x for x in nodes if _uses_identity_function(x, has_id_variable=others["id"] > 0)]
    return calls + [
        test
        for test in nodes
        if isinstance(test, ast.Compare)
        for a, operator, b in zip(
            (test.left, *test.comparators), test.ops, test.comparators, strict=False
        )
        if isinstance(operator, ast.Is | ast.IsNot) and not (is_singleton(a) or is_singleton(b))
    ]


def _count_bindings(
    nodes: Sequence[ast.AST], enums: set[str], external: Sequence[UserModule]
) -> tuple[Counter[str], Counter[str]]:
    """Return how often each name is bound to a singleton, and how often to anything else."""
    # A name holds a singleton if each of its bindings is a parameter or a loop over an enum.
    loops = {
        loop.target
        for loop in nodes
        if isinstance(loop, ast.For | ast.comprehension) and getattr(loop.iter, "id", "") in enums
    }
    singletons, others = Counter[str](), Counter[str]()
    for node in nodes:
        if isinstance(node, ast.arg):
            (singletons if getattr(node.annotation, "id", "") in enums else others)[node.arg] += 1
        elif isinstance(node, ast.Name) and isinstance(node.ctx, ast.Store):
            (singletons if node in loops else others)[node.id] += 1
    # So does a sentinel or a class.  Local ones are left out, to keep recorded state counts valid.
    for name, value in (item for module in external for item in module.namespace.items()):
        if (type(value) is object and others[name] == 1) or (
            is_a(value, type) and not others[name]
        ):
            singletons[name], others[name] = 1, 0
    return singletons, others


def _uses_identity_function(node: ast.AST, *, has_id_variable: bool) -> bool:
    match node:
        case ast.alias(name=name) | ast.Attribute(attr=name):
            return name in {"is_", "is_not"}
        case ast.Call(ast.Name("map"), [ast.Name("id"), *_]) | ast.keyword("key", ast.Name("id")):
            return True
        case ast.Name("id"):
            return not has_id_variable
        case _:
            return isinstance(node, ast.Call) and last_name(node) == "id"


# --- Decide from the source whether a spec reads or writes the attributes of objects directly.


def inspections(nodes: Sequence[ast.AST]) -> dict[ast.AST, str]:
    """Map each use of `vars` or `__dict__` to its class if in a special method, or else to ""."""
    uses = {node for node in nodes if is_name(node, "vars") or attribute_name(node) == "__dict__"}
    searched = nodes if uses else ()
    owners = {
        inner: cls.name
        for cls in searched
        if isinstance(cls, ast.ClassDef)
        for method in cls.body
        if isinstance(method, ast.FunctionDef) and method.name.endswith("__")
        if method.name not in _CONSTRUCTORS
        for inner in walk(method)
    }
    return {use: owners.get(use, "") for use in uses}


def attribute_name(node: ast.AST) -> str | None:
    """Return the name of an attribute, or the text of a string, which may name one."""
    if isinstance(node, ast.Attribute):
        return node.attr
    return node.value if isinstance(node, ast.Constant) and isinstance(node.value, str) else None


def bypasses_attribute_lookup(node: ast.AST) -> bool:
    """Return whether a node may see an object's storage or lifetime, or replace its class."""
    match node:
        case ast.Attribute(attr=name, ctx=ast.Load()):
            return name in _RAW_READERS
        case ast.Attribute(attr=name) | ast.Constant(value=str(name)):
            return name in _RAW_READERS or name in {"__class__", "__dict__"}
        case ast.alias(name=name) | ast.ImportFrom(module=name):
            return name in _RAW_READERS or name in {"gc", "ctypes", "weakref"}
        case ast.Name(id="eval" | "exec" | "runtime_checkable"):
            return True
        case _:
            return False


def frozen_writes(nodes: Sequence[ast.AST]) -> list[ast.AST]:
    """Return where `object.__setattr__` or the like may change an object once it is built."""
    constructing = {
        call.func
        for node in nodes
        if isinstance(node, ast.FunctionDef) and node.name in _CONSTRUCTORS and node.args.args
        for call in of_type(walk(node), ast.Call)
        if _is_applied_to(call, node.args.args[0].arg)
    }
    attributes = (node for node in nodes if isinstance(node, ast.Attribute))
    return [node for node in attributes if node.attr in _WRITERS and node not in constructing]


def _is_applied_to(call: ast.Call, name: str) -> bool:
    match call:
        case ast.Call(func=ast.Attribute(value=ast.Call() as owner)):
            return last_name(owner) == "super"
        case ast.Call(args=[ast.Name(id=first), *_]):
            return first == name
        case _:
            return False


# --- Find the global tables that need no watching: they are only read, or gain unseen defaults.


def find_constant_tables(trees: Sequence[ast.Module], effects: EffectAnalysis) -> frozenset[str]:
    """Return the names of the dicts, lists and sets that are only read; their items may change."""
    shadowed = effects.rebound | effects.functions.keys() | effects.classes
    assignments = named_assignments(node for tree in trees for node in tree.body)
    tables = [target for _, target, value in assignments if _is_new_container(value, shadowed)]
    allowed: set[ast.AST] = {*tables}
    # A user's special method, such as `__ror__`, may receive a table as its operand.
    has_operators = any(x.endswith("__") for x in shadowed - _NON_OPERATORS)
    for node in effects.nodes:
        match node:
            case ast.BinOp() | ast.Compare() if has_operators:
                pass
            case ast.Subscript(table, _, ast.Load()):
                allowed.add(table)
            case ast.Call(ast.Attribute(table, "get" | "keys" | "values" | "items" | "index")):
                allowed.add(table)
            case _:
                allowed.update(_read_operands(node, shadowed))
    others = _other_uses(effects, allowed)
    names = {table.id for table in tables} if others.isdisjoint(_REFLECTION) else set[str]()
    return frozenset(names - others)


def _is_new_container(value: ast.expr | None, shadowed: set[str]) -> bool:
    match value:
        case ast.Call(ast.Name("dict" | "list" | "set" | "sorted" as name)):
            return name not in shadowed
        case _:
            return isinstance(value, _DISPLAYS)


def find_lookup_tables(trees: Sequence[ast.Module], effects: EffectAnalysis) -> frozenset[str]:
    """Return the names of those that functions only subscript, without keeping the result."""
    shadowed = effects.rebound | effects.functions.keys() | effects.classes
    tables = {
        target: target.id
        for _, target, value in named_assignments(node for tree in trees for node in tree.body)
        if _default_factory(value) in _FACTORIES - shadowed
    }
    if not tables:
        return frozenset()
    allowed: set[ast.AST] = {*tables}
    for tree in trees:
        deferred = {
            inner
            for function in of_type(walk(tree), ast.FunctionDef, ast.Lambda)
            for inner in walk(function)
        }
        for node in walk(tree):
            parts = _read_operands(node, shadowed) if node in deferred else [node]
            allowed.update(part.value for part in parts if isinstance(part, ast.Subscript))
    names = list(tables.values())
    return frozenset(name for name in names if names.count(name) == 1) - _other_uses(
        effects, allowed
    )


def _other_uses(effects: EffectAnalysis, allowed: set[ast.AST]) -> set[str]:
    """Return the names in all other nodes, including the strings, which `getattr` may take."""
    others = [node for node in effects.nodes if node not in allowed]
    return {
        *(other.name if isinstance(other, ast.alias) else last_name(other) for other in others),
        *(
            text.value
            for text in others
            if isinstance(text, ast.Constant) and isinstance(text.value, str)
        ),
    }


def _default_factory(value: ast.expr | None) -> str | None:
    """Return `f` for `defaultdict(f, ...)`."""
    match value:
        case ast.Call(_, [ast.Name(factory), *_]) if last_name(value) == "defaultdict":
            return factory
        case _:
            return None


def _read_operands(node: ast.AST, shadowed: set[str]) -> list[ast.expr]:
    match node:
        case ast.Compare(left, operators, others) if not any(
            isinstance(operator, ast.Is | ast.IsNot) for operator in operators
        ):
            return [left, *others]
        case ast.BinOp(left, _, right):
            return [left, right]
        case ast.For(iter=operand) | ast.comprehension(iter=operand) | ast.If(test=operand):
            return [operand]
        case ast.UnaryOp(operand=operand):
            return [operand]
        case ast.Call(ast.Name(name), [operand]) if name in _READERS - shadowed:
            return [operand]
        case _:
            return []
