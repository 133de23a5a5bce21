"""Every command works in a fresh process, where no other test has imported its modules."""

from __future__ import annotations

import subprocess
import sys
from pathlib import Path

import click
import pytest
from support.sample_specs import write_room_spec

from modelcheck.cli.app import mc_group
from modelcheck.cli.main import run

MC = str(Path(sys.executable).with_name("mc"))
LAYERS = Path(__file__).parents[3] / "specs" / "broadcast_layers.py"
CALLS = {
    "bmc": (["room.py::Bright"], 12, "one_lamp"),
    "check": (["room.py"], 0, "one_lamp"),
    "classify": ([f"{LAYERS}::BestEffort"], 0, "no_creation"),
    "completion": (["bash"], 0, "complete"),
    "conform": (["room.py", "log.jsonl"], 0, "conforms"),
    "debug": (["room.py::Bright"], 0, "switch_on"),
    "doc": (["room.py"], 0, "At most one lamp burns."),
    "dump": (["room.py"], 0, "switch_on"),
    "explain": (["MC119"], 0, "timed out"),
    "export": (["room.py"], 0, "MODULE Room"),
    "gate": (["room.py", "--workers", "1"], 0, "all as declared"),
    "import": (["Bit.tla"], 0, "bit.py"),
    "init": (["mine"], 0, "mine.py"),
    "mutate": (["room.py", "--workers", "1"], 0, "killed"),
    "prove": (["room.py"], 0, "proved"),
    "replay": (["room.py::Bright", "run.json"], 0, "allowed"),
    "simulate": (["room.py::Bright", "--seed", "1"], 12, "one_lamp"),
    "sweep": (["room.py", "-p", "Lamp=2..3", "--workers", "1"], 0, "Lamp"),
    "why": (["run.json"], 0, "one_lamp"),
}
"""The arguments, the exit code and a part of the output."""
COMMANDS = sorted({*mc_group.list_commands(click.Context(mc_group))} - {"explore"})
"""`mc explore` runs until it is interrupted; see `explorer/test_server.py`."""


@pytest.mark.thorough
@pytest.mark.parametrize("command", COMMANDS)
def test_a_command_works_in_a_fresh_process(
    command: str, tmp_path: Path, monkeypatch: pytest.MonkeyPatch
) -> None:
    words, code, expected = CALLS[command]
    monkeypatch.chdir(tmp_path)
    write_room_spec(tmp_path)
    Path("log.jsonl").write_text('{"event": "switch_on"}\n', encoding="utf-8")
    Path("Bit.tla").write_text("---- MODULE Bit ----\nVARIABLE b\nI == b = 0\nN == b' = 1\n====")
    Path("Bit.cfg").write_text("INIT I NEXT N")
    if "run.json" in words:
        assert run(["check", "room.py::Bright", "--report", "json", "-o", "run.json"]) == 12
    done = subprocess.run(
        [MC, command, *words], input="c\n", capture_output=True, text=True, check=False
    )
    assert done.returncode == code, done.stdout + done.stderr
    assert expected in done.stdout
