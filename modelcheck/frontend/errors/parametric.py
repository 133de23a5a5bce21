"""Diagnostics for symbolic parameters (`--for-all`)."""

from __future__ import annotations

from typing import ClassVar, Final

from modelcheck.source.diagnostic import Diagnostic


class NoSuchSymbolicParameter(Diagnostic):
    """`--for-all` names something that the spec does not have."""

    code: ClassVar[str] = "MC340"
    message_template: ClassVar[str] = (
        "`--for-all` names `{name}`, and the spec has no such parameter"
    )
    help_template: ClassVar[str] = "{advice}"

    name: str
    advice: str


class NonIntegerSymbolicParameter(Diagnostic):
    """`--for-all` names something that is not an integer parameter."""

    code: ClassVar[str] = "MC341"
    message_template: ClassVar[str] = "`{name}` cannot stand for any {what}: {kind}"
    help_template: ClassVar[str] = "{advice}"

    name: str
    kind: str
    advice: str
    what: str = "integer"


class SymbolicSortSize(Diagnostic):
    """A sort's size depends on a symbolic parameter."""

    code: ClassVar[str] = "MC342"
    message_template: ClassVar[str] = "`{sort}` has `{size}` elements, which would be any number"
    help_template: ClassVar[str] = (
        "for a proof of all sizes, count elements instead of naming them: "
        "`waiting: Annotated[int, Interval(ge=0, le=N)]`"
    )

    sort: str
    size: str


class UnsupportedDependency(Diagnostic):
    """A value is computed from a symbolic parameter in an unsupported way."""

    code: ClassVar[str] = "MC343"
    message_template: ClassVar[str] = (
        "{what} depends on {names}, in a way that is not followed: `{text}`"
    )
    help_template: ClassVar[str] = "{advice}"

    what: str
    names: str
    text: str
    advice: str = (
        "compute it with + - * // % from integers and constants, each defined once; "
        "divide by numbers only"
    )


class NonCounterField(Diagnostic):
    """A field is not a counter, so the spec cannot be proved for every size."""

    code: ClassVar[str] = "MC344"
    message_template: ClassVar[str] = "the field `{name}` is not a counter: {why}"
    help_template: ClassVar[str] = (
        "only the bounds of integers, and of dicts and records of them, can be symbolic, "
        "as in `Interval(ge=0, le=N - F)`"
    )

    name: str
    why: str


class SymbolicDomainSize(Diagnostic):
    """The domain of an action's or claim's parameter depends on a symbolic parameter."""

    code: ClassVar[str] = "MC345"
    message_template: ClassVar[str] = (
        "the parameter `{name}` of `{method}` has bounds that depend on {names}"
    )
    help_template: ClassVar[str] = "{advice}"

    name: str
    method: str
    names: str
    advice: str


class ConstantNameCollision(Diagnostic):
    """Another file has a different constant with the name of a symbolic parameter."""

    code: ClassVar[str] = "MC346"
    message_template: ClassVar[str] = "this `{name}` is another constant than that of `{path}`"
    help_template: ClassVar[str] = (
        "give one of the two another name: only one can stand for any integer"
    )

    name: str
    path: str


class SizeDependentSpec(Diagnostic):
    """The spec's structure depends on the size of a sort that is to be left symbolic."""

    code: ClassVar[str] = "MC347"
    message_template: ClassVar[str] = "{what} depends on the size of {sorts}: `{text}`"
    help_template: ClassVar[str] = (
        "use plain `int`, and state the bound as an invariant or a guard with `len({name})`"
    )

    what: str
    sorts: str
    text: str
    name: str


PARAMETRIC_DIAGNOSTICS: Final[tuple[type[Diagnostic], ...]] = (
    NoSuchSymbolicParameter,
    NonIntegerSymbolicParameter,
    SymbolicSortSize,
    UnsupportedDependency,
    NonCounterField,
    SymbolicDomainSize,
    ConstantNameCollision,
    SizeDependentSpec,
)
