"""Flatten a Büchi automaton into transition tables indexed by state and letter."""

from __future__ import annotations

from dataclasses import dataclass
from itertools import accumulate
from typing import Final

from modelcheck.explicit.abi.errors import Unsupported
from modelcheck.explicit.liveness.automata.buchi import BuchiAutomaton, Transition
from modelcheck.explicit.liveness.automata.scc import nontrivial_sccs
from modelcheck.explicit.liveness.native.context import BUCHI_STATE_BITS

_MAX_ROWS: Final = 1 << 16
"""How many rows a table may have: one for each letter, for whatever is owed."""


@dataclass(frozen=True)
class BuchiTables:
    """The transitions of an automaton; the row of a letter is `owed << conditions | letter`."""

    owed: int
    """How many states it has."""
    first: tuple[int, ...]
    """For each row the number of its first transition; one more, for the end of the last."""
    owes: tuple[int, ...]
    bears: tuple[int, ...]
    """Where each transition leads, and the marks that it bears."""
    rests: tuple[bool, ...]
    """For each row whether its moment may repeat for ever."""
    hopes: tuple[bool, ...]
    """For each state whether a loop there could bear all marks."""
    marks: int
    universal: int | None
    """The state that accepts every continuation, if there is one."""


def tabulate(automaton: BuchiAutomaton, conditions: int) -> BuchiTables:
    """Give the tables of an automaton that reads so many conditions.

    Raises: `Unsupported` when they would be too large.
    """
    letters, rows = range(1 << conditions), list[tuple[Transition, ...]]()
    owed, known = 0, 1
    while owed < known:
        if (owed + 1) << conditions > _MAX_ROWS or known > 1 << BUCHI_STATE_BITS:
            message = "a claim about whole runs has too many conditions"
            raise Unsupported(message)
        rows += [automaton.transitions(owed, letter) for letter in letters]
        known = max((known, *(each.target + 1 for row in rows[-len(letters) :] for each in row)))
        owed += 1
    rests = tuple(
        automaton.accepts_rest(each, letter) for each in range(owed) for letter in letters
    )
    return BuchiTables(
        owed,
        (0, *accumulate(map(len, rows))),
        tuple(each.target for row in rows for each in row),
        tuple(each.marks for row in rows for each in row),
        rests,
        _in_accepting_scc(rows, owed, conditions, automaton.marks),
        automaton.marks,
        next(filter(automaton.is_universal, range(owed)), None),
    )


def _in_accepting_scc(
    rows: list[tuple[Transition, ...]], owed: int, conditions: int, marks: int
) -> tuple[bool, ...]:
    """Say of each state whether the ways around it bear all marks together."""
    ways = [
        {each for row in rows[state << conditions : (state + 1) << conditions] for each in row}
        for state in range(owed)
    ]
    parts = [
        frozenset(each)
        for each in nontrivial_sccs(range(owed), lambda at: [w.target for w in ways[at]])
    ]
    found = [False] * owed
    for part in (*parts, *(frozenset((state,)) for state in range(owed))):
        borne = 0
        inner = [way for state in part for way in ways[state] if way.target in part]
        for way in inner:
            borne |= way.marks
        if inner and borne == marks:
            for state in part:
                found[state] = True
    return tuple(found)
