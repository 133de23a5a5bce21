"""Growing fields are named, and the suggested constraints make the search finite."""

from __future__ import annotations

import json
from pathlib import Path
from typing import Final

import pytest
from support.engines import load_program

from modelcheck.commands.check.command import check
from modelcheck.commands.check.growth_probe import find_growth
from modelcheck.compiler.python_tier.declare import declare
from modelcheck.engines.options import Engine, EngineOptions
from modelcheck.engines.python.loaded_spec import Program
from modelcheck.engines.python.spec_model import spec_model
from modelcheck.limits import Progress
from modelcheck.loader.spec_file import load_spec_file
from modelcheck.report.explanations.violations import exceeded_bound_advice
from modelcheck.report.json_report import json_report
from modelcheck.results.outcome import Outcome
from modelcheck.results.verdict import Limits, Reason, Violated
from modelcheck.runner.drivers.python import Options, explore
from modelcheck.runner.request import CheckRequest
from modelcheck.runner.spec_loading import build_program
from modelcheck.semantics.state_measures import ConstraintSuggestion

INFINITE: Final = Path(__file__).parents[2] / "differential/specs/widening/infinite.py"


def with_constraint(name: str, constraint: ConstraintSuggestion, folder: Path) -> Program:
    """Paste a suggestion into a subclass, which must still be compilable."""
    import_line, *method = constraint.lines()
    lines = [INFINITE.read_text(encoding="utf-8"), import_line, f"class Limited({name}):", *method]
    (folder / "limited.py").write_text("\n".join(lines), encoding="utf-8")
    return load_program(folder / "limited.py", "Limited")


@pytest.mark.thorough
@pytest.mark.parametrize(
    ("name", "fields"),
    [
        ("Queues", {"inbox", "debt"}),
        ("Rounds", {"wire"}),
        ("Duplicates", {"copies"}),
        ("History", {"seen"}),
        ("Linked", {"links.queues"}),
    ],
)
def test_the_suggested_constraint_makes_the_search_finite(
    name: str, fields: set[str], tmp_path: Path
) -> None:
    program = load_program(INFINITE, name)
    growth = find_growth(spec_model(program), program.module, seconds=600)
    assert growth is not None
    assert set(growth.fields) == fields
    options = Options(Limits(states=5000), keep_going=True, picks_best_traces=False)
    result = explore(with_constraint(name, growth.constraint, tmp_path), options)
    assert result.stopped is Reason.CONSTRAINT


@pytest.mark.thorough
def test_a_large_finite_state_space_has_no_growing_field() -> None:
    program = load_program(INFINITE, "Large")
    assert find_growth(spec_model(program), program.module, seconds=600) is None


@pytest.mark.thorough
def test_growth_is_found_on_the_python_tier() -> None:
    program = build_program(declare(load_spec_file(INFINITE, {}), "Timer", ()))
    growth = find_growth(spec_model(program), program.module, seconds=600)
    assert growth is not None
    assert growth.constraint.method[-1] == "    return self.elapsed <= 3"


@pytest.mark.thorough
def test_growth_is_reported_during_the_search_and_in_json(monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr("modelcheck.commands.check.growth.PROBE_AFTER_S", 0)
    monkeypatch.setattr("modelcheck.commands.check.growth._MAX_PROBE_S", 600)
    monkeypatch.setattr("modelcheck.limits._PROGRESS_INTERVAL_S", 0)
    monkeypatch.setattr("modelcheck.limits.is_memory_low", lambda: False)
    reports: list[Progress] = []
    request = CheckRequest(
        f"{INFINITE}::Ticker", limits=Limits(states=9), engine_options=EngineOptions(Engine.PYTHON)
    )
    (outcome,) = check(request, reports.append)
    (note,) = [each.note for each in reports if each.note]
    assert note.startswith("Ticker: `n` keeps growing")
    assert isinstance(outcome, Outcome)
    assert outcome.result.statistics.distinct == 9
    assert json.loads(json_report(outcome))["growth"] == {
        "fields": ["n"],
        "constraint": (
            "@constraint(within=True)\ndef within_limits(self) -> bool:\n    return self.n <= 3"
        ),
        "import": "from modelcheck import constraint",
    }


def test_the_advice_for_an_exceeded_bound_avoids_the_error(tmp_path: Path) -> None:
    program = load_program(INFINITE, "Bounded")
    (error,) = explore(program).properties
    assert isinstance(error.verdict, Violated)
    advice = exceeded_bound_advice(program.module, error.verdict.trace)
    assert advice is not None
    assert advice.constraint is not None
    assert advice.constraint.method[-1] == "    return all(x <= 5 for x in self.clock.values())"
    result = explore(with_constraint("Bounded", advice.constraint, tmp_path))
    assert (result.stopped, result.properties) == (Reason.CONSTRAINT, ())


def test_the_advice_for_a_plain_counter_shows_how_to_raise_its_bound(tmp_path: Path) -> None:
    path = tmp_path / "stock.py"
    path.write_text(
        "from collections import Counter\nfrom modelcheck.lang import *\n"
        "class Stock(Spec):\n    items: Counter[bool] = Counter()\n"
        "    @action\n    def fill(self): self.items[True] = 300\n",
        encoding="utf-8",
    )
    program = load_program(path, "Stock")
    (error,) = explore(program).properties
    assert isinstance(error.verdict, Violated)
    advice = exceeded_bound_advice(program.module, error.verdict.trace)
    assert advice is not None
    assert "Annotated[Counter[T], Interval(ge=0, le=10000)]" in advice.text
