"""Some choice of a sequential class must explain the results, in a spec and in a log."""

from __future__ import annotations

import json
import random
from pathlib import Path

import pytest
from support.oracles.brute_force_histories import Event, Invocation, Response, is_linearizable

from modelcheck.cli.main import run
from modelcheck.commands import conform as command
from modelcheck.conformance.request import ConformRequest

REGISTER = """\
from modelcheck import *
from modelcheck.guarantees import CallHistory

class Register:
    def __init__(self) -> None:
        self.value = oneof((0, 3))

    def put(self, value: int) -> None:
        if oneof(bool):
            self.value = value

    def get(self) -> int:
        return self.value

    def swap(self, value: int) -> int:
        old, self.value = self.value, oneof((self.value, value, 0))
        require(self.value != old)
        return old
"""
LOSSY = """
class Lossy(Spec):
    value: int = 0
    history = CallHistory(range(2), Register, promises=("linearizable",))

    @action
    def put(self) -> None:
        self.history.call(0, Register.put, 1)
        self.value = oneof((self.value, 1))
        self.history.respond(0)

    @action
    def get(self) -> None:
        self.history.call(1, Register.get)
        self.history.respond(1, self.value)
"""


@pytest.fixture(autouse=True)
def _folder(tmp_path, monkeypatch) -> None:
    monkeypatch.chdir(tmp_path)


@pytest.mark.thorough
@pytest.mark.parametrize(
    ("old", "new", "code", "text"),
    [
        ("", "", 0, "holds history.linearizable"),
        ("oneof((self.value, 1))", "2", 12, "every linearization gives 0 or 1 or 3"),
        ("oneof((self.value, 1))", "oneof((0, 1))", 12, "every linearization gives 1"),
        ("oneof(bool)", "random.random() < 0.5", 150, "random"),
    ],
)
def test_a_protocol_may_make_only_the_choices_of_the_object(old, new, code, text, capsys) -> None:
    Path("spec.py").write_text(f"import random\n{REGISTER}{LOSSY}".replace(old, new))
    status = run(["check", "spec.py"])
    output = " ".join("".join(capsys.readouterr()).split())
    assert (status, text in output) == (code, True), output


@pytest.mark.thorough
def test_the_verdict_on_a_log_is_that_of_all_permutations_and_choices() -> None:
    namespace: dict = {}
    exec(REGISTER, namespace)  # noqa: S102
    Path("spec.py").write_text(REGISTER)
    rng, expected = random.Random(1), list[str]()  # noqa: S311
    for number in range(40):
        events: list[Event] = []
        lines: list[dict] = []
        pending: dict[int, str] = {}
        while len(events) < 7 or len(pending) == 2:
            process = rng.randrange(2)
            if method := pending.pop(process, None):
                result = None if method == "put" else rng.choice((0, 0, 1, 3))
                events.append(Response(process, result))
                lines.append({"process": process, "return": method, "result": result})
            else:
                method = pending[process] = rng.choice(("put", "get", "swap"))
                arguments = {} if method == "get" else {"value": 1}
                events.append(Invocation(process, method, (*arguments.values(),)))
                lines.append({"process": process, "call": method, **arguments})
        Path(f"{number:02}.jsonl").write_text("".join(f"{json.dumps(line)}\n" for line in lines))
        expected.append("conforms" if is_linearizable(events, namespace["Register"]) else "differs")
    paths = tuple(f"{number:02}.jsonl" for number in range(40))
    results = command.conform(ConformRequest("spec.py", paths, is_each_file_a_log=True))
    assert [result.verdict.value for result in results] == expected
    assert {*expected} == {"conforms", "differs"}


@pytest.mark.parametrize(
    ("header", "module"), [("import random", "random"), ("", "__import__('random')")]
)
def test_a_log_gets_no_verdict_from_a_class_that_uses_random(header: str, module: str) -> None:
    Path("spec.py").write_text(f"{header}\n{REGISTER}".replace("oneof(bool)", f"{module}.random()"))
    Path("a.jsonl").write_text('{"event": "put", "value": 1}\n{"event": "get", "result": 0}\n')
    (result,) = command.conform(ConformRequest("spec.py", ("a.jsonl",)))
    assert result.verdict.value == "inconclusive"
    assert "uses `random`" in result.reason
