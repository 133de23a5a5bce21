"""Liveness under the fairness of an action whose argument cannot be hashed."""

import pytest

from modelcheck.cli.main import run

SPEC = """
from dataclasses import dataclass
from typing import TypedDict

from modelcheck import Spec, action, final, leads_to, oneof, require, temporal

class Keyed(TypedDict):
    attempts: int

@dataclass
class Mutable:
    attempts: int

class Broker(Spec):
    ready: list[{job}] = []
    unacked: list[{job}] = []
    published: int = 0
    beat: bool = False
    {extra}

    @action
    def heartbeat(self):
        self.beat = not self.beat

    @action
    def publish(self):
        require(self.published < 2)
        n = oneof([0, 1])
        self.ready.append({value})
        self.published += 1

    @action(fair="weak")
    def fetch(self):
        require(self.ready and not self.unacked)
        self.unacked.append(self.ready.pop(0))

    @action(fair="weak")
    def handle(self, job: {job}):
        require(job in self.unacked)
        n = {poison}
        if job == {value}:
            self.ready.insert(0, {value})
        self.unacked.clear()

    @final
    def is_empty(self):
        return not self.ready and not self.unacked

    @temporal
    def drains(self):
        return leads_to(lambda: len(self.ready) > 0, lambda: self.is_empty())
"""
JOBS = {"Keyed": "{'attempts': n}", "Mutable": "Mutable(n)", "list[int]": "[n]", "set[int]": "{n}"}


def write_broker(tmp_path, job, poison, extra=""):
    path = tmp_path / "broker.py"
    path.write_text(SPEC.format(job=job, value=JOBS[job], poison=poison, extra=extra))
    return str(path)


@pytest.mark.parametrize("extra", ["", "scale: float = 0.5"], ids=["plain", "python_tier"])
@pytest.mark.parametrize(("poison", "code"), [(1, 13), (2, 0)])
@pytest.mark.parametrize("job", JOBS)
def test_a_queue_drains_unless_it_requeues_a_job_forever(job, poison, code, extra, tmp_path):
    assert run(["check", write_broker(tmp_path, job, poison, extra), "--engine", "python"]) == code


@pytest.mark.parametrize(("poison", "code"), [(1, 13), (2, 0)])
def test_the_native_engine_agrees(poison, code, tmp_path):
    assert run(["check", write_broker(tmp_path, "Keyed", poison), "--engine", "native"]) == code


@pytest.mark.parametrize("job", ["Keyed", "Mutable", "list[int]"])
def test_the_lasso_is_explained(job, tmp_path, capsys):
    assert run(["why", write_broker(tmp_path, job, 1)]) == 0
    assert "unavoidable" in capsys.readouterr().out
