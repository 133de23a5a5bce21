"""Hypothesis strategies for well-typed IR function bodies over `ir_builder.FIELDS`.

They cover guards between assignments, choices, failures, helpers that mutate the state and return
early, and loops with `break` and `continue`. Every local is definitely assigned.
"""

from __future__ import annotations

from dataclasses import dataclass, field, replace
from functools import lru_cache
from typing import TYPE_CHECKING

from hypothesis import strategies as st
from support.ir_builder import (
    FIELDS,
    SMALL,
    P,
    at,
    call,
    element,
    equals,
    every,
    every_one,
    function,
    less,
    local,
    minus,
    num,
    over,
    parameter,
    plus,
    read,
    set_of,
    some,
    stream,
    to_field,
    to_key,
    to_local,
    union,
    within,
    without,
)

from modelcheck.ir.expr import (
    And,
    Arith,
    ArithOp,
    Concat,
    Conditional,
    Expr,
    GetOr,
    Index,
    ListLiteral,
    MapComprehension,
    Negate,
    Not,
    OneOf,
    Or,
    Range,
    Removed,
    SetComprehension,
    Size,
    Sum,
)
from modelcheck.ir.stmt import (
    Break,
    CallStmt,
    Continue,
    Fail,
    For,
    Function,
    If,
    LocalPlace,
    Require,
    Return,
    Stmt,
)
from modelcheck.ir.types import BOOL, INT, IterableType, ListType, MapType, SetType
from modelcheck.ir.values import Atom, MapValue, Value

if TYPE_CHECKING:
    from modelcheck.semantics.trace import State

_LATEST = 256
"""Strategies are cached because Hypothesis is slow to validate each new one."""

ELEMENTS = tuple(Atom("P", f"P{index + 1}", index) for index in range(3))


@dataclass(frozen=True)
class Around:
    """The locals, helpers and effects that a generated statement may use."""

    ints: tuple[str, ...] = ()
    elements: tuple[str, ...] = ()
    helpers: tuple[Function, ...] = field(default=(), hash=False)
    pure: tuple[Function, ...] = field(default=(), hash=False)
    depth: int = 3
    in_loop: bool = False
    returns: bool = False
    writes: bool = True
    chooses: bool = True

    def deeper(self) -> Around:
        return replace(self, depth=self.depth - 1)


@lru_cache(_LATEST)
def one_of(kinds: tuple[str, ...]) -> st.SearchStrategy[str]:
    return st.sampled_from(kinds)


@lru_cache(_LATEST)
@st.composite
def int_exprs(draw: st.DrawFn, context: Around) -> Expr:
    inner = context.deeper()
    kinds = ["number", "n", *(["local"] * 2 if context.ints else [])]
    if context.depth > 0:
        kinds += ["plus", "minus", "divide", "count", "get", "size", "if", "sum", "negate"]
        kinds += ["choice"] if context.chooses else []
        kinds += ["helper"] if context.pure else []
    match draw(one_of(tuple(kinds))):
        case "n":
            return read("n")
        case "local":
            return local(draw(st.sampled_from(context.ints)))
        case "plus":
            return plus(draw(int_exprs(inner)), draw(int_exprs(inner)))
        case "minus":
            return minus(draw(int_exprs(inner)), draw(int_exprs(inner)))
        case "divide":
            op = draw(st.sampled_from([ArithOp.FLOORDIV, ArithOp.MOD]))
            return Arith(op, draw(int_exprs(inner)), draw(int_exprs(inner)))
        case "count":
            return at(read("count"), draw(element_exprs(inner)))
        case "get":
            return GetOr(read("count"), draw(element_exprs(inner)), draw(int_exprs(inner)), INT)
        case "size":
            return Size(draw(set_exprs(inner)))
        case "if":
            test = draw(bool_exprs(inner))
            return Conditional(test, draw(int_exprs(inner)), draw(int_exprs(inner)), INT)
        case "sum":
            body = draw(int_exprs(bound(inner, "p")))
            return Sum(stream(body, over("p", draw(set_exprs(inner)))))
        case "negate":
            return Negate(draw(int_exprs(inner)))
        case "choice":
            return OneOf(ListLiteral(draw(some_ints(inner)), ListType(INT)), INT)
        case "helper":
            return call(draw(st.sampled_from(context.pure)), draw(int_exprs(inner)))
        case _:
            return num(draw(st.integers(0, 3)))


def some_ints(context: Around) -> st.SearchStrategy[tuple[Expr, ...]]:
    return st.lists(int_exprs(context), max_size=2).map(tuple)


def bound(context: Around, name: str) -> Around:
    return replace(context, elements=(*context.elements, name), chooses=False)


@lru_cache(_LATEST)
@st.composite
def element_exprs(draw: st.DrawFn, context: Around) -> Expr:
    kinds = ["literal", *(["local"] * 3 if context.elements else [])]
    if context.depth > 0:
        kinds += ["item", "if"]
        kinds += ["choice"] if context.chooses else []
    match draw(one_of(tuple(kinds))):
        case "local":
            return local(draw(st.sampled_from(context.elements)), P)
        case "item":
            return Index(read("log"), draw(int_exprs(context.deeper())), P)
        case "if":
            test = draw(bool_exprs(context.deeper()))
            then, otherwise = (draw(element_exprs(context.deeper())) for _ in range(2))
            return Conditional(test, then, otherwise, P)
        case "choice":
            return OneOf(draw(set_exprs(context.deeper())), P)
        case _:
            return element(draw(st.integers(0, 2)))


@lru_cache(_LATEST)
@st.composite
def set_exprs(draw: st.DrawFn, context: Around) -> Expr:
    inner = context.deeper()
    kinds = ["seen", "some"]
    if context.depth > 0:
        kinds += ["union", "without", "heard", "of", "removed"]
    match draw(one_of(tuple(kinds))):
        case "some":
            return set_of(*draw(st.lists(element_exprs(inner), max_size=2)))
        case "union":
            return union(draw(set_exprs(inner)), draw(set_exprs(inner)))
        case "without":
            return without(draw(set_exprs(inner)), draw(set_exprs(inner)))
        case "heard":
            return at(read("heard"), draw(element_exprs(inner)))
        case "removed":
            return Removed(draw(set_exprs(inner)), draw(element_exprs(inner)), SetType(P))
        case "of":
            inside = bound(inner, "q")
            generator = over("q", every(), draw(bool_exprs(inside)))
            return SetComprehension(draw(element_exprs(inside)), (generator,), SetType(P))
        case _:
            return read("seen")


@lru_cache(_LATEST)
@st.composite
def bool_exprs(draw: st.DrawFn, context: Around) -> Expr:
    inner = context.deeper()
    kinds = ["less", "in", "done"]
    if context.depth > 0:
        kinds += ["and", "or", "not", "all", "any", "equals"]
    match draw(one_of(tuple(kinds))):
        case "less":
            return less(draw(int_exprs(inner)), draw(int_exprs(inner)))
        case "in":
            return within(draw(element_exprs(inner)), draw(set_exprs(inner)))
        case "equals":
            return equals(draw(set_exprs(inner)), draw(set_exprs(inner)))
        case "and":
            return And((draw(bool_exprs(inner)), draw(bool_exprs(inner))))
        case "or":
            return Or((draw(bool_exprs(inner)), draw(bool_exprs(inner))))
        case "not":
            return Not(draw(bool_exprs(inner)))
        case "all":
            body = draw(bool_exprs(bound(inner, "p")))
            return every_one(body, over("p", draw(set_exprs(inner))))
        case "any":
            return some(draw(bool_exprs(bound(inner, "p"))), over("p", every()))
        case _:
            return read("done")


@lru_cache(_LATEST)
@st.composite
def statements(draw: st.DrawFn, context: Around) -> tuple[Stmt, ...]:
    """Draw a block after which the integer local `k` is still assigned."""
    stmts: list[Stmt] = []
    for _ in range(draw(st.integers(1, 3))):
        stmts += draw(statement(context))
    ending = draw(st.integers(0, 5))
    if context.in_loop and ending <= 1:
        stmts.append(Break() if ending else Continue())
    elif context.returns and ending <= 3:
        stmts.append(Return(draw(int_exprs(context.deeper()))))
    return tuple(stmts)


@lru_cache(_LATEST)
@st.composite
def statement(draw: st.DrawFn, context: Around) -> list[Stmt]:
    inner = context.deeper()
    kinds = ["local", "require"]
    if context.writes:
        kinds += ["n", "seen", "count", "heard", "add", "log", "done"]
    if context.depth > 0:
        kinds += ["if", "if", "for", "range", "fail"]
        kinds += ["perform"] if context.helpers else []
        kinds += ["fill"] if context.writes else []
    match draw(one_of(tuple(kinds))):
        case "local":
            return [to_local("k", draw(int_exprs(inner)))]
        case "require":
            return [Require(draw(bool_exprs(inner)))]
        case "n":
            return [to_field("n", draw(int_exprs(inner)))]
        case "done":
            return [to_field("done", draw(bool_exprs(inner)))]
        case "seen":
            return [to_field("seen", draw(set_exprs(inner)))]
        case "add":
            return [to_field("seen", union(read("seen"), set_of(draw(element_exprs(inner)))))]
        case "log":
            items = ListLiteral((draw(element_exprs(inner)),), ListType(P))
            return [to_field("log", Concat(read("log"), items, ListType(P)))]
        case "count":
            return [to_key("count", draw(element_exprs(inner)), draw(int_exprs(inner)))]
        case "heard":
            return [to_key("heard", draw(element_exprs(inner)), draw(set_exprs(inner)))]
        case "fill":
            inside = bound(inner, "q")
            generator = over("q", every())
            value = MapComprehension(
                local("q", P), draw(int_exprs(inside)), (generator,), MapType(P, SMALL)
            )
            return [to_field("count", value)]
        case "if":
            otherwise = draw(statements(inner)) if draw(st.booleans()) else ()
            return [If(draw(bool_exprs(inner)), draw(statements(inner)), otherwise)]
        case "for":
            inside = replace(inner, elements=(*inner.elements, "e"), in_loop=True)
            members: Expr = every() if draw(st.booleans()) else read("log")
            return [For(("e",), False, members, draw(statements(inside)))]
        case "range":
            inside = replace(inner, ints=(*inner.ints, "i"), in_loop=True)
            stop = num(draw(st.integers(0, 3)))
            iterable = Range(num(0), stop, num(1), IterableType(INT, ordered=True))
            return [For(("i",), False, iterable, draw(statements(inside)))]
        case "perform":
            helper = draw(st.sampled_from(context.helpers))
            result = LocalPlace("k", INT) if draw(st.booleans()) else None
            return [CallStmt(call(helper, draw(int_exprs(inner))), result)]
        case _:
            return [Fail("this must not happen")] if draw(st.integers(0, 2)) == 0 else []


@st.composite
def helpers(draw: st.DrawFn, name: str, context: Around) -> Function:
    """Draw a helper from an integer `k` to an integer."""
    body = draw(statements(replace(context, ints=("k",), returns=True)))
    last = Return(draw(int_exprs(replace(context, ints=("k",), depth=1))))
    return function(name, *body, last, parameters=(parameter("k", INT),), result=INT)


@st.composite
def actions(draw: st.DrawFn) -> Function:
    """Draw an action with one sort parameter, `p`."""
    pure = draw(helpers("measure", Around(depth=2, writes=False)))
    inner = Around(depth=2, elements=(), pure=(pure,))
    helper = draw(helpers("change", inner))
    context = Around(
        ints=("k",), elements=("p",), helpers=(helper,), pure=(pure,), depth=3, returns=False
    )
    start = to_local("k", draw(int_exprs(replace(context, ints=(), depth=1))))
    body = draw(statements(context))
    return function("act", start, *body, parameters=(parameter("p"),))


@st.composite
def claims(draw: st.DrawFn) -> Function:
    """Draw a claim with sort parameters `p` and `e`; loops shadow `e`."""
    context = Around(ints=("k",), elements=("p", "e"), depth=3, writes=False, chooses=False)
    pure = draw(helpers("measure", replace(context, elements=(), depth=2)))
    pure = replace(pure, body=without_guards(pure.body))
    context = replace(context, pure=(pure,))
    body = [
        to_local("k", draw(int_exprs(replace(context, ints=(), depth=1)))),
        *without_guards(draw(statements(context))),
        If(draw(bool_exprs(context)), (Return(draw(bool_exprs(context))),), ()),
        *without_guards(draw(statements(context))),
        Return(draw(bool_exprs(context))),
    ]
    return function("claim", *body, parameters=(parameter("p"), parameter("e")), result=BOOL)


def without_guards(body: tuple[Stmt, ...]) -> tuple[Stmt, ...]:
    """Remove every `Require`, since claims may not have guards."""
    stmts: list[Stmt] = []
    for each in body:
        match each:
            case Require():
                continue
            case If(test, then, otherwise):
                stmts.append(If(test, without_guards(then), without_guards(otherwise)))
            case For():
                stmts.append(replace(each, body=without_guards(each.body)))
            case _:
                stmts.append(each)
    return tuple(stmts)


@st.composite
def states(draw: st.DrawFn) -> State:
    """Draw an in-bounds value for each field."""
    elements = st.sampled_from(ELEMENTS)
    sets: st.SearchStrategy[Value] = st.frozensets(elements)
    full = draw(st.integers(0, 3)) > 0
    least = len(ELEMENTS) if full else 0
    counts = draw(st.dictionaries(elements, st.integers(0, 4), min_size=least))
    values: dict[str, Value] = {
        "n": draw(st.integers(0, 4)),
        "done": draw(st.booleans()),
        "seen": draw(sets),
        "count": MapValue(counts.items()),
        "heard": MapValue(draw(st.dictionaries(elements, sets, min_size=least)).items()),
        "log": tuple(draw(st.lists(elements, max_size=3))),
    }
    return tuple(values[name] for name in FIELDS)
