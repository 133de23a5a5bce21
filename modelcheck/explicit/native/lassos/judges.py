"""What judges the moments of a spec's runs, in LLVM IR, and how it is asked."""

from __future__ import annotations

from dataclasses import dataclass
from typing import TYPE_CHECKING

from modelcheck.explicit.native.lassos.fields import Web
from modelcheck.explicit.native.listing import Listed, entry, size_of
from modelcheck.explicit.native.steps import Moments, compile_moments
from modelcheck.explicit.reference.mirror import value_of
from modelcheck.passes.moments import Condition, fair_sets, open_conditions, opened, rousing

if TYPE_CHECKING:
    from collections.abc import Mapping, Sequence

    from modelcheck.explicit.reference.fairness import Steps
    from modelcheck.ir.module import Claim, Module
    from modelcheck.ir.stmt import Function
    from modelcheck.ir.temporal import Temporal
    from modelcheck.semantics.grounding import Asked


@dataclass(frozen=True)
class Judges:
    """The functions of `steps.compile_moments`, as `text`."""

    text: str
    claims: Mapping[str, Temporal]
    """The claims about whole runs by name, as they are compiled: sets may be lists there."""
    names: tuple[str, ...]
    """The actions and methods to which runs may be fair."""
    _sets: tuple[Claim, ...]
    """What says for each of them which steps those are."""
    _conditions: Mapping[Function, tuple[int, Condition]]
    _size: int
    """How many numbers say which condition is meant."""

    def set_entry(self, steps: Steps) -> list[int]:
        """Give how a list says that this fair set is meant."""
        number = self.names.index(steps.name)
        given = [value_of(each) for each in steps.arguments]
        return entry(number, self._sets[number], given, size_of(self._sets))

    def condition_entry(self, asked: Asked) -> list[int]:
        """Give how a list says that this condition is meant."""
        given = dict(asked.names)
        number, condition = self._conditions[opened(asked.condition, given)]
        values = [given[each.name] for each in condition.moved.function.parameters]
        return entry(number, condition.moved, values, self._size)

    def looks_back(self, asked: Asked) -> bool:
        """Tell whether a condition asks about the step to a moment, or the state before."""
        return self._conditions[opened(asked.condition, dict(asked.names))][1].looks_back


def judges_of(module: Module, actions: Sequence[str], claims: Sequence[Temporal]) -> Judges:
    """Give what judges the conditions of claims, and steps of these actions and `@fair` methods.

    Raises: `Unsupported` when something of the spec has no bits.
    """
    sets, found = fair_sets(module, actions), open_conditions(claims)
    conditions = [*found.values()]
    still = tuple(each.still for each in conditions)
    moved = tuple(each.moved for each in conditions)
    size = size_of(moved)
    asked = Moments(
        rousing(actions),
        sets,
        Listed(Web.TABLE, Web.COUNT, size_of(sets)),
        still,
        moved if any(each.looks_back for each in conditions) else (),
        Listed(Web.ASKED, Web.CONDITIONS, size),
    )
    numbered = {each: (number, found[each]) for number, each in enumerate(found)}
    names = (*actions, *(each.name for each in module.fair))
    named = {each.name: each for each in claims}
    return Judges(str(compile_moments(module, asked)), named, names, sets, numbered, size)
