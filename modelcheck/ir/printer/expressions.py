"""Pretty-print IR expressions in Python-like syntax.

Fields print bare (`holdback[r][m].agreed`), the state before a step as `old(self).view`.
Nodes that only passes create: `let n = len(a) in n + 1` is a `Let`; `{**f, k: v}` and
`updated(f, i, v)` are a `Store`, `removed(f, k)` a `Removed`; and

    fold n = 0 over p in Process until n == 2 with n + 1

is a `Fold`.  Spans are never shown.
"""

from __future__ import annotations

from collections.abc import Iterable, Mapping
from dataclasses import dataclass
from typing import TYPE_CHECKING, assert_never

from modelcheck.ir.expr import (
    And,
    Arith,
    Attribute,
    BagBinary,
    BagOp,
    Call,
    Compare,
    Concat,
    Conditional,
    Constant,
    Convert,
    CountOf,
    CoverageProbe,
    Domain,
    Expr,
    FieldRead,
    Fold,
    GetOr,
    Happened,
    Index,
    IndexOf,
    IsInstance,
    Items,
    Keys,
    Let,
    ListComprehension,
    ListLiteral,
    Literal,
    Local,
    Lookup,
    MakeRecord,
    MakeTuple,
    MapComprehension,
    MapLiteral,
    MapValues,
    Membership,
    Merge,
    MinMax,
    Narrow,
    Negate,
    Not,
    OneOf,
    Or,
    Possible,
    Quantified,
    Range,
    Relation,
    Removed,
    Reversed,
    SetBinary,
    SetComprehension,
    SetLiteral,
    Size,
    Slice,
    Sorted,
    Store,
    Subsets,
    Sum,
    Total,
    TupleItem,
    UniqueElement,
)
from modelcheck.ir.printer.document import LINE, Doc, Group, Nest, bracket, join, render_flat
from modelcheck.ir.printer.precedence import Precedence, precedence_of
from modelcheck.ir.types import BagType, IterableType, ListType, MapType, SetType, show_type
from modelcheck.ir.values import format_selector, format_value, is_tuple

if TYPE_CHECKING:
    from modelcheck.ir.expr import Generator


@dataclass(frozen=True, slots=True)
class NameContext:
    """Maps each local that holds a fold's result to the names of the fold's accumulators."""

    loops: Mapping[str, tuple[str, ...]]

    def within(self, name: str, value: Expr) -> NameContext:
        """Return the context after binding `name` to `value`."""
        names = fold_result_names(value)
        return self if names is None else NameContext({**self.loops, name: names})

    def item(self, operand: Expr, index: int) -> str:
        """Return the selector for a tuple item: the user's variable name, else the index."""
        while isinstance(operand, Narrow):
            operand = operand.operand
        names = self.loops.get(operand.name) if isinstance(operand, Local) else None
        return f".{names[index]}" if names else f"[{index}]"


EMPTY_CONTEXT = NameContext({})


def fold_result_names(value: Expr) -> tuple[str, ...] | None:
    """Return the accumulator names if `value` is a fold, possibly under conditionals."""
    while isinstance(value, Conditional):
        value = value.then
    return value.names if isinstance(value, Fold) else None


def show_expr(expr: Expr) -> str:
    """Format `expr` on one line."""
    return render_flat(expr_doc(expr))


def expr_doc(expr: Expr, naming: NameContext = EMPTY_CONTEXT) -> Doc:
    """Return `expr` as a breakable document."""
    return _Printer(naming).at(expr, Precedence.LET)


def comprehension_doc(element: Doc, generators: tuple[Generator, ...]) -> Doc:
    """Return `element for ... in ... if ...` for an already formatted element."""
    return _Printer(EMPTY_CONTEXT).clauses(element, generators)


@dataclass(frozen=True, slots=True)
class _Printer:
    naming: NameContext

    def at(self, expr: Expr, level: Precedence) -> Doc:
        """Format `expr`, in parentheses if it binds less tightly than `level`."""
        doc = self.text(expr)
        return bracket("(", doc, ")") if precedence_of(expr) < level else doc

    def text(self, expr: Expr) -> Doc:  # noqa: PLR0915  # one case per node
        match expr:
            case Narrow(operand) | CoverageProbe(operand):
                return self.text(operand)
            case Let(name, value, body):
                head = (f"let {name} = ", Nest(4, self.at(value, Precedence.CONDITIONAL)))
                inside = _Printer(self.naming.within(name, value))
                return Group((head, LINE, "in ", inside.at(body, Precedence.LET)))
            case Fold():
                return self.fold(expr)
            case TupleItem(Fold(names=(_,)) as loop):
                return self.fold(loop)
            # Operators
            case Conditional(test, then, otherwise):
                parts = (
                    self.at(then, Precedence.OR),
                    Nest(4, (LINE, "if ", self.at(test, Precedence.OR))),
                    Nest(4, (LINE, "else ", self.at(otherwise, Precedence.CONDITIONAL))),
                )
                return Group(parts)
            case Or(operands):
                return self.chain(operands, "or", Precedence.AND)
            case And(operands):
                return self.chain(operands, "and", Precedence.NOT)
            case Not(Membership(element, container)):
                return self.infix(expr, element, "not in", container)
            case Not(operand):
                return ("not ", self.at(operand, Precedence.NOT))
            case Compare(op, left, right):
                return self.infix(expr, left, _relation(expr, op), right)
            case Membership(element, container):
                return self.infix(expr, element, "in", container)
            case SetBinary(op, left, right) | Arith(op, left, right):
                return self.infix(expr, left, op.value, right)
            case BagBinary(op, left, right):
                return self.infix(expr, left, "+" if op is BagOp.UPDATE else op.value, right)
            case Merge(left, right):
                return self.infix(expr, left, "|", right)
            case Concat(left, right):
                return self.infix(expr, left, "+", right)
            case Negate(operand):
                return ("-", self.at(operand, Precedence.NEGATE))
            # Names, fields and subscripts
            case Literal():
                return _literal(expr)
            case Constant(name) | Local(name):
                return name
            case FieldRead(name, old):
                return f"old(self).{name}" if old else name
            case Domain(of):
                return of.name
            case MakeRecord(values, type_) if is_tuple(type_.name):
                comma = "," if len(values) == 1 else ""
                return bracket("(", (self.listed(values), comma), ")")
            case MakeRecord(values, type_):
                return self.call(type_.name, values)
            case Attribute(operand, name):
                return (self.at(operand, Precedence.ATOM), format_selector(name))
            case TupleItem(operand, index):
                return (self.at(operand, Precedence.ATOM), self.naming.item(operand, index))
            case IsInstance(operand, options):
                names = ", ".join(map(show_type, options))
                classes = names if len(options) == 1 else f"({names})"
                return ("isinstance(", self.at(operand, Precedence.CONDITIONAL), f", {classes})")
            case Total(operand):
                return (self.at(operand, Precedence.ATOM), ".total()")
            case Lookup(operand, key) | Index(operand, key):
                return (
                    self.at(operand, Precedence.ATOM),
                    "[",
                    self.at(key, Precedence.CONDITIONAL),
                    "]",
                )
            case GetOr(operand, key, Literal(None)):
                return self.method(operand, "get", key)
            case GetOr(operand, key, default):
                return self.method(operand, "get", key, default)
            case CountOf(operand, element):
                if isinstance(operand.type, BagType):
                    inner = self.at(element, Precedence.CONDITIONAL)
                    return (self.at(operand, Precedence.ATOM), "[", inner, "]")
                return self.method(operand, "count", element)
            case IndexOf(operand, element):
                return self.method(operand, "index", element)
            case Slice(operand, start, stop):
                low = "" if start is None else self.at(start, Precedence.CONDITIONAL)
                high = "" if stop is None else (" ", self.at(stop, Precedence.CONDITIONAL))
                return (self.at(operand, Precedence.ATOM), "[", low, ":", high, "]")
            case Keys(operand):
                return self.at(operand, Precedence.ATOM)
            case MapValues(operand):
                return self.method(operand, "values")
            case Items(operand):
                return self.method(operand, "items")
            # Collections
            case SetLiteral(elements, type_):
                return _set_text(self.listed(elements), type_, empty=not elements)
            case ListLiteral(elements):
                return bracket("[", self.listed(elements), "]")
            case MakeTuple(items):
                comma = "," if len(items) == 1 else ""
                return bracket("(", (self.listed(items), comma), ")")
            case MapLiteral(items, type_):
                pairs = join([self.pair(key, value) for key, value in items], (",", LINE))
                return _map_text("{}" if not items else bracket("{", pairs, "}"), type_)
            case SetComprehension(element, generators, type_):
                return _set_text(self.comprehension(element, generators), type_, empty=False)
            case ListComprehension(element, generators, type_):
                inner = self.comprehension(element, generators)
                is_generator = isinstance(type_, IterableType)
                return bracket("(", inner, ")") if is_generator else bracket("[", inner, "]")
            case MapComprehension(key, value, generators, type_):
                inner = self.clauses(self.pair(key, value), generators)
                return _map_text(bracket("{", inner, "}"), type_)
            case Quantified(quantifier, body, generators):
                return bracket(f"{quantifier.value}(", self.comprehension(body, generators), ")")
            case Store(operand, key, value, type_):
                if not isinstance(type_, MapType):
                    return self.call("updated", (operand, key, value))
                inner = ("**", self.at(operand, Precedence.UNION), ",", LINE, self.pair(key, value))
                return _map_text(bracket("{", inner, "}"), type_)
            # Function calls
            case Size(operand):
                return self.call("len", (operand,))
            case Sum(operand):
                return self.over("sum", operand)
            case MinMax(extremum, operand, default):
                return self.over(extremum.value, operand, default=default)
            case UniqueElement(operand, default):
                return self.over("the", operand, default=default)
            case OneOf(options):
                return self.over("oneof", options)
            case Reversed(operand):
                return self.call("reversed", (operand,))
            case Sorted(operand, descending):
                flag = ", reverse=True" if descending else ""
                return ("sorted(", self.argument(operand, alone=not flag), flag, ")")
            case Range(start, stop, step):
                if not _is_integer(step, 1):
                    return self.call("range", (start, stop, step))
                return self.call("range", (stop,) if _is_integer(start, 0) else (start, stop))
            case Convert(operand, type_):
                return self.over(_constructor(type_), operand)
            case Removed(operand, key):
                return self.call("removed", (operand, key))
            case Call(function, arguments, old):
                return self.call(f"old(self).{function.name}" if old else function.name, arguments)
            case Happened(action, arguments) | Possible(action, arguments):
                callee = "happened" if isinstance(expr, Happened) else "possible"
                is_old = isinstance(expr, Possible) and expr.old
                first = [] if action is None else [f"old(self).{action}" if is_old else action]
                argument_docs = [self.at(each, Precedence.CONDITIONAL) for each in arguments]
                return bracket(f"{callee}(", join([*first, *argument_docs], (",", LINE)), ")")
            case Subsets(operand, minimum, maximum):
                if minimum == maximum:
                    return self.over("subsets", operand, size=minimum)
                lower_bound = None if _is_integer(minimum, 0) else minimum
                return self.over("subsets", operand, min=lower_bound, max=maximum)
            case _:
                assert_never(expr)

    def fold(self, expr: Fold) -> Doc:
        pairs = zip(expr.names, expr.initial, strict=True)
        start = [(f"{name} = ", self.at(value, Precedence.CONDITIONAL)) for name, value in pairs]
        until = expr.until
        end: Doc = () if until is None else (LINE, "until ", self.at(until, Precedence.OR))
        return Group(
            (
                ("fold ", Nest(5, join(list(start), (",", LINE)))),
                Nest(
                    4,
                    (
                        (LINE, "over ", format_targets(expr.targets, unpack=expr.unpack), " in "),
                        self.at(expr.iterable, Precedence.OR),
                        end,
                        (LINE, "with ", self.step(expr.step)),
                    ),
                ),
            )
        )

    def step(self, step: Expr) -> Doc:
        """Format the new values of a fold's accumulators, without tuple parentheses."""
        if isinstance(step, MakeTuple):
            return Nest(5, self.listed(step.items))
        return Nest(5, self.at(step, Precedence.LET))

    def chain(self, operands: tuple[Expr, ...], operator: str, level: Precedence) -> Doc:
        """Join operands with `and` or `or`, breaking before the operator."""
        parts = [self.at(operand, level) for operand in operands]
        return Group(join(parts, (LINE, f"{operator} ")))

    def infix(self, expr: Expr, left: Expr, operator: str, right: Expr) -> Doc:
        """Format a left-associative operation; comparisons are non-associative."""
        level = precedence_of(expr)
        left_level = Precedence(level + 1) if level is Precedence.COMPARE else level
        parts = (
            self.at(left, left_level),
            LINE,
            f"{operator} ",
            self.at(right, Precedence(level + 1)),
        )
        return Group(parts)

    def call(self, name: str, arguments: Iterable[Expr]) -> Doc:
        argument_list = list(arguments)
        return (
            bracket(f"{name}(", self.listed(argument_list), ")") if argument_list else f"{name}()"
        )

    def method(self, operand: Expr, name: str, *arguments: Expr) -> Doc:
        return (self.at(operand, Precedence.ATOM), f".{name}(", self.listed(arguments), ")")

    def over(self, name: str, operand: Expr, **named: Expr | None) -> Doc:
        """Format a call on an iterable; a sole generator argument needs no parentheses."""
        keywords = [(key, value) for key, value in named.items() if value is not None]
        keyword_docs = [
            (f"{key}=", self.at(value, Precedence.CONDITIONAL)) for key, value in keywords
        ]
        first = self.argument(operand, alone=not keyword_docs)
        return bracket(f"{name}(", join([first, *keyword_docs], (",", LINE)), ")")

    def argument(self, operand: Expr, *, alone: bool) -> Doc:
        """Format an argument, omitting a generator's parentheses if it is `alone`."""
        match operand:
            case ListComprehension(element, generators, IterableType()) if alone:
                return self.comprehension(element, generators)
            case _:
                return self.at(operand, Precedence.CONDITIONAL)

    def listed(self, exprs: Iterable[Expr]) -> Doc:
        return join([self.at(expr, Precedence.CONDITIONAL) for expr in exprs], (",", LINE))

    def pair(self, key: Expr, value: Expr) -> Doc:
        return (self.at(key, Precedence.CONDITIONAL), ": ", self.at(value, Precedence.CONDITIONAL))

    def comprehension(self, element: Expr, generators: tuple[Generator, ...]) -> Doc:
        return self.clauses(self.at(element, Precedence.CONDITIONAL), generators)

    def clauses(self, element: Doc, generators: tuple[Generator, ...]) -> Doc:
        """Format `element for ... if ...` for an already formatted element."""
        parts: list[Doc] = [element]
        for generator in generators:
            names = f"for {format_targets(generator.targets, unpack=generator.unpack)} in "
            parts += [LINE, (names, self.at(generator.iterable, Precedence.OR))]
            for condition in generator.conditions:
                parts += [LINE, ("if ", self.at(condition, Precedence.OR))]
        return Group(tuple(parts))


def _is_integer(expr: Expr, value: int) -> bool:
    return isinstance(expr, Literal) and expr.value == value


def _relation(expr: Compare, op: Relation) -> str:
    """Return the operator's text, using `is` and `is not` for `None`."""
    if isinstance(expr.right, Literal) and expr.right.value is None:
        return {Relation.EQ: "is", Relation.NE: "is not"}.get(op, op.value)
    return op.value


def format_targets(targets: tuple[str, ...], *, unpack: bool) -> str:
    """Format loop targets; a single unpacking target gets a comma: `for x, in`."""
    return f"{targets[0]}," if unpack and len(targets) == 1 else ", ".join(targets)


def _literal(expr: Literal) -> str:
    if expr.value == frozenset() and isinstance(expr.type, SetType):
        return "set()"
    return format_value(expr.value)


def _set_text(inner: Doc, type_: SetType, *, empty: bool) -> Doc:
    name = "frozenset" if type_.frozen else "set"
    if empty:
        return f"{name}()"
    braces = bracket("{", inner, "}")
    return ("frozenset(", braces, ")") if type_.frozen else braces


def _map_text(inner: Doc, type_: MapType) -> Doc:
    return ("Map(", inner, ")") if type_.frozen else inner


def _constructor(type_: SetType | ListType | MapType | BagType) -> str:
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
