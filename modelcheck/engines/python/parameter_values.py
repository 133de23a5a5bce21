"""The values of an action's parameters, and their binding when some arguments are known.

Algorithm: a nested-loop join over the leading guards.
"""

from __future__ import annotations

from collections.abc import Callable, Iterable, Iterator, Mapping, Sequence
from contextlib import suppress
from enum import Enum
from functools import cached_property
from itertools import islice, product
from math import inf, prod
from operator import call
from typing import Final

from modelcheck.engines.python.codec import Codecs, describe_type_error
from modelcheck.engines.python.loaded_spec import Domain, ParameterValues, Program
from modelcheck.engines.python.parameter_domains import (
    Arguments,
    DomainError,
    dynamic_domain,
    enumerate_objects,
    shape_test,
)
from modelcheck.engines.python.value_interning import TypeMismatch
from modelcheck.ir import types as ty
from modelcheck.ir.bit_width import cardinality
from modelcheck.ir.stmt import Parameter
from modelcheck.ir.type_relations import erase_bounds, union_members
from modelcheck.ir.types import Type
from modelcheck.ir.values import is_tuple
from modelcheck.lang import Map
from modelcheck.lang.intrinsics import Failure
from modelcheck.lang.order import class_of, field_names, is_a, place_of
from modelcheck.lang.sorts import Sort
from modelcheck.logs.events import ANY, matches
from modelcheck.source.diagnostic import SpecError
from modelcheck.tier_runtime.description import ActionGuards, ArgumentSource
from modelcheck.tier_runtime.structure import PyObject

_MAX_ENUMERATED: Final = 1 << 22
"""The most values that are tried for an argument that is neither known nor named by a guard."""


class TooManyValues(Failure):
    """An argument that is not known has too many values to try."""

    def __init__(self, parameter: str) -> None:
        super().__init__(f"`{parameter}` is not logged, and has too many values to try")


def is_known(pattern: PyObject) -> bool:
    """Return whether `pattern` is an immutable value without `ANY`."""
    if isinstance(pattern, Sort | int | str):
        return True
    if is_a(pattern, (tuple, frozenset)):
        return all(map(is_known, pattern))
    if is_a(pattern, Map):
        return all(map(is_known, pattern.values()))
    if (names := field_names(class_of(pattern))) is not None:
        is_frozen = pattern.__dataclass_params__.frozen and pattern.__dataclass_params__.eq
        return is_frozen and all(is_known(getattr(pattern, name)) for name in names)
    return pattern is not ANY and (pattern is None or is_a(pattern, (Enum, float, bytes)))


class TypedValues(ParameterValues):
    """A parameter of a compiled spec."""

    def __init__(self, parameter: Parameter, domain: Domain | None, codecs: Codecs) -> None:
        self._name, self._type, self._codecs = parameter.name, parameter.type, codecs
        self._domain = domain and dynamic_domain(parameter, domain, codecs.classes)
        self._unbounded = codecs.for_type(erase_bounds(self._type))
        self._has_shape = shape_test(self._type, codecs)
        self.has_guard_domain = domain is not None and not ty.is_mutable(self._type)
        self.recognises = _recogniser(self._type, codecs.classes)
        self.scalars = None
        match self._type:
            case ty.SortType(name) if issubclass(sort := codecs.classes[name], Sort):
                self.scalars = sort
            case ty.IntType(int(low), int(high)):
                self.scalars = range(low, high + 1)
            case _:
                pass
        # The members of a guard's collection are not checked against the parameter's bounds.
        is_checked = domain is None or self.scalars is not None
        self._has_bounds = is_checked and erase_bounds(self._type) != self._type

    def admit(self, value: PyObject, /) -> Sequence[PyObject]:
        try:
            value = self._unbounded.thaw(self._unbounded.freeze(value))
        except TypeMismatch:
            return ()
        is_member = self.has_guard_domain and self.scalars is None
        return () if is_member and not self._has_shape(value) else [value]

    def bound_violation(self, value: PyObject, /) -> str | None:
        try:
            if self._has_bounds and not self.recognises(value):
                self._codecs.for_type(self._type).freeze(value)
        except TypeMismatch as error:
            return describe_type_error(error, value, self._type, f"the argument {self._name}")
        return None

    def select(self, members: Iterable[PyObject], /) -> Sequence[PyObject]:
        return [*{*filter(self._has_shape, members)}]

    def candidates(
        self, pattern: object, instance: PyObject, earlier: Arguments, /
    ) -> Sequence[PyObject]:
        if self._domain is None:
            return self._all if pattern is ANY else self._instances(self._type, pattern)
        values = self._domain(instance, earlier)
        if isinstance(values, DomainError):
            raise values.error
        return [*values]

    def sort_key(self, value: PyObject, /) -> PyObject:
        return place_of(value)

    @cached_property
    def _all(self) -> Sequence[PyObject]:
        return self._instances(self._type, ANY)

    def _instances(self, type_: Type, pattern: PyObject) -> Sequence[PyObject]:
        """Return values of a finite type, enumerating only the unknown items of a record."""
        classes = self._codecs.classes
        if is_known(pattern):
            with suppress(TypeMismatch):
                return [self._codecs.for_type(erase_bounds(type_)).freeze(pattern)]
        members = union_members(type_) if is_a(pattern, tuple) else ()
        for member in members:
            if isinstance(member, ty.RecordType) and len(member.fields) == len(pattern):
                cls = tuple if is_tuple(member.name) else classes[member.name]
                if class_of(pattern) is cls:
                    items = [*map(self._instances, (part for _, part in member.fields), pattern)]
                    if prod(map(len, items)) > _MAX_ENUMERATED:
                        raise TooManyValues(self._name)
                    return [tuple.__new__(cls, row) for row in product(*items)]
        if cardinality(type_) > _MAX_ENUMERATED:
            raise TooManyValues(self._name)
        return enumerate_objects(type_, classes)


def _recogniser(type_: Type, classes: Mapping[str, type]) -> Callable[[PyObject], bool]:
    """Return a test that is true only of values of the type, and of most of them."""
    match type_:
        case ty.IntType(low, high):
            least, greatest = -inf if low is None else low, inf if high is None else high
            return lambda value: type(value) is int and least <= value <= greatest
        case ty.BoolType():
            return lambda value: type(value) is bool
        case ty.SortType(name) | ty.EnumType(name) if not isinstance(type_, ty.StrType):
            atom = classes[name]
            return lambda value: type(value) is atom
        case ty.RecordType(name, fields, mutable=False) if hasattr(classes.get(name), "_fields"):
            record, tests = classes[name], [_recogniser(part, classes) for _, part in fields]
            return lambda value: class_of(value) is record and all(map(call, tests, value))  # pyright: ignore[reportArgumentType]
        case _:
            return lambda _: False


# --- Bind an action's parameters when some arguments are known: a nested-loop join over its guards.
#
# A known argument is only checked against its type.  The others come from the collections and
# values that the leading guards name, and are enumerated from their types as a last resort.


class ArgumentBinder:
    """Finds the arguments for which an action may be enabled, in any instance of the spec."""

    def __init__(self, program: Program) -> None:
        """Prepare nothing yet: an action is analysed when it is first asked for."""
        self._program = program
        self._codecs = Codecs(program.classes, program.is_speculative)
        self._parameters: dict[int, Sequence[ParameterValues]] = {}
        self._tests: dict[int, list[Callable[[PyObject], bool]]] = {}
        self._guards: dict[int, ActionGuards] = {}

    def bindings(
        self, action: int, patterns: Arguments, instance: PyObject, max_tried: int | None = None
    ) -> list[Arguments | DomainError]:
        """Return, in canonical order, at least the matching bindings whose guards are true.

        A known argument may be outside its declared bounds: see `bound_violation`.
        With `max_tried`, the result is complete only if there are no more candidates than that.
        """
        parameters, guards = self.parameters_of(action), self._guards_of(action)
        if self.recognises(action, patterns):
            return [patterns] if _may_pass(guards, instance, patterns) else []
        found = [*islice(_Join(parameters, guards.sources, patterns, instance).run(), max_tried)]
        errors = [row for row in found if isinstance(row, DomainError)]
        rows = (row for row in found if not isinstance(row, DomainError))
        passing = [row for row in rows if _may_pass(guards, instance, row)]
        if len(passing) > 1:
            keys = [parameter.sort_key for parameter in parameters]
            passing.sort(key=lambda row: [*map(call, keys, row)])  # pyright: ignore[reportArgumentType]
        return [*passing, *errors]

    def candidates(
        self, action: int, patterns: Arguments, instance: PyObject
    ) -> Iterator[Arguments]:
        """Yield matching bindings lazily, in canonical order, even if their guards are false."""
        found = _Join(self.parameters_of(action), (), patterns, instance).run()
        return (row for row in found if not isinstance(row, DomainError))

    def recognises(self, action: int, arguments: Arguments) -> bool:
        """Return whether the arguments are evidently complete, well typed and within bounds."""
        if action not in self._tests:
            self._tests[action] = [parameter.recognises for parameter in self.parameters_of(action)]
        tests = self._tests[action]
        return len(tests) == len(arguments) and all(map(call, tests, arguments))  # pyright: ignore[reportArgumentType]

    def resolve(self, action: int, arguments: Arguments, instance: PyObject) -> Arguments | None:
        """Return complete arguments as objects for `instance`, or `None` if one is not a value."""
        first = next(_Join(self.parameters_of(action), (), arguments, instance).run(), None)
        return None if isinstance(first, DomainError) or first != arguments else first

    def bound_violation(self, action: int, arguments: Arguments) -> str | None:
        """Describe the first argument that is outside its declared bounds, if there is one."""
        for parameter, value in zip(self.parameters_of(action), arguments, strict=False):
            if (violation := parameter.bound_violation(value)) is not None:
                return violation
        return None

    def parameters_of(self, action: int) -> Sequence[ParameterValues]:
        if action not in self._parameters:
            program = self._program
            function = program.module.actions[action].function
            if program.runtime is not None:
                self._parameters[action] = program.runtime.parameter_values(function.name)
            else:
                self._parameters[action] = [
                    TypedValues(
                        parameter,
                        program.domains.get((function.name, parameter.name)),
                        self._codecs,
                    )
                    for parameter in function.parameters
                ]
        return self._parameters[action]

    def _guards_of(self, action: int) -> ActionGuards:
        if action not in self._guards:
            program = self._program
            name = program.module.actions[action].name
            find = None if name in program.overrides else program.guards
            self._guards[action] = ActionGuards() if find is None else find(name)
        return self._guards[action]


def _may_pass(guards: ActionGuards, instance: PyObject, arguments: Arguments) -> bool:
    try:
        return all(test(instance, *arguments) for test in guards.tests)
    except MemoryError:
        raise
    except Exception:  # noqa: BLE001  # The action itself decides.
        return True


class _Join:
    """Binds one parameter after another, each time one that a guard restricts if there is any."""

    __slots__ = ("_instance", "_parameters", "_patterns", "_sources")

    def __init__(
        self,
        parameters: Sequence[ParameterValues],
        sources: Sequence[ArgumentSource],
        patterns: Arguments,
        instance: PyObject,
    ) -> None:
        self._parameters, self._sources = parameters, sources
        self._patterns = (*patterns, *[ANY] * (len(parameters) - len(patterns)))
        self._instance = instance

    def run(self) -> Iterator[Arguments | DomainError]:
        row: list[PyObject] = []
        unbound: list[int] = []
        for position, parameter in enumerate(self._parameters):
            pattern = self._patterns[position]
            if is_known(pattern) and (admitted := parameter.admit(pattern)):
                row.append(admitted[0])
            elif isinstance(pattern, Sort):
                return iter(())
            else:  # It may match a value of another class, as a tuple does a named one.
                unbound.append(position)
                row.append(ANY)
        return self._extend(row, frozenset(unbound)) if unbound else iter([tuple(row)])

    def _extend(
        self, row: list[PyObject], unbound: frozenset[int]
    ) -> Iterator[Arguments | DomainError]:
        if not unbound:
            yield tuple(row)
            return
        position, values = self._from_sources(row, unbound)
        pattern = self._patterns[position]
        if values is None:
            candidates, earlier = self._parameters[position].candidates, tuple(row[:position])
            try:
                values = candidates(pattern, self._instance, earlier)
            except (MemoryError, SpecError):
                raise
            except Exception as error:  # noqa: BLE001  # user code may raise anything
                yield DomainError(candidates, earlier, error)
                return
        remaining = unbound - {position}
        for value in values:
            if pattern is ANY or matches(pattern, value):
                row[position] = value
                yield from self._extend(row, remaining)

    def _from_sources(
        self, row: list[PyObject], unbound: frozenset[int]
    ) -> tuple[int, Sequence[PyObject] | None]:
        """Return a parameter with the values that a guard allows, or else the first and `None`."""
        for position, inputs, values, is_domain in self._sources:
            if position not in unbound or not unbound.isdisjoint(inputs):
                continue
            parameter, pattern = self._parameters[position], self._patterns[position]
            with suppress(LookupError, TypeError, AttributeError, ValueError, ArithmeticError):
                if parameter.scalars is not None:
                    return position, _scalars_among(parameter.scalars, values(self._instance, *row))
                if is_domain and parameter.has_guard_domain:
                    members = values(self._instance, *row)
                    if is_a(pattern, tuple) and hasattr(pattern, "_fields"):
                        members = [member for member in members if _may_match(pattern, member)]
                    return position, parameter.select(members)
        return min(unbound), None


def _may_match(pattern: object, member: object) -> bool:
    """Return whether `member` matches, or is a plain tuple, which may stand for a named one."""
    return class_of(member) is tuple or matches(pattern, member)


def _scalars_among(scalars: type[Sort] | range, values: Iterable[PyObject]) -> list[PyObject]:
    """Return the distinct `scalars` that equal one of `values`."""
    if not isinstance(scalars, range):
        return [*{value for value in values if class_of(value) is scalars}]
    numbers = (value for value in values if hasattr(value, "__int__") and value == int(value))
    return [number for number in {*map(int, numbers)} if number in scalars]
