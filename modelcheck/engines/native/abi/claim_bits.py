"""Assign each claim a bit in the masks of the compiled evaluators, and each clause a probe.

A search has 62 bits each for state and step claims.  Excess invariants share one bit.  If that is
ever set, the search is repeated with a bit for each.
"""

from __future__ import annotations

from collections.abc import Iterable
from dataclasses import replace
from typing import Final, NamedTuple, TypeAlias, TypeVar

from modelcheck.engines.claim_hits import is_selected
from modelcheck.engines.native.abi.kernel_structs import DEADLOCK, RAISED
from modelcheck.ir.claims import ClaimKind
from modelcheck.ir.module import Claim, Module, Refinement, Typed

CheckedItem: TypeAlias = Claim | Refinement
"""What a bit can stand for."""

_VIOLATIONS = {kind for kind in ClaimKind if kind.has_counterexamples}

SKIPPABLE_KINDS: Final = {kind for kind in ClaimKind if kind.is_searched and kind.is_selectable}
"""The claims that have no effect on the search unless they are selected."""

SKIPPED_CLAIMS_SYMBOL: Final = "skipped_claims"
"""The LLVM symbol of a word with the bits of the claims that `judge` skips."""

_P = TypeVar("_P", Claim, CheckedItem)

MAX_CLAIM_BITS: Final = DEADLOCK
"""The number of bits for state claims, and likewise for step claims."""

SHARED_BIT: Final = MAX_CLAIM_BITS - 1
"""The bit shared by the claims that have none of their own: one of them is violated."""
COVERAGE_SYMBOL: Final = "coverage_bitmap"
"""The LLVM symbol of the bitmap."""


class ClaimMasks(NamedTuple):
    """Masks over the result of `judge`; `steps` masks the violations of `judge_step`.

    `violations` may include `DEADLOCK` and `RAISED`, and `steps` may include `RAISED`.
    `unselected` has the invariants and covers that `judge` need not evaluate.
    """

    violations: int = 0
    excluded: int = 0
    final: int = 0
    steps: int = 0
    unselected: int = 0


class ClaimBits(NamedTuple):
    """The claim of each bit: `states` for `judge`, `steps` for `judge_step`.

    The claims in `overflow_states` and `overflow_steps` share one bit. A step constraint is in both
    lists, because the target of an excluded step is an excluded state.
    """

    states: tuple[Claim, ...]
    steps: tuple[CheckedItem, ...]
    overflow_states: tuple[Claim, ...] = ()
    overflow_steps: tuple[CheckedItem, ...] = ()

    def named(self, name: str | None) -> tuple[int, int]:
        """Return the masks of one claim or cover, over `judge` and over `judge_step`."""
        names = frozenset(() if name is None else (name,))
        deadlock = 1 << DEADLOCK if name == ClaimKind.DEADLOCK.value else 0
        kinds = set(ClaimKind)
        states = _claim_mask(self.states, kinds, names)
        return states | deadlock, _claim_mask(self.steps, kinds, names)

    def masks(self, names: frozenset[str] | None) -> ClaimMasks:
        """Return the masks for a search that checks the claims in `names` (`None`: all)."""
        raised = 1 << RAISED
        deadlock = 1 << DEADLOCK if is_selected("deadlock", names) else 0
        return ClaimMasks(
            violations=_claim_mask(self.states, _VIOLATIONS, names)
            | _shared_bit_mask(self.overflow_states, names)
            | deadlock
            | raised,
            excluded=_claim_mask(self.states, {ClaimKind.CONSTRAINT}, None),
            final=_claim_mask(self.states, {ClaimKind.FINAL}, None),
            steps=_claim_mask(self.steps, _VIOLATIONS, names)
            | _shared_bit_mask(self.overflow_steps, names)
            | raised,
            unselected=_claim_mask(self.states, SKIPPABLE_KINDS, None)
            & ~_claim_mask(self.states, SKIPPABLE_KINDS, names),
        )


def assign_claim_bits(module: Module) -> ClaimBits:
    """Assign bits to the refinements, and then to the claims in source order."""
    checked = [claim for claim in module.claims if claim.kind.is_searched]
    states, overflow_states = _split_overflow(
        tuple(
            claim for claim in checked if not claim.over_steps or claim.kind is ClaimKind.CONSTRAINT
        )
    )
    over_steps = tuple(claim for claim in checked if claim.over_steps)
    steps, overflow_steps = _split_overflow((*module.refinements, *over_steps))
    return ClaimBits(states, steps, overflow_states, overflow_steps)


def spec_to_compile(module: Typed, names: frozenset[str] | None) -> Typed:
    """Return the spec to compile in order to check the claims in `names` (`None`: all).

    Unselected refinements are dropped, which speeds up step checks. Other unselected claims are
    dropped only if the bits run out.
    """
    if names is None:
        return module
    selected = tuple(refinement for refinement in module.refinements if refinement.name in names)
    if selected != module.refinements:
        module = Typed(replace(module, refinements=selected))
    bits = assign_claim_bits(module)
    return (
        with_claims(module, names)
        if max(len(bits.states), len(bits.steps)) >= SHARED_BIT
        else module
    )


def with_claims(module: Typed, names: frozenset[str]) -> Typed:
    """Return the spec without the selectable claims that are not in `names`."""
    claims = (
        claim for claim in module.claims if claim.name in names or not claim.kind.is_selectable
    )
    return Typed(replace(module, claims=tuple(claims)))


def _split_overflow(claims: tuple[_P, ...]) -> tuple[tuple[_P, ...], tuple[_P, ...]]:
    """Split claims into those with their own bit and those that share one.

    Only claims that can be violated share a bit, and the last of these are chosen.
    """
    if len(claims) <= MAX_CLAIM_BITS:
        return claims, ()
    violable = [index for index, claim in enumerate(claims) if claim.kind in _VIOLATIONS]
    shared = frozenset(violable[-(len(claims) - SHARED_BIT) :])
    own = tuple(claim for index, claim in enumerate(claims) if index not in shared)
    return own, tuple(claims[index] for index in sorted(shared))


def _shared_bit_mask(claims: tuple[CheckedItem, ...], names: frozenset[str] | None) -> int:
    has_selected = any(is_selected(claim.name, names) for claim in claims)
    return 1 << SHARED_BIT if has_selected else 0


def _claim_mask(
    claims: tuple[CheckedItem, ...], kinds: set[ClaimKind], names: frozenset[str] | None
) -> int:
    return sum(
        1 << index
        for index, claim in enumerate(claims)
        if claim.kind in kinds and is_selected(claim.name, names)
    )


def bitmap_words(probe_count: int) -> int:
    """Return the number of 64-bit words for this many probes, at least one."""
    return max(1, -(-probe_count // 64))


def abstract_actions(module: Module) -> tuple[tuple[str, str], ...]:
    """Return the (refinement, action) names of all abstract actions.

    Their probes follow those of the clauses. One is hit when a step matches its action.
    """
    return tuple(
        (refinement.name, action.name)
        for refinement in module.refinements
        for action in refinement.abstract.actions
    )


_Item = TypeVar("_Item")


def select_by_mask(items: Iterable[_Item], mask: int) -> list[_Item]:
    """Return the items whose bit is set, where the first item has bit 0."""
    return [item for bit, item in enumerate(items) if mask >> bit & 1]
