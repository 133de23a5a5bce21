"""What `mc conform` says about a log that differs, in values, in HTML and in the debugger."""

from __future__ import annotations

import io
import json
import re
from html import unescape
from pathlib import Path
from typing import TYPE_CHECKING

import pytest

from modelcheck.cli.subcommands.debug import command as debug_command
from modelcheck.commands.conform import conform
from modelcheck.conformance.html import conformance_section
from modelcheck.conformance.request import ConformRequest, LogOptions
from modelcheck.report.terminal import RenderOptions
from modelcheck.results.state_analysis import Cause
from modelcheck.source.diagnostic import ConfigError

if TYPE_CHECKING:
    from modelcheck.results.conformance import Conformance, Divergence

SPEC = """\
from typing import Annotated, Final
from annotated_types import Interval
from modelcheck.lang import Spec, Symmetric, action, init, oneof, require

SLOTS: Final[int] = 2


class Job(Symmetric, size=2): ...


class Pool(Spec):
    running: set[Job]
    done: list[Job]
    load: Annotated[int, Interval(ge=0, le=2)]

    @init
    def start(self) -> None:
        self.running, self.done, self.load = set(), [], 0

    @action
    def begin(self, job: Job) -> None:
        require(job not in self.running and self.has_room())
        self.running.add(job)

    @action
    def end(self, job: Job) -> None:
        require(job in self.running)
        self.running.remove(job)
        self.done.append(job)

    @action
    def drain(self) -> None:
        require(all(job in self.done for job in self.running))

    @action
    def grow(self) -> None:
        self.load += oneof([1, 2])

    def has_room(self) -> bool:
        return len(self.running) < SLOTS
"""
PYTHON_TIER = SPEC.replace("self.done.append(job)", "self.done.append(job); float(self.load)")

MAPPING = """\
from pool import Job, Pool
from modelcheck.logs import Log, sees, step

log = Log(Pool)

@log.event
def end(job: Job, done: list[Job]):
    return step(Pool.end, job).appends(lambda s: s.done, done)

@log.event
def count(job: Job, others: int):
    return sees(lambda s: len(s.running - {job}), others)

@log.event
def begin(job: Job):
    return step(Pool.begin, job)
"""

REGISTER = """\
from modelcheck.lang import require

class Register:
    def __init__(self):
        self.value = 0

    def read(self):
        return self.value

    def write(self, value):
        self.value = value

    def is_zero(self) -> bool:
        return self.value == 0

    def take(self):
        require(self.value > 0)
"""


@pytest.fixture(autouse=True)
def folder(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.chdir(tmp_path)
    for name, text in {"pool": SPEC, "pool_log": MAPPING, "register": REGISTER}.items():
        Path(f"{name}.py").write_text(text)


@pytest.fixture(params=[SPEC, PYTHON_TIER], ids=["compiled", "python"])
def either_tier(folder: None, request: pytest.FixtureRequest) -> None:  # noqa: ARG001  # runs first
    Path("pool.py").write_text(request.param)


def run(*entries: dict[str, object], spec: str = "pool.py", is_mapped: bool = False) -> Conformance:
    Path("a.jsonl").write_text("".join(f"{json.dumps(each)}\n" for each in entries))
    options = LogOptions("pool_log.py" if is_mapped else None)
    (result,) = conform(ConformRequest(spec, ("a.jsonl",), options=options, has_diagrams=True))
    return result


def why(result: Conformance) -> Divergence:
    assert result.divergence is not None
    return result.divergence


def begin(job: str) -> dict[str, object]:
    return {"event": "begin", "job": job}


@pytest.mark.mostly_thorough
@pytest.mark.usefixtures("either_tier")
def test_a_guard_that_limits_the_model_names_its_parameter() -> None:
    divergence = why(run(begin("x"), begin("y"), begin("z")))
    assert (divergence.blamed.line, divergence.blamed.step) == (3, "begin(z)")
    assert divergence.blamed.because == (
        "the guard at pool.py:22 is false:",
        "  require(job not in self.running and self.has_room())",
        "  self.has_room() is false",
        "  len(self.running) < SLOTS is false",
        "    2 < 2",
    )
    assert "parameter SLOTS = 2" in divergence.hints[0]


@pytest.mark.usefixtures("either_tier")
def test_a_wrong_value_is_shown_with_its_location_and_both_sides() -> None:
    ended = {"event": "end", "job": "x", "done": ["y"]}
    divergence = why(run(begin("x"), begin("y"), ended, is_mapped=True))
    blamed = divergence.blamed
    assert (blamed.cause, blamed.line) == (Cause.VALUE, 3)
    assert (blamed.location, blamed.logged, blamed.expected) == ("done", "[y]", "[x]")
    assert divergence.allowed == ("this step appending [x] to done",)


def test_a_computed_location_is_quoted_with_the_names_of_the_log() -> None:
    result = run(begin("x"), {"event": "count", "job": "x", "others": 1}, is_mapped=True)
    assert why(result).blamed.because == ("the log has len(running - {x}) = 1; the spec has 0",)


def test_the_very_first_event_is_explained() -> None:
    divergence = why(run({"event": "end", "job": "x"}))
    assert divergence.blamed.because[1:] == ("  require(job in self.running)", "    x in {}")
    assert divergence.hints[0].endswith("--hidden begin.")


def test_a_false_quantifier_has_a_witness() -> None:
    because = why(run(begin("x"), {"event": "drain"})).blamed.because
    assert because[2:] == ("    for job = x", "  job in self.done is false", "    x in []")


def test_an_unlogged_argument_is_explained_by_an_example() -> None:
    because = why(run({"event": "end"})).blamed.because
    assert because[0].startswith("no such step is enabled; for end(Job1), the guard")


def test_every_outcome_of_a_choice_is_allowed() -> None:
    divergence = why(run({"event": "grow", "load": 0}))
    assert divergence.allowed == ("this step with load = 1", "this step with load = 2")


def test_a_step_that_leaves_a_bound_is_named() -> None:
    blamed = why(run({"event": "grow", "load": 2}, {"event": "grow"})).blamed
    assert (blamed.cause, blamed.line) == (Cause.BOUND, 2)
    assert "load" in blamed.because[0]


def call(process: str, name: str, **values: object) -> dict[str, object]:
    return {"call": name, "process": process, **values}


def returns(process: str, name: str, result: object = None) -> dict[str, object]:
    return {"return": name, "process": process, "result": result}


def test_a_call_has_the_results_of_every_linearization() -> None:
    result = run(
        call("p", "write", value=1),
        call("q", "write", value=2),
        returns("p", "write"),
        returns("q", "write"),
        call("p", "write", value=3),
        call("q", "read"),
        returns("q", "read", 0),
        call("q", "write", value=4),
        returns("q", "write"),
        returns("p", "write"),
        spec="register.py",
    )
    divergence = why(result)
    assert (divergence.blamed.line, divergence.blamed.return_line) == (6, 7)
    assert divergence.allowed == ("the result 1", "the result 2", "the result 3")


def test_a_boolean_result_is_shown_as_one() -> None:
    result = run(call("p", "is_zero"), returns("p", "is_zero", False), spec="register.py")
    assert why(result).blamed.because == ("the log has the result False; the spec returns True",)


def test_a_call_that_a_guard_blocks_has_the_values() -> None:
    result = run(call("p", "take"), returns("p", "take"), spec="register.py")
    assert why(result).blamed.because[1:] == ("  require(self.value > 0)", "    0 > 0")


@pytest.mark.thorough
def test_the_page_of_a_long_log_has_its_last_steps_and_their_elements() -> None:
    jobs = [f"job-{number}" for number in range(50)]
    entries = [{"event": event, "job": job} for job in jobs for event in ("begin", "end")]
    page = conformance_section(run(*entries, {"event": "end", "job": "job-49"}), RenderOptions())
    shown = re.findall(r'<span class="remark">a.jsonl:(\d+)</span>', page.replace("<wbr>", ""))
    assert shown == [str(line) for line in range(85, 102)]
    assert "job-48" in page
    assert "job-20" not in page
    assert not re.search(r"Job\d", page)


def test_names_from_a_log_stay_text() -> None:
    result = run(begin(name := "</script><b>\x1b[2J"), begin(name))
    page = conformance_section(result, RenderOptions())
    assert "\x1b" not in page + "".join(why(result).blamed.because)
    assert "</script><b>" not in page
    assert r"begin(</script><b>\x1b[2J)" in unescape(page)


@pytest.mark.thorough
@pytest.mark.usefixtures("either_tier")
def test_the_debugger_stands_at_the_blamed_step(
    monkeypatch: pytest.MonkeyPatch, capsys: pytest.CaptureFixture[str]
) -> None:
    result = run(begin("x"), begin("x"))
    assert result.debug_command == "mc debug pool.py --log a.jsonl"
    monkeypatch.setattr("sys.stdin", io.StringIO("p job, self.running\nc\n"))
    debug_command.main(result.debug_command.split()[2:], standalone_mode=False)
    output = capsys.readouterr().out
    assert "pool.py(22)begin()" in output
    assert "(x, {x})" in output


@pytest.mark.thorough
def test_a_log_that_conforms_has_nothing_to_debug() -> None:
    run(begin("x"))
    with pytest.raises(ConfigError, match="every event is explained"):
        debug_command.main(["pool.py", "--log", "a.jsonl"], standalone_mode=False)
