"""Decide from the source whether a spec reads or writes the attributes of objects directly."""

from __future__ import annotations

import ast
from collections.abc import Sequence
from typing import Final

from modelcheck.frontend.python_tier.effects import last_name

_CONSTRUCTORS: Final = frozenset({"__init__", "__post_init__"})
_WRITERS: Final = frozenset({"__setattr__", "__delattr__", "__setstate__", *_CONSTRUCTORS})


def inspecting_classes(nodes: Sequence[ast.AST]) -> frozenset[str]:
    """Return the classes whose special methods use `vars` or `__dict__`; "" for other code."""
    uses = {
        each
        for each in nodes
        if (isinstance(each, ast.Name) and each.id == "vars") or names_attribute([each], "__dict__")
    }
    owners = {
        inner: cls.name
        for cls in (nodes if uses else ())
        if isinstance(cls, ast.ClassDef)
        for method in cls.body
        if isinstance(method, ast.FunctionDef) and method.name.endswith("__")
        if method.name not in _CONSTRUCTORS
        for inner in ast.walk(method)
    }
    return frozenset(owners.get(each, "") for each in uses)


def names_attribute(nodes: Sequence[ast.AST], name: str) -> bool:
    """Return whether an attribute has this name, or a string that may be one."""
    return any(
        (isinstance(each, ast.Attribute) and each.attr == name)
        or (isinstance(each, ast.Constant) and each.value == name)
        for each in nodes
    )


def writes_frozen_objects(nodes: Sequence[ast.AST]) -> bool:
    """Return whether `object.__setattr__` or the like may change an object once it is built."""
    constructing = {
        call.func
        for each in nodes
        if isinstance(each, ast.FunctionDef) and each.name in _CONSTRUCTORS and each.args.args
        for call in ast.walk(each)
        if isinstance(call, ast.Call) and _is_applied_to(call, each.args.args[0].arg)
    }
    return any(
        isinstance(each, ast.Attribute) and each.attr in _WRITERS and each not in constructing
        for each in nodes
    )


def _is_applied_to(call: ast.Call, name: str) -> bool:
    match call:
        case ast.Call(func=ast.Attribute(value=ast.Call() as owner)):
            return last_name(owner) == "super"
        case ast.Call(args=[ast.Name(id=first), *_]):
            return first == name
        case _:
            return False
