"""Greedily minimise the fairness that a claim needs, or that would make it hold."""

from __future__ import annotations

from dataclasses import dataclass
from typing import TYPE_CHECKING, TypeAlias

from modelcheck.semantics.results.verdict import RequiredFairness, Violated

if TYPE_CHECKING:
    from collections.abc import Callable, Mapping

    from modelcheck.ir.module import Module
    from modelcheck.ir.temporal import FairKind


@dataclass(frozen=True)
class NoLasso:
    """The explored graph has no fair counterexample; only a complete graph makes that `Holds`."""

    fair: tuple[tuple[str, FairKind], ...]
    needs: tuple[RequiredFairness, ...] = ()


Judge: TypeAlias = "Callable[[Mapping[str, FairKind]], Violated | NoLasso]"
"""Checks a claim under the given fairness of methods and actions."""


def minimise_fairness(found: NoLasso, judge: Judge) -> NoLasso:
    """Say which fairness a claim needs that holds: each is left out, or made weak, in turn."""
    kept: dict[str, FairKind] = dict(found.fair)
    needs: dict[str, RequiredFairness] = {}
    for name, kind in found.fair:
        without = _without(name, kept)
        broken = judge(without)
        if isinstance(broken, NoLasso):
            kept = without
            continue
        if kind == "strong" and isinstance(judge({**kept, name: "weak"}), NoLasso):
            kept[name] = "weak"
        needs[name] = RequiredFairness(name, kept[name], broken)
    return NoLasso(tuple(kept.items()), tuple(needs.values()))


def _without(name: str, kinds: Mapping[str, FairKind]) -> dict[str, FairKind]:
    return {other: kind for other, kind in kinds.items() if other != name}


def suggest_fairness(
    module: Module, declared: Mapping[str, FairKind], judge: Judge
) -> tuple[tuple[str, FairKind], ...] | None:
    """Give the least fairness beside what is declared by which a broken claim would hold.

    `None` where no fairness of actions is enough.  Of several ways it is that of the first actions.
    """
    names = [each.name for each in module.actions if declared.get(each.name) != "strong"]
    wanted: dict[str, FairKind] = dict.fromkeys(names, "strong")
    if isinstance(judge({**declared, **wanted}), Violated):
        return None
    for name in reversed(names):
        without = _without(name, wanted)
        if isinstance(judge({**declared, **without}), NoLasso):
            wanted = without
        elif name not in declared and isinstance(
            judge({**declared, **wanted, name: "weak"}), NoLasso
        ):
            wanted[name] = "weak"
    return tuple(wanted.items())
