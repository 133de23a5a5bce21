"""Diagnostics for the definition, instantiation and use of components."""

from __future__ import annotations

from typing import ClassVar

from modelcheck.source.diagnostic import Diagnostic


class ComponentNotInstantiated(Diagnostic):
    """A component field is not instantiated, or is instantiated in the wrong place."""

    code: ClassVar[str] = "MC290"
    says: ClassVar[str] = "the component `{name}` is not made: {problem}"
    advises: ClassVar[str] = "{instead}"

    name: str
    problem: str
    instead: str


class InvalidComponentArgument(Diagnostic):
    """A component's argument is invalid: a method of the wrong type, or a non-constant value."""

    code: ClassVar[str] = "MC291"
    says: ClassVar[str] = "`{name}` of `{component}` {problem}"
    advises: ClassVar[str] = "{instead}"

    name: str
    component: str
    problem: str
    instead: str


class ComponentAsValue(Diagnostic):
    """A component is used as if it were a value."""

    code: ClassVar[str] = "MC292"
    says: ClassVar[str] = "`{name}` is a component, and no value"
    advises: ClassVar[str] = "call its methods, `{name}.request(...)`, or read its fields"

    name: str


class UnsupportedComponent(Diagnostic):
    """A component class uses a feature that components do not support."""

    code: ClassVar[str] = "MC293"
    says: ClassVar[str] = "{problem}"
    advises: ClassVar[str] = "{instead}"

    problem: str
    instead: str


class EncapsulationViolation(Diagnostic):
    """A method writes a component's fields, or instantiates a component in the wrong place."""

    code: ClassVar[str] = "MC294"
    says: ClassVar[str] = "`{name}` belongs to a component, and cannot be {verb} here"
    advises: ClassVar[str] = "{instead}"

    name: str
    verb: str
    instead: str


class PreconditionAlwaysFails(Diagnostic):
    """A call to a component violates its precondition in every state."""

    code: ClassVar[str] = "MC295"
    says: ClassVar[str] = "`{call}` always fails: {why}"
    advises: ClassVar[str] = "give it other arguments, or a component that is not `{component}`"

    call: str
    component: str
    why: str


COMPONENTS: tuple[type[Diagnostic], ...] = (
    ComponentNotInstantiated,
    InvalidComponentArgument,
    ComponentAsValue,
    UnsupportedComponent,
    EncapsulationViolation,
    PreconditionAlwaysFails,
)
