"""Compiled specs follow CPython on aliases, mutable records and side effects in expressions.

The oracle calls the actions on deep copies of one instance, so objects keep their identity from
step to step.  The Python engine cannot serve: it rebuilds each field from its value.
"""

from __future__ import annotations

from collections.abc import Sequence
from pathlib import Path
from typing import Any, Final

import pytest
from fuzz.source.aliases import random_bodies, spec_source
from fuzz.source.draw import RandomSource, seeded_randint
from support.engines import explore_native
from support.fuzzing import IS_FUZZING, fuzz_spec_count
from support.nearby_states import LazyStateSpace
from support.oracles.reference_comparison import compare_with_cpython
from support.oracles.semantics_comparison import SemanticsComparison
from support.oracles.smt_comparison import SmtComparison, first_states_with_steps
from support.state_counts import NATIVE_NO_SYMMETRY, engine_counts

from modelcheck.compiler.pipeline import LoadedSpec, lower
from modelcheck.engines.options import OptLevel
from modelcheck.loader.spec_file import load_spec_file
from modelcheck.passes.normal_form import normalise
from modelcheck.proofs.one_size.encoding.encoder import encode_system
from modelcheck.proofs.smt.integers import UnboundedIntEncoding
from modelcheck.results.verdict import Limits
from modelcheck.runner.drivers.python import Options, explore
from modelcheck.runner.spec_loading import build_program
from modelcheck.semantics.interpreter.transition_system import successors
from modelcheck.source.diagnostic import SpecError

pytestmark = pytest.mark.thorough_except("bodies6", "bodies7")

COMPILED: Final = {
    "records": [
        "self.jobs[k].runs += 1",
        "self.node.job.tags.add(k)\nself.node.seen.discard(0)",
        "self.n = self.queue[k].run() if self.node.job.is_new else 0",
        "self.node.spare = Job(tags={k})\nself.node.spare.runs = 2",
        "self.node.spare.tags.add(k)\nself.jobs.get(k).runs += 1",
        "self.timer.tick()",
        "self.timer = Periodic(left=k) if isinstance(self.timer, Timer) else Timer()",
        "self.timer.left = 3",
        "for key in self.node.seen:\n    self.node.job.tags.add(key * self.node.job.runs % 2)",
    ],
    "aliases": [
        "job = self.jobs[self.key]\nself.key = 1 - self.key\njob.run()\nself.n = job.runs",
        "marks, seen = self.marks, self.node.seen\nmarks.add(k)\nseen -= marks",
        "job = self.jobs[k]\njob.tags.add(k)\nself.jobs[k] = job",
        "self.sets.setdefault(k, set()).add(self.key)",
        "job = self.jobs.get(k)\nif job is None:\n    job = self.jobs[k] = Job()\njob.run()",
        "tags = self.marks if k else self.node.seen\ntags.discard(k)",
        "job = Job()\nself.queue.append(job)\njob.runs = k",
    ],
    "moves": [
        "job = self.queue.pop(0)\njob.run()\nself.jobs[k] = job",
        "self.queue.append(self.jobs.pop(k))",
        "job = self.jobs[k]\njob.run()\nself.current = job\ndel self.jobs[k]",
        "if self.current:\n    self.queue.append(self.current)\n    self.current = None",
        "self.node.spare = self.node.swap(Job(k))",
        "self.node.swap(self.node.job).run()",
        "first = self.jobs[k]\nsecond = self.jobs.pop(k)\nfirst.run()\nself.n = second.runs",
        "self.current, self.node.spare = self.node.spare, None",
    ],
    "helpers": [
        "if tag(self.jobs[k].tags, 0) and tag(self.marks, k):\n    self.n = 1",
        "self.job(k).runs = self.run_job(1 - k)",
        "if (job := self.find(k)) is not None:\n    job.run()",
        "job = next((each for each in self.queue if each.runs == k), None)\nif job:\n    job.run()",
        "job = Job()\njob.run()\nself.current = job",
    ],
    "loops": [
        "for job in self.jobs.values():\n    job.run()",
        "for key, job in self.jobs.items():\n    job.tags.add(key)",
        "for i, job in enumerate(self.queue):\n    job.runs = i",
        "for job in self.queue:\n    if job.runs > k:\n        break\nelse:\n    return\njob.run()",
        "while (job := self.jobs[k]).runs > 0:\n    job.runs -= 1\nself.n = len(job.tags)",
        "while True:\n    n = self.advance()\n    if n == k:\n        break\nself.n = n",
        "log = self.log\nwhile self.log:\n    if self.log.pop() == 1:\n        log.append(0)",
    ],
    "temporary lists": [
        "new = [x for x in self.queue if x.runs < 2]\nrequire(new)\nnew[0].runs += 1",
        "for job in self.ready(k)[:1]:\n    job.run()",
        "job = max(self.ready(1), key=lambda x: x.runs, default=None)\nif job:\n    job.run()",
        "low, high = sorted(self.queue, key=lambda x: x.runs)\nlow.runs = high.run()",
        "for job in (self.node.job, self.jobs[k]):\n    job.run()",
        "self.run_least()\nself.n = self.run_least()",
        "self.queue.sort(key=lambda x: x.runs)",
    ],
    "compared keys": [
        "job = self.jobs[k]\nself.jobs[0] = Job()\njob.run()",
        "first = self.jobs[0]\nsecond = self.jobs.pop(k)\nfirst.run()\nself.n = second.runs",
        "job = self.queue[-1]\ndel self.queue[k]\nself.n = job.run()",
        "job = self.queue[-1]\nself.queue.append(Job())\njob.run()",
        "job = self.queue[-k]\nself.queue = [x for x in self.queue if x is not job]",
        "require(self.current is self.node.spare and self.job(k) is self.jobs[0])",
    ],
    "harmless sharing": [
        "self.node.spare = self.current = Job(k)",
        "self.node.job.run()\nself.node.seen.add(k)",
    ],
    "effects": [
        "self.n = self.key + self.advance() + self.key",
        "self.key += self.advance() - self.key",
        "self.log[self.advance()] = self.key",
        "self.log.append(self.log.pop(0))",
        "if k or self.log.pop() == 0 < self.advance():\n    self.n = 1",
        "self.n = self.key = k = 1 - k",
        "first, *rest = self.log\nself.log = rest + [first]",
        "self.log[1], self.log[0] = self.log",
    ],
}

SHARING: Final = [
    ["self.current = self.jobs[k]", "self.jobs[k].run()"],
    ["self.node.spare = self.node.job", "self.node.job.run()"],
    ["self.node.seen = self.node.job.tags", "self.node.seen.add(k)"],
    ["self.current = replace(self.jobs[k], runs=1)", "self.jobs[k].tags.add(k)"],
    ["self.marks = self.node.seen = {k}", "self.marks.clear()"],
    ["job = self.queue[k]\nself.queue.reverse()\njob.run()"],
    ["held = self.queue[:]\nfor job in held:\n    job.run()\n    held.pop()"],
    ["held = [self.queue[i] for i in (0, k)]\nheld[0].run()\nself.queue = held"],
    ["self.current = self.node.job", "require(self.current is self.node.job)"],
    ["self.queue.append(self.node.job)", "job = self.queue.pop()\njob.run()"],
    [
        "self.current = self.node.spare = Job()",
        "job = self.node.spare\nself.node.spare = None\nif job:\n    self.node.job = job",
        "self.node.job.run()",
    ],
    # The object is shared in one step, handed on in another, and mutated in a third.
    [
        "self.marks = self.sets[0]",
        "self.node.seen = self.marks\nself.marks = set()",
        "self.node.seen.add(k)",
    ],
]


def load(bodies: Sequence[str], folder: Path) -> LoadedSpec:
    path = folder / "made.py"
    path.write_text(spec_source(bodies), encoding="utf-8")
    return lower(load_spec_file(path, {}), "Made")


@pytest.mark.parametrize("group", COMPILED)
def test_every_back_end_follows_cpython(group: str, tmp_path: Path) -> None:
    spec = load(COMPILED[group], tmp_path)
    compare_with_cpython(spec, walks=20 if IS_FUZZING else 3)
    SemanticsComparison(LazyStateSpace(spec)).compare_states(5)
    program, options = build_program(spec), Options(keep_going=True, limits=Limits(depth=2))
    assert explore_native(program, options, 1, (OptLevel.NONE,)) == explore(program, options)
    system = encode_system(normalise(spec.module), UnboundedIntEncoding())
    SmtComparison(system).compare_states(first_states_with_steps(spec.module, 1))


@pytest.mark.parametrize("bodies", SHARING)
def test_an_object_that_is_shared_and_mutated_is_not_compiled(
    bodies: list[str], tmp_path: Path
) -> None:
    with pytest.raises(SpecError) as caught:
        load(bodies, tmp_path)
    assert {each.code for each in caught.value.diagnostics} <= {f"MC18{n}" for n in range(5)}


def test_generated_actions_follow_cpython_or_are_not_compiled(tmp_path: Path) -> None:
    count, compiled = fuzz_spec_count(20), 0
    for number in range(count):
        bodies = random_bodies(RandomSource(seeded_randint(0, number)))
        try:
            spec = load(bodies, tmp_path)
        except SpecError:
            continue
        compiled += 1
        try:
            compare_with_cpython(spec, walks=2)
            SemanticsComparison(LazyStateSpace(spec)).compare_states(2)
        except AssertionError as error:
            error.add_note("\n\n".join(bodies))
            raise
    assert compiled >= count // 4


def test_an_action_that_mutates_its_argument_is_not_compiled(tmp_path: Path) -> None:
    path = tmp_path / "made.py"
    source = spec_source(["require(k in self.queue)\nk.runs = 3"]).replace("k: Key)", "k: Job)")
    path.write_text(source, encoding="utf-8")
    with pytest.raises(SpecError) as caught:
        lower(load_spec_file(path, {}), "Made")
    assert [each.code for each in caught.value.diagnostics] == ["MC223"]


@pytest.mark.parametrize(
    ("name", "distinct"), [("fifo_broadcast", 984), ("sequencer", 632), ("lease_fencing", 309)]
)
def test_a_spec_written_without_the_manual_has_the_reference_count(
    name: str, distinct: int
) -> None:
    counts = engine_counts(f"tests/catalogue/specs/first_try/{name}.py", "", NATIVE_NO_SYMMETRY)
    assert (counts.distinct, counts.violated) == (distinct, {})


def test_a_loop_beyond_its_limit_is_not_taken_to_have_ended(tmp_path: Path) -> None:
    spec = load(["i = 0\nwhile i != 99:\n    i += 1\nself.n = i % 4"], tmp_path)
    (step, _) = successors(spec.module, first_states_with_steps(spec.module, 1)[0][0])
    assert step.error is not None
    assert "iteration limit" in step.error
    program = build_program(spec)
    assert explore_native(program, Options(), 1, (OptLevel.NONE,)) == explore(program, Options())


def test_an_endless_loop_is_an_evaluation_error_with_its_line(tmp_path: Path) -> None:
    spec = load(["while self.log:\n    self.n = 1"], tmp_path)
    instance: Any = object.__new__(spec.spec_class)
    instance.start()
    with pytest.raises(RuntimeError, match=r"the `while` in line \d+ does not end"):
        instance.act0(0)
