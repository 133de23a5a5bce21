"""An internal error in an explanation loses neither the verdict nor the trace."""

import json
from pathlib import Path

import pytest

from modelcheck import check
from modelcheck.cli.options import CHECK_FORMATS
from modelcheck.source.explanation_faults import STRICT_ENV

SPEC = """
from modelcheck import *


class Climb(Spec):
    height: int = 0

    @action
    def ascend(self) -> None:
        require(self.height < 2)
        self.height += oneof((1, 2))
"""

ALIAS = """
from modelcheck import *


class Client(Symmetric, size=1): ...


class Session:
    def __init__(self) -> None:
        self.registered = False
        self.bound = False


class Broker(Spec):
    sessions: dict[Client, Session] = {c: Session() for c in Client}

    @process(Client)
    def connection(self, me: Client) -> Steps:
        session = self.sessions[me]
        session.registered = True
        yield "bind"
        require(session.bound)
"""

MANIFEST = """
[models.default]
time = "fast"
result = "success"
distinctStates = 4
totalStates = 5
stateDepth = 3
holds = []
"""

CHECK = "check climb.py --engine python"
DEADLOCK = 11
NOTE = "note: an internal error (KeyError: 'injected') left out"
STEP_TABLE = "modelcheck.report.step_table._actor_and_action"
GUARDS = "modelcheck.traces.disabled_actions._ActionProber.__init__"
RENDERERS = {
    "text": STEP_TABLE,
    "json": "modelcheck.report.json_report.ChoiceLabeler.label_choices",
    "html": "modelcheck.report.html.spec_view.build_spec_view",
    "itf": "modelcheck.report.trace_formats.writers.render_itf",
    "mermaid": "modelcheck.report.trace_formats.writers.render_mermaid",
    "dot": "modelcheck.report.trace_formats.writers.render_dot",
    "junit": STEP_TABLE,
    "sarif": "modelcheck.report.ci.problems._flow_steps",
    "github": "modelcheck.report.ci.problems._flow_steps",
    "markdown": STEP_TABLE,
}
"""For each format, a function that it needs."""


@pytest.fixture
def inject(monkeypatch, tmp_path):
    """Return a function that makes a function fail, as it would for a user."""

    def fail(*_, **__):
        raise KeyError("injected")  # noqa: EM101

    monkeypatch.chdir(tmp_path)
    monkeypatch.delenv(STRICT_ENV)
    Path("climb.py").write_text(SPEC)
    return lambda function: monkeypatch.setattr(function, fail)


@pytest.mark.thorough_except("text")
@pytest.mark.parametrize("form", CHECK_FORMATS)
def test_each_format_falls_back_on_the_plain_trace(inject, mc, form):
    inject(RENDERERS[form])
    done = mc(CHECK, "--report", form, "-o", "report")
    report = Path("report").read_text()
    assert (done.code, NOTE in done.err) == (DEADLOCK, True)
    assert all(word in report for word in ("violated", "deadlock", "ascend", "height"))


def test_the_plain_trace_has_each_step_and_each_change(inject, mc):
    inject(STEP_TABLE)
    steps = "violated deadlock 0. start() height = 0 1. ascend() height = 2 note:"
    assert steps in mc(CHECK).flat_out


@pytest.mark.thorough
def test_a_json_report_survives_a_warning_that_cannot_be_written(inject, mc):
    claim = "\n    @final\n    def done(self):\n        return self.height > 9\n"
    Path("climb.py").write_text(SPEC.replace("require(self.height < 2)", "self.height = 0") + claim)
    assert mc(CHECK, "--json").json["untested"]
    inject("modelcheck.report.json_report._untested_json")
    done = mc(CHECK, "--json")
    assert (done.code, done.json["verdict"], "untested" in done.json) == (0, "holds", False)


@pytest.mark.thorough_except(GUARDS)
@pytest.mark.parametrize(
    "function",
    [
        GUARDS,
        "modelcheck.runner.histories.explain_claim_result",
        "modelcheck.engines.shortest_trace.best_trace",
        "modelcheck.traces.why.explainer.first_doomed_step",
        "modelcheck.cli.result_printer.dead_stores",
    ],
)
def test_a_failed_analysis_leaves_the_whole_trace(inject, mc, function):
    inject(function)
    done = mc(CHECK, "--json", "--report", "mermaid", "-o", "report")
    (claim,) = done.json["properties"]
    assert (done.code, len(claim["trace"]), NOTE in done.err) == (DEADLOCK, 2, True)


def test_a_fault_is_an_internal_error_in_our_own_tests(mc, write, monkeypatch):
    monkeypatch.setattr(GUARDS, None)
    assert mc("check --engine python", write("climb.py", SPEC)).code == 255


@pytest.mark.thorough
def test_the_gate_shows_the_plain_trace(inject, mc):
    Path("climb.toml").write_text(MANIFEST)
    inject(STEP_TABLE)
    done = mc("gate climb.py --fresh --report junit -o report")
    assert (done.code, NOTE in done.err) == (14, True)
    assert "1. ascend()" in done.err
    assert "1. ascend()" in Path("report").read_text()


@pytest.mark.thorough
def test_a_failed_test_shows_the_plain_trace(inject):
    result = check("climb.py")
    inject(STEP_TABLE)
    with pytest.raises(AssertionError, match=r"1\. ascend\(\)"):
        result.must_hold()


@pytest.mark.thorough
def test_a_replay_keeps_its_verdict(inject, mc):
    Path("run.json").write_text(json.dumps(mc(CHECK, "--json").json))
    inject("modelcheck.report.step_table._changes_cell")
    inject(GUARDS)
    done = mc("replay climb.py run.json")
    assert (done.code, "1. ascend()" in done.out, NOTE in done.err) == (0, True, True)
    Path("climb.py").write_text(SPEC.replace("< 2", "< 0"))
    done = mc("replay climb.py run.json")
    assert (done.code, "not allowed" in done.out, NOTE in done.err) == (12, True, True)


@pytest.mark.thorough
def test_a_blocked_process_may_hold_a_plain_object(mc, write):
    done = mc("check --engine python", write("broker.py", ALIAS))
    assert done.code == DEADLOCK
    assert "at bind(session=sessions[Client1])" in done.flat_out
    assert "session.bound is false" in done.flat_out
