"""Present a mutant or its original as a transition system, for the comparison in `lockstep.py`.

Each *side* runs the code that its own check has compiled, so their layouts may differ. So may their
states: a mutation that removes the last read of a process's local also removes it from the state.
A state therefore has a meaning only for the side that made it. What the sides have in common is its
*view*: the values of the fields as text, without such locals, and without the orders of dicts that
only one side stores (`orders.py`).

`Side` runs a program on CPython, and `NativeSide` runs compiled code. Equal values must have equal
texts on both engines, or an unchanged spec would differ from itself. Every text therefore comes
from `FieldTexts.of_value`.

Tests: `tests/unit/commands/test_mutants.py`.
"""

from __future__ import annotations

from collections.abc import Callable, Container, Hashable, Mapping
from functools import cache, lru_cache
from itertools import groupby, starmap
from typing import TYPE_CHECKING, Final, TypeAlias

from modelcheck.commands.mutate.orders import without_orders
from modelcheck.engines.model import StepError, Transition
from modelcheck.engines.native.abi.packing import unpack, unpack_state
from modelcheck.engines.options import EngineOptions
from modelcheck.engines.python.choice_enumeration import use_context
from modelcheck.engines.python.loaded_spec import Program
from modelcheck.engines.python.spec_model import SpecModel
from modelcheck.engines.python.transition_system import TransitionSystem
from modelcheck.engines.random_walk import PythonStepper, Stepper
from modelcheck.ir.claims import ClaimKind
from modelcheck.ir.types import Type
from modelcheck.ir.values import MapValue, Record, Value, canonical_key
from modelcheck.lang.processes import processes_of
from modelcheck.semantics.trace import State, Trace
from modelcheck.tier_runtime.structure import PyObject

if TYPE_CHECKING:
    from modelcheck.engines.native.jit.tiered_compilation import SharedCode

_Local: TypeAlias = tuple[str, str]
"""The class name of a frame (the record of a suspended process), and a local that it saves."""
_View: TypeAlias = tuple[str, ...]
"""The canonical text of each field."""

_MAX_CACHED: Final = 1 << 17
"""The entries of each cache of decoded values or views, to bound their memory."""
_MAX_REMEMBERED_STATES: Final = 1 << 15
"""The moves of a state take a kilobyte or two."""


def saved_locals(program: Program) -> frozenset[_Local]:
    """Return the locals that the processes of `program` keep in the state."""
    return frozenset(
        (location.frame.__name__, slot.attribute)
        for layout in processes_of(program.spec_class)
        for location in layout.locations
        for slot in location.slots
    )


class FieldTexts:
    """The canonical texts of the values of fields, without the `ignored` locals.

    Unpacking a value costs far more than a step, so all mutants with the same `ignored` share
    these caches. Those are the locals that only one side saves. Both sides of a comparison must
    ignore the same ones. The same goes for `unordered`, which has the written type of each field
    whose dicts are compared without their orders.
    """

    def __init__(self, ignored: Container[_Local], unordered: Mapping[int, Type]) -> None:
        self._ignored, self._unordered = ignored, unordered
        self._decoders: dict[tuple[int, Type], Callable[[int], str]] = {}

    def decoder(self, field: int, type_: Type) -> Callable[[int], str]:
        """Return the function from the bits of a field's packed value to its text."""

        @lru_cache(_MAX_CACHED)
        def decode(bits: int) -> str:
            return self.of_value(field, unpack(bits, type_))

        return self._decoders.setdefault((field, type_), decode)

    def of_value(self, field: int, value: Value) -> str:
        """Return the text of a field's `value`."""
        if field in self._unordered:
            value = without_orders(value, self._unordered[field])
        return repr(self._shared_part(value) if self._ignored else canonical_key(value))

    def _shared_part(self, value: Value) -> object:
        """Return a key for `value` without the ignored locals, which are slots of frame records.

        A process's field is a frame or a dict of frames, so no other nesting is searched.
        """
        match value:
            case MapValue(items):
                return [(canonical_key(key), self._shared_part(item)) for key, item in items]
            case Record(name, names, values):
                slots = zip(names, values, strict=True)
                shared = (item for slot, item in slots if (name, slot) not in self._ignored)
                return name, *map(canonical_key, shared)
            case _:
                return canonical_key(value)


class Side:
    """One of the two programs, run by CPython.  A state is a tuple of interned value ids.

    The spec's code must run within `use_context`, which tells `oneof` and `old` whose step it is.
    The two sides alternate, so each method enters the context again.
    """

    def __init__(self, program: Program, texts: FieldTexts) -> None:
        self._system = TransitionSystem(program)
        # `None` selects all claims, here and in `NativeSide`. Only the constraints matter.
        self._stepper: Stepper = PythonStepper(SpecModel(self._system), None)
        self._has_constraints = bool(program.module.claims_of_kind(ClaimKind.CONSTRAINT))

        def interned_text(field: int, value_id: int) -> str:
            return texts.of_value(field, self._system.instances.field_value(field, value_id))

        self._interned_text = cache(interned_text)
        self._cached_view = lru_cache(_MAX_CACHED)(self._view)
        self._cached_moves = self._moves

    def remember_moves(self) -> None:
        """Expand each state only once from now on, for a side that takes part in many searches."""
        self._cached_moves = lru_cache(_MAX_REMEMBERED_STATES)(self._moves)

    def moves(self, state: PyObject) -> dict[_View, list[PyObject]]:
        """Return `state` and its successors by their views; for `None`, the initial states.

        Since `state` is included, a side can stay where it is while the other one stutters.
        The result must not be modified.
        """
        return self._cached_moves(state)

    def _moves(self, state: PyObject) -> dict[_View, list[PyObject]]:
        moves: dict[_View, list[PyObject]] = {}
        with use_context(self._system.context):
            stepper = self._stepper
            steps = stepper.initial_states() if state is None else stepper.successors(state)
            for target in dict.fromkeys([state, *(after for _, after in steps)]):
                if target is not None:
                    moves.setdefault(self._cached_view(target), []).append(target)
        return moves

    def excludes(self, before: PyObject, after: PyObject) -> bool:
        """Return whether a constraint ends the search with this step."""
        if not self._has_constraints:
            return False
        with use_context(self._system.context):
            _, is_excluded = self._stepper.check_step(before, after)
        return is_excluded

    def orbit(self, state: PyObject) -> Hashable:
        """Return a key that only symmetric states share."""
        return state

    def trace(self, path: list[PyObject]) -> Trace:
        """Replay `path`, without its stuttering steps, in CPython to recover its actions."""
        system, taken = self._system, list[Transition]()
        with use_context(system.context):
            transitions = system.initial_transitions()
            for state, _ in groupby(path):
                values = self._values(state)
                transition, target = next(
                    (step, after)
                    for step in transitions
                    if not isinstance(after := step.target, StepError)
                    and system.instances.to_values(after) == values
                )
                taken.append(transition)
                transitions = system.successors(target)
            return Trace(tuple(map(system.to_step, taken)))

    def _values(self, state: PyObject) -> State:
        return self._system.instances.to_values(state)

    def _view(self, state: PyObject) -> _View:
        return tuple(starmap(self._interned_text, enumerate(state)))


class NativeSide(Side):
    """One of the two programs, run by the code of its search.  A state is packed into bytes.

    Its methods raise `LayoutOverflow` if a successor does not fit the layout, which is the
    assignment of fields to bits. The caller then repeats the comparison with two plain `Side`s.
    """

    def __init__(self, program: Program, texts: FieldTexts, shared: SharedCode) -> None:
        from modelcheck.runner.drivers.native_simulation import NativeStepper  # loads LLVM

        super().__init__(program, texts)
        self._code = shared.code
        with use_context(self._system.context):
            self._stepper = NativeStepper(
                self._system, None, EngineOptions(), shared.module, code=shared.code
            )
        # The bit offset, mask and decoder of each field.
        self._fields = [
            (slot.offset, (1 << slot.width) - 1, texts.decoder(field, slot.field.type))
            for field, slot in enumerate(shared.code.layout.slots)
        ]

    def orbit(self, state: PyObject) -> Hashable:
        """Return the representative that the search has stored for `state`."""
        return self._code.canonicalise(int.from_bytes(state, "little"))

    def _values(self, state: PyObject) -> State:
        return unpack_state(int.from_bytes(state, "little"), self._code.layout)

    def _view(self, state: PyObject) -> _View:
        packed = int.from_bytes(state, "little")
        return tuple(text(packed >> offset & mask) for offset, mask, text in self._fields)
