"""Differential testing of the native engine against the Python engine on generated specs."""

from __future__ import annotations

from collections import Counter
from collections.abc import Generator
from contextlib import contextmanager
from dataclasses import replace
from pathlib import Path
from typing import Final
from unittest.mock import Mock, patch

from fuzz.source.specs import GeneratedSpec

from modelcheck.engines.native.abi.bailouts import Unsupported
from modelcheck.engines.native.codegen.values import cells, encoding, ssa_values
from modelcheck.engines.native.search.initial_states import INVALID_INITIAL_STATE, JIT_THRESHOLD
from modelcheck.engines.options import OptLevel
from modelcheck.host.cache import Cache
from modelcheck.ir import sparse
from modelcheck.results.verdict import Inconclusive, Limits, Reason, Result, Violated
from modelcheck.runner.drivers.python import Options, explore
from modelcheck.source.diagnostic import SpecError
from support.engines import explore_native, load_program

MAX_STATES: Final = 40
"""The state limit per spec; every third spec gets a smaller one."""
MAX_STATES_TEMPORAL: Final = 400


def search_options(number: int) -> Options:
    """Return the search options for the spec with this index."""
    states = MAX_STATES if number % 3 else 1 + number // 3 % MAX_STATES
    return Options(Limits(states=states), keep_going=number % 2 == 0)


def compare_engines_temporal(spec: GeneratedSpec, folder: Path, number: int) -> Counter[str]:
    """Run `compare_engines` on a spec with temporal claims.

    The state limit is higher, because most liveness verdicts need an exhaustive search.
    """
    options = search_options(number)
    return compare_engines(
        spec, folder, number, replace(options, limits=Limits(states=MAX_STATES_TEMPORAL))
    )


def compare_engines(
    spec: GeneratedSpec, folder: Path, number: int, options: Options | None = None
) -> Counter[str]:
    """Compare the engines on a generated spec, and tally the outcome and what was compared.

    Raises: `AssertionError`, with the spec's source, if the results differ.
    """
    path = folder / "generated.py"
    path.write_text(spec.text, encoding="utf-8")
    try:
        program = load_program(path, spec.name)
    except SpecError:
        return Counter(["rejected"])
    options = options or search_options(number)
    opt_level = OptLevel.FULL if number // 2 % 8 == 0 else OptLevel.NONE  # twice as fast
    threshold = JIT_THRESHOLD if number % 4 else 0  # 0 forces `@init` to be compiled
    try:
        with patch("modelcheck.engines.native.search.initial_states.JIT_THRESHOLD", threshold):
            actual = explore_native(program, options, 1 + number % 5 % 2, (opt_level,))
    except Unsupported as unsupported:
        return Counter(
            [
                "without an initial state"
                if unsupported.reason == INVALID_INITIAL_STATE
                else "unsupported"
            ]
        )
    expected = explore(program, options)
    assert actual == expected, f"{spec.text}\n\nnative: {actual}\n\npython: {expected}"
    return Counter(["equal"]) + tally_result(expected)


def _forget_representations() -> None:
    """Clear the caches by type, which remember the answers for another limit."""
    for module in sparse, cells, encoding, ssa_values:
        for member in vars(module).values():
            if hasattr(member, "cache_clear"):
                member.cache_clear()


@contextmanager
def forced_sparse(max_dense_bits: int = 0) -> Generator[None]:
    """Box every collection wider than `max_dense_bits`, and start with room for one entry.

    With the limit 0, the state has arrays even where bit vectors would be smaller.
    """
    prefers_dense = sparse.is_dense_smaller if max_dense_bits else Mock(return_value=False)
    with (
        patch("modelcheck.ir.sparse.MAX_DENSE_BITS", max_dense_bits),
        patch("modelcheck.ir.sparse.MIN_CAPACITY", 1),
        patch("modelcheck.ir.sparse.is_dense_smaller", prefers_dense),
        # The keys of the cache ignore the limit.
        patch("modelcheck.host.cache.default_cache", lambda: Cache(None)),
    ):
        _forget_representations()
        try:
            yield
        finally:
            _forget_representations()


def compare_engines_sparse(spec: GeneratedSpec, folder: Path, number: int) -> Counter[str]:
    """Run `compare_engines` with sparse collections; which ones varies with `number`."""
    with forced_sparse((0, 2, 0, 4, 9)[number % 5]):
        return compare_engines(spec, folder, number)


def tally_result(result: Result) -> Counter[str]:
    """Count the parts of a result on which the engines could disagree."""
    verdicts = [each.verdict for each in result.properties]
    return Counter(
        {
            "states": result.statistics.distinct,
            "steps": result.statistics.generated,
            "verdicts": sum(not isinstance(each, Inconclusive) for each in verdicts),
            "counterexamples": sum(isinstance(each, Violated) for each in verdicts),
            "cover witnesses": sum(each.witness is not None for each in result.covers),
            "cut by --max-states": int(result.stopped is Reason.STATES),
        }
    )
