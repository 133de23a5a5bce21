"""What could fail in a `raise` or in a label is evaluated, even if nothing reads it."""

from __future__ import annotations

import pytest
from support.process_forms import outcome

from modelcheck.compiler.tiers import select_tier
from modelcheck.loader.spec_file import load_spec_file

pytestmark = pytest.mark.thorough_except("if self.n: x = None", "KeyError-x-evaluation")

CLASSES = (
    "from json import JSONDecodeError;from subprocess import TimeoutExpired"
    ";class Late(TimeoutExpired): pass"
)


@pytest.mark.parametrize(
    ("cls", "arguments", "answer"),
    [
        ("Late", "", "evaluation"),
        ("Late", "*[1]", "evaluation"),
        ("UnicodeDecodeError", "'bad'", "evaluation"),
        ("JSONDecodeError", "'bad', self.n, 0", "evaluation"),
        ("KeyError", "x", "evaluation"),
        ("KeyError", "f'{x}'", "evaluation"),
        ("KeyError", "misspelt", "MC138"),
        ("JSONDecodeError", "'bad', str(self.n), 0", "ok"),
    ],
)
def test_an_exception_is_created_as_in_cpython(tmp_path, cls, arguments, answer):
    body = f"if self.n: x = 0;try:; yield 'a'; raise {cls}({arguments});except {cls}:; self.n = 1"
    assert outcome(tmp_path, body, before=CLASSES) == answer


def test_a_label_reads_its_locals(tmp_path):
    assert outcome(tmp_path, "if self.n: x = 0;yield f'at {x}'") == "evaluation"


@pytest.mark.parametrize(("thrown", "answer"), [("Late", "MC383"), ("Late('job', 1)", "ok")])
def test_a_thrown_exception_needs_its_arguments(tmp_path, thrown, answer):
    body = "try:; yield 'a';except Late:; self.n = 1"
    thrower = f"@action;def hit(self):; require(self.p.at('a')); self.p.throw({thrown})"
    assert outcome(tmp_path, body, thrower, CLASSES) == answer


def test_a_constructor_that_only_stores_its_arguments_is_compiled(tmp_path):
    body = "try:; yield 'a'; raise Late('job', self.n);except Late:; self.n = 1"
    assert outcome(tmp_path, body, before=CLASSES) == "ok"
    assert not select_tier(load_spec_file(tmp_path / "spec.py", {}), "S").reasons


@pytest.mark.parametrize("setup", ["if self.n: x = None", "x = 3"])
def test_a_cause_is_read(tmp_path, setup):
    body = f"{setup};try:; yield 'a'; raise KeyError from x;except KeyError:; pass"
    assert outcome(tmp_path, body) == "evaluation"


@pytest.mark.parametrize("again", ["raise KeyError from error", "yield from self.fail(error)"])
def test_a_caught_exception_as_a_cause_is_compiled(tmp_path, again):
    body = f"try:; try:;  yield 'a';  raise OSError; except OSError as error:;  {again}"
    helper = "def fail(self, cause):; yield 'b'; raise KeyError from cause" * ("yield" in again)
    assert outcome(tmp_path, f"{body};except KeyError:; self.n = 1", helper) == "ok"
    assert not select_tier(load_spec_file(tmp_path / "spec.py", {}), "S").reasons


@pytest.mark.parametrize(
    ("thrown", "answer"),
    [("Own", "MC383"), ("Own(0)", "MC383"), ("Own(1 // 0)", "MC383"), ("Own(1)", "ok")],
)
def test_the_constructor_of_a_thrown_exception_runs(tmp_path, thrown, answer):
    body = "try:; yield 'a';except Own:; self.n = 1"
    thrower = f"@action;def hit(self):; require(self.p.at('a')); self.p.throw({thrown})"
    before = "class Own(Exception):; def __init__(self, k): assert k"
    assert outcome(tmp_path, body, thrower, before) == answer
