"""Compiled code follows CPython when a write changes what the compiler has relied on."""

from __future__ import annotations

from random import Random
from typing import Final

import pytest
from fuzz.stale_facts import GENERATORS, spec_source
from support.fixtures import Write
from support.fuzzing import IS_FUZZING, fuzz_spec_count
from support.oracles.one_step import compare_ir, compare_native

from modelcheck.compiler.pipeline import LoadedSpec, lower
from modelcheck.ir.digest import module_digest
from modelcheck.loader.spec_file import load_spec_file
from modelcheck.source.diagnostic import SpecError

pytestmark = pytest.mark.thorough_except("result", "own index")

SWAP: Final = "\n\ndef swap(self):\n    self.job = Job()\n    return 7"
ABOVE: Final = "for x in (n for n in self.xs if n > self.high):\n"
RETEST: Final = (
    "if {0} is not None:\n    for _ in range(2):\n        if {0} is not None:\n"
    "            self.out += 1\n        {1}"
)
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
    "closure": "def release():\n    self.lease = None\n" + RETEST.format("self.lease", "release()"),
    "test before a store": RETEST.format("self.job.owner", "self.job.owner = None"),
    "argument": "held = self.job\n" + RETEST.format("held.owner", "self.clear(held)"),
}
REFUSED: Final = {
    "later item": (
        "for i, x in enumerate(self.xs):\n    self.out += x\n    self.xs[2] = self.passed(0)"
    ),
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


@pytest.mark.parametrize("kind", GENERATORS)
def test_generated_actions_follow_cpython_or_are_not_compiled(kind, write):
    count, compiled = fuzz_spec_count(20), 0
    for seed in range(count):
        body = GENERATORS[kind](Random(seed))  # noqa: S311  # test data
        try:
            spec = load(body, write)
        except SpecError:
            continue
        compiled += 1
        print(body, end="\n\n")  # noqa: T201  # shown on a failure
        compare_ir(spec)
        if kind == "lazy_loop" or IS_FUZZING:  # The others are faults of the IR.
            compare_native(spec)
    assert compiled >= count // 2
