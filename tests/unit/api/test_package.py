"""What `import modelcheck` exports, and what it imports lazily."""

from __future__ import annotations

import subprocess
import sys
from pathlib import Path

import pytest

import modelcheck
from modelcheck import components, guarantees, lang
from modelcheck.compiler.python_tier.declare import declare
from modelcheck.loader.spec_file import LoadedFile, load_spec_file


def test_the_package_exports_the_names_of_the_language() -> None:
    assert modelcheck.__all__ == lang.__all__
    assert all(getattr(modelcheck, name) is getattr(lang, name) for name in lang.PUBLIC_NAMES)


def test_submodules_of_the_language_are_not_attributes_of_the_package() -> None:
    assert modelcheck.components is components
    with pytest.raises(AttributeError, match="'modelcheck' has no attribute 'marks'"):
        modelcheck.marks  # noqa: B018


LIST_MODULES_SCRIPT = """
import sys
from modelcheck.cli.main import run
run({words})
print(*sorted(sys.modules))
"""
FRONT_END = ("modelcheck.lang", "modelcheck.compiler", "modelcheck.passes", "llvmlite", "psutil")


@pytest.mark.thorough
@pytest.mark.parametrize("words", [["--help"], ["--version"], ["check", "--help"]])
def test_help_and_version_import_no_heavy_modules(words: list[str]) -> None:
    assert not [name for name in imported_by(words) if name.startswith(FRONT_END)]


SWITCH = """
from modelcheck import Spec, action

class Switch(Spec):
    is_on: bool = False

    @action
    def toggle(self) -> None:
        self.is_on = not self.is_on
"""
FUSE = """
from modelcheck import Formula, Spec, action, eventually, final, temporal

class Fuse(Spec):
    is_blown: bool = False

    @action(fair="weak")
    def blow(self) -> None:
        self.is_blown = True

    @final
    def is_over(self) -> bool:
        return self.is_blown

    @temporal
    def blows(self) -> Formula:
        return eventually(lambda: self.is_blown)
"""
NOT_FOR_A_PLAIN_CHECK = (
    *("annotated_types", "jinja2", "tomlkit", "tomllib", "z3"),
    *("modelcheck.manifests.discovery", "modelcheck.passes.normal_form"),
    *("modelcheck.report.json_report", "modelcheck.report.text.counterexamples"),
    *("modelcheck.semantics.truth_explanation", "modelcheck.engines.native.codegen"),
    *("modelcheck.liveness.automata", "modelcheck.liveness.checker", "modelcheck.semantics.ltl"),
    *("modelcheck.results.analyses", "modelcheck.traces.native_shortest"),
    *("modelcheck.ir.printer", "modelcheck.logs", "modelcheck.engines.sequential_bfs"),
    "modelcheck.compiler.lowering.statements.pattern_matching",
)


@pytest.mark.thorough
@pytest.mark.parametrize("source", [SWITCH, FUSE], ids=["safety", "acyclic_liveness"])
def test_a_repeated_check_that_holds_imports_no_code_generator_cycle_search_or_explanation(
    source: str, tmp_path: Path, monkeypatch: pytest.MonkeyPatch
) -> None:
    monkeypatch.setenv("MODELCHECK_CACHE", str(tmp_path / "cache"))
    (spec := tmp_path / "spec.py").write_text(source)
    first, second = (imported_by(["check", str(spec), "--engine", "native"]) for _ in range(2))
    assert "modelcheck.engines.native.codegen" in first
    assert not [name for name in second if name.startswith(NOT_FOR_A_PLAIN_CHECK)]


def test_every_exported_history_can_be_imported() -> None:
    assert all(hasattr(guarantees, name) for name in guarantees.PUBLIC_NAMES)
    assert not hasattr(guarantees, "MutexHistory")


ALL_HISTORIES = {"history", "broadcast", "byzantine", "calls", "consensus", "multicast"}


@pytest.mark.parametrize(
    ("statement", "expected"),
    [
        ("from modelcheck.guarantees import BroadcastHistory", {"history", "broadcast"}),
        ("from modelcheck.guarantees import CallHistory", {"history", "broadcast", "calls"}),
        ("from modelcheck.guarantees import *", ALL_HISTORIES),
        ("import modelcheck.guarantees as g", ALL_HISTORIES),
    ],
)
def test_a_spec_loads_only_the_histories_that_it_can_name(
    statement: str, expected: set[str], tmp_path: Path
) -> None:
    (spec := tmp_path / "switch.py").write_text(statement + SWITCH)
    assert histories_in(load_spec_file(spec, {})) == expected


@pytest.mark.thorough
def test_the_python_tier_analyses_all_histories_so_that_its_counts_stay(tmp_path: Path) -> None:
    spec = tmp_path / "switch.py"
    spec.write_text("from modelcheck.guarantees import BroadcastHistory" + SWITCH)
    assert histories_in(declare(load_spec_file(spec, {}), "Switch").file) == ALL_HISTORIES


def histories_in(file: LoadedFile) -> set[str]:
    return {name.rpartition(".")[2] for name in file.imported} - {"guarantees"}


def imported_by(words: list[str]) -> list[str]:
    """Return the modules that a new process has imported after running `mc` with `words`."""
    code = LIST_MODULES_SCRIPT.format(words=words)
    done = subprocess.run([sys.executable, "-c", code], capture_output=True, text=True, check=True)
    return done.stdout.splitlines()[-1].split()
