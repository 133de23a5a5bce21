"""Compare compiled claims with the same claims compiled without memo tables."""

from __future__ import annotations

import ctypes
import random
from collections.abc import Iterator
from unittest import mock

from modelcheck.engines.native.abi.bailouts import SITE_SYMBOL
from modelcheck.engines.native.abi.claim_bits import COVERAGE_SYMBOL, abstract_actions, bitmap_words
from modelcheck.engines.native.abi.kernel_structs import CHOICE_VECTOR_WORDS
from modelcheck.engines.native.abi.state_layout import state_layout
from modelcheck.engines.native.codegen import entry_points
from modelcheck.engines.native.codegen.lowering.memoisation import Memoiser
from modelcheck.engines.native.jit.compiler import compile_module, load_function, load_objects
from modelcheck.engines.options import OptLevel
from modelcheck.ir.module import Module
from modelcheck.passes.coverage_instrumentation import instrument_claims
from modelcheck.results.slowdown import Cause
from modelcheck.source.span import Span

_CAPACITY = 1000
_LEVELS = 30
_LEVEL_WIDTH = 12


class CompiledClaims:
    """The claims of a module, instrumented to tell where they bail out."""

    def __init__(
        self, module: Module, *, is_thorough: bool, level: OptLevel = OptLevel.NONE
    ) -> None:
        self._sites: list[Cause] = []
        claims = entry_points.compile_claims(module, is_thorough=is_thorough, sites=self._sites)
        self.text = str(claims)
        self.engine = load_objects([compile_module(self.text, level)])
        self._has_site = SITE_SYMBOL in claims.globals
        self._judges = [
            (load_function(self.engine, name, arity), arity)
            for name, arity in (("judge", 1), ("judge_step", 2))
            if name in claims.functions
        ]
        probes = len(instrument_claims(module).clauses) + len(abstract_actions(module))
        self._words = bitmap_words(probes)

    def observe(self, before: bytes, after: bytes) -> Iterator[tuple[int, bytes, Span | None]]:
        """Yield the claim bits, coverage and bailout of a step's target, then of the step."""
        address = self.engine.get_global_value_address
        coverage = address(COVERAGE_SYMBOL)
        site = ctypes.c_uint64()
        if self._has_site:
            site = ctypes.c_uint64.from_address(address(SITE_SYMBOL))
        for judge, arity in self._judges:
            ctypes.memset(coverage, 0xFF, 8 * self._words)
            site.value = 0
            bits = judge(*(before, after)[-arity:])
            span = self._sites[site.value - 1].span if site.value else None
            yield bits, ctypes.string_at(coverage, 8 * self._words), span


def sample_steps(module: Module) -> list[tuple[bytes, bytes]]:
    """Return packed steps from a few states of each level; a step that bails out is left out."""
    parts = entry_points.compile_init(module), entry_points.compile_actions(module)
    engine = load_objects([compile_module(str(part), OptLevel.NONE) for part in parts])
    begin, expand = load_function(engine, "begin", 4), load_function(engine, "expand", 4)
    size = 8 * state_layout(module).words
    out, ids = (ctypes.create_string_buffer(each * _CAPACITY) for each in (size, 2))

    def states(count: int) -> list[bytes]:
        return [out[size * index : size * (index + 1)] for index in range(count)]

    choices = ctypes.create_string_buffer(8 * (CHOICE_VECTOR_WORDS + 1))
    level = [(state, state) for state in states(begin(choices, out, _CAPACITY, _CAPACITY))]
    steps: dict[tuple[bytes, bytes], None] = {}
    rng = random.Random(0)  # noqa: S311  # not for cryptography
    for _ in range(_LEVELS):
        level = [step for step in level if step not in steps]
        level = rng.sample(level, min(len(level), _LEVEL_WIDTH))
        steps |= dict.fromkeys(level)
        level = [
            (state, successor)
            for _, state in level
            for successor in states(expand(state, out, ids, _CAPACITY))
        ]
    return [*steps]


def compare_with_unmemoised(
    module: Module, *, is_thorough: bool, level: OptLevel = OptLevel.NONE
) -> list[tuple[int, bytes, Span | None]]:
    """Check that memo tables change nothing that `observe` sees; return the observations.

    There are none if the claims have no table.
    """
    memoised = CompiledClaims(module, is_thorough=is_thorough, level=level)
    if "memoised" not in memoised.text:
        return []
    with mock.patch.object(Memoiser, "emit", lambda *arguments: arguments[-1]()):
        plain = CompiledClaims(module, is_thorough=is_thorough)
    observations: list[tuple[int, bytes, Span | None]] = []
    for step in sample_steps(module):
        expected = [*plain.observe(*step)]
        assert [*memoised.observe(*step)] == expected
        observations += expected
    return observations
