"""Claims, parameters, components and refinement on the Python tier; and that it fails closed."""

from __future__ import annotations

import json
from pathlib import Path

import pytest
from support.python_tier import PRELUDE, check, declared_program, depths, spec_with, violations

from modelcheck.cli.main import run
from modelcheck.ir.digest import module_digest
from modelcheck.passes.effects import unused_ghosts
from modelcheck.passes.normal_form import normalise
from modelcheck.source.diagnostic import InternalError

JOBS = """
@dataclass
class Job:
    load: float = 0.0

class S(Spec):
    @init
    def start(self):
        self.jobs = [Job(), Job()]
        self.tag = oneof((b"a", True, 1))
    @action(fair="weak")
    def work(self, job: Job):
        require(job in self.jobs and job.load < 1)
        job.load += 0.5
    @final
    def done(self):
        return all(each.load == 1 for each in self.jobs)
    @invariant
    def first_leads(self):
        return self.tag is not True or self.jobs[0].load >= self.jobs[1].load
    @temporal
    def finishes(self, n: int):
        require(0 <= n < 2)
        return eventually(lambda: self.jobs[n].load == 1)
    @temporal
    def works_forever(self):
        return always(eventually(lambda: happened(self.work) and possible(self.work)))
    @step_invariant
    def grows(self, n: int):
        require(n in range(len(self.jobs)))
        return self.jobs[n].load >= old(self).jobs[n].load
"""


def test_a_mutable_argument_is_the_object_in_the_state() -> None:
    result = check(JOBS)
    assert result.statistics.distinct == 27
    assert depths(result) == {"first_leads": 1, "works_forever": 4}


@pytest.mark.thorough
@pytest.mark.parametrize("name", ["first_leads", "works_forever"])
def test_a_saved_trace_replays(
    name: str, tmp_path: Path, monkeypatch: pytest.MonkeyPatch, capsys: pytest.CaptureFixture[str]
) -> None:
    monkeypatch.chdir(tmp_path)
    Path("spec.py").write_text(PRELUDE + JOBS, encoding="utf-8")
    command = ["check", "spec.py", "--property", name, "--report"]
    run([*command, "itf", "-o", "run.itf.json"])
    assert json.loads(Path("run.itf.json").read_text("utf-8"))["states"][0]["jobs"][0] == {
        "is": "Job",
        "load": "0.0",
    }
    run([*command, "json", "-o", "run.json"])
    capsys.readouterr()
    assert run(["replay", "spec.py", "run.json"]) == 0, capsys.readouterr()
    Path("spec.py").write_text(PRELUDE + JOBS.replace("0.5", "0.25"), encoding="utf-8")
    assert run(["replay", "spec.py", "run.json"]) not in {0, 255}


@pytest.mark.parametrize(
    ("parameters", "guard", "count"),
    [
        ("x: Literal['a', 'b'] | None", "True", 3),
        ("x: tuple[P, bool]", "True", 4),
        ("x: frozenset[P]", "True", 4),
        ("x: Vote", "True", 6),
        ("x: float", "x in (0.5, 1, 'a')", 2),
        ("x: set[int]", "x in [frozenset({1}), 2]", 1),
        ("x, y", "0 <= y < 3 and 0 <= x < y", 3),
        ("y: int, x: str", "y in (1, 2) and y in self.table and x in self.table[y]", 2),
    ],
)
def test_a_parameter_has_a_domain(parameters: str, guard: str, count: int) -> None:
    vote = "class Vote(NamedTuple):;;     p: P;;     n: Annotated[int, Interval(ge=1, lt=4)]"
    action = f"@action;;def take(self, {parameters}): require({guard})"
    result = check(spec_with("self.table = {1: ['a', 'b']}", "require(False)", action, vote))
    assert (result.statistics.generated - 1, depths(result)) == (count, {})


def test_a_component_needs_no_annotation_and_may_take_a_closure() -> None:
    text = """
    class Timer(Component):
        def __init__(self, ring):
            self.ring, self.left = ring, 1.0
        @action
        def tick(self):
            require(self.left > 0)
            self.left -= 0.5
            if not self.left:
                self.ring()

    class S(Spec):
        @init
        def start(self):
            self.log = []
            self.timer = Timer(lambda: self.log.append("ring"))
        @invariant
        def silent(self):
            return not self.log
    """
    trace = violations(check(text))["silent"].trace
    assert [each.action for each in trace.steps] == [None, "timer.tick", "timer.tick"]
    assert [each.name for each in declared_program(text).module.fields] == ["log", "timer.left"]


@pytest.mark.parametrize(("stride", "expected"), [(0.5, {}), (2, {"counts": 1})])
def test_a_refinement_is_checked(stride: float, expected: dict[str, int]) -> None:
    text = f"""
    class Count(Spec):
        n: int = 0
        @action
        def step(self):
            self.n = (self.n + 1) % 4

    class S(Spec):
        x: float = 0
        @action
        def step(self):
            self.x = (self.x + {stride}) % 4
        @refines(Count)
        def counts(self, abstract):
            abstract.n = int(self.x)
    """
    assert depths(check(text)) == expected


@pytest.mark.parametrize("analysis", [module_digest, normalise, unused_ghosts])
def test_an_analysis_of_missing_bodies_raises(analysis) -> None:
    module = declared_program(spec_with("self.x = 0", "pass", "x: Ghost[int]")).module
    with pytest.raises(InternalError):
        analysis(module)


@pytest.mark.parametrize(
    ("default", "place"),
    [("= Switch()", ""), (": Switch = Switch()", ""), ("= (Switch(), 1)", "[0]")],
)
def test_a_default_that_is_a_plain_object_is_copied(default: str, place: str) -> None:
    text = f"""
        class Switch:
            def __init__(self): self.level = 0
        NOBODY = Switch()
        class S(Spec):
            switch {default}
            owner: Switch = NOBODY
            @action
            def step(self): self.switch{place}.level = min(self.switch{place}.level + 1, 2)
            @invariant
            def low(self): return self.switch{place}.level < 2
            @invariant
            def unowned(self): return self.owner is NOBODY
        """
    assert depths(check(text)) == {"low": 2}
