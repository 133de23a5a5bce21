"""The variables that a VIEW hides are left out where that is sound.  Counts are derived by hand."""

from pathlib import Path

import pytest
from support.oracles.tlc import PACKAGE, needs_tlc

pytest.importorskip("tree_sitter_tlaplus")

from modelcheck.commands.check.command import check
from modelcheck.commands.import_ import ImportRequest, import_model
from modelcheck.engines.options import Engine, EngineOptions
from modelcheck.results.verdict import Holds
from modelcheck.runner.request import CheckRequest
from modelcheck.runner.spec_loading import prepare_single_spec
from modelcheck.tla_import.frontend.model import load_model
from modelcheck.tla_import.translation.module import translate
from modelcheck.tla_import.translation.view import apply_view

MODULE = r"""---- MODULE M ----
EXTENDS Integers, Sequences, TLC
VARIABLES x, f, h
S == {{1, 2}} vars == <<x, f, h>> Log(v, item) == v' = Append(v, item) Both(A, B) == A /\ B
Init == x = 0 /\ f = [s \in S |-> 0] /\ {init}
Step(i) == x' = 1 - x /\ f' = [f EXCEPT ![i] = 1 - @] /\ {update}
Next == \E i \in S : Step(i)
Spec == Init /\ [][Next]_vars {fairness}
View == {view}
Claim == {claim}
====
"""
DEFAULTS = {"fairness": "", "view": "<<x, <<f>>>>", "claim": "x < 2"}


@pytest.fixture
def write_module(write):
    def fill_in(init="h = 0", update="h' = h + 1", entry="INVARIANT", **parts):
        module = write("M.tla", MODULE.format(init=init, update=update, **DEFAULTS | parts))
        config = write("M.cfg", f"SPECIFICATION Spec VIEW View {entry} Claim")
        return module, config

    return fill_in


SAFE = [
    ("h = 0", "h' = (h + x') % 1000"),
    ('h = "init"', """h' = <<"step", i, f[i], f'[i]>>"""),
    ("h = <<>>", "h' = Append(h, [who |-> i, n |-> Len(h), value |-> f[i] + 1])"),
    ("h = <<>>", "Log(h, x)"),
    ("h = <<>>", "Both(Log(h, x), x < 2)"),
    ("h = {}", r"h' = h \cup {<<s, f[s]>> : s \in S}"),
    ("h = <<>>", "h' = h @@ (i :> x)"),
    (r"h = [s \in S |-> 0]", "h' = [h EXCEPT ![i] = @ + 1]"),
    (
        r"h = [n |-> 0, by |-> [s \in S |-> <<>>]]",
        "h' = [h EXCEPT !.n = h.n + 1, !.by[i] = Append(@, x)]",
    ),
    (r"h \in BOOLEAN", r"h' \in {TRUE, ~h}"),
    ("h = 0", "IF x = 0 THEN h' = h + 1 ELSE UNCHANGED h"),
    ("h = 0", r"(h' = h + 1 \/ h' = 0)"),
    ("h = 0", r"\E n \in 1..2 : h' = h + n"),
    ("h = 0", r"UNCHANGED <<h, h>> /\ h' = h"),
    ("h = 0", r"f[3 - i] < 2 /\ h' = f[3 - i]"),
]


@pytest.mark.thorough
@pytest.mark.parametrize(("init", "update"), SAFE)
def test_a_history_variable_is_left_out(write_module, tmp_path, init, update):
    model = apply_view(load_model(*write_module(init, update)))
    assert model.notes == ("VIEW View hides `h`, which the spec leaves out.",)
    (spec := tmp_path / "m.py").write_text(translate(model, chooses_least=False).source)
    request = CheckRequest(str(spec), engine_options=EngineOptions(Engine.PYTHON))
    (checked,) = check(request, in_process=True)
    assert checked.result.statistics.distinct == 4  # `x` is the parity of `f`.
    assert all(isinstance(claim.verdict, Holds) for claim in checked.result.properties)


GUARD, FAILS, FAIRNESS = "a guard depends on `h`", "the update of `h` may fail", "a fairness"


@pytest.mark.parametrize(
    ("parts", "reason", "line"),
    [
        ({"update": r"h < 3 /\ h' = h + 1"}, GUARD, 6),
        ({"update": r"h' = h + 1 /\ h' < 3"}, GUARD, 6),
        ({"update": r"h' = x /\ h' = 0"}, GUARD, 6),
        ({"update": r"h' = x /\ UNCHANGED h"}, GUARD, 6),
        ({"update": r"(h' = x \/ UNCHANGED h) /\ h' = h"}, GUARD, 6),
        ({"update": "IF h = 0 THEN h' = 1 ELSE FALSE"}, GUARD, 6),
        ({"update": r"\E n \in h..2 : h' = n + 1"}, GUARD, 6),
        ({"update": r"h' = 1 /\ ENABLED (h' \in {})"}, GUARD, 6),
        ({"init": r"h \in {0, 1} /\ h = x"}, GUARD, 5),
        ({"update": r"h' \in 1..x"}, "may have no value", 6),
        ({"init": r"h \in {}"}, "may have no value", 5),
        ({"update": r"(x = 0 => h' = 1)"}, "omit a hidden variable", 6),
        ({"update": r"""(x < 2 \/ Assert(FALSE, "no")) /\ h' = 1"""}, "a path may fail", 6),
        ({"update": r"((x < 2 /\ h' = 1) \/ (f[3] = 0 /\ h' = 2))"}, "a choice among", 6),
        ({"update": r"((x' < 2 /\ h' = 1) \/ (f[x' + 3] = 0 /\ h' = 2))"}, "a choice among", 6),
        ({"update": r"\E n \in 1..3 : f[n] <= x' /\ h' = n"}, "a choice among", 6),
        ({"init": r"((x = 0 /\ h = 1) \/ (f[x] = 0 /\ h = 2))"}, "a choice among", 5),
        ({"update": r"""h' = Assert(x = 0, "no")"""}, FAILS, 6),
        ({"update": "h' = CASE x = 0 -> 1"}, FAILS, 6),
        ({"update": r"h' = 1 \div x"}, FAILS, 6),
        ({"update": "h' = f[x]"}, FAILS, 6),
        ({"update": r"(x = 0 \/ f[x] < 2) /\ h' = f[x]"}, FAILS, 6),
        ({"update": r"h' = CHOOSE s \in S : s < x"}, FAILS, 6),
        ({"update": """h' = IF x = 0 THEN h + 1 ELSE "one" """}, FAILS, 6),
        ({"update": "h' = Append(h, x)"}, FAILS, 6),
        ({"update": "h' = [h EXCEPT ![1] = 0]"}, FAILS, 6),
        ({"init": "h = <<1>>", "update": "h' = Tail(h)"}, FAILS, 6),
        ({"init": "h = [a |-> 0]", "update": "h' = [b |-> h.a]"}, FAILS, 6),
        ({"init": "h = [a |-> 0]", "update": "h' = [h EXCEPT !.a = {@ + 1}]"}, FAILS, 6),
        ({"view": "<<h, f>>", "claim": "TRUE", "update": "h' = x"}, "`h` depends on `x`", 6),
        ({"claim": "h < 9"}, "a claim depends on `h`", 10),
        ({"claim": "ENABLED Next"}, "a claim", 10),
        ({"claim": "[][x' # x]_vars", "entry": "PROPERTY"}, "a claim", 10),
        ({"claim": "h < 9", "entry": "CONSTRAINT"}, "a constraint", 10),
        ({"claim": "h' > h", "entry": "ACTION_CONSTRAINT"}, "a constraint", 10),
        ({"claim": "<>(x = 1)", "entry": "PROPERTY", "fairness": r"/\ WF_vars(Next)"}, FAIRNESS, 8),
        ({"view": "<<x, f, h % 2>>"}, "not a tuple of variables", 9),
        ({"view": '<<x, TLCGet("level")>>'}, "not a tuple of variables", 9),
    ],
)
def test_a_view_that_may_change_the_verdict_is_left_out(write_module, parts, reason, line):
    original = load_model(*write_module(**parts))
    model = apply_view(original)
    assert (model.specification, model.hidden) == (original.specification, ())
    (note,) = model.notes
    assert reason in note
    assert f"(M.tla:{line})" in note
    assert "the count will be larger" in note
    assert "may be infinite" in note
    assert "` with a CONSTRAINT" in note


def test_a_choice_that_also_assigns_a_visible_variable_may_fail(write_module):
    module, config = write_module(update="h' = h + 1")
    choice = r"\E n \in 1..2 : f[n] < 2 /\ h' = n /\ x' = f[n] /\ UNCHANGED f"
    module.write_text(module.read_text().replace(r"\E i \in S : Step(i)", choice))
    assert apply_view(load_model(module, config)).hidden == ("h",)


def test_fairness_that_no_claim_needs_does_not_keep_a_variable(write_module):
    model = apply_view(load_model(*write_module(fairness=r"/\ WF_vars(Next)")))
    assert model.hidden == ("h",)
    assert "Fairness" in model.notes[0]


def test_a_view_of_the_whole_state_or_a_skipped_one_changes_nothing(write_module):
    assert not apply_view(load_model(*write_module(view="vars"))).notes
    assert not apply_view(load_model(*write_module(), skip=["View"])).hidden


@needs_tlc
@pytest.mark.thorough
@pytest.mark.parametrize(("update", "count"), [("h' = h + 1", 4), (r"h < 3 /\ h' = h + 1", 7)])
def test_a_model_with_a_view_is_compared_with_tlc(
    write_module, tmp_path, monkeypatch, update, count
):
    monkeypatch.setenv("JAVA_TOOL_OPTIONS", "-XX:TieredStopAtLevel=1")
    jar = Path(PACKAGE.origin).with_name("tla2tools.jar")
    imported = import_model(ImportRequest(*write_module(update=update), jar=jar))
    (spec := tmp_path / "m.py").write_text(imported.code)
    result = imported.compare(prepare_single_spec(str(spec), ()))
    assert result.summary == f"It agrees with TLC on {count} states (the whole model)."
    assert not result.details  # `Claim` was false on a constructed state.
