"""Diagnostics of the type checker."""

from __future__ import annotations

from dataclasses import field
from typing import ClassVar, Final

from modelcheck.source.diagnostic import Diagnostic, LikelyMistake, NotCompilable, Rewritable


class UnsupportedType(Rewritable):
    """An annotation names an unsupported type."""

    code: ClassVar[str] = "MC203"
    message_template: ClassVar[str] = "cannot compile the type `{type}`"
    help_template: ClassVar[str] = "{instead}"

    type: str
    instead: str


HASHED_ROLES: Final = ("a member of a set", "a key", "an element of a Counter")
"""The places where CPython rejects a mutable value too."""


class NestedMutableType(NotCompilable):
    """A mutable type is used where an immutable one is required."""

    code: ClassVar[str] = "MC204"
    message_template: ClassVar[str] = "mutable type `{type}` cannot be {where}"
    help_template: ClassVar[str] = "write {instead}"

    type: str
    where: str
    instead: str


class OverlappingRecords(NotCompilable):
    """Two records of one union can be equal in CPython, which compares them as tuples."""

    code: ClassVar[str] = "MC205"
    message_template: ClassVar[str] = (
        "`{left}` and `{right}` can compare equal, because a `NamedTuple` ignores its class"
    )

    left: str
    right: str


class OverlappingUnion(NotCompilable):
    """Two types of a union share values."""

    code: ClassVar[str] = "MC206"
    message_template: ClassVar[str] = "`{left}` and `{right}` {where} have values in common"

    left: str
    right: str
    where: str = "in this union"


class InvalidBounds(Diagnostic):
    """Bounds are empty or are not integers."""

    code: ClassVar[str] = "MC207"
    message_template: ClassVar[str] = "{problem}"
    help_template: ClassVar[str] = (
        "write `Interval(ge=low, le=high)` with low <= high, or `MaxLen(n)` with n >= 0"
    )

    problem: str


class UnevaluableAnnotation(LikelyMistake):
    """An annotation cannot be evaluated."""

    code: ClassVar[str] = "MC208"
    message_template: ClassVar[str] = "cannot evaluate this annotation: {why}"
    help_template: ClassVar[str] = "{instead}"

    why: str
    instead: str = "define or import its names at the top of the file, outside `if TYPE_CHECKING:`"


class TypeMismatch(NotCompilable):
    """An expression does not have the expected type."""

    code: ClassVar[str] = "MC210"
    message_template: ClassVar[str] = "expected {expected}, found {found}"
    help_template: ClassVar[str] = "{instead}"

    expected: str
    found: str
    instead: str


class NotOrdered(NotCompilable):
    """Values of an unordered type are compared or sorted."""

    code: ClassVar[str] = "MC211"
    message_template: ClassVar[str] = "values of type {type} are not ordered"
    help_template: ClassVar[str] = "{instead}"

    type: str
    instead: str


class NonOverlappingComparison(LikelyMistake):
    """Values of unrelated types are compared."""

    code: ClassVar[str] = "MC212"
    message_template: ClassVar[str] = "{left} and {right} are never equal"
    help_template: ClassVar[str] = "{instead}"

    left: str
    right: str
    instead: str = "compare values of the same type"
    keeps_meaning: bool = field(default=False, kw_only=True, compare=False, repr=False)


class NotIterable(Rewritable):
    """Iteration or a membership test on a type that is not a collection."""

    code: ClassVar[str] = "MC213"
    message_template: ClassVar[str] = "cannot iterate over {type}"
    help_template: ClassVar[str] = "iterate over a collection, a sort or `range(...)`"

    type: str


class NotACondition(Rewritable):
    """A condition is not a `bool`."""

    code: ClassVar[str] = "MC214"
    message_template: ClassVar[str] = "cannot compile {type} as a condition"
    help_template: ClassVar[str] = "{instead}"

    type: str
    instead: str


class UnknownAttribute(NotCompilable):
    """A record has no such field."""

    code: ClassVar[str] = "MC215"
    message_template: ClassVar[str] = "`{type}` has no field `{name}`"
    help_template: ClassVar[str] = "{suggestion}"

    type: str
    name: str
    suggestion: str


class NotNarrowed(Rewritable):
    """A value of a union type is used without narrowing."""

    code: ClassVar[str] = "MC216"
    message_template: ClassVar[str] = "not every member of {type} has {what}"
    help_template: ClassVar[str] = (
        "narrow it first, with `is not None`, `isinstance(...)` or `match`"
    )

    type: str
    what: str


class NotIndexable(Rewritable):
    """A subscript on a type that cannot be indexed."""

    code: ClassVar[str] = "MC217"
    message_template: ClassVar[str] = "cannot index {type}"
    help_template: ClassVar[str] = "{instead}"

    type: str
    instead: str = "index lists by position, dicts by key, Counters by element"


class NeedsAnnotation(Rewritable):
    """The element type of an empty collection cannot be inferred."""

    code: ClassVar[str] = "MC218"
    message_template: ClassVar[str] = "cannot infer the element type of this {what}"
    help_template: ClassVar[str] = "annotate the variable, as in `{example}`"

    what: str
    example: str


class WrongArguments(LikelyMistake):
    """A record or helper is called with the wrong arguments."""

    code: ClassVar[str] = "MC219"
    message_template: ClassVar[str] = "{problem}"
    help_template: ClassVar[str] = "the signature is ({takes})"

    problem: str
    takes: str


class LocalChangesType(Rewritable):
    """A local is assigned values of different types."""

    code: ClassVar[str] = "MC220"
    message_template: ClassVar[str] = "`{name}` has type {before}, but is assigned {after}"
    help_template: ClassVar[str] = "use another name for the new value"

    name: str
    before: str
    after: str


class BoolAsInt(Rewritable):
    """A `bool` is used as an integer."""

    code: ClassVar[str] = "MC221"
    message_template: ClassVar[str] = "cannot compile this use of a `bool` as an integer"
    help_template: ClassVar[str] = "write `1 if ... else 0`"


class PossiblyUndefined(Rewritable):
    """A local is read before it is assigned on some path."""

    code: ClassVar[str] = "MC222"
    message_template: ClassVar[str] = "`{name}` may be unbound here"
    help_template: ClassVar[str] = "{instead}"

    name: str
    instead: str = "assign it first, on every path"


class UnsupportedParameter(Rewritable):
    """A parameter of an action or claim has a type whose values cannot be enumerated."""

    code: ClassVar[str] = "MC223"
    message_template: ClassVar[str] = "cannot enumerate parameter `{name}` of type `{type}`"
    help_template: ClassVar[str] = "{instead}"

    name: str
    type: str
    instead: str


class UnknownMember(LikelyMistake):
    """An enum has no such member."""

    code: ClassVar[str] = "MC224"
    message_template: ClassVar[str] = "`{enum}` has no member `{name}`"
    help_template: ClassVar[str] = "{suggestion}"

    enum: str
    name: str
    suggestion: str


class RecursiveType(NotCompilable):
    """A record contains itself."""

    code: ClassVar[str] = "MC225"
    message_template: ClassVar[str] = "cannot compile the recursive type `{type}`"

    type: str


class ElementByNumber(NotCompilable):
    """An element of a sort or enum is converted to or from an integer."""

    code: ClassVar[str] = "MC226"
    message_template: ClassVar[str] = "cannot compile access to {what} of `{sort}` by index"

    what: str
    sort: str


class UnsupportedOperandTypes(Rewritable):
    """An operator does not support its operand types."""

    code: ClassVar[str] = "MC227"
    message_template: ClassVar[str] = (
        "unsupported operand types for `{operator}`: {left} and {right}"
    )
    help_template: ClassVar[str] = "{instead}"

    operator: str
    left: str
    right: str
    instead: str


class VoidResultUsed(Rewritable):
    """The result of a call that returns nothing is used."""

    code: ClassVar[str] = "MC228"
    message_template: ClassVar[str] = "`{name}` does not return a value"
    help_template: ClassVar[str] = "{instead}"

    name: str
    instead: str


class TooManyBindings(Diagnostic):
    """The parameters of an action or claim have too many values."""

    code: ClassVar[str] = "MC229"
    message_template: ClassVar[str] = (
        "the parameters of `{name}` have {count} combinations of values"
    )
    help_template: ClassVar[str] = (
        "use smaller sorts or bounds, or start an action with `require(x in ...)`; "
        "the limit is {limit}"
    )

    name: str
    count: str
    limit: str


TYPE_DIAGNOSTICS: tuple[type[Diagnostic], ...] = (
    UnsupportedType,
    NestedMutableType,
    OverlappingRecords,
    OverlappingUnion,
    InvalidBounds,
    UnevaluableAnnotation,
    TypeMismatch,
    NotOrdered,
    NonOverlappingComparison,
    NotIterable,
    NotACondition,
    UnknownAttribute,
    NotNarrowed,
    NotIndexable,
    NeedsAnnotation,
    WrongArguments,
    LocalChangesType,
    BoolAsInt,
    PossiblyUndefined,
    UnsupportedParameter,
    UnknownMember,
    RecursiveType,
    ElementByNumber,
    UnsupportedOperandTypes,
    VoidResultUsed,
    TooManyBindings,
)
