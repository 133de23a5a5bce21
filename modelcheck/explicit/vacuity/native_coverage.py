"""Read coverage gaps from a native search: unevaluated clauses, unreached finals."""

from __future__ import annotations

import ctypes
from dataclasses import dataclass
from typing import TYPE_CHECKING, Final

from modelcheck.explicit.abi.coverage_bitmap import COVERAGE_SYMBOL, bitmap_words
from modelcheck.explicit.vacuity.hidden_deadlock import may_be_hidden
from modelcheck.explicit.vacuity.native_hidden_deadlock import first_hidden_deadlock
from modelcheck.ir.claims import ClaimKind

if TYPE_CHECKING:
    from modelcheck.explicit.jit.compiler import Kernel
    from modelcheck.explicit.jit.tiered_compilation import CompiledSpec
    from modelcheck.explicit.search.interface import SearchResult
    from modelcheck.semantics.results.verdict import PropertyResult

_WORD: Final = 64


@dataclass(frozen=True)
class CoverageGaps:
    """The marks that compiled code did not come by, and the `@final` methods true of no state.

    `rest` is the run to the first state at rest, as stored states, if one was looked for and found.
    """

    unasked: frozenset[int]
    finals: tuple[str, ...]
    rest: tuple[int, ...] | None


def coverage_gaps(
    found: SearchResult,
    code: CompiledSpec,
    marks: int,
    properties: tuple[PropertyResult, ...],
    names: frozenset[str] | None,
) -> CoverageGaps:
    """Give what a complete search of a spec with so many marks left open.

    `properties` are its verdicts, `names` what was asked for.
    """
    unasked = uncovered_probes(found, marks)
    finals = tuple(
        claim.name
        for number, claim in enumerate(code.bits.states)
        if claim.kind is ClaimKind.FINAL and number not in found.first
    )
    rest = None
    if may_be_hidden(properties, names):
        rest = first_hidden_deadlock(found, code, code.bits.meaning(None).final)
    return CoverageGaps(unasked, finals, None if rest is None else tuple(found.path(rest)))


def uncovered_probes(found: SearchResult, marks: int) -> frozenset[int]:
    """Give the marks, of so many, that compiled code did not come by."""
    unasked = frozenset(range(marks))
    for kernel in found.kernels:
        unasked &= _read_uncovered_probes(kernel, marks)
    return unasked


def _read_uncovered_probes(kernel: Kernel, marks: int) -> frozenset[int]:
    """Give the marks, of so many, that the code of a kernel has not come by so far."""
    if not marks:
        return frozenset()
    address = kernel.engine.get_global_value_address(COVERAGE_SYMBOL)
    words = (ctypes.c_uint64 * bitmap_words(marks)).from_address(address)
    return frozenset(n for n in range(marks) if words[n // _WORD] >> n % _WORD & 1)
