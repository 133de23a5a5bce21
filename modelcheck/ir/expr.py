"""IR expressions: frozen nodes with a type and a source span, which equality ignores.

Expressions have no side effects.  Their value depends on the state, the locals and, for `OneOf`, a
nondeterministic choice.  Operands are evaluated from left to right.
"""

from __future__ import annotations

from dataclasses import field
from enum import Enum
from typing import TYPE_CHECKING, TypeAlias

from modelcheck.ir import types as ty
from modelcheck.ir.types import Type
from modelcheck.source.frozen import Memoisable, frozen
from modelcheck.source.span import NO_SPAN, Span

if TYPE_CHECKING:
    from modelcheck.ir.stmt import Function
    from modelcheck.ir.values import Value


class Relation(Enum):
    """Comparison operators.

    Integers and ordered sorts have their natural order, records and lists are ordered
    lexicographically, and sets by inclusion.
    """

    EQ = "=="
    NE = "!="
    LT = "<"
    LE = "<="
    GT = ">"
    GE = ">="

    @property
    def negation(self) -> Relation:
        """The relation that holds where this one does not, if the operands are totally ordered."""
        opposites = {"==": "!=", "!=": "==", "<": ">=", "<=": ">", ">": "<=", ">=": "<"}
        return Relation(opposites[self.value])

    @property
    def converse(self) -> Relation:
        """The relation with its operands swapped."""
        return Relation(self.value.translate(str.maketrans("<>", "><")))


class ArithOp(Enum):
    """Arithmetic on integers, as Python defines it."""

    ADD = "+"
    SUB = "-"
    MUL = "*"
    FLOORDIV = "//"
    MOD = "%"


class SetOp(Enum):
    """Operations on two sets."""

    UNION = "|"
    INTERSECTION = "&"
    DIFFERENCE = "-"
    SYMMETRIC = "^"


class BagOp(Enum):
    """Binary operations on bags, with the semantics of `Counter`.

    All except `update` drop non-positive counts; `update` keeps negative ones.
    """

    SUM = "+"
    UPDATE = "update"
    DIFFERENCE = "-"
    MAXIMUM = "|"
    MINIMUM = "&"


class Quantifier(Enum):
    """`all` and `any`, both short-circuiting."""

    ALL = "all"
    ANY = "any"


class Extremum(Enum):
    """`min` and `max`."""

    MIN = "min"
    MAX = "max"


@frozen(slots=True)
class Located(Memoisable):
    """A node with a source span, which equality and the digest ignore."""

    span: Span = field(default=NO_SPAN, kw_only=True, compare=False, repr=False)


@frozen(slots=True)
class MaybeImplicit(Located):
    """A copy of a collection, which lowering also adds where the source has none."""

    is_implicit: bool = field(default=False, kw_only=True, compare=False, repr=False)
    """Whether CPython may make no copy here, and read the operands lazily, as `enumerate` does.

    Lowering must set it wherever that is so, or `checks/lazy_generators.py` misses those reads.
    Like a span, it is no part of the node's value, nor of the digest.
    """


# --- Variables, records, Boolean logic, comparison and arithmetic.


@frozen(slots=True)
class Literal(Located):
    """A literal value."""

    value: Value
    type: Type


@frozen(slots=True)
class Constant(Located):
    """A reference to a module constant, with its value in this model.

    If the constant was passed to a component's constructor, `name` is its name in the file
    `given_in`.
    """

    name: str
    value: Value
    type: Type
    given_in: str | None = field(default=None, kw_only=True, compare=False, repr=False)

    @property
    def path(self) -> str:
        """The file in which `name` is defined."""
        return self.given_in or self.span.path


@frozen(slots=True)
class FieldRead(Located):
    """A read of the state field `name`; with `old`, from the pre-state."""

    name: str
    old: bool
    type: Type


@frozen(slots=True)
class Local(Located):
    """A parameter, local variable or comprehension variable."""

    name: str
    type: Type


@frozen(slots=True)
class Domain(Located):
    """All values of a sort or enum: `Process` in `for p in Process`."""

    of: ty.SortType | ty.EnumType
    type: ty.IterableType


@frozen(slots=True)
class MakeRecord(Located):
    """A record constructor call, with values in field order."""

    values: tuple[Expr, ...]
    type: ty.RecordType


@frozen(slots=True)
class Attribute(Located):
    """A field of a record."""

    operand: Expr
    name: str
    type: Type


@frozen(slots=True)
class Not(Located):
    """`not operand`."""

    operand: Expr
    type: ty.BoolType = ty.BOOL


@frozen(slots=True)
class And(Located):
    """Short-circuiting conjunction of at least two operands."""

    operands: tuple[Expr, ...]
    type: ty.BoolType = ty.BOOL


@frozen(slots=True)
class Or(Located):
    """Short-circuiting disjunction of at least two operands."""

    operands: tuple[Expr, ...]
    type: ty.BoolType = ty.BOOL


@frozen(slots=True)
class Conditional(Located):
    """`then if test else otherwise`; only the branch taken is evaluated."""

    test: Expr
    then: Expr
    otherwise: Expr
    type: Type


@frozen(slots=True)
class Compare(Located):
    """`left op right`.  The front end expands chains such as `a < b < c`."""

    op: Relation
    left: Expr
    right: Expr
    type: ty.BoolType = ty.BOOL


@frozen(slots=True)
class Membership(Located):
    """`element in container`, for a set, map (its keys), list, bag or iterable."""

    element: Expr
    container: Expr
    type: ty.BoolType = ty.BOOL


@frozen(slots=True)
class IsInstance(Located):
    """`isinstance(operand, options)`."""

    operand: Expr
    options: tuple[Type, ...]
    type: ty.BoolType = ty.BOOL


@frozen(slots=True)
class Narrow(Located):
    """A cast to a narrower `type` that the context guarantees; the value is unchanged."""

    operand: Expr
    type: Type


@frozen(slots=True)
class CoverageProbe(Located):
    """Evaluates `operand` and records a hit of probe `number`.  Only passes create this node."""

    operand: Expr
    number: int
    type: ty.BoolType = ty.BOOL


@frozen(slots=True)
class Arith(Located):
    """`left op right` on integers; division by zero is an evaluation error."""

    op: ArithOp
    left: Expr
    right: Expr
    type: ty.IntType = ty.INT


@frozen(slots=True)
class Negate(Located):
    """`-operand`."""

    operand: Expr
    type: ty.IntType = ty.INT


@frozen(slots=True)
class MakeTuple(Located):
    """A tuple, as produced by the step of a `Fold`."""

    items: tuple[Expr, ...]
    type: ty.TupleType


@frozen(slots=True)
class TupleItem(Located):
    """The item `index` of a tuple."""

    operand: Expr
    index: int
    type: Type


# --- Operations on sets, bags, lists and maps.


@frozen(slots=True)
class SetBinary(Located):
    """`left op right` on sets."""

    op: SetOp
    left: Expr
    right: Expr
    type: ty.SetType


@frozen(slots=True)
class BagBinary(Located):
    """`left op right` on bags."""

    op: BagOp
    left: Expr
    right: Expr
    type: ty.BagType


@frozen(slots=True)
class Merge(Located):
    """`left | right` on maps; for duplicate keys `right` wins."""

    left: Expr
    right: Expr
    type: ty.MapType


@frozen(slots=True)
class Concat(Located):
    """`left + right` on lists."""

    left: Expr
    right: Expr
    type: ty.ListType


@frozen(slots=True)
class Size(Located):
    """`len(operand)` of a set, map, list or iterable."""

    operand: Expr
    type: ty.IntType = ty.INT


@frozen(slots=True)
class Total(Located):
    """`operand.total()` of a bag."""

    operand: Expr
    type: ty.IntType = ty.INT


@frozen(slots=True)
class Lookup(Located):
    """`operand[key]` of a map; a missing key is an evaluation error."""

    operand: Expr
    key: Expr
    type: Type
    is_presumed: bool = ty.added_field(False)
    """Whether a missing key means that the spec must be compiled again, on weaker presumptions."""

    @property
    def is_tabulated(self) -> bool:
        """Whether this may be a table for the presumed values of `key`, so CPython has no error."""
        table = self.operand
        is_table = (
            isinstance(table, Literal) and isinstance(table.type, ty.MapType) and table.type.frozen
        )
        return is_table and type(self.key.type) is not ty.EnumType

    @property
    def is_limit(self) -> bool:
        """Whether a key may be missing by design, as `False` is from the table of a range check."""
        return self.is_presumed or (self.is_tabulated and self.key.type == ty.BOOL)


@frozen(slots=True)
class GetOr(Located):
    """`operand.get(key, default)`."""

    operand: Expr
    key: Expr
    default: Expr
    type: Type


@frozen(slots=True)
class Index(Located):
    """`operand[index]` of a list, as in Python; an index out of range is an evaluation error."""

    operand: Expr
    index: Expr
    type: Type


@frozen(slots=True)
class Slice(MaybeImplicit):
    """`operand[start:stop]` of a list, with the bounds clamped as in Python."""

    operand: Expr
    start: Expr | None
    stop: Expr | None
    type: ty.ListType


@frozen(slots=True)
class CountOf(Located):
    """The multiplicity of `element` in a bag or list: `bag[element]`, `items.count(element)`."""

    operand: Expr
    element: Expr
    type: ty.IntType = ty.INT


@frozen(slots=True)
class IndexOf(Located):
    """`operand.index(element)`; a missing element is an evaluation error."""

    operand: Expr
    element: Expr
    type: ty.IntType = ty.INT


@frozen(slots=True)
class SetLiteral(Located):
    """`{a, b}`, or `set()`."""

    elements: tuple[Expr, ...]
    type: ty.SetType


@frozen(slots=True)
class ListLiteral(Located):
    """`[a, b]`."""

    elements: tuple[Expr, ...]
    type: ty.ListType


@frozen(slots=True)
class MapLiteral(Located):
    """`{k: v}`; for duplicate keys the last value wins."""

    items: tuple[tuple[Expr, Expr], ...]
    type: ty.MapType


@frozen(slots=True)
class Keys(Located):
    """`operand.keys()`, or direct iteration over a map."""

    operand: Expr
    type: ty.IterableType


@frozen(slots=True)
class MapValues(Located):
    """`operand.values()`."""

    operand: Expr
    type: ty.IterableType


@frozen(slots=True)
class Items(Located):
    """`operand.items()`."""

    operand: Expr
    type: ty.IterableType


@frozen(slots=True)
class Range(Located):
    """`range(start, stop, step)`; a step of 0 is an evaluation error."""

    start: Expr
    stop: Expr
    step: Expr
    type: ty.IterableType


@frozen(slots=True)
class Sorted(Located):
    """`sorted(operand, reverse=descending)`; in canonical order if the items have no other."""

    operand: Expr
    descending: bool
    type: ty.ListType


@frozen(slots=True)
class Reversed(MaybeImplicit):
    """`reversed(operand)` of a list."""

    operand: Expr
    type: ty.IterableType


@frozen(slots=True)
class Convert(MaybeImplicit):
    """`set(x)`, `frozenset(x)`, `list(x)`, `dict(x)`, `Map(x)`, `Counter(x)`, `x.copy()`."""

    operand: Expr
    type: ty.SetType | ty.ListType | ty.MapType | ty.BagType
    exhausts_operand: bool = field(default=False, kw_only=True, compare=False, repr=False)
    """Whether CPython reads all items even if the copy `is_implicit`, as it does for `[*items]`."""


@frozen(slots=True)
class Store(Located):
    """Functional update: a copy of the map, list or bag `operand` with `value` at `key`."""

    operand: Expr
    key: Expr
    value: Expr
    type: ty.MapType | ty.ListType | ty.BagType


@frozen(slots=True)
class Removed(Located):
    """A copy of `operand` without a member, key or index; a missing one is an evaluation error."""

    operand: Expr
    key: Expr
    type: ty.SetType | ty.MapType | ty.ListType


# --- Comprehensions, quantifiers, folds, calls and nondeterministic choice.


@frozen(slots=True)
class Generator(Located):
    """`for targets in iterable if conditions`; with `unpack`, each element is destructured."""

    targets: tuple[str, ...]
    unpack: bool
    iterable: Expr
    conditions: tuple[Expr, ...]


@frozen(slots=True)
class SetComprehension(Located):
    """A set comprehension."""

    element: Expr
    generators: tuple[Generator, ...]
    type: ty.SetType


class OperandUse(Enum):
    """When a builtin iterator reads the items of its operands."""

    AT_ONCE = "before it yields, as `product` does"
    BY_INDEX = "as it goes, as `zip` does; the only clause is a range up to their `len`"


@frozen(slots=True)
class ListComprehension(Located):
    """A list comprehension, or a generator expression that another expression consumes."""

    element: Expr
    generators: tuple[Generator, ...]
    type: ty.ListType | ty.IterableType
    first_only: bool = ty.added_field(False)
    """Whether only the first item is read, as by `next`, so that later ones do not raise.

    Native code evaluates them anyway, and leaves a step that raises or is disabled there to the
    Python engine.
    """
    operands: OperandUse | None = field(default=None, kw_only=True, compare=False, repr=False)
    """Set if it stands for a call like `zip(xs, ys)`, whose operands CPython evaluates once."""


@frozen(slots=True)
class MapComprehension(MaybeImplicit):
    """A dict comprehension; for duplicate keys the last value wins."""

    key: Expr
    value: Expr
    generators: tuple[Generator, ...]
    type: ty.MapType


@frozen(slots=True)
class Quantified(Located):
    """`all(body for ...)` or `any(body for ...)`, with short-circuit evaluation."""

    quantifier: Quantifier
    body: Expr
    generators: tuple[Generator, ...]
    type: ty.BoolType = ty.BOOL


@frozen(slots=True)
class Sum(Located):
    """`sum(operand)` of integers."""

    operand: Expr
    type: ty.IntType = ty.INT


@frozen(slots=True)
class MinMax(Located):
    """`min(operand)` or `max(operand)`; if it is empty, `default` or an evaluation error."""

    extremum: Extremum
    operand: Expr
    default: Expr | None
    type: Type


@frozen(slots=True)
class UniqueElement(Located):
    """The only element of `operand`; if it is empty, `default` or an evaluation error."""

    operand: Expr
    default: Expr | None
    type: Type


@frozen(slots=True)
class Call(Located):
    """A call of a helper function; with `old`, it is evaluated in the pre-state."""

    function: Function
    arguments: tuple[Expr, ...]
    old: bool
    type: Type


@frozen(slots=True)
class OneOf(Located):
    """Nondeterministic choice, in canonical order; empty `options` disable the step."""

    options: Expr
    type: Type


@frozen(slots=True)
class Subsets(Located):
    """The subsets of `operand` with `minimum` to `maximum` members (`None`: no upper bound)."""

    operand: Expr
    minimum: Expr
    maximum: Expr | None
    type: ty.ListType


@frozen(slots=True)
class Let(Located):
    """`let name = value in body`."""

    name: str
    value: Expr
    body: Expr
    type: Type


@frozen(slots=True)
class Fold(Located):
    """A loop as an expression: the tuple of the final values of the accumulators `names`.

    The accumulators start as `initial`.  Each iteration binds an element of `iterable` to `targets`
    (destructured if `unpack`) and assigns them the items of `step`.  The loop exits before an
    iteration in which `until` holds.  Only passes create this node.
    """

    names: tuple[str, ...]
    initial: tuple[Expr, ...]
    targets: tuple[str, ...]
    iterable: Expr
    step: Expr
    until: Expr | None
    type: ty.TupleType
    unpack: bool = field(default=False, kw_only=True)


# --- The action predicates `happened` and `possible` (ENABLED in TLA+).


@frozen(slots=True)
class Happened(Located):
    """True if `action` leads from the previous state to the current one.

    `arguments` are a prefix of the action's arguments.  If `action` is `None`, any step matches.
    With `or_spins`, it may also lead from the previous state, or the only one, to itself.  Only the
    fairness predicates of the native engine have that form.
    """

    action: str | None
    arguments: tuple[Expr, ...]
    type: ty.BoolType = ty.BOOL
    or_spins: bool = ty.added_field(False)


@frozen(slots=True)
class Possible(Located):
    """True if `action` is enabled and would change the state.

    `arguments` are a prefix of the action's arguments.  With `old`, it is evaluated in the
    pre-state; passes set this when they inline a helper that was called on the pre-state.
    """

    action: str
    arguments: tuple[Expr, ...]
    old: bool = False
    type: ty.BoolType = ty.BOOL


Expr: TypeAlias = (
    Literal
    | Constant
    | FieldRead
    | Local
    | Domain
    | MakeRecord
    | Attribute
    | Not
    | And
    | Or
    | Conditional
    | Compare
    | Membership
    | IsInstance
    | Narrow
    | CoverageProbe
    | Arith
    | Negate
    | SetBinary
    | BagBinary
    | Merge
    | Concat
    | Size
    | Total
    | Lookup
    | GetOr
    | Index
    | Slice
    | CountOf
    | IndexOf
    | SetLiteral
    | ListLiteral
    | MapLiteral
    | SetComprehension
    | ListComprehension
    | MapComprehension
    | Quantified
    | Sum
    | MinMax
    | UniqueElement
    | Keys
    | MapValues
    | Items
    | Range
    | Sorted
    | Reversed
    | Convert
    | Store
    | Removed
    | Call
    | OneOf
    | Subsets
    | Let
    | Fold
    | MakeTuple
    | TupleItem
    | Happened
    | Possible
)
