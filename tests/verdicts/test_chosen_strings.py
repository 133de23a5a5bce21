"""A trace replays if a step chooses a string that is stored as a list of characters."""

from __future__ import annotations

import pytest

pytestmark = pytest.mark.mostly_thorough

SPEC = """
from typing import Annotated
from annotated_types import MaxLen
from modelcheck import Map, Spec, action, invariant, oneof
Word = Annotated[str, MaxLen(4)]
def boxed(word: Word) -> Map[bool, Word]:
    return Map({{True: word}})
class S(Spec):
    word: Word = "ab"
    @action
    def go(self) -> None:
        self.word = {choice}
    @invariant
    def ok(self) -> bool:
        return not (self.word + self.word).endswith("cd") and self.word[1:] != "d"
"""
CHOICES = [
    'oneof(["ab", "cd"])',
    'oneof([self.word, "", "c", "cd"])',
    'oneof([(1, "cd")])[1]',
    'oneof([boxed("cd"), boxed(self.word)])[True]',
]


@pytest.mark.parametrize("choice", CHOICES)
def test_a_saved_report_replays(mc, write, choice):
    spec = write("spec.py", SPEC.format(choice=choice))
    report = spec.with_suffix(".json")
    mc("check --report json -o", report, spec)
    assert mc("replay", spec, report).flat.startswith("allowed 1 step")
    write(report.name, report.read_text(encoding="utf-8").replace('"cd"', '"dc"'))
    assert "are not offered" in mc("replay", spec, report).flat


@pytest.mark.parametrize("choice", CHOICES)
def test_a_counterexample_of_the_solver_replays(mc, write, choice):
    done = mc("prove --cross-check off", write("spec.py", SPEC.format(choice=choice)))
    assert "violated ok" in done.flat
