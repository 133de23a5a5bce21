"""Translated modules have the state counts and verdicts that were derived by hand."""

from __future__ import annotations

import re
from contextlib import suppress
from pathlib import Path
from typing import NamedTuple

import pytest

from modelcheck.commands.check.command import check
from modelcheck.engines.options import Engine, EngineOptions
from modelcheck.results.verdict import Holds, Violated
from modelcheck.runner.request import CheckRequest
from modelcheck.runner.spec_loading import RejectedSpec
from modelcheck.source.diagnostic import ModelcheckError
from modelcheck.tla_import.frontend.model import load_model
from modelcheck.tla_import.translation.module import translate
from tests.support.oracles.tlc import NoVerdictError, needs_tlc, run_tlc


class Case(NamedTuple):
    """A module, by default with one variable `x` that stutters.  `Inv` and `Live` are checked."""

    text: str
    expected: int | str
    """The number of states if all holds; otherwise `violated`, `error`, `refused`, `not loaded`."""
    config: str = ""


TRAPS = {
    "ChooseOrder": Case(
        r"""VARIABLES x
        Init == x = CHOOSE s \in {"zebra", "apple"} : TRUE
        Next == UNCHANGED x
        Inv == x # "zebra"
        Spec == Init /\ [][Next]_<<x>>
        """,
        "violated",
    ),
    "ExceptOutside": Case(
        r"""VARIABLES f
        Init == f = [k \in {1, 2} |-> 0]
        Next == f' = [f EXCEPT ![3] = 1]
        Inv == TRUE
        Spec == Init /\ [][Next]_<<f>>
        """,
        1,
    ),
    "FunctionIsSequence": Case(
        r"""VARIABLES s
        Init == s = [i \in 1..2 |-> i]
        Next == s' = IF Len(s) < 3 THEN Append(s, 3) ELSE <<1, 2>>
        Inv == s = <<1, 2>> \/ DOMAIN s = 1..3
        Spec == Init /\ [][Next]_<<s>>
        """,
        2,
    ),
    "PrimeOrder": Case(
        r"""VARIABLES x, y
        Init == x = 0 /\ y = 1
        Next == (x' = y /\ y' = x) \/ (x' \in 0..2 /\ y' = (x' + x) % 3 /\ x' = 2)
        Inv == x < 3
        Spec == Init /\ [][Next]_<<x, y>>
        """,
        7,
    ),
    "StutterIsNoDeadlock": Case(
        r"""VARIABLES x
        Init == x = 0
        Next == (x = 0 /\ x' = 1) \/ (x = 1 /\ UNCHANGED x)
        Inv == TRUE
        Spec == Init /\ [][Next]_<<x>>
        """,
        2,
    ),
    "LazyArgument": Case(
        r"""VARIABLES s
        Or(empty, head) == empty \/ head > 0
        Init == s = <<1>>
        Next == s' = <<>>
        Inv == Or(s = <<>>, Head(s))
        Spec == Init /\ [][Next]_<<s>>
        """,
        2,
    ),
    "FairSubAction": Case(
        r"""VARIABLES x, y
        Init == x = 0 /\ y = 0
        Up == x = 0 /\ x' = 1 /\ y' = y
        Next == Up \/ (y' = 1 - y /\ x' = x)
        Fair == WF_x(Next)
        Inv == TRUE
        Live == <>(x = 1)
        Spec == Init /\ [][Next]_<<x, y>> /\ Fair
        """,
        4,
    ),
    # TLC passes this one; the import warns of the false violation.
    "FairOutsideNext": Case(
        r"""VARIABLES x
        Init == x = 0
        Next == UNCHANGED x
        Fair == WF_x(x' = 1)
        Inv == TRUE
        Live == <>(x = 1)
        Spec == Init /\ [][Next]_<<x>> /\ Fair
        """,
        "violated",
    ),
    "IndexZero": Case(
        r"""VARIABLES s, i
        Init == s = <<5, 6>> /\ i = 1
        Next == i > 0 /\ i' = i - 1 /\ s' = s
        Inv == s[i] > 0
        Spec == Init /\ [][Next]_<<s, i>>
        """,
        "error",
    ),
    "OutsideDomain": Case(
        r"""VARIABLES x
        Twice[n \in 0..1] == 2 * n + x
        Init == x = 0
        Next == x' = (x + 1) % 3
        Inv == Twice[x] >= 0
        Spec == Init /\ [][Next]_<<x>>
        """,
        "error",
    ),
    "TrueIsOne": Case(
        r"""VARIABLES x
        Init == x = 1
        Next == x' = IF x = 1 THEN TRUE ELSE 1
        Inv == TRUE
        Spec == Init /\ [][Next]_<<x>>
        """,
        "error",
    ),
    "Precedence": Case(
        r"""VARIABLES x
        Init == x = 0
        Next == UNCHANGED x
        Inv == x = 1 /\ x = 2 \/ x = 0
        Spec == Init /\ [][Next]_<<x>>
        """,
        "refused",
    ),
}
CONSTRUCTS = {
    "set": Case(
        r"""Init == x = {}
        Next == \E i \in 1..3 : x' = x \cup {i}
        """,
        8,
    ),
    "function": Case(
        r"""Init == x = [i \in 0..1 |-> i]
        Next == x' = [x EXCEPT ![0] = x[1], ![1] = x[0]]
        Inv == x[0] # x[1]
        """,
        2,
    ),
    "tuple": Case(
        r"""Init == x = <<0, "a">>
        Next == x' = [x EXCEPT ![1] = 1 - @]
        """,
        2,
    ),
    "records": Case(
        r"""Init == x = [t |-> "a"]
        Next == x' \in [t : {"b"}, n : 1..2]
        Inv == x.t = "b" => x.n > 0
        """,
        3,
    ),
    "null": Case(
        r"""CONSTANTS S, Nil
        Init == x = Nil
        Next == x' \in S
        """,
        3,
        "CONSTANTS S = {a, b} Nil = Nil",
    ),
    "sorts and integers": Case(
        r"""CONSTANTS S, T
        Init == x \in S \cup T \cup {0, 1}
        """,
        5,
        "CONSTANTS S = {a, b} T = {c}",
    ),
    "symmetry": Case(
        r"""CONSTANT S
        Sym == Permutations(S)
        Init == x \in SUBSET S
        """,
        4,  # the Python engine does not reduce by symmetry
        "CONSTANT S = {a, b} SYMMETRY Sym",
    ),
    "parameter from the state": Case(
        r"""CONSTANT N
        Init == x = 0
        Next == \E i \in x..x + 1 : x' = i % N
        """,
        3,
        "CONSTANT N = 3",
    ),
    "later assignment is a test": Case(
        r"""Init == x = 0
        Next == x' \in 0..3 /\ x' \in 2..5
        """,
        3,
    ),
    "inner choices": Case(
        r"""Init == x = 0
        Next == x >= 0 /\ (x' = 1 \/ \E i \in 2..3 : x' = i)
        """,
        4,
    ),
    "trailing conjunct": Case(
        r"""VARIABLES x, y
        Init == x = 0 /\ y = 0
        A == x' = 0
        B == x' = 1
        Next == (A \/ B) /\ y' = x
        """,
        4,
    ),
    "omitted variable": Case(
        r"""VARIABLES x, y
        Init == x = 0 /\ y = 0
        Next == x' = 1
        """,
        "error",
    ),
    "structural membership": Case(
        r"""Init == x \in [0..1 -> SUBSET {1}]
        Inv == x \in [0..1 -> SUBSET Nat] /\ <<-1>> \notin Seq(Nat)
        """,
        4,
    ),
    "least integer": Case(
        r"""Init == x = CHOOSE i \in {3, 2, 1} : i > 1
        Inv == x = 2
        """,
        1,
    ),
    "empty Tail": Case(
        r"""Init == x = <<1>>
        Next == x' = Tail(x)
        """,
        "error",
    ),
    "long SubSeq": Case(
        r"""Init == x = <<1>>
        Next == x' = SubSeq(x, 1, 2)
        """,
        "error",
    ),
    "CASE": Case(
        r"""Init == x = 0
        Next == x' = CASE x = 0 -> 1
        """,
        "error",
    ),
    "deadlock": Case(
        r"""Init == x = 0
        Next == x = 0 /\ x' = 1
        """,
        "violated",
    ),
    "allowed deadlock": Case(
        r"""Init == x = 0
        Next == x = 0 /\ x' = 1
        """,
        2,
        "CHECK_DEADLOCK FALSE",
    ),
    "ENABLED": Case(
        r"""Init == x \in 0..2
        Inv == (ENABLED (x' = x + 1 /\ x' < 2)) <=> x = 0
        """,
        3,
    ),
    "action constraint without primes": Case(
        r"""Init == x = 0
        Next == x' = x + 1
        Small == x < 2
        Inv == x < 3
        """,
        "violated",
        "ACTION_CONSTRAINT Small",
    ),
    "action constraint with only primes": Case(
        r"""Init == x = 5
        Next == x' = 0
        Small == x' < 2
        Inv == x > 0
        """,
        "violated",
        "ACTION_CONSTRAINT Small",
    ),
    "invariant beyond a constraint": Case(
        r"""Init == x = 0
        Next == x' = x + 1
        Small == x < 2
        Inv == x # 2
        """,
        "violated",
        "CONSTRAINT Small",
    ),
    "step property": Case(
        r"""Init == x = 0
        Next == x' = 1 - x
        Live == [][x' > x]_x
        """,
        "violated",
    ),
    "initial property": Case(
        r"""Init == x \in 0..1
        Live == x = 0
        """,
        "violated",
    ),
    "quantified property": Case(
        r"""Init == x = 0
        Live == \A i \in 0..1 : <>(x = i)
        """,
        "violated",
    ),
    "fairness as a property": Case(
        r"""Init == x = 0
        Next == x' = 1 - x
        Live == WF_x(Next)
        """,
        "violated",
    ),
    "stuttering is not fair": Case(
        r"""Init == x = 0
        Next == x' \in {x, 1}
        Spec == Init /\ [][Next]_x /\ WF_x(Next)
        Live == <>(x = 1)
        """,
        2,
    ),
}
EVALUATION = {
    "missing field in a subset test": Case(
        r"""Init == x = [a |-> {1}]
        Inv == x.b \subseteq {2}
        """,
        "error",
    ),
    "missing field as an element": Case(
        r"""Init == x = [a |-> 1]
        Inv == x.b \notin {1}
        """,
        "error",
    ),
    "missing field in a range": Case(
        r"""Init == x = [a |-> 1]
        Inv == x.b \notin 1..2
        """,
        "error",
    ),
    "missing field as a set": Case(
        r"""Init == x = [a |-> {1}]
        Inv == 1 \notin x.b
        """,
        "error",
    ),
    "membership in a sequence": Case(
        r"""Init == x = <<1>>
        Inv == 1 \notin x
        """,
        "error",
    ),
    "set among integers": Case(
        r"""Init == x = {1}
        Inv == x \notin {1, 2}
        """,
        "error",
    ),
    "error before a guard": Case(
        r"""Init == x = 0
        Next == (x' = 1 \div x /\ x > 0) \/ UNCHANGED x
        """,
        "error",
    ),
    "EXCEPT reads a missing position": Case(
        r"""Init == x = <<1>>
        Next == x' = [x EXCEPT ![Len(x) + 1] = @ + 1]
        """,
        1,
    ),
    "EXCEPT on a missing field": Case(
        r"""Init == x = [a |-> 1]
        Next == x' = [x EXCEPT !.b = 2]
        """,
        1,
    ),
    "CHOOSE stops at its first candidate": Case(
        r"""Init == x = <<5>>
        Inv == (CHOOSE i \in 1..2 : x[i] = 5) = 1
        """,
        1,
    ),
    "unused constant that raises": Case(
        r"""Bad == 1 \div 0
        Init == x = 0
        Inv == x = 0 \/ Bad = 1
        """,
        "not loaded",  # a documented limit: TLC ignores the error
    ),
    "action argument used twice": Case(
        r"""Both(A) == A /\ A
        Init == x = 0
        Next == Both(\E i \in 0..1 : LET j == i + 1 IN x' = j)
        """,
        3,
    ),
    "recursion that passes its operator on": Case(
        r"""RECURSIVE Fold(_, _, _)
        Fold(Op(_, _), s, v) == IF s = <<>> THEN v ELSE Fold(Op, Tail(s), Op(v, Head(s)))
        Init == x \in 1..2
        Inner(k) == Fold(LAMBDA a, b : a + k * b, <<1, 2>>, x)
        Inv == Fold(LAMBDA a, b : a * Inner(b), <<1, 2>>, 1) = (x + 3) * (x + 6)
        """,
        2,
    ),
    "recursion that swaps its operators": Case(
        r"""RECURSIVE F(_, _, _)
        F(A(_), B(_), n) == IF n = 0 THEN A(0) ELSE F(B, A, n - 1)
        Init == x = F(LAMBDA a : 1, LAMBDA b : 2, 1)
        """,
        "refused",
    ),
    "record over a record": Case(
        r"""Init == x = [n |-> 0] @@ [n |-> 7, held |-> FALSE]
        Next == x' = [held |-> ~x.held] @@ x
        Inv == x \in [n : {0}, held : BOOLEAN]
        """,
        2,
    ),
    "record over records with other fields": Case(
        r"""Init == x \in {[a |-> 0], [b |-> 0]}
        Next == x' = [a |-> 1] @@ x
        Inv == x \in [a : 0..1] \cup {[b |-> 0], [b |-> 0, a |-> 1]}
        """,
        4,
    ),
    "error in a hidden field": Case(r"Init == x = [a |-> 1] @@ [a |-> 1 \div 0]", "error"),
    "error in a hidden record": Case(
        r"""R(n) == [a |-> 1 \div n]
        Init == x = [a |-> 0]
        Next == x' = [a |-> 1] @@ R(x.a)
        """,
        "error",
    ),
    "mutual recursion that passes its operator on": Case(
        r"""RECURSIVE A(_, _), B(_, _)
        A(P(_), n) == IF n = 0 THEN 0 ELSE P(B(P, n - 1))
        B(Q(_), n) == Q(A(Q, n))
        Init == x = A(LAMBDA a : a + 1, 2)
        Inv == x = 4
        """,
        1,
    ),
    "recursion on both states": Case(
        r"""RECURSIVE F(_)
        F(n) == IF n = 0 THEN 0 ELSE 1 + F(n - 1)
        Init == x = 0
        Next == x' \in 0..2 /\ F(x') >= x
        """,
        3,
    ),
    "negated action under a premise": Case(
        r"""Init == x = 0
        Next == x' = 1
        Live == [](x = 1 => []~<><<x' = 1>>_x)
        """,
        "refused",
    ),
    "fair conjunction of actions": Case(
        r"""Init == x = 0
        A == x' \in {1, 2}
        B == x' \in {0, 1}
        Next == A \/ B
        Spec == Init /\ [][Next]_x /\ WF_x(A /\ B)
        Live == <>(x = 1)
        """,
        3,
    ),
    "action promised after it happened": Case(
        r"""Init == x = 0
        Next == x' = 1
        Live == [](x = 1 => <>~[][x' # 1]_x)
        """,
        "refused",
    ),
    "fair argument outside the domain of its disjunct": Case(
        r"""Init == x = 0
        A(i) == x < 2 /\ x' = IF i = 1 THEN 1 - x ELSE 2
        Next == (\E i \in {2} : A(i)) \/ (x < 2 /\ A(1)) \/ UNCHANGED x
        Spec == Init /\ [][Next]_x /\ WF_x(\E i \in 1..2 : A(i))
        Live == <>(x = 2)
        """,
        "violated",
    ),
    "fair argument in another representation": Case(
        r"""Init == x = 0
        A(p) == x' = p[1]
        Next == \E p \in {<<1>>, <<2>>} : A(p)
        Spec == Init /\ [][Next]_x /\ WF_x(A([i \in {1} |-> 1]))
        Live == <>(x = 1)
        """,
        3,
    ),
    "LET under a name that is bound again": Case(
        r"""Init == x = 0
        A == \E i \in 0..2 : LET j == i + 0 IN x' = j
        B == x = 9 /\ x' = 9
        Next == (A \/ B) /\ ENABLED (A /\ x' = 0)
        """,
        3,
    ),
    "LET of an action that is also a test": Case(
        r"""Init == x = 0
        A == LET j == 1 + 0 IN x' = j
        B == x' = 0
        Next == (A \/ B) /\ (A => x' < 2)
        """,
        2,
    ),
    "EXCEPT on a field that some records lack": Case(
        r"""Init == x \in {[a |-> 1], [b |-> 1]}
        Next == x' = [x EXCEPT !.a = 3 - @]
        """,
        3,
    ),
    "minimum and maximum": Case(
        r"""Init == x \in 0..2
        Inv == (IF x < 1 THEN x ELSE 1) = <<0, 1, 1>>[x + 1]
        /\ (IF x <= 1 THEN 1 ELSE x) = <<1, 1, 2>>[x + 1]
        /\ (IF x > 1 THEN x ELSE 1) = <<1, 1, 2>>[x + 1]
        /\ (IF x >= 1 THEN 1 ELSE x) = <<0, 1, 1>>[x + 1]
        """,
        3,
    ),
    "zero to the power of zero": Case(
        r"""Init == x = 0
        Inv == x ^ x = 1
        """,
        "error",
    ),
    "sort named like a generated parameter": Case(
        r"""CONSTANT value
        Init == x \in value \cup {1}
        Inv == x \in value => [v \in value |-> TRUE][x]
        """,
        3,
        "CONSTANT value = {a, b}",
    ),
}


def guarded(guard: str, expected: int | str = "error", definitions: str = "") -> Case:
    """Return a module whose action begins with `guard`.  In it, `Bad` is a false assertion."""
    text = rf"""Bad == Assert(x = 1, "bad")
        {definitions}
        Init == x = 0
        Next == ({guard}) /\ x' = x
        """
    return Case(text, expected)


BRANCHES = {
    "Assert for a later element": guarded(r'\E i \in 0..1 : Assert(x = i, "bad")'),
    "Assert in a later disjunct": guarded(r"x = 0 \/ Bad"),
    "Assert after TRUE": guarded(r"TRUE \/ Bad"),
    "Assert in an operator": guarded("Op(0)", definitions=r"Op(i) == x = i \/ Bad"),
    "Assert in an argument": guarded(r"Op(x = 0 \/ Bad)", definitions="Op(a) == x < 1 => a"),
    "Assert in a LET": guarded(r"LET a == x = 0 \/ Bad IN x < 1 /\ a"),
    "Assert under IF": guarded(r"IF x = 0 THEN x < 1 \/ Bad ELSE TRUE"),
    "Assert under CASE": guarded(r"CASE x = 1 -> TRUE [] x = 0 -> (x < 1 \/ Bad)"),
    "Assert under a universal quantifier": guarded(r"\A i \in 0..1 : x <= i \/ Bad"),
    "Assert in a recursion": guarded(
        "Op(2)",
        definitions=r"""RECURSIVE Op(_)
        Op(n) == IF n = 0 THEN Bad ELSE x = 0 \/ Op(n - 1)""",
    ),
    "recursive function that leaves its domain in a later disjunct": guarded(
        "f[2]", definitions=r"f[n \in 0..2] == n = x \/ f[n - 1]"
    ),
    "recursion that a claim shares with an action": Case(
        r"""RECURSIVE Op(_)
        Op(n) == IF n = 0 THEN Assert(x = 0, "bad") ELSE x < 2 \/ Op(n - 1)
        Fine == Op(1)
        Init == x = 0
        Next == x = 0 /\ Fine /\ x' = 1
        Live == [](x = 1 => Fine)
        Spec == Init /\ [][Next]_x
        """,
        2,
        "CHECK_DEADLOCK FALSE",
    ),
    "Assert in a branch of Init": Case(
        r"""Init == (\E i \in 0..1 : Assert(i = 0, "bad")) /\ x = 0""", "error"
    ),
    "CASE without a match in a later disjunct": guarded(r"x = 0 \/ CASE x = 1 -> TRUE"),
    "Assert behind a false conjunct": guarded(r"x = 0 \/ (x = 1 /\ Bad)", 1),
    "Assert in a disjunction that is a value": guarded(
        r"(IF x = 0 \/ Bad THEN TRUE ELSE FALSE) /\ ~~(x = 0 \/ Bad)", 1
    ),
    "Assert in a constant disjunction": guarded("Fine", 1, r'Fine == TRUE \/ Assert(FALSE, "bad")'),
    "Assert in a disjunction after the last assignment": Case(
        r"""Init == x = 0 /\ (x = 0 \/ Assert(x = 1, "bad"))
        Next == x' = x /\ (x = 0 \/ Assert(x = 1, "bad"))
        Inv == x = 0 \/ Assert(x = 1, "bad")
        """,
        1,
    ),
    "true assertions in disjuncts that are all false": Case(
        r"""Init == x = 0
        Next == (x = 0 \/ \E i \in 1..2 : Assert(i > 0, "bad") /\ x = i) /\ x' = x + 1
        """,
        4,
        "CHECK_DEADLOCK FALSE",
    ),
    "division by zero in a later disjunct": guarded(r"x = 0 \/ 1 \div x = 1", 1),
}
CASES = TRAPS | CONSTRUCTS | EVALUATION | BRANCHES


def write_model(case: Case, folder: Path) -> tuple[Path, Path]:
    lines = [
        "---- MODULE Small ----",
        "EXTENDS Integers, Sequences, TLC",
        "" if "VARIABLES" in case.text else "VARIABLE x",
        *map(str.strip, case.text.splitlines()),
        "" if "Next ==" in case.text else "Next == UNCHANGED x",
        "====",
    ]
    entries = [
        "SPECIFICATION Spec" if "Spec ==" in case.text else "INIT Init NEXT Next",
        "INVARIANT Inv" if "Inv ==" in case.text else "",
        "PROPERTY Live" if "Live ==" in case.text else "",
        case.config,
    ]
    module, config = folder / "Small.tla", folder / "Small.cfg"
    module.write_text("\n".join(lines))
    config.write_text("\n".join(entries))
    return module, config


def outcome(case: Case, folder: Path) -> int | str:
    try:
        translation = translate(load_model(*write_model(case, folder)), chooses_least=False)
    except ModelcheckError:
        return "refused"
    spec = folder / "small.py"
    spec.write_text(translation.source)
    request = CheckRequest(str(spec), engine_options=EngineOptions(Engine.PYTHON))
    (checked,) = check(request, in_process=True)
    if isinstance(checked, RejectedSpec):
        return "not loaded"
    result = checked.result
    violated = {claim.name for claim in result.properties if isinstance(claim.verdict, Violated)}
    if violated:
        return "error" if "evaluation" in violated else "violated"
    assert result.complete
    assert all(isinstance(claim.verdict, Holds) for claim in result.properties)
    return result.statistics.distinct


@pytest.mark.mostly_thorough
@pytest.mark.parametrize("name", CASES)
def test_a_translated_module_has_the_expected_outcome(name: str, tmp_path: Path) -> None:
    assert outcome(CASES[name], tmp_path) == CASES[name].expected


def test_each_record_in_a_chain_of_overlays_is_evaluated_once(tmp_path: Path) -> None:
    case = Case("Init == x = [a |-> 789, b |-> 0] @@ [c |-> 0] @@ [d |-> 0] @@ [e |-> 0]", 1)
    model = load_model(*write_model(case, tmp_path))
    assert translate(model, chooses_least=False).source.count("789") == 1


def test_a_symmetry_set_becomes_a_symmetric_sort(tmp_path: Path) -> None:
    model = load_model(*write_model(CASES["symmetry"], tmp_path))
    assert "class S(Symmetric, size=2)" in translate(model, chooses_least=False).source


def test_a_fair_action_with_an_argument_that_next_lacks_has_a_note(tmp_path: Path) -> None:
    text = r"""Init == x = 0
        A(i) == x' = i
        Next == \E i \in 0..1 : A(i)
        Spec == Init /\ [][Next]_x /\ \A i \in 0..LAST : WF_x(A(i))
        """
    for last, notes in (("1", 0), ("2", 1)):
        model = load_model(*write_model(Case(text.replace("LAST", last), 2), tmp_path))
        assert len(translate(model, chooses_least=False).notes) == notes


def test_a_claim_over_sparse_integers_does_not_range_over_the_gaps(tmp_path: Path) -> None:
    case = Case("Init == x = 0\n" + r"Live == \A i \in {0, 1000000} : <>(x = i)", "violated")
    model = load_model(*write_model(case, tmp_path))
    assert "case in range(len(" in translate(model, chooses_least=False).source
    assert outcome(case, tmp_path) == case.expected


TLC_DIFFERENCES = {
    "FairOutsideNext": 1,  # TLC counts steps outside Next as enabled
    "symmetry": 3,  # TLC reduces by symmetry
    "unused constant that raises": 1,  # TLC does not need the value
    "division by zero in a later disjunct": "error",  # TLC takes every branch of an action
}
TLC_SAMPLE = (
    *TLC_DIFFERENCES,
    "ChooseOrder",
    "FairSubAction",
    "action constraint without primes",
    "invariant beyond a constraint",
    "error before a guard",
    "fair argument outside the domain of its disjunct",
    "LET under a name that is bound again",
    "EXCEPT on a field that some records lack",
    "zero to the power of zero",
    "Assert in a recursion",
    "Assert under a universal quantifier",
    "Assert in a disjunction after the last assignment",
)
"""A run of TLC takes two seconds.  Any case that is not refused can be listed."""


def tlc_outcome(case: Case, folder: Path) -> int | str | None:
    entries = case.config.replace("CHECK_DEADLOCK FALSE", "")
    module, config = write_model(case._replace(config=entries), folder)
    with suppress(NoVerdictError):
        result = run_tlc(folder, module.stem, config.name, may_end=entries != case.config)
        if result.verdict is Holds:
            return result.distinct
    log = (folder / f"{config.name}.out").read_text()
    assert "Computing initial states" in log, log
    return "violated" if re.search(r"(is|were) violated|Deadlock reached", log) else "error"


@needs_tlc
@pytest.mark.thorough
@pytest.mark.parametrize("name", TLC_SAMPLE)
def test_tlc_confirms_the_expected_outcome(name: str, tmp_path: Path) -> None:
    assert tlc_outcome(CASES[name], tmp_path) == TLC_DIFFERENCES.get(name, CASES[name].expected)
