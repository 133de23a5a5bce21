"""Bad prefixes and vacuous liveness, as commands, reports and the gate show them."""

from __future__ import annotations

import io
import json
from pathlib import Path
from typing import Any, Final

import pytest
from support.sample_specs import replace_once

from modelcheck import check
from modelcheck.cli.main import run

HEAD: Final = """\
from typing import Annotated

from annotated_types import Interval

from modelcheck.lang import *

"""

COUNTER: Final = f"""{HEAD}
class Up(Spec):
    n: Annotated[int, Interval(ge=0, le=4)]
    done: bool

    @init
    def start(self) -> None:
        self.n = 0
        self.done = False

    @action(fair="weak")
    def step(self) -> None:
        self.n += 1

    @constraint(within=True)
    def small(self) -> bool:
        return self.n <= 3

    @temporal
    def claimed(self) -> Formula:
        return CLAIM
"""

FINISHES: Final = replace_once(COUNTER, "CLAIM", "eventually(lambda: self.done)")

LIVELOCK: Final = replace_once(
    replace_once(COUNTER, "CLAIM", "leads_to(lambda: self.n == 1, lambda: self.done)"),
    "    def step(self) -> None:\n",
    """    def retry(self) -> None:
        require(self.n > 0)
        self.n += 1

    @action
    def request(self) -> None:
        require(self.n == 0)
""",
)

BLINK: Final = f"""{HEAD}
class Blink(Spec):
    on: bool

    @init
    def start(self) -> None:
        self.on = False

    @action(fair="weak")
    def flip(self) -> None:
        self.on = not self.on

    @temporal
    def claimed(self) -> Formula:
        return implies(eventually(always(lambda: not happened())), always(lambda: self.on))
"""

HELPED: Final = f"""{HEAD}
class Helped(Spec):
    honest_vote: bool
    forged_vote: bool
    accepted: bool

    @init
    def start(self) -> None:
        self.honest_vote = False
        self.forged_vote = False
        self.accepted = False

    @action
    def vote(self) -> None:
        self.honest_vote = True

    @action(fault=True)
    def lie(self) -> None:
        self.forged_vote = True

    @action
    def accept(self) -> None:
        require(self.honest_vote and self.forged_vote)
        self.accepted = True

    @fair("weak")
    def goes_on(self) -> bool:
        return happened()

    @final
    def over(self) -> bool:
        return self.accepted

    @temporal
    def claimed(self) -> Formula:
        return eventually(lambda: self.accepted)
"""

PYTHON: Final = ("check", "--engine", "python")
NATIVE: Final = ("check", "--engine", "native")
ENGINES: Final = (PYTHON, NATIVE, ("bmc",))
NO_FAIR_BEHAVIOUR: Final = "claimed: no fair behaviour stays within the constraint `small`"


@pytest.fixture(autouse=True)
def _in_empty_folder(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.chdir(tmp_path)


def report(spec: str, *command: str) -> dict[str, Any]:  # Any: JSON
    Path("spec.py").write_text(spec, encoding="utf-8")
    run([*command, "spec.py", "--report", "json", "-o", "run.json"])
    result: dict[str, Any] = json.loads(Path("run.json").read_text(encoding="utf-8"))
    return result


def printed(capsys: pytest.CaptureFixture[str], *words: str, code: int = 0) -> str:
    capsys.readouterr()
    assert run([*words]) == code
    return " ".join(" ".join(capsys.readouterr()).split())


def actions(entry: dict[str, Any]) -> list[str]:
    return [each["action"] for each in entry["trace"][1:]]


BELOW_TWO: Final = replace_once(COUNTER, "CLAIM", "always(lambda: self.n < 2)")
STEP_CONSTRAINT: Final = replace_once(
    replace_once(COUNTER, "self.n <= 3", "old(self).n < 1"),
    "CLAIM",
    "always(lambda: not (happened(self.step) and self.n == 2))",
)


@pytest.mark.mostly_thorough
@pytest.mark.parametrize("command", ENGINES)
@pytest.mark.parametrize(
    ("spec", "steps"),
    [
        (replace_once(COUNTER, "CLAIM", "always(lambda: self.n < 0)"), 0),
        (replace_once(BELOW_TWO, "self.n = 0", "self.n = 4"), 0),
        (STEP_CONSTRAINT, 2),
    ],
    ids=["initial state", "initial state beyond the cut", "step beyond the cut"],
)
def test_a_bad_prefix_is_a_violation_under_a_constraint(
    command: tuple[str, ...], spec: str, steps: int
) -> None:
    result = report(spec, *command)
    (claim,) = result["properties"]
    assert (claim["verdict"], claim["depth"], claim["loop"]) == ("violated", steps, None)
    assert result["exit_code"] == 13


@pytest.mark.mostly_thorough
@pytest.mark.parametrize("command", [PYTHON, ("bmc",)])
def test_a_limit_keeps_a_bad_prefix_and_never_refutes_eventually(command: tuple[str, ...]) -> None:
    assert report(BELOW_TWO, *command, "--max-depth", "2")["verdict"] == "violated"
    assert report(BELOW_TWO, *command, "--max-depth", "1")["verdict"] == "inconclusive"
    result = report(FINISHES, *command, "--max-depth", "2")
    assert (result["verdict"], result.get("untested")) == ("inconclusive", None)


def test_a_condition_that_raises_beyond_the_cut_refutes_nothing() -> None:
    spec = replace_once(COUNTER, "CLAIM", "always(lambda: 4 // (4 - self.n) > 0)")
    assert report(spec, *PYTHON)["verdict"] == "holds within"


@pytest.mark.thorough
def test_a_bad_prefix_can_be_replayed_explained_and_shown_in_every_format(
    capsys: pytest.CaptureFixture[str], monkeypatch: pytest.MonkeyPatch
) -> None:
    report(f'{BELOW_TWO}\n\n@variant(breaks="claimed")\nclass Other(Up):\n    pass\n', *PYTHON)
    printed(capsys, "replay", "spec.py::Up", "run.json")
    other = printed(capsys, "replay", "spec.py::Other", "run.json")
    assert "claimed is still violated by it" in other
    why = printed(capsys, "why", "run.json")
    assert "after step 2 this is false: self.n < 2" in why
    assert "all 2 steps" in why
    assert "still avoidable" not in why
    assert "the violation is unavoidable after the last step, if not earlier" in why
    with monkeypatch.context() as patch:
        patch.setattr("sys.stdin", io.StringIO("p self.n + 40\nquit\n"))
        assert "41" in printed(capsys, "debug", "spec.py::Up", "--trace", "run.json")
    for form in ("text", "html", "markdown", "sarif", "junit", "github", "itf", "dot", "mermaid"):
        shown = printed(capsys, *PYTHON, "spec.py::Up", "--report", form, code=13)
        assert "step" in shown, form


def test_no_fairness_is_suggested_against_a_bad_prefix() -> None:
    (claim,) = report(replace_once(BELOW_TWO, '(fair="weak")', ""), *PYTHON, "--needs-fairness")[
        "properties"
    ]
    assert claim["missing"] is None


@pytest.mark.mostly_thorough
@pytest.mark.parametrize("command", ENGINES)
def test_no_fair_behaviour_within_the_constraint_is_reported_with_the_trace_to_the_cut(
    command: tuple[str, ...],
) -> None:
    result = report(FINISHES, *command)
    assert (result["verdict"], result["exit_code"]) == ("holds within", 0)
    (note,) = result["untested"]
    assert (note["vacuous"], actions(note)) == ("no fair behaviour", ["step"] * 4)


@pytest.mark.thorough
@pytest.mark.parametrize("command", ENGINES)
def test_the_claim_is_open_on_the_trace_to_the_cut(command: tuple[str, ...]) -> None:
    choice = "self.n += 1\n        self.done = oneof((True, self.done))"
    (note,) = report(replace_once(FINISHES, "self.n += 1", choice), *command)["untested"]
    assert [each["state"]["done"] for each in note["trace"]] == [False] * 5


def test_there_is_no_trace_to_the_cut_if_every_one_fulfils_the_claim() -> None:
    fixed = replace_once(FINISHES, "self.n += 1", "self.n += 1\n        self.done = True")
    (note,) = report(fixed, *PYTHON)["untested"]
    assert note["vacuous"] == "no fair behaviour"
    assert "trace" not in note


@pytest.mark.thorough
def test_vacuity_is_reported_whether_or_not_the_constraint_is_part_of_the_question(
    capsys: pytest.CaptureFixture[str],
) -> None:
    Path("spec.py").write_text(replace_once(FINISHES, "(within=True)", ""), encoding="utf-8")
    for words, code in ((["--within", "small"], 0), ([], 20)):
        shown = printed(capsys, *PYTHON, "spec.py", "--needs-fairness", *words, code=code)
        assert f"untested {NO_FAIR_BEHAVIOUR}" in shown
        assert "4 steps; the last step leaves the constraints" in shown
        assert "claimed needs weak fairness of step" in shown


@pytest.mark.mostly_thorough
@pytest.mark.parametrize("command", [PYTHON, ("bmc",)])
def test_a_livelock_that_runs_into_the_constraint_is_an_unsatisfied_premise(
    command: tuple[str, ...],
) -> None:
    (note,) = report(LIVELOCK, *command)["untested"]
    assert note["vacuous"] == "unsatisfied premise"
    assert actions(note) == ["request", "retry", "retry", "retry"]


def test_a_premise_that_no_fair_behaviour_satisfies_is_reported_without_a_constraint() -> None:
    result = report(BLINK, *PYTHON)
    assert result["verdict"] == "holds"
    assert [each["says"] for each in result["untested"]] == [
        "no fair behaviour satisfies the premise"
    ]


@pytest.mark.parametrize(
    "claim",
    [
        "always(lambda: self.n >= 0)",
        "always(implies(lambda: self.n == 1, always(lambda: self.n > 0)))",
    ],
)
def test_a_safety_formula_needs_no_fair_behaviour(claim: str) -> None:
    result = report(replace_once(COUNTER, "CLAIM", claim), *PYTHON)
    assert (result["verdict"], result.get("untested")) == ("holds within", None)


def test_missing_fairness_that_would_only_hide_the_violation_says_so() -> None:
    result = report(replace_once(FINISHES, '(fair="weak")', ""), *PYTHON, "--needs-fairness")
    (claim,) = result["properties"]
    assert (claim["missing"], claim["missing_is_vacuous"]) == ({"step": "weak"}, True)


@pytest.mark.mostly_thorough
@pytest.mark.parametrize("command", ENGINES)
def test_a_fault_that_a_fair_set_forces_is_named(command: tuple[str, ...]) -> None:
    result = report(HELPED, *command)
    (note,) = result["untested"]
    assert (result["properties"][0]["verdict"], note["faults"]) == ("holds", ["lie"])
    assert note["says"] == "holds only because the fairness of `goes_on` forces the fault `lie`"


@pytest.mark.thorough
def test_a_fair_fault_action_is_named_only_if_the_claim_needs_it() -> None:
    spec = replace_once(HELPED, "(fault=True)", '(fault=True, fair="weak")')
    spec = replace_once(spec, "happened()", "happened(self.vote) or happened(self.accept)")
    assert [each["faults"] for each in report(spec, *PYTHON)["untested"]] == [["lie"]]
    assert report(replace_once(spec, " and self.forged_vote", ""), *PYTHON)["untested"] == []


ROUND: Final = replace_once(
    FINISHES,
    "    @constraint",
    """    @action(fair="weak")
    def reset(self) -> None:
        require(self.n == 3)
        self.n = 0

    @constraint""",
)


@pytest.mark.mostly_thorough
@pytest.mark.parametrize("command", [PYTHON, NATIVE])
def test_a_fair_cycle_is_a_witness_and_no_lasso_is_built_for_it(
    command: tuple[str, ...], monkeypatch: pytest.MonkeyPatch
) -> None:
    """Building one in an SCC of a million states takes minutes."""
    for module in (
        "modelcheck.liveness.automata.lasso",
        "modelcheck.liveness.native.emptiness",
    ):
        monkeypatch.setattr(f"{module}.lasso_in_scc", None)
    result = report(replace_once(ROUND, "self.done)", "self.n == 0)"), *command)
    assert (result["verdict"], result.get("untested")) == ("holds within", None)


@pytest.mark.thorough
def test_a_fair_refinement_without_a_fair_behaviour_is_vacuous() -> None:
    spec = f"""{BLINK}

class Stalls(Spec):
    n: Annotated[int, Interval(ge=0, le=2)]

    @init
    def start(self) -> None:
        self.n = 0

    @action(fair="weak")
    def step(self) -> None:
        self.n += 1

    @constraint(within=True)
    def small(self) -> bool:
        return self.n < 2

    @refines(Blink, fair=True)
    def blinks(self, abstract: Blink) -> None:
        abstract.on = False
"""
    Path("spec.py").write_text(spec, encoding="utf-8")
    (line,) = check("spec.py::Stalls", engine="python").vacuous
    assert line.startswith("blinks: no fair behaviour stays within the constraint `small`")


@pytest.mark.parametrize("form", ["html", "markdown", "sarif", "github"])
def test_every_report_shows_vacuous_liveness(capsys: pytest.CaptureFixture[str], form: str) -> None:
    Path("spec.py").write_text(FINISHES, encoding="utf-8")
    shown = printed(capsys, *PYTHON, "spec.py", "--report", form)
    if form == "html":
        assert '<td class="untested">' in shown
        assert "Trace to <code>the cut (claimed)</code>" in shown
    else:
        assert "vacuous liveness: claimed: no fair behaviour stays within" in shown


@pytest.mark.thorough
@pytest.mark.parametrize(
    ("spec", "keys", "code", "says"),
    [
        (FINISHES, "untested = []", 0, 'add `vacuous = ["claimed"]`'),
        (FINISHES, 'untested = []\nvacuous = ["claimed"]', 0, ""),
        (FINISHES, "vacuous = []", 14, "`claimed` holds vacuously"),
        (FINISHES, 'vacuous = ["claim"]', 14, "did you mean"),
        (replace_once(BELOW_TWO, "< 2", ">= 0"), 'vacuous = ["claimed"]', 14, "it is exercised"),
    ],
    ids=["note", "declared", "undeclared", "misspelt", "outdated"],
)
def test_vacuous_liveness_is_a_note_in_the_gate_unless_the_manifest_opts_in(
    capsys: pytest.CaptureFixture[str], spec: str, keys: str, code: int, says: str
) -> None:
    Path("spec.py").write_text(spec, encoding="utf-8")
    Path("spec.toml").write_text(f'holds = ["claimed"]\n{keys}\n', encoding="utf-8")
    shown = printed(capsys, "gate", ".", code=code)
    assert says in shown
    assert says or "vacuous" not in shown
