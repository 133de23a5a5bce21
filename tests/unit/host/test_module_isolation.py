"""What a spec does to the functions and classes of loaded modules is undone."""

from __future__ import annotations

import sys
from collections.abc import Callable
from types import ModuleType
from unittest import mock
from weakref import ref

import pytest

from modelcheck.host import names
from modelcheck.host.names import ModuleNames

TEXT = """
class Shop: pass
def buy(): pass
def sell(): pass
def swap():
    global buy
    buy = sell
TRIES = 3
"""


@pytest.fixture(params=[True, False], ids=["counted", "compared"])
def known(request: pytest.FixtureRequest, monkeypatch: pytest.MonkeyPatch) -> ModuleNames:
    """Give what is known of all modules; in both ways to see which have changed."""
    monkeypatch.setattr(names, "_COUNTS", names._COUNTS and request.param)  # noqa: SLF001
    return ModuleNames()


@pytest.fixture
def module(monkeypatch: pytest.MonkeyPatch) -> ModuleType:
    made = ModuleType("a_shop")
    exec(TEXT, vars(made))  # noqa: S102
    monkeypatch.setitem(sys.modules, made.__name__, made)
    return made


def patch(module: ModuleType) -> None:
    mock.patch.object(module, "buy").__enter__()


def rename(module: ModuleType) -> None:
    """Have the same things in the same order, under other names."""
    space = dict(vars(module))
    vars(module).clear()
    vars(module).update({name.replace("sell", "sold"): each for name, each in space.items()})


CHANGES: list[Callable[[ModuleType], object]] = [
    lambda module: setattr(module, "buy", None),
    lambda module: delattr(module, "swap"),
    lambda module: module.swap(),
    lambda module: vars(module).update(Shop=int),
    lambda module: vars(module).pop("Shop"),
    lambda module: vars(module).popitem(),
    lambda module: vars(module).clear(),
    lambda module: vars(module).__ior__({"sell": len}),
    lambda module: exec("def sell(): return 3", vars(module)),  # noqa: S102
    patch,
    rename,
]


@pytest.mark.parametrize("change", CHANGES)
def test_functions_and_classes_are_put_back(
    known: ModuleNames, module: ModuleType, change: Callable[[ModuleType], object]
) -> None:
    for _ in range(3):  # what is remembered of one spec is there for the next
        before = {name: each for name, each in vars(module).items() if callable(each)}
        known.remember()
        change(module)
        known.put_back()
        assert {name: vars(module).get(name) for name in before} == before
        module.buy = lambda: None  # meanwhile the process itself has changed them


def test_what_is_no_function_stays_changed(known: ModuleNames, module: ModuleType) -> None:
    known.remember()
    module.TRIES, module.more = 4, len
    known.put_back()
    assert (module.TRIES, module.more) == (4, len)


def test_what_a_person_deletes_is_gone(
    known: ModuleNames, module: ModuleType, monkeypatch: pytest.MonkeyPatch
) -> None:
    monkeypatch.setitem(sys.modules, "__main__", module)
    known.remember()
    known.put_back()
    shop = ref(module.buy)
    del module.buy
    assert shop() is None
