"""Find the constants and sort sizes that a spec uses, and its unused parameters."""

from __future__ import annotations

from collections.abc import Callable, Iterator
from dataclasses import dataclass, replace
from enum import Enum
from functools import cache
from types import FunctionType
from typing import TypeAlias, cast

from modelcheck.frontend.loader.abstract_spec import parameters_of
from modelcheck.frontend.loader.definition_graph import DefinitionGraph, Name, overridden
from modelcheck.frontend.loader.execution import UserModule
from modelcheck.frontend.loader.loader import LoadedFile
from modelcheck.frontend.syntax.parameters import ParameterValue
from modelcheck.lang import Spec
from modelcheck.lang.sorts import Sort

ConstantValue: TypeAlias = int | bool | Enum | tuple[int, ...]


@dataclass(frozen=True)
class ParameterUsage:
    """What a spec depends on besides the parameters of its file, of which those `idle` do nothing.

    `imported` has parameters of other modules, under qualified names.  `fixed` has what cannot be
    set and is not known from the parameters: constants that are read from a file or a variable, or
    that are not `Final`, and the sizes of sorts that other modules compute.
    """

    idle: tuple[str, ...]
    imported: tuple[ParameterValue, ...]
    fixed: tuple[tuple[str, ConstantValue], ...]


def parameter_usage(loaded: LoadedFile, cls: type[Spec]) -> ParameterUsage:
    """Find on what the spec `cls` of an executed file depends."""
    authored = cache(loaded.authored)
    walk = DefinitionGraph(authored, overridden(cls))
    found = walk.reachable([(cls.__module__, cls.__name__)])
    own = {each.name for each in loaded.parameters}
    settable = {(loaded.name, name) for name in own}
    imported: list[ParameterValue] = []
    for module in _with_values(found - settable, loaded.name, authored):
        for each in parameters_of(module):
            settable.add((module.name, each.name))
            follows = module.name in loaded.shared and each.name in own
            if (module.name, each.name) in found and not follows:
                imported.append(replace(each, name=f"{module.name}.{each.name}"))
    fixed: list[tuple[str, ConstantValue]] = []
    for name in sorted(found - settable):
        value = _constant_value(name, authored) if walk.defines(name) else None
        is_elsewhere = name[0] not in {loaded.name, *loaded.shared}
        is_size = isinstance(_lookup_global(name, authored), type)
        if value is not None and (
            (is_size and is_elsewhere) or settable.isdisjoint(walk.reachable([name]))
        ):
            fixed.append((_display_name(name, loaded, authored), value))
    used = {name for module, name in found if module in {loaded.name, *loaded.shared}}
    idle = [each.name for each in loaded.parameters if each.name not in used]
    known = {*used, *(each.name for each in imported)}
    idle += [name for name, meant in loaded.given.items() if meant not in known]
    return ParameterUsage(tuple(dict.fromkeys(idle)), tuple(imported), tuple(fixed))


def _with_values(
    found: set[Name], own: str, authored: Callable[[str], UserModule | None]
) -> Iterator[UserModule]:
    """Give the other modules of which more is reached than functions."""
    for name in sorted({module for module, _ in found} - {own}):
        module = authored(name)
        things = (_lookup_global(each, authored) for each in found if each[0] == name)
        if module is not None and not all(isinstance(each, FunctionType) for each in things):
            yield module


def _lookup_global(name: Name, authored: Callable[[str], UserModule | None]) -> object:
    module = authored(name[0])
    return None if module is None else module.namespace.get(name[1])


def _constant_value(
    name: Name, authored: Callable[[str], UserModule | None]
) -> ConstantValue | None:
    """Give the value of a constant, or the size of a sort."""
    thing = _lookup_global(name, authored)
    if isinstance(thing, type):
        return len(thing) if issubclass(thing, Sort) else None
    if isinstance(thing, int | Enum):
        return thing
    if type(thing) is tuple and thing:
        items = cast("tuple[object, ...]", thing)
        return tuple(each for each in items if type(each) is int) if _are_numbers(items) else None
    return None


def _are_numbers(items: tuple[object, ...]) -> bool:
    return all(type(each) is int for each in items)


def _display_name(
    name: Name, loaded: LoadedFile, authored: Callable[[str], UserModule | None]
) -> str:
    """Give the name of a thing in the spec's file, or else with that of its module."""
    module, there = name
    thing = _lookup_global(name, authored)
    if isinstance(thing, type) and loaded.namespace.get(there) is thing:
        return there
    return there if module == loaded.name else f"{module}.{there}"
