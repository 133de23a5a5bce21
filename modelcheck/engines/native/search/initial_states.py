"""Enumerate the initial states in batches, and check that a refinement mapping admits them.

An `@init` with many choices is compiled like an action where possible.  The Python engine then
rebuilds only the initial states of reported traces.
"""

from __future__ import annotations

import ctypes
from collections.abc import Callable, Iterable, Iterator
from functools import partial
from itertools import islice
from typing import Final, Protocol

from modelcheck.engines.claim_hits import Hit
from modelcheck.engines.model import StepError, Transition
from modelcheck.engines.native.abi import kernel_structs
from modelcheck.engines.native.abi.bailouts import Unsupported
from modelcheck.engines.native.abi.state_layout import layout_fields
from modelcheck.engines.native.capacities.widening import IntermediateValues
from modelcheck.engines.native.jit.bailout_diagnosis import UNKNOWN_CAUSE, InstrumentedCode
from modelcheck.engines.native.jit.compiler import NativeFunction, load_function, load_objects
from modelcheck.engines.native.jit.tiered_compilation import CompiledSpec, compile_cached
from modelcheck.engines.native.search.python_fallback import PythonFallback
from modelcheck.engines.native.search.state_store import U64Array
from modelcheck.engines.options import OptLevel
from modelcheck.engines.python.refinement import RefinementChecker
from modelcheck.host.cache import Cache
from modelcheck.ir.claims import ClaimKind
from modelcheck.results.slowdown import Cause
from modelcheck.source.diagnostic import InternalError
from modelcheck.source.frozen import frozen

INVALID_INITIAL_STATE: Final = "an initial state is missing, or an evaluation error"
"""The reason for handing a compilable spec to the Python engine, which reports the error."""

JIT_THRESHOLD: Final = 1000
"""The number of `@init` executions that the Python engine finishes before the compiler would."""

_BATCH_SIZE: Final = 1024
"""The number of states in a batch."""

_MAX_TRIES_PER_CALL: Final = 1 << 16
"""The number of choice sequences tried in one uninterruptible native call."""


class InitialStates(Protocol):
    """A spec's initial states, one for each sequence of choices."""

    @property
    def fallback_reason(self) -> Cause | None:
        """Why the Python engine enumerates them although there are many."""
        ...

    def batches(self) -> Iterator[bytes]:
        """Yield batches of concatenated packed states; a batch may be empty.

        Raises: `Unsupported` if there is no initial state, or one is an evaluation error;
        `LayoutOverflow` if one does not fit.
        """
        ...

    def transitions_at(self, indexes: Iterable[int]) -> Iterator[Transition]:
        """Yield the Python engine's transitions into the states with these ascending indexes."""
        ...


def enumerate_initial_states(fallback: PythonFallback, cache: Cache) -> InitialStates:
    """Return the initial states of a spec.

    Requires: the context of the fallback's transition system is active.
    """
    system = fallback.system
    few = system.initial_transitions_if_few(JIT_THRESHOLD)
    if few is not None:
        return _InterpretedInitialStates(fallback, lambda: few)
    try:
        return _CompiledInitialStates(fallback, cache)
    except Unsupported as unsupported:
        return _InterpretedInitialStates(fallback, system.initial_transitions, unsupported.cause)


def iter_packed_states(initial_states: InitialStates, size: int) -> Iterator[bytes]:
    """Yield the packed states, of `size` bytes each, one by one."""
    for batch in initial_states.batches():
        for offset in range(0, len(batch), size):
            yield batch[offset : offset + size]


class _InterpretedInitialStates:
    """The `InitialStates` that the Python engine enumerates."""

    def __init__(
        self,
        fallback: PythonFallback,
        enumerate_all: Callable[[], Iterable[Transition]],
        fallback_reason: Cause | None = None,
    ) -> None:
        """`enumerate_all` starts a new enumeration on each call."""
        self._fallback = fallback
        self._enumerate_all = enumerate_all
        self.fallback_reason = fallback_reason

    def batches(self, first: int = 0) -> Iterator[bytes]:
        """Yield the batches, starting with the state of index `first`."""
        transitions = islice(self._enumerate_all(), first, None)
        while batch := b"".join(map(self._pack_target, islice(transitions, _BATCH_SIZE))):
            yield batch

    def _pack_target(self, transition: Transition) -> bytes:
        if isinstance(transition.target, StepError):
            raise Unsupported(INVALID_INITIAL_STATE)
        return self._fallback.to_packed(transition.target).to_bytes(
            self._fallback.layout.words * 8, "little"
        )

    def transitions_at(self, indexes: Iterable[int]) -> Iterator[Transition]:
        transitions, position = iter(self._enumerate_all()), 0
        for index in indexes:
            yield from islice(transitions, index - position, index - position + 1)
            position = index + 1


class _CompiledInitialStates:
    """The `InitialStates` that compiled code enumerates, until it bails out."""

    def __init__(self, fallback: PythonFallback, cache: Cache) -> None:
        """Compile `@init`.  Raises: `Unsupported` if that is impossible."""
        self._compiled, self._cache = fallback.compiled, cache
        code = compile_cached(str(self._generate()), OptLevel.FULL, cache)
        begin = load_function(load_objects([code]), "begin", 4)
        self._system, self._begin, self._words = fallback.system, begin, fallback.layout.words
        self._interpreted = _InterpretedInitialStates(fallback, fallback.system.initial_transitions)
        self.fallback_reason: Cause | None = None

    def batches(self) -> Iterator[bytes]:
        cursor, yielded = _InitCursor(self._begin, self._words), 0
        while not cursor.is_exhausted:
            batch = cursor.next_batch(_BATCH_SIZE)
            if batch is None:
                declared = self._system.program.module
                IntermediateValues().require_capacity(declared, self._compiled, None)
                self.fallback_reason = self._diagnose_bailout()
                yield from self._interpreted.batches(yielded)
                return
            yielded += len(batch) // (self._words * 8)
            yield batch
        if not yielded:
            raise Unsupported(INVALID_INITIAL_STATE)

    def _generate(self, sites: list[Cause] | None = None) -> object:
        from modelcheck.engines.native.codegen.entry_points import compile_init  # slow to load

        return compile_init(self._compiled, sites)

    def _diagnose_bailout(self) -> Cause:
        code = InstrumentedCode(self._generate, self._cache)
        cursor = _InitCursor(partial(code.call, "begin"), self._words)
        while not cursor.is_exhausted and cursor.next_batch(_BATCH_SIZE) is not None:
            pass
        return code.take_cause() or UNKNOWN_CAUSE

    def transitions_at(self, indexes: Iterable[int]) -> Iterator[Transition]:
        if self.fallback_reason is not None:
            yield from self._interpreted.transitions_at(indexes)
            return
        cursor, position = _InitCursor(self._begin, self._words), 0
        for index in indexes:
            while position <= index:
                batch = cursor.next_batch(min(index + 1 - position, _BATCH_SIZE)) or b""
                position += len(batch) // (self._words * 8)
            transition = self._system.initial_transition_for(cursor.choices)
            if transition is None:
                message = "CPython does not reproduce an initial state from its choices"
                raise InternalError(message)
            yield transition


class _InitCursor:
    """A position in the enumeration of the choices of `@init`."""

    def __init__(self, begin: NativeFunction, words: int) -> None:
        self._begin, self._size = begin, words * 8
        self._choices = (ctypes.c_uint64 * (kernel_structs.CHOICE_VECTOR_WORDS + 1))()
        self._out = U64Array(words * _BATCH_SIZE)

    @property
    def is_exhausted(self) -> bool:
        return self._choices[kernel_structs.PROGRESS_OFFSET] == kernel_structs.EXHAUSTED

    @property
    def choices(self) -> list[int]:
        """The indexes of the options that the last execution chose."""
        first = kernel_structs.SELECTED_OFFSET
        return self._choices[first : first + self._choices[kernel_structs.CHOICE_COUNT]]

    def next_batch(self, max_count: int) -> bytes | None:
        """Return up to `max_count` states, or `None` if compiled code bails out.

        After a full batch, `choices` are those of its last state.
        """
        out = self._out.address
        count = self._begin(ctypes.addressof(self._choices), out, max_count, _MAX_TRIES_PER_CALL)
        return None if count < 0 else ctypes.string_at(out, count * self._size)


# --- Check that initial states map to initial states of the abstract spec.
#
# Compiled code applies the refinement mapping, and the Python engine checks only the first state
# with each image.


@frozen(slots=True)
class InitialStateHit:
    """A hit in an initial state, with the state's index and canonical form."""

    index: int
    state: int
    hit: Hit


class InitialRefinementCheck:
    """Records the first violation of each refinement, and the first error, in initial states."""

    def __init__(self, fallback: PythonFallback, code: CompiledSpec) -> None:
        """Load the compiled refinement mappings from `code`."""
        self.hits: dict[tuple[ClaimKind, str], InitialStateHit] = {}
        self._fallback, self._code = fallback, code
        self._mappings = [
            (refinement, _load_mapping(refinement, fallback, code))
            for refinement in fallback.claims.refinements
        ]
        self._checked_images: set[tuple[str, bytes]] = set()

    def check_state(self, index: int, state: bytes) -> None:
        """Check the initial state with this index.

        Raises: `SymmetryUnsound` if a mapping raises under symmetry reduction.
        """
        for checker, mapping in self._mappings:
            image = mapping(state)
            if image is not None:
                if (checker.name, image) in self._checked_images:
                    continue
                self._checked_images.add((checker.name, image))
            packed = int.from_bytes(state, "little")
            for hit in checker.check_initial_state(self._fallback.to_interned(packed)):
                if hit.kind is ClaimKind.EVALUATION:
                    self._fallback.record_mapping_error(checker.name, hit)
                key = hit.kind, hit.name
                self.hits.setdefault(
                    key, InitialStateHit(index, self._code.canonicalise(packed), hit)
                )

    @property
    def has_violation(self) -> bool:
        """Whether some initial state has a violation or an error."""
        return bool(self.hits)


def _load_mapping(
    checker: RefinementChecker, fallback: PythonFallback, code: CompiledSpec
) -> Callable[[bytes], bytes | None]:
    """Return a function for the packed image of a state, which is `None` on a bailout."""
    from modelcheck.engines.native.codegen.refinement import YES, mapping_symbol  # slow to load

    words = layout_fields(fallback.compiled.refinement(checker.name).abstract.fields).words
    out, engine = (ctypes.c_uint64 * words)(), code.kernel.engine
    prototype = ctypes.CFUNCTYPE(ctypes.c_int32, ctypes.c_char_p, ctypes.c_void_p)
    function = prototype(engine.get_function_address(mapping_symbol(checker.name)))

    def image(state: bytes) -> bytes | None:
        return bytes(out) if function(state, out) == YES else None

    return image
