"""Flatten a Büchi automaton into transition tables indexed by state and letter."""

from __future__ import annotations

from dataclasses import dataclass
from itertools import accumulate
from typing import Final

from modelcheck.explicit.abi.fallback_exceptions import Unsupported
from modelcheck.explicit.liveness.automata.buchi import BuchiAutomaton, Transition
from modelcheck.explicit.liveness.automata.scc import nontrivial_sccs
from modelcheck.explicit.liveness.native.kernel_struct import BUCHI_STATE_BITS

_MAX_ROWS: Final = 1 << 16
"""The most rows of a table; there is one per Büchi state and letter."""


@dataclass(frozen=True)
class BuchiTables:
    """An automaton's transitions in CSR form; a row is `state << propositions | letter`."""

    state_count: int
    """The number of Büchi states."""
    row_starts: tuple[int, ...]
    """The first transition of each row, and the end of the last row."""
    targets: tuple[int, ...]
    acceptance: tuple[int, ...]
    """The target and the acceptance mask of each transition."""
    accepts_stuttering: tuple[bool, ...]
    """For each row, whether the state accepts stuttering on that letter."""
    in_accepting_scc: tuple[bool, ...]
    """For each state, whether it lies on an accepting cycle of the automaton."""
    acceptance_mask: int
    universal: int | None
    """The state that accepts every continuation, if there is one."""


def tabulate_automaton(automaton: BuchiAutomaton, proposition_count: int) -> BuchiTables:
    """Return the tables of an automaton over this many propositions.

    Raises: `Unsupported` if they would be too large.
    """
    letters, rows = range(1 << proposition_count), list[tuple[Transition, ...]]()
    tabulated, discovered = 0, 1
    while tabulated < discovered:
        if (tabulated + 1) << proposition_count > _MAX_ROWS or discovered > 1 << BUCHI_STATE_BITS:
            message = "a temporal claim has too many atomic propositions"
            raise Unsupported(message)
        rows += [automaton.transitions(tabulated, letter) for letter in letters]
        discovered = max(
            (discovered, *(each.target + 1 for row in rows[-len(letters) :] for each in row))
        )
        tabulated += 1
    accepts_stuttering = tuple(
        automaton.accepts_stuttering(each, letter)
        for each in range(tabulated)
        for letter in letters
    )
    return BuchiTables(
        tabulated,
        (0, *accumulate(map(len, rows))),
        tuple(each.target for row in rows for each in row),
        tuple(each.acceptance for row in rows for each in row),
        accepts_stuttering,
        _in_accepting_scc(rows, tabulated, proposition_count, automaton.acceptance_mask),
        automaton.acceptance_mask,
        next(filter(automaton.is_universal, range(tabulated)), None),
    )


def _in_accepting_scc(
    rows: list[tuple[Transition, ...]],
    state_count: int,
    proposition_count: int,
    acceptance_mask: int,
) -> tuple[bool, ...]:
    """Return for each state whether its SCC intersects every acceptance set."""
    edges = [
        {
            each
            for row in rows[state << proposition_count : (state + 1) << proposition_count]
            for each in row
        }
        for state in range(state_count)
    ]
    sccs = [
        frozenset(each)
        for each in nontrivial_sccs(
            range(state_count), lambda source: [w.target for w in edges[source]]
        )
    ]
    is_accepting = [False] * state_count
    for scc in (*sccs, *(frozenset((state,)) for state in range(state_count))):
        covered = 0
        inner = [edge for state in scc for edge in edges[state] if edge.target in scc]
        for edge in inner:
            covered |= edge.acceptance
        if inner and covered == acceptance_mask:
            for state in scc:
                is_accepting[state] = True
    return tuple(is_accepting)
