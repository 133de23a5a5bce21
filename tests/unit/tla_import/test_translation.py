"""Translated modules have the state counts and verdicts that were derived by hand."""

from __future__ import annotations

from pathlib import Path
from typing import NamedTuple

import pytest

from modelcheck.commands.check.command import check
from modelcheck.engines.options import Engine, EngineOptions
from modelcheck.runner.request import CheckRequest
from modelcheck.runner.spec_loading import RejectedSpec
from modelcheck.semantics.results.verdict import Holds, Violated
from modelcheck.source.diagnostic import ModelcheckError
from modelcheck.tla_import.frontend.model import load_model
from modelcheck.tla_import.translation.module import translate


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
        "error",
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
        "refused",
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
}
CASES = TRAPS | CONSTRUCTS | EVALUATION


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


@pytest.mark.parametrize("name", CASES)
def test_a_translated_module_has_the_expected_outcome(name: str, tmp_path: Path) -> None:
    assert outcome(CASES[name], tmp_path) == CASES[name].expected


def test_a_symmetry_set_becomes_a_symmetric_sort(tmp_path: Path) -> None:
    model = load_model(*write_model(CASES["symmetry"], tmp_path))
    assert "class S(Symmetric, size=2)" in translate(model, chooses_least=False).source
