"""The constructs that have no first-order encoding, each with a rewrite that has one."""

from __future__ import annotations

from enum import Enum

from modelcheck.ir import expr as ex
from modelcheck.ir.printer.expressions import show_expr
from modelcheck.ir.values import is_tuple
from modelcheck.proofs.one_size.values.algebra import EncodingError


class Unsupported(Enum):
    """A construct's description, and what to write instead."""

    NESTED_COLLECTION = (
        "a collection inside a key, a member of a set or a record parameter",
        (
            "store an identifier there, and the collection in a dict by that identifier: "
            "`sent: set[Message]` and `past: dict[Message, frozenset[Message]]`; "
            "or use a `frozenset` or `Map` without strings or bounded integers"
        ),
    )
    PARTIAL_ORDER = (
        "the order of lists, or of records that contain sets or differ in class",
        "compare the fields: `a.x < b.x or (a.x == b.x and a.y < b.y)`",
    )
    COMPUTED_KEYS = (
        "a dict comprehension whose keys may repeat",
        "iterate over the keys themselves: `{k: ... for k in Key if any(k == f(x) for x in xs)}`",
    )
    CONDITIONAL_ITERABLE = (
        "a conditional between two iterables",
        "move the condition outside: `any(... for x in a) if c else any(... for x in b)`",
    )
    BOOLEAN_AS_NUMBER = "a Boolean as a number", "write `1 if condition else 0`"
    UNPACKED_UNION = (
        "the unpacking of a union of records",
        "bind the record to one name, test it with `isinstance`, and read its fields",
    )
    NONLINEAR = (
        "non-linear arithmetic",
        "multiply and divide by positive numbers only; for `x // n < 2`, write `x < 2 * n`",
    )
    COUNT = (
        "the number of records, pairs or integers in a collection",
        (
            "count the elements of one sort that identify them, "
            "as in `len({p for p in Process if (p, v) in self.votes})`, or count in a field"
        ),
    )
    SUM = (
        "a sum of any number of integers",
        (
            "count with `sum(1 for p in Process if ...)`, "
            "or keep the total in a field that each action updates"
        ),
    )
    LOOP = (
        "a loop whose iterations depend on each other",
        (
            "write its result as a comprehension, `min` or `max`; "
            "only the loops of an action can be split into steps"
        ),
    )
    BIT_OPERATOR = (
        "a bit operator or power without a literal mask or exponent",
        (
            "write the number itself, as in `x | 2` or `x << 3`, and `x - (x & 2)` for `x & ~2`; "
            "or keep each flag in a `bool`"
        ),
    )
    SPLIT_STEP = (
        "a claim about steps, if a loop must be split into several",
        "record what it needs in a field and claim an invariant, or prove it at a fixed size",
    )
    SORTED = (
        "the elements of a set or sort as a sequence",
        (
            "use `min` or `max` for the first or last, `sum(1 for q in ... if q < p)` for the "
            "position of `p`, and otherwise the set itself"
        ),
    )
    FIRST_MATCH = (
        "the first element that matches, or that has the best `key`",
        (
            "write `min(p for p in ... if ...)`, or `the(...)` if only one matches; "
            "for a key, match `key(p) == max(key(q) for q in ...)`"
        ),
    )
    COMPUTED_LIST = (
        "the order of a list that is not built by appending, slicing or joining",
        (
            "quantify over the indexes of its source, as in "
            "`all(f(q[i]) == r[i] for i in range(len(q)))`, or append one item in each step; "
            "for `[0] * N`, use the dict `{i: 0 for i in range(N)}`"
        ),
    )
    LIST_COUNT = (
        "the number of times that an item occurs in a list",
        (
            "write `x in q` or `len(set(q)) == len(q)`, or keep the counts in a `Counter` field; "
            "for the values of a dict, write `sum(v == x for v in votes.values())`"
        ),
    )
    BAG_TOTAL = (
        "the total of a `Counter` that is computed from other collections",
        "change one count at a time, as in `bag[x] += 1`, or keep the total in a field",
    )
    SEQUENCE_UNION = (
        "a union of several kinds of sequence",
        "wrap each kind in a record of its own",
    )
    STRIDE = (
        "a range with a step",
        "filter a plain range: `(i for i in range(a, b) if (i - a) % 2 == 0)`",
    )
    SUBSETS = (
        "a loop over subsets",
        (
            "count the elements that qualify, as in `len({p for p in Process if ...}) >= k`, "
            "or take the subset as a parameter: `quorum: frozenset[Process]`"
        ),
    )
    ACTION_PREDICATE = (
        "`happened` or `possible`",
        "write out the action's guard for `possible`, and its effect with `old` for `happened`",
    )
    MIXED_UNION = (
        "a value that may be of several kinds",
        "test it with `isinstance` or `is None`, and write the expression in each branch",
    )
    SYMBOLIC_BOUNDS = (
        "symbolic bounds on something other than an integer or a dict of integers",
        "use plain `int`, and state the bounds as an invariant",
    )
    RESERVED_SORT = "a sort that has the name of z3's integers", "rename the sort `Int`"

    def error(self) -> EncodingError:
        """Return the error to raise; the callers add its location."""
        why, rewrite = self.value
        return EncodingError(why, rewrite=rewrite, kind=self)


class NestedCollectionError(EncodingError):
    """`NESTED_COLLECTION`, in the attribute `holder` of a record if that is not empty."""

    def __init__(self, holder: str) -> None:
        why, rewrite = Unsupported.NESTED_COLLECTION.value
        super().__init__(f"`{holder}`, {why}" if holder else why, rewrite=rewrite)


class DependentLoopError(EncodingError):
    """`LOOP`.  The compiler may have generated the loop."""

    def __init__(self) -> None:
        why, rewrite = Unsupported.LOOP.value
        super().__init__(why, rewrite=rewrite)


def attribute_name(record: str, attribute: str, outer: str) -> str:
    """Return the name of an attribute; the items of a tuple go by the `outer` one that holds it."""
    return outer if is_tuple(record) else f"{record}.{attribute}"


def unsupported_expression(expr: ex.Expr) -> EncodingError:
    """Return the error for a kind of expression that has no translation."""
    match expr:
        case ex.Sorted() | ex.Reversed():
            return Unsupported.SORTED.error()
        case ex.Range():
            return Unsupported.STRIDE.error()
        case ex.Subsets():
            return Unsupported.SUBSETS.error()
        case ex.Happened() | ex.Possible():
            return Unsupported.ACTION_PREDICATE.error()
        case _:
            return EncodingError(f"`{show_expr(expr)}`")
