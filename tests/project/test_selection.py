"""Every test has its turn in CI, in the quick run, the core or a share, and none is lost."""

from __future__ import annotations

import json
import os
import re
import shutil
import subprocess
import sys
from collections import Counter
from pathlib import Path

import pytest
from support.selection import CORE, CORE_PATHS, SHARE_COUNT

ROOT = Path(__file__).parents[2]
SHARES = [CORE, *map(str, range(SHARE_COUNT))]

SAMPLE = """\
import pytest

def test_quick(): ...

@pytest.mark.thorough
@pytest.mark.parametrize("number", range(40))
def test_slow(number): ...

@pytest.mark.mostly_thorough
@pytest.mark.parametrize("letter", "ab")
def test_first(letter): ...

@pytest.mark.thorough_except("d")
@pytest.mark.parametrize("letter", "cde")
def test_named(letter): ...
"""
SAMPLE_CORE = """\
import pytest

pytestmark = pytest.mark.thorough_except("test_kept", "test_cases[2]")

def test_kept(): ...

@pytest.mark.parametrize("number", [1, 2])
def test_cases(number): ...
"""
QUICK = ["test_cases[2]", "test_first[a]", "test_kept", "test_named[d]", "test_quick"]

# A plugin that writes what each `--share` selects, since one collection of the suite takes long.
LISTER = """\
import json, pathlib, pytest
from support.selection import is_selected

@pytest.hookimpl(tryfirst=True)  # before the files become groups
def pytest_collection_modifyitems(items):
    def runs_of(item):
        shares = [share for share in {shares} if is_selected(item, [share])]
        return shares if item.get_closest_marker("thorough") else ["quick", *shares]

    runs = [(item.nodeid, runs_of(item)) for item in items]
    pathlib.Path(__file__).with_name("runs.json").write_text(json.dumps(runs))
"""


def run_pytest(folder: Path, *words: str, **environment: str) -> subprocess.CompletedProcess[str]:
    return subprocess.run(
        [sys.executable, "-m", "pytest", "-p", "no:cacheprovider", *words],
        cwd=folder,
        env=os.environ | environment,
        capture_output=True,
        encoding="utf-8",
        check=False,
    )


@pytest.fixture
def sample_pytest(tmp_path, write):
    """Run pytest with our plugins alone on a small project."""
    write("pytest.ini", "[pytest]\ntestpaths = tests\nfilterwarnings = ignore\n")
    write("tests/test_sample.py", SAMPLE)
    write("tests/verdicts/test_core.py", SAMPLE_CORE)
    plugins = ("-p", "support.selection", "-p", "support.programs", "-p", "support.processor_times")

    def run(*words, **environment):
        environment |= {"PYTHONPATH": str(ROOT / "tests"), "PYTEST_DISABLE_PLUGIN_AUTOLOAD": "1"}
        return run_pytest(tmp_path, *plugins, *words, **environment)

    return run


def passed(done: subprocess.CompletedProcess[str]) -> list[str]:
    assert done.returncode == 0, done.stdout + done.stderr
    return sorted(re.findall(r"::(\S+) PASSED", done.stdout))


def test_plain_pytest_runs_the_quick_tests(sample_pytest):
    assert passed(sample_pytest("-v")) == QUICK


@pytest.mark.thorough
def test_a_path_or_a_keyword_selects_every_case(sample_pytest):
    assert len(passed(sample_pytest("-v", "tests/test_sample.py"))) == 46
    assert len(passed(sample_pytest("-v", "-k", "test_slow"))) == 40


@pytest.mark.thorough
def test_the_quick_run_and_the_shares_run_each_test_once(sample_pytest):
    runs = {share: passed(sample_pytest("-v", f"--share={share}")) for share in SHARES}
    everything = [*QUICK, *(name for names in runs.values() for name in names)]
    assert sorted(everything) == passed(sample_pytest("-v", "tests"))
    assert runs[CORE] == ["test_cases[1]"]
    wrapped = passed(sample_pytest("-v", "--share=core", f"--share={SHARE_COUNT + 1}"))
    assert wrapped == sorted(runs[CORE] + runs["1"])


@pytest.mark.thorough
@pytest.mark.parametrize(
    ("ci", "totals"), [("", "1 passed, 1 skipped"), ("true", "1 passed, 1 error")]
)
def test_a_missing_program_is_a_failure_in_ci(sample_pytest, write, ci, totals):
    needs = "@pytest.mark.needs({!r})\ndef test_{}(): ...\n".format
    write("test_needs.py", "import pytest\n" + needs(sys.executable, 1) + needs("no-such-tool", 2))
    done = sample_pytest("-rs", "test_needs.py", CI=ci)
    assert totals in done.stdout
    assert "needs `no-such-tool`" in done.stdout


@pytest.mark.thorough
def test_the_processor_time_of_a_test_includes_its_children(sample_pytest, write, tmp_path):
    spin = "import time\\nwhile time.process_time() < 0.2: pass"
    body = f"subprocess.run([sys.executable, '-c', '{spin}'], check=True)"
    write("test_child.py", f"import subprocess, sys\ndef test_it(): {body}\n")
    assert sample_pytest("--processor-times=times.tsv", "test_child.py").returncode == 0
    seconds, test = (tmp_path / "times.tsv").read_text(encoding="utf-8").split()
    assert test == "test_child.py::test_it"
    assert float(seconds) > 0.15  # children are counted in hundredths


@pytest.mark.thorough
def test_a_quick_case_that_does_not_exist_is_an_error(sample_pytest, write):
    write("tests/test_sample.py", SAMPLE.replace('except("d")', 'except("d", "a")'))
    done = sample_pytest()
    assert done.returncode == pytest.ExitCode.INTERRUPTED
    assert "names no test or case id of this file: ['a']" in done.stdout


@pytest.mark.thorough
@pytest.mark.skipif(sys.platform == "win32", reason="needs a timer")
def test_an_endless_test_fails(sample_pytest, write):
    write("conftest.py", "from support import processor_times\nprocessor_times.QUICK_LIMIT_S = 1")
    write("test_loop.py", "def test_endless():\n    while True: pass\n")
    done = sample_pytest("-p", "xdist.plugin", "-n1", "--max-worker-restart=0", "test_loop.py")
    assert "FAILED test_loop.py::test_endless" in done.stdout
    assert done.returncode == pytest.ExitCode.TESTS_FAILED


def test_the_core_names_existing_paths():
    assert [path for path in CORE_PATHS if not (ROOT / path).exists()] == []


@pytest.mark.thorough
def test_each_test_of_the_suite_is_in_one_run_and_the_same_in_another_checkout(tmp_path, write):
    write("lister.py", LISTER.format(shares=SHARES))

    def collect(checkout: Path, hash_seed: str):
        words = ("--collect-only", "--assert=plain", "-p", "lister", "tests")
        done = run_pytest(checkout, *words, PYTHONPATH=str(tmp_path), PYTHONHASHSEED=hash_seed)
        assert done.returncode == 0, done.stdout + done.stderr
        return json.loads((tmp_path / "runs.json").read_text(encoding="utf-8"))

    runs = collect(ROOT, "1")
    assert [(test, found) for test, found in runs if len(found) != 1] == []
    assert {run for _, (run,) in runs} == {"quick", *SHARES}

    quick_counts = Counter(test.partition("::")[0] for test, (run,) in runs if run == "quick")
    suites = (
        path.relative_to(ROOT).as_posix() for path in ROOT.glob("tests/differential/*/test_*")
    )
    assert [suite for suite in suites if not quick_counts[suite]] == []

    other = tmp_path / "another checkout"
    shutil.copytree(
        ROOT, other, ignore=shutil.ignore_patterns(".venv*", ".git", ".*cache", "build")
    )
    here, there = ({(test, run) for test, (run,) in found} for found in (runs, collect(other, "2")))
    assert sorted(here ^ there) == [], "give these cases an id that has no absolute path"
