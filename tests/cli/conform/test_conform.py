"""`mc conform` and `conform()`: verdicts, exit codes and reports.  Expectations are by hand."""

from __future__ import annotations

import gzip
import json
import pickle
from dataclasses import replace
from pathlib import Path
from xml.etree import ElementTree as ET

import pytest

from modelcheck import CheckError, conform
from modelcheck.api import conform as conform_module
from modelcheck.api.worker import handle_request
from modelcheck.commands import conform as command

LOCK = '''
from typing import Annotated

from annotated_types import Interval

from modelcheck import Spec, Symmetric, action, init, invariant, require


class Client(Symmetric, size=2):
    """A user of the lock."""


class Lock(Spec):
    holders: set[Client]
    uses: Annotated[int, Interval(ge=0, le=4)]

    @init
    def start(self) -> None:
        self.holders = set()
        self.uses = 0

    @action
    def acquire(self, c: Client) -> None:
        require(not self.holders)
        self.holders.add(c)
        self.uses += 1

    @action
    def release(self, c: Client) -> None:
        require(c in self.holders)
        self.holders.remove(c)

    @action
    def steal(self, c: Client) -> None:
        self.holders.add(c)

    @invariant
    def exclusive(self) -> bool:
        return len(self.holders) <= 1
'''
REGISTER = """
class Register:
    def __init__(self) -> None:
        self.value: int | None = None

    def read(self) -> int | None:
        return self.value

    def write(self, value: int) -> None:
        assert value >= 0
        self.value = value
"""
MAPPING = """from lock import Client, Lock
from modelcheck.logs import Log, step

log = Log(Lock)


@log.event
def acquire(c: Client):
    return {}
"""
HOSTILE = "<b>\x1b[31m]]>"


@pytest.fixture(autouse=True)
def _folder(tmp_path, monkeypatch) -> None:
    monkeypatch.chdir(tmp_path)
    monkeypatch.delenv("GITHUB_STEP_SUMMARY", raising=False)
    Path("lock.py").write_text(LOCK)
    Path("register.py").write_text(REGISTER)


@pytest.fixture
def mc_conform(mc):
    def call(*arguments: str) -> tuple[int, str]:
        done = mc("conform", *arguments)
        return done.code, done.text

    return call


def events(*texts: str, path: str = "a.jsonl", **extra: object) -> str:
    """Write a log with an entry for each `"ACTION CLIENT"`."""
    entries = (dict(zip(("event", "c"), each.split(), strict=False)) | extra for each in texts)
    Path(path).write_text("".join(f"{json.dumps(each)}\n" for each in entries))
    return path


def history(path: str, *reads: int, key: int | None = None) -> str:
    """Append a Jepsen history that writes 1 and then reads these values."""
    calls = [("write", 1, 1), *(("read", "nil", each) for each in reads)]
    suffix = "" if key is None else f", :key {key}"
    lines = [
        f"{{:process 0, :type :{kind}, :f :{name}, :value {value}{suffix}}}\n"
        for name, *values in calls
        for kind, value in zip(("invoke", "ok"), values, strict=True)
    ]
    with Path(path).open("a") as file:
        file.writelines(lines)
    return path


def test_a_success_states_what_it_assumes_and_leaves_out(mc_conform) -> None:
    log = events("acquire x", "ping", "acquire y", "acquire z", host="h")
    Path(log).write_text(f"starting\n{Path(log).read_text()}")
    assert mc_conform("lock.py", log, "--hidden", "release", "--ignore", "ping") == (
        0,
        """\
conforms    a.jsonl  lock.py::Lock explains 3 events
order       the lines of each file
model       Client=3, from the log
skipped     lines of other output: 1 (a.jsonl:1)
ignored     ping (1)
unchecked   host (3)
hidden      release (2)
never seen  steal
claims      not checked at these sizes; --claims checks them along this trace
""",
    )


def test_a_log_that_differs_names_the_line_and_the_guard(mc_conform) -> None:
    code, text = mc_conform("lock.py", events("acquire x", "acquire y", "release y"))
    assert code == 12
    assert text.startswith("differs    a.jsonl:2  acquire; 1 of 3 events is explained\n")
    assert "require(not self.holders)" in text


def test_a_first_event_is_explained_like_any_other(mc_conform) -> None:
    assert "require(c in self.holders)" in mc_conform("lock.py", events("release x"))[1]


def test_files_are_processes_of_one_log_unless_each_is_asked_for(mc_conform) -> None:
    logs = events("release x"), events("acquire x", path="b.jsonl")
    assert mc_conform("lock.py", *logs)[0] == 0
    code, text = mc_conform("lock.py", *logs, "--each")
    assert code == 12
    assert text.endswith("\n\n2 logs: 1 conforms, 1 differs\n")


@pytest.mark.thorough
def test_times_order_events_only_with_a_skew_that_separates_them(mc_conform) -> None:
    logs = (
        events("release x", time="2026-01-01T00:00:00.000Z"),
        events("acquire x", path="b.jsonl", time="2026-01-01T00:00:00.200Z"),
    )
    codes = [
        mc_conform("lock.py", *logs, "--skew", each)[0] for each in ("1s", "50ms", "0", "soon")
    ]
    assert codes == [0, 12, 12, 2]
    assert "raise --skew" in mc_conform("lock.py", *logs, "--skew", "0")[1]


@pytest.mark.parametrize(
    "content",
    ["", "starting\n", '{"event": "ping"}\n', '{"call": "write", "value": 1, "process": 1}\n'],
)
def test_a_log_without_a_certain_step_is_never_green(mc_conform, content: str) -> None:
    Path("a.jsonl").write_text(content)
    code, text = mc_conform("register.py", "a.jsonl", "--ignore", "ping")
    assert (code, text.split()[0]) == (14, "empty")


def test_a_log_is_read_as_systems_write_it(mc_conform) -> None:
    lines = ['\ufeff{"event": "acquire", "c": "x"}', "", "INFO up", '{"event": "release"}', '{"ev']
    Path("logs").mkdir()
    Path("logs/a.jsonl.gz").write_bytes(gzip.compress("\r\n".join(lines).encode()))
    Path("logs/pid").write_text("7")
    report = json.loads(mc_conform("lock.py", "logs", "--json")[1])
    assert (report["verdict"], report["events"]) == ("conforms", 2)
    assert report["skipped"] == {"blank": 1, "other_output": 1, "truncated": 1, "other_files": 1}


@pytest.mark.parametrize(
    ("entry", "result", "cause"),
    [
        ({"event": "aquire"}, None, "did you mean `acquire`?"),
        ({"event": "acquire", "uses": "one"}, None, "`uses`"),
        ({"event": "acquire", "c": "x"}, "1 / 0", "ZeroDivisionError"),
        (
            {"event": "acquire", "c": "x"},
            "step(Lock.acquire, c).gives(lambda s: s.holders[c], 1)",
            "`acquire` (map.py:9) observes a location that raised TypeError",
        ),
    ],
)
def test_a_faulty_entry_or_mapping_gives_the_file_and_line(
    mc_conform, entry, result, cause
) -> None:
    Path("a.jsonl").write_text(f"\n{json.dumps(entry)}\n")
    Path("map.py").write_text(MAPPING.format(result))
    code, text = mc_conform("lock.py", "a.jsonl", *(["--map", "map.py"] if result else []))
    assert code == 2
    assert "a.jsonl:2" in text
    assert cause in text


def test_a_call_that_returns_an_error_may_or_may_not_take_effect(mc_conform) -> None:
    write = '{"call": "write", "value": 1}\n{"return": "write", "error": "timeout"}\n'
    for result, code in (("null", 0), ("1", 0), ("2", 12)):
        read = f'{{"call": "read"}}\n{{"return": "read", "result": {result}}}\n'
        Path("a.jsonl").write_text(write + read)
        assert mc_conform("register.py", "a.jsonl")[0] == code


def test_text_that_the_mapping_leaves_unconverted_is_pointed_out(mc_conform) -> None:
    observed = "step(Lock.acquire, c).gives(lambda s: [*s.holders][0], 'x')"
    Path("map.py").write_text(MAPPING.format(observed))
    assert (
        "annotate it as Client" in mc_conform("lock.py", events("acquire x"), "--map", "map.py")[1]
    )


def test_a_bound_or_a_limit_is_inconclusive(mc_conform) -> None:
    log = events(*["acquire x", "release x"] * 5)
    code, text = mc_conform("lock.py", log)
    assert (code, text.split()[0]) == (20, "inconclusive")
    assert "suspect       a.jsonl:9" in text
    report = json.loads(mc_conform("lock.py", log, "--max-states", "2", "--json")[1])
    assert (report["exit_code"], report["reason"]) == (20, "max-states")
    assert report["divergence"] is None  # The search was still advancing.


def test_a_trace_that_the_class_does_not_replay_is_inconclusive(mc_conform, monkeypatch) -> None:
    search_log = command.search_log

    def lose_last_move(*arguments):
        return [replace(each, moves=each.moves[:-1]) for each in search_log(*arguments)]

    monkeypatch.setattr(command, "search_log", lose_last_move)
    code, text = mc_conform("register.py", history("h.edn", 1))
    assert code == 20
    assert "did not replay" in text


def test_an_interrupted_log_is_inconclusive(mc_conform, monkeypatch) -> None:
    def interrupt(*_):
        raise KeyboardInterrupt

    monkeypatch.setattr(command, "search_log", interrupt)
    report = json.loads(mc_conform("register.py", history("h.edn", 1), "--json")[1])
    assert (report["exit_code"], report["reason"]) == (20, "interrupted")


def test_claims_are_checked_along_the_trace_on_request(mc_conform) -> None:
    log = events("acquire x", "steal y", "release y")
    assert mc_conform("lock.py", log)[0] == 0
    code, text = mc_conform("lock.py", log, "--claims")
    assert code == 12
    assert "exclusive is violated after step 2, at a.jsonl:2" in text
    code, text = mc_conform("lock.py", events("acquire x"), "--claims")
    assert code == 0
    assert "true along this trace only: exclusive" in text


def test_a_claim_that_is_too_costly_to_check_is_inconclusive(mc_conform, monkeypatch) -> None:
    monkeypatch.setattr("modelcheck.conformance.search.witness.MAX_EVALUATIONS", 1)
    report = json.loads(mc_conform("lock.py", events("acquire x"), "--claims", "--json")[1])
    assert (report["exit_code"], report["claims"]["too_costly"]) == (20, ["exclusive"])


def test_a_split_log_names_the_key_that_differs(mc_conform) -> None:
    history("h.edn", 1, 1, key=7)
    assert "assumed to be independent" in mc_conform("register.py", "h.edn", "--split", "key")[1]
    report = json.loads(
        mc_conform("register.py", history("h.edn", 2, key=8), "--split=key", "--json")[1]
    )
    assert report["split"] == {"by": "key", "keys": 2, "key": "8"}
    assert (report["verdict"], report["explained"], report["events"]) == ("differs", 1, 2)


def test_junit_has_a_test_for_each_history(mc_conform) -> None:
    logs = history("good.edn", 1), history("bad.edn", 2), history("odd.edn")
    Path("odd.edn").write_text(Path("odd.edn").read_text().replace(":value 1", ":value -1"))
    code, text = mc_conform("register.py", *logs, "--report=junit", "-o", "r.xml")
    assert code == 12
    assert [line.split()[0] for line in text.splitlines()] == [
        "conforms",
        "differs",
        "inconclusive",
        "report",
    ]
    cases = ET.parse("r.xml").iter("testcase")  # noqa: S314  # our own report
    assert {case.get("name"): [each.tag for each in case] for case in cases} == {
        "good.edn": [],
        "bad.edn": ["failure"],
        "odd.edn": ["error"],
    }


def test_annotations_point_into_the_log(mc_conform, monkeypatch) -> None:
    log = history("h.edn", 1, 2)
    (result,) = json.loads(mc_conform("register.py", log, "--report=sarif")[1])["runs"][0][
        "results"
    ]
    place = result["locations"][0]["physicalLocation"]
    assert (place["artifactLocation"]["uri"], place["region"]["startLine"]) == ("h.edn", 5)
    monkeypatch.setenv("GITHUB_STEP_SUMMARY", "summary.md")
    assert mc_conform("register.py", log, "--report=github")[1].startswith(
        "::error file=h.edn,line=5,"
    )
    assert Path("summary.md").read_text().startswith("### `h.edn`: differs")


def test_an_unset_shell_variable_does_not_stand_for_the_working_folder(mc_conform) -> None:
    events("acquire x")
    assert mc_conform("lock.py", "")[0] == 2


def test_a_report_never_replaces_a_log(mc_conform) -> None:
    Path("logs").mkdir()
    log = Path(history("logs/h.edn", 1))
    before = log.read_text()
    for argument in (str(log), "logs"):
        assert mc_conform("register.py", argument, "-o", str(log))[0] == 2
    assert log.read_text() == before
    assert mc_conform("register.py", "logs", "-o", "logs/report.json")[0] == 2
    assert mc_conform("register.py", "logs", "-o", "logs/report.xml")[0] == 0


@pytest.fixture
def in_process(monkeypatch) -> None:
    monkeypatch.setattr(conform_module, "run_in_child", handle_request)


@pytest.mark.thorough
@pytest.mark.usefixtures("in_process")
def test_text_from_a_log_stays_text_in_every_format() -> None:
    log = events(f"{HOSTILE} x", f"release {HOSTILE}", **{HOSTILE: 1})
    result = conform("lock.py", log, ignore=HOSTILE)
    for form in ("text", "json", "html", "junit", "sarif", "github", "markdown"):
        report = result.report(form)
        assert "\x1b" not in report, form
        assert "31m" in report, form
    assert "<b>\\x1b" not in result.report("html")
    ET.fromstring(result.report("junit"))  # noqa: S314  # our own report


@pytest.mark.usefixtures("in_process")
def test_conform_raises_for_bad_input() -> None:
    with pytest.raises(CheckError) as caught:
        conform("lock.py", events("acquire x", "nothing"))
    assert (caught.value.exit_code, caught.value.path, caught.value.line) == (2, "a.jsonl", 2)
    for arguments in ({"logs": []}, {"logs": 3}, {"skew": -1}, {"each": "no"}, {"mapping": 1}):
        with pytest.raises(ValueError, match=f"`{next(iter(arguments))}` is"):
            conform("lock.py", **{"logs": "a.jsonl", **arguments})


@pytest.mark.thorough
def test_conform_returns_a_result_for_each_history_from_a_child_process() -> None:
    result = conform("register.py", [Path(history("good.edn", 1)), history("bad.edn", 1, 2)])
    assert repr(result) == "<register.py::Register: 2 logs: 1 conforms, 1 differs>"
    assert (bool(result), result.verdict, result.exit_code) == (False, "differs", 12)
    assert [(each.path, each.line) for each in result.logs] == [(None, None), ("bad.edn", 5)]
    assert pickle.loads(pickle.dumps(result)) == result  # noqa: S301  # our own object
    with pytest.raises(AssertionError, match=r"\Adiffers +bad\.edn:5"):
        result.must_conform()
