"""`--tlc` accepts a hand-written translation, and reports the faults that are seeded in it."""

from __future__ import annotations

from dataclasses import make_dataclass
from pathlib import Path
from types import SimpleNamespace

import pytest
from support.oracles.tlc import PACKAGE, needs_tlc

from modelcheck.commands.import_ import ImportRequest, import_model
from modelcheck.lang import Map
from modelcheck.limits import TimeLimitExceeded
from modelcheck.runner.spec_loading import prepare_single_spec
from modelcheck.source.diagnostic import ConfigError
from modelcheck.tla_import.comparison import graph
from modelcheck.tla_import.comparison.differences import compare
from modelcheck.tla_import.comparison.tlc import Tlc
from modelcheck.tla_import.comparison.values import Canonicaliser
from modelcheck.tla_import.tree import Translation

MODULE = r"""---- MODULE Lock ----
EXTENDS Naturals, Sequences, TLC
CONSTANTS Proc, Nil
VARIABLES owner, pc, log
Init == owner = Nil /\ pc = [p \in Proc |-> "idle"] /\ log = <<>>
Take(p) == /\ owner = Nil /\ owner' = p /\ pc' = [pc EXCEPT ![p] = "bu\"sy"]
           /\ log' = Append(log, [byProc |-> p, n |-> Len(log)])
Drop(p) == owner = p /\ owner' = Nil /\ pc' = [pc EXCEPT ![p] = "idle"] /\ UNCHANGED log
Trim == owner = Nil /\ Len(log) = 2 /\ log' = <<>> /\ UNCHANGED <<owner, pc>>
Next == Trim \/ \E p \in Proc : Take(p) \/ Drop(p)
Short == Len(log) <= 2
Owned == \A p \in Proc : pc[p] # "idle" => owner = p
Last == owner # Nil => log[Len(log)].byProc = owner
Once == Len(log) < 2
Typed == owner \in Proc \cup {Nil}
====
"""
CONFIG = """CONSTANTS Proc = {a, b} Nil = Nil
INIT Init NEXT Next CONSTRAINT Short INVARIANTS Last Owned Once Typed
"""
SPEC = """
from dataclasses import dataclass
from modelcheck.lang import Spec, Symmetric, action, constraint, final, init, invariant, require

class Proc(Symmetric, size=2): ...

@dataclass(frozen=True)
class Entry:
    by_proc: Proc
    n: int

class Lock(Spec):
    log: tuple[Entry, ...]
    owner: Proc | None
    pc: dict[Proc, str]
    @init
    def start(self) -> None:
        self.owner, self.log = None, ()
        self.pc = {p: "idle" for p in Proc}
    @action
    def take(self, p: Proc) -> None:
        require(self.owner is None)
        self.owner = p
        self.pc[p] = 'bu"sy'
        self.log += (Entry(p, len(self.log)),)
    @action
    def drop(self, p: Proc) -> None:
        require(self.owner == p)
        self.owner = None
        self.pc[p] = "idle"
    @action
    def trim(self) -> None:
        require(self.owner is None and len(self.log) == 2)
        self.log = ()
    @constraint
    def short(self) -> bool:
        return len(self.log) <= 2
    @invariant
    def owned(self) -> bool:
        return all(self.pc[p] == "idle" or self.owner == p for p in Proc)
    @invariant
    def last(self) -> bool:
        return self.owner is None or self.log[-1].by_proc == self.owner
    @invariant
    def once(self) -> bool:
        return len(self.log) < 2
    @invariant
    def typed(self) -> bool:
        return True
"""
TRANSLATION = Translation(
    SPEC,
    "Lock",
    {name: name for name in ("owner", "pc", "log")},
    {"byProc": "by_proc"},
    {name: name.lower() for name in ("Owned", "Last", "Once", "Typed")},
    {"a": ("Proc", 0), "b": ("Proc", 1), "Nil": None, "Nobody": None},
    (),
)
SAME = ("", "")
TLC_RAISES = ("log' = <<>>", "log' = <<log[3]>>")
TLC_ASSERTS = ("log' = <<>>", """Assert(FALSE, "no") /\\ log' = <<>>""")
PYTHON_RAISES = ("self.log = ()", "self.log = (self.log[2],)")


def runs_tlc(test):
    return pytest.mark.thorough(needs_tlc(test))


@pytest.fixture(scope="module")
def outputs():
    return {}


@pytest.fixture
def report(tmp_path, monkeypatch, outputs):
    """Return a function that edits both sides and compares them.  Equal runs of TLC are shared."""
    monkeypatch.setenv("JAVA_TOOL_OPTIONS", "-XX:TieredStopAtLevel=1")

    class CachedTlc(Tlc):
        def search(self, levels, max_states):
            if self.module.read_text() != MODULE or graph.MAX_STATES < 13:
                return super().search(levels, max_states)
            if not outputs:
                outputs["whole"] = super().search(99, 99)
            return outputs["whole"]

    def run(python=SAME, tla=SAME):
        assert python[0] in SPEC
        assert tla[0] in MODULE
        spec, module, config = (tmp_path / name for name in ("lock.py", "Lock.tla", "Lock.cfg"))
        spec.write_text(SPEC.replace(*python))
        module.write_text(MODULE.replace(*tla))
        config.write_text(CONFIG)
        jar = Path(PACKAGE.origin).with_name("tla2tools.jar")
        tlc = CachedTlc(jar, module, config, (), (), [*TRANSLATION.variables])
        program = prepare_single_spec(str(spec), ()).program
        result = compare(SimpleNamespace(checks_deadlock=True), TRANSLATION, program, tlc)
        assert result.agrees == ("agrees" in result.summary)
        return "\n".join([result.summary, *result.details])

    return run


def test_values_have_the_same_text_exactly_if_they_are_equal():
    pairs = {
        "(2 :> 7 @@ 1 :> -1)": (-1, 7),
        "<<-1,\n 8>>": Map({1: -1, 2: 8}),
        "{7, -1}": frozenset({-1, 7}),
        "-1..1": {0, 1, -1},
        "<< >>": {},
        "{}": set(),
        "[ byProc |->\n Nobody ]": make_dataclass("R", ["by_proc"])(None),
        '[Nil |-> ","]': {"Nil": ","},
        "Nil": None,
        '"Nil"': "Nil",
        r'"a\\n\n\"..|->"': 'a\\n\n"..|->',
        "TRUE": True,
        "1": 1,
    }
    values = Canonicaliser(TRANSLATION)
    texts = [*map(values.from_tlc, pairs)]
    assert texts == [*map(values.from_python, pairs.values())]
    assert len(set(texts)) == len(texts)


def test_a_skipped_claim_still_defines_the_behaviour(tmp_path):
    (config := tmp_path / "M.cfg").write_text("INIT P CONSTRAINT P INVARIANT P")
    tlc = Tlc(Path(), Path(), config, (), ["P"], ())
    assert [*map(tlc.entries, ["INIT", "CONSTRAINT", "INVARIANT"])] == [["P"], ["P"], []]


@runs_tlc
def test_a_comparison_of_no_states_is_no_agreement(report):
    assert "not compared" in report(("<= 2", "> 2"), ("<= 2", "> 2"))


@runs_tlc
def test_a_faithful_translation_agrees_despite_a_violation_and_a_constraint(report):
    assert report() == (  # 1 + 2 + 2 + 4 + 4 states
        "It agrees with TLC on 13 states (the whole model).\n"
        "Untested, since never false on a compared state: `Typed`."
    )


@runs_tlc
def test_a_large_model_is_compared_to_a_depth_and_a_later_error_is_ignored(report, monkeypatch):
    monkeypatch.setattr(graph, "MAX_STATES", 10)
    assert "agrees with TLC on 9 states (to depth 3)" in report(tla=TLC_RAISES)


@runs_tlc
@pytest.mark.parametrize(
    ("old", "new", "expected"),
    [
        ('{p: "idle"', '{p: "new"', "Only TLC has the initial state"),
        ("require(self.owner is None)", "pass", "Only Python has a step"),
        ("require(self.owner == p)", "require(self.owner in (p, None))", "to itself"),
        ("len(self.log)),", "1),", "log = <<[byProc |-> a, n |-> 0]>>"),
        ("self.owner = p", "pass", "Only TLC has a step"),
        ("self.log += ", "self.log = ", "at depth 2"),
        ("== 2", "== 3", "Only TLC has a step"),  # The states are the same.
        ("== 2", ">= 1", "Only Python has a step"),  # And here.
        ("<= 2", "<= 1", "Only TLC has a step"),
        ("<= 2", "<= 3", "Only Python has a step"),
        ("< 2", "< 3", "Only TLC finds `Once` false in the reachable"),
        ("def once", "def other", "Only TLC finds `Once` false in the reachable"),
        ("log[-1]", "log[0]", "Only Python finds `Last` false in the reachable"),
        ("log[-1]", "log[1]", "Only Python fails at depth 1"),
        (*PYTHON_RAISES, "Only Python fails at depth 5"),
    ],
)
def test_a_mistranslation_is_reported(report, old, new, expected):
    text = report((old, new))
    assert "DIFFERS" in text
    assert expected in text


@runs_tlc
@pytest.mark.parametrize(
    ("python", "tla", "expected"),
    [
        (SAME, TLC_RAISES, "Only TLC fails at depth 5"),
        (SAME, ("log[Len(log)]", "log[0]"), "Only TLC fails at depth 1"),
        (SAME, ("====", "ASSUME Proc = {}\n===="), "Only TLC fails at depth 0"),
        (PYTHON_RAISES, TLC_ASSERTS, "13 states (to depth 4).\nBoth then fail"),
        (PYTHON_RAISES, TLC_RAISES, "13 states (to depth 4).\nBoth then fail"),
    ],
)
def test_an_evaluation_error_must_be_on_both_sides(report, python, tla, expected):
    assert expected in report(python, tla)


@runs_tlc
def test_an_error_of_tlc_on_a_constructed_state_does_not_hide_later_invariants(report):
    old = SPEC[SPEC.index("all(") : SPEC.index("self.log[-1]")]
    new = old.replace("all(", "any(") + "not self.log or "
    assert "Only TLC finds `Owned` false" in report((old, new))


@runs_tlc
def test_a_module_that_tlc_cannot_find_is_named(report):
    with pytest.raises(ConfigError, match="TLC cannot find the module `Absent`"):
        report(tla=("Naturals", "Naturals, Absent"))


@runs_tlc
def test_a_spec_that_is_not_compiled_is_compared_too(report):
    text = report(("all(", 'f"{len(self.log) / 7:.1f}" != "" and any('))
    assert "Only TLC finds `Owned` false in the constructed" in text


@runs_tlc
def test_a_comparison_of_no_steps_is_no_agreement(report, monkeypatch):
    def time_out(*_):
        raise TimeLimitExceeded

    monkeypatch.setattr("modelcheck.engines.python.spec_model.SpecModel.successors", time_out)
    assert report().startswith("Only its initial states were compared with TLC.\n")


RACE = r"""---- MODULE Race ----
EXTENDS Naturals
VARIABLE won
Init == won = [p \in {"a", "b"} |-> 0]
Next == \E p \in {"a", "b"} : won["a"] + won["b"] = 0 /\ won' = [won EXCEPT ![p] = 1]
Mutex == \E p \in {"a", "b"} : won[p] # 1
Typed == \A p \in {"a", "b"} : won[p] < 2
====
"""


@runs_tlc
@pytest.mark.parametrize(
    ("config", "old", "new", "expected"),
    [
        ("", "", "", "It agrees with TLC on 3 states"),
        ("CHECK_DEADLOCK FALSE", "return True", "return False", "Only Python reports a deadlock"),
        ("INVARIANT Typed", "@invariant", "@final", "Only TLC reports a deadlock"),
        ("INVARIANT Mutex", "!= 1", "!= 7", "Only TLC finds `Mutex` false in the constructed"),
        ("INVARIANT Typed", "< 2", "<= 2", "Only TLC finds `Typed` false in the constructed"),
    ],
)
def test_an_import_from_an_included_folder_is_compared(
    tmp_path, monkeypatch, config, old, new, expected
):
    pytest.importorskip("tree_sitter_tlaplus")
    monkeypatch.setenv("JAVA_TOOL_OPTIONS", "-XX:TieredStopAtLevel=1")
    monkeypatch.chdir(tmp_path)
    (folder := Path("my modules")).mkdir()
    (folder / "Race.tla").write_text(RACE)
    Path("M.tla").write_text("---- MODULE M ----\nEXTENDS Race\n====")
    Path("M.cfg").write_text(f"INIT Init NEXT Next {config}")
    jar = Path(PACKAGE.origin).with_name("tla2tools.jar")
    imported = import_model(ImportRequest(Path("M.tla"), Path("M.cfg"), include=(folder,), jar=jar))
    assert old in imported.code
    code = imported.code.replace("\nclass M(", "\nfrom modelcheck import final\nclass M(")
    Path("m.py").write_text(code.replace(old, new))
    result = imported.compare(prepare_single_spec("m.py", ()))
    assert result.agrees == (old == new)
    assert expected in "\n".join([result.summary, *result.details])
