"""Explanations of a false claim: only the responsible subexpressions, with their values."""

from __future__ import annotations

from modelcheck.ir.claims import ClaimKind
from modelcheck.ir.expr import (
    And,
    Arith,
    ArithOp,
    Call,
    Compare,
    Conditional,
    Expr,
    FieldRead,
    Generator,
    Let,
    Literal,
    Local,
    Membership,
    Not,
    Or,
    Quantified,
    Quantifier,
    Relation,
)
from modelcheck.ir.module import Claim, Field, Module
from modelcheck.ir.stmt import (
    Assign,
    For,
    Function,
    If,
    LocalPlace,
    Parameter,
    Return,
    Stmt,
)
from modelcheck.ir.types import BOOL, INT, ListType, SetType
from modelcheck.semantics.interpreter.environment import Env
from modelcheck.semantics.truth_explanation import (
    AllOperands,
    Branch,
    CallExplanation,
    ElementExplanation,
    Elements,
    Explanation,
    Fact,
    Witness,
    explain_claim,
    explain_expr,
)

LIST = ListType(INT)
TRUE, FALSE = Literal(value=True, type=BOOL), Literal(value=False, type=BOOL)
X, Y, Q = Local("x", INT), Local("y", INT), Local("q", INT)
ENV = Env({}, {"x": 1, "y": 2})


def num(value: int) -> Literal:
    return Literal(value, INT)


def less(left: Expr, right: Expr) -> Compare:
    return Compare(Relation.LT, left, right)


def quantified(which: Quantifier, body: Expr, *values: int, where: Expr = TRUE) -> Quantified:
    """Return `which(body for q in [values] if where)`."""
    source = Literal(values, LIST)
    conditions = () if where is TRUE else (where,)
    return Quantified(
        which, body, (Generator(("q",), unpack=False, iterable=source, conditions=conditions),)
    )


def fact(compared: Compare, left: int, right: int, *, held: bool = False) -> Fact:
    return Fact(compared, held, ((compared.left, left), (compared.right, right)))


def claim(*body: Stmt) -> Claim:
    parameters = (Parameter("x", INT), Parameter("y", INT))
    return Claim(ClaimKind.INVARIANT, Function("claim", parameters, body, BOOL), over_steps=False)


def explain_body(*body: Stmt) -> Explanation:
    start = Function("start", (), (), None)
    fields = (Field("n", INT),)
    module = Module("M", "m.py", "", (), (), (), fields, start, (), ())
    return explain_claim(module, claim(*body), (("x", 1), ("y", 2)), (3,))


def test_a_comparison_is_explained_by_both_operands() -> None:
    assert explain_expr(less(Y, X), ENV) == fact(less(Y, X), 2, 1)


def test_membership_is_explained_by_the_element_and_the_container() -> None:
    numbers = Literal(frozenset({2, 3}), SetType(INT))
    explanation = explain_expr(Membership(X, numbers), ENV)
    assert explanation == Fact(
        Membership(X, numbers), truth=False, values=((X, 1), (numbers, frozenset({2, 3})))
    )


def test_a_false_and_is_explained_by_its_first_false_conjunct() -> None:
    expr = And((less(X, Y), less(Y, X), less(X, X)))
    assert explain_expr(expr, ENV) == fact(less(Y, X), 2, 1)


def test_the_first_operand_may_be_the_one_that_decides() -> None:
    assert explain_expr(And((less(Y, X), less(X, X))), ENV) == fact(less(Y, X), 2, 1)
    assert explain_expr(Or((less(X, Y), less(X, X))), ENV) == fact(less(X, Y), 1, 2, held=True)


def test_a_false_or_is_explained_by_every_disjunct() -> None:
    expr = Or((less(Y, X), less(X, X)))
    assert explain_expr(expr, ENV) == AllOperands(
        expr, truth=False, parts=(fact(less(Y, X), 2, 1), fact(less(X, X), 1, 1))
    )


def test_a_false_negation_is_explained_by_its_true_operand() -> None:
    inner = And((less(X, Y), less(X, num(5))))
    assert explain_expr(Not(inner), ENV) == AllOperands(
        inner,
        truth=True,
        parts=(fact(less(X, Y), 1, 2, held=True), fact(less(X, num(5)), 1, 5, held=True)),
    )
    assert explain_expr(Not(Or((less(Y, X), less(X, Y)))), ENV) == fact(less(X, Y), 1, 2, held=True)


def test_a_false_all_is_explained_by_the_first_witness() -> None:
    expr = quantified(Quantifier.ALL, less(Q, Y), 1, 5, 6)
    assert explain_expr(expr, ENV) == Witness(
        expr, truth=False, names=(("q", 5),), body=fact(less(Q, Y), 5, 2)
    )


def test_a_false_any_shows_a_few_of_its_elements() -> None:
    expr = quantified(Quantifier.ANY, less(Q, X), 5, 6, 7, 8, 9)
    shown = tuple(ElementExplanation((("q", q),), fact(less(Q, X), q, 1)) for q in (5, 6, 7))
    assert explain_expr(expr, ENV) == Elements(expr, truth=False, shown=shown, more=2)


def test_a_false_any_whose_filter_rejects_everything_shows_the_filter() -> None:
    expr = quantified(Quantifier.ANY, TRUE, 5, 6, where=less(Q, X))
    shown = tuple(ElementExplanation((("q", q),), fact(less(Q, X), q, 1)) for q in (5, 6))
    assert explain_expr(expr, ENV) == Elements(expr, truth=False, shown=shown, more=0)


def test_a_false_any_over_an_empty_collection_shows_no_elements() -> None:
    expr = quantified(Quantifier.ANY, TRUE)
    assert explain_expr(expr, ENV) == Elements(expr, truth=False, shown=(), more=0)


def test_a_negated_true_any_is_explained_by_its_witness() -> None:
    expr = quantified(Quantifier.ANY, less(X, Q), 0, 5)
    assert explain_expr(Not(expr), ENV) == Witness(
        expr, truth=True, names=(("q", 5),), body=fact(less(X, Q), 1, 5, held=True)
    )


def test_a_conditional_is_explained_by_its_test_and_the_branch_taken() -> None:
    expr = Conditional(less(X, Y), less(Y, X), TRUE, BOOL)
    test = fact(less(X, Y), 1, 2, held=True)
    assert explain_expr(expr, ENV) == Branch(
        less(Y, X), truth=False, tests=(test,), taken=fact(less(Y, X), 2, 1)
    )


def test_a_literal_branch_needs_no_explanation() -> None:
    expr = Conditional(less(X, Y), FALSE, TRUE, BOOL)
    test = fact(less(X, Y), 1, 2, held=True)
    assert explain_expr(expr, ENV) == Branch(FALSE, truth=False, tests=(test,), taken=None)


def test_a_helper_call_is_explained_by_its_arguments_and_body() -> None:
    body = (Return(less(Q, num(1))),)
    call = Call(Function("small", (Parameter("q", INT),), body, BOOL), (Y,), old=False, type=BOOL)
    assert explain_expr(call, ENV) == CallExplanation(
        call, truth=False, arguments=(("q", 2),), body=fact(less(Q, num(1)), 2, 1)
    )


def test_a_boolean_local_is_explained_by_its_value() -> None:
    ok = Local("ok", BOOL)
    assert explain_expr(ok, Env({}, {"ok": False})) == Fact(ok, truth=False, values=((ok, False),))


def test_a_let_is_explained_by_its_body() -> None:
    assert explain_expr(Let("q", num(7), less(Q, X), BOOL), ENV) == fact(less(Q, X), 7, 1)


def test_locals_of_a_claim_show_their_assigned_values() -> None:
    assignment = Assign(
        LocalPlace("q", INT), Arith(ArithOp.ADD, X, FieldRead("n", old=False, type=INT))
    )
    assert explain_body(assignment, Return(less(Q, Y))) == fact(less(Q, Y), 4, 2)


def test_a_return_inside_an_if_is_explained_by_the_test() -> None:
    inner = If(less(X, Y), (Return(FALSE),), ())
    assert explain_body(inner, Return(TRUE)) == Branch(
        FALSE, truth=False, tests=(fact(less(X, Y), 1, 2, held=True),), taken=None
    )


def test_a_skipped_early_return_is_part_of_the_explanation() -> None:
    early = If(less(Y, X), (Return(TRUE),), ())
    assert explain_body(early, Return(less(Y, num(0)))) == Branch(
        less(Y, num(0)),
        truth=False,
        tests=(fact(less(Y, X), 2, 1),),
        taken=fact(less(Y, num(0)), 2, 0),
    )


def test_a_skipped_early_return_of_the_same_value_is_omitted() -> None:
    early = If(less(Y, X), (Return(FALSE),), ())
    assert explain_body(early, Return(less(Y, num(0)))) == fact(less(Y, num(0)), 2, 0)


def test_a_return_inside_a_loop_names_the_element() -> None:
    body = (If(less(X, Q), (Return(FALSE),), ()),)
    loop = For(("q",), unpack=False, iterable=Literal((0, 5, 9), LIST), body=body)
    test = fact(less(X, Q), 1, 5, held=True)
    assert explain_body(loop, Return(TRUE)) == Branch(
        FALSE,
        truth=False,
        tests=(Witness(test.expr, truth=True, names=(("q", 5),), body=test),),
        taken=None,
    )
