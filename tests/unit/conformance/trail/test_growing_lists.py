"""Lists that grow with the log are neither scanned at each step nor a source of interleavings."""

from __future__ import annotations

import json
import random
from collections import Counter
from dataclasses import replace
from pathlib import Path
from typing import Any

import pytest
from support.engines import load_program
from support.fuzzing import example_count

from modelcheck import limits
from modelcheck.cli.main import run
from modelcheck.commands import conform as command
from modelcheck.conformance.dispatch import decide
from modelcheck.conformance.request import ConformRequest
from modelcheck.conformance.search.depth_first import NO_RULES
from modelcheck.conformance.search.general import search
from modelcheck.conformance.search.list_index import ListIndex, append_only_fields
from modelcheck.conformance.search.problem import Problem, SearchStatus
from modelcheck.conformance.trail.engine import search_in_place
from modelcheck.conformance.trail.journal import Journal, Write, undo
from modelcheck.conformance.trail.monotone_reads import monotone_fields
from modelcheck.conformance.trail.stepper import Adopters
from modelcheck.engines.model import StepError
from modelcheck.engines.python.loaded_spec import Program
from modelcheck.engines.python.spec_model import spec_model
from modelcheck.ir.types import INT, ListType
from modelcheck.limits import Progress
from modelcheck.logs.events import ANY, LogEvent, Observation, Origin, StepPattern
from modelcheck.results.conformance import Conformance, ConformanceVerdict

REPLICATION = Path(__file__).with_name("replication.py")

HEADER = """
import heapq
from typing import Annotated
from annotated_types import Interval
from modelcheck import Spec, action, oneof, require

Digit = Annotated[int, Interval(ge=0, le=2)]


class Lists(Spec):
    log: list[Digit] = []
    parts: dict[Digit, list[Digit]] = {0: [], 1: [], 2: []}
    at: int = 0
    seen: int = 0
"""
HELPERS = {
    "self.has(": """
    def has(self, item: Digit) -> bool:
        return item in self.log
""",
    "self.wait_for(": """
    def wait_for(self, index: Digit) -> None:
        require(index < len(self.log))
        self.seen = self.log[index]
""",
}
MONOTONE = [
    "require(d in self.log)",
    "require(d < len(self.log)); self.seen = self.log[d]",
    "require(len(self.log) >= d and self.seen != d)",
    "require(self.at < len(self.log) and self.log[self.at] == d); self.at += 1",
    "require(d in self.parts[self.seen % 3]); self.seen = d",
    "require(len(self.parts[d]) > 0); self.seen = self.parts[d][0]",
    "i = oneof(range(2)); require(i < len(self.log)); self.seen = self.log[i] + d",
    "require(0 < len(self.log) and d - 1 < len(self.log)); self.seen = self.log[d - 1]",
    "require(self.has(d)); self.seen = d",
    "self.wait_for(d)",
]
NOT_MONOTONE = [
    "require(d not in self.log)",
    "require(len(self.log) <= d)",
    "require(len(self.log) == d)",
    "require(d in self.log or self.seen == d)",
    "require(d in self.log); self.seen = len(self.log)",
    "require(len(self.log) > 0); self.seen = self.log[len(self.log) - 1]",
    "self.seen = self.log[d]",
    "require(self.at < len(self.log)); self.at += 1; self.seen = self.log[self.at]",
    "self.seen = 1 if d in self.log else 2",
    "require(d in self.log[1:])",
    "require(d in self.log); self.log.append(d)",
    "require(len(self.parts[d]) < 1)",
    "require(not self.has(d))",
    "self.seen = 1 if self.has(d) else 2",
    "require(self.has(len(self.log) % 3))",
    "self.wait_for(len(self.log) % 3)",
]
APPENDS = ["self.log.append(d)", "self.parts[d].append(self.seen % 3)"]
REWRITES = [
    "require(len(self.log) > 0); self.log.pop()",
    "require(len(self.log) > 0); self.log[0] = d",
    "self.log.insert(0, d)",
    "self.log = [d]",
    "self.parts[d].clear()",
]


def program_with(bodies: list[str], folder: Path) -> Program:
    actions = (
        f"\n    @action\n    def step{number}(self, d: Digit) -> None:\n        {body}\n"
        for number, body in enumerate(bodies)
    )
    helpers = (helper for call, helper in HELPERS.items() if call in "".join(bodies))
    path = folder / "lists.py"
    path.write_text("".join([HEADER, *helpers, *actions]), encoding="utf-8")
    return load_program(path, "Lists")


def test_only_reads_that_an_append_preserves_are_monotone(tmp_path: Path) -> None:
    bodies = MONOTONE + NOT_MONOTONE
    actions = program_with(bodies, tmp_path).module.actions
    pairs = zip(bodies, actions, strict=True)
    assert [body for body, action in pairs if monotone_fields(action.function)] == MONOTONE


@pytest.mark.parametrize(
    "change", ["heapq.heappush(self.log, d)", "alias = self.log; alias.sort()", *REWRITES[:4]]
)
def test_a_list_that_is_not_only_appended_to_is_replayed_without_an_index(change, tmp_path) -> None:
    module = program_with([*APPENDS, change], tmp_path).module
    assert [field.name for field in append_only_fields(module)] == ["parts"]


def test_a_read_races_with_a_change_that_is_no_append(tmp_path: Path) -> None:
    program = program_with([APPENDS[0], REWRITES[1], MONOTONE[1]], tmp_path)
    writer = [StepPattern(0, (1,)), StepPattern(1, (2,))]
    sees_old_item = StepPattern(None, (), None, (Observation(lambda view: view.seen, 1),))
    chains = (
        tuple(LogEvent(Origin("log", 1), "event", (pattern,)) for pattern in chain)
        for chain in (writer, [StepPattern(2, (0,)), sees_old_item])
    )
    assert search_in_place(program, Problem(tuple(chains))).status is SearchStatus.FOUND


def random_log(program: Program, rng: random.Random) -> Problem:
    """Deal a walk to three chains, in random priorities; in half of the logs, change a step."""
    model = spec_model(program)
    actions = rng.sample(range(len(program.module.actions)), 3) + [0, 1][: rng.randint(1, 2)]
    chains: list[list[LogEvent]] = [[], [], []]
    corrupted = rng.randrange(16)
    with model.activate():
        state = next(iter(model.initial_transitions())).target
        for line in range(8):
            steps = [step for action in actions for step in model.action_successors(action, state)]
            step = rng.choice([step for step in steps if not isinstance(step.target, StepError)])
            state = step.target
            seen = Observation(lambda view: view.seen, model.view(state).seen)
            arguments = (ANY,) if rng.random() < 0.1 else step.arguments
            pattern = StepPattern(step.action, arguments, None, (seen,) if line % 3 == 1 else ())
            if line == corrupted:
                pattern = StepPattern(rng.choice(actions[:3]), (rng.randrange(3),))
            event = LogEvent(Origin("log", line), "event", (pattern,), (), rng.random())
            rng.choice(chains).append(event)
    return Problem(tuple(map(tuple, chains)))


@pytest.mark.thorough
def test_generated_specs_and_logs_get_the_verdict_of_an_unreduced_search(tmp_path: Path) -> None:
    statuses = Counter[SearchStatus]()
    for seed in range(example_count(12, 150)):
        rng = random.Random(seed)  # noqa: S311  # seeded
        bodies = [*rng.sample(MONOTONE, 3), *rng.sample(NOT_MONOTONE + REWRITES * 2, 2)]
        (folder := tmp_path / str(seed)).mkdir()
        program = program_with(APPENDS + bodies, folder)
        for _ in range(60):
            problem = random_log(program, rng)
            status = search_in_place(program, problem).status
            statuses[status] += 1
            if status is not SearchStatus.LIMIT:
                assert status is search(spec_model(program), problem, rules=NO_RULES).status, seed
    assert statuses[SearchStatus.EXHAUSTED] > statuses.total() // 20 > statuses[SearchStatus.LIMIT]


def write_logs(folder: Path, message_count: int, swapped: int | None = None) -> str:
    """Write the logs of a sequencer and two replicas; `b` delivers `swapped` one too late."""
    messages = [f"m{number}" for number in range(message_count)]
    correct = [(event, message) for message in messages for event in ("receive", "deliver")]
    faulty = correct.copy()
    if swapped is not None:
        faulty.insert(2 * swapped + 3, faulty.pop(2 * swapped + 1))
    files = {"sequencer": [("order", message) for message in messages], "a": correct, "b": faulty}
    for name, entries in files.items():
        lines = (json.dumps({"event": event, "m": message}) + "\n" for event, message in entries)
        (folder / f"{name}.jsonl").write_text("".join(lines), encoding="utf-8")
    return str(folder)


def conform(logs: str) -> Conformance:
    (result,) = command.conform(ConformRequest(str(REPLICATION), (logs,)))
    return result


@pytest.mark.parametrize("swapped", [4, 37])
def test_a_rejection_does_not_interleave_appends_with_their_readers(swapped, tmp_path) -> None:
    result = conform(write_logs(tmp_path, 40, swapped))
    assert result.verdict is ConformanceVerdict.DIFFERS
    assert result.divergence is not None
    assert result.divergence.blamed.line == 2 * swapped + 3
    assert result.visited < 5 * result.events


@pytest.mark.thorough
def test_neither_search_nor_replay_compares_each_message_with_all_before_it(
    tmp_path: Path, monkeypatch: pytest.MonkeyPatch
) -> None:
    # The spec's messages count the comparisons that a scan of a list makes.
    comparisons = 0
    search_log = command.search_log

    def is_equal(message: object, other: object) -> bool:
        nonlocal comparisons
        comparisons += 1
        return message is other

    def counting_search(loaded: Any, *arguments: Any) -> object:
        monkeypatch.setattr(loaded.subject.classes["Msg"], "__eq__", is_equal)
        return search_log(loaded, *arguments)

    monkeypatch.setattr(command, "search_log", counting_search)
    costs: list[int] = []
    for message_count in (500, 2000):
        comparisons = 0
        assert conform(write_logs(tmp_path, message_count)).verdict is ConformanceVerdict.CONFORMS
        costs.append(comparisons)
    assert 0 < costs[1] < 5 * costs[0]


def test_the_index_of_a_long_list_follows_changes_and_their_undoing() -> None:
    rng, journal = random.Random(0), Journal()  # noqa: S311  # seeded
    plain = [rng.randrange(50) for _ in range(100)]
    proxy: Any = Adopters({}, journal).for_type(ListType(INT))(plain)
    changes = ["append(7)", "extend([50, 51])", "pop()", "pop(90)", "insert(5, 52)", "reverse()"]
    for change in rng.choices(changes, k=60):
        eval(f"items.{change}", {"items": proxy})  # noqa: S307  # the changes above
        for is_undone in (False, True):
            if is_undone and rng.random() < 0.5:
                writes: list[Write] = []
                while journal.dirty:
                    journal.dirty.pop().commit(writes)
                undo(writes)
            plain = list(proxy)
            for item in range(54):
                assert (item in proxy, proxy.count(item)) == (item in plain, plain.count(item))
                assert item not in plain or proxy.index(item) == plain.index(item)


def test_an_unhashable_item_is_left_to_a_scan() -> None:
    index, items = ListIndex(), list[object]([frozenset({1})] * 100)
    assert all(index.positions(items, {1}) is None for _ in range(50))


@pytest.mark.thorough
def test_a_stalled_search_names_the_suspect_line_and_advises_times(
    tmp_path: Path, monkeypatch: pytest.MonkeyPatch, capsys: pytest.CaptureFixture[str]
) -> None:
    spec = tmp_path / "opaque.py"
    source = REPLICATION.read_text(encoding="utf-8")
    spec.write_text(source.replace("(m in self.ordered", "(m in self.ordered[:]"), encoding="utf-8")
    (logs := tmp_path / "logs").mkdir()
    arguments = ["conform", str(spec), write_logs(logs, 100, swapped=4)]
    monkeypatch.setattr(command, "PATIENCE_S", 0.3)
    assert run(arguments) == 20
    report = " ".join(capsys.readouterr().out.split())
    assert "stopped making progress" in report
    assert "b.jsonl:11" in report
    assert "give --skew" in report

    monkeypatch.setattr(command, "PATIENCE_S", 0.0)
    write_logs(logs, 30, swapped=4)
    assert run([*arguments, "--time", "60s"]) == 12


def test_a_search_without_unlogged_steps_may_take_any_time_to_catch_up() -> None:
    now = [0]
    _, observe = command.stall_deadline(lambda: now[0], is_finite=True)
    for now[0] in range(1, 1000):
        observe(10_000 if now[0] == 1 else now[0])


def test_the_general_search_counts_the_keys_that_were_explained_in_place(
    tmp_path: Path, monkeypatch: pytest.MonkeyPatch
) -> None:
    # Otherwise it would never catch up with the in-place search, and be stopped as stalled.
    monkeypatch.setattr(limits, "_PROGRESS_INTERVAL_S", 0.0)
    program = program_with([APPENDS[0]], tmp_path)
    append = (StepPattern(0, (1,)),)
    events = tuple(LogEvent(Origin("log", line), "event", append) for line in range(4))
    call = replace(events[3], returned=Origin("log", 4))  # Only the general search runs calls.
    reports: list[Progress] = []
    decide(program, [Problem((events[:3],)), Problem(((call,),))], observer=reports.append)
    assert reports[-1].depth == 4
