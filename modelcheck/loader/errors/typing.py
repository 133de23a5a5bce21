"""Diagnostics of the type checker."""

from __future__ import annotations

from dataclasses import field
from types import FunctionType
from typing import Final

from modelcheck.lang.lazy_annotations import written_members
from modelcheck.source.diagnostic import Diagnostic, LikelyMistake, NotCompilable, Rewritable
from modelcheck.source.span import Span


class UnsupportedType(Rewritable):
    """An annotation names an unsupported type."""

    code = "MC203"
    message_template = "cannot compile the type `{type}`"
    help_template = "{instead}"

    type: str
    instead: str


UNKNOWN_TYPE: Final = "?"
"""How a diagnostic shows a type that is not inferred."""
HASHED_ROLES: Final = ("a member of a set", "a key", "an element of a Counter")
"""The places where CPython rejects a mutable value too."""
SAVED_BY_LOOP: Final = "saved by a `for` that yields"
TUPLE_LENGTHS_HELP: Final = "if tuples of several lengths are only indexed, write them as lists"
RECORDS_HELP: Final = (
    "first replace all dicts that serve as records: define a `@dataclass(frozen=True)` for each "
    "kind, with a typed field for each key; leave out `frozen` for a kind that changes; select "
    "a method with `match` and a field by its name, not with `getattr`"
)
"""The help for every limit that such a dict causes: a local rewrite tends to reveal the next."""
ONE_COLLECTION_HELP: Final = (
    "give every value that comes here the same type, also a default: for sets, `set()` and not `()`"
)


class UnsupportedRecordUse(UnsupportedType):
    """A dict that serves as a record is used in a way that its inferred keys do not allow."""

    message_template = "cannot compile this use of a {type}"

    instead: str = RECORDS_HELP


class UncatchableException(UnsupportedType):
    """Creating an exception that a handler catches may run code that the compiler cannot follow."""

    message_template = "cannot compile catching `{type}`{cause}"

    cause: str = ""


def uncatchable_exception(cls: type, span: Span) -> UncatchableException:
    """Return MC203 for a `raise` of `cls`, naming a method of a base class if there is one."""
    for base in cls.__mro__[1:]:
        for name, member in written_members(base).items():
            if isinstance(member, FunctionType):
                hint = (
                    "leave its base classes without methods, and give each class that is raised "
                    "its own `__init__`, which only stores its arguments"
                )
                cause = f", since its base class `{base.__name__}` defines `{name}`"
                return UncatchableException(cls.__name__, hint, cause, span=span)
    hint = (
        "give it no methods but an `__init__` that only stores its arguments, under names that "
        "no class attribute has"
    )
    return UncatchableException(cls.__name__, hint, span=span)


class NestedMutableType(NotCompilable):
    """A mutable type is used where an immutable one is required."""

    code = "MC204"
    message_template = "mutable type `{type}` cannot be {where}"
    help_template = "write {instead}"

    type: str
    where: str
    instead: str

    @property
    def advice(self) -> str:
        """The help; freezing an item of a tuple could change the meaning."""
        if self.where == SAVED_BY_LOOP:
            return "if the objects stay in place, loop over their keys or indexes and look each up"
        if self.where == "an item of a tuple":
            return "replace the tuple by a `@dataclass`, or by a list if its length varies"
        return super().advice


class OverlappingRecords(NotCompilable):
    """Two records of one union can be equal in CPython, which compares them as tuples."""

    code = "MC205"
    message_template = (
        "`{left}` and `{right}` can compare equal, because a `NamedTuple` ignores its class; "
        "a `@dataclass(frozen=True)` does not"
    )

    left: str
    right: str


class OverlappingUnion(NotCompilable):
    """Two types of a union share values."""

    code = "MC206"
    message_template = "`{left}` and `{right}` {where} have values in common"
    help_template = TUPLE_LENGTHS_HELP

    left: str
    right: str
    where: str = "in this union"


class InvalidBounds(Diagnostic):
    """Bounds are empty or are not integers."""

    code = "MC207"
    message_template = "{problem}"
    help_template = "write `Interval(ge=low, le=high)` with low <= high, or `MaxLen(n)` with n >= 0"

    problem: str


class UnevaluableAnnotation(LikelyMistake):
    """An annotation cannot be evaluated."""

    code = "MC208"
    message_template = "cannot evaluate this annotation: {why}"
    help_template = "{instead}"

    why: str
    instead: str = "define or import its names at the top of the file, outside `if TYPE_CHECKING:`"


class UncheckedBound(Diagnostic):
    """An annotation restricts its values in a way that no engine checks."""

    code = "MC232"
    severity = "warning"
    message_template = "{bound} is not checked: {why}"
    help_template = "{instead}"

    bound: str
    why: str
    instead: str = "state it in an `@invariant`, or for a parameter in a `require`"


class TypeMismatch(NotCompilable):
    """An expression does not have the expected type."""

    code = "MC210"
    message_template = "expected {expected}, found {found}"
    limit_template = "the compiler expects {expected} here, but infers {found}"
    help_template = "{instead}"

    expected: str
    found: str
    instead: str


class ImpossibleClassTest(TypeMismatch):
    """`isinstance` tests for a class that the inferred type excludes."""

    message_template = "cannot compile a test for {expected} where the value can only be {found}"
    limit_template = "cannot compile a test for {expected} where the compiler infers only {found}"

    instead: str = (
        "move the test and its branches into a helper whose parameter is annotated with the union "
        "of all these classes; each assignment or `yield` narrows a variable to its value's class"
    )
    keeps_meaning: bool = field(default=True, kw_only=True, compare=False, repr=False)


class MixedDict(TypeMismatch):
    """Dicts serve as records, in a way that leaves the type of each key unknown."""

    message_template = "cannot compile this use of a dict whose values have several types"
    limit_template = message_template
    help_template = RECORDS_HELP


class NotOrdered(NotCompilable):
    """Values of an unordered type are compared or sorted."""

    code = "MC211"
    message_template = "values of type {type} are not ordered"
    help_template = "{instead}"

    type: str
    instead: str


class NonOverlappingComparison(LikelyMistake):
    """Values of unrelated types are compared."""

    code = "MC212"
    message_template = "{left} and {right} are never equal"
    limit_template = "the compiler infers {left} and {right} here, and cannot compare them"
    help_template = "{instead}"

    left: str
    right: str
    instead: str = "compare values of the same type"
    is_equality: bool = field(default=False, kw_only=True, compare=False, repr=False)
    keeps_meaning: bool = field(default=False, kw_only=True, compare=False, repr=False)

    @property
    def advice(self) -> str:
        """The help; an identity test for `None` compiles for any type."""
        if self.is_equality and "None" in {self.left, self.right}:
            return "compare with `is None` or `is not None`"
        return super().advice


class ConstantComparison(Diagnostic):
    """A claim on the Python tier compares values of unrelated types."""

    code = "MC233"
    severity = "warning"
    message_template = "`{text}` is {truth} true for the {origin} types, {left} and {right}"
    help_template = "compare values of the same type, or declare a union if both can occur"

    text: str
    truth: str
    origin: str
    left: str
    right: str
    claims: tuple[str, ...] = ()
    """The claims that contain it, or call a helper that does."""


class NotIterable(Rewritable):
    """Iteration or a membership test on a type that is not a collection."""

    code = "MC213"
    message_template = "cannot iterate over {type}"
    help_template = "{instead}"

    type: str
    instead: str = "iterate over a collection, a sort or `range(...)`"


class NotACondition(Rewritable):
    """A condition is not a `bool`."""

    code = "MC214"
    message_template = "cannot compile {type} as a condition"
    help_template = "{instead}"

    type: str
    instead: str


class UnknownAttribute(NotCompilable):
    """A record has no such field."""

    code = "MC215"
    message_template = "`{type}` has no field `{name}`"
    help_template = "{suggestion}"

    type: str
    name: str
    suggestion: str


class UntypedOwner(UnknownAttribute):
    """A field is read from a value whose type is not inferred."""

    message_template = "cannot infer the type of the object whose `{name}` is used here"
    help_template = "annotate the field or variable that it comes from, as in `items: list[Type]`"


class NotNarrowed(Rewritable):
    """A value of a union type is used without narrowing."""

    code = "MC216"
    message_template = "the compiler infers {type} here, but needs one type with {what}"
    help_template = "{instead}"

    type: str
    what: str
    instead: str = "narrow it first, with `is not None`, `isinstance(...)` or `match`"
    is_mixed: bool = field(default=False, kw_only=True, compare=False, repr=False)
    """Whether the union is known to have several members besides `None`."""


class WiderThanExpected(NotNarrowed):
    """A value of a union type is used where only some of its members fit."""

    message_template = "the compiler infers {type} here, but needs {what}"


class MixedDictValue(NotNarrowed):
    """A value has a union type because dicts serve as records."""

    message_template = MixedDict.message_template
    help_template = MixedDict.help_template


class NotIndexable(Rewritable):
    """A subscript on a type that cannot be indexed."""

    code = "MC217"
    message_template = "cannot index {type}"
    limit_template = "the compiler infers {type} here, and cannot index it"
    help_template = "{instead}"

    type: str
    instead: str = "index lists by position, dicts by key, Counters by element"


class RecordNotIndexable(NotIndexable):
    """A subscript of a dict that serves as a record, such as one that adds a key."""

    limit_template = UnsupportedRecordUse.message_template

    instead: str = RECORDS_HELP


class NeedsAnnotation(Rewritable):
    """The element type of an empty collection cannot be inferred."""

    code = "MC218"
    message_template = "cannot infer the element type of this {what}"
    help_template = "give it a full type, as in `{example}`"

    what: str
    example: str
    is_derived: bool = field(default=False, kw_only=True, compare=False, repr=False)
    """Whether the value comes from another variable whose type is unknown."""


class NeedsRecordAnnotation(NeedsAnnotation):
    """The element type of a collection is unknown, in a file where dicts serve as records."""

    help_template = NeedsAnnotation.help_template + (
        "; if it holds dicts with different keys, replace them by a `@dataclass(frozen=True)` for "
        "each kind, and use the union of those"
    )


class WrongArguments(LikelyMistake):
    """A record or helper is called with the wrong arguments."""

    code = "MC219"
    message_template = "{problem}"
    help_template = "the signature is ({takes})"

    problem: str
    takes: str


class LocalChangesType(Rewritable):
    """A local is assigned values of different types."""

    code = "MC220"
    message_template = "`{name}` has type {before}, but is assigned {after}"
    help_template = "{instead}"

    name: str
    before: str
    after: str
    instead: str = "use another name for the new value"


class BoolAsInt(Rewritable):
    """A `bool` is used as an integer."""

    code = "MC221"
    message_template = "cannot compile this use of a `bool` as an integer"
    help_template = "write `1 if ... else 0`"


class PossiblyUndefined(Rewritable):
    """A local is read before it is assigned on some path."""

    code = "MC222"
    message_template = "`{name}` may be unbound here"
    help_template = "{instead}"

    name: str
    instead: str = "assign it first, on every path"


class UnsupportedParameter(Rewritable):
    """A parameter of an action or claim has a type whose values cannot be enumerated."""

    code = "MC223"
    message_template = "cannot enumerate parameter `{name}` of type `{type}`"
    help_template = "{instead}"

    name: str
    type: str
    instead: str


class UnknownMember(LikelyMistake):
    """An enum has no such member."""

    code = "MC224"
    message_template = "`{enum}` has no member `{name}`"
    help_template = "{suggestion}"

    enum: str
    name: str
    suggestion: str


class RecursiveType(NotCompilable):
    """A record contains itself."""

    code = "MC225"
    message_template = "cannot compile the recursive type `{type}`"

    type: str


class RecursiveRecord(RecursiveType):
    """The annotation of a record's field leads back to the record."""

    @property
    def advice(self) -> str:
        """The help; a tuple has a copy of each record, so it cannot share a mutable one."""
        return (
            f"store a key that identifies the `{self.type}`, and look that up in a dict; or, if it "
            "never changes, store each chain as a tuple of records that lack this field"
        )


class UnsettledField(RecursiveType):
    """The inferred type of a field grows in every round of inference."""

    message_template = "the compiler infers an ever deeper type for a field of `{type}`"

    @property
    def advice(self) -> str:
        """The help; tuples of one length share a type, which can thus come to contain itself."""
        return "if it holds tuples of several kinds, define a `@dataclass(frozen=True)` for each"


class UnboundedType(RecursiveType):
    """The inferred type of a variable or field contains itself in several places."""

    message_template = "the compiler infers an ever deeper type for `{type}`"


class ElementByNumber(NotCompilable):
    """An element of a sort or enum is converted to or from an integer."""

    code = "MC226"
    message_template = "cannot compile access to {what} of `{sort}` by index"

    what: str
    sort: str


class UnsupportedOperandTypes(Rewritable):
    """An operator does not support its operand types."""

    code = "MC227"
    message_template = "unsupported operand types for `{operator}`: {left} and {right}"
    help_template = "{instead}"

    operator: str
    left: str
    right: str
    instead: str


class RecordMerge(UnsupportedOperandTypes):
    """A dict that serves as a record is merged with another dict."""

    message_template = "cannot compile the merge of a {left} and a {right}"
    help_template = RECORDS_HELP


class VoidResultUsed(Rewritable):
    """The result of a call that returns nothing is used."""

    code = "MC228"
    message_template = "`{name}` does not return a value"
    help_template = "{instead}"

    name: str
    instead: str


class TooManyBindings(Diagnostic):
    """The parameters of an action or claim have too many values."""

    code = "MC229"
    message_template = "the parameters of `{name}` have {count} combinations of values"
    help_template = (
        "use smaller sorts or bounds, or start an action with `require(x in ...)`; "
        "the limit is {limit}"
    )

    name: str
    count: str
    limit: str


def may_follow_from_skipped_code(limit: Diagnostic) -> bool:
    """Return whether it is about the type that remains if a store or `return` is not compiled."""
    if isinstance(limit, NonOverlappingComparison):
        return "None" in {limit.left, limit.right} and not limit.rejects
    if isinstance(limit, NotIndexable | NotIterable) and limit.type == "None":
        return not limit.rejects
    return getattr(limit, "type", "") == UNKNOWN_TYPE and not limit.rejects
