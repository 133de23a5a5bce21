"""Enumerate the parameter bindings of actions and claims in canonical order."""

from __future__ import annotations

from collections.abc import Callable, Iterator, Mapping, Sequence
from dataclasses import dataclass
from itertools import product
from typing import TypeAlias

from modelcheck.explicit.cpython.codec import Codecs
from modelcheck.explicit.cpython.program import Domain
from modelcheck.explicit.cpython.value_conversion import PyObject, to_object
from modelcheck.ir.stmt import Function, Parameter
from modelcheck.ir.types import EnumType, SortType, Type
from modelcheck.lang.order import class_of, place_of
from modelcheck.semantics.interpreter.domains import enumerate_type

Arguments: TypeAlias = tuple[PyObject, ...]


@dataclass(frozen=True, slots=True)
class DomainError:
    """The container that bounds the next parameter could not be computed: `error` was raised."""

    domain: Domain
    arguments: Arguments
    error: Exception


Bindings: TypeAlias = Callable[[PyObject], Sequence[Arguments | DomainError]]
"""Gives the bindings of an action in the state that the instance is over."""


def all_bindings(function: Function, classes: Mapping[str, type]) -> list[Arguments]:
    """Give all bindings of the parameters, the first the slowest.

    Requires: every parameter's type can be listed.
    """
    return list(product(*(_members(each.type, classes) for each in function.parameters)))


def binding_enumerator(
    function: Function,
    domains: Mapping[tuple[str, str], Domain],
    classes: Mapping[str, type],
) -> Bindings:
    """Give the function that gives the bindings of the action `function` in a state."""
    bounded = [domains.get((function.name, each.name)) for each in function.parameters]
    if not any(bounded):
        fixed = all_bindings(function, classes)
        return lambda _: fixed
    ranges = [
        _static_domain(_members(each.type, classes))
        if domain is None
        else _dynamic_domain(each, domain, classes)
        for each, domain in zip(function.parameters, bounded, strict=True)
    ]

    def extended(instance: PyObject, before: Arguments) -> Iterator[Arguments | DomainError]:
        if len(before) == len(ranges):
            yield before
            return
        values = ranges[len(before)](instance, before)
        if isinstance(values, DomainError):
            yield values
            return
        for value in values:
            yield from extended(instance, (*before, value))

    return lambda instance: list(extended(instance, ()))


_Range: TypeAlias = Callable[[PyObject, Arguments], list[PyObject] | DomainError]


def _static_domain(values: list[PyObject]) -> _Range:
    return lambda _, __: values


def _dynamic_domain(parameter: Parameter, domain: Domain, classes: Mapping[str, type]) -> _Range:
    kinds = Codecs(classes).of(parameter.type).classes

    in_order: dict[frozenset[PyObject], list[PyObject]] = {}  # to sort is what costs here

    def members(instance: PyObject, before: Arguments) -> list[PyObject] | DomainError:
        try:
            found = frozenset(domain(instance, *before))
        except MemoryError:
            raise
        except Exception as error:  # noqa: BLE001  # whatever the author's code raises
            return DomainError(domain, before, error)
        values = in_order.get(found)
        if values is None:
            of_kind = [each for each in found if class_of(each) in kinds]
            values = in_order[found] = sorted(of_kind, key=place_of)
        return values

    return members


def _members(type_: Type, classes: Mapping[str, type]) -> list[PyObject]:
    if isinstance(type_, (SortType, EnumType)):
        elements: PyObject = classes[type_.name]
        return list(elements)
    return [to_object(value, type_, classes) for value in enumerate_type(type_)]
