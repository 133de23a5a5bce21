"""The table of the commands that need a compiled spec is true, and a refusal gives its reason."""

from __future__ import annotations

import re
from pathlib import Path

import pytest

from modelcheck.cli.main import run
from modelcheck.runner.spec_loading import prepare_single_spec

PAGE = Path(__file__).parents[2] / "docs" / "reference" / "language" / "not-compiled.md"
ROWS = re.findall(r"(?m)^\| (`mc .*) \| (\w+) \| (\w+) \|$", PAGE.read_text("utf-8"))
CELLS = {
    name: dict.fromkeys(["native", "presumed", "any order"], compiled)
    | {"accelerated": other, "tier": other}
    for names, compiled, other in ROWS
    for name in re.findall(r"`(?:mc )?(.*?)`", names)
}
# These two are as the page's text says.
CELLS["--engine native"] = CELLS["mutate"] = CELLS["mutate"] | {"accelerated": "yes"}
COMMANDS = {
    "check": "check",
    "--hunt": "check --hunt --time 1",
    "simulate": "simulate",
    "--engine native": "check --engine native",
    "--store": "check --store FOLDER",
    "mutate": "mutate --workers 1",
    "doc": "doc",
    "dump": "dump",
    "bmc": "bmc --max-depth 2",
    "prove": "prove",
    "export": "export",
}
SPEC = """
from modelcheck import Spec, action, invariant

class Jobs(Spec):
    count: int = 0
    name: str = ""
    seen: dict[int, bool] = {}

    @action
    def submit(self) -> None:
        STATEMENT
        self.count = (self.count + 1) % 2

    @invariant
    def few(self) -> bool:
        return 0 <= self.count < 2
"""
STATEMENTS = {
    "native": "pass",
    "presumed": 'self.name = f"job{self.count}"',
    "any order": "self.seen[self.count] = True; assert list(self.seen.values())[0]",
    "accelerated": "self.seen[self.count] = True; self.count = list(self.seen)[0]",
    "tier": "self.count = int(self.count * 0.5)",
}


@pytest.mark.thorough
@pytest.mark.parametrize("path", STATEMENTS)
@pytest.mark.parametrize("command", COMMANDS)
def test_a_command_takes_the_paths_in_its_row(command, path, tmp_path, monkeypatch, capfd):
    monkeypatch.chdir(tmp_path)
    Path("jobs.py").write_text(SPEC.replace("STATEMENT", STATEMENTS[path]), encoding="utf-8")
    needs_nothing = not prepare_single_spec("jobs.py", ()).loaded.reasons
    assert needs_nothing == (path == "native")
    code = run([*COMMANDS[command].split(), "jobs.py"])
    text = " ".join("".join(capfd.readouterr()).split())
    is_refused = "MC299" in text or "cannot use `--store`" in text
    assert CELLS[command][path] == ("no" if is_refused else "yes"), text
    if is_refused:
        assert ("may depend on an iteration order" in text) == (path == "accelerated"), text
        is_not_compiled = "without compiling" in text or "is not compiled, so it cannot" in text
        assert is_not_compiled == (path == "tier"), text
    else:
        assert code in {0, 20}, text
