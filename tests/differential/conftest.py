"""Run all tests of a spec in one xdist worker, which loads and explores it once."""

from __future__ import annotations

from pathlib import Path
from typing import Final

import pytest
from support.first_search import prover_alone  # noqa: F401  # an autouse fixture

_NAMES: Final = ("path", "stem", "spec")
"""The test parameters that identify a spec."""


def pytest_collection_modifyitems(items: list[pytest.Item]) -> None:
    """Put the parametrised tests of this folder in one xdist group per spec."""
    for each in items:
        if Path(__file__).parent in each.path.parents and hasattr(each, "callspec"):
            about = [each.callspec.params[name] for name in _NAMES if name in each.callspec.params]
            if about:
                each.add_marker(pytest.mark.xdist_group(Path(about[0]).stem))
