"""Enumerate the parameter bindings of actions and claims in canonical order."""

from __future__ import annotations

from collections.abc import Callable, Iterator, Mapping, Sequence
from functools import cache
from itertools import product
from operator import call
from typing import TypeAlias

from modelcheck.engines.python.codec import Codecs
from modelcheck.engines.python.loaded_spec import Domain, Program
from modelcheck.engines.python.value_conversion import (
    is_record_of,
    to_declared_value,
    to_object,
    to_value,
)
from modelcheck.ir.monotonic import sorts_in
from modelcheck.ir.stmt import Function, Parameter
from modelcheck.ir.type_relations import dict_shapes
from modelcheck.ir.types import EnumType, RecordType, SortType, StrType, Type, UnionType, tags
from modelcheck.ir.values import is_tuple, sorted_canonically
from modelcheck.lang.order import class_of, place_of
from modelcheck.semantics.interpreter.domains import enumerate_type, is_excluded_integer
from modelcheck.semantics.trace import Binding, binding_values
from modelcheck.source.diagnostic import InternalError, SpecError
from modelcheck.source.frozen import frozen
from modelcheck.tier_runtime.structure import PyObject

Arguments: TypeAlias = tuple[PyObject, ...]


@frozen(slots=True)
class DomainError:
    """Evaluating the domain of the parameter after `arguments` raised `error`."""

    domain: Domain
    arguments: Arguments
    error: Exception


BindingEnumerator: TypeAlias = Callable[[PyObject], Sequence[Arguments | DomainError]]
"""Returns an action's bindings in the state of the given instance."""


def all_bindings(function: Function, classes: Mapping[str, type]) -> list[Arguments]:
    """Return all bindings of the parameters, in lexicographic order.

    Requires: every parameter's type is enumerable.
    """
    return list(
        product(*(enumerate_objects(parameter.type, classes) for parameter in function.parameters))
    )


def claim_bindings(function: Function, program: Program) -> list[Arguments]:
    """Return all bindings of a temporal claim or a `@fair` method, on either tier."""
    if program.runtime is None:
        return all_bindings(function, program.classes)
    bindings = program.runtime.bindings(function.name)
    if bindings is None:
        message = f"the bindings of {function.name} depend on the state"
        raise InternalError(message)
    return bindings


def claim_arguments(function: Function, binding: Binding, program: Program) -> Arguments:
    """Return the one of `claim_bindings` that a trace shows as `binding`."""
    values = binding_values(binding)
    types = [parameter.type for parameter in function.parameters]
    if sorts_in(*types):  # there are infinitely many
        return tuple(to_object(*pair, program.classes) for pair in zip(values, types, strict=True))
    rows = claim_bindings(function, program)
    return next(row for row in rows if tuple(map(to_value, row)) == values)


def binding_enumerator(
    function: Function,
    domains: Mapping[tuple[str, str], Domain],
    classes: Mapping[str, type],
) -> BindingEnumerator:
    """Return a function from a state to the bindings of the action `function`.

    Nothing is enumerated before the first call.
    """
    parameter_domains = [
        domains.get((function.name, parameter.name)) for parameter in function.parameters
    ]
    if not any(parameter_domains):
        fixed = cache(lambda: all_bindings(function, classes))
        return lambda _: fixed()
    ranges = [
        _static_domain(parameter.type, classes)
        if domain is None
        else dynamic_domain(parameter, domain, classes)
        for parameter, domain in zip(function.parameters, parameter_domains, strict=True)
    ]

    def extend_binding(instance: PyObject, prefix: Arguments) -> Iterator[Arguments | DomainError]:
        if len(prefix) == len(ranges):
            yield prefix
            return
        values = ranges[len(prefix)](instance, prefix)
        if isinstance(values, DomainError):
            yield values
            return
        for value in values:
            yield from extend_binding(instance, (*prefix, value))

    return lambda instance: list(extend_binding(instance, ()))


_DomainFunction: TypeAlias = Callable[[PyObject, Arguments], list[PyObject] | DomainError]


def _static_domain(type_: Type, classes: Mapping[str, type]) -> _DomainFunction:
    values = cache(lambda: enumerate_objects(type_, classes))
    return lambda _, __: values()


def dynamic_domain(
    parameter: Parameter, domain: Domain, classes: Mapping[str, type]
) -> _DomainFunction:
    """Return the function that lists the members of a guard's collection that have the type."""
    has_shape = shape_test(parameter.type, Codecs(classes))
    shapes = dict_shapes(parameter.type)
    collect = list if shapes else frozenset  # dicts are not hashable
    sorted_cache: dict[frozenset[PyObject], list[PyObject]] = {}  # sorting dominates the cost

    def members(instance: PyObject, prefix: Arguments) -> list[PyObject] | DomainError:
        try:
            container: PyObject = collect(domain(instance, *prefix))
        except (MemoryError, SpecError):
            raise
        except Exception as error:  # noqa: BLE001  # user code may raise anything
            return DomainError(domain, prefix, error)
        if shapes:
            dicts = (obj for obj in container if any(is_record_of(obj, shape) for shape in shapes))
            records = sorted_canonically({to_declared_value(obj, parameter.type) for obj in dicts})
            return [to_object(record, parameter.type, classes) for record in records]
        values = sorted_cache.get(container)
        if values is None:
            typed = filter(has_shape, container)
            accepted = (obj for obj in typed if not is_excluded_integer(obj, parameter.type))
            values = sorted_cache[container] = sorted(accepted, key=place_of)
        return values

    return members


def shape_test(type_: Type, codecs: Codecs) -> Callable[[PyObject], bool]:
    """Return a test for the class, length and tags of a type, which ignores its bounds."""
    if isinstance(type_, UnionType):
        options = [shape_test(option, codecs) for option in type_.options]
        return lambda obj: any(test(obj) for test in options)
    if isinstance(type_, RecordType) and is_tuple(type_.name):
        items = [shape_test(item, codecs) for _, item in type_.fields]
        return lambda obj: (
            class_of(obj) is tuple and len(obj) == len(items) and all(map(call, items, obj))  # pyright: ignore[reportArgumentType]
        )
    classes, literals = codecs.for_type(type_).classes, tags(type_)
    return lambda obj: class_of(obj) in classes and (not literals or obj in literals)


def enumerate_objects(type_: Type, classes: Mapping[str, type]) -> list[PyObject]:
    """Return all objects of a finite type, in canonical order."""
    if isinstance(type_, (SortType, EnumType)) and not isinstance(type_, StrType):
        elements: PyObject = classes[type_.name]
        return list(elements)
    return [to_object(value, type_, classes) for value in enumerate_type(type_)]
