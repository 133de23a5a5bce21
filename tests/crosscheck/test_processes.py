"""The cross-check runs processes as real generators, so it finds the faults of their expansion."""

from __future__ import annotations

import ast
import gc
import io
import json
import re
import sys
from pathlib import Path
from textwrap import indent

import pytest

from modelcheck.crosscheck.instance import LiveModule, Move
from modelcheck.loader.syntax.processes import expansion
from modelcheck.runner.cross_check.comparison import spec_file
from modelcheck.runner.spec_loading import prepare_single_spec
from modelcheck.source.span import GENERATED_COLUMN

pytestmark = pytest.mark.usefixtures("capfd")  # `mc` then returns what child processes print too

SPEC = """\
from modelcheck.lang import *

class Worker(Symmetric, size=2): ...

class Jobs(Spec):
    lock: Worker | None = None
    total: int = 0
    crashes: int = 0

    def acquire(self, w: Worker) -> Steps[int]:
        yield "acquire"
        require(self.lock is None)
        self.lock = w
        return self.total

    @process(Worker)
    def work(self, w: Worker) -> Steps:
        yield "idle"
        seen = yield from self.acquire(w)
        for amount in (1, 2):
            yield "add"
            self.total += amount
        yield "release"
        self.total = seen + oneof((0, 3))
        self.lock = None

    @action(fault=True)
    def crash(self, w: Worker) -> None:
        require(self.crashes == 0 and self.work[w].at("acquire"))
        self.crashes = 1
        self.work[w].restart()

    @invariant
    def owner(self, w: Worker) -> bool:
        return not self.work[w].at("add", "release") or self.lock == w

    @step_invariant
    def stays_done(self, w: Worker) -> bool:
        return not old(self).work[w].at("done") or self.work[w].at("done")
"""
VIOLATED = """
    @invariant
    def is_first(self, w: Worker) -> bool:
        return not self.work[w].at("release") or self.work[w].local("seen", int) == 0
"""
PYTHON_TIER = "    weight: float = 0.5\n"

FAULTS = {
    "dropped local": ("seen = frame.seen", "seen = 0"),
    "wrong successor": ("work__at__acquire()", "work__at__done()"),
    "skipped item": ("_index = 0", "_index = 1"),
    "wrong restart": ("self.work[w] = work__at__idle()", "self.work[w] = work__at__done()"),
    "lost guard": ("require(self.lock is None)", "require(True)"),
    "lost step": ("require(self.lock is None)", "require(self.lock is None and self.total == 0)"),
}
THOROUGH = pytest.mark.thorough


@pytest.fixture
def run_on_spec(tmp_path, monkeypatch, mc, write):
    monkeypatch.chdir(tmp_path)

    def call(command, text=SPEC, typed=""):
        # The comment keeps a faulty expansion out of the caches of other tests.
        write("s.py", f"{text}# {tmp_path}\n")
        monkeypatch.setattr(sys, "stdin", io.StringIO(typed))
        done = mc(*command.split())
        return done.code, done.flat

    return call


def seed(monkeypatch, old, new):
    """Make the pass emit `new` wherever it should emit `old`."""
    expand = expansion.expand_processes

    class Fault(ast.NodeTransformer):
        def visit(self, node):
            if not isinstance(node, ast.Assign | ast.expr) or ast.unparse(node) != old:
                return self.generic_visit(node)
            (statement,) = ast.parse(new).body
            for column, part in enumerate(ast.walk(statement), 2 * GENERATED_COLUMN):
                part.lineno = part.end_lineno = node.lineno
                part.col_offset = part.end_col_offset = column  # lowering needs unique positions
            return statement if isinstance(node, ast.Assign) else statement.value

    def expand_wrongly(tree, source):
        expanded = expand(tree, source)
        assert old in ast.unparse(expanded)
        return Fault().visit(expanded)

    monkeypatch.setattr(expansion, "expand_processes", expand_wrongly)


def cross_checked(run_on_spec, command, text):
    """Return the exit code of a command, and the summary of its cross-check."""
    code, _ = run_on_spec(f"{command} --report json -o out.json", text)
    return code, json.loads(Path("out.json").read_text(encoding="utf-8"))["cross_check"]


@pytest.mark.thorough
@pytest.mark.parametrize(
    ("command", "extra", "fault"),
    [
        *(pytest.param("check s.py --engine python", "", fault, id=fault) for fault in FAULTS),
        pytest.param("check s.py --engine native", "", "skipped item", id="native", marks=THOROUGH),
        pytest.param("check s.py", PYTHON_TIER, "wrong restart", id="python tier", marks=THOROUGH),
    ],
)
def test_a_check_finds_a_fault_of_the_pass(run_on_spec, monkeypatch, command, extra, fault):
    seed(monkeypatch, *FAULTS[fault])
    code, summary = cross_checked(run_on_spec, command, SPEC + extra)
    assert code == 20
    assert summary["disagreement"]


@THOROUGH
@pytest.mark.parametrize(
    ("command", "fault"),
    [
        ("prove s.py", "dropped local"),
        ("prove s.py", "wrong successor"),
        ("bmc s.py --max-depth 5", "skipped item"),
        ("bmc s.py --max-depth 5", "wrong restart"),
    ],
)
def test_a_solver_has_no_verdict_after_a_fault_of_the_pass(
    run_on_spec, monkeypatch, command, fault
):
    seed(monkeypatch, *FAULTS[fault])
    code, summary = cross_checked(run_on_spec, command, SPEC)
    assert code == 20
    assert summary["disagreement"]


@pytest.mark.parametrize(
    "command", ["check s.py --engine python", pytest.param("prove s.py", marks=THOROUGH)]
)
def test_a_location_that_the_pass_does_not_know_is_a_disagreement(
    run_on_spec, monkeypatch, command
):
    seed(monkeypatch, "23", "21")  # the line of a `yield`, in the layout
    code, summary = cross_checked(run_on_spec, command, SPEC)
    assert code == 20
    assert "release (lines [23])" in summary["disagreement"]["python"]


def test_claims_are_evaluated_as_they_are_written(run_on_spec, monkeypatch):
    seed(monkeypatch, "self._work_at_release(w)", "False")
    code, summary = cross_checked(run_on_spec, "check s.py --engine python", SPEC + VIOLATED)
    assert (code, summary["refuted"]) == (12, "is_first")


LOOPS = """\
from modelcheck.lang import *

class Loops(Spec):
    items: tuple[int, ...] = (4, 5)
    last: int = 0

    def visit(self, step: int) -> Steps:
        for k in range(step, 3):
            yield "count"
            self.last = k

    @process(("a", "b"))
    def loop(self, name: str) -> Steps:
        yield from self.visit(1); yield from self.visit(2)
        for item in tuple(self.items):
            yield "take"
            self.items = self.items[1:]
            require(name == "a" or self.loop["a"].at("done", "stopped"))
            self.last = item

    @action
    def halt(self) -> None:
        self.loop["a"].stop()
        require(self.last == 2 and self.loop["b"].at("start"))
"""
VARIANT = """\
from base import *

class Slow(Jobs):
    @process(Worker)
    def work(self, w: Worker) -> Steps:
        yield "acquire"
        require(self.lock is None)
        self.lock = w
        yield "linger"
        yield "release"
        self.lock = None
"""


@pytest.mark.thorough
@pytest.mark.parametrize(
    ("command", "text"),
    [
        pytest.param("check s.py --engine python", SPEC, id="symmetric"),
        pytest.param("check s.py --engine python", LOOPS, id="loops"),
        pytest.param("check s.py::Slow --engine python", VARIANT, id="imported and overridden"),
        pytest.param("check s.py", SPEC + PYTHON_TIER, id="python tier"),
        pytest.param("check s.py --engine native", SPEC, id="native", marks=THOROUGH),
        pytest.param("prove s.py", SPEC, id="prove", marks=THOROUGH),
    ],
)
def test_real_generators_agree_with_a_correct_expansion(run_on_spec, command, text):
    Path("base.py").write_text(SPEC, encoding="utf-8")
    code, summary = cross_checked(run_on_spec, f"{command} --cross-check 60", text)
    assert (code, summary["disagreement"]) == (0, None)
    assert summary["steps"] >= 50
    assert "expanded" not in summary


@THOROUGH
@pytest.mark.parametrize(
    "command", ["check s.py::Slow --engine python", "bmc s.py::Slow --max-depth 2"]
)
def test_a_file_that_cannot_be_executed_twice_is_reported_to_run_as_actions(
    run_on_spec, monkeypatch, command
):
    once = "import sys\nassert not sys.registered\nsys.registered.append(1)\n"
    Path("base.py").write_text(once + SPEC, encoding="utf-8")
    monkeypatch.setattr(sys, "registered", [], raising=False)
    _, summary = cross_checked(run_on_spec, command, VARIANT)
    assert (summary["disagreement"], summary["expanded"]) == (None, True)
    monkeypatch.setattr(sys, "registered", [])
    assert "not as generators" in run_on_spec(command, once + SPEC + "class Slow(Jobs): ...\n")[1]


def test_a_counterexample_is_replayed_on_real_generators(run_on_spec):
    code, summary = cross_checked(run_on_spec, "check s.py --engine python", SPEC + VIOLATED)
    assert (code, summary["traces"], summary["disagreement"]) == (12, 1, None)


def stops(text):
    """Return the line and the function of each place that the debugger shows."""
    return [(int(line), name) for line, name in re.findall(r"s\.py\((\d+)\)(\w+)\(\)", text)]


def test_the_debugger_stops_in_the_generator_with_its_locals(run_on_spec):
    typed = 'p seen, amount, self.work[w].at("add")\np self\nc\n'
    code, text = run_on_spec("debug s.py --engine python", SPEC + VIOLATED, typed)
    assert (code, stops(text)) == (0, [(22, "work")])
    assert "(3, 2, True)" in text
    assert "Jobs(lock=Worker" in text
    assert "step completed" in text


@THOROUGH
def test_the_debugger_shows_a_helper_below_its_caller(run_on_spec):
    _, text = run_on_spec(
        "debug s.py --engine python --step 2", SPEC + VIOLATED, "w\n" + "s\n" * 20
    )
    assert stops(text)[:3] == [(12, "acquire"), (19, "work"), (12, "acquire")]
    assert set(re.findall(r"> (\S+)\(\d+\)", text)) == {str(Path("s.py").resolve())}


def test_the_debugger_stops_in_a_claim_that_reads_a_dead_local(run_on_spec):
    claim = VIOLATED.replace('not self.work[w].at("release") or ', "")
    _, text = run_on_spec("debug s.py --engine python", SPEC + claim, "p self.work[w]\nc\n")
    assert "(Pdb) idle" in text
    assert "the claim raised UnboundLocalError" in text


@THOROUGH
def test_the_debugger_stops_in_the_generator_that_a_log_contradicts(run_on_spec):
    events = [(label, name) for name in ("ann", "bob") for label in ("idle", "acquire")]
    lines = (json.dumps({"event": f"work_{label}", "w": name}) + "\n" for label, name in events)
    Path("a.jsonl").write_text("".join(lines), encoding="utf-8")
    _, text = run_on_spec("debug s.py --log a.jsonl", SPEC, "p w, self.lock\nc\n")
    assert stops(text) == [(12, "acquire")]
    assert "(bob, ann)" in text


# --- Exceptions, faults and the generators of other objects

UNWINDING = """\
from collections import Counter
from modelcheck import Cancelled, Spec, Steps, eventually, invariant, oneof, process
from modelcheck import Formula, require, temporal
from modelcheck.components import Lock

class Timeout(Exception): ...

def fetch() -> Steps[int]:
    yield "fetch"
    return 1

class Cleanup(Spec):
    lock: Lock = Lock()
    count: int = 0

    @invariant
    def is_small(self) -> bool:
        return self.count < 50

    @process({})
    def work(self) -> Steps:
"""
FORMS = {
    "discarded": (
        "cancels=1, crashes=1, restarts=1",
        (
            'with (yield from self.lock.acquire()):; try:;  yield "run"'
            '; finally:;  self.count += 1;  yield "clean up"'
        ),
    ),
    "disabled": (
        "crashes=1",
        (
            'try:; yield "run"; require(oneof(bool));except BaseException:; self.count = 50'
            '; yield "caught";finally:; yield "clean up"'
        ),
    ),
    "copies": (
        'fair="weak"',
        (
            'n = oneof((1, 2));try:; if oneof(bool):;  return;finally:; yield f"close {n}"'
            ";self.count += n"
        ),
    ),
    "temporaries": ('fair="weak"', "self.count = oneof((1, 2)) + (yield from fetch())"),
    "unassigned": ("", 'if is_set := oneof(bool):; n = 1;yield "run";if is_set:; self.count = n'),
    "exception": (
        "",
        'try:; raise Timeout(2);except Timeout as error:; yield "log"; self.count = error.args[0]',
    ),
    "reference": (
        "",
        'lock = self.lock;yield "a";self.lock = Lock();yield "b";lock.is_held = True',
    ),
    "zeros": ("", 'seen = Counter("a");seen["a"] -= 1;yield "run";self.count = len(seen)'),
    "labels": ("cancels=1", 'yield "start";yield "done";label = "a b";yield label;yield "stopped"'),
}
"""The options of a process, and its body; `;` ends a line and a space indents it."""
ENDS = """
    @temporal
    def ends(self) -> Formula:
        return eventually(lambda: self.work.at("done"))
"""
UNCAUGHT = (
    'try:; yield "run"; if oneof(bool):;  raise Timeout;finally:; require(oneof(bool)); yield "z"'
)


def unwinding(options, body):
    return UNWINDING.format(options) + indent(body.replace(";", "\n"), " " * 8) + "\n"


@THOROUGH
@pytest.mark.parametrize("form", FORMS)
def test_real_generators_take_every_transition_of_each_form(run_on_spec, form):
    is_fair = "fair" in FORMS[form][0]
    command = "check s.py --engine python --keep-going --cross-check all"
    code, summary = cross_checked(run_on_spec, command, unwinding(*FORMS[form]) + ENDS * is_fair)
    gc.collect()  # a generator that ignores `GeneratorExit` fails the test
    assert (code, summary["disagreement"]) == (0, None)
    assert summary["transitions"]["complete"]
    assert "expanded" not in summary
    assert not is_fair or "ends" in summary["liveness"]


@THOROUGH
@pytest.mark.parametrize("form", ["copies", "temporaries"])
def test_a_solver_is_cross_checked_where_a_generator_hides_part_of_the_state(run_on_spec, form):
    code, summary = cross_checked(
        run_on_spec, "prove s.py --cross-check 30", unwinding(*FORMS[form])
    )
    assert (code, summary["disagreement"], summary["steps"]) == (0, None, 30)


@THOROUGH
@pytest.mark.parametrize("command", ["check s.py --engine python", "prove s.py"])
def test_a_fault_of_the_pass_is_found_at_a_copy_of_a_location(run_on_spec, monkeypatch, command):
    options, body = FORMS["copies"]
    seed(monkeypatch, "self.count = 7", "self.count = 8")
    code, summary = cross_checked(
        run_on_spec, command, unwinding(options, f"self.count = 7;{body}")
    )
    assert (code, summary["disagreement"]["python"]) == (20, "7")


@THOROUGH
def test_a_claim_is_refuted_by_a_trace_through_a_temporary(run_on_spec, monkeypatch):
    seed(monkeypatch, "self.count < 50", "self.count < 60")
    code, text = run_on_spec(
        "check s.py --engine python", unwinding("", FORMS["temporaries"][1] + " + 50")
    )
    assert (code, "is_small" in text) == (12, True)


@THOROUGH
@pytest.mark.parametrize(
    "command", ["check s.py --engine python --keep-going", "bmc s.py --max-depth 4"]
)
def test_an_error_that_is_reported_before_its_cleanup_replays(run_on_spec, command):
    code, summary = cross_checked(run_on_spec, command, unwinding("", UNCAUGHT))
    assert (code, summary["disagreement"]) == (75, None)
    assert summary["traces"]


@THOROUGH
def test_an_error_does_not_replay_if_a_handler_catches_it_after_the_cleanup(
    run_on_spec, monkeypatch
):
    body = 'try:; try:;  if self.count == 0:;   raise Timeout; finally:;  yield "z"'
    body += ";except Timeout:; pass"
    seed(monkeypatch, "self.count == 0", "1 // self.count == 0")
    assert run_on_spec("check s.py --engine python", unwinding("", body))[0] == 20


@THOROUGH
def test_a_generator_of_another_folder_is_observed(run_on_spec, monkeypatch, tmp_path_factory):
    folder = tmp_path_factory.mktemp("elsewhere")
    source = 'def twice():\n try:\n  for _ in range(2):\n   yield "a"\n finally:\n  yield "b"\n'
    (folder / "repeating.py").write_text(source, encoding="utf-8")
    monkeypatch.syspath_prepend(folder)
    text = "from repeating import twice\n" + unwinding("crashes=1", "yield from twice()")
    code, summary = cross_checked(run_on_spec, "check s.py --engine python", text)
    assert (code, summary["transitions"]["complete"], "expanded" in summary) == (0, True, False)


@THOROUGH
def test_the_debugger_follows_a_cancellation_into_its_handler(run_on_spec):
    body = 'try:; yield "run";except Cancelled:; self.count = 50;finally:; yield "z"'
    _, text = run_on_spec(
        "debug s.py --engine python", unwinding("cancels=1", body), "n\nn\nn\nc\n"
    )
    assert stops(text) == [(line, "work") for line in (23, 24, 25, 27)]
    assert "step completed" in text


@THOROUGH
def test_the_debugger_reports_an_error_whose_cleanup_blocks(run_on_spec):
    _, text = run_on_spec("debug s.py --engine python", unwinding("", UNCAUGHT), "c\n")
    assert "the step raised Timeout" in text


@THOROUGH
def test_the_debugger_shows_the_state_after_a_step_that_saves_a_temporary(run_on_spec):
    spec = unwinding("", FORMS["temporaries"][1] + " + 50")
    _, text = run_on_spec("debug s.py --engine python --step 1", spec, "c\n")
    assert "work: start -> fetch is_small is true" in text


@THOROUGH
def test_a_claim_is_refuted_in_a_state_that_the_expansion_lacks(run_on_spec, monkeypatch):
    seed(monkeypatch, "self.count = 50", "self.count = 7")
    spec = unwinding("", "self.count = 50;" + FORMS["temporaries"][1])
    code, text = run_on_spec("check s.py --engine python", spec)
    assert (code, "__at__" in text) == (12, False), text


def test_undoing_a_step_drops_the_zero_counts_of_earlier_steps(tmp_path):
    body = 'self.seen[True] = 0;yield "a";self.count = len(self.seen);yield "b";require(False)'
    text = unwinding("", body).replace("lock: Lock = Lock()", "seen: Counter[bool] = Counter()")
    (tmp_path / "s.py").write_text(text, encoding="utf-8")
    spec = prepare_single_spec(str(tmp_path / "s.py"), ())
    first, second, blocked = (Move(action.name) for action in spec.loaded.module.actions)
    live = LiveModule(spec_file(spec)).replay([Move(None), first, second])
    before = live.root
    assert not live.call(blocked).is_enabled
    assert live.root is not before
    assert live.root.count == 0
