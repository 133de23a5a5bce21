"""Diagnostics of the static checks: aliasing, symmetry, ghosts, bags and purity."""

from __future__ import annotations

from typing import ClassVar

from modelcheck.source.diagnostic import Diagnostic, NotCompilable


class SharedObjectChanged(NotCompilable):
    """An object is mutated while another live name aliases it."""

    code: ClassVar[str] = "MC180"
    message_template: ClassVar[str] = (
        "`{name}` is changed here, and `{other}` with it: since line {line} they share an object"
    )
    help_template: ClassVar[str] = "change `{other}` itself, or take a copy in line {line}: {copy}"

    name: str
    other: str
    line: int
    copy: str


class StaleAlias(NotCompilable):
    """A name is read after its object was mutated through an alias."""

    code: ClassVar[str] = "MC181"
    message_template: ClassVar[str] = (
        "`{name}` changed when `{changed}` did in line {line}: they share an object"
    )
    help_template: ClassVar[str] = (
        "read it before the change, or take a copy in line {since}: {copy}"
    )

    name: str
    changed: str
    line: int
    since: int
    copy: str


class ChangedWhileIterated(NotCompilable):
    """A loop's body mutates the collection that it iterates over."""

    code: ClassVar[str] = "MC182"
    message_template: ClassVar[str] = (
        "`{name}` is changed while the loop of line {line} runs over it"
    )
    help_template: ClassVar[str] = (
        "loop over `{name}.copy()`, leave the loop right after the change, or change it after"
    )

    name: str
    line: int


class SharedEntries(NotCompilable):
    """Several entries of a container alias one mutable object."""

    code: ClassVar[str] = "MC183"
    message_template: ClassVar[str] = (
        "several entries of `{name}` may be one object: a change of one changes them all"
    )
    help_template: ClassVar[str] = "make an object for each entry, as `set()` or `.copy()` there do"

    name: str


class SharedFields(NotCompilable):
    """Two fields alias one object at the end of a step, and it is mutated elsewhere."""

    code: ClassVar[str] = "MC184"
    message_template: ClassVar[str] = (
        "`{name}` and `{other}` share an object from here on, and it is changed in line {line}"
    )
    help_template: ClassVar[str] = "take a copy: {copy}"

    name: str
    other: str
    line: int
    copy: str


class SymmetricElement(NotCompilable):
    """A method names a specific element of a symmetric sort."""

    code: ClassVar[str] = "MC185"
    message_template: ClassVar[str] = (
        "`{element}` is named here, but the elements of `{sort}` are interchangeable"
    )
    help_template: ClassVar[str] = (
        "take it from a parameter, or from a constant `X: Final = one({sort})`, and no default; "
        "or declare `class {sort}(Ordered, ...)`"
    )

    element: str
    sort: str


class DefaultInsertion(NotCompilable):
    """A `defaultdict` is read where the compiler cannot place the insertion."""

    code: ClassVar[str] = "MC231"
    message_template: ClassVar[str] = "this read may insert into a `defaultdict`, and {problem}"
    help_template: ClassVar[str] = "write `.get(key, default)`, which does not insert"

    problem: str


class OrderDependentList(NotCompilable):
    """A list is built from an unordered collection."""

    code: ClassVar[str] = "MC186"
    message_template: ClassVar[str] = (
        "the order of this list would come from {what}, which has none"
    )
    help_template: ClassVar[str] = "{instead}"

    what: str
    instead: str


class SymmetricLoopWrite(NotCompilable):
    """Several iterations of an unordered loop write the same place."""

    code: ClassVar[str] = "MC187"
    message_template: ClassVar[str] = (
        "each round of the loop over `{sort}` writes `{name}`, and which is the last must not show"
    )
    help_template: ClassVar[str] = (
        "write under `[{variable}]`, add to a set or a bag, or compute the value in one expression "
        "before the loop"
    )

    name: str
    sort: str
    variable: str


class SymmetricLoopRead(NotCompilable):
    """An iteration of an unordered loop reads what another iteration wrote."""

    code: ClassVar[str] = "MC188"
    message_template: ClassVar[str] = (
        "`{name}` is read here, and other rounds of the loop over `{sort}` may have changed it"
    )
    help_template: ClassVar[str] = "{instead}"

    name: str
    sort: str
    instead: str


class UnorderedLoopEarlyExit(NotCompilable):
    """An unordered loop is exited early."""

    code: ClassVar[str] = "MC189"
    message_template: ClassVar[str] = (
        "`{word}` leaves the loop over `{sort}`: which rounds came before has no meaning"
    )
    help_template: ClassVar[str] = (
        "write the condition with `all`, `any`, `the` or `oneof` over `{sort}`"
    )

    word: str
    sort: str


class CollidingKeys(NotCompilable):
    """A dict comprehension over an unordered collection may produce a key twice."""

    code: ClassVar[str] = "MC190"
    message_template: ClassVar[str] = (
        "two rounds may make one key, and which comes last depends on the order of {what}"
    )
    help_template: ClassVar[str] = (
        "use the variable as the key, or a record of all variables; or run over `sorted(...)`"
    )

    what: str


class ChoiceInUnordered(NotCompilable):
    """A comprehension over an unordered collection makes a nondeterministic choice."""

    code: ClassVar[str] = "MC191"
    message_template: ClassVar[str] = (
        "a choice per element of {what}: the order of the choices would be arbitrary"
    )
    help_template: ClassVar[str] = (
        "write `oneof(subsets(...))`, or run over `sorted(...)`, or over the sort with a condition"
    )

    what: str


class GhostRead(Diagnostic):
    """A ghost field influences non-ghost state or control flow."""

    code: ClassVar[str] = "MC192"
    message_template: ClassVar[str] = (
        "`self.{name}` is a ghost, which only claims may read, and {use}"
    )
    help_template: ClassVar[str] = (
        "take what the protocol itself knows, or declare the field without `Ghost`"
    )

    name: str
    use: str


class ZeroCountObserved(NotCompilable):
    """A bag's keys are observed after one of its counts may have dropped to zero."""

    code: ClassVar[str] = "MC193"
    message_template: ClassVar[str] = (
        "since line {line} `{name}` may have an element 0 times, and CPython still has it as a key"
    )
    help_template: ClassVar[str] = "write `{name}[x] > 0`, or ask before the count is lowered"

    name: str
    line: int


class FieldsUnset(NotCompilable):
    """`@init` may leave a field unassigned."""

    code: ClassVar[str] = "MC194"
    message_template: ClassVar[str] = "`{init}` may end before it has set {fields}"
    help_template: ClassVar[str] = "set every field on every path"

    init: str
    fields: str


class FieldReadBeforeSet(NotCompilable):
    """`@init` reads a field that may be unassigned."""

    code: ClassVar[str] = "MC195"
    message_template: ClassVar[str] = "`self.{name}` may have no value here"
    help_template: ClassVar[str] = "set it before, on every path"

    name: str


class ClaimChangesState(Diagnostic):
    """A claim writes to the state."""

    code: ClassVar[str] = "MC196"
    message_template: ClassVar[str] = "`{claim}` is a claim, and changes `self.{name}`"
    help_template: ClassVar[str] = (
        "use a local of its own: `x = ...`; only actions change the state"
    )

    claim: str
    name: str


class ActionIntrinsicInClaim(Diagnostic):
    """A claim uses `require`, `oneof` or `fail`."""

    code: ClassVar[str] = "MC198"
    message_template: ClassVar[str] = "`{word}` belongs to steps, and `{claim}` is a claim"
    help_template: ClassVar[str] = "{instead}"

    word: str
    claim: str
    instead: str


class AssumptionReadsState(Diagnostic):
    """An assumption reads a field."""

    code: ClassVar[str] = "MC199"
    message_template: ClassVar[str] = "`{claim}` is about the parameters, and reads `self.{name}`"
    help_template: ClassVar[str] = (
        "use sizes and constants, as `len(P) > 3 * F`, or make it an @invariant"
    )

    claim: str
    name: str


STATIC_CHECK_DIAGNOSTICS: tuple[type[Diagnostic], ...] = (
    SharedObjectChanged,
    StaleAlias,
    ChangedWhileIterated,
    SharedEntries,
    SharedFields,
    SymmetricElement,
    OrderDependentList,
    DefaultInsertion,
    SymmetricLoopWrite,
    SymmetricLoopRead,
    UnorderedLoopEarlyExit,
    CollidingKeys,
    ChoiceInUnordered,
    GhostRead,
    ZeroCountObserved,
    FieldsUnset,
    FieldReadBeforeSet,
    ClaimChangesState,
    ActionIntrinsicInClaim,
    AssumptionReadsState,
)
