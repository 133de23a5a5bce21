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
    assign_field,
    assign_item,
    assign_local,
    call,
    equals,
    exists,
    for_clause,
    forall,
    function,
    generator_expr,
    int_literal,
    less,
    local,
    map_lookup,
    membership,
    minus,
    parameter,
    plus,
    read_field,
    set_difference,
    set_of,
    sort_domain,
    sort_literal,
    union,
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

_CACHE_SIZE = 256
"""Strategies are cached because Hypothesis is slow to validate each new one."""

ELEMENTS = tuple(Atom("P", f"P{index + 1}", index) for index in range(3))


@dataclass(frozen=True)
class BodyContext:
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

    def with_less_depth(self) -> BodyContext:
        return replace(self, depth=self.depth - 1)


@lru_cache(_CACHE_SIZE)
def cached_sampled_from(kinds: tuple[str, ...]) -> st.SearchStrategy[str]:
    return st.sampled_from(kinds)


@lru_cache(_CACHE_SIZE)
@st.composite
def int_exprs(draw: st.DrawFn, context: BodyContext) -> Expr:
    inner = context.with_less_depth()
    kinds = ["number", "n", *(["local"] * 2 if context.ints else [])]
    if context.depth > 0:
        kinds += ["plus", "minus", "divide", "count", "get", "size", "if", "sum", "negate"]
        kinds += ["choice"] if context.chooses else []
        kinds += ["helper"] if context.pure else []
    match draw(cached_sampled_from(tuple(kinds))):
        case "n":
            return read_field("n")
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
            return map_lookup(read_field("count"), draw(element_exprs(inner)))
        case "get":
            return GetOr(
                read_field("count"), draw(element_exprs(inner)), draw(int_exprs(inner)), INT
            )
        case "size":
            return Size(draw(set_exprs(inner)))
        case "if":
            test = draw(bool_exprs(inner))
            return Conditional(test, draw(int_exprs(inner)), draw(int_exprs(inner)), INT)
        case "sum":
            body = draw(int_exprs(with_bound_element(inner, "p")))
            return Sum(generator_expr(body, for_clause("p", draw(set_exprs(inner)))))
        case "negate":
            return Negate(draw(int_exprs(inner)))
        case "choice":
            return OneOf(ListLiteral(draw(int_expr_tuples(inner)), ListType(INT)), INT)
        case "helper":
            return call(draw(st.sampled_from(context.pure)), draw(int_exprs(inner)))
        case _:
            return int_literal(draw(st.integers(0, 3)))


def int_expr_tuples(context: BodyContext) -> st.SearchStrategy[tuple[Expr, ...]]:
    return st.lists(int_exprs(context), max_size=2).map(tuple)


def with_bound_element(context: BodyContext, name: str) -> BodyContext:
    return replace(context, elements=(*context.elements, name), chooses=False)


@lru_cache(_CACHE_SIZE)
@st.composite
def element_exprs(draw: st.DrawFn, context: BodyContext) -> Expr:
    kinds = ["literal", *(["local"] * 3 if context.elements else [])]
    if context.depth > 0:
        kinds += ["item", "if"]
        kinds += ["choice"] if context.chooses else []
    match draw(cached_sampled_from(tuple(kinds))):
        case "local":
            return local(draw(st.sampled_from(context.elements)), P)
        case "item":
            return Index(read_field("log"), draw(int_exprs(context.with_less_depth())), P)
        case "if":
            test = draw(bool_exprs(context.with_less_depth()))
            then, otherwise = (draw(element_exprs(context.with_less_depth())) for _ in range(2))
            return Conditional(test, then, otherwise, P)
        case "choice":
            return OneOf(draw(set_exprs(context.with_less_depth())), P)
        case _:
            return sort_literal(draw(st.integers(0, 2)))


@lru_cache(_CACHE_SIZE)
@st.composite
def set_exprs(draw: st.DrawFn, context: BodyContext) -> Expr:
    inner = context.with_less_depth()
    kinds = ["seen", "some"]
    if context.depth > 0:
        kinds += ["union", "without", "heard", "of", "removed"]
    match draw(cached_sampled_from(tuple(kinds))):
        case "some":
            return set_of(*draw(st.lists(element_exprs(inner), max_size=2)))
        case "union":
            return union(draw(set_exprs(inner)), draw(set_exprs(inner)))
        case "without":
            return set_difference(draw(set_exprs(inner)), draw(set_exprs(inner)))
        case "heard":
            return map_lookup(read_field("heard"), draw(element_exprs(inner)))
        case "removed":
            return Removed(draw(set_exprs(inner)), draw(element_exprs(inner)), SetType(P))
        case "of":
            inside = with_bound_element(inner, "q")
            generator = for_clause("q", sort_domain(), draw(bool_exprs(inside)))
            return SetComprehension(draw(element_exprs(inside)), (generator,), SetType(P))
        case _:
            return read_field("seen")


@lru_cache(_CACHE_SIZE)
@st.composite
def bool_exprs(draw: st.DrawFn, context: BodyContext) -> Expr:
    inner = context.with_less_depth()
    kinds = ["less", "in", "done"]
    if context.depth > 0:
        kinds += ["and", "or", "not", "all", "any", "equals"]
    match draw(cached_sampled_from(tuple(kinds))):
        case "less":
            return less(draw(int_exprs(inner)), draw(int_exprs(inner)))
        case "in":
            return membership(draw(element_exprs(inner)), draw(set_exprs(inner)))
        case "equals":
            return equals(draw(set_exprs(inner)), draw(set_exprs(inner)))
        case "and":
            return And((draw(bool_exprs(inner)), draw(bool_exprs(inner))))
        case "or":
            return Or((draw(bool_exprs(inner)), draw(bool_exprs(inner))))
        case "not":
            return Not(draw(bool_exprs(inner)))
        case "all":
            body = draw(bool_exprs(with_bound_element(inner, "p")))
            return forall(body, for_clause("p", draw(set_exprs(inner))))
        case "any":
            return exists(
                draw(bool_exprs(with_bound_element(inner, "p"))), for_clause("p", sort_domain())
            )
        case _:
            return read_field("done")


@lru_cache(_CACHE_SIZE)
@st.composite
def block_strategy(draw: st.DrawFn, context: BodyContext) -> tuple[Stmt, ...]:
    """Draw a block after which the integer local `k` is still assigned."""
    stmts: list[Stmt] = []
    for _ in range(draw(st.integers(1, 3))):
        stmts += draw(statement_strategy(context))
    ending = draw(st.integers(0, 5))
    if context.in_loop and ending <= 1:
        stmts.append(Break() if ending else Continue())
    elif context.returns and ending <= 3:
        stmts.append(Return(draw(int_exprs(context.with_less_depth()))))
    return tuple(stmts)


@lru_cache(_CACHE_SIZE)
@st.composite
def statement_strategy(draw: st.DrawFn, context: BodyContext) -> list[Stmt]:
    inner = context.with_less_depth()
    kinds = ["local", "require"]
    if context.writes:
        kinds += ["n", "seen", "count", "heard", "add", "log", "done"]
    if context.depth > 0:
        kinds += ["if", "if", "for", "range", "fail"]
        kinds += ["perform"] if context.helpers else []
        kinds += ["fill"] if context.writes else []
    match draw(cached_sampled_from(tuple(kinds))):
        case "local":
            return [assign_local("k", draw(int_exprs(inner)))]
        case "require":
            return [Require(draw(bool_exprs(inner)))]
        case "n":
            return [assign_field("n", draw(int_exprs(inner)))]
        case "done":
            return [assign_field("done", draw(bool_exprs(inner)))]
        case "seen":
            return [assign_field("seen", draw(set_exprs(inner)))]
        case "add":
            return [
                assign_field("seen", union(read_field("seen"), set_of(draw(element_exprs(inner)))))
            ]
        case "log":
            items = ListLiteral((draw(element_exprs(inner)),), ListType(P))
            return [assign_field("log", Concat(read_field("log"), items, ListType(P)))]
        case "count":
            return [assign_item("count", draw(element_exprs(inner)), draw(int_exprs(inner)))]
        case "heard":
            return [assign_item("heard", draw(element_exprs(inner)), draw(set_exprs(inner)))]
        case "fill":
            inside = with_bound_element(inner, "q")
            generator = for_clause("q", sort_domain())
            value = MapComprehension(
                local("q", P), draw(int_exprs(inside)), (generator,), MapType(P, SMALL)
            )
            return [assign_field("count", value)]
        case "if":
            otherwise = draw(block_strategy(inner)) if draw(st.booleans()) else ()
            return [If(draw(bool_exprs(inner)), draw(block_strategy(inner)), otherwise)]
        case "for":
            inside = replace(inner, elements=(*inner.elements, "e"), in_loop=True)
            members: Expr = sort_domain() if draw(st.booleans()) else read_field("log")
            return [For(("e",), False, members, draw(block_strategy(inside)))]
        case "range":
            inside = replace(inner, ints=(*inner.ints, "i"), in_loop=True)
            stop = int_literal(draw(st.integers(0, 3)))
            iterable = Range(int_literal(0), stop, int_literal(1), IterableType(INT, ordered=True))
            return [For(("i",), False, iterable, draw(block_strategy(inside)))]
        case "perform":
            helper = draw(st.sampled_from(context.helpers))
            result = LocalPlace("k", INT) if draw(st.booleans()) else None
            return [CallStmt(call(helper, draw(int_exprs(inner))), result)]
        case _:
            return [Fail("this must not happen")] if draw(st.integers(0, 2)) == 0 else []


@st.composite
def helper_strategy(draw: st.DrawFn, name: str, context: BodyContext) -> Function:
    """Draw a helper from an integer `k` to an integer."""
    body = draw(block_strategy(replace(context, ints=("k",), returns=True)))
    last = Return(draw(int_exprs(replace(context, ints=("k",), depth=1))))
    return function(name, *body, last, parameters=(parameter("k", INT),), result=INT)


@st.composite
def action_strategy(draw: st.DrawFn) -> Function:
    """Draw an action with one sort parameter, `p`."""
    pure = draw(helper_strategy("measure", BodyContext(depth=2, writes=False)))
    inner = BodyContext(depth=2, elements=(), pure=(pure,))
    helper = draw(helper_strategy("change", inner))
    context = BodyContext(
        ints=("k",), elements=("p",), helpers=(helper,), pure=(pure,), depth=3, returns=False
    )
    start = assign_local("k", draw(int_exprs(replace(context, ints=(), depth=1))))
    body = draw(block_strategy(context))
    return function("act", start, *body, parameters=(parameter("p"),))


@st.composite
def claim_strategy(draw: st.DrawFn) -> Function:
    """Draw a claim with sort parameters `p` and `e`; loops shadow `e`."""
    context = BodyContext(ints=("k",), elements=("p", "e"), depth=3, writes=False, chooses=False)
    pure = draw(helper_strategy("measure", replace(context, elements=(), depth=2)))
    pure = replace(pure, body=without_guards(pure.body))
    context = replace(context, pure=(pure,))
    body = [
        assign_local("k", draw(int_exprs(replace(context, ints=(), depth=1)))),
        *without_guards(draw(block_strategy(context))),
        If(draw(bool_exprs(context)), (Return(draw(bool_exprs(context))),), ()),
        *without_guards(draw(block_strategy(context))),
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
def state_strategy(draw: st.DrawFn) -> State:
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
