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
    {extra}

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

    @action(fair="{fair}")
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


@pytest.mark.parametrize("extra", ["", "scale: float = 0.5"], ids=["plain", "python_tier"])
@pytest.mark.parametrize(("poison", "fair", "code"), [(1, "weak", 13), (2, "strong", 0)])
@pytest.mark.parametrize("job", JOBS)
def test_a_queue_drains_unless_it_requeues_a_job_forever(
    job, poison, fair, code, extra, tmp_path
):
    path = tmp_path / "broker.py"
    path.write_text(SPEC.format(job=job, value=JOBS[job], poison=poison, fair=fair, extra=extra))
    assert run(["check", str(path), "--engine", "python"]) == code
