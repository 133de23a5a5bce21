"""Imported modules compile, whatever the types of their values, and have TLC's state counts."""

from __future__ import annotations

from pathlib import Path

import pytest

from modelcheck.commands.check.command import check
from modelcheck.compiler.pipeline import lower
from modelcheck.engines.options import Engine, EngineOptions
from modelcheck.loader.spec_file import load_spec_file
from modelcheck.results.verdict import Holds
from modelcheck.runner.request import CheckRequest
from modelcheck.runner.spec_loading import RejectedSpec
from modelcheck.tla_import.frontend.model import load_model
from modelcheck.tla_import.translation.module import translate
from tests.unit.tla_import.test_translation import Case, outcome, write_model

_CONSTANTS = "CONSTANTS Nil = Nil S = {s1, s2}"

MODULES = {
    "DOMAIN of a record": (
        r"""Init == x = [n |-> 0, on |-> FALSE]
        Next == x' = [x EXCEPT !.n = (@ + 1) % 3, !.on = ~@]
        Inv == DOMAIN x = {"n", "on"}
        """,
        6,
    ),
    "a choice from sets of two types": (
        r"""VARIABLES s, x
        Init == s = {} /\ x = "none"
        Next == \/ s' = {1} /\ UNCHANGED x
                \/ \E e \in (IF s # {} THEN s ELSE {x}) : x' = e /\ UNCHANGED s
        """,
        3,
    ),
    "a property for sequences of several lengths": (
        r"""Logs == UNION {[1..n -> {0, 1}] : n \in 0..1}
        Init == x = <<>>
        Next == x = <<>> /\ x' \in Logs
        Live == \A p \in Logs : []((x = p /\ p # <<>>) => [](x = p))
        """,
        3,
    ),
    "a result that is a Boolean or an integer": (
        r"""VARIABLES ret, pc
        Init == ret = FALSE /\ pc = 0
        Next == \/ pc = 0 /\ ret' \in 0..1 /\ pc' = 1
                \/ pc = 1 /\ ret' = (ret > 0) /\ pc' = 2
                \/ pc = 2 /\ ret /\ ret' = ~ret /\ pc' = 0
                \/ pc = 2 /\ ret = FALSE /\ UNCHANGED <<ret, pc>>
        """,
        5,
    ),
    "a field that is a Boolean in one message": (
        r"""VARIABLES msgs, n, b
        Init == msgs = {} /\ n = 0 /\ b = FALSE
        Next == \/ msgs' = msgs \cup {[type |-> "n", val |-> 1, to |-> 1]} /\ UNCHANGED <<n, b>>
                \/ msgs' = msgs \cup {[type |-> "b", val |-> TRUE]} /\ UNCHANGED <<n, b>>
                \/ \E m \in msgs : m.type = "n" /\ n' = m.val /\ UNCHANGED <<msgs, b>>
                \/ \E m \in msgs : m.type = "b" /\ b' = m.val /\ UNCHANGED <<msgs, n>>
        """,
        9,
    ),
    "a field with another type in each message": (
        r"""VARIABLES q, log, s
        Init == q = <<>> /\ log = <<>> /\ s = {}
        Send(m) == Len(q) < 2 /\ q' = Append(q, m) /\ UNCHANGED <<log, s>>
        Next == \/ Send([type |-> "log", body |-> <<[t |-> 1]>>])
                \/ Send([type |-> "set", body |-> {1}])
                \/ Send([type |-> "pair", body |-> <<1, "a">>])
                \/ Send([type |-> "rec", body |-> [k |-> 1]])
                \/ Send([type |-> "fn", body |-> [i \in {"a"} |-> 1]])
                \/ /\ q # <<>> /\ q' = Tail(q)
                   /\ LET m == Head(q) IN
                      /\ log' = IF m.type = "log" THEN m.body ELSE log
                      /\ s' = CASE m.type = "set" -> s \cup m.body
                                [] m.type = "rec" -> {m.body.k}
                                [] m.type = "pair" -> {m.body[1]} [] OTHER -> s
        Inv == \A i \in 1..Len(log) : log[i].t = 1
        """,
        124,
    ),
    "a record that grows": (
        r"""Init == x = [a |-> 0]
        Next == \/ x' = [b |-> TRUE] @@ x
                \/ x' = x @@ [c |-> {1}]
                \/ "b" \in DOMAIN x /\ x' = [x EXCEPT !.b = ~@]
        Inv == "c" \in DOMAIN x => x.c = {1}
        """,
        6,
    ),
    "a record that grows from the empty function": (
        r"""Init == x = <<>>
        Next == \/ x' = [b |-> TRUE] @@ x
                \/ x' = x @@ [c |-> 1]
        Inv == "c" \in DOMAIN x => x.c = 1
        """,
        4,
    ),
    "a computed field name": (
        r"""VARIABLES r
        Init == r = [a |-> 0, b |-> 0, name |-> "n", on |-> FALSE]
        Next == \E k \in {"a", "b"} : r[k] < 1 /\ r' = [r EXCEPT ![k] = @ + 1]
        Inv == r.on = FALSE
        """,
        4,
    ),
    "a sequence that meets a function on another range": (
        r"""VARIABLES log, m
        Init == log = <<1, 2>> /\ m = <<>>
        Next == \/ m' = [i \in 2..Len(log) |-> log[i]] /\ UNCHANGED log
                \/ m' = log /\ UNCHANGED log
                \/ log' = (2 :> 3) @@ log /\ UNCHANGED m
        Inv == Len(log) = 2
        """,
        8,
    ),
    "operators at several types": (
        r"""VARIABLES a, b
        Range(f) == {f[i] : i \in DOMAIN f}
        Last(s) == s[Len(s)]
        One(v) == <<v>>
        Put(f, k, v) == (k :> v) @@ f
        Init == a = One(1) /\ b = Put(<<>>, "k", One("v"))
        Next == \/ Len(a) < 2 /\ a' = a \o One(Last(a)) /\ UNCHANGED b
                \/ b' = Put(b, "j", <<>>) /\ UNCHANGED a
                \/ b' = Put(b, "j", <<"u", "w">>) /\ UNCHANGED a
        Inv == Range(a) = {1} /\ Last(One("z")) = "z"
               /\ Range(b) \subseteq Seq(STRING) /\ Range(<<>>) = {}
        """,
        6,
    ),
    "nested constants": (
        r"""VARIABLES x
        Empty == [i \in 1..2 |-> [log |-> <<>>, seen |-> {}, parts |-> {<<>>}]]
        Full == [log |-> <<<<1>>, <<2, 3>>>>, seen |-> {{}, {1}}, parts |-> {<<1>>, <<1, 2>>}]
        Ops == <<<<"r", 1>>, <<"w", 2, 3>>>>
        Init == x = Empty
        Next == \E i \in 1..2 :
           \/ x' = [x EXCEPT ![i] = Full]
           \/ Len(x[i].log) = 0 /\ x' = [x EXCEPT ![i].log = Append(@, <<Ops[i][2]>>)]
        Inv == \A i \in 1..2 : (\A p \in x[i].parts : Len(p) < 3)
                  /\ \A j \in DOMAIN x[i].log : Len(x[i].log[j]) > 0
        """,
        9,
    ),
    "collections that stay empty": (
        r"""VARIABLES x, q, f
        Init == x = 0 /\ q = <<>> /\ f = [i \in {} |-> {}]
        Next == \/ x' = 1 - x /\ UNCHANGED <<q, f>>
                \/ q # <<>> /\ Head(q).t = "a" /\ x' = Head(q).n /\ q' = Tail(q) /\ UNCHANGED f
                \/ \E k \in DOMAIN f : f' = [f EXCEPT ![k] = @ \cup {x}] /\ UNCHANGED <<x, q>>
        Inv == \A i \in 1..Len(q) : q[i].n > 0
        """,
        2,
    ),
    "an optional item in a key": (
        r"""CONSTANTS Nil, S
        VARIABLES k, p, f
        Init == k = Nil /\ p = Nil /\ f = [q \in S \X {1} |-> 0]
        Next == \/ k' = 1 /\ UNCHANGED <<p, f>>
                \/ \E s \in S : p' = <<s, k>> /\ UNCHANGED <<k, f>>
                \/ p # Nil /\ f' = [f EXCEPT ![p] = 1 + 0 * @] /\ UNCHANGED <<k, p>>
        """,
        14,
    ),
    "an optional set": (
        r"""CONSTANTS Nil, S
        Init == x = [s \in S |-> Nil]
        Next == \E s \in S : x' = IF x[s] = Nil THEN [x EXCEPT ![s] = {1}]
                                  ELSE [x EXCEPT ![s] = @ \ {1}]
        """,
        9,
    ),
    "an optional sequence": (
        r"""CONSTANTS Nil, S
        VARIABLES v
        Init == v = Nil
        Next == \/ v' = <<>>
                \/ v # Nil /\ Len(v) < 2 /\ \E s \in S \cup {Nil} : v' = Append(v, s)
                \/ v # Nil /\ v # <<>> /\ v' = [v EXCEPT ![Len(v)] = Nil]
                \/ v # Nil /\ v # <<>> /\ v' = Tail(v) \o SubSeq(v, 1, 0)
                \/ v # Nil /\ v' = SelectSeq(v, LAMBDA e : e # Nil)
        Inv == v = Nil \/ v \in Seq(S \cup {Nil})
        """,
        14,
    ),
    "a recursive guard with an Assert, whose result meets integers": (
        r"""VARIABLES x, n
        RECURSIVE R(_, _)
        R(k, b) == IF k = 0 THEN b ELSE (R(k - 1, b) \/ (k > 5 /\ Assert(k < 9, "no")))
        Yes == TRUE
        Init == x = 0 /\ n = 0
        Next == n < 2 /\ R(n, Yes) /\ n' = n + 1 /\ x' = Yes
        """,
        3,
    ),
    "a constant union that raises behind a guard": (
        r"""N == 0
        Init == x = 0
        Next == x' = 1 \/ (N > 0 /\ x' \in UNION {{10 \div N}, {2}})
        """,
        2,
    ),
    "equality of collections of different records": (
        r"""VARIABLES x, y
        Init == x = <<{}, <<>>>> /\ y = x
        Next == /\ x' = <<{[a |-> 1]}, Append(<<>>, [a |-> 1])>>
                /\ y' = <<{[b |-> 1]}, Append(<<>>, [b |-> 1])>>
        Inv == /\ <<[a |-> 1], 1>> # <<[b |-> 1], Len(x[2])>>
               /\ [k \in {"u"} |-> [a |-> Len(x[2])]] # [k \in {"u"} |-> [b |-> 1]]
               /\ ({[c |-> e.a] : e \in x[1]} = {[d |-> 1] : e \in y[1]}) = (x[1] = {})
        """,
        2,
    ),
    "equality of what earlier tests have told apart": (
        r"""CONSTANTS Nil, S
        Init == x = Nil
        Next == x' = [a |-> 1]
        Live == [][x = Nil /\ x' # Nil => x'.a = 1]_x
        """,
        2,
    ),
    "Nat in branches that are never taken": (
        r"""Entry == [i : Nat]
        Make(k) == CASE k < 2 -> [i |-> k + 1] [] OTHER -> Entry
        Init == x = [i |-> 0]
        Next == IF x.i < 2 THEN x' = Make(x.i) ELSE x.i > 2 /\ x' \in Entry
        Inv == x.i >= 0 /\ IF x.i > 5 THEN \E k \in Nat : k = x.i
                           ELSE x.i \in (IF x.i > 0 THEN Nat ELSE {0})
        """,
        3,
    ),
    "an EXCEPT whose later clauses read the old function": (
        r"""CONSTANTS Nil, S
        Init == x = [i \in S |-> [j \in S |-> IF i = j THEN <<0>> ELSE <<>>]]
        Next == \E i, j \in S : x[j][i] # <<>> /\ Len(x[i][j]) < 2 /\
           x' = [x EXCEPT ![j][i] = Tail(x[j][i]), ![i][j] = Append(x[i][j], 1),
                          ![i][i] = IF x[j][i] = @ THEN @ ELSE <<2>>]
        """,
        4,
    ),
}
"""Each text, with the number of distinct states that TLC finds."""


def write_spec(name: str, folder: Path) -> Path:
    """Import a module.  Unlike `write_model`, this keeps the alignment of its bulleted lists."""
    text, states = MODULES[name]
    entries = "CHECK_DEADLOCK FALSE " + (_CONSTANTS if "CONSTANTS" in text else "")
    module, config = write_model(Case(text, states, entries), folder)
    variable = "" if "VARIABLES" in text else "VARIABLE x"
    body = text.replace("\n        ", "\n")
    header = "---- MODULE Small ----\nEXTENDS Integers, Sequences, TLC"
    module.write_text(f"{header}\n{variable}\n{body}\n====")
    spec = folder / "small.py"
    spec.write_text(translate(load_model(module, config), chooses_least=False).source)
    return spec


@pytest.mark.mostly_thorough
@pytest.mark.parametrize("name", MODULES)
def test_an_imported_module_compiles(name: str, tmp_path: Path) -> None:
    lower(load_spec_file(write_spec(name, tmp_path), {}), "Small")


@pytest.mark.thorough
@pytest.mark.parametrize("name", MODULES)
def test_the_native_engine_finds_the_states_of_tlc(name: str, tmp_path: Path) -> None:
    options = EngineOptions(Engine.NATIVE)
    request = CheckRequest(str(write_spec(name, tmp_path)), engine_options=options)
    (checked,) = check(request, in_process=True)
    assert not isinstance(checked, RejectedSpec)
    assert all(isinstance(claim.verdict, Holds) for claim in checked.result.properties)
    assert checked.result.statistics.distinct == MODULES[name][1]


def test_a_record_stays_a_dataclass_under_domain(tmp_path: Path) -> None:
    source = write_spec("DOMAIN of a record", tmp_path).read_text()
    assert "on: bool" in source
    assert "Map" not in source


def test_domain_of_what_is_no_record_is_an_error(tmp_path: Path) -> None:
    text = """CONSTANTS Nil, S
        Init == x = [a |-> 1]
        Next == x' = Nil
        Inv == DOMAIN x = {"a"}
        """
    assert outcome(Case(text, "error", _CONSTANTS), tmp_path) == "error"


def test_a_false_boolean_beside_integers_violates_an_invariant(tmp_path: Path) -> None:
    text = r"""Init == x = <<0, 0>>
        Next == x' = <<1, x[1] > 5>>
        Inv == x[1] = 0 \/ x[2]
        """
    assert outcome(Case(text, "violated"), tmp_path) == "violated"


def test_taking_a_branch_that_enumerates_nat_is_an_error(tmp_path: Path) -> None:
    text = r"""Init == x = 0
        Next == x' = IF x < 2 THEN x + 1 ELSE CHOOSE k \in Nat : k > x
        """
    assert outcome(Case(text, "error"), tmp_path) == "error"


def test_an_enumeration_of_nat_outside_any_branch_is_refused(tmp_path: Path) -> None:
    assert outcome(Case(r"Init == x \in Nat", "refused"), tmp_path) == "refused"


def test_each_clause_of_an_except_is_translated_once(tmp_path: Path) -> None:
    spec = write_spec("an EXCEPT whose later clauses read the old function", tmp_path)
    assert spec.read_text().count("tail(self.") == 1
