"""The IR pretty-printer: minimal parentheses, and lines wrapped at 100 columns."""

from __future__ import annotations

from dataclasses import replace

import pytest
from support.ir_builder import (
    P,
    assign_field,
    assign_local,
    bool_literal,
    call,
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
    module,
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
    Attribute,
    Conditional,
    Convert,
    CountOf,
    Expr,
    Extremum,
    Fold,
    GetOr,
    IsInstance,
    Items,
    Keys,
    Let,
    ListComprehension,
    ListLiteral,
    Literal,
    MakeTuple,
    MapComprehension,
    MapLiteral,
    MapValues,
    MinMax,
    Narrow,
    Negate,
    Not,
    OneOf,
    Or,
    Range,
    Removed,
    Reversed,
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
from modelcheck.ir.printer.expressions import show_expr
from modelcheck.ir.printer.modules import WIDTH, show_normal, show_typed
from modelcheck.ir.stmt import Break, CallStmt, Continue, Fail, For, If, LocalPlace, Require, Return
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
)
from modelcheck.passes.normal_form import normalise
from modelcheck.source.span import Span

p, n, seen, count, log = (
    local("p", P),
    read_field("n"),
    read_field("seen"),
    read_field("count"),
    read_field("log"),
)
done = read_field("done")
INTS = IterableType(INT, ordered=True)
ENTRY = RecordType("Entry", (("number", INT), ("agreed", BOOL)))
BAG = BagType(P, 3)
PAIR = TupleType((INT, BOOL))


def times(left: Expr, right: Expr) -> Expr:
    return Arith(ArithOp.MUL, left, right)


@pytest.mark.parametrize(
    ("expr", "text"),
    [
        (minus(minus(n, int_literal(1)), int_literal(2)), "n - 1 - 2"),
        (minus(n, minus(int_literal(1), int_literal(2))), "n - (1 - 2)"),
        (times(plus(n, int_literal(1)), int_literal(2)), "(n + 1) * 2"),
        (plus(times(n, int_literal(2)), int_literal(1)), "n * 2 + 1"),
        (Negate(plus(n, int_literal(1))), "-(n + 1)"),
        (minus(n, int_literal(-1)), "n - -1"),
        (Not(membership(p, seen)), "p not in seen"),
        (Not(And((done, done))), "not (done and done)"),
        (And((Or((done, done)), Not(done))), "(done or done) and not done"),
        (Or((And((done, done)), done)), "done and done or done"),
        (less(Conditional(done, n, int_literal(1), INT), n), "(n if done else 1) < n"),
        (
            Conditional(done, n, Conditional(done, n, n, INT), INT),
            "n if done else n if done else n",
        ),
        (less(map_lookup(count, p), Size(seen)), "count[p] < len(seen)"),
        (union(seen, set_difference(seen, set_of(p))), "seen | seen - {p}"),
        (set_difference(seen, union(seen, seen)), "seen - (seen | seen)"),
        (set_of(), "set()"),
        (SetLiteral((), SetType(P, frozen=True)), "frozenset()"),
        (Literal(frozenset(), SetType(P)), "set()"),
        (MapLiteral(((p, int_literal(1)),), MapType(P, INT, frozen=True)), "Map({p: 1})"),
        (
            MapComprehension(p, int_literal(0), (for_clause("p", sort_domain()),), MapType(P, INT)),
            "{p: 0 for p in P}",
        ),
        (
            SetComprehension(p, (for_clause("p", log, done, done),), SetType(P)),
            "{p for p in log if done if done}",
        ),
        (
            Sum(generator_expr(map_lookup(count, p), for_clause("p", sort_domain()))),
            "sum(count[p] for p in P)",
        ),
        (ListComprehension(p, (for_clause("p", log),), ListType(P)), "[p for p in log]"),
        (forall(membership(p, seen), for_clause("p", log)), "all(p in seen for p in log)"),
        (
            UniqueElement(generator_expr(p, for_clause("p", log)), sort_literal(0), P),
            "the((p for p in log), default=P1)",
        ),
        (MinMax(Extremum.MAX, MapValues(count, INTS), None, INT), "max(count.values())"),
        (Keys(count, IterableType(P, ordered=False)), "count"),
        (Items(count, IterableType(PAIR, ordered=False)), "count.items()"),
        (GetOr(count, p, int_literal(0), INT), "count.get(p, 0)"),
        (CountOf(log, p), "log.count(p)"),
        (CountOf(local("bag", BAG), p), "bag[p]"),
        (Total(local("bag", BAG)), "bag.total()"),
        (Slice(log, None, n, ListType(P)), "log[: n]"),
        (Slice(log, int_literal(1), None, ListType(P)), "log[1:]"),
        (Range(int_literal(0), n, int_literal(1), INTS), "range(n)"),
        (Range(int_literal(1), n, int_literal(1), INTS), "range(1, n)"),
        (Range(n, int_literal(0), int_literal(-1), INTS), "range(n, 0, -1)"),
        (Sorted(log, descending=True, type=ListType(P)), "sorted(log, reverse=True)"),
        (Reversed(log, IterableType(P, ordered=True)), "reversed(log)"),
        (Convert(log, SetType(P)), "set(log)"),
        (
            OneOf(Subsets(seen, int_literal(1), None, ListType(SetType(P))), SetType(P)),
            "oneof(subsets(seen, min=1))",
        ),
        (Subsets(seen, n, n, ListType(SetType(P))), "subsets(seen, size=n)"),
        (Subsets(seen, int_literal(1), n, ListType(SetType(P))), "subsets(seen, min=1, max=n)"),
        (Attribute(local("entry", ENTRY), "number", INT), "entry.number"),
        (Narrow(local("entry", ENTRY), ENTRY), "entry"),
        (IsInstance(local("entry", ENTRY), (ENTRY,)), "isinstance(entry, Entry)"),
        (read_field("seen", old=True), "old(self).seen"),
        (
            call(function("lead", parameters=(parameter("p"),), result=INT), p, old=True),
            "old(self).lead(p)",
        ),
        (Store(count, p, int_literal(1), MapType(P, INT)), "{**count, p: 1}"),
        (Store(log, int_literal(0), p, ListType(P)), "updated(log, 0, p)"),
        (Removed(seen, p, SetType(P)), "removed(seen, p)"),
        (Let("k", n, less(local("k"), int_literal(1)), BOOL), "let k = n in k < 1"),
        (MakeTuple((n, done), PAIR), "(n, done)"),
        (TupleItem(local("both", PAIR), 1, BOOL), "both[1]"),
        (ListLiteral((p, p), ListType(P)), "[p, p]"),
    ],
)
def test_an_expression_prints_as_python_with_minimal_parentheses(expr: Expr, text: str) -> None:
    assert show_expr(expr) == text


def test_a_fold_prints_its_accumulators_by_name() -> None:
    step = MakeTuple((plus(local("k"), int_literal(1)), done), PAIR)
    fold = Fold(("k", "end"), (int_literal(0), done), ("p",), log, step, local("end", BOOL), PAIR)
    text = "fold k = 0, end = done over p in log until end with k + 1, done"
    assert show_expr(fold) == text
    unpacking = replace(fold, unpack=True)
    assert show_expr(unpacking) == text.replace("over p in", "over p, in")
    last = TupleItem(local("loop", PAIR), 0, INT)
    assert show_expr(Let("loop", fold, last, INT)) == f"let loop = ({text}) in loop.k"


def test_spans_are_never_shown() -> None:
    here = Span("spec.py", 7, 1, 7, 9)
    assert show_expr(Not(done, span=here)) == "not done"


def test_a_typed_body_prints_like_its_source() -> None:
    helper = function(
        "grow", Return(plus(n, local("k"))), parameters=(parameter("k", INT),), result=INT
    )
    action = function(
        "act",
        Require(membership(p, seen)),
        assign_local("k", int_literal(1)),
        assign_local("k", int_literal(2)),
        If(done, (Fail("twice"),), (CallStmt(call(helper, n), LocalPlace("k", INT)),)),
        For(("q",), unpack=False, iterable=log, body=(If(done, (Break(),), (Continue(),)),)),
        parameters=(parameter("p"),),
        doc="Do it.\n\nAnd more.",
    )
    assert (
        show_typed(module(action, doc="A sample."))
        == HEADER
        + """\
init start()
  pass

action act(p: P)
  Do it.
  require(p in seen)
  k: int = 1
  k = 2
  if done:
    fail("twice")
  else:
    k = grow(n)
  for q in log:
    if done:
      break
    else:
      continue

helper grow(k: int) -> int
  return n + k
"""
    )


HEADER = """\
spec Sample
  A sample.
  parameters  P = 3

  sort      P      3 elements, ordered
  field     n      0..4
  field     done   bool
  field     seen   set[P]
  field     count  dict[P, 0..4]
  field     heard  dict[P, set[P]]
  field     log    list[P, at most 3]

"""


def test_a_normalised_spec_prints_actions_then_claims() -> None:
    action = function("act", Require(done), assign_field("n", int_literal(1)), doc="Do it.")
    claim = function("safe", Return(membership(p, seen)), parameters=(parameter("p"),), result=BOOL)
    assert (
        show_normal(normalise(module(action, claims=(claim,), doc="A sample.")))
        == HEADER
        + """\
init start()
  then  nothing changes

action act()
  Do it.
  when  done
  then  n' = 1

invariant safe(p: P)
  holds p in seen
"""
    )


def test_long_lines_are_wrapped_with_leading_operators() -> None:
    parts = tuple(forall(membership(p, seen), for_clause("p", log)) for _ in range(4))
    action = function(
        "act", Require(And((*parts, bool_literal(value=True)))), assign_field("n", Size(And(parts)))
    )
    text = show_typed(module(action))
    assert max(map(len, text.splitlines())) <= WIDTH
    assert "\n      and all(p in seen for p in log)\n" in text
