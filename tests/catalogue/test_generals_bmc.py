"""BMC of oral messages through the last round finds the known wins for the traitors.

That seven generals tolerate two traitors and six do not is shown by executed documentation
examples.
"""

from __future__ import annotations

from dataclasses import replace
from pathlib import Path

import pytest

from modelcheck.commands.check.command import check
from modelcheck.engines.options import SearchFlags
from modelcheck.results.outcome import Outcome
from modelcheck.results.verdict import Holds, Violated
from modelcheck.runner.request import CheckRequest

pytestmark = pytest.mark.thorough

SPEC = str(Path(__file__).parents[2] / "specs" / "byzantine_generals_oral.py")
CLAIMS = ("ic1", "ic2")


@pytest.mark.no_cover  # coverage doubles the time
@pytest.mark.parametrize(
    ("generals", "traitors", "rounds", "lost"),
    [
        (3, 1, 1, {"ic2"}),
        (4, 1, 1, set[str]()),
        (4, 1, 0, {"ic1"}),
        (6, 2, 2, {"ic1", "ic2"}),
        (7, 2, 1, {"ic1"}),
    ],
)
def test_traitors_win_where_there_are_too_few_generals_or_rounds(
    generals: int, traitors: int, rounds: int, lost: set[str]
) -> None:
    given = (("N", str(generals)), ("F", str(traitors)), ("M", str(rounds)))
    request = CheckRequest(
        SPEC, given, properties=CLAIMS, flags=SearchFlags(keep_going=True), regardless=True
    )
    (outcome,) = check(replace(request, is_bounded=True))
    assert isinstance(outcome, Outcome)
    assert outcome.result.complete
    verdicts = {each.name: each.verdict for each in outcome.result.properties}
    assert {name for name in CLAIMS if isinstance(verdicts[name], Violated)} == lost
    assert {name for name in CLAIMS if isinstance(verdicts[name], Holds)} == {*CLAIMS} - lost
