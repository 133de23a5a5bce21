"""What a search left open: clauses never asked, finals that no state is, where it may rest."""

from __future__ import annotations

import ctypes
from dataclasses import dataclass
from typing import TYPE_CHECKING, Final

from modelcheck.explicit.native.resting import first_at_rest
from modelcheck.explicit.native.unasked import UNASKED, words_of
from modelcheck.explicit.reference.resting import may_be_hidden
from modelcheck.ir.claims import ClaimKind

if TYPE_CHECKING:
    from modelcheck.explicit.native.code import Code
    from modelcheck.explicit.native.jit import Kernel
    from modelcheck.explicit.native.searched import Found
    from modelcheck.semantics.verdict import PropertyResult

_WORD: Final = 64


@dataclass(frozen=True)
class Left:
    """The marks that compiled code did not come by, and the `@final` methods true of no state.

    `rest` is the run to the first state at rest, as stored states, if one was looked for and found.
    """

    unasked: frozenset[int]
    finals: tuple[str, ...]
    rest: tuple[int, ...] | None


def left_by(
    found: Found,
    code: Code,
    marks: int,
    properties: tuple[PropertyResult, ...],
    names: frozenset[str] | None,
) -> Left:
    """Give what a complete search of a spec with so many marks left open.

    `properties` are its verdicts, `names` what was asked for.
    """
    unasked = left_open(found, marks)
    finals = tuple(
        claim.name
        for number, claim in enumerate(code.bits.states)
        if claim.kind is ClaimKind.FINAL and number not in found.first
    )
    rest = None
    if may_be_hidden(properties, names):
        rest = first_at_rest(found, code, code.bits.meaning(None).final)
    return Left(unasked, finals, None if rest is None else tuple(found.path(rest)))


def left_open(found: Found, marks: int) -> frozenset[int]:
    """Give the marks, of so many, that compiled code did not come by."""
    unasked = frozenset(range(marks))
    for kernel in found.kernels:
        unasked &= _unasked(kernel, marks)
    return unasked


def _unasked(kernel: Kernel, marks: int) -> frozenset[int]:
    """Give the marks, of so many, that the code of a kernel has not come by so far."""
    if not marks:
        return frozenset()
    address = kernel.engine.get_global_value_address(UNASKED)
    words = (ctypes.c_uint64 * words_of(marks)).from_address(address)
    return frozenset(n for n in range(marks) if words[n // _WORD] >> n % _WORD & 1)
