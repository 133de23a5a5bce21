"""Compiled code follows CPython when a write changes what the compiler has relied on."""

from __future__ import annotations

from textwrap import indent
from typing import Final

import pytest
from support.fixtures import Write
from support.oracles.one_step import compare_ir, compare_native

from modelcheck.compiler.pipeline import LoadedSpec, lower
from modelcheck.ir.digest import module_digest
from modelcheck.loader.spec_file import load_spec_file
from modelcheck.source.diagnostic import SpecError

pytestmark = pytest.mark.thorough_except("result", "own index")

SPEC: Final = """\
from dataclasses import dataclass
from itertools import accumulate, chain, combinations, islice, pairwise, product, takewhile
from typing import Annotated
from annotated_types import MaxLen
from modelcheck import *
@dataclass
class Job:
    n: int = 0
    owner: int | None = None
class S(Spec):
    xs: Annotated[list[int], MaxLen(3)] = [1, 3, 2]
    ys: Annotated[list[int], MaxLen(3)] = [2, 0, 1]
    high: int = 0
    lease: int | None = 1
    job: Job = Job(1, 1)
    jobs: Annotated[list[Job], MaxLen(2)] = [Job(1, 1), Job(2, 2)]
    out: int = 0
    done: bool = False
{helpers}
    @action
    def step(self, k: int):
        require(k in range(2) and not self.done)
        self.done = True
{body}
"""
HELPERS: Final = {
    "self.passed(": "def passed(self, value):\n    self.out += 1\n    return value",
    "self.guarded(": "def guarded(self, value):\n    require(self.done)\n    return value",
    "self.above(": "def above(self, n):\n    return n > self.high",
    "self.those(": (
        "def those(self, low, items):\n    for n in items:\n        if n > low:\n"
        "            yield n"
    ),
    "self.clear(": "def clear(self, job):\n    job.owner = None",
    "self.store(": "def store(self, items):\n    items[2] = self.guarded(0)",
}
SWAP: Final = "\n\ndef swap(self):\n    self.job = Job()\n    return 7"
ABOVE: Final = "for x in (n for n in self.xs if n > self.high):\n"
RETEST: Final = (
    "if {0} is not None:\n    for _ in range(2):\n        if {0} is not None:\n"
    "            self.out += 1\n        {1}"
)
STORE: Final = "    self.out += x\n    self.xs[{}] = self.passed(5)"
MOVE: Final = "held = self.jobs[{}]\nheld.n = self.move()\n\ndef move(self):\n    {}\n    return 7"
SHORTER: Final = "for x in (n for n in self.xs if n < len(self.ys)):\n"
RELEASE: Final = (
    "def release():\n    self.lease = None\nif self.lease is not None:\n    for x in range(2):\n"
    "        if self.lease is not None:\n            self.out += 1\n        {}"
)
TWO_CLAUSES: Final = "for x in (a + b for a in {} for b in {}):\n"
COMPILED: Final = {
    "result": f"{ABOVE}    self.high = self.passed(x)",
    "continue": f"{ABOVE}    if x == 1:\n        continue\n    self.high = self.passed(x)",
    "result in a helper": (
        f"{ABOVE}    self.raise_to(x)\n\ndef raise_to(self, x):\n    self.high = self.passed(x)"
    ),
    "inner loop": (
        "low = 0\nfor x in (n for n in self.xs if n > low):\n    self.out += x\n"
        "    for low in [x]:\n        pass"
    ),
    "unpacked": (
        "for a, b in ((n, self.high) for n in self.xs):\n    self.high = self.passed(a + b)"
    ),
    "rebound field": "for i, x in enumerate(self.xs):\n    self.out += x\n    self.xs = [0, 0, 0]",
    "rebound local": (
        "own = [1, 2, 3]\nfor a, b in pairwise(own):\n    self.out += a * b\n    own = [0, 0, 0]"
    ),
    "replaced owner": f"held = self.job\nheld.owner = 2\nheld.n = self.swap(){SWAP}",
    "replaced key": f"held = self.job\nheld.n = 2\nself.xs[held.n] = self.swap(){SWAP}",
    "negative index": MOVE.format(-1, "self.jobs[1] = Job()"),
    "last item": "self.jobs.pop()\n" + MOVE.format(-1, "self.jobs.append(Job())"),
    "field of an item": (
        "for x in (j.n for j in self.jobs):\n    self.out += x\n    self.jobs[1].n = self.passed(5)"
    ),
    "length": f"{SHORTER}    self.out += x\n    self.ys = self.passed([0])",
    "continue after a closure": RELEASE.format(
        "release()\n        if k:\n            continue\n        break"
    ),
    "closure": "def release():\n    self.lease = None\n" + RETEST.format("self.lease", "release()"),
    "test before a store": RETEST.format("self.job.owner", "self.job.owner = None"),
    "argument": "held = self.job\n" + RETEST.format("held.owner", "self.clear(held)"),
}
REFUSED: Final = {
    "later item": (
        "for i, x in enumerate(self.xs):\n    self.out += x\n    self.xs[2] = self.passed(0)"
    ),
    "inner position": (
        "for i, p in enumerate(chain(zip(self.ys, self.ys), zip(self.xs, self.xs))):\n"
        "    self.out += p[0]\n    self.xs[i] = self.passed(5)"
    ),
    "second operand": f"for x in chain(self.ys, self.xs):\n{STORE.format(0)}",
    "inner clause": TWO_CLAUSES.format("range(2)", "self.xs") + STORE.format(0),
    "outer clause": TWO_CLAUSES.format("self.xs", "range(2)") + STORE.format(1),
    "chained clause": TWO_CLAUSES.format("chain(self.ys, self.xs)", "range(2)") + STORE.format(0),
    "item of an outer clause": (
        "for x in (j.n + b for j in self.jobs for b in range(2)):\n"
        "    self.out += x\n    self.jobs[0].n = self.passed(5)"
    ),
    "item of a generator function": (
        "for x in self.twice():\n    self.out += x\n    self.jobs[0].n = self.passed(5)\n\n"
        "def twice(self):\n    for j in self.jobs:\n        for _ in range(2):\n"
        "            yield j.n"
    ),
    "position of two clauses": (
        "for i, x in enumerate(a + b for a in self.xs for b in range(2)):\n"
        "    self.out += x\n    if i < 3:\n        self.xs[i] = self.passed(5)"
    ),
    "shortened": f"{SHORTER}    self.out += x\n    self.ys.pop()",
    "next item": f"for i, x in enumerate(self.xs, 1):\n{STORE.format('i')}",
    "alias": (
        "alias = self.xs\nfor x in (n for n in self.ys if n < alias[2]):\n    self.out += 1\n"
        "    self.xs[2] = 0"
    ),
    "narrowed generator": (
        "if self.lease is not None:\n"
        "    for x in (n for n in self.xs if self.lease is not None):\n"
        "        self.lease = self.passed(None)"
    ),
}
HARMLESS: Final = {
    "own index": (
        "for i, x in enumerate(self.xs):\n    self.xs[i] = self.passed(x + 1)",
        "c9d8758f09bd",
    ),
    "chain": (
        (
            "for i, x in enumerate(chain(self.xs, self.ys)):\n    self.out += x\n    if i < 3:\n"
            "        self.xs[i] = self.passed(5)"
        ),
        "ee338195474f",
    ),
    "start": (f"for i, x in enumerate(self.xs, 1):\n{STORE.format('i - 1')}", "ec5d615499ee"),
    "first item": (f"for i, x in enumerate(self.xs):\n{STORE.format(0)}", "6e47ee767de0"),
    "two clauses": (TWO_CLAUSES.format("self.xs", "range(2)") + STORE.format(0), "49ac7fdc71d6"),
    "two clauses and a helper": (
        TWO_CLAUSES.format("self.xs", "range(2)")
        + "    self.put(x)\n\ndef put(self, n):\n    self.xs[0] = self.passed(n)",
        "4d1bf3593a4d",
    ),
    "same length": (f"{SHORTER}    self.ys[k] = self.passed(x)", "71106bd7675b"),
    "break after continue": (
        RELEASE.format("if k:\n            continue\n        release()\n        break"),
        "9200cbb0c17f",
    ),
    "item replaced before a break": (
        (
            "for j in self.jobs:\n    if j.n > 1:\n        continue\n    self.jobs[1].n = j.n\n"
            "    self.jobs[0] = Job()\n    self.out = j.n\n    break"
        ),
        "7331cdfa9e4e",
    ),
    "raise": (
        RELEASE.format("if x == 2:\n            release()\n            raise ValueError"),
        "43e4765e435e",
    ),
    "islice": (
        f"for i, x in enumerate(islice(self.xs, 1, 3)):\n{STORE.format('i')}",
        "166be4b141fc",
    ),
    "zipped range": (f"for i, x in zip(range(3), self.xs):\n{STORE.format('i')}", "ee5328377a33"),
    "conditional": (
        (
            "for i, x in enumerate(self.xs if k else self.ys):\n    self.out += x\n"
            "    self.xs[i] = self.passed(x + 1)"
        ),
        "44851daf5941",
    ),
    "sum of lists": (
        (
            "for x in (n for n in self.xs + self.ys if n > 0):\n    self.out += x\n"
            "    self.xs[2] = self.passed(0)"
        ),
        "63f77a2bb25c",
    ),
    "other index": (
        "for x in (n for n in self.xs if self.ys[1] < 9):\n    self.ys[0] = self.passed(x)",
        "82fc2291ade6",
    ),
    "unread field": (
        (
            "for x in (j.n for j in self.jobs):\n    self.out += x\n"
            "    self.jobs[1].owner = self.passed(5)"
        ),
        "c7bb53f2a73d",
    ),
    "other item": (MOVE.format(0, "self.jobs[1] = Job()"), "a4c1362953ae"),
    "append": ("self.jobs.pop()\n" + MOVE.format(0, "self.jobs.append(Job())"), "5abca9130ae5"),
    "return": (
        (
            "def release():\n    self.lease = None\nif self.lease is not None:\n"
            "    for x in range(2):\n        if k:\n            release()\n            return\n"
            "    self.out += self.lease"
        ),
        "a23dee1b469c",
    ),
    "own key": (
        "for n in (n for n in range(3) if self.xs[n] > 1):\n    self.xs[n] = self.passed(0)",
        "cebae48810ed",
    ),
    "break": (f"{ABOVE}    self.high = self.passed(x)\n    break", "2de35e299e83"),
    "first iterable": (
        "for x in (n for n in self.xs):\n    self.xs = self.passed([x])",
        "814d63ba4cb0",
    ),
    "copy": (
        "for x in (n for n in list(self.xs)):\n    self.xs[2] = self.passed(x)",
        "bd68243109bf",
    ),
    "argument": (
        "for x in self.those(self.high, self.xs):\n    self.high = self.passed(x)",
        "b30d36a6621a",
    ),
    "bound name": (
        "for x in (n for n in self.xs):\n    for n in [x]:\n        self.out += 1",
        "ee9044783e11",
    ),
    "other owner": (f"held = self.jobs[k]\nheld.n = self.swap(){SWAP}", "6a2793438ef1"),
    "other field": (
        "def note():\n    self.high = 1\n" + RETEST.format("self.lease", "note()"),
        "d08be54b182d",
    ),
    "same type": (
        "def renew():\n    self.lease = 2\n" + RETEST.format("self.lease", "renew()"),
        "2462502d3730",
    ),
    "unused narrowing": (
        (
            "def release():\n    self.lease = None\nself.lease = 1\nfor x in self.xs:\n"
            "    self.high, self.out = self.out, x\n    release()"
        ),
        "cbeef5aaea0e",
    ),
    "closure's result": (
        "def put():\n    own[0] = self.guarded(5)\nown = [1, 2]\nput()\nself.out = own[0]",
        "f94cb3e152eb",
    ),
}
"""Bodies that release 0.5.0 compiled rightly, with the start of the digest that it gave them."""


def spec_source(body: str) -> str:
    """Return a file whose spec `S` has the action `body`, and the helpers that this calls.

    A method of its own, if any, follows the body after a blank line.
    """
    body, _, own = body.partition("\n\n")
    helpers = [own]
    for call, helper in reversed(HELPERS.items()):
        if call in body + "".join(helpers):
            helpers.append(helper)
    return SPEC.format(helpers=indent("\n".join(helpers), " " * 4), body=indent(body, " " * 8))


def load(body: str, write: Write) -> LoadedSpec:
    return lower(load_spec_file(write("made.py", spec_source(body)), {}), "S")


@pytest.mark.parametrize("name", COMPILED)
def test_every_back_end_sees_the_write(name, write):
    spec = load(COMPILED[name], write)
    compare_ir(spec)
    compare_native(spec)


@pytest.mark.parametrize("name", REFUSED)
def test_a_stale_generator_that_cannot_be_fused_is_not_compiled(name, write):
    with pytest.raises(SpecError) as caught:
        load(REFUSED[name], write)
    assert {diagnostic.code for diagnostic in caught.value.diagnostics} <= {"MC181", "MC182"}


@pytest.mark.parametrize("name", HARMLESS)
def test_a_harmless_write_keeps_its_released_digest(name, write):
    body, digest = HARMLESS[name]
    assert module_digest(load(body, write).module).startswith(digest)


def test_a_fused_loop_over_a_starred_copy_keeps_its_digest(write):
    body = f"for x in (n for n in [*self.xs] if n):\n{STORE.format(1)}"
    assert module_digest(load(body, write).module).startswith("811daf061879")


@pytest.mark.parametrize(
    "body",
    [
        (
            "for job in (j for j in self.jobs if j.n > self.high):\n"
            "    self.high = self.passed(5)\n    job.n = 0"
        ),
        (
            "held = self.jobs[0]\nheld.n = self.move()\nself.out = held.n\n\n"
            "def move(self):\n    self.jobs[0] = Job()\n    return 7"
        ),
    ],
    ids=["fused loop", "inlined call"],
)
def test_a_body_that_release_0_5_left_to_the_python_tier_is_newly_compiled(body, write):
    assert load(body, write).is_newly_compiled


ITEM_THEN: Final = "for _ in self.jobs:\n    self.jobs[0].n += 1\n    {}"
RESIZED: Final = {
    "an item is removed": ITEM_THEN.format("self.jobs.pop()"),
    "an item is removed by a helper": (
        ITEM_THEN.format("self.drop()") + "\n\ndef drop(self):\n    del self.jobs[0]"
    ),
    "an item is removed in another branch": (
        "for _ in self.jobs:\n    if k:\n        self.jobs[0].n += 1\n"
        "    else:\n        self.jobs.pop()"
    ),
    "an item is replaced, and one removed": (
        ITEM_THEN.format("self.jobs[0] = Job()\n    self.jobs.pop()")
    ),
    "an item is removed, and stored again": ITEM_THEN.format("self.jobs[0] = self.jobs.pop(0)"),
    "the loop is over a helper's parameter": (
        "self.drain(self.jobs)\n\ndef drain(self, jobs):\n"
        "    for _ in jobs:\n        self.jobs.pop()"
    ),
    "a key is added": (
        "table = {0: Job()}\nfor _ in table.values():\n    table[0].n += 1\n    table[k] = Job()"
    ),
}
SAME_SIZE: Final = {
    "an item is replaced": (ITEM_THEN.format("self.jobs[1] = Job()"), "0b3d3dd3c1d2"),
    "the loop ends after a removal": (
        ITEM_THEN.format("self.jobs.pop()\n    break"),
        "d04618accd55",
    ),
    "the loop is over a copy": (
        "for _ in self.jobs.copy():\n    self.jobs[0].n += 1\n    self.jobs.pop()",
        "43e1ae7803d5",
    ),
}
"""Their harmless twins, with the start of the digest that release 0.6.0 gave them."""


@pytest.mark.parametrize("name", RESIZED)
def test_a_loop_that_resizes_its_collection_of_objects_is_not_compiled(name, write):
    with pytest.raises(SpecError) as caught:
        load(RESIZED[name], write)
    assert {diagnostic.code for diagnostic in caught.value.diagnostics} == {"MC182"}


@pytest.mark.parametrize("name", SAME_SIZE)
def test_a_loop_that_mutates_an_item_compiles_if_it_sees_no_other_size(name, write):
    body, digest = SAME_SIZE[name]
    spec = load(body, write)
    compare_ir(spec)
    compare_native(spec)
    assert module_digest(spec.module).startswith(digest)


REBOUND: Final = (
    "old = self.xs\nfor _, x in enumerate(self.xs):\n    self.out += x\n    self.xs = [0]\n    {}"
)


@pytest.mark.parametrize("write_to_old", ["old.pop()", "old[2] = 9"])
def test_a_loop_that_mutates_the_old_operand_of_enumerate_is_not_compiled(write_to_old, write):
    with pytest.raises(SpecError) as caught:
        load(REBOUND.format(write_to_old), write)
    assert {diagnostic.code for diagnostic in caught.value.diagnostics} == {"MC181"}


def test_a_loop_may_read_the_old_operand_of_enumerate(write):
    spec = load(REBOUND.format("self.high = len(old)\n    self.ys[2] = 9"), write)
    compare_ir(spec)
    compare_native(spec)


def calling(arguments: str, parameters: str, *lines: str) -> str:
    """Return a body that calls a method of its own, which has the `lines`."""
    body = indent("\n".join(lines), " " * 4)
    return f"self.helper({arguments})\n\ndef helper(self, {parameters}):\n{body}"


ONE_OBJECT_TWO_NAMES: Final = {
    "removed through the field": calling(
        "self.jobs", "jobs", "job = jobs[0]", "del self.jobs[0]", "job.n += 5"
    ),
    "replaced through the field": calling(
        "self.jobs", "jobs", "job = jobs[0]", "self.jobs[0] = Job()", "job.n += 5"
    ),
    "moved through the parameter": calling(
        "self.jobs", "jobs", "job = self.jobs[0]", "jobs.reverse()", "self.out = job.n"
    ),
    "removed through another parameter": calling(
        "self.jobs, self.jobs", "jobs, others", "job = jobs[0]", "del others[0]", "job.n += 5"
    ),
    "no longer the last item": calling(
        "self.jobs",
        "jobs",
        *("jobs.clear()", "job = Job()", "jobs.append(job)", "self.jobs.append(Job())"),
        "job.n = 7",
    ),
    "in a local whose place depends on an argument": calling(
        "self.job, False",
        "other, is_new",
        *("jobs = self.jobs", "for _ in range(2):", "    if is_new:", "        jobs = [Job()]"),
        *("job = jobs[0]", "del self.jobs[0]", "job.n += other.n"),
    ),
    "in a temporary list": "due = [job for job in self.jobs if job.n]\ndue[0].n += 1\n"
    + calling(
        "self.jobs", "jobs", "held = list(jobs)", "self.jobs.reverse()", "self.out = held[0].n"
    ),
    "the argument is another list": calling(
        "[Job(3)]", "jobs", "job = jobs[0]", "del self.jobs[0]", "job.n += 5", "self.out = job.n"
    ),
}


@pytest.mark.parametrize("name", ONE_OBJECT_TWO_NAMES)
def test_a_reference_in_an_inlined_helper_stays_with_its_object(name, write):
    spec = load(ONE_OBJECT_TWO_NAMES[name], write)
    compare_ir(spec)
    compare_native(spec)


def test_a_helper_that_moves_an_object_between_two_fields_keeps_its_released_digest(write):
    lines = ("job = source[0]", "job.n += 1", "target.append(job)", "del source[0]")
    source = spec_source(calling("self.jobs, self.finished", "source, target", *lines))
    field = "    finished: Annotated[list[Job], MaxLen(2)] = []\n"
    path = write("made.py", source.replace("    out: int", f"{field}    out: int"))
    spec = lower(load_spec_file(path, {}), "S")
    compare_ir(spec)
    assert module_digest(spec.module).startswith("3c1945d14232")


def test_an_argument_in_a_field_may_leave_it_through_another_argument(write):
    lines = ("self.jobs = rows.pop(0)", "job = row[0]", "del self.jobs[0]", "job.n += 5")
    source = spec_source("rows = self.rows\n" + calling("self.rows[0], rows", "row, rows", *lines))
    row = "Annotated[list[Job], MaxLen(2)]"
    field = f"    rows: Annotated[list[{row}], MaxLen(1)] = [[Job(3), Job(4)]]\n"
    path = write("made.py", source.replace("    out: int", f"{field}    out: int"))
    compare_ir(lower(load_spec_file(path, {}), "S"))
