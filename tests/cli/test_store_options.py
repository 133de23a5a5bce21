"""`--store` and `--cluster` on the command line, in `check()`, in manifests and in the gate."""

from __future__ import annotations

import json
import shutil
from pathlib import Path
from typing import Any
from unittest.mock import patch

import pytest
from support.sample_specs import FULL_MANIFEST, replace_once, write_room_spec

from modelcheck import check
from modelcheck.cli.main import run
from modelcheck.commands.check.plan import select_resources
from modelcheck.engines.options import Engine, EngineOptions
from modelcheck.host.supervisor import Child
from modelcheck.limits import Progress
from modelcheck.manifests.manifest import Resources
from modelcheck.results.verdict import Sharding
from modelcheck.runner.progress_log import ProgressLog
from modelcheck.runner.request import CheckRequest
from modelcheck.runner.spec_loading import prepare_single_spec


@pytest.fixture(autouse=True)
def room(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.chdir(tmp_path)
    Path("specs").mkdir()
    write_room_spec(Path("specs"))


def add_to_default_model(keys: str) -> None:
    text = replace_once(FULL_MANIFEST, "[models.default]\n", f"[models.default]\n{keys}\n")
    Path("specs/room.toml").write_text(text, encoding="utf-8")


@pytest.mark.parametrize(
    ("words", "message"),
    [
        (("--store", ""), "'--store': it is empty"),
        (("--cluster", " "), "'--cluster': it is empty"),
        (("--store", "s", "--engine", "python"), "`--engine python` and `--store` cannot be"),
    ],
)
def test_bad_options_are_usage_errors(
    words: tuple[str, ...], message: str, capsys: pytest.CaptureFixture[str]
) -> None:
    assert run(["check", "specs/room.py", *words]) == 2
    assert message in capsys.readouterr().err
    assert not Path("s").exists()


@pytest.mark.parametrize("argument", [{"store": ""}, {"store": 1}, {"cluster": 3}])
def test_bad_arguments_are_value_errors(argument: dict[str, Any]) -> None:
    with pytest.raises(ValueError, match=f"`{next(iter(argument))}` is"):
        check("specs/room.py", **argument)


@pytest.mark.parametrize("entry", ['store = ""', "cluster = 3", "memory = 4", 'memory = "much"'])
def test_a_bad_resource_in_a_manifest_is_reported_at_its_line(
    entry: str, capsys: pytest.CaptureFixture[str]
) -> None:
    add_to_default_model(entry)
    assert run(["check", "specs/room.py", "--model", "default"]) == 2
    error = capsys.readouterr().err
    assert "MC316" in error
    assert "room.toml:4:" in error


def test_the_command_line_overrides_the_resources_of_a_model() -> None:
    add_to_default_model('store = "states"\ncluster = "local:2"\nmemory = "1G"')
    spec = prepare_single_spec("specs/room.py", ())

    def selected(options: EngineOptions, model: str | None = "default") -> Resources:
        request = CheckRequest("specs/room.py", engine_options=options, model=model)
        return select_resources(request, spec)

    assert selected(EngineOptions()) == (Path("specs/states"), "local:2", 2**30)
    assert selected(EngineOptions(store=Path("s"), cluster="local")) == (Path("s"), "local", 2**30)
    assert selected(EngineOptions(Engine.PYTHON)) == (None, None, 2**30)
    assert selected(EngineOptions(), None) == (None, None, None)


@pytest.mark.mostly_thorough
@pytest.mark.parametrize("spec", ["specs/room.py", "specs"])
def test_a_project_folder_is_refused_even_if_only_subfolders_would_be_stores(
    spec: str, capsys: pytest.CaptureFixture[str]
) -> None:
    Path("work/src").mkdir(parents=True)
    Path("work/src/a.py").touch()
    assert run(["check", spec, "--store", "work"]) == 2
    assert "`work` is not a store: it contains `src/a.py`" in capsys.readouterr().err
    assert [each.name for each in Path("work").iterdir()] == ["src"]


def sharding_of(capsys: pytest.CaptureFixture[str], *words: str) -> list[dict[str, Any]]:
    assert run(["check", *words, "--json"]) == 0
    return [json.loads(line)["sharding"] for line in capsys.readouterr().out.splitlines()]


@pytest.mark.thorough
def test_each_search_has_its_own_store_and_says_when_it_resumes(
    capsys: pytest.CaptureFixture[str],
) -> None:
    words = ("specs/room.py", "--variant", "all", "--store", "s")
    first = sharding_of(capsys, *words)
    assert [(each["store"], each["resumed"]) for each in first] == [
        ("s", None),
        ("s/variants/Bright", None),
    ]
    assert run(["check", "specs/room.py", "--store", "s"]) == 0
    output = capsys.readouterr()
    assert output.err.count("note: resuming from s at depth 1, with 2 states\n") == 1
    assert "resumed at depth 1, with 2 states" in " ".join(output.out.split())


@pytest.mark.thorough
def test_the_specs_of_a_folder_have_a_store_each(capsys: pytest.CaptureFixture[str]) -> None:
    shutil.copy("specs/room.py", "specs/hall.py")
    stores = [each["store"] for each in sharding_of(capsys, "specs", "--store", "s")]
    assert stores == ["s/hall/Room", "s/room/Room"]


@pytest.mark.thorough
def test_check_reports_on_the_store_of_a_model_and_forwards_ctrl_c(
    capsys: pytest.CaptureFixture[str],
) -> None:
    add_to_default_model('store = "states"')
    assert run(["check", "specs/room.py", "--model", "default"]) == 0
    with patch("modelcheck.api.child_process.Child", wraps=Child) as child:
        check("specs/room.py", model="default")
    assert child.call_args.kwargs.get("is_interruptible", True)
    assert "note: resuming from specs/states at depth 1" in capsys.readouterr().err


def test_the_progress_log_has_each_note_once_and_a_line_every_30_seconds() -> None:
    lines: list[str] = []
    log = ProgressLog(lines.append)
    log(Progress(1, 1, 1, 1, 70, "of a search in memory"))
    for seconds in (1, 29, 30, 31):
        log(Progress(5, 120, 1, 2, seconds, "a node was lost", Sharding()))
    assert lines == [
        "note: a node was lost\n",
        "progress: 5 states, 4 generated/s, depth 2, 30 s\n",
    ]


@pytest.mark.thorough
def test_check_uses_a_store() -> None:
    result = check("specs/room.py", store=Path("s"))
    assert (result.verdict, result.figures.distinct) == ("holds", 2)
    assert json.loads(result.report("json"))["sharding"]["saved"]["distinct"] == 2


@pytest.mark.thorough
def test_the_gate_keeps_the_stores_of_a_model_only_until_it_is_complete(
    capfd: pytest.CaptureFixture[str],
) -> None:
    add_to_default_model('store = "states"')
    stores = Path("specs/states/gate")
    assert run(["gate", "specs/room.py", "--fresh", "--max-depth", "0"]) == 20
    assert {each.name for each in stores.iterdir()} == {
        f"{name}.default.symmetry-{each}" for name in ("Room", "Bright") for each in ("on", "off")
    }
    assert run(["gate", "specs/room.py", "--fresh"]) == 0
    assert "note: resuming from specs/states/gate/Room.default" in capfd.readouterr().err
    assert not [*stores.iterdir()]


@pytest.mark.thorough
def test_a_store_resumes_after_a_file_manager_has_opened_it(
    capsys: pytest.CaptureFixture[str],
) -> None:
    assert run(["check", "specs", "--store", "states", "--max-depth", "1"]) == 20
    capsys.readouterr()
    for folder in list(Path("states").glob("**/")):
        for name in (".DS_Store", "._store.json", "Thumbs.db", "desktop.ini"):
            (folder / name).write_bytes(b"view settings")
    (sharding,) = sharding_of(capsys, "specs", "--store", "states")
    assert sharding["resumed"] is not None
