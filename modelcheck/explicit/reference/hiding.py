"""Which actions may hide a deadlock, as they are always possible: see `resting`."""

from __future__ import annotations

from typing import TYPE_CHECKING

from modelcheck.explicit.reference.resting import MAX_TRACKED_ACTIONS
from modelcheck.ir.claims import ClaimKind
from modelcheck.passes.unheeded import unobserved_actions

if TYPE_CHECKING:
    from modelcheck.ir.module import Module


def masking_actions(module: Module) -> frozenset[int]:
    """Give the places of the actions that hide a deadlock if they are always possible.

    Without final states, they are those that nothing else takes notice of.
    """
    told = frozenset(range(min(len(module.actions), MAX_TRACKED_ACTIONS)))
    return told if module.of_kind(ClaimKind.FINAL) else told & unobserved_actions(module)
