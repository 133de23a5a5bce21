"""A module is classified by whole path components, and a program means the same in every place."""

from __future__ import annotations

import os
import sys
import sysconfig
from collections.abc import Iterator
from pathlib import Path

import pytest

from modelcheck.loader.spec_file import load_spec_file
from modelcheck.tier_runtime.module_places import Place, find_place

STANDARD = Path(os.__file__).parent
LIMITS = """
N = 2
def bump(x: int) -> int:
    return (x + 1) % N
"""
SPEC = """
from modelcheck import Spec, action, invariant
from origin_limits import bump

class S(Spec):
    x: int = 0

    @action
    def go(self) -> None:
        self.x = bump(self.x)

    @invariant
    def small(self) -> bool:
        return self.x < 2
"""


@pytest.fixture(autouse=True)
def forget_installed_module() -> Iterator[None]:
    yield
    sys.modules.pop("origin_limits", None)


@pytest.mark.parametrize(
    ("path", "place"),
    [
        ("/project/specs/a.py", Place.BESIDE_SPEC),
        ("/project/specs/site-packages-demo/a.py", Place.BESIDE_SPEC),
        ("/project/specs/my-dist-packages.py", Place.BESIDE_SPEC),
        ("/project/specs2/a.py", Place.ELSEWHERE),
        ("/project/old-site-packages/a.py", Place.ELSEWHERE),
        ("/project/specs/.venv/site-packages/a.py", Place.INSTALLED),
        ("/project/specs/dist-packages/a.py", Place.INSTALLED),
        (Path(sysconfig.get_path("purelib"), "a.py"), Place.INSTALLED),
        (STANDARD / "site-packages" / "a.py", Place.INSTALLED),
        (STANDARD / "json" / "decoder.py", Place.STANDARD),
        (f"{STANDARD}-extras/a.py", Place.ELSEWHERE),
    ],
    ids=lambda value: value.name if isinstance(value, Place) else "",
)
def test_a_place_is_found_from_whole_components(path: str | Path, place: Place) -> None:
    assert find_place(str(Path(path)), "a", Path("/project/specs")) is place


def test_the_checker_is_known_by_its_name_even_below_the_spec() -> None:
    path = "/project/modelcheck/lang/sorts.py"
    assert find_place(path, "modelcheck.lang.sorts", Path("/project")) is Place.CHECKER


@pytest.mark.mostly_thorough
@pytest.mark.parametrize(
    ("spec_folder", "folder", "is_compiled", "is_settable"),
    [
        ("site-packages-demo", "site-packages-demo", True, True),
        ("my-dist-packages", "my-dist-packages", True, True),
        ("specs", "specs", True, True),
        ("specs", "src", False, True),
        ("specs", "site-packages-demo", False, True),
        ("specs", "site-packages", False, False),
        ("specs", "dist-packages", False, False),
        ("specs", "specs/site-packages", False, False),
        ("specs", "specs/dist-packages", False, False),
    ],
)
def test_one_program_has_the_same_states_in_every_place(
    mc, write, monkeypatch, spec_folder: str, folder: str, is_compiled: bool, is_settable: bool
) -> None:
    monkeypatch.syspath_prepend(write(f"{folder}/origin_limits.py", LIMITS).parent)
    spec = write(f"{spec_folder}/spec.py", SPEC)
    done = mc("check --engine python --cross-check off", spec)
    assert (done.code, "2 states" in done.flat) == (0, True)
    assert ("is not compiled" not in done.flat) == is_compiled
    assert mc("check --engine python -p origin_limits.N=3", spec).code == (12 if is_settable else 2)


@pytest.mark.parametrize(
    ("name", "source", "policies"),
    [
        ("it", "def f(x): pass", "zeros caches unreached"),
        ("it", "def f(x: int): pass", "zeros caches hints unreached"),
        ("it/__init__", "def f(x: int): pass", "zeros caches unreached"),
        ("it", "from modelcheck.components import Lock", "caches hints unreached"),
        ("it", "from modelcheck import require", "caches hints"),
        ("it", "from modelcheck import Spec\nclass A(Spec): pass", "hints"),
    ],
)
def test_the_policies_draw_different_lines(write, name: str, source: str, policies: str) -> None:
    write(f"{name}.py", source)
    file = load_spec_file(write("spec.py", "import it"), {}, requires_spec=False)
    origin = file.imported["it"].origin
    found = {
        "zeros": origin.keeps_zero_counts,
        "caches": origin.may_fill_caches,
        "hints": origin.gets_rewrite_hints,
        "unreached": origin.may_have_unreached_errors,
    }
    assert [policy for policy, holds in found.items() if holds] == policies.split()
