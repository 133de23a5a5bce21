"""The caches see changes outside the spec's folder: imports, data files and the environment."""

from __future__ import annotations

import os
import subprocess
import sys
from pathlib import Path

import pytest

pytestmark = pytest.mark.thorough

MC = str(Path(sys.executable).with_name("mc"))

SPEC = '''\
"""Whatever the shop's settings say, three tries are enough."""

from __future__ import annotations

import json
import os
from pathlib import Path
from typing import Annotated, Final

from annotated_types import Interval
from shop.settings import MOST_TRIES, Clerk, Stage

from modelcheck.lang import Spec, action, final, init, invariant, require

RULES: Final = json.loads((Path(__file__).parents[1] / "rules.json").read_text("utf-8"))
IN_RULES: Final[int] = RULES["tries"]
IN_ENVIRONMENT: Final[int] = int(os.environ["TRIES"])
LIMIT: Final[int] = max(MOST_TRIES, IN_RULES, IN_ENVIRONMENT, len(Clerk), len(Stage))


class Payment(Spec):
    tries: Annotated[int, Interval(ge=0, le=9)]

    @init
    def start(self) -> None:
        self.tries = 0

    @action
    def retry(self) -> None:
        require(self.tries < LIMIT)
        self.tries += 1

    @final
    def given_up(self) -> bool:
        return self.tries == LIMIT

    @invariant
    def bank_allows_it(self) -> bool:
        return self.tries <= 3
'''
SETTINGS = """\
from enum import Enum

from modelcheck.lang import Symmetric

MOST_TRIES = 3


class Clerk(Symmetric, size=3): ...


class Stage(Enum):
    ASKED = 1
    SENT = 2
"""
RULES = '{"tries": 3}'
MANIFEST = """\
[models.default]
time = "fast"
holds = ["bank_allows_it"]
result = "success"
distinctStates = 4
totalStates = 4
stateDepth = 3
"""


@pytest.fixture
def shop(tmp_path: Path) -> Path:
    texts = {
        "specs/payment.py": SPEC,
        "specs/payment.toml": MANIFEST,
        "src/shop/__init__.py": "",
        "src/shop/settings.py": SETTINGS,
        "rules.json": RULES,
    }
    for name, text in texts.items():
        path = tmp_path / name
        path.parent.mkdir(parents=True, exist_ok=True)
        path.write_text(text, "utf-8")
    return tmp_path


def run_mc(shop: Path, *words: str, tries: str = "3") -> tuple[int, str]:
    environment = {
        **os.environ,
        "MODELCHECK_CACHE": str(shop / "cache"),
        "PYTHONPATH": str(shop / "src"),
        "TRIES": tries,
    }
    done = subprocess.run(
        [MC, *words], cwd=shop, env=environment, capture_output=True, text=True, check=False
    )
    return done.returncode, done.stdout + done.stderr


def test_a_change_outside_the_folder_invalidates_the_code_cache(shop: Path) -> None:
    # A cache keyed by the spec's text alone would return code for the old settings.
    check = ("check", "specs/payment.py", "--quiet")
    assert run_mc(shop, *check) == (0, "specs/payment.py::Payment: holds\n")
    for file, before, after in (
        ("src/shop/settings.py", "MOST_TRIES = 3", "MOST_TRIES = 4"),
        ("src/shop/settings.py", "size=3", "size=5"),
        ("src/shop/settings.py", "SENT = 2", "SENT = 2; LOST = 3; FOUND = 4; KEPT = 5; EATEN = 6"),
        ("rules.json", "3", "7"),
    ):
        path = shop / file
        text = path.read_text("utf-8")
        path.write_text(text.replace(before, after), "utf-8")
        assert run_mc(shop, *check)[0] == 12, after
        path.write_text(text, "utf-8")
    assert run_mc(shop, *check, tries="8")[0] == 12


def test_the_gate_sees_a_change_in_an_imported_package(shop: Path) -> None:
    assert run_mc(shop, "gate", "specs")[0] == 0
    settings = shop / "src/shop/settings.py"
    settings.write_text(SETTINGS.replace("MOST_TRIES = 3", "MOST_TRIES = 4"), "utf-8")
    code, output = run_mc(shop, "gate", "specs")
    assert code == 14
    assert "bank_allows_it" in output
