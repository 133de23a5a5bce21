"""The frame rule: a step that writes no variable of a state predicate preserves it.

Read and write sets are taken from the encoding, not from the source.  By then helpers, aliases,
components, parameter domains and `possible(...)` are all expanded, and a `defaultdict` read is a
write.  The rule thus states a fact about the formulas, which the solver would confirm.
"""

from __future__ import annotations

from typing import TYPE_CHECKING

from modelcheck.symbolic.smt.terms import Formula, Term, disj_all, subterms_with_op, z3

if TYPE_CHECKING:
    from collections.abc import Iterable, Sequence


class FrameRule:
    """Finds the transitions of a system that can change the value of a state predicate."""

    def __init__(
        self,
        selector: Term,
        variables: Sequence[Term],
        parameters: Iterable[Term],
        writes: Sequence[Iterable[int]],
    ) -> None:
        """Take the state variables, and for each transition the indexes of those that it writes."""
        self._selections = [selector == index for index in range(len(writes))]
        self._symbols = (*variables, *parameters)  # keeps their ids in use
        self._writers: dict[int, list[int]] = {each.get_id(): [] for each in self._symbols}
        for index, written in enumerate(writes):
            for each in written:
                self._writers[variables[each].get_id()].append(index)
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
