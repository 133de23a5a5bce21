"""`--drop-dead-messages` on the command line, in the Python API, in reports and in the gate."""

from __future__ import annotations

import io
import json
import re
import shlex
import tomllib
from dataclasses import replace
from pathlib import Path

import pytest
from support.documents.json_schema import schema_errors

from modelcheck import check
from modelcheck.cli.main import run
from modelcheck.commands.check import restart
from modelcheck.results.verdict import Reason
from modelcheck.runner import search as searches

SPEC = """\
from modelcheck import *

QUORUM = 2


class Voter(Symmetric, size=4):
    pass


class Poll(Spec):
    is_open: bool = False
    votes: int = 0
    post: set[Voter] = set()

    @action(fair="weak")
    def open(self):
        require(not self.is_open)
        self.is_open = True
        self.post |= {voter for voter in Voter}

    @action(fair="weak")
    def count(self, voter: Voter):
        require(voter in self.post)
        self.post.remove(voter)
        if self.is_wanted():
            self.votes += 1

    def is_wanted(self) -> bool:
        return self.votes < QUORUM

    @final
    def is_quiet(self):
        return not self.post

    @invariant
    def few(self):
        return self.votes <= QUORUM

    @cover
    def decided(self):
        return self.votes == QUORUM


@variant(breaks="few")
class OneTooMany(Poll):
    def is_wanted(self) -> bool:
        return self.votes <= QUORUM
"""
PLAIN_STATES = 1 + 2**4
REDUCED_STATES = 1 + 1 + 4 + 1
"""Closed, no vote, one of four votes, and decided."""
TEMPORAL = """\
    @temporal
    def drains(self):
        return eventually(lambda: len(self.post) == 1)

    @cover"""
WITHOUT_NETWORK = """\
from modelcheck import *


class Lamp(Symmetric, size=2):
    pass


class Lamps(Spec):
    is_on: dict[Lamp, bool] = {lamp: False for lamp in Lamp}

    @action
    def toggle(self, lamp: Lamp):
        self.is_on[lamp] = not self.is_on[lamp]
"""
DROP = "--drop-dead-messages"
KEY = "dropDeadMessages = true\n"


@pytest.fixture
def mc(monkeypatch, tmp_path, capsys):
    """Return a function that runs a command, and returns its exit code and all that it printed."""
    monkeypatch.chdir(tmp_path)
    Path("poll.py").write_text(SPEC)

    def call(line: str) -> tuple[int, str]:
        code, printed = run(shlex.split(line)), capsys.readouterr()
        return code, printed.out + printed.err

    return call


def words(text: str) -> str:
    return " ".join(text.split())


def report_of(mc, line: str):
    report = json.loads(mc(f"{line} --json")[1].splitlines()[0])
    assert not schema_errors(report)
    return report


def write_full_manifest(mc, key: str = KEY):
    """Record the plain results, add `key`, and record them again."""
    assert mc("gate poll.py --write --yes")[0] == 0
    path = Path("poll.toml")
    path.write_text(path.read_text().replace('time = "fast"\n', f'time = "fast"\n{key}'))
    assert mc("gate poll.py --write --yes")[0] == 0
    return tomllib.loads(path.read_text())["models"]["default"]


@pytest.mark.parametrize(
    ("verb", "other"),
    [
        ("check", "--store states"),
        ("check", "--cluster local"),
        ("check", "--hunt"),
        ("check", "--graph graph.dot"),
        ("check", "--engine python"),
        ("debug", "--engine python"),
        ("why", "--hunt"),
    ],
)
def test_some_options_exclude_it(mc, verb, other):
    code, text = mc(f"{verb} poll.py {DROP} {other}")
    assert code == 2
    assert f"error[MC312]: `{DROP}` and `{other.split()[0]}" in text


def test_the_text_report_says_that_the_count_is_reduced(mc):
    code, text = mc(f"check poll.py {DROP} --no-hunt --engine native")
    assert code == 0
    assert f"states {REDUCED_STATES} distinct" in words(text)
    assert "reduced: dead messages were dropped from `post`" in text
    assert "exhaustive search up to dead messages" in text
    assert "symmetry reduction was switched off" in text
    assert f"in {REDUCED_STATES} states (dead messages dropped)" in text
    assert "symmetry" not in mc(f"check poll.py {DROP} --symmetry off")[1]
    assert "dead messages" not in mc("check poll.py")[1]


@pytest.mark.parametrize("form", ["html", "markdown"])
def test_other_reports_with_a_count_say_so_too(mc, form):
    assert "dead messages were dropped from" in mc(f"check poll.py {DROP} --report {form}")[1]


def test_the_table_of_variants_says_so_too(mc):
    code, text = mc(f"check poll.py {DROP} --variant all")
    assert (code, "dead messages were dropped: fewer states" in text) == (0, True)


def test_json_and_the_api_name_the_networks(mc):
    report = report_of(mc, f"check poll.py {DROP}")
    assert report["dead_messages"] == {"networks": ["post"], "rounds": 1, "symmetry_lost": True}
    result = check("poll.py", drop_dead_messages=True)
    assert (result.figures.distinct, result.dead_messages.networks) == (REDUCED_STATES, ("post",))
    plain = check("poll.py", symmetry=False)
    assert (plain.figures.distinct, plain.dead_messages) == (PLAIN_STATES, None)


def test_a_trace_is_not_called_shortest(mc):
    code, text = mc(f"check poll.py::OneTooMany {DROP}")
    assert "(may not be the shortest)" in text
    assert (code, "shortest trace" in text) == (12, False)
    assert report_of(mc, f"check poll.py::OneTooMany {DROP}")["properties"][0]["shortest"] is False


def test_the_printed_commands_repeat_the_search(mc, monkeypatch):
    (debug,) = re.findall(r"mc (debug .*)", mc(f"check poll.py::OneTooMany {DROP}")[1])
    monkeypatch.setattr("sys.stdin", io.StringIO("c\n"))
    assert (DROP in debug, mc(debug)[0]) == (True, 0)
    (cover,) = re.findall(r"mc (check .*)", mc(f"check poll.py {DROP}")[1])
    assert report_of(mc, cover)["dead_messages"]
    assert mc(f"why poll.py::OneTooMany {DROP}")[0] == 0


def test_the_next_steps_do_not_add_an_excluded_option(mc):
    text = mc(f"check poll.py {DROP} --max-states {REDUCED_STATES - 1}")[1]
    assert f"use `--hunt` instead of `{DROP}`" in words(text)


def test_full_memory_does_not_restart_a_reduced_search(mc, monkeypatch):
    class Stored:
        remains = object()

    def fill_memory(spec, options, engine, observer):
        result = search(spec, options, engine, observer)
        options.on_stored(Stored())
        return replace(result, complete=False, stopped=Reason.MEMORY)

    search = searches._search_states  # noqa: SLF001
    monkeypatch.setattr(searches, "_search_states", fill_memory)
    monkeypatch.delattr(restart, "can_decide_more")
    code, text = mc(f"check poll.py {DROP}")
    assert (code, f"use `--store FOLDER` instead of `{DROP}`" in words(text)) == (20, True)


def test_a_claim_that_could_see_a_dropped_message_is_inconclusive(mc):
    Path("poll.py").write_text(SPEC.replace("    @cover", TEMPORAL))
    report = report_of(mc, f"check poll.py {DROP}")
    assert (report["exit_code"], report["reason"]) == (20, "dropped-messages")
    Path("poll.toml").write_text('holds = ["few", "drains"]\n')
    assert mc("gate poll.py")[0] == 0
    Path("poll.toml").write_text(manifest := f'holds = ["few", "drains"]\n{KEY}')
    code, text = mc("gate poll.py")
    assert (code, "`drains` could see a dropped message" in words(text)) == (20, True)
    assert mc("gate poll.py --write --yes")[0] == 20
    assert Path("poll.toml").read_text() == manifest


def test_the_gate_records_and_compares_the_reduced_counts(mc):
    model = write_full_manifest(mc)
    assert (model["dropDeadMessages"], model["distinctStates"]) == (True, REDUCED_STATES)
    assert "orbits" not in {*model, *model["twins"]["OneTooMany"]}
    assert model["twins"]["OneTooMany"]["violated"] == {"few": 4}
    row = report_of(mc, "gate poll.py --fresh")["runs"][0]
    assert (row["exit_code"], row["dead_messages"]["networks"]) == (0, ["post"])
    assert "orbits`" not in mc("gate poll.py")[1]
    Path("poll.toml").write_text(Path("poll.toml").read_text().replace(KEY, ""))
    assert mc("gate poll.py")[0] == 14  # The cached row is not reused.


def test_the_command_of_a_mismatch_reproduces_the_count(mc):
    write_full_manifest(mc)
    path = Path("poll.toml")
    path.write_text(path.read_text().replace(f"States = {REDUCED_STATES}\n", "States = 6\n"))
    code, text = mc("gate poll.py")
    (line,) = re.findall(r"`mc (check [^`]*)`", words(text))
    assert (code, report_of(mc, line)["distinct"]) == (14, REDUCED_STATES)


def test_a_class_that_does_not_qualify_keeps_both_searches(mc):
    Path("poll.py").write_text(WITHOUT_NETWORK)
    model = write_full_manifest(mc)
    assert (model["distinctStates"], model["orbits"]) == (4, 3)
    assert mc("gate poll.py --fresh")[0] == 0


def test_a_summary_page_marks_a_reduced_count(mc):
    Path("poll.toml").write_text(f'holds = ["few"]\n{KEY}')
    Path("modelcheck.toml").write_text('[folder]\npages = "verified.md"\n')
    assert mc("gate . --write --yes")[0] == 0
    assert f"{REDUCED_STATES} (dead messages dropped)" in Path("verified.md").read_text()
    assert mc("gate .")[0] == 0


def test_a_model_implies_the_option_unless_another_excludes_it(mc):
    Path("poll.toml").write_text(f'holds = ["few"]\n{KEY}')
    assert report_of(mc, "check poll.py --model default")["distinct"] == REDUCED_STATES
    assert "dead_messages" not in report_of(mc, "check poll.py")
    on_python = report_of(mc, "check poll.py --model default --engine python")
    assert on_python["distinct"] == PLAIN_STATES


@pytest.mark.parametrize(("value", "expected"), [("true", 2), ("false", 0), ('"yes"', 2)])
def test_a_model_with_a_store_cannot_have_the_key(mc, value, expected):
    Path("poll.toml").write_text(f'holds = ["few"]\nstore = "states"\ndropDeadMessages = {value}')
    assert mc("check poll.py --model default")[0] == expected
