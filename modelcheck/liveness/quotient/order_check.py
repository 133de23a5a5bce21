"""Check that no proposition or `@fair` method raises in a permutation of a step.

CPython stops `any`, `all` and loops at the first deciding element, so whether they raise can depend
on the names of the elements. Take `any(1 // load[p] > 0 for p in Process)`. It is true for the
loads (1, 0), and raises for (0, 1). These states share an orbit, and the quotient evaluates only
one of them, so it could miss an error that the full graph reports.

Thorough compiled code runs every iteration, and bails out if one raises, so one state speaks for
its whole orbit. `product` runs that code beside CPython, on each step that it labels. A bailout
raises `NeedsFullGraph`, and the full graph then decides whether the error is real.
See also `passes/fallible_searches.py`.
"""

from __future__ import annotations

import ctypes
from collections.abc import Callable, Iterable, Sequence
from functools import lru_cache, partial
from typing import Final

from modelcheck.engines.native.abi.kernel_structs import RAISED
from modelcheck.engines.native.jit.compiler import Future, load_function, load_objects
from modelcheck.engines.native.jit.tiered_compilation import compile_cached
from modelcheck.engines.native.search.python_fallback import PythonFallback
from modelcheck.engines.options import OptLevel
from modelcheck.engines.python.choice_enumeration import InternedState
from modelcheck.engines.python.temporal_claims import ground_or_reject
from modelcheck.host.cache import Cache
from modelcheck.ir.temporal import Temporal
from modelcheck.liveness.native.entry_points import CompiledPredicates, compile_predicates
from modelcheck.liveness.native.kernel_struct import LivenessField
from modelcheck.liveness.quotient.graph import NeedsFullGraph
from modelcheck.semantics.trace import Binding

_TABLE_SIZE: Final = 32
"""The propositions that one call evaluates; each needs a bit of the result."""

_CACHED_STATES: Final = 1 << 10


def order_check(
    packer: PythonFallback, claims: Sequence[Temporal], cache: Cache
) -> OrderCheck | None:
    """Return the check, or `None` if the claims and `@fair` methods never stop an iteration early.

    Raises: `Unsupported` if they cannot be compiled.
    """
    thorough = compile_predicates(packer.compiled, (), claims, is_thorough=True)
    # If both ways of compiling give the same code, no iteration is ever cut short.
    if thorough.text == compile_predicates(packer.compiled, (), claims).text:
        return None
    return OrderCheck(packer, thorough, cache)


class OrderCheck:
    """Runs the thorough predicates.  The checks raise `NeedsFullGraph` where these bail out."""

    def __init__(
        self, packer: PythonFallback, predicates: CompiledPredicates, cache: Cache
    ) -> None:
        self._packer, self._predicates = packer, predicates
        code = compile_cached(predicates.text, OptLevel.NONE, cache)
        engine = Future(lambda: load_objects([code])).result()
        load = partial(load_function, engine, is_signed=False)
        # `liveness.native.entry_points` describes these functions.
        self._state_atoms, self._step_atoms = load("still", 2), load("moved", 3)
        self._fair_methods = load("fair_methods_taken", 2)
        self._pack = lru_cache(_CACHED_STATES)(self._to_words)

    def check_fairness(self, before: InternedState, successors: Iterable[InternedState]) -> None:
        """Check every `@fair` method, for all arguments, on these steps."""
        if self._predicates.names:
            for after in successors:
                _require_no_bailout(self._fair_methods(self._pack(before), self._pack(after)))

    def for_claim(
        self, name: str, binding: Binding
    ) -> Callable[[InternedState, InternedState], None]:
        """Return the check of a claim's propositions after a step; equal states mean none."""
        atoms = ground_or_reject(self._predicates.claims[name], binding).conditions
        is_step_dependent = any(map(self._predicates.is_step_dependent, atoms))
        tables = []
        for first in range(0, len(atoms), _TABLE_SIZE):
            entries = [*map(self._predicates.proposition_entry, atoms[first : first + _TABLE_SIZE])]
            words = [word for entry in entries for word in entry]
            table = (ctypes.c_uint64 * len(words))(*words)
            context = (ctypes.c_uint64 * len(LivenessField))()
            context[LivenessField.ATOM_TABLE] = ctypes.addressof(table)
            context[LivenessField.ATOM_COUNT] = len(entries)
            tables.append((context, table))  # the table must outlive the calls

        def check(before: InternedState, after: InternedState) -> None:
            for context, _ in tables:
                if before == after:
                    _require_no_bailout(self._state_atoms(context, self._pack(after)))
                elif is_step_dependent:  # otherwise the check of the target's node covers it
                    bits = self._step_atoms(context, self._pack(before), self._pack(after))
                    _require_no_bailout(bits)

        return check

    def _to_words(self, state: InternedState) -> ctypes.Array[ctypes.c_uint64]:
        count = self._packer.layout.words + 1  # a read may touch the word after the state
        packed = self._packer.to_packed(state).to_bytes(count * 8, "little")
        return (ctypes.c_uint64 * count).from_buffer_copy(packed)


def _require_no_bailout(bits: int) -> None:
    if bits >> RAISED:
        raise NeedsFullGraph
