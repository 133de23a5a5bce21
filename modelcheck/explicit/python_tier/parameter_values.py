"""The values of a parameter on the Python tier, for binding some arguments to known values."""

from __future__ import annotations

from collections.abc import Iterable, Sequence
from functools import cached_property
from operator import attrgetter
from typing import TYPE_CHECKING

from modelcheck.explicit.cpython.parameter_values import ParameterValues, TooManyValues
from modelcheck.explicit.cpython.value_conversion import format_object
from modelcheck.explicit.python_tier.bounds import BoundsChecker
from modelcheck.lang import Disabled
from modelcheck.lang.sorts import Sort
from modelcheck.runtime.limits import MAX_ITERATIONS

if TYPE_CHECKING:
    from modelcheck.explicit.cpython.parameter_domains import Arguments
    from modelcheck.explicit.python_tier.steps import StepRunner
    from modelcheck.runtime.description import ParameterDomain
    from modelcheck.runtime.structure import PyObject


class HintedValues(ParameterValues):
    """A parameter of the method of the object at `path`, described by its hint."""

    def __init__(self, name: str, path: str, domain: ParameterDomain, runner: StepRunner) -> None:
        self._name, self._path, self._domain, self._runner = name, path, domain, runner
        self._hint = hint = domain.hint
        self._bounds = BoundsChecker(format_object, (), set())
        self.has_guard_domain = callable(domain.values)
        self.scalars = hint.cls if issubclass(hint.cls, Sort) else None
        if (bounds := hint.integer_bounds) is not None and hint.literals is None:
            self.scalars = range(bounds[0], bounds[1] + 1)
        self.recognises = self._is_scalar

    def _is_scalar(self, value: PyObject) -> bool:
        if isinstance(self.scalars, range):
            return type(value) is int and value in self.scalars
        return type(value) is self.scalars

    def admit(self, value: PyObject, /) -> Sequence[PyObject]:
        value = self._hint.as_argument(value) if type(value) is tuple else value
        if self._is_listed and self.scalars is None:
            if equal := [each for each in self._listed if each == value][:1]:
                return equal
            if self.bound_violation(value) is None:
                return ()
        return [value] if self._hint.admits_argument(value) else ()

    def bound_violation(self, value: PyObject, /) -> str | None:
        if self.has_guard_domain and self.scalars is None:
            return None
        return next(self._bounds.violations(value, self._hint, f"the argument {self._name}"), None)

    def select(self, members: Iterable[PyObject], /) -> Sequence[PyObject]:
        return self._runner.options.ordered(members, self._hint).objects

    def candidates(
        self, pattern: object, instance: PyObject, earlier: Arguments, /
    ) -> Sequence[PyObject]:
        values = self._domain.values
        if not self._domain.is_listed:
            raise TooManyValues(self._name)
        if not callable(values):
            return self._listed
        self._runner.control.fuel = MAX_ITERATIONS
        owner = attrgetter(self._path)(instance) if self._path else instance
        try:
            return self.select(values(owner, *earlier))
        except Disabled:
            return ()

    def sort_key(self, value: PyObject, /) -> PyObject:
        return self._runner.control.key(value)

    @property
    def _is_listed(self) -> bool:
        return self._domain.is_listed and not self.has_guard_domain

    @cached_property
    def _listed(self) -> Sequence[PyObject]:
        values = self._domain.values
        return () if callable(values) else self._runner.options.ordered(values).objects
