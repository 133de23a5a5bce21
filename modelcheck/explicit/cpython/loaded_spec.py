"""A loaded spec: its Python class paired with its typed IR."""

from __future__ import annotations

from collections.abc import Callable, Iterable, Mapping
from dataclasses import dataclass, field
from functools import wraps
from operator import attrgetter

from modelcheck.ir.module import Typed
from modelcheck.lang import Spec
from modelcheck.lang.components import Wiring

Domain = Callable[..., Iterable[object]]
"""Returns the members of a parameter's domain, given the instance and the earlier arguments."""


@dataclass(frozen=True)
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

    def method(self, name: str) -> Callable[..., object]:
        """Return the method with this IR name, as a function of the spec's instance."""
        path, _, last = name.rpartition(".")
        if not path:
            function: Callable[..., object] = getattr(self.spec_class, last)
            return function
        component = attrgetter(path)

        # Attribute its exceptions to the spec's own file.
        @wraps(getattr(self.spec_class, self.module.init.name))
        def call_on_component(instance: object, *arguments: object) -> object:
            return getattr(component(instance), last)(*arguments)

        return call_on_component
