"""What is compiled for a search, and how well."""

from __future__ import annotations

from pathlib import Path

import pytest
from support.engines import program_of

from modelcheck.explicit.engines.native import TRIVIAL_GROUP
from modelcheck.explicit.jit.cache import Cache
from modelcheck.explicit.jit.compiler import OptLevel, compile_module
from modelcheck.explicit.jit.tiered_compilation import compile_spec
from modelcheck.explicit.store.memory import max_budget_bytes

ISIS = Path(__file__).parents[3] / "specs" / "isis.py"


def test_all_is_compiled_quickly_and_then_once_for_searches_that_go_on(
    monkeypatch: pytest.MonkeyPatch,
) -> None:
    # The better code was linked with a kernel that was compiled again, to the same code.
    asked: list[OptLevel] = []

    def compile_quickly(text: str, care: OptLevel) -> bytes:
        asked.append(care)
        return compile_module(text, OptLevel.QUICK)

    monkeypatch.setattr(
        "modelcheck.explicit.jit.tiered_compilation.compile_module", compile_quickly
    )
    program = program_of(ISIS, "Isis")
    code = compile_spec(program.module, TRIVIAL_GROUP, Cache(None), max_budget_bytes(None))
    assert asked == [OptLevel.QUICK] * 3
    assert code.better is not None
    code.better()
    assert asked[3:] == [OptLevel.PLAIN, OptLevel.FULL, OptLevel.FULL]


def test_the_claims_of_a_twin_are_compiled_with_those_of_its_spec(
    monkeypatch: pytest.MonkeyPatch, tmp_path: Path
) -> None:
    texts: list[str] = []

    def compile_quickly(text: str, care: OptLevel) -> bytes:
        texts.append(text)
        return compile_module(text, care)

    monkeypatch.setattr(
        "modelcheck.explicit.jit.tiered_compilation.compile_module", compile_quickly
    )
    for name, parts in (("Isis", 3), ("WithoutHoldingBack", 1)):
        module = program_of(ISIS, name).module
        compile_spec(module, TRIVIAL_GROUP, Cache(tmp_path), max_budget_bytes(None), OptLevel.QUICK)
        assert len(texts) == parts
        texts.clear()
        compile_spec(module, TRIVIAL_GROUP, Cache(tmp_path), max_budget_bytes(None), OptLevel.QUICK)
        assert not texts
