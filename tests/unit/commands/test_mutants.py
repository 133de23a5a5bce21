"""Mutation testing: which mutants are generated, and which claims kill them."""

from __future__ import annotations

import json
import math
import os
import sys
from itertools import count
from pathlib import Path
from types import SimpleNamespace

import pytest
from support.documents.json_schema import schema_errors
from support.sample_specs import MANIFEST, SPEC, replace_once, write_room_spec

from modelcheck.cli.main import run
from modelcheck.commands.mutate import command, runner
from modelcheck.commands.mutate.command import MutateRequest, mutate
from modelcheck.commands.mutate.operators import find_mutations
from modelcheck.commands.mutate.report import Mutant, MutantStatus, MutationKind, MutationResult
from modelcheck.commands.mutate.runner import Baseline, MutantRunner, check_baseline
from modelcheck.compiler.options import CompileOptions, DictRecords
from modelcheck.compiler.pipeline import lower
from modelcheck.engines.random_walk import PythonStepper
from modelcheck.loader.spec_file import load_spec_file
from modelcheck.results.verdict import Limits, Reason
from modelcheck.runner.spec_loading import Target, load_target, prepare_single_spec, prepare_spec
from modelcheck.runner.speculation import FIRST_INTEGERS
from modelcheck.source.exit_codes import ExitCode
from modelcheck.source.span import diff_lines


def run_mutation(path: Path) -> MutationResult:
    """Run mutation testing on the spec in this process."""
    (result,) = mutate(MutateRequest(str(path), processes=1), lambda _, __: None)
    assert isinstance(result, MutationResult)
    return result


def mutated_line(result: MutationResult, mutant: Mutant) -> str:
    """Return the first source line that a mutant substitutes."""
    return diff_lines(result.source, mutant.change.span, mutant.change.text)[1][0].strip()


WEAK_SPEC = replace_once(SPEC, "return len(self.on) <= 1", "return len(self.on) <= 2")
"""The room spec with a weaker claim."""


@pytest.mark.thorough
def test_each_mutant_is_killed_by_a_claim_or_a_cover(tmp_path: Path) -> None:
    result = run_mutation(write_room_spec(tmp_path))
    statuses = [
        (mutated_line(result, each), each.status, each.killed_by) for each in result.mutants
    ]
    assert statuses == [
        ("require(True)", MutantStatus.NOTICED, ("one_lamp",)),
        ("require(len(self.on) == -1)", MutantStatus.NOTICED, ("light",)),
        ("require(len(self.on) == 1)", MutantStatus.NOTICED, ("light",)),
        ("pass", MutantStatus.REFUSED, ()),  # the action's body would be empty
        ("pass", MutantStatus.REFUSED, ()),
    ]
    assert (result.scored_count, result.score) == (3, 100)


@pytest.mark.thorough
def test_a_surviving_mutant_has_a_shortest_trace_that_the_original_lacks(
    tmp_path: Path,
) -> None:
    result = run_mutation(write_room_spec(tmp_path, WEAK_SPEC, manifest=None))
    (mutant,) = result.with_status(MutantStatus.UNNOTICED)
    assert mutated_line(result, mutant) == "require(True)"
    assert mutant.trace is not None
    assert [each.action for each in mutant.trace.steps] == [None, "switch_on", "switch_on"]
    assert not mutant.lacks_trace


@pytest.mark.thorough
def test_a_mutant_that_removes_behaviour_has_a_trace_of_the_original(tmp_path: Path) -> None:
    guard = "require(len(self.on) == 0)"
    spec = replace_once(WEAK_SPEC, guard, "require(len(self.on) <= 1)")
    result = run_mutation(write_room_spec(tmp_path, spec, manifest=None))
    restrictive = [each for each in result.with_status(MutantStatus.UNNOTICED) if each.lacks_trace]
    assert [mutated_line(result, each) for each in restrictive] == ["require(len(self.on) <= 0)"]
    (trace,) = (each.trace for each in restrictive)
    assert trace is not None
    assert [each.action for each in trace.steps] == [None, "switch_on", "switch_on"]


@pytest.mark.thorough
def test_an_equivalent_mutant_is_not_counted(tmp_path: Path) -> None:
    change = "self.on.discard(lamp)"
    spec = replace_once(SPEC, change, f"require(lamp in self.on)\n        {change}")
    result = run_mutation(write_room_spec(tmp_path, spec, manifest=None))
    (equivalent,) = result.with_status(
        MutantStatus.SAME
    )  # switching off a lamp that is off stutters
    assert result.source.line(equivalent.change.span.line).strip() == "require(lamp in self.on)"
    assert result.score == 100


MAIL = '''"""A letter is sent, and arrives."""

from __future__ import annotations

from typing import Annotated, Final, NamedTuple

from annotated_types import Interval

from modelcheck.lang import (
    Formula, Ghost, Ordered, Spec, action, cover, eventually, final, init, invariant, require,
    temporal,
)

ENOUGH: Final[int] = 2


class Person(Ordered, size=2):
    """People."""


class Letter(NamedTuple):
    """A letter."""

    to: Person


class Mail(Spec):
    """Everybody gets a letter."""

    sent: bool
    post: set[Letter]
    got: set[Person]
    seen: Ghost[set[Person]]
    is_done: bool

    @init
    def start(self) -> None:
        self.sent = False
        self.post = set()
        self.got = set()
        self.seen = set()
        self.is_done = False

    @action(fair="weak")
    def send(self) -> None:
        require(not self.sent)
        self.sent = True
        self.post |= {Letter(p) for p in Person}

    @action(fair="weak")
    def take(self, p: Person) -> None:
        require(any(each.to == p for each in self.post))
        self.post.remove(Letter(p))
        self.got.add(p)
        self.seen.add(p)

    @action(fair="weak")
    def end(self) -> None:
        require(self.has_enough() and not self.is_done)
        self.is_done = True

    def has_enough(self) -> bool:
        return len(self.got) >= ENOUGH

    @final
    def over(self) -> bool:
        return self.has_enough()

    @invariant
    def knows(self) -> bool:
        return self.seen == self.got

    @temporal
    def ends(self) -> Formula:
        return eventually(lambda: self.is_done)
'''


@pytest.mark.thorough
def test_only_protocol_code_is_mutated_and_liveness_claims_can_kill_mutants(tmp_path: Path) -> None:
    path = tmp_path / "mail.py"
    path.write_text(MAIL, encoding="utf-8")
    result = run_mutation(path)
    kinds = {(each.change.kind, mutated_line(result, each)) for each in result.mutants}
    assert (MutationKind.QUANTIFIER, "require(all(each.to == p for each in self.post))") in kinds
    lost = "if oneof(bool): self.post |= {Letter(p) for p in Person}"
    assert (MutationKind.MESSAGE, lost) in kinds
    assert (MutationKind.CRASH, "if oneof(bool): return") in kinds
    lines = {result.source.line(each.change.span.line).strip() for each in result.mutants}
    assert "self.seen.add(p)" not in lines  # only a claim reads it
    assert "return len(self.got) >= ENOUGH" not in lines  # a claim uses it as well
    killers = [
        each.killed_by
        for each in result.mutants
        if each.change.kind is MutationKind.ASSIGNMENT
        and each.change.span.line == _line("self.post |")
    ]
    assert killers == [("deadlock", "ends")]


def _line(text: str) -> int:
    return MAIL[: MAIL.index(text)].count("\n") + 1


@pytest.mark.thorough
@pytest.mark.parametrize(("floor", "code"), [(66, ExitCode.HOLDS), (67, ExitCode.UNREACHED)])
def test_the_mutation_score_must_reach_the_floor_in_the_manifest(
    tmp_path: Path, capsys: pytest.CaptureFixture[str], floor: int, code: ExitCode
) -> None:
    path = write_room_spec(tmp_path, WEAK_SPEC, f"mutation.floor = {floor}\n{MANIFEST}")
    assert run(["mutate", str(path), "--workers", "1", "--json"]) == code
    report = json.loads(capsys.readouterr().out)
    assert (report["score"], report["floor"], report["exit_code"]) == (66, floor, code)
    assert report["counts"]["unnoticed"] == 1
    pytest.importorskip("jsonschema")
    assert schema_errors(report) == []


@pytest.mark.thorough
@pytest.mark.parametrize(("floor", "code"), [(66, 0), (67, 14)])
def test_gate_all_enforces_the_mutation_floor(
    tmp_path: Path, capsys: pytest.CaptureFixture[str], floor: int, code: int
) -> None:
    alone, brief = WEAK_SPEC[: WEAK_SPEC.index("@variant(")], 'holds = ["one_lamp"]'
    path = write_room_spec(tmp_path, alone, f"mutation.floor = {floor}\n{brief}\n")
    # mutation is too slow for the default gate
    assert run(["gate", str(path), "--workers", "1"]) == 0
    assert run(["gate", str(path), "--workers", "1", "--all"]) == code
    output = capsys.readouterr()
    assert "mutants  66 % noticed" in output.out
    assert ("mismatched `floor`: expected 67, found 66" in output.err) == (code == 14)


@pytest.mark.thorough
@pytest.mark.parametrize(
    ("floor", "wanted"),
    [
        ("0", "`floor` is 0, but must be a positive integer"),
        ("101", "`floor` is 101, but must be a percentage from 1 to 100"),
        ('"all"', '`floor` is "all", but must be a positive integer'),
    ],
)
def test_a_floor_must_be_a_percentage(
    tmp_path: Path, capsys: pytest.CaptureFixture[str], floor: str, wanted: str
) -> None:
    path = write_room_spec(tmp_path, manifest=f"{MANIFEST}\n[mutation]\nfloor = {floor}\n")
    assert run(["mutate", str(path)]) == ExitCode.USAGE
    output = capsys.readouterr().err
    assert "room.toml:32:1" in output
    assert wanted in output


PLAIN = """\
import bisect
from typing import TypedDict

from modelcheck.lang import Spec, action, init, require


class Order(TypedDict):
    amount: int


class Plain(Spec):
    queue: list[int]
    order: Order
    n: int

    @init
    def start(self) -> None:
        self.queue = []
        self.order = {"amount": 1}
        self.n = 0

    @action
    def step(self) -> None:
        BODY
"""


@pytest.mark.parametrize(
    ("body", "expected"),
    [
        (
            "if self.queue: pass",
            ["if len(self.queue) > -1: pass", "if len(self.queue) > 1: pass"],
        ),
        (
            "require(not self.queue)",
            ["require(True)", "require(len(self.queue) <= -1)", "require(len(self.queue) <= 1)"],
        ),
        (
            "if len(self.queue): pass",
            ["if len(self.queue) > -1: pass", "if len(self.queue) > 1: pass"],
        ),
        (
            "if 0 < self.order['amount']: pass",
            ["if 0 < self.order['amount'] - 1: pass", "if 0 < self.order['amount'] + 1: pass"],
        ),
        (
            "if 0 < self.n >> 1: pass",
            ["if 0 < (self.n >> 1) - 1: pass", "if 0 < (self.n >> 1) + 1: pass"],
        ),
        ("first = self.queue.pop(0)", []),
        ("at = bisect.bisect_left(self.queue, 1)", []),
    ],
)
def test_a_mutant_edits_the_python_that_was_written_and_not_what_lowering_generates(
    tmp_path: Path, body: str, expected: list[str]
) -> None:
    file = load_spec_file(tmp_path / "plain.py", {}, text=PLAIN.replace("BODY", body))
    mutations = find_mutations(lower(file, "Plain").module, file.source)
    lines = [diff_lines(file.source, each.span, each.text)[1][0].strip() for each in mutations]
    assert lines == expected


COUNTER_SPEC = """
from modelcheck import Spec, action, final, require

class Sender(Spec):
    sent: int = 0

    @action
    def send(self) -> None:
        require(self.sent < 3)
        self.sent += 1

    @final
    def done(self) -> bool:
        return True
"""


@pytest.mark.thorough
def test_an_infinite_mutant_of_a_finite_spec_is_undecided(tmp_path: Path) -> None:
    (path := tmp_path / "sender.py").write_text(COUNTER_SPEC, encoding="utf-8")
    notes, progress = [], []
    request = MutateRequest(str(path), processes=1, on_note=notes.append)
    (result,) = mutate(request, lambda *counts: progress.append(counts))
    (mutant,) = result.with_status(MutantStatus.UNDECIDED)
    assert mutated_line(result, mutant) == "require(True)"
    assert notes == ["a mutant is undecided after 10,000 states; `--max-states` sets this limit"]
    assert progress[0] == (0, len(result.mutants))


TICKETS = """
from modelcheck import Spec, action, final, invariant, require


class Tickets(Spec):
    issued: int = 0
    labels: set[str] = set()

    @action
    def issue(self):
        require(self.issued < 2)
        self.issued += 1
        self.labels.add(f"ticket-{self.issued}")

    @final
    def sold_out(self):
        return self.issued == 2

    @invariant
    def labels_differ(self):
        return len(self.labels) == self.issued
"""


@pytest.mark.thorough
def test_a_mutant_with_ever_more_costly_states_ends_at_its_budget(tmp_path, monkeypatch, capsys):
    monkeypatch.setattr(runner, "_SEARCH_BUDGET_FACTOR", 0)  # only to end sooner
    monkeypatch.setattr(runner, "_SETUP_BUDGET_FACTOR", 0)
    (path := tmp_path / "tickets.py").write_text(TICKETS, encoding="utf-8")
    assert run(["mutate", str(path), "--workers", "1", "--json"]) == ExitCode.INCONCLUSIVE
    output = capsys.readouterr()
    fates = [(mutant["fate"], mutant["reason"]) for mutant in json.loads(output.out)["mutants"]]
    assert fates == [("undecided", "budget"), *[("noticed", None)] * 5]
    assert "s of CPU time; `--time` or `--max-states` replaces this limit" in output.err
    assert "10,000 states" not in output.err


@pytest.mark.thorough
@pytest.mark.parametrize(
    ("limits", "has_budget"),
    [
        (Limits(), True),
        (Limits(depth=9), True),
        (Limits(states=9), False),
        (Limits(seconds=900), False),
    ],
)
def test_a_limit_on_states_or_time_replaces_the_budget(limits, has_budget, tmp_path) -> None:
    spec = prepare_single_spec(str(write_room_spec(tmp_path, COUNTER_SPEC, manifest=None)), ())
    assert math.isfinite(check_baseline(spec, limits, started_at=0).budget_s) == has_budget


AS_RECORDS = CompileOptions(dict_records=DictRecords(is_inferred=True), repeats_attempt=True)

RELAY = """
from modelcheck import Spec, action, final, invariant, require


class Relay(Spec):
    def __init__(self):
        self.message = {"kind": "ack", "term": 0}

    @action
    def send(self):
        require(self.message["term"] >= 0)
        require(self.message["term"] != 1)
        require(self.message["term"] < 3)
        self.message = {"kind": "ack", "term": self.message["term"] + 1}

    @action
    def jump(self):
        require(self.message["kind"] == "nack")
        self.message = {"kind": "ack", "term": self.message["term"] + 70000}

    @final
    def done(self):
        return True

    @invariant
    def small(self):
        return self.message["term"] < 10
"""


@pytest.mark.thorough
def test_a_mutant_gets_no_behaviour_from_the_original_or_an_earlier_mutant(tmp_path) -> None:
    (path := tmp_path / "relay.py").write_text(RELAY, encoding="utf-8")
    target = Target(path, None)
    file, (spec_class,) = load_target(target, ())
    spec = prepare_spec(target, (), file, spec_class, AS_RECORDS)
    assert spec.loaded.options.dict_records.is_inferred
    checker = MutantRunner(spec, path, check_baseline(spec, Limits(states=1000), started_at=0))
    mutations = find_mutations(spec.loaded.module, spec.loaded.file.source)
    guards = [mutation for mutation in mutations if mutation.kind is MutationKind.GUARD]
    expected = [
        (MutantStatus.SAME, None),
        (MutantStatus.UNNOTICED, 2),  # It goes on from 1.
        (MutantStatus.SAME, None),
        (MutantStatus.NOTICED, None),  # Its term does not fit the original's layout.
    ]
    mutants = map(checker.check_mutant, [*guards, *reversed(guards)])
    outcomes = [(mutant.status, mutant.trace and mutant.trace.depth) for mutant in mutants]
    assert outcomes == [*expected, *reversed(expected)]


def test_a_file_that_fails_with_the_options_of_another_gets_all_attempts(tmp_path) -> None:
    text = RELAY.replace('require(self.message["term"] != 1)', "self.message.clear()")
    file = load_spec_file(tmp_path / "relay.py", {}, text=text)
    assert not lower(file, "Relay", AS_RECORDS).options.dict_records.is_inferred


PRESUMED = """
from modelcheck import Spec, action, invariant, require


class Cache(Spec):
    entries: dict[int, int] = {}
    victim: int | None = None
    full: bool = False

    def evict(self, key: int) -> None:
        self.entries.pop(key, None)

    @action
    def fill(self):
        require(not self.full)
        self.entries[1] = 7
        self.victim = 1
        self.full = True

    @action
    def drain(self):
        require(self.full)
        self.evict(self.victim)
        self.full = False

    @invariant
    def consistent(self):
        return self.full == (len(self.entries) == 1)
"""


@pytest.mark.thorough
def test_a_spec_is_mutated_on_its_presumptions_which_a_mutant_may_break(tmp_path: Path) -> None:
    (path := tmp_path / "cache.py").write_text(PRESUMED, encoding="utf-8")
    result = run_mutation(path)
    killers = {
        result.source.line(mutant.change.span.line).strip(): mutant.killed_by
        for mutant in result.mutants
        if mutant.change.kind is MutationKind.ASSIGNMENT
    }
    assert killers["self.victim = 1"] == ("consistent",)  # CPython accepts `pop(None, None)`.
    assert result.exit_code == ExitCode.HOLDS


@pytest.mark.thorough
def test_survivors_with_unbounded_fields_are_compared_natively(tmp_path: Path, monkeypatch) -> None:
    monkeypatch.delattr(PythonStepper, "successors")
    text = COUNTER_SPEC.replace("require(self.sent < 3)", "if self.sent > 2: return")
    (path := tmp_path / "sender.py").write_text(text, encoding="utf-8")
    survivors = run_mutation(path).with_status(MutantStatus.UNNOTICED)
    assert [(each.lacks_trace, each.trace.depth) for each in survivors] == [(True, 3), (False, 4)]


@pytest.mark.thorough
@pytest.mark.skipif(sys.platform != "linux", reason="only a forked child has the patch")
@pytest.mark.parametrize("is_interrupt", [False, True])
def test_a_crash_or_ctrl_c_keeps_the_other_mutants(is_interrupt, tmp_path, monkeypatch, capsys):
    def check_mutant(_, mutation):
        if "-" not in mutation.text:
            return Mutant(mutation, MutantStatus.NOTICED)
        if is_interrupt:
            raise KeyboardInterrupt
        os._exit(1)

    monkeypatch.setattr(MutantRunner, "check_mutant", check_mutant)
    monkeypatch.setattr(
        "modelcheck.commands.mutate.command._reaped_children_s", count(0, 1000).__next__
    )
    command = ["mutate", str(write_room_spec(tmp_path)), "--workers", "1"]
    assert run([*command, "--json"]) == ExitCode.INCONCLUSIVE
    report = json.loads(capsys.readouterr().out)
    later = [] if is_interrupt else ["undecided", "noticed", "noticed", "noticed"]
    assert [mutant["fate"] for mutant in report["mutants"]] == ["noticed", *later]
    assert ("score" in report) != is_interrupt
    if not is_interrupt:
        assert report["mutants"][1]["reason"] == "crash"
        assert report["seconds"]["total"] >= 1000
    assert run(command) == ExitCode.INCONCLUSIVE
    assert capsys.readouterr().err.startswith("killed ")
    pytest.importorskip("jsonschema")
    assert schema_errors(report) == []


CONSTRAINED = """
from modelcheck import Spec, action, constraint, require


class Jobs(Spec):
    count: int = 0
    name: str = ""

    @action
    def submit(self):
        require(self.count >= 0)
        self.count += 1
        self.name = NAME

    @constraint(within=True)
    def small(self):
        return self.count < 4
"""


@pytest.mark.thorough
@pytest.mark.parametrize("name", ['"job"', 'f"job{self.count}"'])
def test_a_comparison_ends_at_the_constraints(name: str, tmp_path: Path) -> None:
    (path := tmp_path / "jobs.py").write_text(CONSTRAINED.replace("NAME", name), encoding="utf-8")
    result = run_mutation(path)
    unguarded = (each for each in result.mutants if mutated_line(result, each) == "require(True)")
    assert {mutant.status for mutant in unguarded} == {MutantStatus.SAME}


LATE_NAME = """
from modelcheck import Spec, action


class Jobs(Spec):
    count: int = 0
    name: str = ""

    @action
    def submit(self):
        if self.count < 300:
            self.count += 1

    @action
    def label(self):
        if self.count == 300:
            self.name = f"job{self.count}"
            self.count = 300
"""


@pytest.mark.thorough
def test_a_presumption_that_fails_in_the_original_does_not_restart_the_mutant(tmp_path) -> None:
    (path := tmp_path / "jobs.py").write_text(LATE_NAME, encoding="utf-8")
    target = Target(path, None)
    file, (spec_class,) = load_target(target, ())
    spec = prepare_spec(
        target, (), file, spec_class, CompileOptions(presumed_integers=FIRST_INTEGERS)
    )
    (unnamed,) = (
        mutation
        for mutation in find_mutations(spec.loaded.module, file.source)
        if mutation.kind is MutationKind.ASSIGNMENT
        and "job" in file.source.line(mutation.span.line)
    )
    checker = MutantRunner(spec, path, Baseline(Limits(states=1000)))
    # As if a limit had ended the original's search.
    vars(checker)["_original_search"] = SimpleNamespace(spec=spec, code=None)
    assert checker.check_mutant(unnamed).status is MutantStatus.UNDECIDED


@pytest.mark.thorough
def test_ctrl_c_leaves_a_later_spec_complete_if_its_mutants_are(tmp_path, monkeypatch) -> None:
    def finish_second_spec(_function, work, _processes, sent, collect):
        if not work:
            return
        plan, _ = work[1]
        mutants = (Mutant(mutation, MutantStatus.SAME) for mutation in plan.mutations)
        sent[1] = [SimpleNamespace(mutant=mutant, seconds=0) for mutant in mutants]
        collect()
        yield 1, None
        raise KeyboardInterrupt

    for name in ("first.py", "second.py"):
        (tmp_path / name).write_text(SPEC, "utf-8")
    monkeypatch.setattr(command, "run_in_parallel", finish_second_spec)
    results = mutate(MutateRequest(str(tmp_path)), lambda *_: None)
    assert [result.cutoff for result in results] == [Reason.INTERRUPTED, None]
