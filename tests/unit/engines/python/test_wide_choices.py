"""A choice among n options takes n runs of the method, which do not each list the options."""

from __future__ import annotations

from itertools import combinations

import pytest

from modelcheck import subsets
from modelcheck.crosscheck.instance import LiveModule
from modelcheck.crosscheck.values import Reader
from modelcheck.engines.options import Engine, EngineOptions, Options
from modelcheck.lang import intrinsics
from modelcheck.runner.cross_check.comparison import spec_file
from modelcheck.runner.search import search_and_cross_check
from modelcheck.runner.spec_loading import prepare_single_spec

SPEC = """\
import modelcheck as mc
from modelcheck import Spec, action, final, oneof, require, subsets
{prelude}

class Pick(Spec):
    chosen: frozenset[int] = frozenset()
    done: bool = False

    @action
    def pick(self) -> None:
        require(not self.done)
        self.chosen = {choice}
        self.done = True
        {statement}

    @final
    def over(self) -> bool:
        return self.done
"""
SUCCESSORS = 2**6
OUTSIDE_THE_COMPILED_SUBSET = "'{}'.format(1).zfill(2).encode()"


@pytest.fixture
def search(tmp_path):
    def run_search(choice, statement="pass", prelude="", cross_check=0):
        text = SPEC.format(choice=choice, statement=statement, prelude=prelude)
        (path := tmp_path / "spec.py").write_text(text, "utf-8")
        spec = prepare_single_spec(str(path), ())
        assert bool(spec.loaded.reasons) == (statement != "pass")
        engine = EngineOptions(Engine.PYTHON, cross_check=cross_check)
        return search_and_cross_check(spec, Options(), engine)

    return run_search


@pytest.mark.thorough
@pytest.mark.parametrize("statement", ["pass", OUTSIDE_THE_COMPILED_SUBSET])
@pytest.mark.parametrize("choice", ["oneof(subsets(range(6)))", "mc.oneof(mc.subsets(range(6)))"])
def test_the_subsets_of_a_choice_are_not_built_for_each_run(search, monkeypatch, choice, statement):
    built = []

    def record(members):
        built.append(members)
        return frozenset(members)

    monkeypatch.setattr(intrinsics, "frozenset", record, raising=False)
    result = search(choice, statement, cross_check=200)
    assert result.complete
    assert result.statistics.distinct == SUCCESSORS + 1
    assert SUCCESSORS <= len(built) <= 10 * SUCCESSORS


@pytest.mark.thorough
@pytest.mark.parametrize("choice", ["oneof(subsets(range(6)))", "frozenset({oneof(range(64))})"])
@pytest.mark.full_cross_check
def test_the_cross_check_does_not_read_the_options_for_each_step(search, monkeypatch, choice):
    read, original = [], Reader.read_field
    monkeypatch.setattr(Reader, "read_field", lambda *call: read.append(1) or original(*call))
    steps = search(choice, cross_check=200).cross_check.steps
    assert len(read) < steps * SUCCESSORS / 3


def test_a_function_of_the_user_that_is_named_oneof_gets_a_list(search):
    prelude = "def oneof(options): return (options + [])[-1]"
    result = search("oneof(subsets(range(3)))", OUTSIDE_THE_COMPILED_SUBSET, prelude)
    assert (result.complete, result.statistics.distinct, result.violations) == (True, 2, [])


@pytest.mark.parametrize(
    ("bounds", "sizes"),
    [
        ({}, range(6)),
        ({"size": 2}, [2]),
        ({"min": 2, "max": 3}, [2, 3]),
        ({"min": -1, "max": 10**30}, range(6)),
        ({"size": 6}, []),
    ],
)
def test_lazy_subsets_are_those_of_the_list(bounds, sizes):
    expected = [frozenset(each) for size in sizes for each in combinations("abcde", size)]
    assert subsets("abcdea", **bounds) == expected
    lazy = intrinsics.LazySubsets("abcdea", **bounds)
    assert ([*lazy], len(lazy)) == (expected, len(expected))
    assert [lazy[index] for index in range(len(lazy))] == expected


def test_one_subset_is_built_without_listing_the_others(monkeypatch):
    monkeypatch.delattr(intrinsics, "combinations")
    lazy = intrinsics.LazySubsets(range(40))
    assert (len(lazy), lazy[2**40 - 2]) == (2**40, frozenset(range(1, 40)))


def test_the_cross_check_forgets_the_options_of_old_choices(tmp_path):
    text = SPEC.format(choice="frozenset()", statement="pass", prelude="")
    (path := tmp_path / "spec.py").write_text(text, "utf-8")
    module = LiveModule(spec_file(prepare_single_spec(str(path), ())))
    first = module.picks(range(1))
    for stop in range(2, 200):
        module.picks(range(stop))
    assert module.picks(range(1)) is not first
