"""Diagnostics for symbolic parameters (`--for-all`)."""

from __future__ import annotations

from typing import ClassVar, Final

from modelcheck.source.diagnostic import Diagnostic


class NoSuchSymbolicParameter(Diagnostic):
    """`--for-all` names something that the spec does not have."""

    code: ClassVar[str] = "MC340"
    says: ClassVar[str] = "`--for-all` names `{name}`, and the spec has no such parameter"
    advises: ClassVar[str] = "{advice}"

    name: str
    advice: str


class NoInteger(Diagnostic):
    """`--for-all` names something that is not an integer parameter."""

    code: ClassVar[str] = "MC341"
    says: ClassVar[str] = "`{name}` cannot stand for any {what}: {kind}"
    advises: ClassVar[str] = "{advice}"

    name: str
    kind: str
    advice: str
    what: str = "integer"


class UnknownSize(Diagnostic):
    """A sort's size depends on a symbolic parameter."""

    code: ClassVar[str] = "MC342"
    says: ClassVar[str] = "`{sort}` has `{size}` elements, which would be any number"
    advises: ClassVar[str] = (
        "for a proof of all sizes, count elements instead of naming them: "
        "`waiting: Annotated[int, Interval(ge=0, le=N)]`"
    )

    sort: str
    size: str


class UnsupportedDependency(Diagnostic):
    """A value is computed from a symbolic parameter in an unsupported way."""

    code: ClassVar[str] = "MC343"
    says: ClassVar[str] = "{what} depends on {names}, in a way that is not followed: `{text}`"
    advises: ClassVar[str] = (
        "compute it with + - * // % from integers and constants, each defined once; "
        "divide by numbers only"
    )

    what: str
    names: str
    text: str


class NotCounters(Diagnostic):
    """A field is not a counter, so the spec cannot be proved for every size."""

    code: ClassVar[str] = "MC344"
    says: ClassVar[str] = "the field `{name}` does not count: {why}"
    advises: ClassVar[str] = (
        "for a proof of all sizes, keep numbers: integers, and dicts and records of them, "
        "between bounds such as `Interval(ge=0, le=N - F)`"
    )

    name: str
    why: str


class SymbolicDomainSize(Diagnostic):
    """The domain of an action's or claim's parameter depends on a symbolic parameter."""

    code: ClassVar[str] = "MC345"
    says: ClassVar[str] = "the parameter `{name}` of `{method}` has bounds that depend on {names}"
    advises: ClassVar[str] = "{advice}"

    name: str
    method: str
    names: str
    advice: str


class ConstantNameCollision(Diagnostic):
    """Another file has a different constant with the name of a symbolic parameter."""

    code: ClassVar[str] = "MC346"
    says: ClassVar[str] = "this `{name}` is another constant than that of `{path}`"
    advises: ClassVar[str] = "give one of the two another name: only one can stand for any integer"

    name: str
    path: str


class SizeDependentSpec(Diagnostic):
    """The spec's structure depends on the size of a sort that is to be left symbolic."""

    code: ClassVar[str] = "MC347"
    says: ClassVar[str] = "{what} depends on how many elements {sorts} has, as `{text}`"
    advises: ClassVar[str] = (
        "for a proof of every size, write `len({name})` in the method that needs it"
    )

    what: str
    sorts: str
    text: str
    name: str


PARAMETRIC: Final[tuple[type[Diagnostic], ...]] = (
    NoSuchSymbolicParameter,
    NoInteger,
    UnknownSize,
    UnsupportedDependency,
    NotCounters,
    SymbolicDomainSize,
    ConstantNameCollision,
    SizeDependentSpec,
)
