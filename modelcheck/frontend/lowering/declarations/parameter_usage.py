"""Find the constants and sort sizes that a spec uses, and its unused parameters."""

from __future__ import annotations

from collections.abc import Callable, Iterator
from dataclasses import dataclass, replace
from enum import Enum
from functools import cache
from types import FunctionType
from typing import TypeAlias, cast

from modelcheck.frontend.loader.abstract_spec import module_parameters
from modelcheck.frontend.loader.definition_graph import (
    DefinitionGraph,
    QualifiedName,
    overridden_methods,
)
from modelcheck.frontend.loader.execution import UserModule
from modelcheck.frontend.loader.loader import LoadedFile
from modelcheck.frontend.loader.promises_parameter import PROMISES_PARAMETER
from modelcheck.frontend.syntax.parameters import ParameterValue
from modelcheck.lang import Spec
from modelcheck.lang.sorts import Sort
from modelcheck.source.span import NO_SPAN

ConstantValue: TypeAlias = int | bool | Enum | tuple[int, ...]


@dataclass(frozen=True)
class ParameterUsage:
    """What a spec depends on besides the parameters of its own file.

    `unused` lists the file's parameters that have no effect. `imported` has parameters of other
    modules, under qualified names. `fixed` has values that can neither be set nor derived from the
    parameters: constants read from a file or a variable or only used at import, and sort sizes
    that other modules compute.
    """

    unused: tuple[str, ...]
    imported: tuple[ParameterValue, ...]
    fixed: tuple[tuple[str, ConstantValue], ...]


def analyse_parameter_usage(loaded: LoadedFile, cls: type[Spec]) -> ParameterUsage:
    """Compute which parameters and constants the spec `cls` depends on."""
    user_module = cache(loaded.user_module)
    graph = DefinitionGraph(user_module, overridden_methods(cls))
    reachable = graph.reachable_names([(cls.__module__, cls.__name__)])
    own_names = {parameter.name for parameter in loaded.parameters}
    settable = {(loaded.name, name) for name in own_names}
    imported: list[ParameterValue] = []
    for module in _modules_with_constants(reachable - settable, loaded.name, user_module):
        for parameter in module_parameters(module):
            settable.add((module.name, parameter.name))
            is_shared = module.name in loaded.refined_modules and parameter.name in own_names
            if (module.name, parameter.name) in reachable and not is_shared:
                imported.append(replace(parameter, name=f"{module.name}.{parameter.name}"))
    if (promises := loaded.promises) is not None:  # so that a saved trace is replayed with it
        imported.append(ParameterValue(PROMISES_PARAMETER, promises, promises, "constant", NO_SPAN))
    fixed: list[tuple[str, ConstantValue]] = []
    for name in sorted(reachable - settable):
        value = _constant_value(name, user_module) if graph.defines(name) else None
        is_elsewhere = name[0] not in {loaded.name, *loaded.refined_modules}
        is_size = isinstance(_lookup_global(name, user_module), type)
        if value is not None and (
            (is_size and is_elsewhere) or settable.isdisjoint(graph.reachable_names([name]))
        ):
            fixed.append((_display_name(name, loaded, user_module), value))
    used = {name for module, name in reachable if module in {loaded.name, *loaded.refined_modules}}
    unused = [parameter.name for parameter in loaded.parameters if parameter.name not in used]
    effective = {*used, *(parameter.name for parameter in imported)}
    unused += [name for name, target in loaded.resolved_names.items() if target not in effective]
    return ParameterUsage(tuple(dict.fromkeys(unused)), tuple(imported), tuple(fixed))


def _modules_with_constants(
    reachable: set[QualifiedName], own_module: str, user_module: Callable[[str], UserModule | None]
) -> Iterator[UserModule]:
    """Yield the other modules that contribute a reachable definition other than a function."""
    for name in sorted({module for module, _ in reachable} - {own_module}):
        module = user_module(name)
        values = (_lookup_global(each, user_module) for each in reachable if each[0] == name)
        if module is not None and not all(isinstance(each, FunctionType) for each in values):
            yield module


def _lookup_global(name: QualifiedName, user_module: Callable[[str], UserModule | None]) -> object:
    module = user_module(name[0])
    return None if module is None else module.namespace.get(name[1])


def _constant_value(
    name: QualifiedName, user_module: Callable[[str], UserModule | None]
) -> ConstantValue | None:
    """Return the value of a constant, or the size of a sort."""
    value = _lookup_global(name, user_module)
    if isinstance(value, type):
        return len(value) if issubclass(value, Sort) else None
    if isinstance(value, int | Enum):
        return value
    if type(value) is tuple and value:
        items = cast("tuple[object, ...]", value)
        return tuple(each for each in items if type(each) is int) if _are_all_ints(items) else None
    return None


def _are_all_ints(items: tuple[object, ...]) -> bool:
    return all(type(each) is int for each in items)


def _display_name(
    name: QualifiedName, loaded: LoadedFile, user_module: Callable[[str], UserModule | None]
) -> str:
    """Return the name as the spec's file knows it, or else qualified by its module."""
    module, global_name = name
    value = _lookup_global(name, user_module)
    if isinstance(value, type) and loaded.namespace.get(global_name) is value:
        return global_name
    return global_name if module == loaded.name else f"{module}.{global_name}"
