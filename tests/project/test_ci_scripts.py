"""The scripts that run the checks lose no failure, in a checkout whose tools are stubs."""

from __future__ import annotations

import re
import shutil
import subprocess
import sys
import tomllib
from functools import partial
from pathlib import Path

import pytest
from support.selection import CORE, SHARE_COUNT

pytestmark = pytest.mark.skipif(sys.platform == "win32", reason="needs bash")

ROOT = Path(__file__).parents[2]
SCRIPTS = (
    ".ci/run",
    ".ci/steps.sh",
    "tests/run",
    "tests/release",
    "tests/other-python",
    "tests/find-python",
    "tests/pythons.sh",
)
UTILITIES = (
    "bash",
    "cp",
    "date",
    "dirname",
    "env",
    "grep",
    "id",
    "mktemp",
    "rm",
    "sed",
    "sh",
    "tr",
)
TOOLS = ("ruff", "lint-imports", "pyrefly", "pytest", "pyright", "mc", "uv", "python", "ln")
PROGRAMS = ("cc", "chromium", "dot", "fish", "ip", "java", "redis-server", "zsh")
PYTHONS = ("python3.11", "python3.14", "python3.15")


@pytest.fixture
def stub(write):
    def write_stub(path: str, then: str = "") -> None:
        write(path, f'#!/bin/sh\necho ran {Path(path).name} "$@"\n{then}\n').chmod(0o755)

    return write_stub


@pytest.fixture
def run_script(tmp_path, write, stub):
    for script in SCRIPTS:
        shutil.copy(ROOT / script, write(script))
    write(".ci/share", "8\n")
    for path in ("tests/install", "tests/lowest", *(f".venv/bin/{tool}" for tool in TOOLS)):
        stub(path)
    for program in PROGRAMS:
        stub(f"bin/{program}")
    for python in PYTHONS:
        write(f"bin/{python}", f"#!/bin/sh\necho path/of/{python}\n").chmod(0o755)
    for utility in UTILITIES:
        (tmp_path / "bin" / utility).symlink_to(shutil.which(utility))

    def run(*words: str) -> tuple[int, str]:
        done = subprocess.run(
            [tmp_path / words[0], *words[1:]],
            env={"PATH": str(tmp_path / "bin")},
            stdout=subprocess.PIPE,
            stderr=subprocess.STDOUT,
            text=True,
            check=False,
        )
        return done.returncode, done.stdout

    return run


def test_ci_runs_the_quick_tests_the_core_and_the_committed_share(run_script, stub):
    stub(".venv/bin/pytest", 'echo "CI=$CI"')
    code, output = run_script(".ci/run")
    assert code == 0, output
    assert "-m not thorough tests\nCI=true" in output
    assert "--share=core --share=8 -m thorough tests\nCI=true" in output
    assert "note: .ci/share is 8" in output


def test_ci_runs_on_python_3_14_and_briefly_on_the_lowest_and_the_newest(run_script, stub):
    stub("tests/install", 'echo "installed with $PYTHON"')
    _, output = run_script(".ci/run")
    assert "installed with path/of/python3.14" in output
    for python in ("python3.11", "python3.15"):
        assert f"uv venv --quiet --python path/of/{python}" in output
    assert output.count("tests/verdicts/test_each_proof_method.py") == 2


def test_the_quick_run_takes_the_users_own_python(run_script, stub):
    stub("tests/install", 'test -z "$PYTHON"')
    assert run_script("tests/run")[0] == 0


def test_ci_goes_on_after_a_failed_step_and_fails(run_script, stub):
    stub(".venv/bin/ruff", "exit 1")
    code, output = run_script(".ci/run")
    assert "--share=8" in output
    assert (code, output.splitlines()[-1]) == (1, "FAILED: tests/run --installed")


@pytest.mark.parametrize(
    ("program", "message"),
    [
        ("java", "install default-jre-headless"),
        ("chromium", "install chromium"),
        ("dot", "install graphviz"),
        ("redis-server", "install redis-tools"),
        ("python3.11", "CI needs the lowest Python"),
        ("python3.14", "CI needs Python 3.14"),
        ("python3.15", "CI needs the newest Python"),
    ],
)
def test_ci_fails_without_a_program(run_script, tmp_path, program, message):
    (tmp_path / "bin" / program).unlink()
    code, output = run_script(".ci/run")
    assert code == 1
    assert message in output


def test_ci_installs_a_missing_program(run_script, stub, tmp_path):
    (tmp_path / "bin/java").rename(tmp_path / "java")
    (tmp_path / "bin/id").unlink()
    (tmp_path / "bin/id").write_text("#!/bin/sh\necho 0\n", encoding="utf-8")
    (tmp_path / "bin/id").chmod(0o755)
    stub("bin/apt-get", f'[ "$4" != default-jre-headless ] || {shutil.which("mv")} java bin')
    code, output = run_script(".ci/run")
    assert code == 0, output


@pytest.mark.parametrize("code", [1, 5])
def test_the_quick_run_ends_with_the_totals_and_the_exit_code_of_pytest(run_script, stub, code):
    stub(".venv/bin/pytest", f"echo the totals; exit {code}")
    found, output = run_script("tests/run")
    assert (found, output.splitlines()[-1]) == (code, "the totals")


@pytest.mark.parametrize("words", [("tests/run", "--share", "all"), ("tests/release", "nothing")])
def test_a_wrong_argument_prints_the_usage(run_script, words):
    code, output = run_script(*words)
    assert (code, output.split()[:2]) == (2, ["usage:", words[0]])


@pytest.fixture
def release(run_script, stub, write, tmp_path):
    for folder in ("unit", *(f"differential/{x}" for x in ("engines", "proofs", "temporal"))):
        write(f"tests/{folder}/test_generated.py", "from hypothesis import given\n")
    write("tests/test_written.py", "import json\n")
    for path in ("modelcheck.toml", "perfect_failure_detector.toml", "isis.py", "bv_broadcast.py"):
        write(f"specs/{path}", (ROOT / "specs" / path).read_text("utf-8"))
    for tool in ("pytest", "mc"):
        stub(f"build/lowest/bin/{tool}", "echo with the lowest versions")
    mkdir, mc = shutil.which("mkdir"), tmp_path / ".venv/bin/mc"
    stub(".venv/bin/uv", f'[ "$1" != venv ] || {{ {mkdir} -p "$5/bin"; cp {mc} "$5/bin"; }}')
    return partial(run_script, "tests/release")


def test_a_release_runs_everything(release, tmp_path):
    code, output = release()
    assert code == 0, output
    runs = [line for line in output.splitlines() if line.startswith("ran ")]
    shares = [f"--share={share} " for share in (CORE, *range(SHARE_COUNT))]
    campaigns = ["compare_with_release.py", "vary_proofs.py", "fuzz_actions.py"]
    campaigns += ["compare_with_cpython.py", "compare_processes.py", "compare_orders.py"]
    for ran in (*shares, *campaigns, "mc gate specs --all --fresh", "pyright", "profile=search"):
        assert any(ran in line for line in runs), ran
    assert output.count("with the lowest versions") == 3
    assert output.count("ran mc prove bv_broadcast.py") == 4
    fuzzed = [word for line in runs for word in line.split() if word.endswith("test_generated.py")]
    assert len(fuzzed) == len(set(fuzzed)) == 4
    assert "test_written.py" not in output
    proved = 'proved = ["detected_within_two_rounds", "evaluation"]'
    copy = tmp_path / "build/lowest/specs"
    assert proved in (copy / "perfect_failure_detector.toml").read_text("utf-8")
    assert "pages" not in tomllib.loads((copy / "modelcheck.toml").read_text("utf-8"))


def test_the_parts_of_cvc5_share_out_the_specs_and_raise_its_limit(release):
    output = release("cvc5-longest", "cvc5-others")[1]
    longest, others = re.findall(r"== env FUZZ_SPECS=\d+ pytest .* -k (.*) tests/", output)
    assert others == f"not ({longest})"


def test_each_campaign_of_the_action_fuzzer_has_its_own_inputs(release):
    output = release("fuzz-actions-0", "fuzz-actions-1")[1]
    inputs = re.findall(r"ran python .* --first (\d+) .* --seed (\d+)", output)
    assert len(inputs) == len(set(inputs)) == 4


@pytest.mark.parametrize("seeds", ["0,1", "2"])
def test_a_part_fails_if_either_of_its_campaigns_does(release, stub, seeds):
    stub(".venv/bin/python", f'[ "$3" != {seeds} ]')
    code, output = release("seeds", "gate")
    assert code == 1
    assert re.findall(r"==== (\S+ \w+)", output) == ["seeds FAILED", "gate passed"]


def test_the_weekly_workflow_and_the_manual_have_the_parts_of_a_release(release):
    parts = release("--list")[1].split()
    workflow = (ROOT / ".github/workflows/weekly.yml").read_text("utf-8")
    listed = re.findall(r"[\w-]+", workflow.partition("part:")[2].partition("]")[0])
    assert listed == [part for part in parts if part != "releases"]  # It needs the whole history.
    manual = (ROOT / "tests/README.md").read_text("utf-8")
    assert [x for x in parts if f"`{x}`" not in manual and not x.startswith("share-")] == []
