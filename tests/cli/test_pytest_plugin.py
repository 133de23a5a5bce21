"""The pytest plugin, which collects specs, claims and variants as tests."""

from __future__ import annotations

import ast
import warnings
from dataclasses import dataclass, field
from pathlib import Path

import pytest

from modelcheck.api.worker import handle_request
from modelcheck.runner.request import CheckRequest
from modelcheck.testing import plugin
from modelcheck.testing.collector import parse_marks

SPEC = '''
"""Lamps."""

import pytest
from modelcheck.lang import Spec, Symmetric, action, cover, init, invariant, require, variant

pytestmark = [pytest.mark.quick, pytest.mark.parameters(Lamp=3)]


class Lamp(Symmetric, size=2):
    """A lamp."""


class Room(Spec):
    """At most one lamp is on."""

    on: set[Lamp]

    @init
    def start(self) -> None:
        self.on = set()

    @action
    def switch_on(self, lamp: Lamp) -> None:
        require(len(self.on) == 0)
        self.on.add(lamp)

    @action
    def switch_off(self, lamp: Lamp) -> None:
        self.on.discard(lamp)

    @invariant
    def few(self) -> bool:
        return len(self.on) <= 1

    @invariant
    def never(self) -> bool:
        return len(self.on) <= 0

    @cover
    def light(self) -> bool:
        return len(self.on) == 1


@variant(breaks=("few", "never"))
class Bright(Room):
    """Switch on whatever else is on."""

    @action
    def switch_on(self, lamp: Lamp) -> None:
        self.on.add(lamp)


@variant(breaks="few")
class Dark(Room):
    """Nothing is ever on."""

    @action
    def switch_on(self, lamp: Lamp) -> None:
        require(False)
'''


HELPERS = """
import modelcheck

def base():
    raise SystemExit("this file is not a spec, and is not executed to see")

class Helper(base()):
    pass
"""


@dataclass
class Recorder:
    """A pytest plugin that records outcomes, collection errors and warnings."""

    failed: dict[str, str] = field(default_factory=dict)
    passed: list[str] = field(default_factory=list)
    collection_errors: list[str] = field(default_factory=list)
    warned: list[str] = field(default_factory=list)

    def pytest_warning_recorded(self, warning_message: warnings.WarningMessage) -> None:
        self.warned.append(str(warning_message.message))

    def pytest_collectreport(self, report: pytest.CollectReport) -> None:
        if report.failed:
            self.collection_errors.append(report.longreprtext)

    def pytest_runtest_logreport(self, report: pytest.TestReport) -> None:
        name = report.nodeid.rpartition("/")[2]
        if report.failed:
            self.failed[name] = report.longreprtext
        elif report.when == "call":
            self.passed.append(name)


@pytest.fixture
def requests(monkeypatch: pytest.MonkeyPatch) -> list[CheckRequest]:
    """Run checks in this process, which is faster, and return the list of requests."""
    received: list[CheckRequest] = []

    def run_in_process(request: CheckRequest) -> object:
        received.append(request)
        return handle_request(request)

    monkeypatch.setattr("modelcheck.testing.collector.run_in_child", run_in_process)
    return received


def run_pytest(folder: Path, *arguments: str) -> Recorder:
    recorder = Recorder()
    disabled = ("modelcheck", "cacheprovider", "hypothesispytest", "unraisableexception")
    always = [word for each in disabled for word in ("-p", f"no:{each}")]
    config = folder / "pytest.ini"
    if not config.exists():
        config.write_text("[pytest]\nmarkers = quick: fast\n")
    pytest.main([*always, "-c", str(config), "-q", *arguments], plugins=[plugin, recorder])
    return recorder


@pytest.mark.thorough
def test_specs_claims_and_variants_are_tests_with_one_search_per_class(
    tmp_path: Path, monkeypatch: pytest.MonkeyPatch, requests: list[CheckRequest]
) -> None:
    (tmp_path / "room.py").write_text(SPEC)
    (tmp_path / "helpers.py").write_text(HELPERS)
    monkeypatch.chdir(tmp_path)
    recorder = run_pytest(tmp_path, str(tmp_path))
    assert recorder.passed == ["room.py::Room.few[Lamp=3]", "room.py::Bright[Lamp=3]"]
    assert [*recorder.failed] == [
        "room.py::Room[Lamp=3]",
        "room.py::Room.never[Lamp=3]",
        "room.py::Dark[Lamp=3]",
    ]
    whole, claim, variant = recorder.failed.values()
    assert whole.startswith("violated (see their own tests): never\n")
    assert "because    this is false:" not in whole
    assert "model      Lamp=3" in claim
    assert "1  Lamp1  switch_on  on: + Lamp1" in claim
    assert variant.startswith("not as declared: does not break few\n")
    assert [(each.spec, each.variant) for each in requests] == [
        ("room.py::Room", None),
        ("room.py::Room", "Bright"),
        ("room.py::Room", "Dark"),
    ]


@pytest.mark.thorough
@pytest.mark.usefixtures("requests")
def test_a_node_id_selects_a_claim_that_the_source_does_not_show(
    tmp_path: Path, monkeypatch: pytest.MonkeyPatch
) -> None:
    aliased = 'from modelcheck import aliases\n@aliases(one="few", none="never")\nclass Room('
    (tmp_path / "room.py").write_text(SPEC.replace("class Room(", aliased))
    monkeypatch.chdir(tmp_path)
    recorder = run_pytest(tmp_path, *(f"room.py::Room.{x}[Lamp=3]" for x in ("one", "none", "x")))
    assert recorder.passed == ["room.py::Room.one[Lamp=3]"]
    assert recorder.failed["room.py::Room.none[Lamp=3]"].startswith("violated   never")
    assert recorder.failed["room.py::Room.x[Lamp=3]"].startswith("no verdict for `x`")


@pytest.mark.thorough
def test_a_spec_test_that_runs_alone_shows_the_whole_report(
    tmp_path: Path, monkeypatch: pytest.MonkeyPatch, requests: list[CheckRequest]
) -> None:
    (tmp_path / "room.py").write_text(SPEC.replace("Lamp=3", ""))
    (tmp_path / "other").mkdir()
    (tmp_path / "other" / "x.py").write_text(SPEC)
    (tmp_path / "pytest.ini").write_text(
        "[pytest]\nmarkers = quick: fast\nspec_parameters =\n  r*.py: Lamp=1\n  x.py: N=1\n"
    )
    monkeypatch.chdir(tmp_path)
    recorder = run_pytest(tmp_path, "room.py::Room", "-m", "quick")
    assert [*recorder.failed] == ["room.py::Room", "room.py::Room[Lamp=1]"]
    assert "because    this is false:" in recorder.failed["room.py::Room"]
    assert len(requests) == 2


@pytest.mark.thorough
@pytest.mark.usefixtures("requests")
def test_a_rejected_spec_shows_its_diagnostic_once(
    tmp_path: Path, monkeypatch: pytest.MonkeyPatch
) -> None:
    (tmp_path / "room.py").write_text(SPEC.replace("len(self.on) <= 0", "self.undefined"))
    monkeypatch.chdir(tmp_path)
    recorder = run_pytest(tmp_path, "room.py", "-k", "Room or Bright")
    first, *rest = recorder.failed.values()
    assert "return self.undefined" in first
    assert "room.py::Bright[Lamp=3]" in recorder.failed
    assert all("see its own test" in each for each in rest)


def test_pytest_modules_are_not_collected_as_specs(
    tmp_path: Path, monkeypatch: pytest.MonkeyPatch, requests: list[CheckRequest]
) -> None:
    (tmp_path / "test_room.py").write_text(f"{SPEC}\ndef test_it() -> None:\n    pass\n")
    monkeypatch.chdir(tmp_path)
    assert run_pytest(tmp_path, str(tmp_path)).passed == ["test_room.py::test_it"]
    assert requests == []


@pytest.mark.thorough
def test_a_vacuous_claim_is_a_warning(
    tmp_path: Path, monkeypatch: pytest.MonkeyPatch, requests: list[CheckRequest]
) -> None:
    spec = SPEC.replace("len(self.on) <= 0", "len(self.on) <= 3 or self.on == set()")
    (tmp_path / "room.py").write_text(spec)
    monkeypatch.chdir(tmp_path)
    recorder = run_pytest(tmp_path, "room.py::Room", "-W", "default")
    (warned,) = recorder.warned
    assert "never: `len(self.on) <= 3` is always true (line 38)" in warned
    assert len(requests) == len(recorder.passed) == 1


@pytest.mark.thorough
@pytest.mark.parametrize(
    ("mark", "line", "says"),
    [
        ("parameters(Lamp=SIZE)", "", "line 7: `SIZE` in `pytestmark` is not a literal"),
        ("parameters('Lamp')", "", "'Lamp' is not of the form NAME=VALUE, as in `Node=3`"),
        ("quick", "Lamp=3", "'Lamp=3' names no file, as in `raft*.py: Node=3 Term=2`"),
        (
            "quick",
            "rom.py: Lamp=3",
            "`rom.py` matches no spec file; did you mean `room.py`?",
        ),
        ("quick", "room: Lamp=3", "`room` matches no spec file"),
        ("quick", "./room.py: Lamp=3", "`./room.py` matches no spec file"),
        ("quick", "pytest.ini: Lamp=3", "`pytest.ini` matches no spec file"),
        ("quick", "room.py: Lamp=3 Lamp=2", "`Lamp` is given twice"),
        ("parameters('Lamp=3', Lamp=2)", "", "`Lamp` is given twice"),
        ("parametrize('Lamp', [3])", "", "write `pytest.mark.parameters(NAME=VALUE)`"),
    ],
)
def test_malformed_parameters_are_a_collection_error(
    mark: str, line: str, says: str, tmp_path: Path, monkeypatch: pytest.MonkeyPatch
) -> None:
    (tmp_path / "room.py").write_text(SPEC.replace("parameters(Lamp=3)", mark))
    config = f"[pytest]\nmarkers = quick: fast\nspec_parameters = {line}\n"
    (tmp_path / "pytest.ini").write_text(config)
    monkeypatch.chdir(tmp_path)
    (error,) = run_pytest(tmp_path, "room.py").collection_errors
    assert says in error


MARKS = "pytestmark = [pytest.mark.quick, pytest.mark.parameters(Lamp=3)]"
THREE = "pytest.mark.parameters(Lamp=3)"


@pytest.mark.thorough
@pytest.mark.parametrize(
    "marks",
    [
        f"pytestmark: list[pytest.MarkDecorator] = [{THREE}]",
        f"pytestmark: list[pytest.MarkDecorator]\npytestmark = [{THREE}]",
        f"pytestmark = [pytest.mark.quick]\npytestmark += [{THREE}]",
        f"pytestmark = [pytest.mark.quick] + [{THREE}]",
        "from pytest import mark as m\npytestmark = m.parameters(Lamp=3)",
    ],
)
@pytest.mark.usefixtures("requests")
def test_parameters_are_read_from_every_kind_of_assignment(
    marks: str, tmp_path: Path, monkeypatch: pytest.MonkeyPatch
) -> None:
    (tmp_path / "room.py").write_text(SPEC.replace(MARKS, marks))
    monkeypatch.chdir(tmp_path)
    assert run_pytest(tmp_path, "room.py", "-k", "few").passed == ["room.py::Room.few[Lamp=3]"]


@pytest.mark.parametrize(
    ("marks", "line"),
    [
        (f"pytestmark = []\npytestmark.append({THREE})", 8),
        (f"if True:\n    pytestmark = {THREE}", 8),
        (f"pytestmark, other = {THREE}, 1", 7),
        (f"pytestmark = [{THREE}]\npytestmark *= 2", 8),
        (f"pytestmark = [{THREE}]\ndel pytestmark", 8),
        ("from shared import pytestmark", 7),
        ("from shared import MARKS as pytestmark", 7),
        ("import shared\npytestmark = shared.MARKS", 8),
        ("import shared\npytestmark = shared.marks(Lamp=3)", 8),
        ("pytestmark = pytest.mark.parameters(**{'Lamp': 3})", 7),
        (f"pytestmarks = [{THREE}]", 7),
        (f"@{THREE}\nclass Other(Spec): ...", 7),
        ("class Other(Spec):\n    pytestmark = pytest.mark.quick", 8),
    ],
)
def test_marks_that_cannot_be_read_are_an_error(marks: str, line: int) -> None:
    with pytest.raises(ValueError, match=f"^line {line}: .*pytestmark"):
        parse_marks(ast.parse(SPEC.replace(MARKS, marks)))


@pytest.mark.thorough
@pytest.mark.usefixtures("requests")
def test_a_variant_gets_no_vacuity_warning(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> None:
    spec = SPEC.replace("len(self.on) <= 0", "len(self.on) <= 3 or self.on == set()")
    (tmp_path / "room.py").write_text(spec.replace('("few", "never")', '"few"'))
    monkeypatch.chdir(tmp_path)
    recorder = run_pytest(tmp_path, "room.py::Bright", "-W", "error")
    assert recorder.passed == ["room.py::Bright[Lamp=3]"]


@pytest.mark.thorough
@pytest.mark.usefixtures("requests")
def test_a_dead_store_fails_no_test(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> None:
    spec = SPEC.replace("<= 0", "<= 1").replace("= set()", "= set()\n        unused = 1")
    (tmp_path / "room.py").write_text(spec)
    monkeypatch.chdir(tmp_path)
    assert run_pytest(tmp_path, "room.py::Room", "-W", "error").passed == ["room.py::Room[Lamp=3]"]


FORCED_FAULT = """
from modelcheck.lang import Formula, Spec, action, eventually, init, temporal


class Fuse(Spec):
    blown: bool

    @init
    def start(self) -> None:
        self.blown = False

    @action(fault=True, fair="weak")
    def blow(self) -> None:
        self.blown = not self.blown

    @temporal
    def blows(self) -> Formula:
        return eventually(lambda: self.blown)
"""


@pytest.mark.thorough
def test_vacuous_liveness_is_a_warning_even_where_warnings_are_errors(
    tmp_path: Path, monkeypatch: pytest.MonkeyPatch, requests: list[CheckRequest]
) -> None:
    (tmp_path / "fuse.py").write_text(FORCED_FAULT)
    monkeypatch.chdir(tmp_path)
    recorder = run_pytest(tmp_path, "fuse.py::Fuse", "-W", "error")
    assert (recorder.passed, len(requests)) == (["fuse.py::Fuse"], 1)
    (warned,) = recorder.warned
    assert "blows: holds only because the fairness of `blow` forces the fault `blow`" in warned


@pytest.mark.thorough
def test_a_hunt_mark_fails_on_a_violation_and_skips_the_other_claims(
    tmp_path, monkeypatch, requests, capsys
):
    text = SPEC.partition('@variant(breaks="few")')[0]
    marked = text.replace("parameters(Lamp=3)", "hunt(Lamp=9, time=600, seed=4)")
    (tmp_path / "room.py").write_text(marked.replace("<= 1", "<= 0"))
    monkeypatch.chdir(tmp_path)
    recorder = run_pytest(tmp_path, "room.py")
    assert recorder.passed == ["room.py::Bright[hunt Lamp=9]"]
    assert "from a hunt" in recorder.failed["room.py::Room.never[hunt Lamp=9]"]
    assert {(x.hunt, x.seed, x.limits.seconds) for x in requests} == {(True, 4, 600)}
    (tmp_path / "room.py").write_text(marked.replace("600", "2").replace("<= 0", "<= 1"))
    capsys.readouterr()
    run_pytest(tmp_path, "room.py", "-k", "never")
    assert "1 skipped" in capsys.readouterr().out


@pytest.mark.thorough
@pytest.mark.usefixtures("requests")
def test_a_spec_is_collected_however_its_base_is_named(tmp_path, monkeypatch):
    (tmp_path / "room.py").write_text(SPEC)
    (tmp_path / "house.py").write_text("""
from typing import Generic, TypeVar
from modelcheck import Spec, action
from room import Room
class Hall(Spec, Generic[TypeVar("T")]):
    n: int = 0
    @action
    def stay(self): self.n = 0
Entrance = Hall
class Porch(Entrance): ...
class Lobby(Hall[int]): ...
class Kitchen(Room): ...
""")
    monkeypatch.chdir(tmp_path)
    recorder = run_pytest(tmp_path, "house.py")
    assert recorder.passed == ["house.py::Hall", "house.py::Porch", "house.py::Lobby"]
    assert [*recorder.failed] == ["house.py::Kitchen"]
