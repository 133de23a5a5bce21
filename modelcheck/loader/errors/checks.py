"""Diagnostics of the static checks: aliasing, symmetry, ghosts, effects and monotonic sorts."""

from __future__ import annotations

from dataclasses import field
from typing import ClassVar, Final, NamedTuple

from modelcheck.source.diagnostic import Diagnostic, NotCompilable, Rewritable
from modelcheck.source.span import NO_SPAN, Span

_ONE_OWNER_HELP = (
    "if both must see a change, keep the object in one place and its key in the other; "
    "otherwise store `copy.deepcopy(...)` of it in `{name}`"
)


class SharedObjectChanged(Rewritable):
    """An object is mutated while another live name aliases it."""

    code = "MC180"
    message_template = "mutating `{name}` also mutates `{other}`, its alias since line {line}"
    help_template = "on line {line}, keep the object's key or index, and reach it through `{other}`"

    name: str
    other: str
    line: int

    @property
    def advice(self) -> str:
        """The help, which quotes no generated name."""
        return super().advice or (
            f"on line {self.line}, keep the object's key or index, and reach it through its field"
        )


class HelperNotInlined(SharedObjectChanged):
    """The helper `name` mutates an argument, and its `return` prevents inlining."""

    message_template = "`{name}` mutates `{other}` and returns from a loop, but is called in a loop"
    help_template = "on line {line}, save any result and `break`; return after that loop"


class GuardHoldsObject(SharedObjectChanged):
    """A context manager keeps a reference to a mutable part of a field."""

    message_template = "a context manager holds an object of `{other}`, which is mutated"
    help_template = "replace each `with` by `try` and `finally`, and create no context manager"


class StaleAlias(Rewritable):
    """A name is read after its object was mutated through an alias."""

    code = "MC181"
    message_template = "`{name}` is read after its alias `{changed}` was mutated on line {line}"
    help_template = "keep a key or index in place of `{name}`, and read through `{changed}`"

    name: str
    changed: str
    line: int


class ChangedWhileIterated(Rewritable):
    """A loop's body mutates the collection that it iterates over."""

    code = "MC182"
    message_template = "`{name}` is mutated while the loop on line {line} iterates over it"
    help_template = "{instead}"

    name: str
    line: int
    instead: str = (
        "for a list, set `i = 0`, loop with `while i < len(items):`, and start the body with "
        "`x = items[i]` and `i += 1`"
    )


class SharedEntries(Rewritable):
    """Several entries of a container alias one mutable object."""

    code = "MC183"
    message_template = "several entries of `{name}` may refer to the same object{where}"
    help_template = _ONE_OWNER_HELP

    name: str
    where: str = ""
    line: int = 0


class SavedTwice(SharedEntries):
    """A process may save two references to an object, which `line` mutates."""

    message_template = "cannot show that `{name}` is unshared at a `yield`; line {line} mutates it"
    help_template = (
        "if no other name must see that change, make it on a `copy.deepcopy(...)`, "
        "or copy a returned list: `list((yield from ...))`"
    )


class SharedFields(Rewritable):
    """Two fields alias one object at the end of a step, and it is mutated elsewhere."""

    code = "MC184"
    message_template = (
        "`{name}` and `{other}` refer to the same object, which is mutated on line {line}"
    )
    help_template = _ONE_OWNER_HELP

    name: str
    other: str
    line: int
    is_saved: bool = False
    """Whether `name` is a local that a process saves."""

    @property
    def advice(self) -> str:
        saved = (
            f"across a `yield`, `{self.name}` may hold only one object, which stays in one place "
            "of a field: keep each object under a lasting key, and store only keys elsewhere"
        )
        return saved if self.is_saved else super().advice


class SymmetricElement(NotCompilable):
    """A method names a specific element of a symmetric sort."""

    code = "MC185"
    message_template = "`{element}` singles out an element of the symmetric sort `{sort}`"

    element: str
    sort: str

    @property
    def advice(self) -> str:
        """The help; symmetry reduction leaves out the elements that a named constant holds."""
        return "assign the whole value to a module-level constant, and pass that constant here"


class DefaultInsertion(NotCompilable):
    """A `defaultdict` is read where the compiler cannot place the insertion."""

    code = "MC231"
    message_template = "this read may insert into a `defaultdict`, and {problem}"

    problem: str


class Unordered(NamedTuple):
    """An iterable without a defined order.  Only the keys of a dict count for `is_sortable`."""

    span: Span = NO_SPAN
    is_sortable: bool = False
    loop: Span = NO_SPAN
    """The loop over it; `span` may be in a helper that the loop calls."""


FOLDED_ITEMS: Final = "the items"
"""The collection of the loop that `reduce` is lowered to."""
EVERY_ORDER_HELP: Final = (
    "where the order does matter, an action can try each one: put the elements or keys in a "
    "frozenset `todo`, and loop with `while todo:`, `x = oneof(todo)` and `todo -= {x}`"
)


class OrderDependence(Rewritable):
    """Code may observe an iteration order.  Each help says when it keeps the meaning."""

    without_order: ClassVar[str]
    """How to write the code so that it observes no order, and so keeps symmetry."""
    help_template = "{instead}"

    collection: Unordered = field(default=Unordered(), kw_only=True, compare=False, repr=False)

    @property
    def advice(self) -> str:
        """The help, which quotes no generated name."""
        return super(NotCompilable, self).help

    @property
    def general_advice(self) -> str:
        """The last resort for elements that cannot be sorted, which a note states only once."""
        return "" if self.collection.is_sortable else EVERY_ORDER_HELP

    def _template_fields(self) -> dict[str, object]:
        fields, hint = super()._template_fields(), self.without_order
        if self.collection.is_sortable:
            hint += "; or, if any fixed order will do, take the elements or keys from `sorted(...)`"
        return {**fields, "instead": fields.get("instead") or hint}


class UnorderedLoop(OrderDependence):
    """The iterations of a loop over `sort`, as the source calls it, may not commute."""

    where: str = field(default="", kw_only=True, repr=False)
    """The place of the loop, as in " (line 7)", if the diagnostic points outside it."""


class OrderDependentList(OrderDependence):
    """A list is built from an unordered collection."""

    code = "MC186"
    message_template = "the result may depend on the iteration order of {what}"
    without_order = (
        "if no order is meant, collect the items in a set, a Counter or a dict by element, not "
        "in a list; if any one item will do, take it with `oneof(...)`"
    )

    what: str
    instead: str = ""


class NoAccelerator(OrderDependentList):
    """A construct keeps `mc check` from following the Python tier's orders in compiled code."""

    message_template = "an iteration order may matter, and then {what} is not compiled"

    prevents_accelerator: bool = field(default=True, kw_only=True)


class UnknownOrder(NoAccelerator):
    """Compiled code cannot follow the Python tier's order of this collection."""

    message_template = "compiled code cannot keep the iteration order of {what}"


def hidden_search(span: Span) -> OrderDependentList:
    """Return the diagnostic for a search that the class cannot run to its end."""
    what = "a dict or set, in which one element may raise and another end the search"
    instead = "write the search as `any(... for x in collection)` or `all(...)`"
    return OrderDependentList(what, instead, span=span)


class SymmetricLoopWrite(UnorderedLoop):
    """Several iterations of an unordered loop write the same place."""

    code = "MC187"
    message_template = (
        "every iteration over `{sort}`{where} writes `{name}`, "
        "so the result may depend on the order"
    )
    without_order = (
        "if no order is meant, write only under the loop's variable, as in `inbox[x].append(m)`, "
        "or add to a set or a Counter"
    )

    name: str
    sort: str


class SymmetricLoopRead(UnorderedLoop):
    """An iteration of an unordered loop reads what another iteration wrote."""

    code = "MC188"
    message_template = (
        "`{name}` is read here, but other iterations over `{sort}`{where} may have changed it"
    )
    without_order = (
        "if no order is meant, select the elements in a set before the loop, and collect results "
        "in a set or a dict by element, or with `sum`, `max` or `any`"
    )

    name: str
    sort: str


class UnorderedFold(SymmetricLoopRead):
    """The function `name`, such as `reduce`, combines the items of an unordered collection."""

    message_template = "the result of `{name}` may depend on the iteration order of `{sort}`"
    without_order = (
        "if no order is meant, replace `reduce` by a set comprehension over all items, or by "
        "`sum`, `max` or `any`"
    )


class UnorderedLoopEarlyExit(UnorderedLoop):
    """An unordered loop is exited early."""

    code = "MC189"
    message_template = (
        "`{word}` exits the loop over `{sort}`, so the result may depend on the order"
    )
    without_order = (
        "for a test, write `any(...)` or `all(...)`; otherwise collect the matches in a set and, "
        "unless it is empty, write `the(matches)` for the only one, or `oneof(matches)` if any "
        "match will do"
    )

    word: str
    sort: str


class CollidingKeys(OrderDependence):
    """A dict comprehension over an unordered collection may produce a key twice."""

    code = "MC190"
    message_template = (
        "a key may occur twice, so the result may depend on the iteration order of {what}"
    )
    without_order = (
        "if no order is meant, loop over the set of the new keys, and compute the value of each"
    )

    what: str


class ChoiceInUnordered(Rewritable):
    """A comprehension over an unordered collection makes a nondeterministic choice."""

    code = "MC191"
    message_template = "cannot compile a choice for each element of {what}, which is unordered"
    help_template = "if the elements are of a sort, iterate over the sort and filter with `if`"

    what: str


class GhostRead(Diagnostic):
    """A ghost field influences non-ghost state or control flow."""

    code = "MC192"
    message_template = "ghost field `self.{name}` affects behaviour: {use}"
    help_template = "use an ordinary field here, or declare this field without `Ghost`"

    name: str
    use: str


class PossibleGhostRead(GhostRead):
    """A ghost field may decide whether an exception is caught."""

    severity = "warning"
    message_template = "ghost field `self.{name}` may affect behaviour: {use}"


class ZeroCountObserved(NotCompilable):
    """A bag's keys are observed after one of its counts may have dropped to zero."""

    code = "MC193"
    message_template = "`{name}` may have a key with count 0 since line {line}"

    name: str
    line: int


class KeptZeroCountObserved(ZeroCountObserved):
    """A zero count from an earlier step is observed, which only a library's `Counter` keeps."""

    libraries: str

    @property
    def help(self) -> str:
        """A rewrite that may change the meaning, and says so."""
        return (
            "if zero counts may be dropped after each step, as in a spec, "
            f"add `import modelcheck` to {self.libraries}"
        )


class FieldsUnset(Rewritable):
    """`@init` may leave a field unassigned."""

    code = "MC194"
    message_template = "`{init}` may end without assigning {fields}"
    help_template = "assign every field on every path"

    init: str
    fields: str


class FieldReadBeforeSet(Rewritable):
    """`@init` reads a field that may be unassigned."""

    code = "MC195"
    message_template = "`self.{name}` may be read before it is assigned"
    help_template = "assign it first, on every path"

    name: str


class ClaimChangesState(Rewritable):
    """A claim writes to the state."""

    code = "MC196"
    message_template = "claim `{claim}` modifies `self.{name}`"
    help_template = "use a local variable; only actions may modify the state"

    claim: str
    name: str


class ActionIntrinsicInClaim(Rewritable):
    """A claim uses `require` or `oneof`."""

    code = "MC198"
    message_template = "`{word}` cannot be used in the claim `{claim}`"
    help_template = "{instead}"

    word: str
    claim: str
    instead: str


class AssumptionReadsState(Rewritable):
    """An assumption reads a field."""

    code = "MC199"
    message_template = "assumption `{claim}` reads the field `self.{name}`"
    help_template = "use only sizes and constants, as in `len(P) > 3 * F`{alternative}"

    claim: str
    name: str = ""

    def _template_fields(self) -> dict[str, object]:
        # An invariant means something else, so it is no advice for a spec that can be checked.
        alternative = ", or make it an `@invariant`" if self.is_mistake else ""
        return {**super()._template_fields(), "alternative": alternative}


class AssumedDefaultReplaced(AssumptionReadsState):
    """An assumption has another result in an initial state than on the defaults of the fields."""

    message_template = "assumption `{claim}` reads a field before it has its initial value"


class ExternalInput(Diagnostic):
    """A method uses randomness, a clock or I/O."""

    code = "MC297"
    message_template = "`{name}` {cause}, so a step cannot be repeated"
    help_template = "{instead}"

    name: str
    cause: str
    instead: str


# --- Diagnostics for monotonic sorts.


class AbsoluteValue(Diagnostic):
    """An operation gives another result when all values of a monotonic sort are shifted."""

    code = "MC260"
    message_template = "the absolute value of a `{sort}` is exposed by {operation}"
    help_template = "{instead}"

    operation: str
    sort: str
    instead: str


class UndeclaredPeriod(Diagnostic):
    """A value of a monotonic sort is divided by something other than a declared period."""

    code = "MC261"
    message_template = "{divisor} is not a declared period of `{sort}`"
    help_template = "{instead}"

    divisor: str
    sort: str
    instead: str


class DecreasedValue(Diagnostic):
    """A step stores a value of a monotonic sort that may be below all stored ones."""

    code = "MC262"
    message_template = (
        "the `{sort}` stored in `{field}` is not an existing one plus a non-negative constant"
    )
    help_template = (
        "store an existing `{sort}`, or add a constant to one; subtract only where you compare it"
    )

    sort: str
    field: str


class InvalidMonotonicType(Diagnostic):
    """A monotonic sort has bounds or methods, or must be told from other integers."""

    code = "MC263"
    message_template = "the monotonic sort `{sort}` cannot {misuse}"
    help_template = "{instead}"

    sort: str
    misuse: str
    instead: str


class MonotonicNotCompiled(Diagnostic):
    """A spec with a monotonic sort is outside the compiled subset, so its rules are unchecked."""

    code = "MC264"
    message_template = "the monotonic sort `{sort}` requires `{spec}` to be compiled"
    help_template = (
        "rewrite {lines}, or replace the class with `{sort} = int` and bound its values "
        "with a `@constraint`"
    )

    sort: str
    spec: str
    lines: str
