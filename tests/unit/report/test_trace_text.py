"""Traces in the text report."""

from __future__ import annotations

from itertools import pairwise

import pytest
from support.special_text import HOSTILE, VISIBLE

from modelcheck.commands.check.command import check
from modelcheck.engines.options import Engine, EngineOptions, SearchFlags
from modelcheck.report.terminal import RenderOptions
from modelcheck.report.text.check import text_report
from modelcheck.results.outcome import Outcome
from modelcheck.runner.request import CheckRequest

SPEC = f'''from typing import Annotated

from annotated_types import Interval

from modelcheck.lang import Spec, action, cover, init, invariant, old, step_invariant


class Lamp(Spec):
    """A lamp that is switched on once."""

    lit: Annotated[int, Interval(ge=0, le=2)]

    @init
    def start(self) -> None:
        self.lit = 0

    @action
    def switch(self) -> None:
        self.lit = 1

    @invariant
    def dark(self) -> bool:
        """It is dark
        here.

        Nobody has paid.
        """
        return self.lit == 0

    @invariant
    def quiet(self) -> bool:
        return self.lit == 0

    @step_invariant
    def still(self) -> bool:
        """{HOSTILE}"""
        return self.lit == old(self).lit

    @cover
    def bright(self) -> bool:
        """Somebody sees."""
        return self.lit == 1
'''


@pytest.fixture(name="lamp", scope="module")
def check_lamp(tmp_path_factory: pytest.TempPathFactory) -> Outcome:
    path = tmp_path_factory.mktemp("lamp") / "lamp.py"
    path.write_text(SPEC, encoding="utf-8")
    (outcome,) = check(
        CheckRequest(
            str(path),
            flags=SearchFlags(keep_going=True),
            engine_options=EngineOptions(Engine.PYTHON),
        )
    )
    assert isinstance(outcome, Outcome)
    return outcome


def labelled_lines(lamp: Outcome, options: RenderOptions, label: str) -> list[str]:
    """Return each line that starts with `label`, joined with the line after it."""
    report_lines = text_report(lamp, options).split("\n")
    return [
        f"{line} / {after.strip()}"
        for line, after in pairwise(report_lines)
        if line.startswith(label)
    ]


def test_a_claim_is_followed_by_the_first_paragraph_of_its_docstring(lamp: Outcome) -> None:
    dark, quiet, still = labelled_lines(lamp, RenderOptions(400), "violated")
    assert dark.endswith(" / It is dark here.")
    assert "because" in quiet
    assert still.endswith(f" / {VISIBLE}")


def test_a_trace_that_violates_several_claims_is_shown_once(lamp: Outcome) -> None:
    runs = [line.partition(" / ")[0] for line in labelled_lines(lamp, RenderOptions(), "run")]
    same = "run        1 step (shortest trace); same trace as dark"
    assert runs == ["run        1 step (shortest trace)", same, same]
    assert len(labelled_lines(lamp, RenderOptions(), "step  ")) == 1


def test_a_cover_witness_is_shown_only_if_the_cover_is_selected(lamp: Outcome) -> None:
    (reached,) = labelled_lines(lamp, RenderOptions(), "reached")
    assert "after 1 step / states" in reached
    assert f"mc check {lamp.spec} --property bright" in text_report(lamp, RenderOptions())
    selected = RenderOptions(selected=frozenset({"bright"}))
    (reached,) = labelled_lines(lamp, selected, "reached")
    assert reached.endswith(" / Somebody sees.")
    assert len(labelled_lines(lamp, selected, "run")) == 4
    assert f"mc debug {lamp.spec} --property bright --step 1" in text_report(lamp, selected)
