"""Engine selection, and the note when the native engine is unavailable."""

from __future__ import annotations

import re
import subprocess
import sys
from pathlib import Path

import pytest

from modelcheck.engines.native.llvm import binding
from modelcheck.engines.options import Engine, EngineOptions
from modelcheck.host.installation import PACKAGE_FOLDER
from modelcheck.results.slowdown import Cause, Effect, Slowdown
from modelcheck.results.verdict import Inconclusive, Reason
from modelcheck.runner import engine_selection
from modelcheck.runner.drivers.python import Options
from modelcheck.runner.engine_selection import llvm_text, native_unavailable_reason
from modelcheck.runner.search import search_and_cross_check
from modelcheck.runner.spec_loading import PreparedSpec, prepare_single_spec
from modelcheck.source.diagnostic import ConfigError

SPEC = """
from __future__ import annotations

from typing import Annotated

from annotated_types import Interval

from modelcheck.lang import Spec, action, init, invariant


class Clock(Spec):
    hour: Annotated[int, Interval(ge=0, le=3)]

    @init
    def start(self) -> None:
        self.hour = START

    @action
    def tick(self) -> None:
        self.hour = (self.hour + 1) % 4

    @invariant
    def early(self) -> bool:
        return self.hour < CLAIM
"""


def prepare_clock(folder: Path, start: int = 0, claim: int = 4) -> PreparedSpec:
    path = folder / "clock.py"
    text = SPEC.replace("START", str(start)).replace("CLAIM", str(claim))
    path.write_text(text, encoding="utf-8")
    return prepare_single_spec(str(path), ())


@pytest.mark.thorough
def test_the_native_engine_is_selected_without_a_note(tmp_path: Path) -> None:
    assert native_unavailable_reason() is None
    result = search_and_cross_check(prepare_clock(tmp_path), Options(), EngineOptions())
    assert (result.engine, result.note, result.slowdowns) == ("native", None, ())


@pytest.mark.parametrize(
    ("target", "value", "why"),
    [
        ("sys.byteorder", "big", "compiled code needs a 64-bit little-endian processor"),
        ("sys.maxsize", 2**31 - 1, "compiled code needs a 64-bit little-endian processor"),
        (
            "modelcheck.runner.engine_selection._LLVM_RESERVE_BYTES",
            1 << 62,
            "there is too little memory for LLVM",
        ),
    ],
)
def test_a_machine_that_cannot_compile_falls_back_to_the_python_engine(
    target: str, value: object, why: str, tmp_path: Path, monkeypatch: pytest.MonkeyPatch
) -> None:
    spec = prepare_clock(tmp_path)
    monkeypatch.setattr(target, value)
    result = search_and_cross_check(spec, Options(), EngineOptions())
    assert (result.engine, result.statistics.distinct) == ("python", 4)
    assert result.slowdowns == (Slowdown(Cause(why), (Effect.PYTHON_ENGINE,)),)
    for call in (
        lambda: search_and_cross_check(spec, Options(), EngineOptions(Engine.NATIVE)),
        lambda: llvm_text(spec),
    ):
        with pytest.raises(ConfigError) as caught:
            call()
        (diagnostic,) = caught.value.diagnostics
        assert (diagnostic.code, why in diagnostic.message) == ("MC303", True)


def test_a_missing_llvmlite_is_reported(monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setitem(sys.modules, "llvmlite.binding", None)
    assert native_unavailable_reason() == "llvmlite is not installed"


@pytest.mark.parametrize("engine", [Engine.AUTO, Engine.NATIVE])
def test_an_initial_state_that_raises_is_reported_without_a_note(
    engine: Engine, tmp_path: Path
) -> None:
    # A note would only repeat the report.
    result = search_and_cross_check(
        prepare_clock(tmp_path, start=7), Options(), EngineOptions(engine)
    )
    assert result.note is None
    assert [each.cause.is_error for each in result.slowdowns] == [True]
    assert [each.name for each in result.properties] == ["early", "evaluation"]


@pytest.mark.parametrize(
    ("error", "reason"),
    [(MemoryError, Reason.MEMORY), (KeyboardInterrupt, Reason.INTERRUPTED)],
)
def test_an_interruption_before_the_search_is_a_result(
    error: type[BaseException],
    reason: Reason,
    tmp_path: Path,
    monkeypatch: pytest.MonkeyPatch,
) -> None:
    spec = prepare_clock(tmp_path)

    def failing_explore(*_: object) -> None:
        raise error

    monkeypatch.setattr(engine_selection, "_try_native_engine", failing_explore)
    result = search_and_cross_check(spec, Options(), EngineOptions())
    assert (result.stopped, result.complete, result.statistics.distinct) == (reason, False, 0)


# A trace of thousands of steps takes longer to replay than to find.
@pytest.mark.parametrize(
    ("error", "reason"),
    [(MemoryError, Reason.MEMORY), (KeyboardInterrupt, Reason.INTERRUPTED)],
)
def test_an_interruption_during_replay_keeps_the_statistics(
    error: type[BaseException],
    reason: Reason,
    tmp_path: Path,
    monkeypatch: pytest.MonkeyPatch,
) -> None:
    spec = prepare_clock(tmp_path, claim=3)

    def failing_replay(*_: object) -> None:
        raise error

    monkeypatch.setattr(
        "modelcheck.runner.drivers.native_counterexamples.validate_trace", failing_replay
    )
    result = search_and_cross_check(spec, Options(), EngineOptions(Engine.NATIVE))
    assert (result.stopped, result.complete) == (reason, False)
    assert result.statistics.distinct == 4
    assert [(each.name, each.verdict) for each in result.properties] == [
        ("early", Inconclusive(reason, unconfirmed_depth=3))
    ]


@pytest.mark.parametrize("name", ["create_mcjit_compiler", "ExecutionEngine.add_object_file"])
def test_an_llvmlite_that_lacks_a_function_gives_the_python_engine(
    name: str, tmp_path: Path, monkeypatch: pytest.MonkeyPatch
) -> None:
    monkeypatch.delattr(f"llvmlite.binding.{name}")
    spec = prepare_clock(tmp_path)
    result = search_and_cross_check(spec, Options(), EngineOptions())
    assert (result.engine, result.statistics.distinct) == ("python", 4)
    why = f"llvmlite cannot be used here: version {binding.compiler_version} has no `{name}`"
    assert result.slowdowns == (Slowdown(Cause(why), (Effect.PYTHON_ENGINE,)),)
    with pytest.raises(ConfigError) as caught:
        search_and_cross_check(spec, Options(), EngineOptions(Engine.NATIVE))
    assert why in caught.value.diagnostics[0].message


@pytest.mark.thorough
def test_each_name_that_we_take_from_llvmlite_is_required() -> None:
    sources = (path.read_text(encoding="utf-8") for path in Path(PACKAGE_FOLDER).rglob("*.py"))
    users = [text for text in sources if re.search(r"llvm\.binding import .*\bbinding", text)]
    used = {name for text in users for name in re.findall(r"\bbinding\.(\w+)", text)}
    assert "create_mcjit_compiler" in used
    assert used <= {name.partition(".")[0] for name in binding.REQUIRED_API}


WITHOUT_LLVMLITE = """
import modelcheck.commands.classify.command, modelcheck.runner.shifted_search
from modelcheck.cli.main import run
raise SystemExit(run(["sweep", "clock.py", "-p", "N=4..5"]) or run(["mutate", "clock.py"]))
"""


@pytest.mark.thorough
def test_commands_run_although_importing_llvmlite_raises(tmp_path: Path) -> None:
    (tmp_path / "llvmlite.py").write_text("raise ValueError('a broken build')", encoding="utf-8")
    text = SPEC.replace("START", "0").replace("CLAIM", "N")
    text += "\nfrom typing import Final\nN: Final[int] = 4\n"
    (tmp_path / "clock.py").write_text(text, encoding="utf-8")
    command = [sys.executable, "-c", WITHOUT_LLVMLITE]
    done = subprocess.run(command, cwd=tmp_path, capture_output=True, check=False, encoding="utf-8")
    assert done.returncode == 0, done.stderr
    assert (done.stdout + done.stderr).count("llvmlite cannot be used here: a broken build") == 2
