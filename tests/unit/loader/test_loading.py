"""Loading spec classes from a path, and the diagnostics when that fails."""

from __future__ import annotations

import ast
import builtins
import linecache
import os
import re
import signal
import sys
import threading
import typing
from pathlib import Path
from textwrap import dedent
from types import FunctionType, SimpleNamespace

import pytest

from modelcheck.lang import Spec
from modelcheck.loader import import_hooks
from modelcheck.loader.errors import loading as errors
from modelcheck.loader.spec_file import IMPORT_LIMIT_S, LoadedFile, load_spec_file
from modelcheck.manifests.discovery import discover
from modelcheck.source.diagnostic import ConfigError, Diagnostic, SpecError
from modelcheck.source.span import NO_SPAN, Span
from modelcheck.tier_runtime.control import MAX_ITERATIONS

HEAD = "from modelcheck.lang import Spec, variant\n"
SPEC = HEAD + "class S(Spec):\n    n: bool\n"


def load(folder: Path, text: str, name: str = "s.py", **files: str) -> LoadedFile:
    for other, content in files.items():
        (folder / f"{other}.py").write_text(dedent(content))
    (folder / name).write_text(text)
    is_endless = re.search(r"while (True|1):", text)
    limit_s = 0.5 if is_endless else IMPORT_LIMIT_S
    return load_spec_file(folder / name, {}, shown=f"specs/{name}", limit_s=limit_s)


def rejection(folder: Path, text: str, **files: str) -> Diagnostic:
    with pytest.raises(SpecError) as caught:
        load(folder, text, **files)
    (diagnostic,) = caught.value.diagnostics
    return diagnostic


def unreadable_file_error(path: Path) -> errors.UnreadableFile:
    with pytest.raises(ConfigError) as caught:
        load_spec_file(path, {}, shown="it")
    (diagnostic,) = caught.value.diagnostics
    assert isinstance(diagnostic, errors.UnreadableFile)
    assert diagnostic.code == "MC101"
    assert diagnostic.span == NO_SPAN
    return diagnostic


def location(diagnostic: Diagnostic) -> tuple[str, int, int, int]:
    span = diagnostic.span
    return (span.path, span.line, span.column, span.end_column)


# Classes


def test_a_files_specs_are_those_it_defines_in_source_order(tmp_path: Path) -> None:
    loaded = load(
        tmp_path,
        HEAD
        + "from base import Base\n"
        + "class Late(Base): ...\n"
        + "@variant(breaks='x')\nclass Copy(Late): ...\n"
        + "class Son(Copy): ...\n"
        + "class Other: ...\n",
        base="from modelcheck.lang import Spec\nclass Base(Spec): ...\n",
    )
    assert [each.name for each in loaded.specs] == ["Late", "Copy", "Son"]
    assert [each.variant is not None for each in loaded.specs] == [False, True, False]
    assert [each.span.line for each in loaded.specs] == [3, 5, 6]
    assert loaded.specs[1].span == Span("specs/s.py", 5, 7, 5, 11)
    assert all(issubclass(each.cls, Spec) for each in loaded.specs)
    assert isinstance(loaded.specs[0].node, ast.ClassDef)


def test_the_main_spec_is_the_one_that_is_not_a_variant(tmp_path: Path) -> None:
    loaded = load(tmp_path, SPEC + "@variant(breaks='x')\nclass T(S): ...\n")
    assert loaded.main_spec().name == "S"
    assert loaded.get_spec("T").variant is not None


def test_several_specs_need_a_name(tmp_path: Path) -> None:
    loaded = load(tmp_path, SPEC + "class T(Spec): ...\n")
    with pytest.raises(SpecError) as caught:
        loaded.main_spec()
    (diagnostic,) = caught.value.diagnostics
    assert diagnostic.code == "MC106"
    assert diagnostic.message == "`specs/s.py` has several specs: `S`, `T`"
    assert location(diagnostic) == ("specs/s.py", 4, 7, 8)


ADAPTERS = """\
from base import Base
from modelcheck.lang import action, invariant, refines
class Batches(Base):
    @{first}
    def one(self): ...
class Logged(Batches):
    @{second}
    def two(self): ...
class Detailed(Spec):
    @refines({target})
    def mapped(self, abstract): ...
"""
BASE = "from modelcheck.lang import Spec\nclass Base(Spec): ...\n"


def test_subclasses_that_add_only_actions_to_a_refined_import_are_not_specs(tmp_path: Path) -> None:
    text = ADAPTERS.format(first="action", second="action", target="Logged")
    assert load(tmp_path, HEAD + text, base=BASE).main_spec().name == "Detailed"


@pytest.mark.parametrize(
    ("first", "second", "target"),
    [
        ("invariant", "action", "Logged"),
        ("action", "invariant", "Logged"),
        ("action", "action", "Batches"),
    ],
)
def test_a_subclass_with_a_claim_or_that_nothing_refines_is_a_spec(
    tmp_path: Path, first: str, second: str, target: str
) -> None:
    text = ADAPTERS.format(first=first, second=second, target=target)
    with pytest.raises(SpecError, match=r"several specs: .*`Logged`"):
        load(tmp_path, HEAD + text, base=BASE).main_spec()


def test_a_file_of_variants_has_no_main_spec(tmp_path: Path) -> None:
    loaded = load(tmp_path, HEAD + "@variant(breaks='x')\nclass T(Spec): ...\n")
    with pytest.raises(SpecError, match="has only variants") as caught:
        loaded.main_spec()
    assert caught.value.diagnostics[0].code == "MC105"


def test_an_unknown_class_is_reported_with_the_available_ones(tmp_path: Path) -> None:
    loaded = load(tmp_path, SPEC.replace("class S", "class Bounded"))
    with pytest.raises(ConfigError) as caught:
        loaded.get_spec("Bonded")
    (diagnostic,) = caught.value.diagnostics
    assert diagnostic.code == "MC103"
    assert diagnostic.message == "`specs/s.py` has no spec `Bonded`; it has `Bounded`"
    assert diagnostic.help == "did you mean `Bounded`?"


@pytest.mark.parametrize("text", ["", "\n\n", "# nothing\n", "\ufeff"])
def test_an_empty_file_is_rejected(tmp_path: Path, text: str) -> None:
    diagnostic = rejection(tmp_path, text)
    assert (diagnostic.code, diagnostic.message) == ("MC105", "`specs/s.py` is empty")
    assert diagnostic.span.path == "specs/s.py"


def test_a_file_without_a_spec_class_is_rejected(tmp_path: Path) -> None:
    diagnostic = rejection(tmp_path, "from b import S\n", b=SPEC)
    assert diagnostic.code == "MC105"
    assert diagnostic.message == "`specs/s.py` has no class that derives from `Spec`"


# Files


def test_a_missing_file_is_reported_with_the_closest_name(tmp_path: Path) -> None:
    (tmp_path / "isis.py").write_text("")
    diagnostic = unreadable_file_error(tmp_path / "issis.py")
    assert diagnostic.message == "`it` does not exist"
    assert diagnostic.help == "did you mean `isis.py`?"


def test_a_path_in_a_missing_folder_is_rejected(tmp_path: Path) -> None:
    assert "no folder" in unreadable_file_error(tmp_path / "no" / "s.py").help


def test_a_folder_is_rejected_as_a_file(tmp_path: Path) -> None:
    assert unreadable_file_error(tmp_path).message == "`it` is a folder"


def test_a_file_that_is_not_python_is_rejected(tmp_path: Path) -> None:
    (tmp_path / "s.toml").write_text("")
    assert unreadable_file_error(tmp_path / "s.toml").message == "`it` is not a Python file"


def test_a_fifo_is_rejected_without_blocking(tmp_path: Path) -> None:
    os.mkfifo(tmp_path / "s.py")
    assert unreadable_file_error(tmp_path / "s.py").message == "`it` is not a regular file"


def test_an_unreadable_file_is_rejected(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> None:
    def refuse(_: Path) -> bytes:  # the tests may run as root
        raise PermissionError(13, "Permission denied")

    (tmp_path / "s.py").write_text(SPEC)
    monkeypatch.setattr(Path, "read_bytes", refuse)
    assert (
        unreadable_file_error(tmp_path / "s.py").message == "`it` cannot be read: permission denied"
    )


@pytest.mark.parametrize("name", ["\0.py", "x" * 5000 + ".py", "file.py/s.py"])
def test_an_invalid_path_is_rejected(tmp_path: Path, name: str) -> None:
    (tmp_path / "file.py").write_text("")
    assert unreadable_file_error(tmp_path / name).message.startswith("`it` ")


@pytest.mark.parametrize(
    ("data", "why"),
    [
        (b"\x7fELF\x02\x01\x01\0\xff\xfe", "invalid or missing encoding declaration"),
        (b"# one\n# two\nx = '\xff'\n", "line 3 is not utf-8 text"),
        (b"# coding: klingon\n", "unknown encoding: klingon"),
        (b"# coding: rot13\nx = 1\n", "is not a text encoding"),
    ],
)
def test_undecodable_bytes_are_rejected(tmp_path: Path, data: bytes, why: str) -> None:
    (tmp_path / "s.py").write_bytes(data)
    with pytest.raises(SpecError) as caught:
        load_spec_file(tmp_path / "s.py", {}, shown="it")
    (diagnostic,) = caught.value.diagnostics
    assert diagnostic.code == "MC104"
    assert why in diagnostic.message
    assert diagnostic.span.path == "it"


@pytest.mark.parametrize(
    "data",
    [
        b"\xef\xbb\xbf" + SPEC.encode() + "é = 'é'".encode(),
        b"# -*- coding: latin-1 -*-\n" + SPEC.encode() + "é = 'é'".encode("latin-1"),
        SPEC.replace("\n", "\r\n").encode() + "é = 'é'".encode(),
    ],
    ids=["byte order mark", "declared", "carriage returns"],
)
def test_encodings_are_read_as_cpython_reads_them(tmp_path: Path, data: bytes) -> None:
    (tmp_path / "s.py").write_bytes(data)
    loaded = load_spec_file(tmp_path / "s.py", {})
    assert loaded.namespace["é"] == "é"
    assert loaded.source.lines[-1] == "é = 'é'"


# Syntax


@pytest.mark.parametrize(
    ("text", "place", "why"),
    [
        ("x = = 1\n", (1, 5, 6), "invalid syntax"),
        ("é = '日本' ; x = = 3\n", (1, 16, 17), "invalid syntax"),
        ("def f():\n\tx = 'é' + = 1\n", (2, 12, 13), "invalid syntax"),
        ("日 = f(x for x in y, 1)\n", (1, 7, 19), "must be parenthesized"),
        ("é = 1; return 'é'\n", (1, 8, 18), "'return' outside function"),
        ("日=[1]; 日 = f(a=1, a=2)\n", (1, 19, 22), "keyword argument repeated"),
        ("x = (1,\n", (1, 5, 6), "'(' was never closed"),
        ("\té = 1\n", (1, 2, 3), "unexpected indent"),
        ("if x:\n  a\n b\n", (3, 2, 3), "unindent"),
        ("if x:\n\ta\n        b\n", (3, 9, 10), "inconsistent use of tabs"),
        ("class A:\n", (1, 1, 2), "expected an indented block"),
        ("x = '''é\n", (1, 5, 6), "unterminated"),
        ("é = 'a\0b'\n", (1, 7, 8), "null character"),
        ("x = " + "1" * 5000, (1, 1, 2), "4300 digits"),
        ("x = \\\n  日 日\n", (2, 5, 6), "invalid syntax"),
    ],
)
def test_a_syntax_error_has_its_columns_in_characters(
    tmp_path: Path, text: str, place: tuple[int, int, int], why: str
) -> None:
    diagnostic = rejection(tmp_path, text)
    assert diagnostic.code == "MC104"
    assert why in diagnostic.message
    assert location(diagnostic) == ("specs/s.py", *place)


@pytest.mark.parametrize(
    "text",
    ["x = " + "-" * 100_000 + "1\n", "x = " + "(" * 5000, "x = " + "1 + " * 50_000 + "1\n"],
    ids=["operators", "parentheses", "a long sum"],
)
def test_absurd_nesting_is_an_error_of_the_spec(tmp_path: Path, text: str) -> None:
    diagnostic = rejection(tmp_path, text)
    assert diagnostic.code == "MC104"
    assert "nested" in diagnostic.message


# Names imported from the language


@pytest.mark.parametrize("package", ["modelcheck", "modelcheck.lang"])
def test_until_is_rejected_with_a_hint(tmp_path: Path, package: str) -> None:
    diagnostic = rejection(tmp_path, f"from {package} import Spec, until as it\n")
    assert diagnostic.code == "MC108"
    assert "write a `@step_invariant`" in diagnostic.help
    column = len(f"from {package} import Spec, ") + 1
    assert location(diagnostic) == ("specs/s.py", 1, column, column + len("until as it"))


@pytest.mark.parametrize(
    ("text", "place"),
    [
        ("import modelcheck\nx = modelcheck.until\n", (2, 5, 21)),
        ("import modelcheck.lang\nx = modelcheck.lang.until\n", (2, 5, 26)),
        ("import modelcheck.lang as mc\nx = mc.until\n", (2, 5, 13)),
        ("from modelcheck import lang\nx = lang.until\n", (2, 5, 15)),
        ("from b import y\n", (1, 29, 34)),
    ],
)
def test_an_unknown_name_is_detected_through_any_form_of_import(
    tmp_path: Path, text: str, place: tuple[int, int, int]
) -> None:
    b = "from modelcheck.lang import until\n"
    diagnostic = rejection(tmp_path, text, b=b)
    assert diagnostic.code == "MC108"
    assert location(diagnostic)[1:] == place
    assert diagnostic.span.path == ("specs/b.py" if " b " in text else "specs/s.py")


def test_an_unknown_name_is_reported_with_the_closest_one(tmp_path: Path) -> None:
    diagnostic = rejection(tmp_path, "from modelcheck.lang import Spek\n")
    assert diagnostic.code == "MC108"
    assert diagnostic.help == "did you mean `Spec`?"
    assert location(diagnostic) == ("specs/s.py", 1, 29, 33)


def test_an_unknown_name_without_a_close_match_lists_all_names(tmp_path: Path) -> None:
    diagnostic = rejection(tmp_path, "import modelcheck.lang as mc\nmc.qqqq\n")
    assert diagnostic.code == "MC108"
    assert "invariant" in diagnostic.help


@pytest.mark.parametrize(
    ("name", "module"), [("Interval", "annotated_types"), ("Counter", "collections")]
)
def test_a_name_from_another_module_gets_the_right_import_as_a_hint(
    tmp_path: Path, name: str, module: str
) -> None:
    diagnostic = rejection(tmp_path, f"from modelcheck import {name}\n")
    assert diagnostic.code == "MC108"
    assert diagnostic.help == f"write `from {module} import {name}`"


def test_all_unknown_names_are_reported_together(tmp_path: Path) -> None:
    with pytest.raises(SpecError) as caught:
        load(tmp_path, "from modelcheck.lang import until, Spek\n")
    assert [each.code for each in caught.value.diagnostics] == ["MC108", "MC108"]


# Execution


@pytest.mark.thorough
@pytest.mark.parametrize(
    ("text", "code", "what", "place"),
    [
        ("import nowhere_at_all\n", "MC109", "No module named 'nowhere_at_all'", (1, 1, 22)),
        ("from os import nothing\n", "MC109", "cannot import name 'nothing'", (1, 1, 23)),
        ("from . import x\n", "MC109", "relative import", (1, 1, 16)),
        ("é = '日'; x = 1 // 0\n", "MC110", "raises ZeroDivisionError: ", (1, 14, 20)),
        ("def f():\n    raise KeyError\nf()\n", "MC110", "raises KeyError", (2, 5, 19)),
        ("import sys\nsys.exit(3)\n", "MC110", "exits the interpreter", (2, 1, 12)),
        ("raise SystemExit\n", "MC110", "exits the interpreter", (1, 1, 17)),
        ("raise BaseException('é\\nb')\n", "MC110", "BaseException: é", (1, 1, 28)),
        ("def f(): f()\nf()\n", "MC110", "raises RecursionError", (1, 10, 13)),
        ("import json\njson.loads('{')\n", "MC110", "JSONDecodeError", (2, 1, 16)),
        ("from modelcheck.lang import *\noneof([1])\n", "MC110", "OutsideRunError", (2, 1, 11)),
        ("while True:\n    pass\n", "MC119", "longer than 0.5 seconds", (1, 1, 9)),
        ("while 1:\n  try:\n    len('')\n  except:\n    pass\n", "MC119", "longer", (1, 1, 9)),
        (
            "try:\n  while 1:\n    x = 1\nexcept:\n  while 1:\n    x = 2\n",
            "MC119",
            "longer",
            (1, 1, 10),
        ),
        ("def f():\n    while 1: pass\n\nx = [\n  f()]\n", "MC119", "longer", (4, 1, 7)),
    ],
)
def test_a_module_that_fails_is_reported_at_the_failing_line(
    tmp_path: Path, text: str, code: str, what: str, place: tuple[int, int, int]
) -> None:
    diagnostic = rejection(tmp_path, text)
    assert diagnostic.code == code
    assert what in diagnostic.message
    assert "\n" not in diagnostic.message
    assert location(diagnostic) == ("specs/s.py", *place)


@pytest.mark.parametrize(
    ("elapsed_s", "processor_s", "is_over"),
    [(6, 6, True), (29, 1, False), (31, 0, True), (1, 8, False)],
    ids=["loops", "waits for a core", "blocks", "uses many cores"],
)
def test_the_import_limit_counts_processor_time_but_ends_an_import_that_blocks(
    elapsed_s: int, processor_s: int, is_over: bool, monkeypatch: pytest.MonkeyPatch
) -> None:
    clock = SimpleNamespace(monotonic=lambda: 0, process_time=lambda: 0)
    monkeypatch.setattr(import_hooks, "time", clock)
    check = import_hooks._deadline_check(5)  # noqa: SLF001
    for second in range(elapsed_s):
        clock.monotonic = lambda now=second: now
        check()
    clock.monotonic, clock.process_time = lambda: elapsed_s, lambda: processor_s
    assert (check() is not None) == is_over


def test_the_import_limit_does_not_count_a_suspension(monkeypatch: pytest.MonkeyPatch) -> None:
    clock = SimpleNamespace(monotonic=lambda: 0, process_time=lambda: 0)
    monkeypatch.setattr(import_hooks, "time", clock)
    check = import_hooks._deadline_check(5)  # noqa: SLF001
    clock.monotonic = lambda: 3600
    assert check() is None


def test_an_exception_whose_str_raises_is_reported_by_class_name(tmp_path: Path) -> None:
    text = "class E(Exception):\n    def __str__(self): return 1 / 0\nraise E\n"
    assert rejection(tmp_path, text).message == "importing this file raises E"


def test_a_failure_in_a_local_module_is_shown_there(tmp_path: Path) -> None:
    diagnostic = rejection(tmp_path, "import b\n", b="x = 1\ny = x // 0\n")
    assert location(diagnostic) == ("specs/b.py", 2, 5, 11)


def test_a_size_in_a_local_module_is_shown_there(tmp_path: Path) -> None:
    b = "from modelcheck.lang import Ordered\nclass P(Ordered, size=5000): ...\n"
    diagnostic = rejection(tmp_path, "import b\n", b=b)
    assert (diagnostic.code, diagnostic.message) == ("MC113", "`P` cannot have 5000 elements")
    assert location(diagnostic)[:2] == ("specs/b.py", 2)


def test_a_long_message_is_truncated(tmp_path: Path) -> None:
    assert len(rejection(tmp_path, "raise ValueError('x' * 10_000)\n").message) < 300


@pytest.mark.parametrize(
    ("text", "place"), [("é = (\n", (1, 5, 6)), ("é = 1; return 'é'\n", (1, 8, 18))]
)
def test_a_syntax_error_in_a_local_module_is_shown_there(
    tmp_path: Path, text: str, place: tuple[int, int, int]
) -> None:
    diagnostic = rejection(tmp_path, "import b\n", b=text)
    assert diagnostic.code == "MC104"
    assert location(diagnostic) == ("specs/b.py", *place)


def test_ctrl_c_during_loading_propagates(tmp_path: Path) -> None:
    with pytest.raises(KeyboardInterrupt):
        load(tmp_path, "raise KeyboardInterrupt\n")


def test_a_module_runs_as_an_import_would_run_it(tmp_path: Path) -> None:
    loaded = load(
        tmp_path,
        "from __future__ import annotations\n"
        + SPEC
        + dedent(
            """\
            import sys, pickle
            from dataclasses import dataclass
            from typing import ClassVar, NamedTuple
            from helper import value
            name, file, first = __name__, __file__, sys.path[0]
            @dataclass
            class D:
                x: ClassVar[int]
                y: int = 0
            class R(NamedTuple):
                n: int
            again = pickle.loads(pickle.dumps(R(3)))
            assert name != "__main__"
            """
        ),
        helper="value = 3\n",
    )
    assert loaded.namespace["name"] == "s"
    assert loaded.namespace["file"] == str((tmp_path / "s.py").resolve())
    assert loaded.namespace["first"] == str(tmp_path.resolve())
    assert loaded.namespace["again"] == (3,)


def test_the_interpreter_is_left_as_it_was(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr(sys, "dont_write_bytecode", False)
    before = (list(sys.path), dict(sys.modules), sys.stdout, sys.dont_write_bytecode)
    handler = signal.getsignal(signal.SIGALRM)
    load(tmp_path, SPEC + "import helper, package.inner, sys\nsys.path.append('x')\n",
         helper="import json\n", **make_package(tmp_path))  # fmt: skip
    after = (list(sys.path), dict(sys.modules), sys.stdout, sys.dont_write_bytecode)
    assert after == before
    assert signal.getsignal(signal.SIGALRM) is handler
    assert signal.getitimer(signal.ITIMER_REAL) == (0, 0)
    assert not list(tmp_path.rglob("__pycache__"))


def make_package(folder: Path) -> dict[str, str]:
    (folder / "package").mkdir()
    return {"package/inner": "x = 1\n"}


def test_the_interpreter_is_left_as_it_was_after_a_failure(tmp_path: Path) -> None:
    before = (list(sys.path), dict(sys.modules), sys.stdout)
    rejection(tmp_path, "import b\nwhile True: pass\n", b="")
    assert (list(sys.path), dict(sys.modules), sys.stdout) == before
    assert signal.getitimer(signal.ITIMER_REAL) == (0, 0)


def test_a_spec_keeps_neither_the_directory_nor_the_streams_nor_ctrl_c(tmp_path: Path) -> None:
    def state() -> list[object]:
        return [Path.cwd(), sys.stdout, sys.stderr, signal.getsignal(signal.SIGINT), [*sys.path]]

    before = state()
    changes = """
import os, signal, sys
os.chdir("/")
signal.signal(signal.SIGINT, signal.SIG_IGN)
sys.stdout = sys.stderr = sys.path = None
"""
    load(tmp_path, SPEC + changes)
    assert state() == before


@pytest.mark.parametrize(
    ("text", "place"),
    [
        ("import builtins\nbuiltins.isinstance = lambda *_: False\n", (2, 1, 20)),
        ("import builtins as b\nsetattr(b, 'next', None)\n", (0, 0, 0)),
        ("import builtins\ndel builtins.len\n", (2, 5, 17)),
    ],
)
def test_a_replaced_builtin_is_rejected_and_restored(
    tmp_path: Path, text: str, place: tuple[int, int, int]
) -> None:
    before = dict(vars(builtins))
    diagnostic = rejection(tmp_path, text + "b = 1\n")
    assert vars(builtins) == before
    assert diagnostic.code == "MC284"
    assert location(diagnostic) == ("specs/s.py", *place)


def test_a_loaded_module_of_the_same_name_is_restored(tmp_path: Path) -> None:
    queue = sys.modules["json"]
    loaded = load(tmp_path, SPEC, name="json.py")
    assert loaded.name == "json"
    assert sys.modules["json"] is queue


def test_local_modules_are_re_executed(tmp_path: Path) -> None:
    first = load(tmp_path, SPEC + "import b\n", b="x = []\n")
    second = load(tmp_path, SPEC + "import b\n", b="x = [1]\n")
    assert first.imported["b"].namespace["x"] == []
    assert second.imported["b"].namespace["x"] == [1]


def test_a_changed_source_is_read_again(tmp_path: Path) -> None:
    for number in ("1", "2", "1"):
        loaded = load(
            tmp_path, SPEC + f"import helper\nhere = {number}\n", helper=f"x = {number}\n"
        )
        assert loaded.namespace["here"] == loaded.imported["helper"].namespace["x"] == int(number)
        assert f"here = {number}" in ast.unparse(loaded.tree)


def test_what_a_module_prints_goes_to_standard_error(
    tmp_path: Path, capsys: pytest.CaptureFixture[str]
) -> None:
    load(tmp_path, SPEC + "print('hello')\n")
    assert capsys.readouterr() == ("", "hello\n")


def test_a_module_can_be_loaded_outside_of_the_main_thread(tmp_path: Path) -> None:
    loaded: list[LoadedFile] = []
    thread = threading.Thread(target=lambda: loaded.append(load(tmp_path, SPEC)))
    thread.start()
    thread.join()
    assert loaded[0].main_spec().name == "S"


def test_debuggers_find_the_current_source_lines(tmp_path: Path) -> None:
    loaded = load(tmp_path, SPEC + "def f(): return 1\n")
    function = loaded.namespace["f"]
    assert isinstance(function, FunctionType)
    file = function.__code__.co_filename
    assert linecache.getline(file, 4) == "def f(): return 1\n"
    load(tmp_path, SPEC + "def ff(): return 1\n")
    assert linecache.getline(file, 4) == "def ff(): return 1\n"


# Sources


def test_annotations_are_evaluated_in_the_namespace_of_their_class(tmp_path: Path) -> None:
    loaded = load(
        tmp_path,
        "from __future__ import annotations\nfrom b import Base\n"
        "class Own: ...\nclass S(Base):\n    y: Own\n",
        b="from __future__ import annotations\nfrom modelcheck.lang import Spec\n"
        "class Theirs: ...\nclass Base(Spec):\n    x: Theirs\n",
    )
    hints: dict[str, object] = {}
    for cls in loaded.main_spec().cls.__mro__[:2]:
        module = loaded.local_module(cls.__module__)
        assert module is not None
        single = type(cls.__name__, (), {"__annotations__": cls.__annotations__})
        hints |= typing.get_type_hints(single, dict(module.namespace))
    assert hints["y"] is loaded.namespace["Own"]
    assert hints["x"] is loaded.imported["b"].namespace["Theirs"]


def test_the_sources_of_local_modules_are_available(tmp_path: Path) -> None:
    loaded = load(tmp_path, SPEC + "import b, json\n", b="y = 2\n")
    own, other = loaded.local_module("s"), loaded.local_module("b")
    assert own is not None
    assert own.tree is loaded.tree
    assert other is not None
    assert (other.source.path, other.source.text) == ("specs/b.py", "y = 2\n")
    assert isinstance(other.tree.body[0], ast.Assign)
    assert loaded.local_module("json") is None


def test_the_hash_depends_only_on_the_source_texts(tmp_path: Path) -> None:
    text = SPEC + "import b\n"
    first = load(tmp_path, text, b="x = 1\n").hash
    assert first.startswith("sha256:")
    assert len(first) == len("sha256:") + 64
    assert load(tmp_path, text, b="x = 1\n").hash == first
    assert load(tmp_path, text, b="x = 2\n").hash != first
    assert load(tmp_path, text + "\n", b="x = 1\n").hash != first
    (tmp_path / "s.py").write_bytes(text.replace("\n", "\r\n").encode())
    assert load_spec_file(tmp_path / "s.py", {}).hash == first


# Folders


def test_the_specs_of_a_folder_are_found_by_their_classes(tmp_path: Path) -> None:
    texts = {
        "b.py": SPEC,
        "a/deep.py": "import modelcheck.lang as mc\nclass S(mc.Spec): ...\n",
        "broken.py": "from modelcheck import Spec\nclass (",
        "helper.py": "from modelcheck.lang import Symmetric\nclass P(Symmetric, size=2): ...\n",
        "other.py": "class S: ...\n",
        "Spec.txt": SPEC,
        "test_s.py": SPEC,
        "s_test.py": SPEC,
        "conftest.py": SPEC,
        ".hidden.py": SPEC,
        "tests/s.py": SPEC,
        ".git/s.py": SPEC,
        "__pycache__/s.py": SPEC,
        "venv/pyvenv.cfg": "",
        "venv/lib/s.py": SPEC,
    }
    for name, text in texts.items():
        (tmp_path / name).parent.mkdir(parents=True, exist_ok=True)
        (tmp_path / name).write_text(text)
    paths = [each.relative_to(tmp_path).as_posix() for each in discover(tmp_path).specs]
    named = ["a/deep.py", "b.py", "broken.py", "conftest.py", "s_test.py", "test_s.py"]
    assert paths == [*named, "tests/s.py"]


def test_subclasses_of_specs_in_sibling_files_are_found(tmp_path: Path) -> None:
    texts = {
        "base.py": "import modelcheck as m\nclass S(m.Spec): ...\nclass T(S): ...\nclass N: ...\n",
        "derived.py": "from base import T as Base\nclass D(Base): ...\n",
        "again.py": "import derived as d\nclass E(d.D): ...\n",
        "star.py": "from again import *\nclass F(E): ...\n",
        "no_spec.py": "from base import N, T\nclass M(N): ...\n",
        "circle.py": "import round_\nclass C(round_.R): ...\n",
        "round_.py": "import circle\nclass R(circle.C): ...\n",
        "broken.py": "import base\nclass (",
    }
    for name, text in texts.items():
        (tmp_path / name).write_text(text)
    paths = [each.name for each in discover(tmp_path).specs]
    assert paths == ["again.py", "base.py", "broken.py", "derived.py", "star.py"]


def test_a_folder_without_specs_is_rejected(tmp_path: Path) -> None:
    with pytest.raises(ConfigError) as caught:
        discover(tmp_path)
    assert [each.code for each in caught.value.diagnostics] == ["MC102"]


def test_a_missing_folder_is_rejected(tmp_path: Path) -> None:
    with pytest.raises(ConfigError) as caught:
        discover(tmp_path / "no")
    assert [each.code for each in caught.value.diagnostics] == ["MC101"]


# The catalogue


def test_every_loading_diagnostic_has_a_unique_code() -> None:
    defined = {
        each
        for each in vars(errors).values()
        if isinstance(each, type) and issubclass(each, Diagnostic) and hasattr(each, "code")
    }
    codes = sorted(each.code for each in defined)
    assert codes == [
        f"MC{number}"
        for number in (*range(101, 107), *range(108, 120), 281, 282, 284, 285, 298, 299, 880, 881)
    ]


@pytest.mark.parametrize("is_imported", [False, True])
def test_a_function_that_computes_a_constant_sees_dicts_in_insertion_order(
    tmp_path: Path, *, is_imported: bool
) -> None:
    helper = "def keys(table):\n    return [key for key in table]\n"
    text = "from insertion_order_keys import keys\n" if is_imported else helper
    text += "from modelcheck.lang import Spec\nKEYS = keys({2: 0, 1: 0})\nclass S(Spec): ...\n"
    assert load(tmp_path, text, insertion_order_keys=helper).namespace["KEYS"] == [2, 1]


def test_a_loop_that_computes_a_constant_has_no_iteration_limit(tmp_path: Path) -> None:
    count = MAX_ITERATIONS + 1
    text = f"def f():\n    n = 0\n    while n < {count}:\n        n += 1\n    return n\nN = f()\n"
    (tmp_path / "s.py").write_text(SPEC + text)
    assert load_spec_file(tmp_path / "s.py", {}).namespace["N"] == count
