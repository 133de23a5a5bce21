"""An evaluation error shows the calls that have led to it, on every engine and in every format."""

from __future__ import annotations

import sys
from textwrap import dedent, indent

import pytest
from support.fixtures import ABANDONS_TASKS

from modelcheck import check
from modelcheck.engines.python.call_stack import call_stack
from modelcheck.report.traces.call_stack import stack_lines
from modelcheck.semantics.trace import StackFrame

pytestmark = ABANDONS_TASKS

SHARES = """\
def share(total: int, parts: int) -> int:
    return total // parts
def half(parts: int) -> int:
    return share(1, parts)
"""
IN_SHARES = ["half (shares.py:4)", "share (shares.py:2)"]
COUNTDOWN = """\
@action
def down(self) -> None:
    self.n = max(self.n - 1, 0)
"""
RAISERS = {
    "action": "@action\ndef go(self) -> None:\n    self.n = half(self.n) - 1\n",
    "init": "@init\ndef go(self) -> None:\n    self.n = half(0)\n",
    "invariant": "@invariant\ndef go(self) -> bool:\n    return all(half(x) for x in [self.n])\n",
    "temporal": "@temporal\ndef go(self):\n    return always(lambda: half(self.n) > 0)\n",
    "recoverable": "@recoverable\ndef go(self) -> bool:\n    return half(self.n) > 0\n",
    "process": "@process\ndef go(self):\n    self.n = half(self.n) - 1\n    yield\n",
}


@pytest.fixture
def spec(write, tmp_path, monkeypatch):
    """Write a spec whose members start at line 5, and the modules that it imports."""

    def write_spec(members, top="from shares import half"):
        write("spec/shares.py", SHARES)
        body = indent(dedent(members), "    ")
        text = f"from modelcheck import *\n{top}\nclass S(Spec):\n    n: int = 1\n{body}"
        return write("spec/spec.py", text)

    monkeypatch.chdir(tmp_path)
    yield write_spec
    for name in ("bills", "bills.shares"):
        sys.modules.pop(name, None)


def stack(done):
    (error,) = [claim for claim in done.json["properties"] if claim["name"] == "evaluation"]
    return ["{function} ({file}:{line})".format(**frame) for frame in error.get("stack", ())]


@pytest.mark.thorough_except("python-action")
@pytest.mark.parametrize("raiser", RAISERS)
@pytest.mark.parametrize("engine", ["python", "native", "tier"])
def test_every_engine_has_the_calls_of_every_kind_of_method(engine, raiser, spec, mc):
    uncompiled = "ratio: float = 0.5\n" if engine == "tier" else ""
    path = spec(RAISERS[raiser] + COUNTDOWN + uncompiled)
    done = mc("check --json --engine", engine.replace("tier", "python"), path)
    method = "go_start" if raiser == "process" else "go"  # the name of its first step
    assert (done.code, stack(done)) == (75, [f"S.{method} (spec.py:7)", *IN_SHARES])


@pytest.mark.thorough
@pytest.mark.parametrize("folder", ["src", "site-packages"])
def test_a_library_has_the_path_of_its_import(folder, spec, mc, write, monkeypatch):
    write(f"{folder}/bills/shares.py", SHARES)
    monkeypatch.syspath_prepend(write(f"{folder}/bills/__init__.py").parents[1])
    done = mc("check --json", spec(RAISERS["action"], "from bills.shares import half"))
    assert stack(done)[1:] == ["half (bills/shares.py:4)", "share (bills/shares.py:2)"]


def test_a_method_that_raises_directly_has_only_its_line(spec, mc):
    path = spec("@action\ndef go(self) -> None:\n    self.n = 1 // self.n - 1\n")
    done = mc("check --json --engine python", path)
    assert (done.code, stack(done)) == (75, [])


TASKS = """\
loop: EventLoop = EventLoop()
@action
def go(self) -> None:
    self.loop.start(self.main())
    self.loop.settle()
async def child(self):
    half(0)
async def main(self):
"""
ASYNCIO = "import asyncio; from shares import half; from modelcheck.components import EventLoop"


@pytest.mark.thorough
@pytest.mark.parametrize(
    "main",
    [
        "await self.child()",
        "await asyncio.gather(self.child())",
        "async with asyncio.TaskGroup() as group: group.create_task(self.child())",
    ],
)
def test_a_task_has_its_calls_without_those_of_the_loop(main, spec, mc):
    done = mc("check --json", spec(f"{TASKS}    {main}\n", ASYNCIO))
    calls = ["S.go (spec.py:9)", "S.main (spec.py:13)", "S.child (spec.py:11)", *IN_SHARES]
    assert stack(done) == calls


@pytest.mark.thorough
def test_a_claim_about_paths_has_its_calls(spec, mc):
    task = "@init\ndef start(self) -> None:\n    self.loop.start(asyncio.sleep(0))\n"
    members = f"{RAISERS['invariant']}loop: EventLoop = EventLoop()\n{task}{COUNTDOWN}"
    assert stack(mc("check --json", spec(members, ASYNCIO))) == ["S.go (spec.py:7)", *IN_SHARES]


@pytest.mark.thorough
@pytest.mark.parametrize("raiser", ["action", "invariant"])
def test_every_format_names_the_line_that_raises(raiser, spec, mc, tmp_path):
    path = spec(RAISERS[raiser] + COUNTDOWN)
    for form in ("text", "html", "markdown", "github", "sarif", "junit"):
        mc(f"check --engine python --report {form} -o report", path)
        assert "in share (shares.py:2)" in (tmp_path / "report").read_text(encoding="utf-8"), form
    assert "in share (shares.py:2) called by half (shares.py:4)" in mc("simulate", path).flat
    claim = check(path, engine="python").claims["evaluation"]
    assert claim.stack == ("S.go (spec.py:7)", *IN_SHARES)
    assert claim.run.steps[-1].stack == (claim.stack if raiser == "action" else ())
    assert claim.message.endswith("by zero (line 7)")


@pytest.mark.thorough
def test_a_replay_has_the_calls_of_the_present_code(spec, mc, write):
    path = spec(RAISERS["action"])
    mc("check --engine python --report json -o run.json", path)
    write("spec/shares.py", f"\n\n{SHARES}")
    assert "in share (shares.py:4)" in mc("replay", path, "run.json").flat


def fail():
    raise ValueError


def raise_from(cause):
    raise RuntimeError from cause


@pytest.mark.parametrize(("module", "last"), [("modelcheck.loop", "fail"), ("own", "raise_from")])
def test_a_cause_is_followed_only_from_an_error_of_the_checker(module, last):
    with pytest.raises(ValueError) as cause:  # noqa: PT011
        fail()
    with pytest.raises(RuntimeError) as error:
        type(raise_from)(raise_from.__code__, {"__name__": module})(cause.value)
    assert call_stack(error.value)[-1].function == last


def test_recursion_is_folded_and_a_long_stack_loses_its_middle():
    def lines(numbers):
        return stack_lines(tuple(StackFrame("f", "a.py", number) for number in numbers))

    assert lines([1, 2, 2, 2, 3]) == [
        "in f (a.py:3)",
        "called by f (a.py:2), 3 times",
        "called by f (a.py:1)",
    ]
    assert lines(range(30))[4:7] == [
        "called by f (a.py:25)",
        "... 21 more calls",
        "called by f (a.py:3)",
    ]
    assert len(lines(range(30))) == len(lines(range(10))) == 10
