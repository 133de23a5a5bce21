"""Pasting the code of a help, with its imports, gives a spec that compiles.

`test_pages.py` applies one help for every code.  `helps.txt` has the others, as paragraphs:

    ? write `add`                    a part of the help
    self.seen.«append→add»(a)        the code, before and after following the help

A line belongs to an action, or with `>` to the class, or with `^` to the module; `⏎` starts another
line of the same kind.  A case gets the imports that it needs before the change, and afterwards also
those that the help names.
"""

from __future__ import annotations

import re
from pathlib import Path

import pytest

from modelcheck.commands.common.loader import prepare_single_spec
from modelcheck.frontend.syntax.language_imports import import_statement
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

CASES = (Path(__file__).parent / "helps.txt").read_text(encoding="utf-8").strip().split("\n\n")
TEMPLATE = """\
from typing import NewType
class Node(Symmetric, size=2): ...
class Phase(Enum): IDLE, BUSY = 0, 1
class Vote(NamedTuple): node: Node; yes: bool
{module}
class Example(Spec):
{members}
    @init
    def start(self): self.vote = Vote(oneof(Node), True)
    @action
    def step(self, a: Node, b: Node):
        pass
{action}
"""
FIELDS = {
    "n": "int = 0",
    "phase": "Phase = Phase.IDLE",
    "owner": "Node | None = None",
    "seen": "set[Node] = set()",
    "others": "set[Node] = set()",
    "numbers": "set[int] = set()",
    "fixed": "frozenset[Node] = frozenset()",
    "queue": "list[int] = []",
    "line": "deque[int] = deque()",
    "table": "dict[Node, int] = {}",
    "map": "Map[Node, int] = Map()",
    "bag": "Counter[Node] = Counter()",
}


def case_spec(code: str, *, is_fixed: bool) -> str:
    """Return the spec for the code of a case, with the fields that it uses, without imports."""
    lines = [f">{name}: {FIELDS[name]}" for name in FIELDS if f"self.{name}" in code]
    for line in re.sub("«(.*?)→(.*?)»", r"\2" if is_fixed else r"\1", code).splitlines():
        mark = line[:1] if line.startswith(("^", ">")) else ""
        lines += line.replace("⏎", f"\n{mark}").splitlines()
    return TEMPLATE.format(
        module="\n".join(x[1:] for x in lines if x[0] == "^"),
        members="\n".join(f"    {x[1:]}" for x in [">vote: Vote", *lines] if x[0] == ">"),
        action="\n".join(f"        {x}" for x in lines if x[0] not in "^>"),
    )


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


@pytest.mark.parametrize("case", CASES, ids=[each.split("\n")[0][2:] for each in CASES])
def test_following_a_help_gives_a_spec_that_compiles(case: str, tmp_path: Path) -> None:
    heading, code = case.split("\n", 1)
    before = case_spec(code, is_fixed=False)
    names = sorted(set(re.findall(r"(?<![\w.])\w+", before)))
    imports = [*filter(None, map(import_statement, names))]
    helps = [each.help for each in diagnostics("\n".join([*imports, before]), tmp_path)]
    assert any(heading.removeprefix("? ") in each for each in helps), helps
    imports += re.findall(r"`((?:from \S+ )?import [^`]+)`", " ".join(helps))
    assert diagnostics("\n".join([*imports, case_spec(code, is_fixed=True)]), tmp_path) == ()
