"""A proof uses a declared bound only if that bound is proved.

Each false claim fails in CPython after at most 1,000 calls of `enter`.
"""

from __future__ import annotations

import json
from pathlib import Path

import pytest

from modelcheck.cli.main import run
from modelcheck.proofs.prove.side_conditions.field_bounds import FieldBounds
from modelcheck.proofs.prove.stored.manifest_proofs import reprove
from modelcheck.runner.spec_loading import prepare_single_spec

SPEC = """\
from collections import Counter
from typing import Annotated, Literal, NamedTuple
from annotated_types import Interval, MaxLen, MinLen
from modelcheck import *
N = 2
class P(Symmetric, size=2): ...
Far = Annotated[int, Interval(ge=0, le=900)]
Few = Annotated[int, Interval(ge=0, le=2)]
class Ticket(NamedTuple):
    number: Far
    other: Few
class Meter(Component):
    n: Far
    def __init__(self) -> None:
        self.n = 0
    def tick(self) -> None:
        self.n += 1
class Room(Spec):
    {fields}
    @action
    def enter(self, p: P):
        {body}
    @invariant
    def claim(self):
        return {claim}
{rest}
"""
SORT = ("--for-all", "P")
COUNT = ("x: Far = 0", "self.x += 1")
LOG = ("x: Annotated[list[bool], MaxLen(2)] = []", "self.x.append(True)")
# The fields, the step, a false claim, a true one that needs the other bounds, and the false bound.
KINDS = {
    "range": (*COUNT, "self.x < 950", "self.x != -9", "upper bound of `x`"),
    "lower end": ("x: Far = 900", "self.x -= 1", "self.x > -9", "self.x != 950", "lower bound"),
    "length": (*LOG, "len(self.x) < 9", "all(self.x)", "`len(x)`"),
    "check before a return": (
        "x: Annotated[list[bool], MinLen(1), MaxLen(2)] = [True]; n: Far = 0",
        "require(self.n < 900); self.n += 1\n        if self.n == 900: self.x = []; return",
        "len(self.x) > 0",
        "self.n != -9",
        "`MinLen`",
    ),
    "numbers": ("x: Literal[1, 3] = 1", "self.x += 2", "self.x < 9", "self.x > 0", "`Literal`"),
    "strings": (
        "x: Literal['a', 'b'] = 'a'; y: str = 'c'; z: bool = False",
        "self.z = self.x not in ('a', 'b'); self.x = self.y; self.y = 'c'",
        "not self.z",
        "self.y == 'c'",
        "`Literal` of `x`",
    ),
    "keys": (
        "x: dict[Few, bool] = {}; n: Few = 0",
        "self.x[self.n] = True; self.n += 1",
        "all(key < 9 for key in self.x)",
        "all(key != -9 for key in self.x)",
        "upper bound of `n`",
    ),
    "record": (
        "x: Ticket = Ticket(0, 0)",
        "self.x = Ticket(self.x.number + 1, self.x.other)",
        "self.x.number < 950",
        "self.x.number + self.x.other != -9",
        "upper bound of `Ticket.number`",
    ),
    "component": (
        "x: Meter = Meter()",
        "self.x.tick()",
        "self.x.n < 950",
        "self.x.n != -9",
        "`x.n`",
    ),
    "size": (
        "x: Annotated[int, Interval(ge=0, le=len(P))] = 0",
        "self.x += 1",
        "self.x < len(P) + 9",
        "self.x != -9",
        "upper bound of `x`",
    ),
}
# `x` stays within its bound only because `is_broken` stays false.
NOT_INDUCTIVE = (
    "x: Few = 0; is_broken: bool = False; seen: set[P] = set()",
    "self.x += 1 if self.is_broken and p in self.seen else 0; self.seen.add(p)",
    "self.x < 9",
)
both_encodings = pytest.mark.parametrize("options", [(), SORT], ids=["one size", "every size"])


@pytest.fixture(autouse=True)
def _in_a_new_folder(tmp_path, monkeypatch):
    monkeypatch.chdir(tmp_path)


@pytest.fixture
def write_spec(write):
    def fill_in(fields, body, claim, rest=""):
        text = SPEC.format(fields=fields.replace("; ", "\n    "), body=body, claim=claim, rest=rest)
        write("room.py", text)

    return fill_in


@pytest.fixture
def prove(capsys):
    def prove_claim(*options, selection=("--property", "claim")):
        run(["prove", "room.py", "--json", "--cross-check", "off", *selection, *options])
        report = json.loads(capsys.readouterr().out)
        assert "properties" in report, json.dumps(report)
        (claim,) = (each for each in report["properties"] if each["name"] == "claim")
        return claim["verdict"], claim["proof"].get("says", "")

    return prove_claim


@pytest.mark.thorough
@pytest.mark.usefixtures("without_inference")
@both_encodings
@pytest.mark.parametrize("kind", KINDS)
def test_a_proof_does_without_a_false_bound_and_keeps_the_others(prove, kind, options, write_spec):
    fields, body, false, true, bound = KINDS[kind]
    write_spec(fields, body, false)
    verdict, why = prove(*options)
    assert verdict == "inconclusive"
    assert bound in why
    write_spec(fields, body, true)
    assert prove(*options) == ("holds", "")


@pytest.mark.thorough
@pytest.mark.usefixtures("without_inference")
@both_encodings
def test_no_claim_rests_on_an_evaluation_that_has_failed(prove, options, write_spec):
    write_spec(*COUNT, "self.x < 950")
    assert prove(*options, selection=())[0] == "inconclusive"


@pytest.mark.mostly_thorough
@pytest.mark.usefixtures("without_inference")
@pytest.mark.parametrize("options", [("--find",), ("--find", *SORT), ("--for-all", "N")])
def test_no_other_method_assumes_a_bound(prove, options, write_spec):
    write_spec(*LOG, "len(self.x) < 9 or N < 0")
    assert prove(*options)[0] == "inconclusive"


@pytest.mark.thorough
@pytest.mark.usefixtures("without_inference")
def test_a_constraint_does_not_prove_a_bound(prove, write_spec):
    rest = "    @constraint(within=True)\n    def small(self):\n        return self.x < 3"
    write_spec(*COUNT, "self.x < 950", rest)
    assert prove()[0] == "inconclusive"


@pytest.mark.usefixtures("without_inference")
def test_an_initial_state_beyond_a_bound_counts(prove, write_spec):
    rest = "    @init\n    def start(self):\n        self.x = oneof(range(5))"
    write_spec("x: Few", "require(self.x > 9)", "self.x < 4", rest)
    assert prove()[0] == "inconclusive"


@pytest.mark.thorough
@pytest.mark.usefixtures("without_inference")
def test_the_bound_of_a_saved_local_is_named_after_its_process(prove, write_spec):
    rest = """    @process
    def count(self):
        i: Far = 0
        while True:
            yield
            self.x = i > 950
            i += 1"""
    write_spec("x: bool = False", "pass", "not self.x", rest)
    assert "the upper bound of `count.i`" in prove()[1]


@pytest.mark.thorough
def test_a_bound_without_an_encoding_costs_no_proof(capsys, write_spec):
    write_spec("x: Annotated[set[int], MaxLen(3)] = set()", "self.x.add(1)", "0 not in self.x")
    assert run(["prove", "room.py", *SORT, "--certificate", "proof.json"]) == 0
    assert "does not show that all the bounds of `x`" in " ".join(capsys.readouterr().out.split())
    assert run(["prove", "--recheck", "proof.json"]) == 0


@pytest.mark.thorough
@both_encodings
def test_a_true_bound_need_not_be_inductive(prove, options, write_spec):
    write_spec(*NOT_INDUCTIVE)
    assert prove(*options, "--certificate", "proof.json") == ("holds", "")
    assert json.loads(Path("proof.json").read_text("utf-8"))["claims"] == ["claim"]
    assert run(["prove", "--recheck", "proof.json"]) == 0


@pytest.mark.thorough
@pytest.mark.usefixtures("without_inference")
@both_encodings
@pytest.mark.parametrize(("claim", "code"), [("self.x < 950", 2), ("self.x != -9", 0)])
def test_a_recheck_proves_the_bounds_itself(prove, capsys, options, claim, code, write_spec):
    write_spec(*COUNT, claim)
    with pytest.MonkeyPatch.context() as patch:  # as in earlier releases
        patch.setattr(FieldBounds, "void_claims", lambda *_: set())
        assert prove(*options, "--certificate", "proof.json")[0] == "holds"
    assert run(["prove", "--recheck", "proof.json"]) == code
    assert ("the upper bound of `x`" in " ".join(capsys.readouterr().err.split())) == bool(code)


@pytest.mark.thorough
@pytest.mark.parametrize("for_all", [(), ("P",)])
def test_the_gate_names_the_unproved_bound(for_all, write_spec):
    write_spec(*COUNT, "self.x < 950")
    result = reprove(prepare_single_spec("room.py", ()), ["claim"], None, for_all, 0)
    assert not result.proved
    assert "the upper bound of `x`" in dict(result.void)["claim"]


@pytest.mark.thorough
@pytest.mark.usefixtures("without_inference")
@both_encodings
@pytest.mark.parametrize(
    ("test", "is_proved"), [("self.x < 2", True), ("self.x < 2 or self.x > 900", False)]
)
def test_a_table_must_not_miss_once_its_bound_is_dropped(
    prove, options, test, is_proved, write_spec
):
    rest = f"""\
    @action
    def show(self):
        require({test})
        self.sign = f"{{self.x}}"
"""
    write_spec("x: Few = 0; sign: str = ''", "self.x += 1", "self.sign != '950'", rest)
    assert (prove(*options)[0] == "holds") == is_proved


@pytest.mark.thorough
def test_a_failed_proof_for_every_size_claims_no_proof_at_one_size(tmp_path, capsys):
    path = tmp_path / "election.py"
    path.write_text("""
from typing import Annotated
from annotated_types import MaxLen
from modelcheck import Spec, Symmetric, action, invariant
class Node(Symmetric, size=1): ...
class Election(Spec):
    masters: Annotated[set[Node], MaxLen(1)] = set()
    @action
    def elect(self, node: Node): self.masters.add(node)
    @invariant
    def one_master(self): return all(a == b for a in self.masters for b in self.masters)
""")
    assert run(["prove", str(path), "--for-all", "Node", "--property", "one_master"]) != 0
    report = " ".join(capsys.readouterr().out.split())
    assert "proved with" not in report
    assert "Node = 2 from masters = {Node" in report
