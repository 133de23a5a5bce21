"""What `import modelcheck` gives, and what it leaves for later."""

from __future__ import annotations

import subprocess
import sys

import pytest

import modelcheck
from modelcheck import components, lang


def test_the_package_has_the_words_of_the_language() -> None:
    assert modelcheck.__all__ == lang.__all__
    assert all(getattr(modelcheck, name) is getattr(lang, name) for name in lang.__all__)


def test_its_parts_are_not_those_of_the_language() -> None:
    assert modelcheck.components is components
    with pytest.raises(AttributeError, match="'modelcheck' has no attribute 'marks'"):
        modelcheck.marks  # noqa: B018


LIGHT = """
import sys
from modelcheck.cli.main import run
run({words})
print(*sorted(sys.modules))
"""
FRONT_END = ("modelcheck.lang", "modelcheck.frontend", "modelcheck.passes", "llvmlite", "psutil")


@pytest.mark.parametrize("words", [["--help"], ["--version"], ["check", "--help"]])
def test_who_asks_for_help_waits_for_nothing_else(words: list[str]) -> None:
    code = LIGHT.format(words=words)
    done = subprocess.run([sys.executable, "-c", code], capture_output=True, text=True, check=True)
    loaded = done.stdout.splitlines()[-1].split()
    assert not [each for each in loaded if each.startswith(FRONT_END)]
