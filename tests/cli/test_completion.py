"""Shell completion."""

from __future__ import annotations

import os
import shutil
import subprocess
import sys
from pathlib import Path

import pexpect
import pytest

from modelcheck.cli.app import mc_group
from modelcheck.cli.shell_completion import completion_candidates

ROOT = Path(__file__).parents[2]
BASH = shutil.which("bash") or ""
FISH = shutil.which("fish") or ""
ZSH = shutil.which("zsh") or ""
ISIS = "mc check specs/isis.py"


@pytest.fixture(autouse=True)
def _here(monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.chdir(ROOT)


@pytest.fixture
def shell_env(tmp_path: Path) -> dict[str, str]:
    """Return an environment with `mc` on the path and no user configuration."""
    path = f"{Path(sys.executable).parent}{os.pathsep}{os.environ['PATH']}"
    return {**os.environ, "PATH": path, "HOME": str(tmp_path), "TERM": "dumb"}


@pytest.mark.parametrize(
    ("line", "offered"),
    [
        ("mc ch", ["check "]),
        ("mc check --keep", ["--keep-going "]),
        ("mc check --engine=n", ["--engine=native "]),
        ("mc check specs/is", ["specs/isis.py ", "specs/isis_refinement.py "]),
        ("mc check spe", ["specs/"]),
        ("mc check nowhere/", []),
        ("mc gate spe", ["specs/"]),
        ("mc check -o READ", ["README.md "]),
        ("mc check specs/isis.py::WithoutT", ["specs/isis.py::WithoutTieBreak "]),
        (f"{ISIS} --variant WithoutT", ["WithoutTieBreak "]),
        (f"{ISIS} --variant=WithoutT", ["--variant=WithoutTieBreak "]),
        (f"{ISIS}::Isis --property tot", ["total_order "]),
        (f"{ISIS} --model la", ["large "]),
        (f"{ISIS} -p ", ["BASE=", "Message=", "Receiver="]),
        ("mc check nowhere.py -p ", []),
    ],
)
def test_a_partial_command_line_is_completed(line: str, offered: list[str]) -> None:
    assert completion_candidates(mc_group, line) == offered


@pytest.mark.parametrize("breaks", ["", "=:"])
def test_a_parameter_with_its_equals_sign_has_no_completions(breaks: str) -> None:
    assert completion_candidates(mc_group, f"{ISIS} -p Message=", breaks) == []


def test_every_command_is_offered_and_loads(capsys: pytest.CaptureFixture[str]) -> None:
    names = [each.strip() for each in completion_candidates(mc_group, "mc ")]
    assert names == mc_group.list_commands(None)
    assert "completion" in names
    assert not capsys.readouterr().err


def test_completion_does_not_execute_the_spec_file(tmp_path: Path) -> None:
    file = tmp_path / "a b.py"
    file.write_text("class A(Spec): ...\nN: Final = 1\nraise SystemExit('executed')\n")
    quoted = str(file).replace(" ", r"\ ")
    assert completion_candidates(mc_group, f"mc check {quoted}::") == [f"{quoted}::A "]
    assert completion_candidates(mc_group, f"mc check {quoted} -p ") == ["N="]
    file.write_text("class A(Spec:")
    assert completion_candidates(mc_group, f"mc check {quoted}::") == []


@pytest.mark.thorough
@pytest.mark.needs("bash")
def test_bash_completes_after_its_word_break_characters(
    shell_env: dict[str, str],
) -> None:
    script = f"""
    eval "$(mc completion bash)"
    COMP_WORDBREAKS=$' \\t\\n"\\'><=;|&(:'
    for COMP_LINE in "{ISIS}::WithoutT" "{ISIS} -p Me" "{ISIS} --variant=WithoutT"; do
        COMP_POINT=${{#COMP_LINE}}
        _mc
        printf '<%s>' "${{COMPREPLY[@]}}"
    done
    """
    process = subprocess.run(
        [BASH, "-c", script],
        env=shell_env,
        capture_output=True,
        text=True,
        check=True,
    )
    assert process.stdout == "<WithoutTieBreak ><Message=><WithoutTieBreak >"


@pytest.mark.thorough
@pytest.mark.needs("fish")
def test_fish_completes(shell_env: dict[str, str]) -> None:
    script = f'mc completion fish | source; complete -C "{ISIS}::WithoutT"'
    process = subprocess.run(
        [FISH, "--no-config", "-c", script],
        env=shell_env,
        capture_output=True,
        text=True,
        check=True,
    )
    assert process.stdout == "specs/isis.py::WithoutTieBreak\n"


@pytest.mark.thorough
@pytest.mark.needs("zsh")
def test_zsh_completes(shell_env: dict[str, str]) -> None:
    shell = pexpect.spawn(ZSH, ["-f", "-i"], env=shell_env, encoding="utf-8", timeout=60)
    try:
        shell.sendline("""PS1='>'; eval "$(mc completion zsh)"; echo re''ady""")
        shell.expect("ready\r")
        shell.send(f"{ISIS}::WithoutT\t")
        shell.expect_exact("WithoutTieBreak ")
    finally:
        shell.close(force=True)
