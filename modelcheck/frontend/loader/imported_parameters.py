"""Resolve qualified parameter names, such as `switches.N`, in imported modules.

A name that the spec's file imports stands for what it means there, and a size that is nothing but a
parameter, `size=N`, for that parameter.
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
    """Give what `-p` can name in a file and in the modules that it imports."""
    parameters, computed, enums = dict(own.parameters), dict(own.computed), dict(own.enums)
    for module in modules:
        there, before = find_parameters(module.tree, module.source), f"{module.name}."
        for name, each in there.parameters.items():
            default = each.default
            if isinstance(default, EnumLiteral):
                default = EnumLiteral(before + default.enum, default.name)
            sort = None if each.sort is None else before + each.sort
            parameters[before + name] = replace(
                each, name=before + name, default=default, sort=sort
            )
        for name, constant in there.computed.items():
            computed[before + name] = replace(constant, name=before + name)
        enums |= {before + name: members for name, members in there.enums.items()}
    return replace(own, parameters=parameters, computed=computed, enums=enums)


def resolve_parameter(
    given: str, known: Declarations, name: str, modules: Callable[[str], UserModule | None]
) -> str:
    """Give the parameter that a name stands for; the name itself where there is none.

    `name` is that of the spec's own module.
    """
    walk, seen, now = DefinitionGraph(modules), set[str](), given
    while now not in known.parameters and now not in seen:
        seen.add(now)
        before, _, last = now.rpartition(".")
        module, there = walk.defining_module((before or name, last))
        now = there if module == name else f"{module}.{there}"
        constant = known.computed.get(now)
        if "." in now and constant is not None and isinstance(constant.expression, ast.Name):
            now = f"{now.rpartition('.')[0]}.{constant.expression.id}".removeprefix(".")
    return now if now in known.parameters else given


def group_by_module(
    values: Mapping[str, LiteralValue], given: Mapping[str, str]
) -> dict[str, dict[str, LiteralValue]]:
    """Sort values by the module of their parameters, each as this knows it.

    Those of the spec's own, `""`, are all there; of others only those that are `given`.
    """
    found: dict[str, dict[str, LiteralValue]] = {"": {}}
    for name, value in values.items():
        module, _, last = name.rpartition(".")
        if module and name not in given:
            continue
        if isinstance(value, EnumLiteral):
            value = EnumLiteral(value.enum.rpartition(".")[2], value.name)  # noqa: PLW2901
        found.setdefault(module, {})[last] = value
    return found
