"""Modules outside of the spec's folder: no spec sees what another did to them."""

from __future__ import annotations

import os
import sys
from importlib.machinery import ModuleSpec
from importlib.util import spec_from_file_location
from pathlib import Path
from types import ModuleType

import pytest

from modelcheck.host.supervisor import call_in_child
from modelcheck.loader.errors.loading import ReimportFailed
from modelcheck.loader.spec_file import load_spec_file
from modelcheck.loader.user_modules import is_in_folder, reimported_modules
from modelcheck.source.diagnostic import SpecError

SPEC = """
from modelcheck.lang import Spec

class S(Spec):
    n: bool
"""
METRICS = """
import tables  # stays loaded, as an installed package does
if "metrics" in tables.KNOWN:
    raise ValueError("Duplicated timeseries")
tables.KNOWN.append("metrics")
LABELS = {}
"""
SETTINGS = """
import os
from enum import Enum
from functools import cache
from itertools import count

class Stage(Enum):
    ASKED = 1

class Shop:
    tries = 3

class Slotted:
    __slots__ = ("tries",)
    def __init__(self):
        self.tries = 3

@cache
def shop():
    return Shop()

def plugins():
    return [each.__name__ for each in Shop.__subclasses__()]

SHOP, SLOTTED, LIMITS, TRIES, NAMES, IDS = Shop(), Slotted(), {"tries": 3}, [3], {"a"}, count()
FROM_ENVIRONMENT = os.environ.get("TRIES", "3")
"""


@pytest.fixture(autouse=True)
def folder(write, tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> Path:
    """Create a folder for specs, and importable folders beside it."""
    (tmp_path / "src").mkdir()
    installed = tmp_path / "site-packages"
    installed.mkdir()
    (installed / "tables.py").write_text("KNOWN = []\n", "utf-8")
    monkeypatch.syspath_prepend(str(installed))
    monkeypatch.syspath_prepend(str(tmp_path / "src"))
    monkeypatch.delitem(sys.modules, "tables", raising=False)
    (tmp_path / "specs").mkdir()
    write("src/metrics.py", METRICS)
    write("src/settings.py", SETTINGS)
    return tmp_path


def load_and_read(folder: Path, *lines: str) -> object:
    """Load a spec that starts with `lines`, and return its global `FOUND`."""
    path = folder / "specs" / "s.py"
    path.write_text("\n".join([*lines, SPEC]), "utf-8")
    return call_in_child(load_found, path)


def load_found(path: Path) -> object:
    return load_spec_file(path, {}).namespace.get("FOUND")


def test_a_spec_can_be_reloaded_although_its_module_cannot(folder: Path) -> None:
    path = folder / "specs" / "s.py"
    path.write_text(f"import settings, metrics\nFOUND = metrics.LABELS{SPEC}", "utf-8")
    assert load_found(path) is load_found(path)


def test_a_module_that_can_run_only_once_is_available_to_each_spec(folder: Path) -> None:
    load_and_read(
        folder, "import settings, metrics", "metrics.LABELS['a'] = settings.TRIES.append(9)"
    )
    assert load_and_read(folder, "import metrics", "FOUND = len(metrics.LABELS)") == 0
    both = ("import metrics, settings", "FOUND = metrics.LABELS, settings.TRIES")
    assert load_and_read(folder, *both) == ({}, [3])


def test_a_change_made_before_importing_a_run_once_module_is_not_shared(folder: Path) -> None:
    load_and_read(folder, "import settings", "settings.LIMITS.clear()", "import metrics")
    probe = "FOUND = settings.LIMITS, metrics.LABELS"
    assert load_and_read(folder, "import metrics, settings", probe) == ({"tries": 3}, {})


def test_run_once_modules_can_be_imported_in_any_order(write, folder: Path) -> None:
    for name in ("orders", "prices"):
        write(f"src/{name}.py", METRICS.replace("metrics", name))
    load_and_read(folder, "import settings, orders, metrics")
    load_and_read(folder, "import settings, orders, metrics")
    load_and_read(folder, "import prices")
    for names in ("metrics, prices, orders", "prices, orders, settings"):
        assert load_and_read(folder, f"import {names}", "FOUND = len(orders.LABELS)") == 0


@pytest.mark.thorough
@pytest.mark.parametrize(
    ("change", "expression"),
    [
        ("settings.LEAST = 9", "hasattr(settings, 'LEAST')"),
        ("settings.TRIES = 9", "settings.TRIES"),
        ("settings.TRIES.append(9)", "settings.TRIES"),
        ("settings.LIMITS['tries'] = 9", "settings.LIMITS"),
        ("settings.NAMES.add('b')", "settings.NAMES"),
        ("settings.SHOP.tries = 9", "settings.SHOP.tries"),
        ("settings.SLOTTED.tries = 9", "settings.SLOTTED.tries"),
        ("settings.Shop.tries = 9", "settings.SHOP.tries"),
        ("settings.shop().tries = 9", "settings.shop().tries"),
        ("settings.Stage.ASKED.tries = 9", "hasattr(settings.Stage.ASKED, 'tries')"),
        ("settings.shop.tries = 9", "hasattr(settings.shop, 'tries')"),
        ("next(settings.IDS)", "next(settings.IDS)"),
        ("class Mine(settings.Shop): ...", "settings.plugins()"),
        ("class Mine(settings.Shop): ...", "len(settings.Shop.__subclasses__())"),
    ],
)
def test_no_spec_sees_the_changes_of_another(folder: Path, change: str, expression: str) -> None:
    original = load_and_read(folder, "import settings", f"FOUND = {expression}")
    load_and_read(folder, "import settings", change)
    assert load_and_read(folder, "import settings", f"FOUND = {expression}") == original


def test_a_module_sees_the_environment_of_the_importing_spec(folder: Path) -> None:
    probe = ("import settings", "FOUND = settings.FROM_ENVIRONMENT")
    assert load_and_read(folder, "import os", "os.environ['TRIES'] = '9'", *probe) == "9"
    assert load_and_read(folder, *probe) == "3"


def test_a_registration_by_a_module_is_visible_only_if_it_is_imported(write, folder: Path) -> None:
    write("src/registry.py", "KNOWN = []\n")
    write("src/plugin.py", "import registry\nregistry.KNOWN.append(1)\n")
    both = ("import registry", "import plugin", "FOUND = len(registry.KNOWN)")
    for _ in range(2):
        assert load_and_read(folder, *both) == 1
        assert load_and_read(folder, "import registry", "FOUND = len(registry.KNOWN)") == 0
        assert load_and_read(folder, "import plugin, registry", "FOUND = len(registry.KNOWN)") == 1


def test_a_module_is_executed_once_for_each_spec(write, folder: Path) -> None:
    write("src/large.py", "import tables\ntables.KNOWN.append('large')\n")
    for _ in range(3):
        times = load_and_read(folder, "import large, tables", "FOUND = tables.KNOWN.count('large')")
        assert times == 1


def test_a_standard_library_below_the_folder_of_the_spec_is_not_user_code() -> None:
    folder = Path(os.__file__).parents[1]
    assert "os" not in reimported_modules(folder)
    assert not is_in_folder(folder, os.__file__)


def test_a_module_that_replaces_an_installed_one_is_classified_again(
    folder: Path, monkeypatch: pytest.MonkeyPatch
) -> None:
    for place in ("site-packages", "src", "site-packages"):
        module = ModuleType("tables")
        module.__file__ = str(folder / place / "tables.py")
        monkeypatch.setitem(sys.modules, "tables", module)
        assert ("tables" in reimported_modules(folder / "specs")) == (place == "src")


def test_a_changed_file_is_read_again(write, folder: Path) -> None:
    write("src/large.py", "MOST = 3\n")
    assert load_and_read(folder, "from large import MOST as FOUND") == 3
    write("src/large.py", "MOST = 10\n")
    assert load_and_read(folder, "from large import MOST as FOUND") == 10


def test_a_module_beside_the_spec_shadows_the_imports_of_external_modules(
    write, folder: Path
) -> None:
    write("src/rules.py", "MOST = 3\n")
    write("src/large.py", "from rules import MOST\n")
    probe = ("from large import MOST as FOUND",)
    assert load_and_read(folder, *probe) == 3
    beside = folder / "specs" / "rules.py"
    beside.write_text("MOST = 4\n", "utf-8")
    assert load_and_read(folder, *probe) == 4
    beside.write_text("MOST = 5\n", "utf-8")
    assert load_and_read(folder, "import rules", *probe) == 5


def test_a_package_has_only_the_submodules_that_the_spec_imports(folder: Path) -> None:
    package = folder / "src" / "shop"
    package.mkdir()
    for name in ("__init__", "orders", "prices"):
        (package / f"{name}.py").write_text("MOST = []\n", "utf-8")
    load_and_read(folder, "import shop.orders", "import shop.prices")
    probe = "FOUND = hasattr(shop, 'orders'), hasattr(shop, 'prices')"
    assert load_and_read(folder, "import shop.prices", probe) == (False, True)
    assert load_and_read(folder, "import shop", probe) == (False, False)
    same = "FOUND = shop.orders is orders"
    assert load_and_read(folder, "import shop.orders", "from shop import orders", same) is True


def test_an_editable_install_counts_as_user_code(
    folder: Path, monkeypatch: pytest.MonkeyPatch
) -> None:
    place = folder / "elsewhere.py"
    place.write_text("from typing import Final\nN: Final = 3\n", "utf-8")

    class Finder:
        @staticmethod
        def find_spec(name: str, *_: object) -> ModuleSpec | None:
            return spec_from_file_location(name, place) if name == "editable" else None

    monkeypatch.setattr(sys, "meta_path", [*sys.meta_path, Finder])
    path = folder / "specs" / "s.py"
    path.write_text(f"import editable\nFOUND = editable.N{SPEC}", "utf-8")
    assert load_spec_file(path, {"editable.N": "5"}).namespace["FOUND"] == 5
    assert load_spec_file(path, {}).namespace["FOUND"] == 3


def test_parameters_of_a_module_that_is_executed_once_can_be_set_once(write, folder: Path) -> None:
    write("src/metrics.py", f"from typing import Final\n{METRICS}N: Final = 3\n")
    path = folder / "specs" / "s.py"
    path.write_text(f"import metrics\nFOUND = metrics.N{SPEC}", "utf-8")
    assert load_spec_file(path, {"metrics.N": "5"}).namespace["FOUND"] == 5
    with pytest.raises(SpecError) as caught:
        load_spec_file(path, {"metrics.N": "6"})
    (finding,) = caught.value.diagnostics
    assert isinstance(finding, ReimportFailed)
