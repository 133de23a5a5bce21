"""Every command works on a spec with processes, and shows only the user's code."""

from __future__ import annotations

import json
import re
import runpy
import subprocess
import sys
from collections.abc import Callable
from pathlib import Path
from textwrap import indent
from typing import TypeAlias

import pytest
from support.fixtures import Mc, Write
from support.oracles.tlc import needs_tlc, run_tlc
from support.sample_specs import replace_once

import modelcheck
from modelcheck.commands.mutate.operators import find_mutations
from modelcheck.compiler.pipeline import lower
from modelcheck.gate.claim_digest import claim_digest
from modelcheck.loader.spec_file import load_spec_file
from modelcheck.source.exit_codes import ExitCode
from modelcheck.source.span import diff_lines
from modelcheck.testing import DriveFailure, Drives, drive

Command: TypeAlias = Callable[..., tuple[int, str]]

GENERATED = re.compile(r"__at__|_checked_local|\b_(increment|worker)_|Traceback")

HEADER = """\
from typing import Annotated, Final
from annotated_types import Interval
from modelcheck.lang import *

N: Final = 2

class Thread(Symmetric, size=2): ...

"""

COUNTER = f"""{HEADER}
class Counter(Spec):
    counter: int = 0

    @process(Thread, fair="weak")
    def increment(self, t: Thread) -> Steps:
        while True:
            yield "read"
            seen = self.counter
            yield "swap"
            if self.counter == seen:
                self.counter = seen + 1
                return

    @invariant
    def no_lost_update(self) -> bool:
        return self.counter == sum(self.increment[t].at("done") for t in Thread)
"""
STATES = 11
"""By hand: 4 with the counter at 0; with it at 1, for either winner, 3; and 1 with both done."""

RACY = """
@variant(breaks="no_lost_update")
class Racy(Counter):
    @process(Thread, fair="weak")
    def increment(self, t: Thread) -> Steps:
        yield "read"
        seen = self.counter
        yield "swap"
        self.counter = seen + 1
"""

LOCK = f"""{HEADER}
class Lock(Spec):
    is_held: bool = False
    value: Annotated[int, Interval(ge=0, le=1)] = 0

    @process(Thread)
    def worker(self, t: Thread) -> Steps:
        while True:
            yield "acquire"
            require(not self.is_held)
            self.is_held = True
            seen = self.value
            yield "write"
            assert seen == self.value
            self.value = 1 - seen
            yield "release"
            self.is_held = False

    @invariant
    def mutex(self, t: Thread, u: Thread) -> bool:
        return t == u or not (self.worker[t].at("write") and self.worker[u].at("write"))
"""


@pytest.fixture
def run_on_spec(tmp_path: Path, monkeypatch: pytest.MonkeyPatch, mc: Mc, write: Write) -> Command:
    """Return a function that runs a command beside `counter.py` and the given modules."""
    monkeypatch.chdir(tmp_path)
    monkeypatch.setenv("COLUMNS", "80")
    write("counter.py", COUNTER + RACY)

    def command(line: str, **modules: str) -> tuple[int, str]:
        for name, text in modules.items():
            write(f"{name}.py", text)
        done = mc(*line.split())
        assert "--json" in line or not GENERATED.search(done.text), done.text
        return done.code, done.text

    return command


def distinct(report: str) -> int:
    return json.loads(report.partition("\n")[0])["distinct"]


# --- Searches


@pytest.mark.thorough
@pytest.mark.parametrize(
    ("options", "states"),
    [
        ("--engine python --symmetry off", STATES),
        pytest.param("--engine native --symmetry off", STATES, marks=pytest.mark.thorough),
        pytest.param("--engine native", 7, marks=pytest.mark.thorough),
        pytest.param("--symmetry off --store store", STATES, marks=pytest.mark.thorough),
    ],
)
def test_each_search_counts_the_states(run_on_spec: Command, options: str, states: int) -> None:
    code, report = run_on_spec(f"check counter.py --json {options}")
    assert (code, distinct(report)) == (ExitCode.HOLDS, states)


@pytest.mark.thorough
def test_the_python_tier_counts_the_same_states(run_on_spec: Command) -> None:
    spec = replace_once(COUNTER, "seen + 1", "int(seen + 1.0)")
    code, report = run_on_spec("check floats.py --json --symmetry off", floats=spec)
    assert (code, distinct(report)) == (ExitCode.HOLDS, STATES)
    assert "mc prove" in run_on_spec("prove floats.py")[1]


@pytest.mark.thorough
def test_an_imported_process_is_live_only_if_it_is_fair(run_on_spec: Command) -> None:
    child = (
        "from counter import *\nclass Live(Counter):\n    @temporal\n"
        "    def ends(self, t: Thread) -> Formula:\n"
        "        return eventually(lambda: self.increment[t].at('done'))\n"
    )
    assert run_on_spec("check child.py --engine python", child=child)[0] == ExitCode.HOLDS
    unfair = replace_once(COUNTER, 'fair="weak"', 'fair="weak", unfair=("swap",)')
    code, text = run_on_spec("check child.py --engine python", counter=unfair)
    assert code != ExitCode.HOLDS
    assert re.search(r"violated +ends", text)


@pytest.mark.thorough
def test_a_process_refines_an_action(run_on_spec: Command) -> None:
    refinement = (
        "from counter import *\nclass Atomic(Spec):\n    n: int = 0\n"
        "    @action\n    def add(self) -> None:\n"
        "        require(self.n < 2)\n        self.n += 1\n"
        "class Fine(Counter):\n    @refines(Atomic)\n    def atomic(self, a: Atomic) -> None:\n"
        "        a.n = self.counter\n"
    )
    assert run_on_spec("check r.py::Fine --engine python", r=refinement)[0] == ExitCode.HOLDS
    jumping = replace_once(refinement, "= self.counter", "= 2 * self.counter")
    assert re.search(
        r"violated +atomic", run_on_spec("check r.py::Fine --engine python", r=jumping)[1]
    )


@pytest.mark.thorough
@pytest.mark.parametrize(
    "command",
    [
        "bmc counter.py::Racy --max-depth 6",
        "simulate counter.py::Racy --seed 1",
        pytest.param("why counter.py::Racy", marks=pytest.mark.thorough),
    ],
)
def test_a_variant_that_overrides_a_process_loses_an_update(
    run_on_spec: Command, command: str
) -> None:
    text = run_on_spec(command)[1]
    assert "no_lost_update" in text
    assert "swap" in text


@pytest.mark.thorough
def test_a_saved_trace_violates_the_claim_only_in_its_variant(run_on_spec: Command) -> None:
    run_on_spec("check counter.py::Racy --engine python --report json -o run.json")
    assert "is not violated" not in run_on_spec("replay counter.py::Racy run.json")[1]
    assert "no_lost_update is not violated" in run_on_spec("replay counter.py run.json")[1]


@pytest.mark.thorough
def test_a_sweep_changes_the_number_of_instances(run_on_spec: Command) -> None:
    assert run_on_spec("sweep counter.py -p Thread=1..2")[0] == ExitCode.HOLDS


@pytest.mark.thorough
def test_the_guarantees_of_a_process_are_classified(run_on_spec: Command) -> None:
    spec = f"""{HEADER}from modelcheck.guarantees import ConsensusHistory
class Agree(Spec):
    cell: bool | None = None
    history: ConsensusHistory[Thread, bool]

    @init
    def start(self) -> None:
        self.history = ConsensusHistory(Thread)

    @process(Thread, fair="weak")
    def worker(self, t: Thread) -> Steps:
        mine = oneof(bool)
        self.history.submit(t, mine)
        yield "decide"
        self.cell = mine
        self.history.decide(t, mine)
"""
    assert "agreement" in run_on_spec("classify agree.py", agree=spec)[1]


@needs_tlc
@pytest.mark.thorough
def test_tlc_counts_the_same_states_in_the_export(run_on_spec: Command, tmp_path: Path) -> None:
    assert run_on_spec("export counter.py -o . --symmetry off")[0] == 0
    assert run_tlc(tmp_path, "Counter.tla", "Counter.cfg").distinct == STATES


# --- Proofs


@pytest.mark.thorough
def test_bmc_encodes_a_process_whose_first_frame_lacks_a_later_local(run_on_spec: Command) -> None:
    spec = f"""{HEADER}
class Late(Spec):
    x: int = 1

    @process
    def worker(self) -> Steps:
        saved = self.x
        yield "keep"
        yield "write"
        self.x = saved + 1

    @invariant
    def is_one(self) -> bool:
        return self.x == 1
"""
    report = json.loads(
        run_on_spec("bmc late.py --max-depth 4 --json", late=spec)[1].partition("\n")[0]
    )
    assert (report["verdict"], report["properties"][0]["depth"]) == ("violated", 3)


@pytest.mark.thorough
def test_the_counter_needs_no_lemma_to_exclude_errors(run_on_spec: Command) -> None:
    assert run_on_spec("prove counter.py --property evaluation")[0] == ExitCode.HOLDS


@pytest.mark.thorough
@pytest.mark.parametrize(
    "spec",
    [LOCK, replace_once(LOCK, "Annotated[int, Interval(ge=0, le=1)]", "int")],
    ids=["bounded", "unbounded"],
)
def test_inferred_lemmas_use_at_and_local_and_prove_when_pasted(
    run_on_spec: Command, spec: str
) -> None:
    assert run_on_spec("prove lock.py", lock=spec)[0] == ExitCode.INCONCLUSIVE
    code, text = run_on_spec("prove lock.py --find --certificate proof.json")
    assert code == ExitCode.HOLDS
    assert '.at("write")' in text
    assert '.local("seen", int)' in text
    assert run_on_spec("prove --recheck proof.json")[0] == ExitCode.HOLDS
    methods = re.findall(r"(?m)^( *)(@invariant\(lemma=True\)\n\1def .*\n(?:\1[ )].*\n|\n)+)", text)
    pasted = "".join(indent(margin + method, " " * (4 - len(margin))) for margin, method in methods)
    assert run_on_spec("prove pasted.py", pasted=spec + pasted)[0] == ExitCode.HOLDS


@pytest.mark.thorough
def test_a_process_is_proved_for_every_number_of_instances(run_on_spec: Command) -> None:
    lemma = """
    @invariant(lemma=True)
    def has_one_holder(self, t: Thread, u: Thread) -> bool:
        is_alone = t == u or self.worker[u].at("acquire")
        return self.worker[t].at("acquire") or (self.is_held and is_alone)
"""
    command = "prove lock.py --for-all Thread --property mutex"
    assert run_on_spec(command, lock=LOCK + lemma)[0] == ExitCode.HOLDS
    pair = "\n    @invariant\n    def has_few(self) -> bool:\n        return self.counter <= 2\n"
    command = "prove few.py --for-all Thread --property has_few"
    assert (
        run_on_spec(command, few=COUNTER.partition("    @invariant")[0] + pair)[0] != ExitCode.HOLDS
    )


@pytest.mark.parametrize(
    ("value", "cls"),
    [("frozenset({1})", "frozenset"), ("[1]", "list"), ("(1,)", "tuple"), ("[1]", "object")],
)
def test_a_claim_on_a_local_collection_is_compiled(tmp_path: Path, value: str, cls: str) -> None:
    spec = f"""{HEADER}
class Holds(Spec):
    size: int = 0

    @process
    def worker(self) -> Steps:
        items = {value}
        yield "count"
        self.size = len(items)

    @invariant
    def has_one(self) -> bool:
        return not self.worker.at("count") or 1 in self.worker.local("items", {cls})
"""
    (path := tmp_path / "holds.py").write_text(spec, encoding="utf-8")
    assert lower(load_spec_file(path, {}), "Holds").module.has_bodies


@pytest.mark.thorough
@pytest.mark.parametrize(("value", "code"), [("0.5", "MC135"), ("[]", "MC218")])
def test_a_local_that_cannot_be_compiled_is_reported_without_its_frame(
    run_on_spec: Command, value: str, code: str
) -> None:
    spec = f"""{HEADER}
class Keeps(Spec):
    is_set: bool = False

    @process
    def worker(self) -> Steps:
        kept = {value}
        yield "use"
        self.is_set = bool(kept)
"""
    assert code in run_on_spec("check keeps.py --cross-check off", keeps=spec)[1]


LOOP = f"""{HEADER}
class Loop(Spec):
    total: int = 0

    @process
    def worker(self) -> Steps:
        for k in range(N):
            yield "add"
            self.total = k

    @invariant
    def is_small(self) -> bool:
        return self.total < 2
"""


@pytest.mark.parametrize("names", ["N", "N,Thread"])
def test_a_proof_for_every_size_refuses_a_loop_with_the_bounds_of_one(
    run_on_spec: Command, names: str
) -> None:
    text = run_on_spec(f"prove loop.py --for-all {names}", loop=LOOP)[1]
    assert "MC343" in text
    assert "for k in range(N):" in text


@pytest.mark.thorough
def test_a_proof_for_every_size_refuses_a_local_with_the_bounds_of_one(
    run_on_spec: Command,
) -> None:
    spec = replace_once(COUNTER, "seen = ", "seen: Annotated[int, Interval(ge=0, le=N)] = ")
    assert "the type of a local depends on `N`" in run_on_spec("prove c.py --for-all N", c=spec)[1]


@pytest.mark.parametrize(
    ("base", "read"), [("NamedTuple", "message.k"), ("TypedDict", 'message["k"]')]
)
def test_a_proof_for_every_size_refuses_a_saved_record_with_the_bounds_of_one(
    run_on_spec: Command, base: str, read: str
) -> None:
    spec = f"""from typing import {base}
{HEADER}
class Message({base}):
    k: Annotated[int, Interval(ge=0, le=N)]

class Relay(Spec):
    out: int = 0

    @process
    def worker(self) -> Steps:
        message = Message(k=N)
        yield "send"
        self.out = {read}

    @invariant
    def is_small(self) -> bool:
        return self.out <= 2
"""
    text = run_on_spec(
        "prove relay.py --for-all N --property is_small --cross-check off", relay=spec
    )[1]
    assert "the type of a local depends on `N`" in text


def test_a_proof_for_every_size_accepts_a_generator_that_is_not_a_process(
    run_on_spec: Command,
) -> None:
    spec = f"""{HEADER}
class Plain(Spec):
    is_set: bool = False

    def numbers(self):
        for k in range(N):
            yield k

    @action
    def flip(self) -> None:
        self.is_set = not self.is_set
"""
    assert (
        run_on_spec("prove plain.py --for-all N --cross-check off", plain=spec)[0] == ExitCode.HOLDS
    )


@pytest.mark.thorough
def test_inference_over_integer_parameters_refuses_a_process_at_its_line(
    run_on_spec: Command,
) -> None:
    spec = replace_once(LOOP, "range(N)", "range(2)").replace("< 2", "< N")
    text = run_on_spec("prove loop.py --for-all N --find", loop=spec)[1]
    assert "MC364" in text
    assert "def worker(self)" in text


@pytest.mark.thorough
def test_failed_inference_names_the_local_to_annotate(
    run_on_spec: Command, monkeypatch: pytest.MonkeyPatch
) -> None:
    monkeypatch.setattr("modelcheck.proofs.prove.reachable_set.MAX_STATES", 0)
    spec = f"""{HEADER}
class Sum(Spec):
    @process
    def worker(self) -> Steps:
        total = 0
        for _ in range(5):
            yield "add"
            assert total < 35
            total += 7
"""
    code, text = run_on_spec("prove adds.py --find", adds=spec)
    assert code == ExitCode.INCONCLUSIVE
    assert "annotate bounds on the local `total` of `worker`" in " ".join(text.split())


@pytest.mark.thorough
@pytest.mark.usefixtures("short_searches")
def test_the_error_for_an_unbounded_local_names_it(run_on_spec: Command) -> None:
    spec = f"""{HEADER}
class Grows(Spec):
    @process
    def worker(self) -> Steps:
        history: tuple[bool, ...] = ()
        while True:
            yield "append"
            history += (True,)
"""
    assert "the local `history` of `worker`" in run_on_spec("prove grows.py", grows=spec)[1]


# --- Mutation and the gate


def test_mutations_edit_the_lines_of_the_generator(tmp_path: Path) -> None:
    (path := tmp_path / "lock.py").write_text(LOCK, encoding="utf-8")
    file = load_spec_file(path, {})
    edits = find_mutations(lower(file, "Lock").module, file.source)
    lines = (diff_lines(file.source, edit.span, edit.text) for edit in edits)
    assert [(old[0].strip(), new[0].strip()) for old, new in lines] == [
        ("require(not self.is_held)", "require(True)"),
        ("self.is_held = True", "pass"),
        ("self.value = 1 - seen", "pass"),
        ("self.is_held = False", "pass"),
    ]


@pytest.mark.thorough
def test_a_mutant_with_fewer_live_locals_is_compared_by_its_behaviour(run_on_spec: Command) -> None:
    spec = f"""{HEADER}
class Copy(Spec):
    x: bool = False

    @process
    def worker(self) -> Steps:
        same = self.x
        yield "keep"
        self.x = same
        other = not self.x
        yield "flip"
        self.x = other
"""
    mutants = json.loads(run_on_spec("mutate copy_x.py --json", copy_x=spec)[1])["mutants"]
    assert [(mutant["before"].strip(), mutant["trace"] is None) for mutant in mutants] == [
        ("self.x = same", True),
        ("self.x = other", False),
    ]
    assert mutants[0]["fate"] == "same"


@pytest.mark.thorough
def test_the_claim_digest_ignores_processes_but_not_claims(tmp_path: Path) -> None:
    def digest(text: str) -> str:
        (path := tmp_path / "counter.py").write_text(text, encoding="utf-8")
        file = load_spec_file(path, {})
        return claim_digest(file, lower(file, "Counter").spec_class)

    assert digest(COUNTER) == digest(COUNTER.replace("seen", "read"))
    assert digest(COUNTER) != digest(COUNTER.replace('at("done")', 'at("swap")'))


# --- Conformance


def write_log(*events: str) -> None:
    """Write a log of `process event counter` triples."""
    entries = (
        {"process": process, "event": event, "counter": int(counter)}
        for process, event, counter in map(str.split, events)
    )
    Path("log.jsonl").write_text("\n".join(map(json.dumps, entries)), encoding="utf-8")


@pytest.mark.thorough
@pytest.mark.parametrize("prefix", ["", "increment.", "increment_"])
def test_a_log_names_steps_by_their_labels(run_on_spec: Command, prefix: str) -> None:
    race = f"a {prefix}read 0", f"b {prefix}read 0", f"a {prefix}swap 1"
    write_log(*race, f"b {prefix}swap 1")
    assert run_on_spec("conform counter.py log.jsonl")[0] == 0
    write_log(*race, f"b {prefix}swap 2")
    assert "differs" in run_on_spec("conform counter.py log.jsonl")[1]


@pytest.mark.thorough
def test_a_step_from_another_label_is_explained_by_where_the_process_waits(
    run_on_spec: Command,
) -> None:
    write_log("a read 0", "a read 0")
    assert (
        "increment[a] is at swap(seen=0), not at read"
        in run_on_spec("conform counter.py log.jsonl")[1]
    )


MAPPING = """\
from counter import Counter, Thread
from modelcheck.logs import Log, sees, step

log = Log(Counter, hidden={hidden})

@log.event
def saw(who: Thread, counter: int):
    return {step}
"""


@pytest.mark.thorough
@pytest.mark.parametrize(
    ("hidden", "step"),
    [
        ("[]", "step(Counter.increment, who).gives(lambda s: {local}, counter)"),
        ("['swap']", "step('increment.read', who).gives(lambda s: {local}, counter)"),
        ("[Counter.increment]", "sees(lambda s: s.increment[who].at('swap') and {local}, counter)"),
    ],
)
def test_a_mapping_names_processes_labels_and_locals(
    run_on_spec: Command, hidden: str, step: str
) -> None:
    step = step.format(local="s.increment[who].local('seen', int)")
    mapping = MAPPING.format(hidden=hidden, step=step)
    write_log("a saw 0", "b saw 0")
    assert run_on_spec("conform counter.py log.jsonl --map mapping.py", mapping=mapping)[0] == 0
    write_log("a saw 0", "b saw 2")
    assert run_on_spec("conform counter.py log.jsonl --map mapping.py")[0] != 0


def test_a_log_of_a_single_process_conforms(run_on_spec: Command) -> None:
    lines = '{"event": "start"}', '{"event": "add", "total": 0}', '{"event": "add", "total": 1}'
    Path("log.jsonl").write_text("\n".join(lines), encoding="utf-8")
    assert run_on_spec("conform loop.py log.jsonl", loop=LOOP)[0] == 0


# --- The Python API


@pytest.mark.thorough
@pytest.mark.usefixtures("run_on_spec")
def test_a_loaded_model_takes_the_steps_of_a_process() -> None:
    state = modelcheck.load("counter.py").initial_state
    state = state.take("increment_read", "Thread1").take("increment_swap", "Thread1")
    assert state.counter == 1
    assert state.increment["Thread1"].kind == "done"
    assert "__at__" not in f"{state!r} {state.increment!r} {state.disabled_actions!r}"
    assert modelcheck.load("counter.py").replay(state.to_run()) == state


@pytest.mark.thorough
@pytest.mark.usefixtures("run_on_spec")
def test_the_pytest_plugin_checks_the_claims_and_variants_of_a_process() -> None:
    command = [sys.executable, "-m", "pytest", "-v", "-p", "no:cacheprovider", "counter.py"]
    done = subprocess.run(command, capture_output=True, text=True, check=False)
    assert done.returncode == 0, done.stdout
    assert re.search(r"no_lost_update.* PASSED", done.stdout)
    assert re.search(r"Racy.* PASSED", done.stdout)


@pytest.mark.thorough
@pytest.mark.usefixtures("run_on_spec")
@pytest.mark.parametrize("compares", [True, False])
def test_a_process_drives_an_implementation(compares: bool, monkeypatch) -> None:
    monkeypatch.syspath_prepend(".")
    spec = runpy.run_path(str(Path("counter.py").resolve()), run_name="counter")["Counter"]

    class Driver(Drives[spec]):
        def start(self):
            self.counter, self.seen = 0, {}

        def increment_read(self, t):
            self.seen[t] = self.counter

        def increment_swap(self, t):
            if self.counter == self.seen[t] or not compares:
                self.counter += 1

        def state(self):
            return {"counter": self.counter}

    if compares:
        drive(Driver)()
    else:
        with pytest.raises(DriveFailure, match="swap"):
            drive(Driver)()
