"""Pasting the code of a help, with its imports, gives a spec that compiles.

`test_pages.py` applies one help for every code; these are the helps that are built from the spec.
"""

from __future__ import annotations

import re
from pathlib import Path

import pytest

from modelcheck.commands.common.loader import prepare_single_spec
from modelcheck.source.diagnostic import Diagnostic, SpecError

SPEC = """\
import random
from dataclasses import dataclass
from typing import NamedTuple

from modelcheck.lang import Spec, Symmetric, action, always, init, temporal


class Value(Symmetric, size=2): ...


class Cert(NamedTuple):
    view: int
    value: Value


@dataclass(frozen=True)
class Job:
    owner: int
    done: bool


class Example(Spec):
    certs: set[Cert]
    jobs: dict[int, Job]
    safe: Value | None
    n: int

    @init
    def start(self) -> None:
        self.certs = set()
        self.jobs = {0: Job(0, False)}
        self.safe = None
        self.n = 0

    @action
    def step(self) -> None:
        self.n = 1
"""


def diagnostics(text: str, folder: Path) -> tuple[Diagnostic, ...]:
    (folder / "spec.py").write_text(text, encoding="utf-8")
    try:
        return prepare_single_spec(str(folder / "spec.py"), ()).loaded.reasons
    except SpecError as error:
        return error.diagnostics


@pytest.mark.parametrize(
    ("addition", "blank"),
    [
        ("        self.safe = «max(self.certs, key=lambda c: c.view)».value", None),
        ("        job = self.jobs[0]\n        «job.done = True»", ("...", "True")),
        ("        self.n = «random.randint(0, 1)»", ("options", "(0, 1)")),
        ("        self.n = 1 if «reversed([1])» else 0", None),
        ("    @action\n    def add(self, i: int):\n        «pass»\n        self.n = i", None),
        (
            "    @temporal\n    def f(self, i: int):\n     «pass»\n     return always(lambda: i)",
            None,
        ),
    ],
)
def test_the_code_in_a_help_compiles_in_place_of_the_marked_code(
    addition: str, blank: tuple[str, str] | None, tmp_path: Path
) -> None:
    text = f"{SPEC}{addition}\n"
    (diagnostic,) = diagnostics(re.sub("[«»]", "", text), tmp_path)
    code = re.findall("`([^`]+)`", diagnostic.help)[0]
    fixed = re.sub("«.*»", code if blank is None else code.replace(*blank), text)
    assert diagnostics("\n".join([*diagnostic.imports, fixed]), tmp_path) == ()
