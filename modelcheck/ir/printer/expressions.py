"""Pretty-print IR expressions in Python-like syntax.

Fields print bare (`holdback[r][m].agreed`), the state before a step as `old(self).view`.
Nodes that only passes create: `let n = len(a) in n + 1` is a `Let`; `{**f, k: v}` and
`updated(f, i, v)` are a `Store`, `removed(f, k)` a `Removed`; and

    fold n = 0 over p in Process until n == 2 with n + 1

is a `Fold`.  Spans are never shown.

In that fold, `n` starts at 0, each iteration sets it to the expression after `with`, and `until`
exits early. A loop with early exits has a `loop.status`: still `running`, `broken` by a `break`, or
`disabled` by a false guard. `updated` applies to a list or a bag. `removed` applies to a dict,
list, bag or set, in which `k` must be present.
"""

from __future__ import annotations

from collections.abc import Iterable, Mapping
from enum import IntEnum
from typing import Final, assert_never

from modelcheck.ir import expr as ex
from modelcheck.ir.expr import Expr
from modelcheck.ir.printer.document import (
    LINE,
    Doc,
    Group,
    Nest,
    bracket,
    comma_separated,
    join,
    render_flat,
)
from modelcheck.ir.types import BagType, IterableType, ListType, MapType, SetType, show_type
from modelcheck.ir.values import format_selector, format_value, is_tuple
from modelcheck.source.frozen import frozen


@frozen(slots=True)
class NameContext:
    """Maps each local that holds a fold's result to the names of the fold's accumulators."""

    fold_names: Mapping[str, tuple[str, ...]]

    def with_binding(self, name: str, value: Expr) -> NameContext:
        """Return the context after binding `name` to `value`."""
        names = _fold_result_names(value)
        return self if names is None else NameContext({**self.fold_names, name: names})

    def format_item_selector(self, operand: Expr, index: int) -> str:
        """Return the selector for a tuple item: the user's variable name, else the index."""
        while isinstance(operand, ex.Narrow):
            operand = operand.operand
        names = self.fold_names.get(operand.name) if isinstance(operand, ex.Local) else None
        return f".{names[index]}" if names else f"[{index}]"


EMPTY_CONTEXT = NameContext({})


def _fold_result_names(value: Expr) -> tuple[str, ...] | None:
    """Return the accumulator names if `value` is a fold, possibly under conditionals."""
    while isinstance(value, ex.Conditional):
        value = value.then
    return value.names if isinstance(value, ex.Fold) else None


def show_expr(expr: Expr) -> str:
    """Format `expr` on one line."""
    return render_flat(expr_doc(expr))


def expr_doc(expr: Expr, naming: NameContext = EMPTY_CONTEXT) -> Doc:
    """Return `expr` as a breakable document."""
    return _Printer(naming).format_at_precedence(expr, Precedence.LET)


def comprehension_doc(element: Doc, generators: tuple[ex.Generator, ...]) -> Doc:
    """Return `element for ... in ... if ...` for an already formatted element."""
    return _Printer(EMPTY_CONTEXT).format_generators(element, generators)


@frozen(slots=True)
class _Printer:
    naming: NameContext

    def format_at_precedence(self, expr: Expr, level: Precedence) -> Doc:
        """Format `expr`, in parentheses if it binds less tightly than `level`."""
        doc = self.format_bare(expr)
        return bracket("(", doc, ")") if _precedence_of(expr) < level else doc

    def format_item(self, expr: Expr) -> Doc:
        """Format an argument, an element or a subscript."""
        return self.format_at_precedence(expr, Precedence.CONDITIONAL)

    def format_atom(self, expr: Expr) -> Doc:
        """Format what is subscripted, or has an attribute."""
        return self.format_at_precedence(expr, Precedence.ATOM)

    def format_bare(self, expr: Expr) -> Doc:  # noqa: PLR0915  # one case per node
        match expr:
            case ex.Narrow(operand) | ex.CoverageProbe(operand):
                return self.format_bare(operand)
            case ex.Let(name, value, body):
                head = (f"let {name} = ", Nest(4, self.format_item(value)))
                inside = _Printer(self.naming.with_binding(name, value))
                return Group((head, LINE, "in ", inside.format_at_precedence(body, Precedence.LET)))
            case ex.Fold():
                return self.format_fold(expr)
            case ex.TupleItem(ex.Fold(names=(_,)) as loop):
                return self.format_fold(loop)
            # Operators
            case ex.Conditional(test, then, otherwise):
                parts = (
                    self.format_at_precedence(then, Precedence.OR),
                    Nest(4, (LINE, "if ", self.format_at_precedence(test, Precedence.OR))),
                    Nest(4, (LINE, "else ", self.format_item(otherwise))),
                )
                return Group(parts)
            case ex.Or(operands):
                return self.format_boolean_chain(operands, "or", Precedence.AND)
            case ex.And(operands):
                return self.format_boolean_chain(operands, "and", Precedence.NOT)
            case ex.Not(ex.Membership(element, container)):
                return self.format_infix(expr, element, "not in", container)
            case ex.Not(operand):
                return ("not ", self.format_at_precedence(operand, Precedence.NOT))
            case ex.Compare(op, left, right):
                return self.format_infix(expr, left, _comparison_symbol(expr, op), right)
            case ex.Membership(element, container):
                return self.format_infix(expr, element, "in", container)
            case ex.SetBinary(op, left, right) | ex.Arith(op, left, right):
                return self.format_infix(expr, left, op.value, right)
            case ex.BagBinary(op, left, right):
                return self.format_infix(
                    expr, left, "+" if op is ex.BagOp.UPDATE else op.value, right
                )
            case ex.Merge(left, right):
                return self.format_infix(expr, left, "|", right)
            case ex.Concat(left, right):
                return self.format_infix(expr, left, "+", right)
            case ex.Negate(operand):
                return ("-", self.format_at_precedence(operand, Precedence.NEGATE))
            # Names, fields and subscripts
            case ex.Literal():
                return _format_literal(expr)
            case ex.Constant(name) | ex.Local(name):
                return name
            case ex.FieldRead(name, old):
                return f"old(self).{name}" if old else name
            case ex.Domain(of):
                return of.name
            case ex.MakeRecord(values, type_) if is_tuple(type_.name):
                return self.format_tuple(values)
            case ex.MakeRecord(values, type_):
                return self.format_call(type_.name, values)
            case ex.Attribute(operand, name):
                return (self.format_atom(operand), format_selector(name))
            case ex.TupleItem(operand, index):
                return (self.format_atom(operand), self.naming.format_item_selector(operand, index))
            case ex.IsInstance(operand, options):
                names = ", ".join(map(show_type, options))
                classes = names if len(options) == 1 else f"({names})"
                return ("isinstance(", self.format_item(operand), f", {classes})")
            case ex.Total(operand):
                return (self.format_atom(operand), ".total()")
            case ex.Lookup(operand, key) | ex.Index(operand, key):
                return (self.format_atom(operand), "[", self.format_item(key), "]")
            case ex.GetOr(operand, key, ex.Literal(None)):
                return self.format_method_call(operand, "get", key)
            case ex.GetOr(operand, key, default):
                return self.format_method_call(operand, "get", key, default)
            case ex.CountOf(operand, element):
                if isinstance(operand.type, BagType):
                    return (self.format_atom(operand), "[", self.format_item(element), "]")
                return self.format_method_call(operand, "count", element)
            case ex.IndexOf(operand, element):
                return self.format_method_call(operand, "index", element)
            case ex.Slice(operand, start, stop):
                low = "" if start is None else self.format_item(start)
                high = "" if stop is None else (" ", self.format_item(stop))
                return (self.format_atom(operand), "[", low, ":", high, "]")
            case ex.Keys(operand):
                return self.format_atom(operand)
            case ex.MapValues(operand):
                return self.format_method_call(operand, "values")
            case ex.Items(operand):
                return self.format_method_call(operand, "items")
            # Collections
            case ex.SetLiteral(elements, type_):
                return _set_literal_doc(
                    self.format_comma_separated(elements), type_, empty=not elements
                )
            case ex.ListLiteral(elements):
                return bracket("[", self.format_comma_separated(elements), "]")
            case ex.MakeTuple(items):
                return self.format_tuple(items)
            case ex.MapLiteral(items, type_):
                pairs = comma_separated([self.format_key_value(key, value) for key, value in items])
                return _map_literal_doc("{}" if not items else bracket("{", pairs, "}"), type_)
            case ex.SetComprehension(element, generators, type_):
                return _set_literal_doc(
                    self.format_comprehension(element, generators), type_, empty=False
                )
            case ex.ListComprehension(element, generators, type_):
                inner = self.format_comprehension(element, generators)
                is_generator = isinstance(type_, IterableType)
                return bracket("(", inner, ")") if is_generator else bracket("[", inner, "]")
            case ex.MapComprehension(key, value, generators, type_):
                inner = self.format_generators(self.format_key_value(key, value), generators)
                return _map_literal_doc(bracket("{", inner, "}"), type_)
            case ex.Quantified(quantifier, body, generators):
                return bracket(
                    f"{quantifier.value}(", self.format_comprehension(body, generators), ")"
                )
            case ex.Store(operand, key, value, type_):
                if not isinstance(type_, MapType):
                    return self.format_call("updated", (operand, key, value))
                inner = (
                    "**",
                    self.format_at_precedence(operand, Precedence.UNION),
                    ",",
                    LINE,
                    self.format_key_value(key, value),
                )
                return _map_literal_doc(bracket("{", inner, "}"), type_)
            # Function calls
            case ex.Size(operand):
                return self.format_call("len", (operand,))
            case ex.Sum(operand):
                return self.format_call_on_iterable("sum", operand)
            case ex.MinMax(extremum, operand, default):
                return self.format_call_on_iterable(extremum.value, operand, default=default)
            case ex.UniqueElement(operand, default):
                return self.format_call_on_iterable("the", operand, default=default)
            case ex.OneOf(options):
                return self.format_call_on_iterable("oneof", options)
            case ex.Reversed(operand):
                return self.format_call("reversed", (operand,))
            case ex.Sorted(operand, descending):
                flag = ", reverse=True" if descending else ""
                return ("sorted(", self.format_argument(operand, alone=not flag), flag, ")")
            case ex.Range(start, stop, step):
                if not _is_int_literal(step, 1):
                    return self.format_call("range", (start, stop, step))
                return self.format_call(
                    "range", (stop,) if _is_int_literal(start, 0) else (start, stop)
                )
            case ex.Convert(operand, type_):
                return self.format_call_on_iterable(_constructor_name(type_), operand)
            case ex.Removed(operand, key):
                return self.format_call("removed", (operand, key))
            case ex.Call(function, arguments, old):
                return self.format_call(
                    f"old(self).{function.name}" if old else function.name, arguments
                )
            case ex.Happened(action, arguments) | ex.Possible(action, arguments):
                callee = "happened" if isinstance(expr, ex.Happened) else "possible"
                is_old = isinstance(expr, ex.Possible) and expr.old
                first = [] if action is None else [f"old(self).{action}" if is_old else action]
                return bracket(
                    f"{callee}(", comma_separated([*first, *map(self.format_item, arguments)]), ")"
                )
            case ex.Subsets(operand, minimum, maximum):
                if minimum == maximum:
                    return self.format_call_on_iterable("subsets", operand, size=minimum)
                lower_bound = None if _is_int_literal(minimum, 0) else minimum
                return self.format_call_on_iterable(
                    "subsets", operand, min=lower_bound, max=maximum
                )
            case _:
                assert_never(expr)

    def format_tuple(self, items: tuple[Expr, ...]) -> Doc:
        comma = "," if len(items) == 1 else ""
        return bracket("(", (self.format_comma_separated(items), comma), ")")

    def format_fold(self, expr: ex.Fold) -> Doc:
        pairs = zip(expr.names, expr.initial, strict=True)
        start = [(f"{name} = ", self.format_item(value)) for name, value in pairs]
        until = expr.until
        end: Doc = (
            ()
            if until is None
            else (LINE, "until ", self.format_at_precedence(until, Precedence.OR))
        )
        return Group(
            (
                ("fold ", Nest(5, comma_separated([*start]))),
                Nest(
                    4,
                    (
                        (LINE, "over ", format_targets(expr.targets, unpack=expr.unpack), " in "),
                        self.format_at_precedence(expr.iterable, Precedence.OR),
                        end,
                        (LINE, "with ", self.format_fold_step(expr.step)),
                    ),
                ),
            )
        )

    def format_fold_step(self, step: Expr) -> Doc:
        """Format the new values of a fold's accumulators, without tuple parentheses."""
        if isinstance(step, ex.MakeTuple):
            return Nest(5, self.format_comma_separated(step.items))
        return Nest(5, self.format_at_precedence(step, Precedence.LET))

    def format_boolean_chain(
        self, operands: tuple[Expr, ...], operator: str, level: Precedence
    ) -> Doc:
        """Join operands with `and` or `or`, breaking before the operator."""
        parts = [self.format_at_precedence(operand, level) for operand in operands]
        return Group(join(parts, (LINE, f"{operator} ")))

    def format_infix(self, expr: Expr, left: Expr, operator: str, right: Expr) -> Doc:
        """Format a left-associative operation; comparisons are non-associative."""
        level = _precedence_of(expr)
        left_level = Precedence(level + 1) if level is Precedence.COMPARE else level
        parts = (
            self.format_at_precedence(left, left_level),
            LINE,
            f"{operator} ",
            self.format_at_precedence(right, Precedence(level + 1)),
        )
        return Group(parts)

    def format_call(self, name: str, arguments: tuple[Expr, ...]) -> Doc:
        if not arguments:
            return f"{name}()"
        return bracket(f"{name}(", self.format_comma_separated(arguments), ")")

    def format_method_call(self, operand: Expr, name: str, *arguments: Expr) -> Doc:
        return (self.format_atom(operand), f".{name}(", self.format_comma_separated(arguments), ")")

    def format_call_on_iterable(self, name: str, operand: Expr, **named: Expr | None) -> Doc:
        """Format a call on an iterable; a sole generator argument needs no parentheses."""
        keywords = [(f"{key}=", self.format_item(value)) for key, value in named.items() if value]
        first = self.format_argument(operand, alone=not keywords)
        return bracket(f"{name}(", comma_separated([first, *keywords]), ")")

    def format_argument(self, operand: Expr, *, alone: bool) -> Doc:
        """Format an argument, omitting a generator's parentheses if it is `alone`."""
        match operand:
            case ex.ListComprehension(element, generators, IterableType()) if alone:
                return self.format_comprehension(element, generators)
            case _:
                return self.format_item(operand)

    def format_comma_separated(self, exprs: Iterable[Expr]) -> Doc:
        return comma_separated([*map(self.format_item, exprs)])

    def format_key_value(self, key: Expr, value: Expr) -> Doc:
        return (self.format_item(key), ": ", self.format_item(value))

    def format_comprehension(self, element: Expr, generators: tuple[ex.Generator, ...]) -> Doc:
        return self.format_generators(self.format_item(element), generators)

    def format_generators(self, element: Doc, generators: tuple[ex.Generator, ...]) -> Doc:
        """Format `element for ... if ...` for an already formatted element."""
        parts: list[Doc] = [element]
        for generator in generators:
            names = f"for {format_targets(generator.targets, unpack=generator.unpack)} in "
            parts += [LINE, (names, self.format_at_precedence(generator.iterable, Precedence.OR))]
            for condition in generator.conditions:
                parts += [LINE, ("if ", self.format_at_precedence(condition, Precedence.OR))]
        return Group(tuple(parts))


def _is_int_literal(expr: Expr, value: int) -> bool:
    return isinstance(expr, ex.Literal) and expr.value == value


def _comparison_symbol(expr: ex.Compare, op: ex.Relation) -> str:
    """Return the operator's text, using `is` and `is not` for `None`."""
    if isinstance(expr.right, ex.Literal) and expr.right.value is None:
        return {ex.Relation.EQ: "is", ex.Relation.NE: "is not"}.get(op, op.value)
    return op.value


def format_targets(targets: tuple[str, ...], *, unpack: bool) -> str:
    """Format loop targets; a single unpacking target gets a comma: `for x, in`."""
    return f"{targets[0]}," if unpack and len(targets) == 1 else ", ".join(targets)


def _format_literal(expr: ex.Literal) -> str:
    if expr.value == frozenset() and isinstance(expr.type, SetType):
        return "set()"
    return format_value(expr.value)


def _set_literal_doc(inner: Doc, type_: SetType, *, empty: bool) -> Doc:
    name = "frozenset" if type_.frozen else "set"
    if empty:
        return f"{name}()"
    braces = bracket("{", inner, "}")
    return ("frozenset(", braces, ")") if type_.frozen else braces


def _map_literal_doc(inner: Doc, type_: MapType) -> Doc:
    return ("Map(", inner, ")") if type_.frozen else inner


def _constructor_name(type_: SetType | ListType | MapType | BagType) -> str:
    match type_:
        case SetType(frozen=frozen):
            return "frozenset" if frozen else "set"
        case MapType(frozen=frozen):
            return "Map" if frozen else "dict"
        case ListType():
            return "list"
        case BagType():
            return "Counter"
        case _:
            assert_never(type_)


class Precedence(IntEnum):
    """Python's operator precedence levels, lowest first."""

    LET = 0
    CONDITIONAL = 1
    OR = 2
    AND = 3
    NOT = 4
    COMPARE = 5
    UNION = 6
    SYMMETRIC = 7
    INTERSECTION = 8
    SUM = 9
    PRODUCT = 10
    NEGATE = 11
    ATOM = 12


_SET_LEVELS: Final = {
    ex.SetOp.UNION: Precedence.UNION,
    ex.SetOp.INTERSECTION: Precedence.INTERSECTION,
    ex.SetOp.DIFFERENCE: Precedence.SUM,
    ex.SetOp.SYMMETRIC: Precedence.SYMMETRIC,
}
_BAG_LEVELS: Final = {
    ex.BagOp.SUM: Precedence.SUM,
    ex.BagOp.UPDATE: Precedence.SUM,
    ex.BagOp.DIFFERENCE: Precedence.SUM,
    ex.BagOp.MAXIMUM: Precedence.UNION,
    ex.BagOp.MINIMUM: Precedence.INTERSECTION,
}


def _precedence_of(expr: Expr) -> Precedence:
    """Return how tightly `expr` binds; anything but an operator is an atom."""
    match expr:
        case ex.Narrow(operand) | ex.CoverageProbe(operand):
            return _precedence_of(operand)
        case ex.Let() | ex.Fold() | ex.TupleItem(ex.Fold(names=(_,))):
            return Precedence.LET
        case ex.Conditional():
            return Precedence.CONDITIONAL
        case ex.Or():
            return Precedence.OR
        case ex.And():
            return Precedence.AND
        case ex.Compare() | ex.Membership() | ex.Not(ex.Membership()):
            return Precedence.COMPARE
        case ex.Not():
            return Precedence.NOT
        case ex.SetBinary(op):
            return _SET_LEVELS[op]
        case ex.BagBinary(op):
            return _BAG_LEVELS[op]
        case ex.Merge():
            return Precedence.UNION
        case ex.Concat() | ex.Arith(ex.ArithOp.ADD | ex.ArithOp.SUB):
            return Precedence.SUM
        case ex.Arith():
            return Precedence.PRODUCT
        case ex.Negate():
            return Precedence.NEGATE
        case ex.Literal(value=int(value)) if value < 0:
            return Precedence.NEGATE
        case _:
            return Precedence.ATOM
