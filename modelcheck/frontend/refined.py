"""The modules whose specs a file refines: they are executed under the parameters of the file."""

from __future__ import annotations

import ast
from collections.abc import Iterator

from modelcheck.frontend.parameters import Declarations
from modelcheck.frontend.scope import module_classes
from modelcheck.frontend.words import find_api_imports


def abstract_spec_modules(tree: ast.Module, declarations: Declarations) -> tuple[str, ...]:
    """Give the names of the modules from which `tree` imports what its `@refines` name."""
    found = (declarations.imported.get(name) for name in _refines_targets(tree))
    return tuple(dict.fromkeys(each for each in found if each is not None))


def _refines_targets(tree: ast.Module) -> Iterator[str]:
    words = find_api_imports(tree)
    methods = (
        method
        for node in module_classes(tree)
        for method in node.body
        if isinstance(method, ast.FunctionDef)
    )
    for method in methods:
        for decorator in method.decorator_list:
            match decorator:
                case ast.Call(func=function, args=[ast.Name(id=name)]):
                    if words.resolve(function) == "refines":
                        yield name
                case _:
                    pass
