"""A trace rendered as a table of steps."""

from __future__ import annotations

from modelcheck.ir.expr import (
    Call,
    Compare,
    Expr,
    ListLiteral,
    Literal,
    Local,
    OneOf,
    Relation,
    SetLiteral,
)
from modelcheck.ir.module import Action, Field, Module, Typed
from modelcheck.ir.stmt import (
    Assign,
    FieldPlace,
    Function,
    If,
    LocalPlace,
    Parameter,
    Return,
    Stmt,
)
from modelcheck.ir.types import INT, ListType, RecordType, SetType, SortType
from modelcheck.ir.values import Atom, Record, Value
from modelcheck.report.step_table import step_table
from modelcheck.report.terminal import RenderOptions
from modelcheck.report.traces.choice_labels import (
    ChoiceLabeler,
    choice_lines,
    nondeterministic_init_fields,
)
from modelcheck.semantics.trace import Step, Trace

P = SortType("P", 2, symmetric=False)
P1, P2 = Atom("P", "P1", 0), Atom("P", "P2", 1)
JOB = RecordType("Request", (("first", P), ("second", P)))
TWO = SetLiteral((Literal(1, INT), Literal(2, INT)), SetType(INT))
CHOICE = OneOf(TWO, INT)
TURN, LOG, X = FieldPlace("turn", INT), FieldPlace("log", INT), LocalPlace("x", INT)


def number(value: int) -> Expr:
    return Literal(value, INT)


def module(*init: Stmt, act: tuple[Stmt, ...] = ()) -> Typed:
    function = Function("act", (Parameter("job", JOB), Parameter("other", JOB)), act, None)
    return Typed(
        Module(
            name="Spec",
            path="spec.py",
            doc="",
            named=(),
            constants=(),
            parameters=(),
            fields=(Field("turn", INT), Field("log", INT)),
            init=Function("start", (), init, None),
            actions=(Action(function, None, "job"),),
            claims=(),
        )
    )


CHOSEN = (Assign(X, CHOICE), Assign(LOG, number(0)), Assign(TURN, Local("x", INT)))
FIXED = (Assign(LOG, number(0)), Assign(TURN, number(1)))


def table(spec: Typed, *steps: Step, width: int = 80) -> list[str]:
    return step_table(spec, Trace(steps), RenderOptions(width)).splitlines()


def test_the_initial_row_shows_the_fields_that_init_chooses() -> None:
    assert nondeterministic_init_fields(module(*CHOSEN)) == {"turn"}
    assert table(module(*CHOSEN), Step(None, (), (2,), (2, 0)))[1:] == ["   0  start   turn: 2"]


def test_the_initial_row_is_empty_for_a_deterministic_init() -> None:
    assert nondeterministic_init_fields(module(*FIXED)) == set()
    assert table(module(*FIXED), Step(None, (), (), (1, 0)))[1:] == ["   0  start"]


def one_of(*values: int) -> OneOf:
    """Return a fresh `OneOf` node; choices are distinguished by identity, not by equality."""
    return OneOf(SetLiteral(tuple(map(number, values)), SetType(INT)), INT)


def choice_labels(*body: Stmt, choices: tuple[Value, ...]) -> list[str]:
    """Return the lines that label the choices of a step."""
    labelled = ChoiceLabeler(module(*FIXED, act=body)).label_choices(
        (1, 0), Step("act", (), choices, None)
    )
    return list(choice_lines(labelled))


def test_a_choice_is_labelled_with_the_name_it_is_assigned_to() -> None:
    assert choice_labels(Assign(X, one_of(1, 2)), choices=(2,)) == ["x=2"]
    both = (Assign(X, one_of(1, 2)), Assign(TURN, one_of(1, 2)))
    assert choice_labels(*both, choices=(2, 1)) == ["x=2, turn=1"]
    test = Compare(Relation.LT, one_of(1, 2), number(2))
    assert choice_labels(If(test, (Assign(X, one_of(3)),), ()), choices=(1, 3)) == [
        "oneof: 1",
        "x=3",
    ]


def test_a_choice_is_labelled_by_the_branch_that_was_taken() -> None:
    for size, name in ((1, "x"), (3, "log")):
        test = Compare(Relation.LT, number(size), number(2))
        branches = If(test, (Assign(X, one_of(5, 6)),), (Assign(LOG, one_of(5, 6)),))
        assert choice_labels(branches, choices=(6,)) == [f"{name}=6"]


def test_the_choices_within_one_value_are_listed_together() -> None:
    parts = ListLiteral((one_of(1, 2), one_of(1, 2)), ListType(INT, None))
    assert choice_labels(Assign(X, parts), choices=(1, 2)) == ["oneof for x: 1, 2"]


def test_a_choice_returned_by_a_helper_is_labelled_with_the_assigned_name() -> None:
    helper = Function("pick", (Parameter("limit", INT),), (Return(one_of(1, 2)),), INT)
    call = Call(helper, (one_of(7),), False, INT)
    assert choice_labels(Assign(X, call), choices=(7, 2)) == ["limit=7, x=2"]
    twice = Function("pick", (), (Return(one_of(1, 2)),), INT)
    calls = [Assign(place, Call(twice, (), False, INT)) for place in (X, TURN)]
    assert choice_labels(*calls, choices=(1, 2)) == ["oneof: 1, 2"]


def job(first: Atom) -> Value:
    return Record("Request", ("first", "second"), (first, P2))


def test_the_changes_keep_forty_columns_beside_long_names_and_calls() -> None:
    spec = module(*FIXED, act=(Assign(X, CHOICE),))
    other = Record("Message", ("first", "second"), (P2, P2))
    step = Step("act", (("job", job(P1)), ("other", other)), (1,), (2, 0))
    lines = table(spec, Step(None, (), (), (1, 0)), step, width=78)
    assert lines == [
        "step  who          action           what changes",
        "   0               start",
        "   1  Request(P1,  act(Message(P2,  x=1",
        "        P2)          P2))           turn: 1 -> 2",
    ]
    assert 78 - lines[0].index("what changes") >= 40


def counting_table(steps: int, *, loop: int | None = None, is_full: bool = False) -> list[str]:
    """Return the table of a trace that counts up."""
    counting = (Step("act", (), (), (number, 0)) for number in range(1, steps + 1))
    trace = Trace((Step(None, (), (), (0, 0)), *counting))
    return step_table(module(*FIXED), trace, RenderOptions(is_full=is_full), loop=loop).splitlines()


def test_a_long_trace_is_elided_unless_the_full_table_is_requested() -> None:
    assert len(counting_table(30)) == 32
    assert len(counting_table(31, is_full=True)) == 33
    assert counting_table(31)[2:] == [
        "   1  act     turn: 0 -> 1",
        (
            " ...          steps 2 to 30 repeat step 1 with different numbers, 29 times "
            "(use --full to show)"
        ),
        "  31  act     turn: 30 -> 31",
    ]


def test_the_loop_of_a_lasso_is_elided_separately() -> None:
    assert [line[:6] for line in counting_table(60, loop=20)] == [
        *(" step ", "    0 ", "    1 ", "  ... ", "   20 "),
        *("|  21 ", "| ... ", "|  60 ", "      "),
    ]
