"""A step claim can be violated by a step that leaves the state unchanged."""

from pathlib import Path

from modelcheck.commands.why import explain_counterexample, load_counterexample
from modelcheck.results.verdict import NO_LIMITS

SPEC = """
from modelcheck import Spec, action, old, step_invariant

class Once(Spec):
    is_set: bool = False

    @action
    def turn_on(self) -> None:
        self.is_set = True

    @step_invariant
    def only_once(self) -> bool:
        return not old(self).is_set
"""


def test_why_keeps_the_self_loop_that_violates_a_step_invariant(tmp_path: Path) -> None:
    path = tmp_path / "once.py"
    path.write_text(SPEC)
    loaded = load_counterexample(str(path), None, (), None, NO_LIMITS)
    analysis = explain_counterexample(loaded, NO_LIMITS)
    assert [each.number for each in analysis.necessary_steps] == [1, 2]
