"""Load the abstract spec of a refinement and check that its parameters match.

The abstract module is executed once, with the importing file's parameter values substituted by
name.  With its own defaults, `-p N=5` would compare five processes with counters for four.
Executing it twice would duplicate its classes.  A shared sort is a parameter of the abstract file
only.
"""

from __future__ import annotations

from collections.abc import Iterable, Iterator
from enum import Enum
from typing import cast

from modelcheck.lang import Map
from modelcheck.lang.sorts import Sort
from modelcheck.loader.definition_graph import DefinitionGraph
from modelcheck.loader.errors.temporal import MissingParameter, ParameterMismatch
from modelcheck.loader.execution import UserModule
from modelcheck.loader.spec_file import LoadedFile, find_spec_classes
from modelcheck.loader.syntax.parameters import ParameterValue, find_parameters
from modelcheck.source.diagnostic import Diagnostic
from modelcheck.source.span import Span


def load_abstract_module(loaded: LoadedFile, module: UserModule) -> LoadedFile:
    """Return a module that `loaded` imports as a `LoadedFile` of its own."""
    if module.name == loaded.name:
        return loaded
    return LoadedFile(
        path=module.source.path,
        source=module.source,
        tree=module.tree,
        name=module.name,
        namespace=module.namespace,
        specs=find_spec_classes(module.tree, module.source, module.namespace, module.name),
        parameters=module_parameters(module),
        imported=loaded.imported,
        hash=loaded.hash,
        executed=loaded.executed,
    )


def module_parameters(module: UserModule) -> tuple[ParameterValue, ...]:
    """Return the parameters of an executed module with their current values."""
    declarations = find_parameters(module.tree, module.source)
    return tuple(
        ParameterValue(name, value, value, declared.kind, declared.span)
        for name, declared in declarations.parameters.items()
        if not declared.is_implicit
        and (value := _parameter_value(module.namespace.get(name))) is not None
    )


def _parameter_value(value: object) -> object:
    """Return a global's value as a parameter (a sort's size), or `None` if it is none."""
    if isinstance(value, bool | int | Enum):
        return value
    if isinstance(value, type) and issubclass(value, Sort):
        return len(value)
    is_collection = isinstance(value, (tuple, Map))
    return _to_nested_tuples(cast("object", value)) if is_collection else None


def _to_nested_tuples(value: object) -> object:
    """Convert a constant to nested tuples of numbers, enum members and element names."""
    if isinstance(value, (tuple, Map)):
        parts = cast("Iterable[object]", value.values() if isinstance(value, Map) else value)
        return tuple(map(_to_nested_tuples, parts))
    return value if isinstance(value, int | Enum) else str(value)


def check_parameters_match(
    loaded: LoadedFile, abstract: LoadedFile, name: str, span: Span
) -> Iterator[Diagnostic]:
    """Yield a diagnostic for each parameter of the abstract spec that `loaded` does not share.

    A missing parameter (MC274) or a different value (MC275) would relate two different models.
    """
    for parameter in abstract.parameters:
        concrete = loaded.namespace.get(parameter.name)
        if concrete is abstract.namespace[parameter.name]:
            continue
        if parameter.name not in loaded.namespace:
            yield MissingParameter(name, parameter.name, abstract.name, span=span)
            continue
        value, expected = _parameter_value(concrete), _format_value(parameter.value)
        shown = "something else" if value is None else _format_value(value)
        if value is None or shown != expected:
            hint = _mismatch_hint(loaded, abstract, parameter.name, name)
            yield ParameterMismatch(parameter.name, shown, expected, name, hint, span=span)
    for constant, shown, expected in _unshared_constants(loaded, abstract, name):
        hint = _mismatch_hint(loaded, abstract, constant, name)
        yield ParameterMismatch(constant, shown, expected, name, hint, span=span)


def _unshared_constants(
    loaded: LoadedFile, abstract: LoadedFile, spec: str
) -> Iterator[tuple[str, str, str]]:
    """Yield each other literal of `spec` that `loaded` computes differently, and both values.

    Strings and implicit parameters are not in `abstract.parameters`, so `loaded` may omit them.
    But a literal there would set them, so a computed value must not be ignored.
    """
    settled = {parameter.name for parameter in abstract.parameters}
    settled.update(loaded.declarations.parameters)
    graph = DefinitionGraph(loaded.user_module)
    for name in abstract.declarations.parameters:
        own, theirs = loaded.namespace.get(name), abstract.namespace.get(name)
        # By name, since each file may define its own enum.
        if name in settled or type(own).__name__ != type(theirs).__name__:
            continue
        shown, expected = (_format_value(_to_nested_tuples(value)) for value in (own, theirs))
        roots = [(abstract.name, spec)]
        if shown != expected and (abstract.name, name) in graph.reachable_names(roots):
            yield name, shown, expected


def _mismatch_hint(loaded: LoadedFile, abstract: LoadedFile, parameter: str, name: str) -> str:
    """Suggest how to let the abstract spec's file receive the parameter."""
    own = {declared.name: declared.value for declared in loaded.parameters}
    if parameter not in own:
        literal = f"make it a literal, `{parameter}: Final = ...`"
        return f"{literal}: a computed value cannot be passed to another file"
    theirs = next(declared.value for declared in abstract.parameters if declared.name == parameter)
    if type(own[parameter]) is not type(theirs):
        return f"give both the same kind of value: there it is {_format_value(theirs)}"
    return f"import `{name}` from where it is defined: `from {abstract.name} import {name}`"


def _format_value(value: object) -> str:
    return value.name if isinstance(value, Enum) else str(value)
