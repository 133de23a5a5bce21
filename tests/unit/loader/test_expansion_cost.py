"""Loading a spec does not repeat the expansion of its processes."""

from pathlib import Path
from unittest.mock import Mock

import pytest

from modelcheck.compiler.python_tier.declare import declare
from modelcheck.loader.spec_file import load_spec_file
from modelcheck.loader.syntax.processes import expansion

SPEC = """
from modelcheck import Spec, process
from waiting import wait

class S(Spec):
    @process
    def work(self):
        yield from wait()
"""


def test_a_spec_with_an_imported_helper_is_expanded_once_for_each_load(
    tmp_path: Path, monkeypatch: pytest.MonkeyPatch
) -> None:
    (path := tmp_path / "main.py").write_text(SPEC)
    monkeypatch.setattr(
        expansion, "expand_processes", spy := Mock(wraps=expansion.expand_processes)
    )
    for loads, label in enumerate(("first", "edited"), start=1):
        (tmp_path / "waiting.py").write_text(f"def wait():\n    yield {label!r}\n")
        spec = declare(load_spec_file(path, {}), "S")
        assert any(label in name for name in dir(spec.spec_class))
        assert sum(call.args[1].text == SPEC for call in spy.call_args_list) == loads
