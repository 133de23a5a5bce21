"""When memory is full, `mc check` starts again with compressed states."""

import json
import signal
import sys
import time
import weakref
from dataclasses import replace
from pathlib import Path
from threading import Event

import pytest

import modelcheck
from modelcheck.cli.main import run
from modelcheck.commands.check import restart
from modelcheck.engines.native.abi.bailouts import Unsupported
from modelcheck.engines.native.search import interface
from modelcheck.engines.sharded.coordinator import Coordinator
from modelcheck.host import overrun
from modelcheck.host.supervisor import call_in_child
from modelcheck.limits import TimeLimitExceeded
from modelcheck.results.verdict import Reason
from modelcheck.runner.drivers import native_search
from modelcheck.semantics.interpreter.environment import Misspeculation

SPEC = """\
from modelcheck import *

SIZE = 10
LIMIT = 99
VALUE = 1
CYCLES = False


class Slots(Spec):
    slots: dict[int, int] = dict.fromkeys(range(SIZE), 0)
    filled: int = 0

    @action(fair="weak")
    def fill(self, slot: int):
        require(slot in range(SIZE) and self.slots[slot] == 0)
        self.slots[slot] = VALUE
        self.filled += 1

    @action
    def undo(self):
        require(CYCLES and self.slots[0] != 0)
        self.slots[0] = 0
        self.filled -= 1

    @invariant
    def few(self):
        return self.filled < LIMIT

    @invariant
    def natural(self):
        return self.filled >= 0

    @cover
    def begun(self):
        return self.filled == 1

    @temporal
    def grows(self):
        return eventually(lambda: self.filled >= 1)
"""
LATE = """\
from modelcheck import *


class Late(Spec):
    n: int = 0
    name: str = ""

    @action
    def step(self):
        require(self.n < 400)
        self.n += 1
        {}

    @invariant
    def unnamed(self):
        return not self.name.endswith("50")
"""
STATES = 2**10
SAFETY = ("--property", "few", "--property", "natural", "--property", "begun")
EARLY_BUG = (*SAFETY, "-p", "LIMIT=2", "--keep-going")


@pytest.fixture(autouse=True)
def spec(monkeypatch, tmp_path):
    monkeypatch.chdir(tmp_path)
    Path("spec.py").write_text(SPEC)


@pytest.fixture
def stores(monkeypatch):
    """Fill the memory of each plain search at 300 states; return references to their stores."""
    search_config, parallel_bfs, references = (
        interface.search_config,
        native_search.parallel_bfs,
        [],
    )

    def configure(module, options, *others):
        limits = replace(options.limits, states=300)
        return search_config(module, replace(options, limits=limits), *others)

    def search(*arguments, **keywords):
        result = parallel_bfs(*arguments, **keywords)
        references.append(weakref.ref(result.store))
        return replace(result, stopped=Reason.MEMORY) if result.stopped is Reason.STATES else result

    monkeypatch.setattr(interface, "search_config", configure)
    monkeypatch.setattr(native_search, "parallel_bfs", search)
    return references


@pytest.fixture
def mc_check(stores, mc):  # noqa: ARG001
    return lambda *options: mc("check spec.py --workers 1", *options)


@pytest.fixture
def check(mc_check):
    return lambda *options: mc_check(*options, "--json").json


def verdicts(report):
    return {claim["name"]: claim.get("reason", claim["verdict"]) for claim in report["properties"]}


def before_level(monkeypatch, depth, effect):
    """Call `effect` when the compressed search is about to expand a level."""
    expand = Coordinator._expand_level  # noqa: SLF001

    def expand_after_effect(coordinator):
        if coordinator.record.depth == depth:
            effect()
        expand(coordinator)

    monkeypatch.setattr(Coordinator, "_expand_level", expand_after_effect)


def raising(error):
    def fail():
        raise error

    return fail


@pytest.mark.thorough
def test_the_compressed_search_finishes_and_writes_no_file(check):
    report = check(*SAFETY)
    assert (report["exit_code"], report["distinct"]) == (0, STATES)
    assert report["restart"]["distinct"] < STATES
    assert (report["restart"]["abandoned"], "sharding" in report) == (None, False)
    assert [path.name for path in Path().iterdir()] == ["spec.py"]


@pytest.mark.thorough
@pytest.mark.full_cross_check
def test_a_compressed_search_by_an_accelerator_is_cross_checked(check):
    Path("spec.py").write_text(SPEC.replace("self.filled >= 0", "list({self.filled, 7})[0] >= 0"))
    report = check(*SAFETY)
    assert (report["exit_code"], report["restart"]["abandoned"]) == (0, None)
    summary = report["cross_check"]
    assert summary["branches"]["compared"] == summary["branches"]["taken"] > 0
    assert summary["stored_states"] > 0


@pytest.mark.thorough
def test_the_note_and_the_profile_go_to_standard_error(mc_check):
    done = mc_check(*SAFETY)
    assert all(part in done.err for part in ("memory is full", "--no-restart", "\nfields "))
    assert ("\nrestarted " in done.out, "\nfields " in done.out) == (True, False)
    assert "memory is full" not in mc_check(*SAFETY, "--quiet").out


@pytest.mark.thorough
def test_without_a_restart_the_hint_says_that_a_store_starts_again(mc_check):
    done = mc_check(*SAFETY, "--no-restart")
    assert ("memory limit reached" in done.out, "to start again" in done.out, done.err) == (
        True,
        True,
        "",
    )


@pytest.mark.thorough
@pytest.mark.usefixtures("stores")
def test_a_sweep_does_not_restart():
    assert run(["sweep", "spec.py", "-p", "SIZE=10..11"]) == 20


@pytest.mark.thorough
def test_the_first_store_is_released_before_the_second_search(mc_check, stores, monkeypatch):
    alive = []
    before_level(monkeypatch, 0, lambda: alive.extend(store() for store in stores))
    mc_check(*SAFETY)
    assert {*alive} == {None}


@pytest.mark.thorough
@pytest.mark.full_cross_check
def test_the_cross_check_compares_the_branches_of_the_first_search(check):
    branches = check(*SAFETY, "-p", "CYCLES=true")["cross_check"]["branches"]
    assert branches["compared"] == branches["taken"] >= 2


@pytest.mark.thorough
def test_a_violation_beyond_the_first_search_has_a_shortest_trace(check):
    report = check(*SAFETY, "-p", "LIMIT=9")
    assert (report["exit_code"], report["properties"][0]["depth"]) == (12, 9)


@pytest.mark.thorough
def test_with_keep_going_the_other_claims_are_decided(check):
    assert verdicts(check(*EARLY_BUG)) == {"few": "violated", "natural": "holds"}


@pytest.mark.thorough
@pytest.mark.parametrize(
    "error",
    [MemoryError, TimeLimitExceeded, ValueError("bug"), Misspeculation(), Unsupported("too wide")],
)
def test_the_first_result_stands_if_the_second_search_ends_early(check, monkeypatch, error):
    first = check(*EARLY_BUG, "--no-restart")
    before_level(monkeypatch, 0, raising(error))
    report = check(*EARLY_BUG)
    assert report.pop("restart")["abandoned"]
    assert report | {"seconds": 0} == first | {"seconds": 0}


@pytest.mark.thorough
def test_ctrl_c_in_the_second_search_keeps_the_first_result(check, monkeypatch):
    before_level(monkeypatch, 0, lambda: signal.raise_signal(signal.SIGINT))
    report = check(*EARLY_BUG)
    assert (report["exit_code"], report["restart"]["abandoned"]) == (12, "interrupted")
    assert report["distinct"] == report["restart"]["distinct"]


@pytest.mark.thorough
def test_a_second_search_that_fills_the_memory_later_keeps_the_first_traces(check, monkeypatch):
    first = check(*EARLY_BUG, "--no-restart")
    before_level(monkeypatch, 8, raising(MemoryError))
    report = check(*EARLY_BUG)
    assert report["distinct"] == STATES - 10 - 1
    assert (report["properties"], report["covers"]) == (first["properties"], first["covers"])


@pytest.mark.thorough
def test_liveness_alone_restarts_only_without_cycles(check):
    assert verdicts(check("--property", "grows")) == {"grows": "holds"}
    assert "restart" not in check("--property", "grows", "-p", "CYCLES=true")


@pytest.mark.thorough
def test_liveness_with_cycles_stays_open_for_lack_of_memory(mc_check):
    done = mc_check("--property", "few", "--property", "grows", "-p", "CYCLES=true", "--json")
    assert verdicts(json.loads(done.out)) == {"few": "holds", "grows": "memory"}
    assert "--store" not in done.out + done.err


@pytest.mark.thorough
def test_nothing_restarts_once_every_selected_claim_is_violated(check):
    assert "restart" not in check("--property", "few", "-p", "LIMIT=2", "--keep-going")


@pytest.mark.thorough
def test_a_full_profile_says_that_it_is_of_the_first_search(check):
    assert "before the restart" in check(*SAFETY, "--profile")["profile"]["notes"][-1]


@pytest.mark.thorough
def test_the_second_search_has_the_same_memory_and_the_rest_of_the_time(mc_check, monkeypatch):
    limits = []

    def record(_spec, options, *_):
        limits.append(options.limits)
        raise MemoryError

    monkeypatch.setattr(restart, "search_and_cross_check", record)
    mc_check(*SAFETY, "--time", "1000", "--memory", "100G")
    assert (limits[0].memory_bytes, limits[0].seconds < 1000) == (100 << 30, True)


@pytest.mark.thorough
@pytest.mark.skipif(sys.platform != "linux", reason="a spawned child would not be patched")
@pytest.mark.usefixtures("stores")
def test_the_first_result_stands_if_the_second_search_is_killed(monkeypatch, capfd):
    def stall():
        with overrun.enforced(0):
            time.sleep(3600)

    monkeypatch.setattr(overrun, "MARGIN_S", 0.05)
    before_level(monkeypatch, 0, stall)
    assert call_in_child(run, ["check", "spec.py", *SAFETY, "--time", "1h", "--json"]) == 20
    report = json.loads(capfd.readouterr().out)
    assert (report["distinct"], report["engine"]) == (report["restart"]["distinct"], "native")


@pytest.mark.thorough
@pytest.mark.parametrize(
    ("field", "statement"),
    [
        ("name: str = ''", "self.name = f'n{self.filled}'"),
        ("last: int = 0", "for x in {self.filled, 3}: self.last = x * 0"),
        ("log: list[int] = []", "self.log += [1, 1, 1] if self.filled > 7 else []"),
    ],
    ids=["presumption", "iteration order", "widening"],
)
def test_a_restart_searches_whatever_the_first_search_could(check, field, statement):
    text = SPEC.replace("filled: int = 0", f"filled: int = 0\n    {field}")
    text = text.replace("self.filled += 1", f"self.filled += 1\n        {statement}")
    Path("spec.py").write_text(text)
    report = check(*SAFETY)
    assert (report["exit_code"], report["distinct"], "restart" in report) == (0, STATES, True)


@pytest.mark.thorough
def test_the_api_restarts_at_a_real_limit_only_on_request():
    ascending = SPEC.replace("self.slots[slot] == 0", "slot >= self.filled")
    Path("spec.py").write_text(ascending.replace("self.filled += 1", "self.filled = slot + 1"))
    options = {"parameters": {"SIZE": 20, "VALUE": 10**9}, "claims": ["few"], "workers": 1}
    assert modelcheck.check("spec.py", memory=250 << 20, **options).verdict == "inconclusive"
    result = modelcheck.check("spec.py", memory=250 << 20, restart=True, **options)
    assert (result.verdict, result.figures.distinct) == ("holds", 2**20)


@pytest.mark.thorough
def test_a_violation_after_the_restart_keeps_its_trace_if_memory_is_full_again(check, monkeypatch):
    before_level(monkeypatch, 8, raising(MemoryError))
    report = check(*SAFETY, "-p", "LIMIT=7", "--keep-going")
    assert verdicts(report) == {"few": "violated", "natural": "memory"}


@pytest.mark.thorough
def test_a_table_that_is_too_small_only_after_the_restart_grows(check):
    Path("spec.py").write_text(LATE.format("self.name = f'n{self.n // 390 * 50}'"))
    assert verdicts(check()) == {"unnamed": "violated"}


@pytest.mark.thorough
@pytest.mark.usefixtures("without_order_presumption")
def test_the_python_tier_does_not_fill_the_memory_a_third_time(check):
    first_key = "self.seen[self.n % 2] = 0; self.first = next(iter(self.seen))"  # An order matters.
    text = LATE.format(f"{first_key}\n        assert self.n < 390")
    fields = "n: int = 0\n    first: int = 0\n    seen: dict[int, int] = {}"
    Path("spec.py").write_text(text.replace("n: int = 0", fields))
    report = check()
    assert (report["exit_code"], report["restart"]["abandoned"]) == (20, "the spec is not compiled")


@pytest.mark.thorough
def test_an_error_in_the_spec_after_the_restart_has_its_place_and_code(check):
    statement = "require(any({1: 0}[k] < 1 for k in {1, 1 + self.n // 390}))"
    Path("spec.py").write_text(LATE.format(statement))
    why = check()["restart"]["abandoned"]
    assert (why[:11], why[-7:]) == ("spec.py:12:", "[MC409]")


@pytest.mark.thorough
def test_the_report_says_that_only_earlier_branches_are_counted(mc_check):
    assert "that ran before the restart" in mc_check(*SAFETY).out


ODOMETER = """\
from modelcheck import Spec, action, final, require
TOP = 2600
class Odometer(Spec):
    n: int = 0
    @action
    def turn(self):
        require(self.n < TOP)
        self.n += 1
    @final
    def full(self):
        return self.n == TOP
"""


@pytest.mark.thorough
def test_a_guarded_counter_that_seems_to_grow_is_searched_to_its_end(check):
    Path("spec.py").write_text(ODOMETER)
    assert "growth" in check("--no-restart")
    report = check()
    assert (report["exit_code"], report["distinct"], "growth" in report) == (0, 2601, False)


def test_a_long_chain_of_narrow_levels_is_not_searched_again(check, monkeypatch):
    monkeypatch.setattr(restart, "_CHAIN_DEPTH", 200)
    Path("spec.py").write_text(ODOMETER)
    assert "restart" not in check()


@pytest.mark.thorough
def test_the_advice_on_growth_outlasts_a_restart_and_names_a_possible_bound(mc_check):
    Path("spec.py").write_text(ODOMETER)
    text = mc_check("--max-states", "400").out
    assert "\nrestarted " in text
    assert "if `TOP` is the bound, lower it with `-p`" in text


@pytest.mark.thorough
def test_a_stop_at_the_memory_limit_says_whether_the_run_compiled(mc_check, monkeypatch, tmp_path):
    monkeypatch.setenv("MODELCHECK_CACHE", str(tmp_path / "cache"))
    for is_cold in (True, False):
        monkeypatch.setattr("modelcheck.engines.native.jit.compiler.HAS_COMPILED", Event())
        notes = mc_check(*SAFETY, "--no-restart", "--memory", "8G").err
        assert ("compiling took part of the memory limit" in notes) == is_cold


@pytest.mark.thorough

# Append to tests/cli/test_restart.py.  The accelerator alone decides this after the restart.
def test_an_order_that_matters_only_after_the_restart_is_decided(check):
    late = "if self.n > 390: self.seen[self.n % 2] = 0; self.first = next(iter(self.seen))"
    fields = "n: int = 0\n    first: int = 0\n    seen: dict[int, int] = {}"
    Path("spec.py").write_text(LATE.format(late).replace("n: int = 0", fields))
    report = check("--property", "unnamed")
    assert (report["exit_code"], report["restart"]["abandoned"]) == (0, None)
