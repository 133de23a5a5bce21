"""Logs at the edges of what the searches and the replay assume.  Expectations are by hand."""

from __future__ import annotations

import json
from pathlib import Path

import pytest

from modelcheck.commands.conform import conform
from modelcheck.conformance.request import ConformRequest, LogOptions
from modelcheck.conformance.search import plain_instances
from modelcheck.source.diagnostic import ConfigError

BAG = """
from collections import Counter, defaultdict
from modelcheck.lang import Spec, Symmetric, action, init, require

class Job(Symmetric, size=2): ...

class Bag(Spec):
    jobs: Counter[Job]
    notes: defaultdict[Job, list[int]]

    @init
    def start(self) -> None:
        self.jobs = Counter()
        self.notes = defaultdict(list)

    @action
    def put(self, j: Job) -> None:
        self.jobs[j] += 1

    @action
    def get(self, j: Job) -> None:
        require(j in self.jobs)
        self.jobs[j] -= 1

    @action
    def idle(self) -> None:
        require(not self.jobs and not self.notes)
"""
ON_THE_PYTHON_TIER = "        assert getattr(self, str(self)[:0] + 'jobs') == Counter()\n"
BAG_MAPPING = """
from spec import Bag, Job
from modelcheck.logs import Log, sees

log = Log(Bag)

@log.event
def peek(j: Job):
    return sees(lambda s: s.notes[j], [])
"""
NOTES = """
from modelcheck.lang import Spec, action, init

class Notes(Spec):
    pages: dict[bool, list[int]]
    seen: set[int]

    @init
    def start(self) -> None:
        self.pages, self.seen = {}, set()

    @action
    def note(self) -> None:
        self.pages.setdefault(True, []).append(1)
        self.seen.add(1)
"""
NOTES_MAPPING = """
from spec import Notes
from modelcheck.logs import Log, step

log = Log(Notes)

@log.event
def note(items: list[int]):
    return step(Notes.note).{}, items)
"""
LEADER = """
from modelcheck.lang import Spec, Symmetric, action, each, init, one, require

class Node(Symmetric, size=2): ...

CONSTANT = {}

class Group(Spec):
    chief: Node | None

    @init
    def start(self) -> None:
        self.chief = None

    @action
    def greet(self, n: Node) -> None:
        pass

    @action
    def lead(self, n: Node) -> None:
        require({})
        self.chief = n
"""
LEADER_MAPPING = """
from spec import Group, Node
from modelcheck.logs import Log

log = Log(Group, order={Node: ["a", "b"]})
"""
TALLY = """
class Tally:
    shared: list[int] = []

    def __init__(self) -> None:
        self.count = 0

    def add(self) -> None:
        self.count += 1

    def read(self) -> int:
        return self.count

    def push(self) -> int:
        self.shared.append(0)
        return len(self.shared)

    def members(self):
        return {self.count}
"""


@pytest.fixture(autouse=True)
def _folder(tmp_path, monkeypatch) -> None:
    monkeypatch.chdir(tmp_path)


def check(spec: str, *files: list[object], mapping: str = ""):
    """Check files whose lines are objects; a string is a last line without an ending."""
    Path("spec.py").write_text(spec)
    Path("mapping.py").write_text(mapping)
    paths = tuple(f"{number}.jsonl" for number in range(len(files)))
    for path, lines in zip(paths, files, strict=True):
        Path(path).write_text("".join(e if type(e) is str else f"{json.dumps(e)}\n" for e in lines))
    options = LogOptions(mapping="mapping.py" if mapping else None)
    (result,) = conform(ConformRequest("spec.py", paths, options=options))
    return result


def events(text: str, key: str) -> list[object]:
    return [dict(zip(("event", key), each.split(), strict=False)) for each in text.split(",")]


@pytest.mark.thorough
@pytest.mark.parametrize("tier", ["", ON_THE_PYTHON_TIER], ids=["compiled", "python"])
def test_zero_counts_and_observed_defaults_are_no_part_of_the_state(tier, monkeypatch):
    monkeypatch.setattr(plain_instances, "_MAX_SEARCHED", 1)
    log = events("put a, get a, peek a, idle, put a, put b, get a, get b, idle", "j")
    assert check(BAG + tier, log, mapping=BAG_MAPPING).verdict.value == "conforms"
    result = check(BAG + tier, events("put a, get a, idle, get a", "j"))
    assert (result.verdict.value, result.divergence.blamed.line) == ("differs", 4)


@pytest.mark.parametrize(("items", "verdict"), [([1], "conforms"), ([], "differs")])
def test_a_step_may_create_the_list_to_which_it_appends(items, verdict):
    mapping = NOTES_MAPPING.format("appends(lambda s: s.pages[True]")
    result = check(NOTES, [{"event": "note", "items": items}], mapping=mapping)
    assert result.verdict.value == verdict


@pytest.mark.parametrize("method", ["gives", "appends"])
def test_a_list_that_is_compared_with_a_set_is_a_fault_of_the_mapping(method):
    mapping = NOTES_MAPPING.format(f"{method}(lambda s: s.seen")
    with pytest.raises(ConfigError, match="list"):
        check(NOTES, [{"event": "note", "items": [1]}], mapping=mapping)


def test_a_result_that_nothing_checks_is_reported():
    assert check(BAG, [{"event": "idle", "result": 1}]).unchecked == (("result", 1),)


@pytest.mark.parametrize(
    ("constant", "guard"), [("one(Node)", "n == CONSTANT"), ("each(Node, (1, 0))", "CONSTANT[n]")]
)
def test_elements_that_a_constant_distinguishes_are_not_guessed(constant, guard):
    spec, log = LEADER.format(constant, guard), events("greet b, lead a", "n")
    with pytest.raises(ConfigError) as error:
        check(spec, log)
    assert error.value.diagnostics[0].code == "MC826"
    assert check(spec, log, mapping=LEADER_MAPPING).verdict.value == "conforms"
    assert check(spec, events("greet Node2, lead Node1", "n")).verdict.value == "conforms"
    assert check(spec, events("lead Node2, greet Node1", "n")).verdict.value == "differs"


def test_a_constant_that_treats_all_elements_alike_needs_no_order():
    spec = LEADER.format("each(Node, (1, 1)), frozenset(Node)", "n in CONSTANT[1]")
    assert check(spec, events("greet b, lead a", "n")).verdict.value == "conforms"


def call(name: str, process: str, time: int, result: object = None) -> list[object]:
    start = {"call": name, "process": process, "time": time}
    return [start, {"return": name, "process": process, "time": time + 1, "result": result}]


def test_a_lost_call_comes_after_the_last_return_of_its_file():
    truncated = [*call("read", "p", 0, 0), *call("read", "q", 20, 1), '{"call": "ad']
    assert check(TALLY, truncated, call("read", "r", 10, 1)).verdict.value != "conforms"


def test_a_lost_call_may_follow_one_that_never_took_effect():
    truncated = [*call("read", "p", 0, 0), call("read", "p", 2)[0], '{"return": "re']
    assert check(TALLY, truncated, call("read", "r", 10, 1)).verdict.value == "conforms"


def test_a_method_that_changes_a_class_attribute_gives_no_verdict():
    (first, end), second = call("push", "p", 0, 2), call("push", "q", 0, 1)
    result = check(TALLY, [first, *second, end])
    assert result.verdict.value == "inconclusive"
    assert "class attribute `shared`" in result.reason


def test_an_array_is_not_compared_with_a_result_of_unknown_type():
    with pytest.raises(ConfigError) as error:
        check(TALLY, call("members", "p", 0, [0]))
    assert error.value.diagnostics[0].code == "MC827"
    typed = TALLY.replace("members(self)", "members(self) -> set[int]")
    assert check(typed, call("members", "p", 0, [0])).verdict.value == "conforms"
