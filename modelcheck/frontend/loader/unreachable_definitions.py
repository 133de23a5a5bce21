"""Report shadowed definitions, claims outside a class, and nested specs.

Careless edits and merges leave them behind: two of one name, of which Python keeps the last; a
claim that slipped out of its class; a spec that no call can name.
"""

from __future__ import annotations

import ast
from collections.abc import Iterator, Mapping
from types import FunctionType

from modelcheck.frontend.errors.classes import DecoratorOutsideClass, NestedSpec
from modelcheck.frontend.loader.execution import UserModule
from modelcheck.frontend.syntax.redefinitions import find_redefinitions
from modelcheck.frontend.syntax.traversal import module_classes
from modelcheck.lang import Component, Spec
from modelcheck.lang.marks import MARK
from modelcheck.source.diagnostic import Diagnostic
from modelcheck.source.span import Span


def check_unreachable_definitions(module: UserModule) -> list[Diagnostic]:
    """Find what of an executed module is lost (MC178, MC369, MC370), in the order of the source."""
    things = [each for each in module.namespace.values() if isinstance(each, type)]
    bases = {base for each in things for base in each.__mro__}
    parts = frozenset(each.__name__ for each in bases if issubclass(each, Spec | Component))
    found = [
        *find_redefinitions(module.tree, module.source, parts),
        *_decorated_module_functions(module),
    ]
    found += _nested_specs(module, things)
    return sorted(found, key=lambda each: (each.span.line, each.span.column))


def _decorated_module_functions(module: UserModule) -> Iterator[Diagnostic]:
    """Find functions of the module with a mark that only methods may have."""
    for thing in module.namespace.values():
        if not isinstance(thing, FunctionType) or getattr(thing, MARK, None) is None:
            continue
        name = thing.__name__
        if thing.__module__ == module.name and thing.__qualname__ == name:
            yield DecoratorOutsideClass(name, span=_span(name, module))


def _nested_specs(module: UserModule, things: list[type]) -> Iterator[Diagnostic]:
    """Find specs that are made in a function, or inside of a class."""
    reached = {each.name for each in module_classes(module.tree)}
    waiting, seen = things.copy(), set[type]()
    while waiting:
        cls = waiting.pop()
        is_made = "<locals>" in cls.__qualname__
        if cls in seen or not (is_made or cls.__module__ == module.name):
            continue
        seen.add(cls)
        members: Mapping[str, object] = vars(cls)
        waiting += [each for each in members.values() if isinstance(each, type)]
        name = cls.__name__
        if issubclass(cls, Spec) and (cls.__qualname__ != name or name not in reached):
            yield NestedSpec(cls.__qualname__, name, span=_span(name, module))


def _span(name: str, module: UserModule) -> Span:
    """Give where the class or function `name` is defined; the file, if that is elsewhere."""
    for each in ast.walk(module.tree):
        if isinstance(each, ast.ClassDef | ast.FunctionDef) and each.name == name:
            return module.source.name_span(each)
    return Span(module.source.path, 0, 0, 0, 0)
