"""Whether a run that goes on for ever, or has ended, breaks a claim about whole runs."""

from __future__ import annotations

from dataclasses import replace
from itertools import pairwise
from typing import TYPE_CHECKING

from modelcheck.explicit.reference.bad_prefix import is_bad_prefix
from modelcheck.explicit.reference.endless import broken_by
from modelcheck.explicit.reference.fair_there import AskedThere, FairThere
from modelcheck.explicit.reference.fairness import Fairness
from modelcheck.explicit.reference.formulas import Asked, ConditionRaises
from modelcheck.explicit.reference.given import Given
from modelcheck.explicit.reference.mirror import object_of
from modelcheck.ir.module import Refinement
from modelcheck.semantics.lasso import Lasso, Moment, is_true

if TYPE_CHECKING:
    from collections.abc import Sequence

    from modelcheck.explicit.reference.running import Packed
    from modelcheck.explicit.reference.steps import Machine
    from modelcheck.ir.temporal import Temporal
    from modelcheck.semantics.trace import Binding
    from modelcheck.semantics.verdict import Violated


class Repeating:
    """Asks a claim for one binding of its parameters about runs whose end repeats.

    Requires: the machine's run is the current one, here and below.
    """

    def __init__(self, machine: Machine, claim: Temporal | Refinement, binding: Binding) -> None:
        """Prepare to ask; `binding` has a value for each parameter.

        Of a refinement it is asked whether the run is fair there, to all that there is.
        """
        self._machine = machine
        self._claim = claim
        self._binding = binding
        self.fairness = Fairness(machine, machine.ways)

    def broken(self, states: Sequence[Packed], loop: int) -> Violated | None:
        """Give what a run shows that repeats its states from number `loop` on.

        Of one that has ended, that is the last state.  `None` where the claim is true of it, or it
        is not fair.
        """
        has_ended = loop == len(states) - 1
        try:
            if has_ended and self.fairness.first(states[-1]) is not None:
                return None
            if not has_ended and self.fairness.objections(states, loop):
                return None
            steps = [(states[0], states[0]), *pairwise((*states, states[loop]))]
            for asked in self._all_asked(states):
                moments = tuple(Moment(asked.truths(*each)) for each in steps)
                if not is_true(asked.formula, Lasso(moments, loop + 1)):
                    return self._told(asked, states, loop)
        except ConditionRaises:
            pass
        return None

    def bad_prefix_length(self, states: Sequence[Packed]) -> int | None:
        """Return the number of steps of the shortest bad prefix of a trace, if it has one."""
        (asked,) = self._all_asked(states)
        lengths = (n for n in range(len(states)) if is_bad_prefix(asked, states[: n + 1]))
        return next(lengths, None)

    def _all_asked(self, states: Sequence[Packed]) -> Sequence[Asked]:
        claim, machine = self._claim, self._machine
        if isinstance(claim, Refinement):
            return FairThere(machine, claim).asked(Given(states))
        pairs = zip(self._binding, claim.parameters, strict=True)
        classes = machine.program.classes
        arguments = tuple(object_of(value, each.type, classes) for (_, value), each in pairs)
        return [Asked(machine, claim, arguments, states[0])]

    def _told(self, asked: Asked, states: Sequence[Packed], loop: int) -> Violated:
        is_there = isinstance(asked, AskedThere)
        binding = asked.binding() if is_there else self._binding
        found = broken_by(self._machine, self.fairness, states, loop, binding)
        return replace(found, message=asked.told(loop) if is_there else None)
