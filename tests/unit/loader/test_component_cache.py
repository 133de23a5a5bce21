"""The on-disk cache of the bundled components' code."""

import ast
from pathlib import Path
from types import CodeType

import pytest

from modelcheck.crosscheck import processes, rules
from modelcheck.host.installation import PACKAGE_FOLDER
from modelcheck.loader import import_hooks
from modelcheck.source.span import SourceFile

TEXT = "def f(xs):\n    for x in xs:\n        yield x\n"
BUNDLED = SourceFile(str(PACKAGE_FOLDER / "components" / "example.py"), TEXT)


@pytest.fixture(autouse=True)
def empty_cache(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setenv("MODELCHECK_CACHE", str(tmp_path))


def compile_module(source: SourceFile, rewrite: import_hooks._Rewrite = rules.rewrite) -> CodeType:
    """Compile as a new process would, without the cache in memory."""
    return import_hooks._compile_with_defaults.__wrapped__(source, rewrite, expands=False)  # noqa: SLF001


def test_a_bundled_module_is_compiled_once_for_each_build(monkeypatch: pytest.MonkeyPatch) -> None:
    code, other = compile_module(BUNDLED), compile("", "", "exec")
    monkeypatch.setattr(import_hooks, "_compile_with_overrides", lambda *_, **__: other)
    assert compile_module(BUNDLED) == code
    monkeypatch.setattr(import_hooks, "build_id", lambda: "another")
    assert compile_module(BUNDLED) == other


def test_another_text_or_rewrite_has_its_own_code() -> None:
    code = compile_module(BUNDLED)
    assert compile_module(BUNDLED, processes.rewrite) != code
    assert compile_module(SourceFile(BUNDLED.path, "x = 1")) != code


def test_user_modules_and_local_rewrites_are_not_stored(tmp_path: Path) -> None:
    def local(tree: ast.Module) -> ast.Module:
        return tree

    local.__module__ = rules.__name__
    compile_module(BUNDLED, local)
    compile_module(SourceFile(str(tmp_path / "user.py"), TEXT))
    assert not list(tmp_path.iterdir())
