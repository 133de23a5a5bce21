"""The short profile after a limit, and `mc check --profile`."""

from __future__ import annotations

import json
import time
from itertools import product
from pathlib import Path

import pytest
from support.documents.doc_examples import DOCS
from support.documents.json_schema import schema_errors

from modelcheck.cli.main import run
from modelcheck.commands.check.profile import sampling
from modelcheck.commands.check.profile.advice import suggest_cuts
from modelcheck.commands.check.profile.parts import Part
from modelcheck.ir.values import BagValue, MapValue, Record
from modelcheck.report.profile import _largest_fields
from modelcheck.runner.spec_runner import SpecRun

SPEC = """
from modelcheck import *

class Count(Spec):
    active: int = 0
    arrivals: list[int] = []

    @action
    def switch(self):
        self.active = 1 - self.active

    @action
    def vote(self, voter: int):
        require(voter in range(5) and voter not in self.arrivals)
        self.arrivals.append(voter)

    @invariant
    def no_extra(self):
        return len(self.arrivals) <= 5
"""
# There are 1, 5, 20, 60, 120 and 120 lists of each length, and each recurs a level later.
LEVELS = [1, 6, 25, 80, 180, 240, 120]


@pytest.fixture
def check(tmp_path, monkeypatch, capsys):
    monkeypatch.chdir(tmp_path)

    def report(*flags, spec=SPEC, code=0):
        Path("count.py").write_text(spec)
        assert run(["check", "count.py", *flags]) == code
        return " ".join(capsys.readouterr().out.split())

    return report


@pytest.mark.thorough
@pytest.mark.parametrize("engine", ["native", "python", "tier"])
def test_the_profile_of_a_small_model_is_exact(check, engine):
    if engine == "tier":
        spec = SPEC.replace("1 - self.active", "1 - json.loads(str(self.active))")
        report = json.loads(check("--profile", "--json", spec=f"import json{spec}"))
        assert report["engine"] == "python"
    else:
        report = json.loads(check("--profile", "--json", "--engine", engine, "--cross-check=off"))
    assert schema_errors(report) == []
    profile = report["profile"]
    assert [level["states"] for level in profile["levels"]] == LEVELS
    values = [(part["path"], part["values"]) for part in profile["parts"]]
    assert values == [("arrivals", 326), ("arrivals[*]", 5), ("active", 2)]
    assert not any(part["is_growing"] for part in profile["parts"])
    assert profile["actions"] == {"vote": 650, "switch": 1}
    assert "326 values, but 32 without its order" in profile["advice"][0]


@pytest.mark.thorough
@pytest.mark.parametrize("engine", ["native", "python"])
@pytest.mark.parametrize("limit", ["--max-states=300", "--max-depth=4"])
def test_a_limit_gives_the_complete_levels_and_the_largest_field(check, engine, limit):
    text = check(limit, "--engine", engine, code=20)
    assert "still growing, 3.11 times a level: 6 -> 25 -> 80 -> 180 new states at depth 4" in text
    assert "states: `arrivals`" in text
    assert "check for a bound: `arrivals`" in text


@pytest.mark.thorough
def test_no_bound_is_asked_for_while_the_levels_shrink(check):
    spec = """
from modelcheck import *

class Votes(Spec):
    voters: set[int] = set()

    @action
    def vote(self, voter: int):
        require(voter in range(10))
        self.voters.add(voter)
"""
    text = check("--max-depth", "9", "--engine", "python", spec=spec, code=20)
    assert "shrinking" in text
    assert "check for a bound" not in text


@pytest.mark.thorough
def test_a_finished_search_has_no_profile_by_default(check):
    assert "distinct values" not in check()


@pytest.mark.thorough
def test_a_stored_search_has_its_levels_and_says_what_it_lacks(check):
    profile = json.loads(check("--profile", "--json", "--store", "states"))["profile"]
    assert [level["states"] for level in profile["levels"]] == LEVELS
    assert "without `--store`" in profile["notes"][0]


@pytest.mark.thorough
def test_the_page_has_a_bar_for_each_level(check):
    assert check("--profile", "--report", "html").count('title="depth ') == len(LEVELS)


def test_a_hunt_refuses_a_profile(check):
    check("--profile", "--hunt", code=2)


@pytest.mark.thorough
@pytest.mark.parametrize("error", [ValueError, MemoryError, KeyboardInterrupt])
def test_a_failure_of_the_sample_keeps_the_verdict(check, monkeypatch, error):
    def fail(*_):
        raise error

    monkeypatch.setattr(sampling, "Part", fail)
    assert "the sample was cut short" in check("--profile")


def test_a_network_is_split_by_payload_and_its_idle_removals_are_named():
    vote, later, ack = (
        Record("Packet", ("body",), (Record(kind, ("term",), (term,)),))
        for kind, term in [("Vote", 1), ("Vote", 2), ("Ack", 1)]
    )
    both, one, other = frozenset({vote, ack}), frozenset({vote}), frozenset({later})
    network = Part("net", dict.fromkeys([both, one, other, one | other], 0))
    counts = {part.path: part.count for part in network.walk()}
    assert (counts["net[Vote]"], counts["net[Vote].body.term"], counts["net[Ack]"]) == (3, 2, 2)
    removal, reply = ((both,), (one,)), ((one,), (other,))
    steps = {"drop": [removal] * 3, "deliver": [removal, reply] * 3, "answer": [reply] * 3}
    drop, deliver = suggest_cuts([network], steps)
    assert drop.startswith("`drop` only removes from `net`")
    assert deliver.startswith("`deliver` removes some Ack from `net`")
    heading = "Dropping dead messages"
    page = "how-to/large-models.md"
    assert deliver.endswith(f'receiver will always ignore it (see "{heading}" in docs/{page})')
    assert f"## {heading}\n" in (DOCS / page).read_text("utf-8")


def test_a_counter_that_is_copied_into_objects_is_named():
    revision = Part("revision", {number: number for number in range(9)})
    versions = Part("versions", {MapValue([("a", number)]): number for number in range(1, 9)})
    (advice,) = suggest_cuts([revision, versions], {})
    assert advice.startswith("`versions[*]` takes the values of `revision`")


def test_clearing_is_suggested_for_objects_but_not_for_messages():
    records = [Record("Data", ("log",), ((number,),)) for number in range(9)]
    nodes = Part("nodes", {MapValue([("a", record)]): 0 for record in records})
    network = Part("net", {frozenset({record}): 0 for record in records})
    (advice,) = suggest_cuts([network, nodes], {})
    assert advice.startswith("`nodes[*]` varies most in `.log`")


@pytest.mark.thorough
@pytest.mark.parametrize(
    ("budget", "cause"),
    [("_PROCESSOR_S", "too little time"), ("_EXTRA_BYTES", "too little memory")],
)
def test_the_watchdog_ends_a_sample_and_keeps_its_figures(check, monkeypatch, budget, cause):
    def hang(*_):
        while True:
            time.sleep(0.01)

    monkeypatch.setattr(sampling, "Part", hang)
    monkeypatch.setattr(sampling, budget, -(1 << 40))
    profile = json.loads(check("--profile", "--json", "--engine", "python"))["profile"]
    assert [level["states"] for level in profile["levels"]] == LEVELS
    assert profile["notes"] == [f"the sample was cut short ({cause})"]


@pytest.mark.thorough
def test_the_time_of_a_profile_is_not_charged_to_later_work(check, monkeypatch):
    clock, outcome, left_s = time.perf_counter, SpecRun.outcome, []

    def take_an_hour(*_):
        monkeypatch.setattr(time, "perf_counter", lambda: clock() + 3600)
        return ()

    def record(self, *arguments, **options):
        left_s.append(self.context.remaining(self.context.limits).seconds)
        return outcome(self, *arguments, **options)

    monkeypatch.setattr(sampling, "suggest_cuts", take_an_hour)
    monkeypatch.setattr(SpecRun, "outcome", record)
    check("--profile", "--engine", "python", "--time", "1000")
    assert left_s[-1] > 0


@pytest.mark.thorough
def test_a_dict_that_is_stored_as_pairs_has_keys_and_values(check):
    spec = SPEC.replace("list[int] = []", "dict[int, int] = {}").replace("range(5)", "range(3)")
    spec = spec.replace(
        ".append(voter)", "[voter] = list(self.arrivals)[0] if self.arrivals else 0"
    )
    profile = json.loads(check("--profile", "--json", "--engine", "native", spec=spec))["profile"]
    values = {part["path"]: part["values"] for part in profile["parts"]}
    assert (values["arrivals"], values["arrivals.keys()"], values["arrivals[*]"]) == (16, 8, 3)


VOTE, ACK = Record("Vote", (), ()), Record("Ack", (), ())


def test_duplicates_in_a_bag_count_for_their_kind():
    bags = {BagValue([(VOTE, copies), (ACK, 1)]): copies for copies in range(1, 7)}
    (votes,) = Part("net", bags).children
    assert (votes.path, votes.count, votes.summary(6).high) == ("net[Vote]", 6, 6)


def test_removals_from_two_fields_are_not_attributed_to_one():
    full, empty = frozenset({VOTE}), frozenset()
    fields = [Part(name, {full: 0, empty: 1}) for name in ("left", "right")]
    steps = [((full, full), (empty, full)), ((full, full), (full, empty))] * 3
    assert "only removes from" not in " ".join(suggest_cuts(fields, {"lose": steps}))


def test_the_short_profile_names_the_outermost_parts_even_if_they_are_smaller():
    entries = [(Record("K", ("id",), (n,)), Record("V", ("bit",), (n % 2,))) for n in range(3)]
    field = Part("table", {MapValue([entry]): 0 for entry in entries})
    parts = tuple(part.summary(None) for part in field.walk())
    assert [*_largest_fields(parts)] == ["`table` 3 ([*].bit 2)"]


@pytest.mark.parametrize("others", [[], [()]], ids=["fixed_length", "or_empty"])
def test_a_vector_clock_is_not_to_be_sorted(others):
    clocks = dict.fromkeys([*product(range(3), repeat=3), *others], 0)
    assert [*suggest_cuts([Part("clock", clocks)], {})] == []
