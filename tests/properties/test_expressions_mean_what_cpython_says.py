"""Random expressions, built as IR and as Python source, evaluate to the same value."""

from __future__ import annotations

from collections import Counter
from collections.abc import Callable, Iterable
from dataclasses import dataclass
from enum import Enum
from typing import Any, NamedTuple, TypeAlias, cast

import pytest
from hypothesis import given, settings
from hypothesis import strategies as st
from support.fuzzing import example_count

from modelcheck.ir.expr import (
    And,
    Arith,
    ArithOp,
    Attribute,
    BagBinary,
    BagOp,
    Compare,
    Concat,
    Conditional,
    Convert,
    CountOf,
    Expr,
    Extremum,
    Generator,
    GetOr,
    Index,
    IndexOf,
    Items,
    Keys,
    ListComprehension,
    ListLiteral,
    Literal,
    Local,
    Lookup,
    MakeRecord,
    MapComprehension,
    MapLiteral,
    MapValues,
    Membership,
    Merge,
    MinMax,
    Negate,
    Not,
    Or,
    Quantified,
    Quantifier,
    Range,
    Relation,
    Reversed,
    SetBinary,
    SetComprehension,
    SetLiteral,
    SetOp,
    Size,
    Slice,
    Sorted,
    Sum,
    Total,
    UniqueElement,
)
from modelcheck.ir.types import (
    BOOL,
    INT,
    BagType,
    IterableType,
    ListType,
    MapType,
    RecordType,
    SetType,
    TupleType,
    Type,
)
from modelcheck.ir.values import BagValue, MapValue, Record, Value
from modelcheck.lang import the
from modelcheck.semantics.interpreter.environment import Env, EvaluationError
from modelcheck.semantics.interpreter.evaluation import evaluate

pytestmark = [
    pytest.mark.thorough,
    pytest.mark.no_cover,  # coverage nearly doubles the time
]


class Pair(NamedTuple):
    a: int
    b: int


class Kind(Enum):
    """The types of generated expressions."""

    INT, BOOL, PAIR, LIST, PAIRS, SET, MAP, BAG, RANGE = range(9)
    ORDERED, UNORDERED, ENTRIES = range(9, 12)


PAIR = RecordType("Pair", (("a", INT), ("b", INT)))
LIST, PAIRS, SET = ListType(INT), ListType(PAIR), SetType(INT)
MAP, BAG = MapType(INT, INT), BagType(INT)
ORDERED, UNORDERED = IterableType(INT, ordered=True), IterableType(INT, ordered=False)
ENTRIES = IterableType(TupleType((INT, INT)), ordered=False)

Scope: TypeAlias = tuple[str, ...]
"""The integer variables in scope."""

ExprWithSource: TypeAlias = tuple[Expr, str]
"""An expression and its source text."""

Draw: TypeAlias = Callable[[st.SearchStrategy[Any]], Any]  # Any: as Hypothesis types `draw`


@dataclass(frozen=True)
class Rule:
    """A production: `node(*before, *operands, *after)`, and a format string for its source."""

    operands: tuple[Kind, ...]
    text: str
    node: Callable[..., Expr]
    before: tuple[object, ...] = ()
    after: tuple[object, ...] = ()


@dataclass(frozen=True)
class Comprehension:
    """A comprehension production: `node(*before, *parts, generators, *after)`.

    Over sets and dicts, iteration order decides which error comes first, which value wins, and
    whether `any` sees an error. Only productions that are `blind` to order iterate over them.
    """

    parts: tuple[Kind, ...]
    text: str
    node: Callable[..., Expr]
    before: tuple[object, ...] = ()
    after: tuple[object, ...] = ()
    blind: bool = False


K = Kind
NUMBERS = (K.LIST, K.SET, K.RANGE, K.ORDERED, K.UNORDERED)
COMPARED = (K.INT, K.PAIR, K.LIST, K.PAIRS, K.SET, K.BAG)


def conditional(then: Expr, test: Expr, otherwise: Expr, type_: Type) -> Expr:
    return Conditional(test, then, otherwise, type_)


def sorted_descending(operand: Expr) -> Expr:
    return Sorted(operand, descending=True, type=LIST)


def slice_to(operand: Expr, stop: Expr) -> Expr:
    return Slice(operand, None, stop, LIST)


def list_reversed(operand: Expr) -> Expr:
    return Convert(Reversed(operand, ORDERED), LIST)


def pair_record(a: Expr, b: Expr) -> Expr:
    return MakeRecord((a, b), PAIR)


def int_list_literal(*elements: Expr) -> Expr:
    return ListLiteral(elements, LIST)


def pair_list_literal(*elements: Expr) -> Expr:
    return ListLiteral(elements, PAIRS)


def set_literal(*elements: Expr) -> Expr:
    return SetLiteral(elements, SET)


def map_literal(key: Expr, value: Expr, other: Expr, another: Expr) -> Expr:
    return MapLiteral(((key, value), (other, another)), MAP)


def conjunction(*operands: Expr) -> Expr:
    return And(operands)


def disjunction(*operands: Expr) -> Expr:
    return Or(operands)


def rules_for_operands(
    kinds: Iterable[tuple[Kind, ...]],
    text: str,
    node: Callable[..., Expr],
    *before: object,
    after: tuple[object, ...] = (),
) -> list[Rule | Comprehension]:
    """Return one rule per tuple of operand kinds."""
    return [Rule(operands, text, node, before, after) for operands in kinds]


def infix_rules(
    kinds: Iterable[Kind], node: Callable[..., Expr], ops: Iterable[Enum], *after: object
) -> list[Rule | Comprehension]:
    """Return one rule per operator and operand kind."""
    return [
        Rule((kind, kind), f"({{}} {op.value} {{}})", node, (op,), after)
        for op in ops
        for kind in kinds
    ]


ONE = [(kind,) for kind in NUMBERS]

RULES: dict[Kind, list[Rule | Comprehension]] = {
    K.INT: [
        *infix_rules((K.INT,), Arith, ArithOp),
        Rule((K.INT,), "(-{})", Negate),
        *rules_for_operands(((K.LIST,), (K.SET,), (K.MAP,), (K.RANGE,)), "len({})", Size),
        Rule((K.BAG,), "{}.total()", Total),
        Rule((K.PAIR,), "{}.b", Attribute, after=("b", INT)),
        Rule((K.MAP, K.INT), "{}[{}]", Lookup, after=(INT,)),
        Rule((K.MAP, K.INT, K.INT), "{}.get({}, {})", GetOr, after=(INT,)),
        Rule((K.LIST, K.INT), "{}[{}]", Index, after=(INT,)),
        Rule((K.LIST, K.INT), "{}.count({})", CountOf),
        Rule((K.BAG, K.INT), "{}[{}]", CountOf),
        Rule((K.LIST, K.INT), "{}.index({})", IndexOf),
        *rules_for_operands(ONE, "sum({})", Sum),
        Rule((K.SET,), "the({})", UniqueElement, after=(None, INT)),
        *rules_for_operands(ONE, "min({})", MinMax, Extremum.MIN, after=(None, INT)),
        *rules_for_operands(ONE, "max({})", MinMax, Extremum.MAX, after=(None, INT)),
        Rule((K.SET, K.INT), "the({}, default={})", UniqueElement, after=(INT,)),
        Rule((K.SET, K.INT), "min({}, default={})", MinMax, (Extremum.MIN,), (INT,)),
        Rule((K.ORDERED, K.INT), "max({}, default={})", MinMax, (Extremum.MAX,), (INT,)),
        Rule((K.INT, K.BOOL, K.INT), "({} if {} else {})", conditional, after=(INT,)),
    ],
    K.BOOL: [
        Rule((K.BOOL,), "(not {})", Not),
        Rule((K.BOOL, K.BOOL, K.BOOL), "({} and {} and {})", conjunction),
        Rule((K.BOOL, K.BOOL), "({} or {})", disjunction),
        *infix_rules(COMPARED, Compare, Relation),
        *infix_rules((K.MAP,), Compare, (Relation.EQ, Relation.NE)),
        *rules_for_operands(
            [(K.INT, kind) for kind in (*NUMBERS, K.MAP, K.BAG)], "({} in {})", Membership
        ),
        Rule((K.PAIR, K.PAIRS), "({} in {})", Membership),
        Comprehension((K.BOOL,), "all({} {})", Quantified, (Quantifier.ALL,)),
        Comprehension((K.BOOL,), "any({} {})", Quantified, (Quantifier.ANY,)),
        Rule((K.BOOL, K.BOOL, K.BOOL), "({} if {} else {})", conditional, after=(BOOL,)),
    ],
    K.PAIR: [Rule((K.INT, K.INT), "Pair({}, {})", pair_record)],
    K.LIST: [
        Rule((K.INT, K.INT), "[{}, {}]", int_list_literal),
        Rule((K.LIST, K.LIST), "({} + {})", Concat, after=(LIST,)),
        Rule((K.LIST, K.INT), "{}[{}:]", Slice, after=(None, LIST)),
        Rule((K.LIST, K.INT), "{}[:{}]", slice_to),
        Rule((K.LIST, K.INT, K.INT), "{}[{}:{}]", Slice, after=(LIST,)),
        *rules_for_operands(ONE, "sorted({})", Sorted, after=(False, LIST)),
        Rule((K.SET,), "sorted({}, reverse=True)", sorted_descending),
        Rule((K.LIST,), "list(reversed({}))", list_reversed),
        Rule((K.RANGE,), "list({})", Convert, after=(LIST,)),
        Comprehension((K.INT,), "[{} {}]", ListComprehension, after=(LIST,)),
    ],
    K.PAIRS: [
        Rule((), "[]", pair_list_literal),
        Rule((K.PAIR, K.PAIR), "[{}, {}]", pair_list_literal),
    ],
    K.SET: [
        Rule((K.INT, K.INT), "{{{}, {}}}", set_literal),
        *infix_rules((K.SET,), SetBinary, SetOp, SET),
        *rules_for_operands(((K.LIST,), (K.ORDERED,)), "set({})", Convert, after=(SET,)),
        Comprehension((K.INT,), "{{{} {}}}", SetComprehension, after=(SET,), blind=True),
    ],
    K.MAP: [
        Rule((K.INT, K.INT, K.INT, K.INT), "{{{}: {}, {}: {}}}", map_literal),
        Rule((K.MAP, K.MAP), "({} | {})", Merge, after=(MAP,)),
        Rule((K.PAIRS,), "dict({})", Convert, after=(MAP,)),
        Comprehension((K.INT, K.INT), "{{{}: {} {}}}", MapComprehension, after=(MAP,)),
    ],
    K.BAG: [
        *infix_rules((K.BAG,), BagBinary, [op for op in BagOp if op is not BagOp.UPDATE], BAG),
        Rule((K.BAG, K.BAG), "updated({}, {})", BagBinary, (BagOp.UPDATE,), (BAG,)),
        Rule((K.LIST,), "Counter({})", Convert, after=(BAG,)),
    ],
    K.ORDERED: [Comprehension((K.INT,), "({} {})", ListComprehension, after=(ORDERED,))],
    K.UNORDERED: [
        Rule((K.MAP,), "{}.keys()", Keys, after=(UNORDERED,)),
        Rule((K.MAP,), "{}.values()", MapValues, after=(UNORDERED,)),
    ],
    K.ENTRIES: [Rule((K.MAP,), "{}.items()", Items, after=(ENTRIES,))],
}

NAMED: dict[Kind, ExprWithSource] = {
    K.PAIR: (Local("pair", PAIR), "pair"),
    K.LIST: (Local("items", LIST), "items"),
    K.PAIRS: (Local("pairs", PAIRS), "pairs"),
    K.SET: (Local("members", SET), "members"),
    K.MAP: (Local("mapping", MAP), "mapping"),
    K.BAG: (Local("bag", BAG), "bag"),
    K.ORDERED: (Reversed(Local("items", LIST), ORDERED), "reversed(items)"),
    K.UNORDERED: (Keys(Local("mapping", MAP), UNORDERED), "mapping.keys()"),
    K.ENTRIES: (Items(Local("mapping", MAP), ENTRIES), "mapping.items()"),
}


def draw_expression(draw: Draw, kind: Kind, depth: int, scope: Scope) -> ExprWithSource:
    """Draw an expression of at most `depth` levels."""
    if kind is K.RANGE:
        # Use only leaves, which are small, to keep ranges short.
        (start, first), (stop, last), (step, by) = (
            _draw_leaf(draw, K.INT, scope) for _ in range(3)
        )
        return Range(start, stop, step, ORDERED), f"range({first}, {last}, {by})"
    if depth == 0:
        return _draw_leaf(draw, kind, scope)
    rule = draw(st.sampled_from(RULES[kind]))
    if isinstance(rule, Comprehension):
        generators, text, inner = _draw_generators(draw, depth - 1, scope, blind=rule.blind)
        parts = [draw_expression(draw, part, depth - 1, inner) for part in rule.parts]
        texts = [text for _, text in parts]
        built = rule.node(*rule.before, *(part for part, _ in parts), generators, *rule.after)
        return built, rule.text.format(*texts, text)
    parts = [draw_expression(draw, part, depth - 1, scope) for part in rule.operands]
    built = rule.node(*rule.before, *(part for part, _ in parts), *rule.after)
    return built, rule.text.format(*(text for _, text in parts))


def _draw_leaf(draw: Draw, kind: Kind, scope: Scope) -> ExprWithSource:
    if kind is K.BOOL:
        value: bool = draw(st.booleans())
        return Literal(value, BOOL), str(value)
    if kind is not K.INT:
        return NAMED[kind]
    if draw(st.booleans()):
        name: str = draw(st.sampled_from(scope))
        return Local(name, INT), name
    number: int = draw(st.integers(-2, 3))
    return Literal(number, INT), f"({number})"


def _draw_generators(
    draw: Draw, depth: int, scope: Scope, *, blind: bool
) -> tuple[tuple[Generator, ...], str, Scope]:
    generators: list[Generator] = []
    texts: list[str] = []
    sources = [K.LIST, K.PAIRS, K.RANGE, K.ORDERED, *([K.SET, K.ENTRIES] if blind else [])]
    for _ in range(draw(st.integers(1, 2))):
        kind = draw(st.sampled_from(sources))
        pairs = kind in (K.PAIRS, K.ENTRIES)
        names = tuple(f"{letter}{len(scope)}" for letter in ("vw" if pairs else "v"))
        iterable, source = draw_expression(draw, kind, depth, scope)
        scope = (*scope, *names)
        tests = [draw_expression(draw, K.BOOL, depth, scope)] if draw(st.booleans()) else []
        generators.append(Generator(names, pairs, iterable, tuple(test for test, _ in tests)))
        conditions = "".join(f" if {test}" for _, test in tests)
        texts.append(f"for {', '.join(names)} in {source}{conditions}")
    return tuple(generators), " ".join(texts), scope


@st.composite
def expressions_with_source(draw: Draw) -> ExprWithSource:
    kind = draw(st.sampled_from((K.INT, K.BOOL, K.LIST, K.SET, K.MAP, K.BAG)))
    return draw_expression(draw, kind, 3, ("x", "y"))


small = st.integers(-2, 3)
namespaces = st.fixed_dictionaries(
    {
        "x": small,
        "y": small,
        "pair": st.builds(Pair, small, small),
        "items": st.lists(small, max_size=4),
        "pairs": st.lists(st.builds(Pair, small, small), max_size=3),
        "members": st.sets(small, max_size=4),
        "mapping": st.dictionaries(small, small, max_size=4),
        "bag": st.dictionaries(small, small.filter(bool), max_size=4).map(Counter),
    }
)


def updated(bag: Counter[int], other: Counter[int]) -> Counter[int]:
    """Return `bag` after `bag.update(other)`, which is not an expression in Python."""
    later = Counter(bag)
    later.update(other)
    return later


def to_ir_value(obj: object) -> Value:
    """Convert a Python object to an IR value."""
    match obj:
        case bool() | int():
            return obj
        case Pair(a, b):
            return Record("Pair", ("a", "b"), (a, b))
        case Counter():
            return BagValue(cast("Counter[int]", obj).items())
        case dict():
            return MapValue(cast("dict[int, int]", obj).items())
        case set():
            return frozenset(cast("set[int]", obj))
        case list():
            return tuple(map(to_ir_value, cast("list[object]", obj)))
        case _:
            message = f"no value for {obj!r}"
            raise NotImplementedError(message)


@settings(max_examples=example_count(500, 1000), deadline=None)
@given(expressions_with_source(), namespaces)
def test_an_expression_has_the_value_of_cpython_or_both_raise(
    both: ExprWithSource, namespace: dict[str, object]
) -> None:
    expr, text = both
    env = Env({}, {name: to_ir_value(obj) for name, obj in namespace.items()})
    functions = {"Pair": Pair, "Counter": Counter, "the": the, "updated": updated}
    try:
        expected = to_ir_value(eval(text, {**functions, **namespace}))  # noqa: S307  # generated by this test
    except (ArithmeticError, LookupError, ValueError):
        try:
            value = evaluate(expr, env)
        except EvaluationError:
            return
        message = f"CPython raises, the interpreter gives {value}: {text}"
        raise AssertionError(message) from None
    value = evaluate(expr, env)
    assert (value, type(value)) == (expected, type(expected)), text
