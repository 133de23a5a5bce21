"""Traces, `--show` and the note on the engine, for a spec over imported objects."""

import sys
from pathlib import Path

import pytest

from modelcheck.cli.main import run

LAMP = """
class Lamp:
    def __init__(self):
        self.level, self.switches, self.wrapper = 0, 0, "paper"

    def brighten(self):
        self.level += 0.5
        self.switches += 1
        self.heat = 1
        del self.wrapper
"""
SPEC = """
from lamp import Lamp

from modelcheck import Spec, action, invariant

class Room(Spec):
    lamps: list[Lamp] = [Lamp()]

    @action
    def brighten(self) -> None:
        self.lamps[0].brighten()

    @invariant
    def dim(self) -> bool:
        return self.lamps[0].switches < 1
"""
TYPED_LAMP = LAMP.replace("(self):", "(self) -> None:")
PLACES = ["specs/lamp.py", "src/lamp.py", "site-packages/lamp.py"]
ONE_LINE = "note: Room is not compiled, as it uses `lamp`, so its check is slower\n"


@pytest.fixture
def check(tmp_path, monkeypatch, capsys):
    def check(place, *options, library=LAMP, spec=SPEC, exit_code=12):
        for name, text in {place: library, "specs/room.py": spec}.items():
            Path(name).parent.mkdir(parents=True, exist_ok=True)
            Path(name).write_text(text, encoding="utf-8")
        monkeypatch.syspath_prepend(tmp_path / Path(place).parts[0])
        assert run(["check", "specs/room.py", *options]) == exit_code
        return capsys.readouterr()

    monkeypatch.chdir(tmp_path)
    yield check
    sys.modules.pop("lamp", None)


def test_an_object_that_gains_and_loses_attributes_is_shown_by_attribute(check):
    table = check("src/lamp.py").out.partition("what changes")[2]
    assert "lamps[0].switches: 0 -> 1" in table
    assert "lamps[0].heat: (absent) -> 1" in table
    assert 'lamps[0].wrapper: "paper" -> (absent)' in table
    assert "-> Lamp(" not in table


@pytest.mark.parametrize("place", PLACES)
def test_a_library_gets_one_line_and_show_takes_its_attributes(check, place):
    printed = check(place, "--show", "lamps[0].level")
    table = printed.out.partition("what changes")[2]
    assert "lamps[0].level: 0 -> 0.5" in table
    assert "switches" not in table
    assert printed.err == ONE_LINE


def test_show_takes_an_attribute_whose_name_is_computed(check):
    library = LAMP.replace("self.heat = 1", "setattr(self, 'he' + 'at', 1)")
    printed = check("specs/lamp.py", "--show", "lamps.heat", library=library)
    assert "lamps[0].heat: (absent) -> 1" in printed.out


@pytest.mark.thorough
def test_a_lazy_proxy_in_a_class_beside_the_spec_is_not_resolved(check):
    six = "class Lazy:\n def __getattr__(self, name): raise ImportError(name)\n"
    six += "class Moves: winreg = Lazy()\nmoves = Moves()\n"
    assert check("specs/lamp.py", library=LAMP + six).err == ONE_LINE


def test_a_package_beside_the_spec_is_a_library(check):
    assert check("specs/lamp/__init__.py", library=TYPED_LAMP).err == ONE_LINE


def test_a_subclass_of_a_library_class_gets_one_line(check):
    spec = SPEC.replace("from lamp import Lamp", "import lamp\nclass Lamp(lamp.Lamp): ...")
    assert check("src/lamp.py", spec=spec).err == ONE_LINE


@pytest.mark.parametrize(
    "library", [TYPED_LAMP, f"from modelcheck import require\n{LAMP}"], ids=["typed", "imports"]
)
def test_a_neighbour_that_is_written_for_the_compiler_keeps_its_notes(check, library):
    notes = check("specs/lamp.py", library=library).err
    assert "lamp.py:" in notes
    assert "help:" in notes


def test_a_library_that_compiles_does_not_hide_the_notes_on_the_spec(check):
    library = LAMP.replace("0.5", "1").partition("        self.heat")[0]
    spec = SPEC.replace("[Lamp()]", "[Lamp()]\n    ratio: float = 0.5")
    assert "the type `float`" in check("specs/lamp.py", library=library, spec=spec).err


def test_a_library_that_compiles_is_not_blamed_for_the_rest_of_its_line(check):
    library = LAMP.replace("0.5", "1").partition("        self.heat")[0]
    spec = SPEC.replace("[Lamp()]", "[Lamp()]; ratio: float = 0.5")
    assert "the type `float`" in check("specs/lamp.py", library=library, spec=spec).err


def test_the_native_engine_still_says_why_it_cannot_run(check):
    assert "MC203" in check("src/lamp.py", "--engine", "native", exit_code=150).err


def test_show_follows_a_reference_to_a_shared_object(check):
    library = LAMP.replace('"paper"', '"paper"\n        self.circuit = [self]')
    printed = check("src/lamp.py", "--show", "lamps[0].circuit.level", library=library)
    assert "lamps[0].circuit[0].level: 0 -> 0.5" in printed.out
