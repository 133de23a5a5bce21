"""A log differs only if no guess about its processes or its sizes could be the cause."""

from __future__ import annotations

import json
from pathlib import Path

import pytest

from modelcheck.cli.main import run
from modelcheck.commands import conform as command
from modelcheck.commands.debug import prepare_log_breakpoint
from modelcheck.conformance.log_loader import LogLoader
from modelcheck.conformance.report import headline
from modelcheck.conformance.request import ConformRequest, LogOptions
from modelcheck.limits import MemoryLimitExceeded
from modelcheck.results.verdict import Limits
from modelcheck.source.diagnostic import ConfigError

POST = """\
from typing import NamedTuple
from modelcheck.lang import Spec, Symmetric, action, init, require

class Message(Symmetric, size=2): ...

class Node(Symmetric, size=2): ...

class Parcel(NamedTuple):
    weight: bool
    message: Message

class Post(Spec):
    sent: set[Message]
    seen: set[tuple[Node, Message]]

    @init
    def start(self) -> None:
        self.sent, self.seen = set(), set()

    @action
    def send(self, m: Message) -> None:
        require(m not in self.sent)
        self.sent.add(m)

    @action
    def ship(self, parcel: Parcel) -> None:
        require(parcel.message not in self.sent)
        self.sent.add(parcel.message)

    @action
    def read(self, n: Node, m: Message) -> None:
        require(m in self.sent and (n, m) not in self.seen)
        self.seen.add((n, m))
"""
REGISTER = """\
class Register:
    def __init__(self) -> None:
        self.value = 0

    def read(self) -> int:
        return self.value

    def swap(self, value: int) -> int:
        old, self.value = self.value, value
        return old
"""
SEND, SEND_X = {"event": "send"}, {"event": "send", "m": "x"}
READ, READ_X = {"event": "read"}, {"event": "read", "m": "x"}


@pytest.fixture(autouse=True)
def _folder(tmp_path, monkeypatch) -> None:
    monkeypatch.chdir(tmp_path)


def request(*files: list[dict], spec: str = POST, **fields) -> ConformRequest:
    Path("spec.py").write_text(spec)
    paths = tuple(f"{name}.jsonl" for name in "ab"[: len(files)])
    for path, lines in zip(paths, files, strict=True):
        Path(path).write_text("".join(f"{json.dumps(each)}\n" for each in lines))
    return ConformRequest("spec.py", paths, **fields)


def check(*files: list[dict], **fields):
    (result,) = command.conform(request(*files, **fields))
    return result


@pytest.mark.parametrize(
    "files",
    [
        ([SEND, SEND], [READ]),
        ([SEND], [READ_X]),
        ([SEND, SEND], [READ | {"n": "a"}]),
    ],
)
def test_a_log_does_not_differ_because_a_process_was_taken_for_a_message(files):
    result = check(*files)
    assert (result.verdict.value, result.reason_code) == ("inconclusive", "actor")
    assert "log `m` in `send`" in "".join(result.divergence.hints)


@pytest.mark.thorough
def test_a_log_differs_if_the_sort_of_its_processes_is_known():
    assert check([SEND_X], [READ_X, READ_X]).verdict.value == "differs"
    declared = POST.replace("@action\n    def send", '@action(by="m")\n    def send')
    assert check([SEND, SEND], [], spec=declared).verdict.value == "differs"


def test_a_log_does_not_differ_if_a_limit_stops_the_search_at_other_sizes(monkeypatch):
    search, limits = command.search_log, [Limits(states=1), Limits()]
    monkeypatch.setattr(command, "search_log", lambda log, *_: search(log, limits.pop()))
    result = check([SEND_X, SEND])
    assert (result.verdict.value, result.reason_code) == ("inconclusive", "sizes")
    assert "state limit" in result.reason


def test_a_log_does_not_differ_if_a_limit_stops_the_load_at_other_sizes(monkeypatch):
    load = LogLoader.load

    def load_once(loader, log, sizes):
        if sizes:
            raise MemoryLimitExceeded
        return load(loader, log)

    monkeypatch.setattr(LogLoader, "load", load_once)
    result = check([SEND_X, SEND])
    assert (result.verdict.value, result.divergence.blamed.line) == ("inconclusive", 2)


@pytest.mark.parametrize("keys", [{}, {"parcel": {"weight": True}}])
def test_an_element_that_a_record_omits_may_be_one_that_no_line_names(keys):
    assert check([{"event": "ship"} | keys] * 3).reason_code == "sizes"


def test_a_log_that_conforms_at_the_sizes_of_the_spec_has_nothing_to_debug():
    with pytest.raises(ConfigError, match="every event is explained"):
        prepare_log_breakpoint(request([SEND_X, SEND]))


def test_the_calls_of_the_key_that_return_before_the_blamed_one_are_explained():
    lines = [
        {"call": "swap", "process": "p", "value": 1},
        *[{"call": "read", "process": "q"}, {"return": "read", "process": "q", "result": 1}] * 3,
        {"return": "swap", "process": "p", "result": 7},
    ]
    other = {"call": "read", "process": "r", "key": "y"}
    lines = [*(each | {"key": "x"} for each in lines), other]
    result = check(lines, spec=REGISTER, options=LogOptions(split="key"))
    assert headline(result) == "a.jsonl:1  swap; 3 of 4 events with key x are explained"


@pytest.mark.thorough
def test_a_long_log_of_a_spec_that_is_not_compiled_gets_the_cause_and_the_fix(monkeypatch, capsys):
    monkeypatch.setattr(command, "LONG_LOG_EVENTS", 2)
    spec = POST.replace("self.sent.add(m)", "getattr(self, str(m)[:0] + 'sent').add(m)")
    request([SEND_X, READ_X], spec=spec)
    assert run(["conform", "spec.py", "a.jsonl"]) == 0
    note = capsys.readouterr().err
    assert all(each in note for each in ("note: ", "spec.py:23", "`getattr`", "`match str(m)"))
    assert "spec.py:23" in check([SEND_X, READ_X], spec=spec, limits=Limits(states=1)).notes[1]
    assert not check([SEND_X], spec=spec).notes
    assert not check([SEND_X, READ_X]).notes
