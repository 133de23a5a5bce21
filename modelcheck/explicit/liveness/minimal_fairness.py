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


FairnessCheck: TypeAlias = "Callable[[Mapping[str, FairKind]], Violated | NoLasso]"
"""Checks a claim under the given fairness of methods and actions."""


def minimise_fairness(outcome: NoLasso, check: FairnessCheck) -> NoLasso:
    """Minimise the fairness that a claim needs, by dropping or weakening each in turn."""
    kept: dict[str, FairKind] = dict(outcome.fair)
    needs: dict[str, RequiredFairness] = {}
    for name, kind in outcome.fair:
        without = _without_constraint(name, kept)
        result = check(without)
        if isinstance(result, NoLasso):
            kept = without
            continue
        if kind == "strong":
            weakened = check({**kept, name: "weak"})
            if isinstance(weakened, NoLasso):
                kept[name] = "weak"
            else:
                result = weakened  # the cycle that only strong fairness rules out
        needs[name] = RequiredFairness(name, kept[name], result)
    return NoLasso(tuple(kept.items()), tuple(needs.values()))


def _without_constraint(name: str, kinds: Mapping[str, FairKind]) -> dict[str, FairKind]:
    return {other: kind for other, kind in kinds.items() if other != name}


def suggest_fairness(
    module: Module, declared: Mapping[str, FairKind], check: FairnessCheck
) -> tuple[tuple[str, FairKind], ...] | Violated:
    """Return minimal additional fairness under which a violated claim would hold.

    If none suffices, return a counterexample that is strongly fair to all actions. Among minimal
    choices, earlier actions are preferred.
    """
    names = [each.name for each in module.actions if declared.get(each.name) != "strong"]
    extra: dict[str, FairKind] = dict.fromkeys(names, "strong")
    if isinstance(strongest := check({**declared, **extra}), Violated):
        return strongest
    for name in reversed(names):
        without = _without_constraint(name, extra)
        if isinstance(check({**declared, **without}), NoLasso):
            extra = without
        elif name not in declared and isinstance(
            check({**declared, **extra, name: "weak"}), NoLasso
        ):
            extra[name] = "weak"
    return tuple(extra.items())
