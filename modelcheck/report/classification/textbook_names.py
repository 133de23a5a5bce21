"""Name a set of guarantees as Cachin, Guerraoui and Rodrigues do: "reliable, FIFO; not causal"."""

from __future__ import annotations

from dataclasses import dataclass
from itertools import takewhile
from typing import TYPE_CHECKING, Final, TypeAlias

from modelcheck.report.classification.result import GuaranteeVerdict

if TYPE_CHECKING:
    from modelcheck.report.classification.result import Row


@dataclass(frozen=True)
class _Level:
    """An abstraction, and the guarantees that it adds to the level below."""

    name: str
    guarantees: tuple[str, ...]
    negation: str | None = None


_Hierarchy: TypeAlias = tuple[_Level, ...]

_HIERARCHIES: Final[dict[str, tuple[_Hierarchy, ...]]] = {
    "BroadcastHistory": (
        (
            _Level("best-effort", ("no_creation", "no_duplication", "validity")),
            _Level("reliable", ("agreement",)),
            _Level("uniform reliable", ("uniform_agreement",)),
        ),
        (_Level("FIFO", ("fifo_order",)), _Level("causal", ("causal_order",))),
        (
            _Level("totally ordered", ("pairwise_total_order",)),
            # The book's total order is the pairwise one.
            _Level("totally ordered", ("total_order",), "not prefix-ordered"),
        ),
    ),
    "ConsensusHistory": (
        (
            _Level("consensus", ("validity", "integrity", "agreement", "termination")),
            _Level("uniform consensus", ("uniform_agreement",)),
        ),
    ),
    "CallHistory": (
        (
            _Level("sequentially consistent", ("sequentially_consistent",)),
            _Level("linearizable", ("linearizable",)),
        ),
    ),
}
"""For each kind of history, its independent hierarchies, each from the weakest level up."""


def textbook_name(row: Row) -> str:
    """Return the strongest level reached in each hierarchy, and the weakest that is violated.

    A level that holds only trivially is not named.
    """
    results = {each.name: each for each in row.guarantees}
    if any(each.verdict is GuaranteeVerdict.VACUOUS for each in row.guarantees):
        return "unclassified: an event is never recorded"
    violated = {name for name, each in results.items() if each.verdict is GuaranteeVerdict.VIOLATED}
    holding = {name for name, each in results.items() if each.holds}
    trivial = {name for name, each in results.items() if each.is_trivial}
    reached: list[str] = []
    missed: list[str] = []
    is_decided = True
    for hierarchy in _HIERARCHIES.get(row.kind) or [(_Level(each, (each,)),) for each in results]:
        possible = [*takewhile(lambda level: violated.isdisjoint(level.guarantees), hierarchy)]
        certain = [*takewhile(lambda level: holding.issuperset(level.guarantees), possible)]
        reached += [level.name for level in certain if trivial.isdisjoint(level.guarantees)][-1:]
        is_decided &= certain == possible
        missed += [_negation(level, violated) for level in hierarchy[len(possible) :][:1]]
    parts = [", ".join(each) for each in (reached, missed) if each]
    if not is_decided:
        parts.append("otherwise inconclusive" if parts else "inconclusive")
    name = "; ".join(parts) or "unclassified: no guarantee is tested"
    return f"{name} (within {', '.join(row.within)})" if row.within else name


def _negation(level: _Level, violated: set[str]) -> str:
    text = level.negation or f"not {level.name}"
    causes = ", ".join(each for each in level.guarantees if each in violated)
    return f"{text} (violates {causes})" if len(level.guarantees) > 1 else text
