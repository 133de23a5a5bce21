"""The frame rule: a step that writes no variable of a state predicate preserves it.

Read and write sets are taken from the encoding, not from the source.  By then helpers, aliases,
components, parameter domains and `possible(...)` are all expanded, and a `defaultdict` read is a
write.  The rule thus states a fact about the formulas, which the solver would confirm.
"""

from __future__ import annotations

from typing import TYPE_CHECKING

from modelcheck.symbolic.smt.terms import Formula, Term, disj_all, subterms_with_op, z3

if TYPE_CHECKING:
    from modelcheck.symbolic.encoding.transition_system import TransitionSystem


class FrameRule:
    """Finds the transitions of a system that can change the value of a state predicate."""

    def __init__(self, system: TransitionSystem) -> None:
        """Index the transitions by the variables that they write."""
        self._selections = [system.selector == index for index in range(len(system.transitions))]
        by_index: list[list[int]] = [[] for _ in system.variables]
        for index, transition in enumerate(system.transitions):
            for variable in transition.writes:
                by_index[variable].append(index)
        self._constants = (*system.current, *system.parameters.values())  # keeps the ids in use
        self._writers: dict[int, list[int]] = {each.get_id(): [] for each in self._constants}
        self._writers |= zip((each.get_id() for each in system.current), by_index, strict=True)
        self._cache: dict[int, tuple[Term, frozenset[int]]] = {}

    def writers(self, predicate: Formula) -> frozenset[int]:
        """Return the indexes of the transitions that write a variable of `predicate`.

        If it has any symbol other than a current-state variable or a parameter, return all.
        """
        if isinstance(predicate, bool):
            return frozenset()
        if predicate.get_id() not in self._cache:
            self._cache[predicate.get_id()] = predicate, self._find_writers(predicate)
        return self._cache[predicate.get_id()][1]

    def may_change(self, predicate: Formula) -> Formula:
        """Encode that a step takes one of the `writers`; `False` if there is none."""
        writers = self.writers(predicate)
        if writers and len(writers) == len(self._selections):
            return True
        return disj_all(self._selections[index] for index in sorted(writers))

    def _find_writers(self, predicate: Term) -> frozenset[int]:
        every, writers = range(len(self._selections)), set[int]()
        for symbol in subterms_with_op({z3.Z3_OP_UNINTERPRETED}, [predicate]):
            writers.update(self._writers.get(symbol.get_id(), every))
            if len(writers) == len(every):
                break
        return frozenset(writers)
