"""Programs that some tests need. A missing one skips those tests, but fails them in CI.

    @pytest.mark.needs("dot")
    def test_graphviz_draws_it(): ...

A helper or fixture calls `require_program` instead. `.ci/run` installs each of these programs.
"""

from __future__ import annotations

import os
import shutil

import pytest


def require_program(*names: str) -> str:
    """Return the path of the first of these programs that is on the PATH."""
    for name in names:
        if path := shutil.which(name):
            return path
    reason = f"needs `{names[0]}`, which is not on the PATH"
    if os.environ.get("CI") == "true":
        pytest.fail(f"{reason}; with CI=true, that is a failure", pytrace=False)
    pytest.skip(reason)


def pytest_runtest_setup(item: pytest.Item) -> None:
    for marker in item.iter_markers("needs"):
        require_program(*marker.args)
