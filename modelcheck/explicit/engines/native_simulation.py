"""Native successor function for random simulation."""

from __future__ import annotations

import ctypes
from typing import TYPE_CHECKING, Final, TypeAlias

from modelcheck.explicit.abi.claim_bits import SHARED_BIT, CheckedItem
from modelcheck.explicit.abi.errors import Unsupported
from modelcheck.explicit.abi.packing import pack_state, unpack_state
from modelcheck.explicit.abi.search_context import RAISED
from modelcheck.explicit.cpython.spec_model import SpecModel
from modelcheck.explicit.engines.random_walk import ReferenceStepper, Successor
from modelcheck.explicit.hits import Hit
from modelcheck.explicit.jit.tiered_compilation import compile_spec
from modelcheck.explicit.model import INIT_ACTION
from modelcheck.explicit.search.fallback import ReferenceFallback
from modelcheck.explicit.search.initial_states import each_state, enumerate_initial_states
from modelcheck.explicit.store.memory import max_budget_bytes
from modelcheck.explicit.symmetry.permutations import TRIVIAL_GROUP
from modelcheck.ir.claims import ClaimKind

if TYPE_CHECKING:
    from collections.abc import Callable, Sequence

    from modelcheck.explicit.cpython.execution import InternedState
    from modelcheck.explicit.cpython.transition_system import TransitionSystem
    from modelcheck.explicit.cpython.value_conversion import PyObject
    from modelcheck.explicit.jit.options import NativeOptions

_MAX_SUCCESSORS: Final = 1 << 12
"""The most steps that a state may have here; the class is asked about those of others."""

_FIELDS: Final = 0x7F
"""The bits of a state's last byte beside its mark: see `layout`."""

_State: TypeAlias = bytes
"""A state as the search stores it."""


class NativeStepper:
    """Takes steps by compiled code, and by the class where that leaves a state alone."""

    engine = "native"

    def __init__(
        self, machine: TransitionSystem, names: frozenset[str] | None, native: NativeOptions
    ) -> None:
        """Prepare to take steps, and to look for the claims in `names`, for all if it is `None`.

        Raises: `Unsupported` when something of the spec has no bits.
        """
        module = machine.program.module
        most = max_budget_bytes(None)
        self._code = code = compile_spec(module, TRIVIAL_GROUP, native.cache, most, native.care)
        self._cache = native.cache
        self._machine, self._by_class = machine, ReferenceStepper(SpecModel(machine), names)
        words = code.layout.words
        self._size = words * 8
        self._out = (ctypes.c_uint64 * (words * _MAX_SUCCESSORS))()
        self._actions = (ctypes.c_uint16 * _MAX_SUCCESSORS)()
        self._before, self._after = ((ctypes.c_char * self._size)() for _ in range(2))
        self._expand = self._function("expand", 4)
        self._judge = self._function("judge", 1)
        self._judge_step = self._function("judge_step", 2) if code.bits.steps else None
        self._states = _decode_hits(code.bits.states, names)
        self._steps = _decode_hits(code.bits.steps, names)
        more = code.bits.more_states, code.bits.more_steps
        self._unclear = 1 << RAISED | (1 << SHARED_BIT if any(more) else 0)
        """What only the class can tell more of."""
        self._outside = code.bits.meaning(names).outside
        cuts = (n for n, each in enumerate(code.bits.steps) if each.kind is ClaimKind.CONSTRAINT)
        self._cuts = sum(1 << number for number in cuts)
        self._final = code.bits.meaning(names).final
        is_asked = names is None or "deadlock" in names
        self._deadlock = [Hit("deadlock", ClaimKind.DEADLOCK)] if is_asked else []
        self._said: dict[tuple[int, int], list[Hit]] = {}

    def _function(self, name: str, arguments: int) -> Callable[..., int]:
        address = self._code.kernel.engine.get_function_address(name)
        return ctypes.CFUNCTYPE(ctypes.c_int64, *[ctypes.c_void_p] * arguments)(address)

    def _known(self, state: _State) -> InternedState:
        values = unpack_state(int.from_bytes(state, "little"), self._code.layout)
        return self._machine.instances.packed(values)

    def _stored(self, ways: Sequence[Successor]) -> list[Successor]:
        """Give steps that the class has taken, with states as they are here."""
        return [(action, None if after is None else self._packed(after)) for action, after in ways]

    def _packed(self, state: PyObject) -> _State:
        values = self._machine.instances.state(state)
        return pack_state(values, self._code.layout).to_bytes(self._size, "little")

    def starts(self) -> Sequence[Successor]:
        """Give the outcomes of `@init`: see `Walking`."""
        reference = ReferenceFallback(self._machine, self._code.layout, self._code.bits, None)
        try:
            initial = enumerate_initial_states(reference, self._cache)
            return [(INIT_ACTION, state) for state in each_state(initial, self._size)]
        except Unsupported:  # one is an error: the class shows it
            return self._stored(self._by_class.starts())

    def steps(self, state: PyObject, /) -> Sequence[Successor]:
        """Give every step from a state: see `Walking`."""
        self._before.raw = state
        count = self._expand(self._before, self._out, self._actions, _MAX_SUCCESSORS)
        if count < 0:
            return self._stored(self._by_class.steps(self._known(state)))
        size, raw = self._size, ctypes.string_at(self._out, count * self._size)
        found = [(self._actions[at], raw[at * size : (at + 1) * size]) for at in range(count)]
        return [(at, _clear_excluded_bit(each)) for at, each in found] if self._cuts else found

    def look(self, before: PyObject, after: PyObject, /) -> tuple[Sequence[Hit], bool]:
        """Give what a step and its state show: see `Walking`."""
        self._after.raw = after
        said, of_step = self._judge(self._after), 0
        if before is not None and self._judge_step is not None:
            self._before.raw = before
            of_step = self._judge_step(self._before, self._after)
        if (said | of_step) & self._unclear:
            known = None if before is None else self._known(before)
            return self._by_class.look(known, self._known(after))
        hits = self._said.get((of_step, said))
        if hits is None:
            hits = [hit for n, hit in self._steps if of_step >> n & 1]
            hits += [hit for n, hit in self._states if said >> n & 1]
            self._said[of_step, said] = hits
        is_cut = bool(of_step & self._cuts) and before != after
        return hits, is_cut or bool(said & self._outside)

    def stuck(self, state: PyObject, /) -> Sequence[Hit]:
        """Give what a state shows by having no step: see `Walking`."""
        self._after.raw = state
        said = self._judge(self._after)
        if said >> RAISED & 1:
            return self._by_class.stuck(self._known(state))
        return [] if said & self._final else self._deadlock


def _clear_excluded_bit(state: _State) -> _State:
    return state[:-1] + bytes((state[-1] & _FIELDS,))


def _decode_hits(
    claims: Sequence[CheckedItem], names: frozenset[str] | None
) -> list[tuple[int, Hit]]:
    """Give what each bit says, of those that stand for what is asked for."""
    return [
        (number, Hit(each.name, each.kind))
        for number, each in enumerate(claims)
        if each.kind.is_selectable and (names is None or each.name in names)
    ]
