"""A spec whose states hold suspended code is searched by paths, in which nothing ever holds."""

import io
import json
import os
import signal
import sys
from textwrap import dedent, indent

import pytest
from support.fixtures import ABANDONS_TASKS

from modelcheck import check
from modelcheck.host import supervisor
from modelcheck.runner import spec_loading
from modelcheck.runner.drivers import paths

pytestmark = [
    pytest.mark.thorough_except(
        "test_a_position_that_the_key_may_miss_does_not_hide_the_violation"
    ),
    *ABANDONS_TASKS,
]

HEAD = """\
import asyncio, itertools
from collections import Counter
from typing import Annotated
from annotated_types import Interval
from modelcheck import *
from modelcheck.components import EventLoop
"""
BANK = f"""{HEAD}
SAFE = False

class Bank(Spec):
    loop: EventLoop = EventLoop()
    balance: int = 1
    calls: int = 0

    async def withdraw(self):
        if self.balance > 0:
            if not SAFE:
                await asyncio.sleep(0)
            self.balance -= 1

    @action
    def call(self) -> None:
        require(self.calls < 2)
        self.calls += 1
        self.loop.start(self.withdraw())

    @action
    def run(self) -> None:
        self.loop.step()

    @final
    def idle(self) -> bool:
        return not self.loop.tasks

    @invariant
    def solvent(self) -> bool:
        return self.balance >= 0
"""
UNDECIDABLE = """
    @action
    def never(self) -> None:
        require(self.balance > 5)

    @cover
    def rich(self) -> bool:
        return self.balance > 5

    @step_invariant
    def falls(self) -> bool:
        return self.balance <= old(self).balance

    @temporal
    def pays(self):
        return eventually(lambda: self.balance == 0)

    @constraint(within=True)
    def small(self) -> bool:
        return self.calls < 2
"""


def one_task(body, members="", top=""):
    """Return a spec that runs `body` as a task, and in which `self.n` must stay below 3."""
    return f"""{HEAD}{top}
class S(Spec):
    loop: EventLoop
    n: int = 0

    async def main(self):
{indent(dedent(body), " " * 8)}

    @init
    def start(self) -> None:
        self.loop = EventLoop()
        self.loop.start(self.main())

    @action
    def run(self) -> None:
        self.loop.step()

    @final
    def idle(self) -> bool:
        return not self.loop.tasks

    @invariant
    def small(self) -> bool:
        return self.n < 3
{indent(dedent(members), "    ")}
"""


@pytest.fixture
def counting_library(write, monkeypatch):
    """Provide a module `runs`, outside the spec's folder, that counts its calls in a global."""
    monkeypatch.setenv("PYTHONHASHSEED", "1")  # A replay that fails then tries no other seed.
    text = "N = -1\ndef bump():\n    global N\n    N += 1\n    return N\n"
    text += "def put(n):\n    global N\n    N = n\ndef get():\n    return N\n"
    folder = write("site-packages/runs.py", text).parent
    monkeypatch.syspath_prepend(folder)
    monkeypatch.setenv("PYTHONPATH", str(folder))
    yield
    sys.modules.pop("runs", None)


@pytest.fixture
def replay_in_process(monkeypatch):
    """Save the start of an interpreter, for a spec that changes no global."""

    def replay(spec, path, hit):
        return paths._replay(spec_loading.path_model(spec), path, hit)  # noqa: SLF001

    monkeypatch.setattr(paths, "_replay_in_new_interpreter", replay)


def violations(done):
    return {p["name"]: p["depth"] for p in done.json["properties"] if p["verdict"] == "violated"}


@pytest.mark.usefixtures("replay_in_process")
def test_a_position_that_the_key_may_miss_does_not_hide_the_violation(mc, write):
    body = "for delay in (0, 0, 0):\n    await asyncio.sleep(delay)\nself.n = 3"
    done = mc("check --json", write("s.py", one_task(body)))
    assert (done.code, violations(done)) == (12, {"small": 4})


def test_a_race_is_shown_with_the_line_of_each_task_and_can_be_replayed(mc, write, monkeypatch):
    spec = write("bank.py", BANK)
    done = mc("check --json", spec)
    assert (done.code, violations(done)) == (12, {"solvent": 6})
    waiting = done.json["properties"][0]["trace"][4]["state"]["loop"]["tasks"]["1"]
    assert (waiting["at"], waiting["within"]) == ("Bank.withdraw (bank.py:18)", "sleep")
    trace = write("trace.json", done.out)
    assert mc("replay", spec, trace).code == 0
    assert mc("replay -p SAFE=true", spec, trace).code == 12
    monkeypatch.setattr("sys.stdin", io.StringIO("c\n"))
    assert "balance: 0 -> -1" in mc("debug --trace", trace, spec).out
    assert "Bank.withdraw (bank.py:18)" in mc("check --cross-check off --report html", spec).out


@pytest.mark.parametrize("flags", ["", "--max-depth 2", "--max-states 3"])
@pytest.mark.parametrize("members", ["", UNDECIDABLE])
def test_nothing_is_reported_that_needs_an_exhaustive_search(flags, members, mc, write):
    spec = write("bank.py", BANK + members)
    done = mc(f"check -p SAFE=true --json {flags}", spec)
    assert (done.code, done.json["complete"], "safe_depth" in done.json) == (20, False, False)
    assert set(done.verdicts.values()) == {"inconclusive"}
    text = mc(f"check -p SAFE=true {flags}", spec).flat_out.replace(str(spec), "")
    assert not any(word in text for word in ("hold in", "holds", "unreached", "never", "--hunt"))


def test_claims_about_steps_and_behaviours_are_not_checked(mc, write):
    done = mc("check -p SAFE=true --json", write("bank.py", BANK + UNDECIDABLE))
    reasons = {claim["name"]: claim["reason"] for claim in done.json["properties"]}
    assert reasons == {"solvent": "merged-paths", "falls": "not-by-paths", "pays": "not-by-paths"}


@pytest.mark.parametrize("command", ["simulate", "check --hunt", "check --graph graph.dot"])
def test_a_command_that_copies_states_says_so(command, mc, write, monkeypatch, tmp_path):
    monkeypatch.chdir(tmp_path)
    done = mc(f"{command} -p SAFE=true", write("bank.py", BANK))
    assert (done.code, "this command copies states" in done.flat) == (150, True)


@pytest.mark.usefixtures("replay_in_process")
def test_a_manifest_can_expect_only_the_violation(mc, write):
    spec, gate = write("bank.py", BANK), "gate --cross-check off"
    assert "holds suspended code" in mc("gate --write --yes", spec).text
    written = spec.with_suffix(".toml").read_text()
    assert written.endswith("violated = { solvent = 6 }\n")
    assert mc(gate, spec).code == 0
    for wrong in (written.replace("= 6", "= 5"), f"{written}holds = []\n"):
        write("bank.toml", wrong)
        assert mc(gate, spec).code != 0


@pytest.mark.usefixtures("replay_in_process")
def test_a_variant_is_as_declared_only_with_all_its_violations(mc, write):
    variants = (
        '\n@variant(breaks=["solvent"])\nclass Found(Bank): pass\n'
        '\n@variant(breaks=["solvent", "deadlock"])\nclass Missed(Bank): pass\n'
    )
    done = mc("check --json --variant all", write("bank.py", BANK + variants))
    codes = [json.loads(line)["exit_code"] for line in done.out.splitlines()]
    assert codes == [12, 0, 20], done.err


SAFE_BANK = BANK.replace("SAFE = False", "SAFE = True")
UNREACHED = "\n    @cover\n    def rich(self): return self.balance > 5\n"


HIDDEN_STATE = """
@action
def hide(self) -> None:
    runs.put(0)

@action
def reveal(self) -> None:
    self.n = runs.get() + 1
"""


@pytest.mark.usefixtures("counting_library")
def test_a_search_that_has_merged_different_states_does_not_pass(mc, write):
    source = one_task("await asyncio.sleep(0)", HIDDEN_STATE, "import runs\n")
    source = source.replace("self.loop = EventLoop()", "runs.put(-1); self.loop = EventLoop()")
    written = mc("gate --write --yes", write("s.py", source))
    assert written.code == 20
    assert "but states that differ were merged" in written.err
    assert mc("gate --write --yes", write("t.py", source.replace("put(0)", "put(-1)"))).code == 0


def test_the_gate_records_that_no_violation_is_found_but_never_that_a_claim_holds(mc, write):
    spec, manifest = write("bank.py", SAFE_BANK), write("bank.toml", 'holds = ["solvent"]\n')
    assert mc("gate", spec).code == 20
    written = mc("gate --write --yes", spec)
    assert "no longer shows `solvent` to hold" in written.err
    assert manifest.read_text("utf-8") == 'result = "no violation found"\nchecked = ["solvent"]\n'
    assert mc("gate", spec).code == 0
    assert mc("gate --max-states 2", spec).code == 20
    assert mc("gate", write("bank.py", BANK)).code == 14
    assert mc("gate", write("bank.py", SAFE_BANK.replace("solvent", "other"))).code == 14
    missed = mc("gate", write("bank.py", SAFE_BANK + UNREACHED))
    assert (missed.code, "no path reaches `rich`" in missed.err) == (20, True)
    assert mc("gate --write --yes", spec).code == 20


@pytest.mark.parametrize(
    ("source", "limit", "is_clean"),
    [
        (SAFE_BANK, 99, True),
        (SAFE_BANK, 2, False),
        (SAFE_BANK + UNREACHED, 99, False),
        (BANK, 99, False),
        (BANK + "    @constraint\n    def few(self): return self.calls <= 1\n", 99, False),
        (
            BANK + "    @constraint(within=True)\n    def few(self): return self.calls <= 1\n",
            99,
            True,
        ),
        (SAFE_BANK + "    @step_invariant\n    def never(self): return False\n", 99, False),
    ],
    ids=["finished", "limit", "cover", "bug", "constraint", "within", "unchecked claim"],
)
def test_only_a_finished_search_has_found_no_violation(mc, write, source, limit, is_clean):
    spec = write("bank.py", source)
    assert mc(f"check --json --max-states {limit}", spec).json["no_violation_found"] is is_clean
    result = check(spec, max_states=limit)
    assert result.no_violation_found is is_clean
    assert not result


@pytest.mark.parametrize(
    ("body", "members", "expected"),
    [
        ("await self.loop.create_future()", "", {"deadlock": 1}),
        ("await asyncio.sleep(0)\nassert self.n", "", {"evaluation": 2}),
        ("await asyncio.open_connection('localhost', 1)", "", {"evaluation": 1}),
        ("self.n = oneof([0, 1]) + oneof({0, 2})", "", {"small": 1}),
        ("require(False)\nself.n = 3", "", {"deadlock": 0}),
        ("self.m = 2", "m: Annotated[int, Interval(ge=0, le=1)] = 0", {"evaluation": 1}),
        (
            "self.bag[1] = 0\nawait asyncio.sleep(0)\nself.n = 3 * len(self.bag)",
            "bag: Counter[int] = Counter()",
            {},
        ),
        (
            "self.n = 1",
            "@action(timeout=True)\ndef late(self):\n    require(not self.n)\n    self.n = 3",
            {},
        ),
        (
            "self.waits = [self.loop.create_future() for _ in 'ab']\nself.n = await self.waits[1]",
            """
            waits: list[asyncio.Future] = []
            @action
            def answer(self, wait: asyncio.Future) -> None:
                require(wait in self.waits and not wait.done())
                wait.set_result(3)
            """,
            {"small": 3},
        ),
        (
            """
            self.turns = itertools.cycle([0, 0, 1])
            while not next(self.turns):
                await asyncio.sleep(0)
            self.n = 3
            """,
            "turns: object = None",
            {"small": 3},
        ),
    ],
    ids=[
        *("deadlock", "assert", "network", "choices", "guard", "bound", "zero count", "timeout"),
        *("object as argument", "no key"),
    ],
)
@pytest.mark.usefixtures("replay_in_process")
def test_a_step_means_what_it_does_with_stored_states(body, members, expected, mc, write):
    spec = write("s.py", one_task(body, members))
    done = mc("check --json", spec)
    assert violations(done) == expected
    if expected:
        assert mc("replay", spec, write("trace.json", done.out)).code == 0


@pytest.mark.usefixtures("replay_in_process")
def test_a_generator_needs_no_event_loop(mc, write):
    text = f"""{HEAD}
def numbers():
    yield from range(4)

class S(Spec):
    source: object
    n: int = 0

    @init
    def start(self) -> None:
        self.source = numbers()

    @action
    def take(self) -> None:
        self.n = next(self.source)

    @invariant
    def small(self) -> bool:
        return self.n < 2
"""
    assert violations(mc("check --json", write("s.py", text))) == {"small": 3}


@pytest.mark.usefixtures("counting_library")
def test_a_violation_that_other_paths_have_caused_is_not_reported(mc, write):
    body = "self.n = 3 * (runs.bump() > 0)"
    members = (
        "@action\ndef other(self) -> None:\n    require(self.loop.tasks != {})\n    self.n = -1"
    )
    done = mc(
        "check --json --cross-check off", write("s.py", one_task(body, members, "import runs"))
    )
    assert (done.code, done.json["reason"]) == (20, "cross-check")
    assert "did not recur" in done.text


@pytest.mark.usefixtures("counting_library")
def test_a_path_that_cannot_be_repeated_is_rejected(mc, write):
    body = "assert runs.bump() == 0\nawait asyncio.sleep(0)"
    done = mc("check", write("s.py", one_task(body, top="import runs")))
    assert (done.code, "MC404" in done.text) == (150, True)


def test_a_task_that_never_suspends_is_rejected(mc, write):
    done = mc("check", write("s.py", one_task("while True:\n    pass")))
    assert (done.code, "MC406" in done.text) == (150, True)


def test_a_path_beyond_the_limit_ends_the_search_with_a_note(mc, write, monkeypatch):
    monkeypatch.setattr(paths, "MAX_PATH_LENGTH", 20)
    body = "while True:\n    self.n -= 1\n    await asyncio.sleep(0)"
    done = mc("check --json", write("s.py", one_task(body)))
    assert (done.code, done.json["reason"], done.json["depth"]) == (20, "max-depth", 20)
    assert "a path may have at most" in done.text


@pytest.mark.usefixtures("counting_library")
def test_a_changed_global_does_not_keep_a_spec_from_its_first_task(mc, write):
    text = BANK.replace("SAFE = False", "SAFE = False\nimport runs")
    text += "\n    @init\n    def start(self) -> None:\n        runs.bump()\n"
    assert violations(mc("check --json", write("bank.py", text))) == {"solvent": 6}


@pytest.mark.usefixtures("counting_library")
def test_a_deadlock_that_other_paths_have_caused_is_not_reported(mc, write):
    body = "self.n = int(runs.bump() == 0)\nawait self.loop.create_future()"
    members = "@action\ndef serve(self) -> None:\n    require(self.n == 1 or runs.N < 0)"
    spec = write("s.py", one_task(body, members, "import runs"))
    done = mc("check --json", spec)
    assert (done.code, violations(done)) == (20, {})


@pytest.mark.usefixtures("counting_library")
def test_a_cover_that_other_paths_have_reached_is_not_reported(mc, write):
    members = "@cover\ndef late(self) -> bool:\n    return self.n == 1"
    members += "\n@action\ndef other(self) -> None:\n    require(not self.n)\n    self.n = -1"
    spec = write("s.py", one_task("self.n = int(runs.bump() > 0)", members, "import runs"))
    assert "a trace for `late` was found, but did not recur" in mc("check", spec).flat


def test_a_cover_that_was_not_reached_is_named(mc, write):
    done = mc("check -p SAFE=true", write("bank.py", BANK + UNDECIDABLE))
    assert "no path was found to `rich`" in done.flat


@pytest.mark.usefixtures("counting_library")
@pytest.mark.parametrize("top", ["", "LOOP = EventLoop()"])
def test_a_changed_global_is_rejected_if_the_state_has_no_event_loop(top, mc, write):
    text = f"""{HEAD}{top}
import runs

class S(Spec):
    n: int = 0

    @action
    def step(self) -> None:
        self.n = min(runs.bump(), 1)
"""
    done = mc("check", write("s.py", text))
    assert (done.code, "MC402" in done.text, "suspended" in done.text) == (150, True, False)


@pytest.mark.usefixtures("replay_in_process")
def test_a_trace_can_be_replayed_after_an_edit_that_moves_lines(mc, write):
    trace = write("trace.json", mc("check --json", write("bank.py", BANK)).out)
    spec = write("bank.py", f"# A comment.\n{BANK}")
    assert mc("replay", spec, trace).code == 0
    repaired = mc("replay -p SAFE=true", spec, trace)
    assert (repaired.code, "step 3" in repaired.flat) == (12, True)


# --- Ctrl-C


def interrupt_before(monkeypatch, owner, method):
    original = getattr(owner, method)

    def interrupted(*arguments):
        signal.raise_signal(signal.SIGINT)
        return original(*arguments)

    monkeypatch.setattr(owner, method, interrupted)


def test_one_ctrl_c_keeps_the_trace_of_a_violation(mc, write, monkeypatch):
    interrupt_before(monkeypatch, paths, "_replay_in_new_interpreter")
    done = mc("check --json", write("bank.py", BANK))
    assert (done.code, done.json["properties"][0]["depth"]) == (12, 6)


@pytest.mark.skipif(sys.platform == "win32", reason="it sends a signal")
def test_a_ctrl_c_that_kills_the_starting_interpreter_keeps_the_trace(mc, write, monkeypatch):
    spawn = supervisor._spawn  # noqa: SLF001

    def spawn_and_interrupt_both(*arguments):
        monkeypatch.setattr(supervisor, "_spawn", spawn)
        process = spawn(*arguments)
        process.send_signal(signal.SIGINT)
        signal.raise_signal(signal.SIGINT)
        return process

    monkeypatch.setattr(supervisor, "_spawn", spawn_and_interrupt_both)
    assert mc("check", write("bank.py", BANK)).code == 12


@pytest.mark.skipif(sys.platform == "win32", reason="it sends a signal")
def test_a_second_ctrl_c_ends_the_replay_and_its_process(mc, write, monkeypatch):
    pids = []

    def interrupt(child):
        pids.append(child.pid)
        signal.raise_signal(signal.SIGINT)

    interrupt_before(monkeypatch, paths, "_replay_in_new_interpreter")
    monkeypatch.setattr(supervisor.Child, "results", interrupt)
    done = mc("check", write("bank.py", BANK))
    assert (done.code, len(pids)) == (20, 1)
    assert "a violation was found after 6 steps, but not replayed" in done.flat
    with pytest.raises(ProcessLookupError):
        os.kill(pids[0], 0)
