"""Which modules are compiled for a search, and at which optimisation level."""

from __future__ import annotations

import ctypes
from pathlib import Path
from unittest.mock import Mock

import pytest
from support.engines import load_program

from modelcheck.engines.native.capacities.widening import Capacities
from modelcheck.engines.native.jit import ir_modules, tiered_compilation
from modelcheck.engines.native.jit.compiler import compile_module
from modelcheck.engines.native.jit.tiered_compilation import compile_spec
from modelcheck.engines.native.search.memory import max_budget_bytes
from modelcheck.engines.options import OptLevel
from modelcheck.engines.symmetry_group import TRIVIAL_GROUP
from modelcheck.host.cache import Cache
from modelcheck.runner.spec_loading import prepare_single_spec

ISIS = Path(__file__).parents[4] / "specs" / "isis.py"


@pytest.mark.thorough
def test_code_is_compiled_unoptimised_first_and_optimised_once_on_demand(
    monkeypatch: pytest.MonkeyPatch,
) -> None:
    # The kernel must not be recompiled at the same level when the optimised tier is linked.
    levels: list[OptLevel] = []

    def compile_quickly(text: str, level: OptLevel) -> bytes:
        levels.append(level)
        return compile_module(text, OptLevel.NONE)

    monkeypatch.setattr(
        "modelcheck.engines.native.jit.tiered_compilation.compile_module", compile_quickly
    )
    module = Capacities(load_program(ISIS, "Isis")).module
    code = compile_spec(module, TRIVIAL_GROUP, Cache(None), max_budget_bytes(None))
    assert levels == [OptLevel.NONE] * 3
    assert code.compile_optimised is not None
    code.compile_optimised()
    assert levels[3:] == [OptLevel.LIGHT, OptLevel.FULL, OptLevel.FULL]


def test_compiled_code_skips_the_claims_that_are_not_selected() -> None:
    module = load_program(ISIS.with_name("two_phase_commit.py"), "TwoPhaseCommit").module
    code = compile_spec(module, TRIVIAL_GROUP, Cache(None), max_budget_bytes(None))
    prototype = ctypes.CFUNCTYPE(ctypes.c_uint64, ctypes.POINTER(ctypes.c_uint64))
    judge = prototype(code.kernel.engine.get_function_address("judge"))
    # Every manager is present (3 bits) and has aborted (2 bits each).
    state = ctypes.c_uint64((1 << 9) - 1 << code.layout.slot("rm").offset)

    def hits(*names: str) -> list[str]:
        code.kernel.skip_claims(code.bits.masks(frozenset(names)).unselected)
        return [each.name for bit, each in enumerate(code.bits.states) if judge(state) >> bit & 1]

    assert hits("all_aborted") == ["all_aborted"]
    assert hits("tc_consistent") == []


@pytest.mark.thorough
def test_a_variant_reuses_the_compiled_claims_of_its_base_spec(
    monkeypatch: pytest.MonkeyPatch, tmp_path: Path
) -> None:
    texts: list[str] = []

    def compile_quickly(text: str, level: OptLevel) -> bytes:
        texts.append(text)
        return compile_module(text, level)

    monkeypatch.setattr(
        "modelcheck.engines.native.jit.tiered_compilation.compile_module", compile_quickly
    )
    for name, module_count in (("Isis", 3), ("WithoutHoldingBack", 1)):
        module = Capacities(load_program(ISIS, name)).module
        compile_spec(module, TRIVIAL_GROUP, Cache(tmp_path), max_budget_bytes(None), OptLevel.NONE)
        assert len(texts) == module_count
        texts.clear()
        compile_spec(module, TRIVIAL_GROUP, Cache(tmp_path), max_budget_bytes(None), OptLevel.NONE)
        assert not texts


@pytest.mark.thorough
def test_another_build_generates_the_code_again_but_reuses_its_compilation(
    monkeypatch: pytest.MonkeyPatch, tmp_path: Path
) -> None:
    module = load_program(ISIS.with_name("two_phase_commit.py"), "TwoPhaseCommit").module
    arguments = module, TRIVIAL_GROUP, Cache(tmp_path), max_budget_bytes(None), OptLevel.NONE
    compile_spec(*arguments)
    monkeypatch.setattr(tiered_compilation, "build_id", lambda: "another")
    monkeypatch.delattr(tiered_compilation, "compile_module")
    monkeypatch.setattr(ir_modules, "actions_ir", spy := Mock(wraps=ir_modules.actions_ir))
    compile_spec(*arguments)
    assert spy.called


COUNTER = """
from modelcheck import Spec, action, constraint, invariant, old, possible, require
from typing import Annotated
from annotated_types import Interval

class Counter(Spec):
    n: Annotated[int, Interval(ge=0, le=7)] = 0

    @action
    def step(self) -> None:
        require(self.n < {guard})
        self.n += 1

    @constraint
    def slow(self) -> bool:
        return self.n <= old(self).n + {jump}

    def is_fine(self) -> bool:
        return {claim}

    @invariant
    def fine(self) -> bool:
        return self.is_fine()
"""
COUNTER_PARTS = {"guard": 3, "jump": 1, "claim": "self.n < 5"}
RUNS_ACTION = {"claim": "possible(self.step) or self.n == 3"}


@pytest.mark.thorough
@pytest.mark.parametrize(
    ("before", "edit", "expected"),
    [
        ({}, {"guard": 4}, ["actions_ir"]),
        ({}, {"claim": "self.n < 2"}, ["claims_ir"]),
        ({}, {"jump": 0}, ["actions_ir", "claims_ir"]),
        (RUNS_ACTION, {"guard": 4}, ["actions_ir", "claims_ir"]),
    ],
)
def test_an_edit_regenerates_only_the_code_that_depends_on_it(
    monkeypatch: pytest.MonkeyPatch, tmp_path: Path, before: dict, edit: dict, expected: list[str]
) -> None:
    def compile_counter(parts: dict) -> None:
        (path := tmp_path / "counter.py").write_text(COUNTER.format_map(COUNTER_PARTS | parts))
        module = prepare_single_spec(str(path), ()).loaded.module
        cache = Cache(tmp_path / "cache")
        compile_spec(module, TRIVIAL_GROUP, cache, max_budget_bytes(None), OptLevel.NONE)

    compile_counter(before)
    spies = {name: Mock(wraps=getattr(ir_modules, name)) for name in ("actions_ir", "claims_ir")}
    for name, spy in spies.items():
        monkeypatch.setattr(ir_modules, name, spy)
    compile_counter(before | edit)
    assert [name for name, spy in spies.items() if spy.called] == expected
