"""Once `modelcheck` is installed, `pytest specs/outbox.py` runs the spec as these tests.

| test | passes if |
|---|---|
| `Outbox` | the whole check passes: claims, covers, deadlock and evaluation errors |
| `Outbox.charged_at_most_once` | the claim holds |
| `WithoutMemory` | the variant violates exactly the claims that it declares |

A failing test prints the report. A claim that is never exercised gives a warning, except in a
variant. The warnings about vacuous liveness, and about a spec that is not compiled, never fail a
test. Manifests are not read: use `mc gate` for those. [CI](../how-to/ci.md#pytest) says which files
are collected, and how to run them in parallel.

The claims of components, such as a history's promises, belong to the spec's test. One is a test of
its own if you name it: `pytest specs/isis.py::Isis.total_order`.

Set parameters in the pytest configuration, with one entry for each model:

```toml
[tool.pytest.ini_options]
spec_parameters = ["outbox.py: Order=2", "outbox.py: Order=3", "raft*.py: Node=3 Term=2"]
```

Or set them with marks in the spec's file, which `-m` can also select:

```python
pytestmark = [pytest.mark.slow, pytest.mark.parameters(Order=3)]
```

The parameters appear in the test IDs: `Outbox.charged_at_most_once[Order=3]`. The mark also accepts
the syntax of `-p`: `pytest.mark.parameters("Order=3")`.

`pytest.mark.hunt(Order=9, time=30, seed=1)` adds a model that is hunted instead of searched. A
claim fails if it is violated, and is skipped otherwise. A variant passes once each claim in its
`breaks` is violated.

Marks must be literals, assigned to `pytestmark` with `=` or `+=` at the top level of the file. Any
other use of `pytestmark` or of these two marks is a collection error. So is an entry of
`spec_parameters` that matches no spec in the test run or under pytest's root directory.
"""

# Every pytest run loads this module, so it imports the rest only when it meets a spec.

from __future__ import annotations

from fnmatch import fnmatch
from typing import TYPE_CHECKING

import pytest

if TYPE_CHECKING:
    from pathlib import Path

    from modelcheck.testing.collector import SpecFile

_PARAMETERS = "spec_parameters"
_SPEC_MARKER = b"modelcheck"
"""Every spec file contains this, and few other files do."""


def pytest_addoption(parser: pytest.Parser) -> None:
    help_text = "parameters of specs, a line for each model: `raft*.py: Node=3 Term=2`"
    parser.addini(_PARAMETERS, help_text, type="linelist", default=[])


def pytest_configure(config: pytest.Config) -> None:
    help_text = "parameters(NAME=VALUE, ...): check the specs of the file under these parameters."
    config.addinivalue_line("markers", help_text)
    help_text = (
        "hunt(NAME=VALUE, ..., time=60, seed=0): hunt for violations under these parameters."
    )
    config.addinivalue_line("markers", help_text)


def pytest_collect_file(file_path: Path, parent: pytest.Collector) -> SpecFile | None:
    """Collect a spec file from a folder; the next hook takes those named as arguments."""
    if file_path.suffix != ".py" or parent.session.isinitpath(file_path):
        return None
    return _collect_if_spec(file_path, parent)


def pytest_pycollect_makemodule(module_path: Path, parent: pytest.Collector) -> SpecFile | None:
    """Collect a spec file named on the command line, which pytest would otherwise import."""
    return _collect_if_spec(module_path, parent)


def _collect_if_spec(path: Path, parent: pytest.Collector) -> SpecFile | None:
    patterns: list[str] = parent.config.getini("python_files")
    if any(fnmatch(str(path) if "/" in pattern else path.name, pattern) for pattern in patterns):
        return None
    try:
        with open(path, "rb", buffering=0) as file:  # noqa: PTH123  # three times faster
            if _SPEC_MARKER not in file.readall():
                return None
    except OSError:
        return None
    from modelcheck.testing.collector import SpecFile, is_spec_file

    if not is_spec_file(path):
        return None
    return SpecFile.from_parent(parent, path=path)
