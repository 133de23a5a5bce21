"""A loaded spec: its Python class paired with its typed IR, or with a `Runtime` instead."""

from __future__ import annotations

import ast
from abc import ABC, abstractmethod
from collections.abc import Callable, Collection, Iterable, Mapping, Sequence
from contextlib import AbstractContextManager, nullcontext
from dataclasses import field
from functools import wraps
from operator import attrgetter
from types import FunctionType
from typing import TYPE_CHECKING, Any, Protocol, TypeAlias

from modelcheck.engines.python.value_conversion import format_object
from modelcheck.ir.claims import ROLES
from modelcheck.ir.module import Typed
from modelcheck.lang import Disabled, Spec, all_of
from modelcheck.lang.components import Wiring
from modelcheck.lang.history_arguments import HistoryArguments, with_history_arguments
from modelcheck.lang.marks import MARK, Role
from modelcheck.lang.sorts import Sort
from modelcheck.results.slowdown import Slowdown
from modelcheck.semantics.interpreter.environment import Presumptions
from modelcheck.source.frozen import frozen

if TYPE_CHECKING:
    from modelcheck.ir.values import Value
    from modelcheck.semantics.trace import State
    from modelcheck.source.diagnostic import Diagnostic
    from modelcheck.tier_runtime.description import ActionGuards, TypeHint
    from modelcheck.tier_runtime.searches import Rejection, Site
    from modelcheck.tier_runtime.structure import PyObject

StoredForms: TypeAlias = Callable[
    [Presumptions | None], Iterable[tuple[Typed, Presumptions | None]]
]
"""Given the presumptions that a store records, if any, yields each IR that it may have searched.

Each comes with the presumptions that resume the store, or `None` if its results may be wrong.
Forms with equal presumptions must be equivalent, since one resumes the store of another.
"""

Domain = Callable[..., Iterable[object]]
"""Returns the members of a parameter's domain, given the instance and the earlier arguments."""


class ParameterValues(ABC):
    """The values of one parameter of an action."""

    has_guard_domain: bool
    """Whether they come from a guard, and not from the type."""
    scalars: type[Sort] | range | None
    """All of them, if the type is a sort or a range."""
    recognises: Callable[[PyObject], bool]
    """A fast test that is true only of arguments that are within bounds and need no conversion."""

    @abstractmethod
    def admit(self, value: PyObject, /) -> Sequence[PyObject]:
        """Return the argument that equals an immutable `value`, or none.  Bounds are ignored."""

    @abstractmethod
    def bound_violation(self, value: PyObject, /) -> str | None:
        """Describe how an argument is outside the declared bounds, if it is."""

    @abstractmethod
    def select(self, members: Iterable[PyObject], /) -> Sequence[PyObject]:
        """Return the distinct arguments among the members of the guard's collection."""

    @abstractmethod
    def candidates(
        self, pattern: object, instance: PyObject, earlier: tuple[PyObject, ...], /
    ) -> Sequence[PyObject]:
        """Return at least the arguments that match `pattern`.  Raises: what a guard raises."""

    @abstractmethod
    def sort_key(self, value: PyObject, /) -> PyObject:
        """Return the key of an argument in the canonical order."""


class Runtime(Protocol):
    """What a program on the Python tier has in place of types.  Methods are given by name.

    A runtime must also subclass `claims.ClaimProvider` and `transition_system.SystemProvider`.
    Those interfaces are declared beside their users, which import this module.
    """

    def method(self, name: str) -> Callable[..., Any]: ...
    def search_scope(self) -> AbstractContextManager[None]: ...
    def bindings(self, name: str) -> list[tuple[Any, ...]] | None: ...
    def arguments(
        self, name: str, instance: object, values: Sequence[Value]
    ) -> tuple[Any, ...]: ...
    def parameter_values(self, name: str) -> Sequence[ParameterValues]: ...
    def binding_count(self, name: str) -> int: ...
    def plain_step(self, name: str) -> Callable[..., object]: ...
    def chosen(self, options: Sequence[object], value: Value) -> object: ...
    def value(self, obj: object) -> Value: ...
    def step_weight(self) -> int: ...
    def slowdowns(self, states: int) -> tuple[Slowdown, ...]: ...


@frozen
class Program:
    """A spec as CPython runs it.

    `classes` maps names to sorts, enums and records.  `domains` maps an action's and a record
    parameter's name to the container in its leading `require(m in ...)`, compiled from the user's
    expression.  `components` describes how each component is built, outermost first.
    """

    module: Typed
    spec_class: type[Spec]
    classes: Mapping[str, type]
    domains: Mapping[tuple[str, str], Domain]
    components: tuple[Wiring, ...] = ()
    abstract: Mapping[str, Program] = field(default_factory=dict[str, "Program"])
    """The specs that this one refines, by the name of the refinement mapping."""
    runtime: Runtime | None = None
    """Set exactly if the module has no bodies, and there is no `path_cause`."""
    path_cause: Diagnostic | None = None
    """If states cannot be copied, the error for any use of the program other than `PathModel`."""
    overrides: Mapping[str, Callable[..., object]] = field(
        default_factory=dict[str, Callable[..., object]]
    )
    """The methods that a transformation of the module has replaced, by name."""
    guards: Callable[[str], ActionGuards] | None = None
    """Compiles the leading guards of the action with this name, to bind its arguments faster."""
    start: State | None = None
    """A reachable state that replaces the outcomes of `@init`, without any hidden fields."""
    searches: Mapping[Site, Rejection] = field(default_factory=dict["Site", "Rejection"])
    """The loops that run to their end, each with the error for an order that matters."""
    parse: Callable[[str], ast.Module] | None = None
    """Returns the syntax tree that runs for a path, if that is not the one that is written."""
    omitted_handlers: Collection[Site] = ()
    """Each `try` whose handlers the IR lacks, and which must therefore not run them."""
    is_speculative: bool = False
    """Whether a value that the types cannot hold raises `Misspeculation`."""
    presumptions: Presumptions = field(default_factory=Presumptions)
    stored_forms: StoredForms = lambda _: ()
    """Yields untransformed modules."""
    syntax: Callable[[], list[str]] = list
    """Returns texts that each identify the user's code; a new store takes the first."""
    field_hints: Mapping[str, TypeHint] = field(default_factory=dict[str, "TypeHint"], repr=False)
    """The hints of the compiled fields that have bounds beyond their types."""
    argument_hints: Mapping[str, Mapping[int, TypeHint]] = field(default_factory=dict, repr=False)
    """Likewise for the parameters of each method, by position."""
    is_interpreted: bool = False
    """Whether the IR interpreter runs in place of the class, as it does for an accelerator."""
    history_arguments: tuple[HistoryArguments, ...] = ()

    def search_scope(self) -> AbstractContextManager[None]:
        """Return a context in which to take many steps.  It affects only their speed."""
        return nullcontext() if self.runtime is None else self.runtime.search_scope()

    def bound_violation(self, name: str, obj: object) -> str | None:
        """Describe how the value of a field is outside its entry in `field_hints`, if it is."""
        if name not in self.field_hints:
            return None
        from modelcheck.bounds import first_violation  # start-up time

        return first_violation(obj, self.field_hints[name], name, format_object)

    def admits(self, name: str, arguments: Iterable[object]) -> bool:
        """Return whether the arguments of a method are within its `argument_hints`."""
        return name not in self.argument_hints or _are_within(arguments, self.argument_hints[name])

    def method(self, name: str) -> Callable[..., object]:
        """Return the method with this IR name, as a function of the spec's instance."""
        if name in self.overrides:
            return self.overrides[name]
        if self.runtime is not None:
            return self.runtime.method(name)
        path, _, last = name.rpartition(".")
        hints = self.argument_hints.get(name)
        if not path:
            function: Callable[..., object] = getattr(self.spec_class, last)
            if name == self.module.init.name:
                function = with_history_arguments(function, self.history_arguments)
            return _with_vacuous_result(restricted(function, hints), function)
        component = attrgetter(path)

        # Attribute its exceptions to the spec's own file.
        @wraps(getattr(self.spec_class, self.module.init.name))
        def call_on_component(instance: object, *arguments: object) -> object:
            return getattr(component(instance), last)(*arguments)

        cls = next((part.cls for part in self.components if part.path == path), None)
        return _with_vacuous_result(restricted(call_on_component, hints), getattr(cls, last, None))


def _are_within(arguments: Iterable[object], hints: Mapping[int, TypeHint]) -> bool:
    from modelcheck.bounds import is_within_bounds  # start-up time

    return all(is_within_bounds(obj, hints[n]) for n, obj in enumerate(arguments) if n in hints)


def restricted(
    function: Callable[..., Any], hints: Mapping[int, TypeHint] | None, *, is_domain: bool = False
) -> Callable[..., Any]:
    """Disable a method, or empty a parameter's domain, for arguments that are outside `hints`."""
    if not hints:
        return function

    @wraps(function)
    def checked(instance: object, *arguments: object) -> object:
        if _are_within(arguments, hints):
            return function(instance, *arguments)
        if is_domain:
            return ()
        raise Disabled

    return checked


def _with_vacuous_result(call: Callable[..., object], method: object) -> Callable[..., object]:
    """Make `call` of a claim's `method` vacuous for the arguments that a `require` excludes."""
    mark = getattr(method, MARK, None)
    result = mark and ROLES[mark.role.value].vacuous_result
    if mark and mark.role is Role.TEMPORAL:
        result = all_of()
    if result is None or not isinstance(method, FunctionType) or method.__code__.co_argcount == 1:
        return call

    @wraps(call)
    def guarded(*arguments: object) -> object:
        try:
            return call(*arguments)
        except Disabled:
            return result

    return guarded
