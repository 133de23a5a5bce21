"""The layout that people write: several specs in a file, class constants, component fields."""

from __future__ import annotations

import json
from pathlib import Path
from typing import Any

import pytest
from support.sample_specs import replace_once

from modelcheck import check
from modelcheck.cli.main import run

HEAD = """\
from typing import ClassVar, Final

from modelcheck import *
"""
BUG = """
class Bug(Spec):
    FIXED = False
    n: int = 0

    @action
    def add(self):
        self.n = (self.n + 1) % (2 if self.FIXED else 3)

    @invariant
    def is_bit(self):
        return self.n < 2
"""
FIX = """
class Fix(Bug):
    FIXED = True

    @invariant
    def is_natural(self):
        return self.n >= 0
"""
RETRY = """
class Retry(Spec):
    LIMIT = 2
    TOTAL = LIMIT + 1
    left: int = LIMIT
    sent: int = 0

    @action
    def send(self):
        require(self.left > 0)
        self.left -= 1
        self.sent += 1

    @final
    def is_spent(self):
        return self.sent == self.LIMIT == self.TOTAL - 1

    @invariant
    def polite(self):
        return self.sent < 3
"""
BUDGET = """
class Budget(Component):
    def __init__(self, tokens: int) -> None:
        self.tokens = tokens

    def take(self) -> None:
        require(self.tokens > 0)
        self.tokens -= 1


class Spender(Spec):
    first: Budget = Budget(2)
    second: Budget = Budget(1)

    @action
    def spend(self, is_first: bool):
        if is_first:
            self.first.take()
        else:
            self.second.take()

    @final
    def is_spent(self):
        return self.first.tokens + self.second.tokens == 0
"""
CLOCK = """
class Clock(Component):
    def __init__(self):
        self.n = 0

    def reset(self):
        self.n = 0

    @action
    def tick(self):
        self.n = (self.n + 1) % 3
"""
POOL = """
class Pool(Spec):
    WORKERS = 2
    CRASHES = 0
    n: int = 0

    @process(range(WORKERS), crashes=CRASHES)
    def worker(self, i):
        yield "add"
        self.n += self._step()

    def _step(self):
        return 1

    @invariant
    def few(self):
        return self.n < 3
"""
Capture = pytest.CaptureFixture[str]


@pytest.fixture(autouse=True)
def folder(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.chdir(tmp_path)


@pytest.fixture
def write_spec(write):
    def fill_in(text: str) -> None:
        write("s.py", HEAD + text)

    return fill_in


def reports(capsys: Capture, *words: str, spec: str = "s.py") -> dict[str, Any]:
    run(["check", spec, *words, "--json"])
    found = [json.loads(line) for line in capsys.readouterr().out.splitlines()]
    by_class = {report["spec"].rpartition("::")[2]: report for report in found}
    assert len(by_class) == len(found)
    return by_class


def codes(capsys: Capture, *words: str) -> dict[str, int]:
    found = reports(capsys, *words, "--engine", "python")
    return {name: report["exit_code"] for name, report in found.items()}


# --- Several specs in a file.


def test_each_spec_is_checked_and_gets_a_last_line(capsys: Capture, write_spec) -> None:
    write_spec(BUG + FIX)
    assert run(["check", "s.py", "--engine", "python"]) == 12
    lines = capsys.readouterr().out.splitlines()
    assert lines[0] == "s.py::Bug"
    assert lines[-4:-2] == ["s.py::Bug: violated (is_bit)", "s.py::Fix: holds"]


def test_a_rejected_spec_does_not_stop_the_others(capsys: Capture, write_spec) -> None:
    write_spec("class Empty(Spec): ...\n" + RETRY)
    assert run(["check", "s.py", "--engine", "python"]) == 150
    lines = capsys.readouterr().out.splitlines()
    assert lines[-4:-2] == ["s.py::Empty: not checked (see above)", "s.py::Retry: holds"]


@pytest.mark.thorough
@pytest.mark.parametrize(
    ("words", "expected"),
    [
        (("--property", "is_natural"), {"Fix": 0}),
        (("--property", "is_natural", "--property", "is_bit"), {"Bug": 12, "Fix": 0}),
        (("--property", "absent"), {"Bug": 2, "Fix": 2, "Retry": 2}),
        (("-p", "LIMIT=3"), {"Bug": 12, "Fix": 0, "Retry": 12}),
        (("-p", "FIXED=true"), {"Bug": 0, "Fix": 0, "Retry": 0}),
        (("-p", "FIXED=false"), {"Bug": 12, "Fix": 12, "Retry": 0}),
        (("-p", "Fix.FIXED=false", "-p", "FIXED=true"), {"Bug": 0, "Fix": 12, "Retry": 0}),
        (("--variant", "all"), {"Bug": 12, "Fix": 0, "Undone": 0, "Retry": 0}),
        (("--variant", "Undone"), {"Bug": 12, "Fix": 0, "Undone": 0, "Retry": 0}),
    ],
)
def test_an_option_applies_to_the_specs_that_it_fits(
    words: tuple[str, ...], expected: dict[str, int], capsys: Capture, write_spec
) -> None:
    write_spec(
        BUG + FIX + RETRY + '@variant(breaks="is_bit")\nclass Undone(Fix):\n    FIXED = False\n'
    )
    assert codes(capsys, *words) == expected


@pytest.mark.mostly_thorough
@pytest.mark.parametrize(
    ("base", "members"),
    [
        (BUG.replace("    FIXED = False\n", ""), "FIXED = {}"),
        (BUG.replace("FIXED = False", "FIXED: ClassVar[bool]"), "FIXED = {}"),
        (
            "class Bug(Spec):\n    n: int = 0\n" + BUG[BUG.index("    @invariant") :],
            "@action\n    def add(self): self.n = 1 if {} else 2",
        ),
    ],
)
def test_an_incomplete_base_is_skipped(
    base: str, members: str, capsys: Capture, write_spec
) -> None:
    old, new = members.format(False), members.format(True)
    write_spec(f"{base}\nclass Old(Bug):\n    {old}\nclass New(Bug):\n    {new}\n")
    assert codes(capsys) == {"Old": 12, "New": 0}


@pytest.mark.parametrize(
    "text",
    [
        replace_once(BUG, "(2 if self.FIXED else 3)", "(self._two() if self.FIXED else 3)")
        + "class Fix(Bug):\n    FIXED = True\n    def _two(self): return 2\n",
        replace_once(BUG, "    @action", "    def _wrap(self): self.n %= self.SIZE\n    @action")
        + "class Fix(Bug):\n    SIZE = 2\n    @action\n    def wrap(self): self._wrap()\n",
        """
import parts
class Bug(Spec):
    clock: parts.Clock = parts.Clock()
    @invariant
    def is_bit(self): return self.clock.n < 2
class Fix(Bug):
    @action
    def reset(self): self.clock.reset()
""",
    ],
    ids=["behind a switch", "in an unused helper", "actions of a component"],
)
def test_a_base_that_can_run_is_not_skipped(text: str, capsys: Capture, write_spec) -> None:
    Path("parts.py").write_text(HEAD + CLOCK)
    write_spec(text)
    assert run(["check", "s.py", "--engine", "python"]) != 0
    output = capsys.readouterr()
    assert "skipped" not in output.err
    assert "s.py::Bug" in output.out + output.err


@pytest.mark.thorough
@pytest.mark.parametrize(
    ("before", "member"),
    [
        ("@dataclass", "rows: list[int] = field(default_factory=list)"),
        ("def clear(box): box.rows = []", "def __init__(self): clear(self)"),
    ],
)
def test_a_base_that_creates_a_field_indirectly_is_not_skipped(before, member, capsys, write_spec):
    write_spec(
        f"""
from dataclasses import dataclass, field
{before}
class Outbox(Spec):
    rows: list[int]
    {member}
    @action
    def insert(self):
        require(len(self.rows) < 2)
        self.rows.append(1)
class Flushed(Outbox):
    @action
    def flush(self): self.rows = []
""".replace("rows: list[int]\n    rows", "rows")
    )
    assert codes(capsys) == {"Outbox": 11, "Flushed": 0}


@pytest.mark.parametrize(
    ("alias", "base"),
    [
        ("", "Retry[int]"),
        ("Base = Retry", "Base"),
        ("Base = Retry[T]\nBase = Base[int]", "Base"),
        ("", "Retry if T else Spec"),
    ],
)
def test_a_parameter_sets_an_override_however_the_base_is_named(alias, base, capsys, write_spec):
    generic = replace_once(RETRY, "(Spec)", "(Spec, Generic[T])")
    write_spec(f"""
from typing import Generic, TypeVar
T = TypeVar("T")
{generic}
{alias}
class Once({base}):
    LIMIT = 1
    TOTAL = LIMIT + 1
    left: int = LIMIT
""")
    assert codes(capsys, "-p", "LIMIT=3") == {"Retry": 12, "Once": 12}


@pytest.mark.thorough
def test_a_variant_of_a_skipped_base_is_checked(capsys: Capture, write_spec) -> None:
    base = replace_once(BUG, "    FIXED = False\n", "")
    write_spec(base + FIX + '@variant(breaks="is_bit")\nclass Old(Bug):\n    FIXED = False\n')
    assert codes(capsys, "--variant", "all") == {"Fix": 0, "Old": 0}
    assert codes(capsys, "--variant", "Old") == {"Fix": 0, "Old": 0}


def test_a_command_for_one_spec_says_how_to_name_it(capsys: Capture, write_spec) -> None:
    write_spec(BUG + FIX)
    assert run(["check", "s.py", "--graph", "s.dot"]) == 150
    assert "name it, as in `s.py::Bug`" in capsys.readouterr().err


@pytest.mark.thorough
def test_each_spec_has_a_store_of_its_own(capsys: Capture, write_spec) -> None:
    write_spec(BUG + FIX)
    assert [x["exit_code"] for x in reports(capsys, "--store", "states").values()] == [12, 0]
    assert {path.name for path in Path("states").iterdir()} == {"Bug", "Fix"}


@pytest.mark.thorough
@pytest.mark.parametrize("manifest", [None, 'holds = ["polite"]\n'])
def test_the_gate_records_and_checks_each_spec(
    manifest: str | None, capsys: Capture, write_spec
) -> None:
    write_spec(RETRY + BUG + FIX)
    if manifest is not None:
        Path("s.toml").write_text(manifest)
        assert run(["gate", "s.py"]) == 14
        assert "the spec `Fix` of `s.py` is not in the manifest" in str(capsys.readouterr())
    assert run(["gate", "s.py", "--write", "--yes"]) == 0
    assert run(["gate", "s.py"]) == 0
    write_spec(RETRY + BUG + replace_once(FIX, "True", "False"))
    assert run(["gate", "s.py"]) == 14
    write_spec(RETRY)
    assert run(["gate", "s.py"]) == 14
    assert run(["gate", "s.py", "--write", "--yes"]) == 0
    assert "specs" not in Path("s.toml").read_text()
    assert run(["gate", "s.py"]) == 0


# --- Constants of a class.


@pytest.mark.parametrize("engine", ["python", pytest.param("native", marks=pytest.mark.thorough)])
@pytest.mark.parametrize("annotation", ["", ": Final", ": ClassVar[int]", ": int"])
def test_a_class_constant_is_set_with_all_that_derives_from_it(
    annotation: str, engine: str, capsys: Capture, write_spec
) -> None:
    write_spec(replace_once(RETRY, "LIMIT = 2", f"LIMIT{annotation} = 2"))
    report = reports(capsys, "-p", "LIMIT=1", "--engine", engine)["Retry"]
    assert (report["exit_code"], report["distinct"]) == (0, 2)
    assert (report["parameters"], report.get("constants")) == ({"LIMIT": 1}, None)


@pytest.mark.parametrize(
    ("words", "model"),
    [
        ((), "LIMIT=5  Retry.LIMIT=2;"),
        (("-p", "LIMIT=7"), "LIMIT=7  Retry.LIMIT=2;"),
        (("-p", "Retry.LIMIT=1"), "LIMIT=5  Retry.LIMIT=1;"),
    ],
)
def test_a_parameter_of_the_module_keeps_its_name(
    words: tuple[str, ...], model: str, capsys: Capture, write_spec
) -> None:
    write_spec("LIMIT = 5\n" + replace_once(RETRY, "sent < 3", "sent < LIMIT"))
    assert run(["check", "s.py", *words, "--engine", "python"]) == 0
    assert model.split() == capsys.readouterr().out.partition("model")[2].split()[:2]


@pytest.mark.thorough
def test_a_variant_keeps_the_constant_that_it_overrides(capsys: Capture, write_spec) -> None:
    write_spec(BUG + '@variant(breaks="is_bit")\nclass Undone(Bug):\n    FIXED = False\n')
    found = reports(capsys, "-p", "FIXED=true", "--variant", "all", "--engine", "python")
    assert [report["exit_code"] for report in found.values()] == [0, 0]
    assert found["Undone"]["constants"] == {"Undone.FIXED": False}


def test_an_override_that_is_computed_from_the_constant_follows_it(
    capsys: Capture, write_spec
) -> None:
    write_spec(RETRY + "class More(Retry):\n    LIMIT = Retry.LIMIT + 1\n")
    report = reports(capsys, "-p", "LIMIT=1", "--engine", "python", spec="s.py::More")["More"]
    assert (report["parameters"], report["constants"]) == ({"LIMIT": 1}, {"More.LIMIT": 2})


def test_a_value_that_the_option_does_not_reach_is_reported(capsys: Capture, write_spec) -> None:
    other = replace_once(RETRY, "LIMIT = 2", "LIMIT = Settings.LIMIT")
    write_spec("class Settings:\n    LIMIT = 2\n" + other + "class One(Retry):\n    LIMIT = 1\n")
    report = reports(capsys, "-p", "LIMIT=5", "--engine", "python", spec="s.py::Retry")["Retry"]
    assert report["constants"] == {"Retry.LIMIT": 2}


def test_a_subclass_of_a_qualified_import_has_class_constants(capsys: Capture, write_spec) -> None:
    Path("base.py").write_text(HEAD + BUG)
    write_spec("import base\n" + replace_once(FIX, "(Bug)", "(base.Bug)"))
    assert codes(capsys, "-p", "FIXED=false") == {"Fix": 12}


@pytest.mark.thorough
@pytest.mark.parametrize("engine", ["python", pytest.param("native", marks=pytest.mark.thorough)])
@pytest.mark.parametrize("head", ["", "from __future__ import annotations\nWORKERS = 9\n"])
def test_a_class_constant_sizes_a_process(head: str, engine: str, capsys: Capture) -> None:
    idle = "class Idle(Pool):\n    def _step(self):\n        return 0\n"
    Path("s.py").write_text(head + HEAD + POOL + idle)

    def results(*words: str) -> list[tuple[int, int]]:
        found = reports(capsys, *words, "--keep-going", "--engine", engine).values()
        return [(report["exit_code"], report["distinct"]) for report in found]

    assert results() == [(0, 2**2), (0, 2**2)]
    assert results("-p", "Pool.WORKERS=3") == [(12, 2**3), (0, 2**3)]
    assert results("-p", "CRASHES=1") == [(0, 2**2 + 2 * 2)] * 2


def test_an_iterator_in_the_class_cannot_identify_processes(capsys: Capture, write_spec) -> None:
    write_spec(replace_once(POOL, "= 2", "= iter([0, 1])").replace("range(WORKERS)", "WORKERS"))
    assert run(["check", "s.py"]) == 150
    assert "a process needs a collection, not an iterator" in capsys.readouterr().err


def test_a_subclass_cannot_resize_an_inherited_process(capsys: Capture, write_spec) -> None:
    write_spec(POOL + "class Large(Pool):\n    WORKERS = 3\n")
    assert run(["check", "s.py::Large"]) == 150
    assert "overriding `WORKERS` does not change the process `worker`" in capsys.readouterr().err


def test_a_default_is_reported_but_is_not_a_parameter_of_stored_files(
    capsys: Capture, write_spec
) -> None:
    write_spec(BUG + FIX)
    found = reports(capsys, "--engine", "python").values()
    assert [(x["parameters"], x["constants"]) for x in found] == [
        ({}, {"FIXED": False}),
        ({}, {"FIXED": True}),
    ]


@pytest.mark.parametrize(("name", "code"), [("sent", "MC111"), ("TOTAL", "MC118")])
def test_a_field_or_a_computed_constant_cannot_be_set(
    name: str, code: str, capsys: Capture, write_spec
) -> None:
    write_spec(replace_once(RETRY, "sent: int", "sent"))
    assert run(["check", "s.py", "-p", f"{name}=1"]) == 2
    assert code in capsys.readouterr().err


@pytest.mark.thorough
def test_other_commands_set_a_class_constant(write_spec) -> None:
    write_spec(RETRY)
    assert check("s.py", parameters={"LIMIT": 3}).verdict == "violated"
    assert run(["sweep", "s.py", "-p", "LIMIT=1..2"]) == 0
    assert run(["sweep", "s.py", "-p", "LIMIT=2..3"]) == 12
    assert run(["check", "s.py", "-p", "LIMIT=3", "--report", "json", "-o", "r.json"]) == 12
    assert run(["replay", "s.py", "r.json"]) == 0  # allowed only with the saved value
    # The compiler folds it, so a proof would hold for one value only.
    assert run(["prove", "s.py", "-p", "LIMIT=2", "--for-all", "LIMIT"]) == 2


# --- Fields of a component.


@pytest.mark.thorough
@pytest.mark.parametrize(
    "text",
    [
        BUDGET,
        BUDGET.replace("(Component):\n", "(Component):\n    tokens: int\n"),
        BUDGET.replace("self.tokens = tokens", "self.tokens: int = tokens"),
        BUDGET.replace("tokens: int)", "size: int)").replace("= tokens", "= size"),
    ],
    ids=["plain", "declared", "annotated", "renamed"],
)
def test_an_assigned_argument_of_a_component_is_a_field(
    text: str, capsys: Capture, write_spec
) -> None:
    write_spec(text)
    report = reports(capsys, "--engine", "native")["Spender"]
    assert (report["exit_code"], report["distinct"]) == (0, 3 * 2)


@pytest.mark.thorough
def test_a_field_that_starts_from_a_mutable_argument_is_left_to_python(
    capsys: Capture, write_spec
) -> None:
    text = BUDGET.replace("tokens: int", "tokens: list[int]").replace("s > 0", "s")
    text = text.replace("-= 1", "= self.tokens[1:]").replace("== 0", "== []")
    write_spec(text.replace("Budget(2)", "Budget([1, 2])").replace("Budget(1)", "Budget([1])"))
    report = reports(capsys)["Spender"]
    assert (report["exit_code"], report["distinct"], report["engine"]) == (0, 3 * 2, "python")


@pytest.mark.thorough
@pytest.mark.parametrize("engine", ["python", pytest.param("native", marks=pytest.mark.thorough)])
def test_a_class_constant_may_be_the_argument_of_a_component(
    engine: str, capsys: Capture, write_spec
) -> None:
    text = replace_once(BUDGET, "first: Budget = Budget(2)", "N = 2\n    first: Budget = Budget(N)")
    write_spec(text)
    report = reports(capsys, "-p", "N=3", "--engine", engine)["Spender"]
    assert (report["exit_code"], report["distinct"]) == (0, 4 * 2)


@pytest.mark.thorough
def test_each_spec_of_a_file_says_that_it_is_not_compiled(capsys, write_spec):
    write_spec(replace_once(BUG, "n: int = 0", "n: int = 0\n    ratio: float = 0.5") + FIX)
    run(["check", "s.py"])
    notes = capsys.readouterr().err
    assert "Bug is not compiled" in notes
    assert "Fix is not compiled, for the same reasons" in notes
