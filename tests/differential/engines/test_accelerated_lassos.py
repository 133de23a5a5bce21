"""The Python tier validates the lasso of an accelerator, and searches only if that fails."""

from __future__ import annotations

import json
from collections.abc import Callable
from dataclasses import replace
from pathlib import Path

import pytest

from modelcheck.cli.main import run
from modelcheck.engines.options import Engine, EngineOptions, Options
from modelcheck.results.verdict import LassoLoop, Limits, Result, Violated
from modelcheck.runner.drivers import native
from modelcheck.runner.hunt.driver import run_hunt
from modelcheck.runner.search import search_and_cross_check
from modelcheck.runner.spec_loading import PreparedSpec, Target, load_target, prepare_spec
from modelcheck.semantics.trace import Trace
from modelcheck.source.exit_codes import ExitCode

_RELAY = """\
from modelcheck import *

class Peer(Symmetric, size=2): ...

class S(Spec):
    pending: dict[int, int] = {}
    sent: int = 0
    flip: bool = False

    @action(fair="weak")
    def send(self, key: int):
        require(key in range(2))
        require(self.sent < 3 and key not in self.pending)
        self.sent += 1
        self.pending[key] = self.sent

    @action(fair="weak")
    def handle_oldest(self):
        require(self.pending)
        oldest = next(iter(self.pending))
        if self.pending[oldest] == 3:
            self.flip = not self.flip
        else:
            del self.pending[oldest]

    @final
    def done(self):
        return self.sent == 3 and not self.pending

    @temporal
    def drains(self):
        return eventually(lambda: self.sent == 3 and not self.pending)
"""
_FORMULA = "eventually(lambda: self.sent == 3 and not self.pending)"
_UNFAIR = _RELAY.replace('(fair="weak")\n    def handle', "\n    def handle")
_FAIR_METHOD = """
    @fair("strong")
    def handles(self):
        return happened(self.handle_oldest)
"""
_CONSTRAINT = """
    @constraint
    def small(self):
        return self.sent < 2
"""
_PROCESS = """
    @process(Peer, fair="weak")
    def wait(self, me: Peer):
        while self.sent < 3:
            yield
"""
_VARIATIONS = {
    "stuttering": _UNFAIR,
    "a fair method": _UNFAIR + _FAIR_METHOD,
    "a process that spins": _UNFAIR + _PROCESS,
    "a binding and an order": _RELAY.replace("drains(self", "drains(self, peer: Peer").replace(
        _FORMULA, "always(lambda: list(self.pending) != [1, 0])"
    ),
    "a step": _RELAY.replace(_FORMULA, "always(eventually(lambda: happened(self.send)))"),
    "a bad prefix": _RELAY.replace(_FORMULA, "always(lambda: self.sent < 2)") + _CONSTRAINT,
}


def _prepare(text: str) -> PreparedSpec:
    target = Target(Path("spec.py"), "S", text=text)
    file, (spec,) = load_target(target, ())
    return prepare_spec(target, (), file, spec)


def _search(text: str, engine: Engine = Engine.AUTO) -> Result:
    options = Options(keep_going=True, suggests_fairness=True)
    engine_options = EngineOptions(engine=engine, workers=1, cross_check=0)
    return search_and_cross_check(_prepare(text), options, engine_options)


@pytest.mark.parametrize(
    "text",
    [
        pytest.param(_RELAY, id="a cycle"),
        *(
            pytest.param(text, id=name, marks=pytest.mark.thorough)
            for name, text in _VARIATIONS.items()
        ),
    ],
)
def test_a_native_search_reports_the_counterexample_of_the_tier(
    text: str, tmp_path: Path, capsys: pytest.CaptureFixture[str]
) -> None:
    path = tmp_path / "spec.py"
    path.write_text(text, encoding="utf-8")
    assert run(["check", str(path), "--json"]) == ExitCode.LIVENESS
    actual = json.loads(capsys.readouterr().out)
    assert (actual["engine"], "not_compiled" in actual) == ("native", False)
    run(["check", str(path), "--json", "--engine", "python"])
    expected = json.loads(capsys.readouterr().out)
    assert expected["not_compiled"]
    assert actual["properties"] == expected["properties"]


def test_a_lasso_keeps_the_fairness_that_would_rule_it_out() -> None:
    text = _UNFAIR.replace("[oldest] == 3", "[oldest] == 4")
    result = _search(text)
    assert result.engine == "native"
    assert result.violated["drains"].loop.missing == (("handle_oldest", "weak"),)
    assert result.properties == _search(text, Engine.PYTHON).properties


_CORRUPTIONS: dict[str, Callable[[Violated], Violated]] = {
    "a missing step": lambda lasso: replace(lasso, trace=Trace(lasso.trace.steps[::2])),
    "an open loop": lambda lasso: replace(lasso, loop=LassoLoop(0)),
    "an unfair loop": lambda lasso: replace(lasso, loop=LassoLoop(lasso.trace.depth)),
    "no loop": lambda lasso: replace(lasso, loop=None),
    "a binding that holds": lambda lasso: replace(lasso, binding=(("excused", True),)),
    "an unknown binding": lambda lasso: replace(lasso, binding=(("excused", 7),)),
}


@pytest.mark.thorough
@pytest.mark.parametrize("corruption", _CORRUPTIONS)
def test_the_tier_searches_again_after_a_corrupted_lasso(
    corruption: str, monkeypatch: pytest.MonkeyPatch
) -> None:
    text = _RELAY.replace("drains(self", "drains(self, excused: bool")
    text = text.replace("lambda:", "lambda: excused or")
    explore, corrupted = native.explore, list[Violated]()

    def explore_wrongly(*arguments: object) -> Result:
        result = explore(*arguments)
        corrupted.append(_CORRUPTIONS[corruption](result.violated["drains"]))
        return result.with_verdict("drains", corrupted[-1])

    monkeypatch.setattr(native, "explore", explore_wrongly)
    result = _search(text)
    assert corrupted
    assert result.engine == "python"
    assert result == _search(text, Engine.PYTHON)


@pytest.mark.thorough
def test_a_hunt_stays_native_at_a_lasso() -> None:
    options = Options(limits=Limits(seconds=600))
    result = run_hunt(_prepare(_UNFAIR), options, EngineOptions(workers=1), seed=0)
    assert (result.engine, [*result.violated]) == ("native", ["drains"])
