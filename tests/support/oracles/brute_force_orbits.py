"""Brute-force orbit enumeration, as an oracle for the compiled canonicaliser."""

from __future__ import annotations

import ctypes
from collections.abc import Callable, Iterable, Iterator
from dataclasses import dataclass
from itertools import permutations, product
from typing import Any

from modelcheck.engines.model import StepError
from modelcheck.engines.native import llvm
from modelcheck.engines.native.abi.packing import pack_state, unpack_state
from modelcheck.engines.native.abi.state_layout import Layout, layout_fields
from modelcheck.engines.native.capacities.widening import Capacities
from modelcheck.engines.native.llvm.binding import binding
from modelcheck.engines.native.symmetry.canonical import emit_canonical
from modelcheck.engines.python.choice_enumeration import use_context
from modelcheck.engines.python.loaded_spec import Program
from modelcheck.engines.python.transition_system import TransitionSystem
from modelcheck.engines.symmetry_group import (
    Permutation,
    SortPartition,
    SymmetryGroup,
    permute_state,
    symmetry_group,
)
from modelcheck.ir.module import Field
from modelcheck.semantics.trace import State

WORD = 64


def all_permutations(group: SymmetryGroup) -> Iterator[Permutation]:
    """Yield every permutation of a group, starting with the identity."""
    per_sort = [list(_sort_permutations(classes)) for classes in group.sorts]
    for chosen in product(*per_sort):
        yield dict(zip(group.names, chosen, strict=True))


def _sort_permutations(classes: SortPartition) -> Iterator[tuple[int, ...]]:
    for images in product(*(permutations(members) for members in classes.classes)):
        mapping = list(range(classes.sort.size))
        for members, after in zip(classes.classes, images, strict=True):
            for member, image in zip(members, after, strict=True):
                mapping[member] = image
        yield tuple(mapping)


@dataclass(frozen=True)
class Canonicaliser:
    """The JIT-compiled canonicalisation function for a layout and a symmetry group."""

    layout: Layout
    group: SymmetryGroup
    call: Callable[[Any], None]  # Any: a ctypes array
    engine: Any  # an untyped llvmlite object that owns the code

    @staticmethod
    def compile(
        fields: tuple[Field, ...], group: SymmetryGroup, *, has_excluded_bit: bool = False
    ) -> Canonicaliser:
        layout = layout_fields(fields, has_excluded_bit=has_excluded_bit)
        module = llvm.Module("canonical")
        emit_canonical(module, layout, group)
        binding.initialize_native_target()
        binding.initialize_native_asmprinter()
        parsed = binding.parse_assembly(str(module))
        parsed.verify()
        system = binding.Target.from_default_triple().create_target_machine(opt=0)
        engine = binding.create_mcjit_compiler(parsed, system)
        engine.finalize_object()
        address = engine.get_function_address("canonical")
        return Canonicaliser(
            layout, group, ctypes.CFUNCTYPE(None, ctypes.c_void_p)(address), engine
        )

    def __call__(self, packed: int) -> int:
        words = self.layout.words
        # A canary word after the state detects out-of-bounds writes.
        array = (ctypes.c_uint64 * (words + 1))(
            *(packed >> WORD * word & ((1 << WORD) - 1) for word in range(words)), 0xFEED
        )
        self.call(array)
        assert array[words] == 0xFEED
        return sum(array[word] << WORD * word for word in range(words))

    def checked_canonical_form(
        self, state: State, renamings_to_try: Iterable[Permutation]
    ) -> State:
        """Return the canonical form of `state`, asserting that its permutations share it."""
        canonical = unpack_state(self(pack_state(state, self.layout)), self.layout)
        least = pack_state(canonical, self.layout)
        orbit = [pack_state(permute_state(state, each), self.layout) for each in renamings_to_try]
        assert all(self(each) == least for each in orbit), state
        return canonical


def count_orbits(program: Program) -> tuple[int, int, int]:
    """Return the numbers of reachable states, orbits and canonical states.

    Asserts that every orbit is wholly reachable and contains its one canonical state.
    """
    group = symmetry_group(program.module)
    canonical = Canonicaliser.compile(Capacities(program).module.fields, group)
    group_elements = list(all_permutations(group))
    states = {pack_state(each, canonical.layout): each for each in reachable_states(program)}
    orbits = 0
    canonicals: set[int] = set()
    unvisited = set(states)
    while unvisited:
        state = states[unvisited.pop()]
        images = (permute_state(state, each) for each in group_elements)
        orbit = {pack_state(each, canonical.layout) for each in images}
        assert orbit <= states.keys()
        unvisited -= orbit
        orbits += 1
        (representative,) = {canonical(each) for each in orbit}
        assert representative in orbit
        canonicals.add(representative)
    return len(states), orbits, len(canonicals)


def reachable_states(program: Program, depth: int | None = None) -> Iterator[State]:
    """Yield the states that the Python engine reaches, within `depth` steps if given."""
    system = TransitionSystem(program)
    with use_context(system.context):
        level = [
            each for *_, each in system.initial_transitions() if not isinstance(each, StepError)
        ]
        seen = set(level)
        while level:
            yield from map(system.instances.to_values, dict.fromkeys(level))
            if depth == 0:
                return
            depth = None if depth is None else depth - 1
            steps = (after for now in level for *_, after in list(system.successors(now)))
            successors = dict.fromkeys(each for each in steps if not isinstance(each, StepError))
            level = [each for each in successors if each not in seen]
            seen.update(level)
