"""Compile a spec's atomic propositions and fairness predicates to LLVM IR."""

from __future__ import annotations

from dataclasses import dataclass
from typing import TYPE_CHECKING

from modelcheck.explicit.codegen.claim_table import TableLocation, encode_entry, entry_words
from modelcheck.explicit.codegen.entry_points import LivenessPredicates, compile_liveness_predicates
from modelcheck.explicit.cpython.value_conversion import to_value
from modelcheck.explicit.liveness.native.context import LivenessField
from modelcheck.passes.atomic_propositions import (
    AtomicProposition,
    abstract_free_variables,
    enabled_predicates,
    parametric_propositions,
    taken_predicates,
)

if TYPE_CHECKING:
    from collections.abc import Mapping, Sequence

    from modelcheck.explicit.cpython.fairness import FairnessConstraint
    from modelcheck.ir.module import Claim, Module
    from modelcheck.ir.stmt import Function
    from modelcheck.ir.temporal import Temporal
    from modelcheck.semantics.ltl.grounding import GroundAtom


@dataclass(frozen=True)
class CompiledPredicates:
    """The functions of `steps.compile_moments`, as `text`."""

    text: str
    claims: Mapping[str, Temporal]
    """The claims about whole runs by name, as they are compiled: sets may be lists there."""
    names: tuple[str, ...]
    """The actions and methods to which runs may be fair."""
    _sets: tuple[Claim, ...]
    """What says for each of them which steps those are."""
    _conditions: Mapping[Function, tuple[int, AtomicProposition]]
    _size: int
    """How many numbers say which condition is meant."""

    def set_entry(self, steps: FairnessConstraint) -> list[int]:
        """Give how a list says that this fair set is meant."""
        number = self.names.index(steps.name)
        given = [to_value(each) for each in steps.arguments]
        return encode_entry(number, self._sets[number], given, entry_words(self._sets))

    def condition_entry(self, asked: GroundAtom) -> list[int]:
        """Give how a list says that this condition is meant."""
        given = dict(asked.names)
        number, condition = self._conditions[abstract_free_variables(asked.condition, given)]
        values = [given[each.name] for each in condition.moved.function.parameters]
        return encode_entry(number, condition.moved, values, self._size)

    def looks_back(self, asked: GroundAtom) -> bool:
        """Tell whether a condition asks about the step to a moment, or the state before."""
        return self._conditions[abstract_free_variables(asked.condition, dict(asked.names))][
            1
        ].looks_back


def compile_predicates(
    module: Module, actions: Sequence[str], claims: Sequence[Temporal]
) -> CompiledPredicates:
    """Give what judges the conditions of claims, and steps of these actions and `@fair` methods.

    Raises: `Unsupported` when something of the spec has no bits.
    """
    sets, found = taken_predicates(module, actions), parametric_propositions(claims)
    conditions = [*found.values()]
    still = tuple(each.still for each in conditions)
    moved = tuple(each.moved for each in conditions)
    size = entry_words(moved)
    asked = LivenessPredicates(
        enabled_predicates(actions),
        sets,
        TableLocation(LivenessField.TABLE, LivenessField.COUNT, entry_words(sets)),
        still,
        moved if any(each.looks_back for each in conditions) else (),
        TableLocation(LivenessField.ASKED, LivenessField.CONDITIONS, size),
    )
    numbered = {each: (number, found[each]) for number, each in enumerate(found)}
    names = (*actions, *(each.name for each in module.fair))
    named = {each.name: each for each in claims}
    return CompiledPredicates(
        str(compile_liveness_predicates(module, asked)), named, names, sets, numbered, size
    )
