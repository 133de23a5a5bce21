"""The compiler does not make attempts that are known to fail."""

from pathlib import Path

import pytest

from modelcheck.compiler import pipeline
from modelcheck.compiler.accelerator import compile_accelerator
from modelcheck.compiler.lowering.core.inference import Inference
from modelcheck.compiler.tiers import select_tier
from modelcheck.loader.spec_file import load_spec_file

SPEC = """
from modelcheck import Spec, action, invariant

class Full(Exception):
    pass

class Cache(Spec):
    entries: dict[int, int] = {}
    text: str = "1"

    @action
    def put(self, flag: bool):
        self.entries[int(flag)] = int(self.text)
        try:
            if len(self.entries) > 1:
                raise Full
        except Full:
            del self.entries[next(iter(self.entries))]

    @invariant
    def is_small(self):
        return len(self.entries) < 2
"""


def test_levels_that_cannot_lower_a_try_are_skipped(
    tmp_path: Path, monkeypatch: pytest.MonkeyPatch
) -> None:
    attempts: list[Inference] = []

    def record(**options) -> Inference:
        attempts.append(Inference(**options))
        return attempts[-1]

    monkeypatch.setattr(pipeline, "Inference", record)
    (path := tmp_path / "cache.py").write_text(SPEC)
    spec = select_tier(load_spec_file(path, {}), "Cache")
    assert "CHECKS" in {level.name for level in attempts[0].wanted_extensions}
    assert [attempt.extensions.name for attempt in attempts] == ["NONE", "OBJECTS"]
    attempts.clear()
    assert compile_accelerator(spec) is not None
    assert [attempt.extensions.name for attempt in attempts] == ["OBJECTS"]
