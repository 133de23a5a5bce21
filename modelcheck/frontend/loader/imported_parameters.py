"""Resolve qualified parameter names, such as `switches.N`, in imported modules.

An imported name resolves to its definition, and a sort declared with `size=N` to the parameter `N`.
"""

from __future__ import annotations

import ast
from collections.abc import Callable, Iterable, Mapping
from dataclasses import replace

from modelcheck.frontend.loader.definition_graph import DefinitionGraph
from modelcheck.frontend.loader.execution import UserModule
from modelcheck.frontend.syntax.parameters import (
    Declarations,
    EnumLiteral,
    LiteralValue,
    find_parameters,
)


def with_imported_parameters(own: Declarations, modules: Iterable[UserModule]) -> Declarations:
    """Return `own` extended by the declarations of `modules`, under qualified names."""
    parameters, computed, enums = dict(own.parameters), dict(own.computed), dict(own.enums)
    for module in modules:
        declarations, prefix = find_parameters(module.tree, module.source), f"{module.name}."
        for name, each in declarations.parameters.items():
            default = each.default
            if isinstance(default, EnumLiteral):
                default = EnumLiteral(prefix + default.enum, default.name)
            sort = None if each.sort is None else prefix + each.sort
            parameters[prefix + name] = replace(
                each, name=prefix + name, default=default, sort=sort
            )
        for name, constant in declarations.computed.items():
            computed[prefix + name] = replace(constant, name=prefix + name)
        enums |= {prefix + name: members for name, members in declarations.enums.items()}
    return replace(own, parameters=parameters, computed=computed, enums=enums)


def resolve_parameter(
    name: str,
    declarations: Declarations,
    spec_module: str,
    modules: Callable[[str], UserModule | None],
) -> str:
    """Return the parameter that `name` refers to, or `name` itself if there is none."""
    graph, seen, current = DefinitionGraph(modules), set[str](), name
    while current not in declarations.parameters and current not in seen:
        seen.add(current)
        qualifier, _, last = current.rpartition(".")
        module, defined_name = graph.find_definition((qualifier or spec_module, last))
        current = defined_name if module == spec_module else f"{module}.{defined_name}"
        constant = declarations.computed.get(current)
        if "." in current and constant is not None and isinstance(constant.expression, ast.Name):
            current = f"{current.rpartition('.')[0]}.{constant.expression.id}".removeprefix(".")
    return current if current in declarations.parameters else name


def group_by_module(
    values: Mapping[str, LiteralValue], overrides: Mapping[str, str]
) -> dict[str, dict[str, LiteralValue]]:
    """Group values by module, under their unqualified names.

    The spec's own module, `""`, gets all of its values; other modules get only their `overrides`.
    """
    groups: dict[str, dict[str, LiteralValue]] = {"": {}}
    for name, value in values.items():
        module, _, last = name.rpartition(".")
        if module and name not in overrides:
            continue
        if isinstance(value, EnumLiteral):
            value = EnumLiteral(value.enum.rpartition(".")[2], value.name)  # noqa: PLW2901
        groups.setdefault(module, {})[last] = value
    return groups
