"""The textual explanation of a violated claim."""

from __future__ import annotations

from modelcheck.ir.claims import ClaimKind
from modelcheck.ir.expr import (
    And,
    Arith,
    ArithOp,
    Call,
    Compare,
    Conditional,
    Domain,
    Expr,
    FieldRead,
    Generator,
    ListLiteral,
    Literal,
    Local,
    Membership,
    Not,
    Or,
    Quantified,
    Quantifier,
    Relation,
)
from modelcheck.ir.module import Claim, Field, Module, Typed
from modelcheck.ir.stmt import Function, Parameter, Return
from modelcheck.ir.types import BOOL, INT, NONE, IterableType, ListType, SetType, SortType
from modelcheck.ir.values import Atom
from modelcheck.report.explanations.violations import explain_violation
from modelcheck.results.verdict import PropertyResult, Violated
from modelcheck.semantics.trace import Binding, Step, Trace
from modelcheck.source.span import SourceFile, Span

P = SortType("P", 2, symmetric=False)
P1, P2 = Atom("P", "P1", 0), Atom("P", "P2", 1)
N = FieldRead("n", old=False, type=INT)
DONE = FieldRead("done", old=False, type=SetType(P))
SMALL = Compare(Relation.LT, N, Literal(2, INT))
LARGE = Compare(Relation.GT, N, Literal(5, INT))
IN_DONE = Membership(Local("p", P), DONE)
EACH = (
    Generator(
        ("p",), unpack=False, iterable=Domain(P, IterableType(P, ordered=True)), conditions=()
    ),
)


def module(condition: Expr, kind: ClaimKind = ClaimKind.INVARIANT) -> Typed:
    function = Function("claim", (Parameter("a", P),), (Return(condition),), BOOL)
    return Typed(
        Module(
            name="Spec",
            path="spec.py",
            doc="",
            named=(),
            constants=(),
            parameters=(),
            fields=(Field("n", INT), Field("done", SetType(P))),
            init=Function("start", (), (), None),
            actions=(),
            claims=(Claim(kind, function, over_steps=False),),
        )
    )


def explanation_lines(condition: Expr, binding: Binding = ()) -> list[str]:
    trace = Trace((Step(None, (), (), (3, frozenset({P1}))),))
    result = PropertyResult("claim", ClaimKind.INVARIANT, Violated(trace, binding))
    return explain_violation(module(condition), {}, result, 80)


def test_a_comparison_shows_both_sides() -> None:
    assert explanation_lines(SMALL) == ["this is false:", "  n < 2    3 < 2"]


def test_the_binding_comes_first() -> None:
    assert explanation_lines(SMALL, (("a", P1),))[0] == "with a = P1, this is false:"


def test_a_conjunction_shows_only_its_false_conjunct() -> None:
    assert explanation_lines(And((LARGE, Not(SMALL)))) == ["this is false:", "  n > 5    3 > 5"]


def test_a_disjunction_shows_every_disjunct() -> None:
    assert explanation_lines(Or((SMALL, LARGE))) == [
        "both are false:",
        "  n < 2    3 < 2",
        "  n > 5    3 > 5",
    ]


def test_a_negation_shows_its_true_operand() -> None:
    small = Compare(Relation.LT, N, Literal(9, INT))
    assert explanation_lines(Not(small)) == ["this is true:", "  n < 9    3 < 9"]
    assert explanation_lines(Or((SMALL, Not(small)))) == [
        "both are false:",
        "  n < 2        3 < 2",
        "  not n < 9    3 < 9",
    ]


def test_a_negated_boolean_local_is_shown_without_a_value() -> None:
    trace = Trace((Step(None, (), (), (3, frozenset({P1}))),))
    busy = Local("busy", BOOL)
    result = PropertyResult("claim", ClaimKind.INVARIANT, Violated(trace, (("busy", True),)))
    assert explain_violation(module(Or((SMALL, Not(busy)))), {}, result, 80) == [
        "with busy = True, both are false:",
        "  n < 2    3 < 2",
        "  not busy",
    ]


def test_membership_shows_the_element_and_the_set() -> None:
    every = Quantified(Quantifier.ALL, IN_DONE, EACH)
    assert explanation_lines(every) == ["for p = P2, this is false:", "  p in done    P2 in {P1}"]


def test_a_false_any_is_explained_for_every_element() -> None:
    some = Quantified(Quantifier.ANY, SMALL, EACH)
    assert explanation_lines(some) == [
        "this is false, element by element:",
        "  any(n < 2 for p in P)",
        "  p = P1: n < 2    3 < 2",
        "  p = P2: n < 2    3 < 2",
    ]


def test_a_conditional_shows_the_branch_and_why_it_was_taken() -> None:
    assert explanation_lines(Conditional(LARGE, LARGE, SMALL, BOOL)) == [
        "this is false:",
        "  n > 5    3 > 5",
        "and this is false:",
        "  n < 2    3 < 2",
    ]


def test_a_helper_is_shown_by_name() -> None:
    helper = Function("settled", (Parameter("p", P),), (Return(IN_DONE),), BOOL)
    call = Call(helper, (Local("a", P),), old=False, type=BOOL)
    assert explanation_lines(call, (("a", P2),)) == [
        "with a = P2, in settled(P2), this is false:",
        "  p in done    P2 in {P1}",
    ]


def test_long_arguments_of_a_helper_are_abbreviated() -> None:
    many = ListLiteral((N,) * 20, ListType(INT))
    parameters = (Parameter("p", P), Parameter("many", ListType(INT)))
    helper = Function("settled", parameters, (Return(IN_DONE),), BOOL)
    call = Call(helper, (Local("a", P), many), old=False, type=BOOL)
    assert (
        explanation_lines(call, (("a", P2),))[0]
        == "with a = P2, in settled(P2, ...), this is false:"
    )


def test_a_clause_is_shown_as_it_is_written() -> None:
    source = SourceFile("spec.py", "return (\n    self.n\n    <   2\n)\n")
    span = Span("spec.py", 2, 5, 3, 10)
    written = Compare(Relation.LT, N, Literal(2, INT), span=span)
    trace = Trace((Step(None, (), (), (3, frozenset({P1}))),))
    result = PropertyResult("claim", ClaimKind.INVARIANT, Violated(trace, ()))
    lines = explain_violation(module(written), {"spec.py": source}, result, 80)
    assert lines == ["this is false:", "  self.n < 2    3 < 2"]


def test_a_deadlock_says_why_the_state_is_not_final() -> None:
    trace = Trace((Step(None, (), (), (3, frozenset({P1}))),))
    result = PropertyResult("deadlock", ClaimKind.DEADLOCK, Violated(trace, ()))
    assert explain_violation(module(SMALL, ClaimKind.FINAL), {}, result, 80) == [
        "deadlock: no action is enabled in the last state, and it is not final:",
        "  claim with a = P1: this is false:",
        "    n < 2    3 < 2",
    ]
    assert explain_violation(module(SMALL), {}, result, 80) == [
        "deadlock: no action is enabled in the last state (use @final to allow",
        "termination)",
    ]


def test_an_evaluation_error_says_what_was_raised() -> None:
    trace = Trace((Step(None, (), (), None, "n is 4, outside 0..3"),))
    violated = Violated(trace, (), "n is 4, outside 0..3")
    result = PropertyResult("evaluation", ClaimKind.EVALUATION, violated)
    assert explain_violation(module(SMALL), {}, result, 80) == ["n is 4, outside 0..3"]


def test_a_claim_that_raises_shows_the_failing_expression_and_its_values() -> None:
    by_zero = Arith(ArithOp.FLOORDIV, Literal(6, INT), Arith(ArithOp.SUB, N, Literal(3, INT)))
    claim = Quantified(
        Quantifier.ALL, Or((Not(IN_DONE), Compare(Relation.LT, by_zero, Literal(9, INT)))), EACH
    )
    trace = Trace((Step(None, (), (), (3, frozenset({P1}))),))
    violated = Violated(trace, (("a", P2),), "claim raises ...", "claim")
    result = PropertyResult("evaluation", ClaimKind.EVALUATION, violated)
    assert explain_violation(module(claim), {}, result, 80) == [
        "claim raises ...",
        "with a = P2, this raises:",
        "  6 // (n - 3)    6 // 0",
    ]


def test_not_in_and_is_none_are_shown_as_written() -> None:
    source = SourceFile("spec.py", "P1 not in self.done\nself.n is None\n")
    inside = Membership(Literal(P1, P), DONE, span=Span("spec.py", 1, 1, 1, 20))
    trace = Trace((Step(None, (), (), (3, frozenset({P1}))),))
    result = PropertyResult("claim", ClaimKind.INVARIANT, Violated(trace, ()))
    lines = explain_violation(module(Not(inside)), {"spec.py": source}, result, 80)
    assert lines == ["this is false:", "  P1 not in self.done    P1 not in {P1}"]
    nothing = Compare(Relation.EQ, N, Literal(None, NONE), span=Span("spec.py", 2, 1, 2, 15))
    lines = explain_violation(module(nothing), {"spec.py": source}, result, 80)
    assert lines == ["this is false:", "  self.n is None    3 is None"]
