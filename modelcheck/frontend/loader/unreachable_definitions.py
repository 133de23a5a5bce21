"""Report shadowed definitions, claims outside a class, and nested specs.

Edits and merges leave these behind, and Python accepts them silently.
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
    """Diagnose definitions that would be ignored (MC178, MC369, MC370), in source order."""
    classes = [each for each in module.namespace.values() if isinstance(each, type)]
    bases = {base for each in classes for base in each.__mro__}
    spec_class_names = frozenset(
        each.__name__ for each in bases if issubclass(each, Spec | Component)
    )
    diagnostics = [
        *find_redefinitions(module.tree, module.source, spec_class_names),
        *_find_decorated_module_functions(module),
    ]
    diagnostics += _find_nested_specs(module, classes)
    return sorted(diagnostics, key=lambda each: (each.span.line, each.span.column))


def _find_decorated_module_functions(module: UserModule) -> Iterator[Diagnostic]:
    """Diagnose module-level functions with a decorator that is only valid on methods."""
    for value in module.namespace.values():
        if not isinstance(value, FunctionType) or getattr(value, MARK, None) is None:
            continue
        name = value.__name__
        if value.__module__ == module.name and value.__qualname__ == name:
            yield DecoratorOutsideClass(name, span=_definition_span(name, module))


def _find_nested_specs(module: UserModule, classes: list[type]) -> Iterator[Diagnostic]:
    """Diagnose specs that are defined inside a function or class."""
    top_level = {each.name for each in module_classes(module.tree)}
    worklist, seen = classes.copy(), set[type]()
    while worklist:
        cls = worklist.pop()
        is_local = "<locals>" in cls.__qualname__
        if cls in seen or not (is_local or cls.__module__ == module.name):
            continue
        seen.add(cls)
        members: Mapping[str, object] = vars(cls)
        worklist += [each for each in members.values() if isinstance(each, type)]
        name = cls.__name__
        if issubclass(cls, Spec) and (cls.__qualname__ != name or name not in top_level):
            yield NestedSpec(cls.__qualname__, name, span=_definition_span(name, module))


def _definition_span(name: str, module: UserModule) -> Span:
    """Return the span of the class or function `name`, or else of the file."""
    for each in ast.walk(module.tree):
        if isinstance(each, ast.ClassDef | ast.FunctionDef) and each.name == name:
            return module.source.name_span(each)
    return Span(module.source.path, 0, 0, 0, 0)
