"""The Python API: `from modelcheck import check`."""

from __future__ import annotations

import linecache
import pickle
import sys
from concurrent.futures import ThreadPoolExecutor
from dataclasses import FrozenInstanceError
from inspect import signature
from pathlib import Path
from types import ModuleType
from typing import Any

import pytest

import modelcheck
from modelcheck.api.errors import CheckError
from modelcheck.api.result import CheckResult, Figures, Record
from modelcheck.api.spec_source import assemble_module, locate_source
from modelcheck.api.worker import handle_request
from modelcheck.cli.subcommands.check import command
from modelcheck.engines.options import EngineOptions
from modelcheck.lang import Spec
from modelcheck.runner.request import CheckRequest

SPECS = Path(__file__).parents[3] / "specs"

LAMP = """
class Lamp(Symmetric, size=SIZE):
    "A lamp."
"""
ROOM = '''
class Room(Spec):
    """Lamps."""

    on: set[Lamp]

    @init
    def start(self) -> None:
        self.on = set()

    @action
    def switch_on(self, lamp: Lamp) -> None:
        require(may(self.on))
        self.on.add(lamp)

    @action
    def switch_off(self, lamp: Lamp) -> None:
        self.on.discard(lamp)

    @invariant
    def few(self) -> bool:
        return len(self.on) <= MOST
'''
CELLS = [
    "",
    "from modelcheck.lang import Spec, Symmetric, action, init, invariant, require",
    "from typing import Final\nSIZE: Final = 2\nprint('hello')",
    LAMP,
    "from typing import Final\nMOST: Final = 1",
    ROOM,
    "def may(on: set[Lamp]) -> bool:\n    return len(on) < MOST",
    "lamp = print('a local of the class has this name')",
]


def check_in_process(request: CheckRequest) -> CheckResult:
    result = handle_request(request)
    assert isinstance(result, CheckResult)
    return result


def pickle_round_trip(value: Any) -> Any:
    return pickle.loads(pickle.dumps(value))  # noqa: S301  # trusted input


@pytest.mark.thorough
def test_a_result_has_the_verdict_the_claims_and_the_figures() -> None:
    result = check_in_process(
        CheckRequest(f"{SPECS}/outbox.py", engine_options=EngineOptions(uses_symmetry=False))
    )
    assert result
    assert (result.verdict, result.exit_code, result.complete) == ("holds", 0, True)
    assert result.claims["charged_at_most_once"].verdict == "holds"
    assert result.covers["told_again"].reached
    assert result.parameters["Order"] == 2
    assert result.figures == Figures(64, 273, 6)  # as in its manifest
    result.must_hold()


@pytest.mark.thorough
def test_a_trace_has_plain_python_values() -> None:
    result = check_in_process(CheckRequest(f"{SPECS}/isis.py::WithoutTieBreak"))
    trace = result.claims["total_order"].run
    assert trace is not None
    assert trace.depth == 12
    assert trace.steps[0].action is None
    third = trace.steps[3]
    assert (third.action, third.arguments["m"]) == ("propose", "Message1")
    assert third.state is not None
    queue = third.state["queue"]["Receiver1"]
    assert queue["Message1"] == Record("Entry", queue["Message1"].fields)
    assert queue["Message1"]["priority"]["number"] == 1


@pytest.mark.thorough
def test_a_failing_result_is_falsy_and_must_hold_raises_its_report() -> None:
    result = check_in_process(CheckRequest(f"{SPECS}/isis.py::WithoutTieBreak"))
    assert not result
    assert repr(result) == f"<{SPECS}/isis.py::WithoutTieBreak: violated (history.total_order)>"
    with pytest.raises(AssertionError, match=r"12 steps \(shortest trace\)"):
        result.must_hold()


@pytest.mark.thorough
def test_a_variant_is_checked_with_its_spec_or_alone() -> None:
    both = check_in_process(CheckRequest(f"{SPECS}/outbox.py", variant="WithoutMemory"))
    alone = check_in_process(
        CheckRequest(f"{SPECS}/outbox.py", variant="WithoutMemory", variants_only=True)
    )
    assert both.twins == (alone,)
    assert (alone.breaks, alone.verdict, bool(alone)) == (
        ("charged_at_most_once",),
        "violated",
        True,
    )


@pytest.mark.thorough
def test_a_result_is_frozen_picklable_and_compares_without_its_timings() -> None:
    result = check_in_process(CheckRequest(f"{SPECS}/outbox.py"))
    assert (
        result == pickle_round_trip(result) == check_in_process(CheckRequest(f"{SPECS}/outbox.py"))
    )
    with pytest.raises(FrozenInstanceError):
        result.verdict = "violated"


@pytest.mark.thorough
def test_a_notebook_shows_the_html_report_in_an_iframe() -> None:
    shown = check_in_process(CheckRequest(f"{SPECS}/isis.py::WithoutTieBreak"))._repr_html_()
    assert shown.startswith('<iframe srcdoc="&lt;!doctype html&gt;')
    assert shown.count('"') == 8  # every quote in the page is escaped


def test_every_command_line_option_has_an_api_argument() -> None:
    renamed = {
        "drops_dead_messages": "drop_dead_messages",
        "properties": "claims",
        "seconds": "time",
        "memory_bytes": "memory",
    }
    renamed |= {"states": "max_states", "depth": "max_depth"}
    report_options = {"form", "path", "as_json", "quiet", "color", "full"}
    report_options |= {"graph", "show", "watch"}  # another file to write, and a loop around it all
    options = {str(each.name) for each in command.params} - report_options
    arguments = {*signature(modelcheck.check).parameters}
    assert {renamed.get(each, each) for each in options} == arguments


@pytest.mark.thorough
@pytest.mark.parametrize("profile", [False, True])
def test_the_report_has_a_profile_on_request(profile: bool) -> None:
    result = modelcheck.check(f"{SPECS}/outbox.py", engine="python", profile=profile)
    assert ("by depth" in result.report()) == profile


@pytest.mark.thorough
def test_a_check_runs_in_its_own_process_and_prints_nothing(
    capfd: pytest.CaptureFixture[str],
) -> None:
    loaded = {*sys.modules}
    with ThreadPoolExecutor(2) as pool:
        calls = [
            pool.submit(
                modelcheck.check, f"{SPECS}/outbox.py", parameters={"Order": size}, engine="python"
            )
            for size in (1, 2)
        ]
        result = [each.result().figures.distinct for each in calls]
    assert result == [8, 64]
    assert capfd.readouterr() == ("", "")
    assert not {each for each in {*sys.modules} - loaded if "outbox" in each}


@pytest.mark.thorough
def test_an_invalid_spec_raises_one_exception_with_its_location(tmp_path: Path) -> None:
    path = tmp_path / "spec.py"
    path.write_text("from modelcheck.lang import Spec\nclass Empty(Spec):\n    n: Flot\n")
    with pytest.raises(CheckError) as raised:
        modelcheck.check(path)
    error = pickle_round_trip(raised.value)
    assert (error.path, error.line, error.exit_code) == (str(path), 3, 150)
    assert error.code.startswith("MC")
    assert "n: Flot" in str(error)


def test_the_exception_has_every_attribute_of_its_first_finding(tmp_path: Path) -> None:
    with pytest.raises(CheckError) as raised:
        modelcheck.check(tmp_path / "missing.py")
    first = raised.value.findings[0]
    assert "does not exist" in first.message
    for name in ("code", "message", "help", "path", "line", "column"):
        assert getattr(raised.value, name) == getattr(first, name)


@pytest.mark.parametrize(
    ("arguments", "expected"),
    [
        ({"max_states": 0}, "`max_states` is 0, and must be an integer of at least 1"),
        ({"time": float("nan")}, "`time` is nan, and must be more than 0"),
        ({"engine": "fast"}, "`engine` is 'fast'"),
        ({"engine": ["native"]}, "`engine` is \\['native'\\]"),
        ({"symmetry": "off"}, "`symmetry` is 'off', and must be True or False"),
        ({"keep_going": "no"}, "`keep_going` is 'no', and must be True or False"),
        ({"regardless": "false"}, "`regardless` is 'false'"),
        ({"needs_fairness": 2}, "`needs_fairness` is 2"),
        ({"time": "10s"}, "`time` is '10s', and must be a number of seconds"),
        ({"time": True}, "`time` is True"),
        ({"model": 3}, "`model` is 3, and must be a name"),
        ({"variant": ["Bright"]}, "`variant` is \\['Bright'\\], and must be a name"),
        ({"claims": [len]}, "`claims` is .*, and must be a name or a list of names"),
        ({"within": True}, "`within` is True"),
        ({"parameters": "N=3"}, "`parameters` is 'N=3', and must be a mapping from names"),
        ({"parameters": {int: 3}}, "`parameters` is"),
        ({"spec": 3}, "`spec` is 3, and must be a spec class or a path"),
    ],
)
def test_an_invalid_argument_is_rejected_before_loading_the_spec(
    arguments: dict, expected: str
) -> None:
    with pytest.raises(ValueError, match=expected):
        modelcheck.check(**{"spec": "no_such_file.py", **arguments})


@pytest.mark.thorough
def test_none_turns_a_flag_off() -> None:
    flags: dict[str, Any] = dict.fromkeys(
        ("keep_going", "regardless", "needs_fairness", "symmetry")
    )
    result = modelcheck.check(SPECS / "outbox.py", engine="python", **flags)
    assert (result.verdict, result.figures) == ("holds", Figures(64, 273, 6))


@pytest.mark.thorough
def test_notebook_cells_become_a_module_with_only_what_the_class_needs(
    monkeypatch: pytest.MonkeyPatch, tmp_path: Path
) -> None:
    notebook = ModuleType("notebook")
    vars(notebook)["In"] = CELLS
    monkeypatch.setitem(sys.modules, "notebook", notebook)
    name, text = locate_source(type("Room", (Spec,), {"__module__": "notebook"}))
    assert name == "notebook.py::Room"
    assert text is not None
    assert "print" not in text
    (tmp_path / "notebook.py").write_text(text)
    assert check_in_process(CheckRequest(f"{tmp_path}/{name}")).verdict == "holds"


def test_repl_inputs_are_read_in_numerical_order(monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setitem(sys.modules, "__main__", ModuleType("__main__"))
    for number, text in ((10, "SIZE = 3"), (9, "SIZE = 2"), (11, LAMP)):
        lines = text.splitlines(keepends=True)
        monkeypatch.setitem(
            linecache.cache, f"<python-input-{number}>", (1, None, lines, "<stdin>")
        )
    _, text = locate_source(type("Lamp", (Spec,), {"__module__": "__main__"}))
    assert text is not None
    assert "SIZE = 3\n\nclass Lamp" in text


def test_variants_are_taken_from_the_cells_only_on_request() -> None:
    variant = '@variant(breaks="few")\nclass Bright(Room):\n    "Brighter."'
    other = variant.replace("Room", "Other")
    cells = [*CELLS, variant, other.replace("Bright", "Far")]
    assert "class Bright" not in assemble_module("Room", cells)
    assert assemble_module("Room", cells, with_variants=True).count("@variant") == 1


def test_cell_updates_are_kept_and_a_redefinition_after_use_is_rejected() -> None:
    assert "SIZE = 2\n\nSIZE += 1\n\n" in assemble_module("Lamp", ["SIZE = 2", "SIZE += 1", LAMP])
    with pytest.raises(ValueError, match="re-run the cells below the one that defines `SIZE`"):
        assemble_module("Lamp", ["SIZE = 2", LAMP, "SIZE = 3"])
    with pytest.raises(ValueError, match="re-run the cells below the one that defines `Lamp`"):
        assemble_module("Room", ["SIZE = 2", LAMP, ROOM, LAMP.replace("A lamp", "Another")])


def test_a_class_without_retrievable_source_is_rejected() -> None:
    class Inner(Spec):
        pass

    with pytest.raises(ValueError, match="define the spec class at the top level of its file"):
        locate_source(Inner)
    with pytest.raises(ValueError, match="write it to a file, and import it from there"):
        locate_source(type("Made", (Spec,), {"__module__": "nowhere"}))
