"""`named_globals` finds the modules that a function may import."""

from __future__ import annotations

import sys
from importlib import import_module
from types import FunctionType, ModuleType

import pytest

from modelcheck.lang.defaults import named_globals


def test_a_module_that_is_named_in_a_tuple_is_found(monkeypatch: pytest.MonkeyPatch) -> None:
    def count() -> None:
        for name in ("first_plugin", "second_plugin"):
            import_module(name).CALLS.append(1)

    monkeypatch.setitem(sys.modules, "second_plugin", plugin := ModuleType("second_plugin"))
    vars(plugin)["CALLS"] = []
    assert isinstance(count, FunctionType)
    assert any("CALLS" in names for _, names in named_globals(count))
