"""Diagnostics for the definition, instantiation and use of components."""

from __future__ import annotations

from typing import ClassVar

from modelcheck.source.diagnostic import Diagnostic, Rewritable


class ComponentNotInstantiated(Diagnostic):
    """A component field is not instantiated, or is instantiated in the wrong place."""

    code: ClassVar[str] = "MC290"
    message_template: ClassVar[str] = "component `{name}` is not constructed: {problem}"
    help_template: ClassVar[str] = "{instead}"

    name: str
    problem: str
    instead: str


class InvalidComponentArgument(Diagnostic):
    """A component's argument is invalid: a method of the wrong type, or a non-constant value."""

    code: ClassVar[str] = "MC291"
    message_template: ClassVar[str] = "`{name}` of `{component}` {problem}"
    help_template: ClassVar[str] = "{instead}"

    name: str
    component: str
    problem: str
    instead: str


class ComponentAsValue(Rewritable):
    """A component is used as if it were a value."""

    code: ClassVar[str] = "MC292"
    message_template: ClassVar[str] = "cannot compile the component `{name}` as a value"
    help_template: ClassVar[str] = (
        "call its methods, as in `{name}.request(...)`, or read its fields"
    )

    name: str


class UnsupportedComponent(Diagnostic):
    """A component class uses a feature that components do not support."""

    code: ClassVar[str] = "MC293"
    message_template: ClassVar[str] = "{problem}"
    help_template: ClassVar[str] = "{instead}"

    problem: str
    instead: str


class EncapsulationViolation(Diagnostic):
    """A method writes a component's fields, or instantiates a component in the wrong place."""

    code: ClassVar[str] = "MC294"
    message_template: ClassVar[str] = "`{name}` belongs to a component, and cannot be {verb} here"
    help_template: ClassVar[str] = "{instead}"

    name: str
    verb: str
    instead: str


class PreconditionAlwaysFails(Diagnostic):
    """A call to a component violates its precondition in every state."""

    code: ClassVar[str] = "MC295"
    message_template: ClassVar[str] = "`{call}` always fails: {why}"
    help_template: ClassVar[str] = (
        "pass other arguments, or use another component than `{component}`"
    )

    call: str
    component: str
    why: str


COMPONENT_DIAGNOSTICS: tuple[type[Diagnostic], ...] = (
    ComponentNotInstantiated,
    InvalidComponentArgument,
    ComponentAsValue,
    UnsupportedComponent,
    EncapsulationViolation,
    PreconditionAlwaysFails,
)
