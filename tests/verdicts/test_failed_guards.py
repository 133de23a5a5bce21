"""A failed `require` disables its step, unless a handler names `Disabled`."""

from __future__ import annotations

from pathlib import Path
from textwrap import indent
from typing import Final

import pytest

from modelcheck import check

pytestmark = pytest.mark.thorough

HELPERS: Final = """\
from contextlib import ExitStack, contextmanager, suppress
from modelcheck import Disabled, Disabled as Blocked, Spec, action, final, invariant, oneof, require

class Swallow:
    def __enter__(self): pass
    def __exit__(self, *error): return True

class Raise(Swallow):
    def __exit__(self, *error): raise ValueError

class Named(Swallow):
    def __exit__(self, cls, *rest): return cls is Disabled

@contextmanager
def catching(cls):
    try: yield
    except cls: pass

def attempt(function):
    try: function()
    except Exception: pass
"""
GUARD: Final = "require(self.x < 0)"
DISABLED: Final = (
    f"try: {GUARD}\nexcept Exception: pass",
    f"try: {GUARD}\nexcept (KeyError, BaseException) as error: pass",
    f"try: {GUARD}\nexcept* Exception: pass",
    "try: oneof(range(0))\nexcept: pass",
    f"while True:\n try: {GUARD}; break\n except: continue",
    f"for _ in 'a':\n try: {GUARD}\n finally: break",
    f"try: {GUARD}\nfinally: self.x = 99; return",
    f"with suppress(ValueError):\n try: {GUARD}\n finally: int('a')",
    f"with suppress(Exception): {GUARD}",
    f"with suppress(Exception):\n try: {GUARD}\n except Disabled: raise",
    f"with Swallow(): {GUARD}",
    f"with Swallow(), Raise(): {GUARD}",
    f"with catching(BaseException): {GUARD}",
    f"with ExitStack() as stack: stack.enter_context(Swallow()); {GUARD}",
    f"attempt(lambda: {GUARD})",
)
ENABLED: Final = (
    f"try: {GUARD}\nexcept Disabled: pass",
    f"try: {GUARD}\nexcept (Exception, Blocked): pass",
    f"try: {GUARD}\nexcept Exception as error: assert isinstance(error, Disabled)",
    f"try: {GUARD}\nexcept Disabled:\n try: pass\n finally: pass",
    f"try:\n try: {GUARD}\n finally: ran = True\nexcept Disabled: assert ran",
    f"with suppress(Blocked): {GUARD}",
    f"with Named(): {GUARD}",
    f"with catching(Disabled): {GUARD}",
    "with Swallow(): int('a')",
    "try: int('a')\nexcept: pass",
    "for _ in 'a':\n try: int('a')\n finally: break",
)


@pytest.mark.parametrize("folder", ["specs", "src"])
def test_only_a_handler_that_names_disabled_catches_it(
    folder: str, tmp_path: Path, monkeypatch: pytest.MonkeyPatch
) -> None:
    for each in {"specs", folder}:
        (tmp_path / each).mkdir()
    (tmp_path / folder / "guard_helpers.py").write_text(HELPERS)
    monkeypatch.syspath_prepend(tmp_path / folder)
    members = [
        f"@action\ndef step{n}(self):\n{indent(body, ' ')}\n self.x = {n}"
        for n, body in enumerate((*ENABLED, *DISABLED), 1)
    ]
    members += ["x: int = 0", f"@invariant\ndef enabled(self): return self.x <= {len(ENABLED)}"]
    imports = "from guard_helpers import Named, Raise, Swallow, attempt, catching"
    lines = [*HELPERS.splitlines()[:2], imports, "class S(Spec):", indent("\n".join(members), " ")]
    (path := tmp_path / "specs" / "spec.py").write_text("\n".join(lines))
    result = check(path)
    assert result.verdict == "holds", result
    assert result.figures.distinct == 1 + len(ENABLED)
