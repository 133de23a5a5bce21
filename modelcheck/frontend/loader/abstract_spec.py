"""Load the abstract spec of a refinement and check that its parameters match."""

from __future__ import annotations

from collections.abc import Iterable, Iterator
from enum import Enum
from typing import cast

from modelcheck.frontend.errors.refinements import MissingParameter, ParameterMismatch
from modelcheck.frontend.loader.execution import UserModule
from modelcheck.frontend.loader.loader import LoadedFile, spec_classes
from modelcheck.frontend.syntax.parameters import ParameterValue, find_parameters
from modelcheck.lang import Map
from modelcheck.lang.sorts import Sort
from modelcheck.source.diagnostic import Diagnostic
from modelcheck.source.span import Span


def load_abstract_module(loaded: LoadedFile, module: UserModule) -> LoadedFile:
    """Give the `module` that `loaded` has imported as if it had been opened by itself."""
    if module.name == loaded.name:
        return loaded
    return LoadedFile(
        path=module.source.path,
        source=module.source,
        tree=module.tree,
        name=module.name,
        namespace=module.namespace,
        specs=spec_classes(module.tree, module.source, module.namespace, module.name),
        parameters=parameters_of(module),
        imported=loaded.imported,
        hash=loaded.hash,
        executed=loaded.executed,
    )


def parameters_of(module: UserModule) -> tuple[ParameterValue, ...]:
    """Give the parameters of an executed module, with the values that they have there."""
    declarations = find_parameters(module.tree, module.source)
    return tuple(
        ParameterValue(name, value, value, declared.of, declared.span)
        for name, declared in declarations.parameters.items()
        if (value := _value(module.namespace.get(name))) is not None
    )


def _value(thing: object) -> object:
    """Give the value of a parameter: of a sort, its size; `None` of what is none."""
    if isinstance(thing, bool | int | Enum):
        return thing
    if isinstance(thing, type) and issubclass(thing, Sort):
        return len(thing)
    is_several = isinstance(thing, (tuple, Map))
    return _parts(cast("object", thing)) if is_several else None


def _parts(thing: object) -> object:
    """Give what is in a constant: numbers, and the names of elements, at any depth."""
    if isinstance(thing, (tuple, Map)):
        parts = cast("Iterable[object]", thing.values() if isinstance(thing, Map) else thing)
        return tuple(map(_parts, parts))
    return thing if isinstance(thing, int | Enum) else str(thing)


def check_parameters_match(
    loaded: LoadedFile, abstract: LoadedFile, name: str, span: Span
) -> Iterator[Diagnostic]:
    """Find the parameters of the file of the spec `name` that the file `loaded` does not share.

    It has none of that name (MC274), or one with another value (MC275): what is known of that
    spec would be known of another model.
    """
    for each in abstract.parameters:
        here = loaded.namespace.get(each.name)
        if here is abstract.namespace[each.name]:
            continue
        if each.name not in loaded.namespace:
            yield MissingParameter(name, each.name, abstract.name, span=span)
        elif (value := _value(here)) is None or _format_value(value) != _format_value(each.value):
            shown = "something else" if value is None else _format_value(value)
            instead = _hint(loaded, abstract, each.name, name)
            yield ParameterMismatch(
                each.name, shown, _format_value(each.value), name, instead, span=span
            )


def _hint(loaded: LoadedFile, abstract: LoadedFile, parameter: str, name: str) -> str:
    """Say why the parameter could not be given to the abstract file."""
    own = {each.name: each.value for each in loaded.parameters}
    if parameter not in own:
        literal = f"make it a literal, `{parameter}: Final = ...`"
        return f"{literal}: what is computed here cannot be given to another file"
    theirs = next(each.value for each in abstract.parameters if each.name == parameter)
    if type(own[parameter]) is not type(theirs):
        return f"give both the same kind of value: there it is {_format_value(theirs)}"
    return f"import `{name}` from where it is defined: `from {abstract.name} import {name}`"


def _format_value(value: object) -> str:
    return value.name if isinstance(value, Enum) else str(value)
