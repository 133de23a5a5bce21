"""Strict mypy and pyright accept the specs and reject typical mistakes.

The specs are those in `specs/`, and the manual's examples that `mc` accepts.
"""

from __future__ import annotations

import json
import os
import re
import subprocess
import sys
from collections import defaultdict
from pathlib import Path
from typing import TypeAlias, TypedDict

import pytest
from support.documents.doc_examples import PAGES, console_sessions, example_files

HERE = Path(__file__).parent
ROOT = HERE.parents[1]
CASES = sorted((HERE / "cases").glob("*.py"))
SPECS_DIR = ROOT / "specs"
SPECS = sorted(SPECS_DIR.rglob("*.py"))
REJECTED = "[exit 150]"

pytestmark = [
    pytest.mark.thorough,
    pytest.mark.xdist_group("typing"),  # each tool runs once, not once per worker
]

ErrorsByFile: TypeAlias = dict[str, dict[int, set[str]]]
"""The violated rules, by file name and line."""

_MYPY = re.compile(r"^(?P<path>.+?):(?P<line>\d+): error: .*\[(?P<rule>[a-z-]+)\]$")
_EXPECTED = re.compile(r"  # error: mypy (?P<mypy>[a-z-]+), pyright (?P<pyright>\w+)$")


class _Start(TypedDict):
    line: int


class _Range(TypedDict):
    start: _Start


class _Diagnostic(TypedDict):
    file: str
    rule: str
    range: _Range


class _Report(TypedDict):
    generalDiagnostics: list[_Diagnostic]


def manual_specs() -> dict[str, str]:
    """Return the manual's specs by file name, except those that it shows being rejected."""
    shown = [session for page in PAGES for session in console_sessions(page)]
    rejected = " ".join(each.command for each in shown if REJECTED in each.printed)
    actual = {name: text for page in PAGES for name, text in example_files(page).items()}
    return {name: text for name, text in actual.items() if name not in rejected}


SAMPLES = [Path(name) for name in manual_specs()]


@pytest.fixture(scope="session")
def samples_dir(tmp_path_factory: pytest.TempPathFactory) -> Path:
    """Return a folder that holds the manual's specs."""
    folder = tmp_path_factory.mktemp("manual")
    for name, text in manual_specs().items():
        (folder / name).write_text(text, encoding="utf-8")
    return folder


@pytest.fixture(scope="session")
def mypy(samples_dir: Path) -> ErrorsByFile:
    """Run mypy once on all files, since start-up dominates its cost."""
    paths = map(str, (*CASES, *SPECS, *sorted(samples_dir.glob("*.py"))))
    command = [sys.executable, "-m", "mypy", "--no-error-summary", "--no-pretty", *paths]
    done = subprocess.run(command, cwd=ROOT, capture_output=True, text=True, check=False)
    assert not done.stderr, done.stderr
    actual: ErrorsByFile = defaultdict(lambda: defaultdict(set))
    for line in done.stdout.splitlines():
        match = _MYPY.match(line)
        if match:
            actual[Path(match["path"]).name][int(match["line"])].add(match["rule"])
    return actual


@pytest.fixture(scope="session")
def pyright(samples_dir: Path) -> ErrorsByFile:
    """Run pyright once on all files."""
    config = {
        "include": [
            ".",
            *(os.path.relpath(each, samples_dir) for each in (HERE / "cases", SPECS_DIR)),
        ],
        "extraPaths": [str(ROOT), str(SPECS_DIR)],
        "typeCheckingMode": "strict",
    }
    project = samples_dir / "pyrightconfig.json"
    project.write_text(json.dumps(config), encoding="utf-8")
    command = [sys.executable, "-m", "pyright", "--outputjson", "--pythonpath", sys.executable]
    command += ["--project", str(project)]
    done = subprocess.run(command, cwd=ROOT, capture_output=True, text=True, check=False)
    report: _Report = json.loads(done.stdout)
    actual: ErrorsByFile = defaultdict(lambda: defaultdict(set))
    for each in report["generalDiagnostics"]:
        actual[Path(each["file"]).name][each["range"]["start"]["line"] + 1].add(each["rule"])
    return actual


def expected_errors(path: Path, tool: str) -> dict[int, str]:
    """Return, by line, the rule that the line's `error` comment expects from `tool`."""
    lines = enumerate(path.read_text(encoding="utf-8").splitlines(), start=1)
    matches = ((number, _EXPECTED.search(line)) for number, line in lines)
    return {number: match[tool] for number, match in matches if match}


def test_the_cases_include_valid_files_and_mistakes() -> None:
    has_many = [len(expected_errors(path, "mypy")) > 20 for path in CASES]
    assert has_many == [False, True] + [False] * 5
    assert len(SPECS) >= 3
    assert len(SAMPLES) >= 3


@pytest.mark.parametrize("path", [*CASES, *SPECS, *SAMPLES], ids=lambda path: path.stem)
@pytest.mark.parametrize("tool", ["mypy", "pyright"])
def test_exactly_the_lines_with_a_mistake_are_rejected(
    tool: str, path: Path, request: pytest.FixtureRequest
) -> None:
    actual: ErrorsByFile = request.getfixturevalue(tool)
    wanted = expected_errors(path, tool) if path in CASES else {}
    assert sorted(actual[path.name]) == sorted(wanted)
    unnamed = {line: rule for line, rule in wanted.items() if rule not in actual[path.name][line]}
    assert unnamed == {}
