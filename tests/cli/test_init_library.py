"""`mc init --list` and `--from`: a copy of a library protocol is complete and harms no file."""

from __future__ import annotations

import errno
import os
import re
import shlex
import sys
from pathlib import Path

import pytest
import tomlkit

from modelcheck.cli.app import mc_group
from modelcheck.cli.main import run
from modelcheck.cli.shell_completion import completion_candidates
from modelcheck.gate.claim_digest import claim_digest
from modelcheck.gate.job import Job
from modelcheck.gate.job_collection import collect_jobs
from modelcheck.loader.spec_file import load_spec_file
from modelcheck.starter import library

ROOT = Path(__file__).parents[2]
SPECS = ROOT / "specs"
PROTOCOLS = sorted(
    path.relative_to(SPECS).with_suffix("").as_posix()
    for path in SPECS.rglob("*.toml")
    if path.name != "modelcheck.toml"
)


@pytest.fixture(autouse=True)
def folder(tmp_path, monkeypatch):
    monkeypatch.chdir(tmp_path)
    return tmp_path


def tree() -> dict[str, bytes | None]:
    """Return the content of each file under the working directory, and `None` for a folder."""
    return {p.as_posix(): p.read_bytes() if p.is_file() else None for p in Path().rglob("*")}


@pytest.mark.thorough
def test_the_list_has_one_line_for_each_protocol(capsys) -> None:
    assert run(["init", "--list"]) == 0
    rows = [line.split(maxsplit=1) for line in capsys.readouterr().out.splitlines()]
    assert sorted(name for name, _ in rows) == PROTOCOLS
    assert ["causal_broadcast", "Causal broadcast with vector clocks."] in rows


def test_the_list_executes_no_file_and_fits_a_terminal(write, folder, monkeypatch, capsys) -> None:
    write("a.py", f'"""{"word " * 30}\n\nMore."""\nraise SystemExit(1)')
    write("a.toml", "")
    write("b.py", "")
    monkeypatch.setattr(library, "library_folder", lambda: folder)
    monkeypatch.setattr(sys.stdout, "isatty", lambda: True)
    monkeypatch.setenv("COLUMNS", "30")
    assert run(["init", "--list"]) == 0
    assert capsys.readouterr().out == "a  word word word word word...\n"


@pytest.mark.parametrize("words", [[], ["--from", "isis"], ["--list", "a"], ["--list", "--from=a"]])
def test_exactly_one_of_a_name_and_the_list_is_required(words) -> None:
    assert run(["init", *words]) == 2
    assert tree() == {}


def test_protocol_names_are_completed() -> None:
    assert completion_candidates(mc_group, "mc init mine --from g_") == ["g_counter ", "g_set "]


@pytest.mark.parametrize(
    ("protocol", "helpers"),
    [
        ("isis", []),
        ("leader_total_order", ["orders.py"]),
        ("specs/flooding_multicast.py", ["promises.py"]),
        ("all_n/bracha", []),
        ("bracha_broadcast", ["all_n/__init__.py", "all_n/bracha.py", "all_n/bracha.toml"]),
    ],
)
def test_a_copy_has_the_spec_its_manifest_and_its_imports(protocol, helpers, capsys) -> None:
    assert run(["init", "new/mine", "--from", protocol]) == 0
    stem = protocol.removeprefix("specs/").removesuffix(".py")
    sources = {"mine.py": f"{stem}.py", "mine.toml": f"{stem}.toml", **{h: h for h in helpers}}
    assert {name: data for name, data in tree().items() if data is not None} == {
        f"new/{name}": (SPECS / source).read_text("utf-8").encode()
        for name, source in sources.items()
    }
    assert re.findall("wrote (.*)", capsys.readouterr().out) == [
        str(Path("new", each)) for each in sources
    ]


@pytest.mark.thorough
@pytest.mark.parametrize("protocol", PROTOCOLS)
def test_the_import_closure_has_the_modules_that_python_imports(protocol) -> None:
    spec = SPECS / f"{protocol}.py"
    imported = load_spec_file(spec, {}, checks_definitions=False).imported.values()
    paths = {Path(each.source.path) for each in imported}
    assert {each for each in library.import_closure(spec).files if each.suffix == ".py"} == {
        each for each in paths if each.is_relative_to(SPECS)
    }


def test_the_import_closure_follows_indirect_relative_and_cyclic_imports(write, folder) -> None:
    files = {
        "spec.py": "import a.b.c, enum",
        "a/__init__.py": "from . import d",
        "a/b/c.py": "from ..e import name",
        "a/d.py": "def f():\n    from g import *",
        "a/e.py": "import spec, a.b.c",
        "a/e.toml": "",
        "g.py": "",
    }
    for name, text in files.items():
        write(name, text)
    write("a/unused.py", "")
    write("spec.toml", "")
    closure = library.import_closure(folder / "spec.py")
    assert sorted(closure.files) == sorted(folder / each for each in files if each != "spec.py")
    assert closure.top_level_names == {"a", "enum", "g", "spec"}


def gate_jobs(spec: Path) -> list[tuple[object, ...]]:
    jobs = collect_jobs(spec, slow=True).steps
    assert all(isinstance(each, Job) and not each.diagnostics for each in jobs)
    return [(each.class_name, each.model, each.parameters, each.claim_digest) for each in jobs]


@pytest.mark.thorough
@pytest.mark.parametrize("protocol", PROTOCOLS)
def test_a_copy_loads_and_has_the_gate_jobs_of_the_original(protocol) -> None:
    # `mc gate specs` runs those jobs.
    assert run(["init", "specs/mine", "--from", protocol]) == 0
    assert gate_jobs(Path("specs/mine.py")) == gate_jobs(SPECS / f"{protocol}.py")


@pytest.mark.thorough
@pytest.mark.parametrize("protocol", ["g_set", "flooding_multicast", "srikanth_toueg_broadcast"])
def test_a_copy_passes_the_check_and_the_gate(protocol) -> None:
    assert run(["init", "specs/mine", "--from", protocol]) == 0
    assert run(["check", "specs/mine.py"]) == 0
    # The test above compares all the jobs. Here the default model is enough, with one quick proof.
    manifest = tomlkit.parse(Path("specs/mine.toml").read_text(encoding="utf-8"))
    default = manifest["models"]["default"]
    if protocol != "g_set":
        for key in ("proved", "forAll"):
            default.pop(key, None)
    manifest["models"] = {"default": default}
    Path("specs/mine.toml").write_text(tomlkit.dumps(manifest), encoding="utf-8")
    assert run(["gate", "--workers", "1"]) == 0


@pytest.mark.thorough
@pytest.mark.parametrize("protocol", ["flooding_multicast", "srikanth_toueg_broadcast"])
def test_a_renamed_copy_with_imports_holds_and_keeps_the_digest_of_its_claims(protocol) -> None:
    assert run(["init", "mine", "--from", protocol]) == 0
    assert run(["check", "mine.py", "--engine", "python"]) == 0
    file = load_spec_file(Path("mine.py"), {})
    digest = claim_digest(file, file.main_spec().cls)
    assert f'claims = "{digest}"' in Path("mine.toml").read_text(encoding="utf-8")


@pytest.mark.thorough
@pytest.mark.parametrize("newline", [b"\n", b"\r\n"])
def test_an_identical_helper_is_kept(newline, capsys) -> None:
    assert run(["init", "first", "--from", "leader_total_order"]) == 0
    helper = Path("orders.py").read_bytes().replace(b"\n", newline)
    Path("orders.py").write_bytes(helper)
    assert run(["init", "second", "--from", "fifo_broadcast"]) == 0
    assert "kept orders.py (identical)" in capsys.readouterr().out
    assert Path("orders.py").read_bytes() == helper


@pytest.mark.thorough
@pytest.mark.parametrize(
    ("protocol", "existing"),
    [
        ("leader_total_order", "orders.py"),
        ("leader_total_order", "orders.py/notes.txt"),
        ("leader_total_order", "orders/__init__.py"),
        ("leader_total_order", "orders/protocol.py"),
        ("bracha_broadcast", "all_n.py"),
        ("bracha_broadcast", "all_n/bracha.toml"),
    ],
)
def test_a_conflicting_helper_is_rejected_with_a_valid_suggestion(
    write, protocol, existing, capsys
) -> None:
    write(existing, "# mine")
    before = tree()
    assert run(["init", "mine", "--from", protocol]) == 2
    assert tree() == before
    (better,) = re.findall("use another folder, as in `(.*)`", capsys.readouterr().err)
    assert run(["init", better, "--from", protocol]) == 0


@pytest.mark.parametrize("existing", ["mine.py", "mine.toml", "all_n"])
def test_an_existing_file_is_not_overwritten(write, existing, capsys) -> None:
    write(existing, "# mine")
    assert run(["init", "mine", "--from", "bracha_broadcast"]) == 2
    assert f"`{existing}`" in capsys.readouterr().err
    assert tree() == {existing: b"# mine"}


@pytest.mark.parametrize(
    ("name", "protocol"),
    [
        ("orders", "leader_total_order"),
        ("Orders", "leader_total_order"),
        ("enum", "isis"),
        ("all_n", "bracha_broadcast"),
    ],
)
def test_the_name_of_an_imported_module_is_rejected(name, protocol, capsys) -> None:
    assert run(["init", name, "--from", protocol]) == 2
    assert f"write `my_{name}`" in capsys.readouterr().err
    assert tree() == {}


@pytest.mark.parametrize(
    ("protocol", "hint"),
    [
        ("isys", "did you mean `isis`?"),
        ("Two-Phase-Commit", "did you mean `two_phase_commit`?"),
        ("bracha", "did you mean `bracha_broadcast` or `all_n/bracha`?"),
        ("promises", "`mc init --list` names them"),
        ("", "`mc init --list` names them"),
    ],
)
def test_an_unknown_protocol_gets_a_suggestion(protocol, hint, capsys) -> None:
    assert run(["init", "mine", "--from", protocol]) == 2
    assert f"the library has no protocol `{protocol}`; {hint}" in capsys.readouterr().err
    assert tree() == {}


@pytest.mark.parametrize("path", ["isis.py", "specs/all_n/bracha.py"])
def test_a_missing_spec_of_the_library_gets_the_command_that_creates_it(path, capsys) -> None:
    assert run(["check", path]) == 2
    (command,) = re.findall(r"`mc (init .*)`", capsys.readouterr().err)
    assert run(shlex.split(command)) == 0
    assert Path(path).read_text("utf-8") == (SPECS / path.removeprefix("specs/")).read_text("utf-8")


@pytest.mark.parametrize(
    ("error", "code", "message"),
    [
        (OSError(errno.ENOSPC, "No space left"), 2, "mine.py`: No space left"),
        (KeyboardInterrupt(), 20, "interrupted"),
    ],
)
def test_a_failure_at_the_last_file_leaves_nothing(
    error, code, message, monkeypatch, capsys
) -> None:
    open_file = Path.open

    def fail_to_create_the_spec(path, mode="r", *rest, **options):
        if (path.name, mode) == ("mine.py", "xb"):
            assert Path("a/b/all_n/bracha.py").exists()
            raise error
        return open_file(path, mode, *rest, **options)

    monkeypatch.setattr(Path, "open", fail_to_create_the_spec)
    assert run(["init", "a/b/mine", "--from", "bracha_broadcast"]) == code
    assert message in capsys.readouterr().err
    assert tree() == {}


@pytest.mark.skipif(os.name != "posix" or os.geteuid() == 0, reason="needs file permissions")
def test_a_read_only_folder_is_reported(capsys) -> None:
    Path("locked").mkdir(0o555)
    assert run(["init", "locked/mine", "--from", "isis"]) == 2
    assert "MC306" in capsys.readouterr().err
    assert tree() == {"locked": None}
