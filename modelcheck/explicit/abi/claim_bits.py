"""Assign each claim a bit in the masks that the compiled claim evaluators return."""

from __future__ import annotations

from dataclasses import dataclass, replace
from typing import Final, TypeAlias, TypeVar

from modelcheck.explicit.abi.search_context import DEADLOCK, RAISED
from modelcheck.ir.claims import ClaimKind
from modelcheck.ir.module import Claim, Module, Refinement, Typed

CheckedItem: TypeAlias = Claim | Refinement
"""What a bit stands for."""

_VIOLATIONS = {each for each in ClaimKind if each.has_counterexamples}

_P = TypeVar("_P", Claim, CheckedItem)

MAX_CLAIM_BITS: Final = DEADLOCK
"""How many claims about states, or about steps, have bits."""

SHARED_BIT: Final = MAX_CLAIM_BITS - 1
"""The bit of all those that have none of their own, where there are more: one of them is false."""


@dataclass(frozen=True, slots=True)
class ClaimMasks:
    """Which bits of `judge` say what; `steps` are those of `judge_step` that are violations.

    The bits `DEADLOCK` and `RAISED` may be among the `violations`, `RAISED` among the `steps`.
    """

    violations: int = 0
    outside: int = 0
    final: int = 0
    steps: int = 0


@dataclass(frozen=True)
class ClaimBits:
    """The claim of each bit: of `judge` in `states`, of `judge_step` in `steps`.

    What is more than there are bits shares one: `more_states`, `more_steps`.  A constraint on
    steps is among both: a state that a left out step leads to is outside of it.
    """

    states: tuple[Claim, ...]
    steps: tuple[CheckedItem, ...]
    more_states: tuple[Claim, ...] = ()
    more_steps: tuple[CheckedItem, ...] = ()

    def meaning(self, names: frozenset[str] | None) -> ClaimMasks:
        """Say what the bits mean to a search that looks for the claims in `names`, or for all."""
        raised = 1 << RAISED
        deadlock = 1 << DEADLOCK if names is None or "deadlock" in names else 0
        return ClaimMasks(
            violations=_mask(self.states, _VIOLATIONS, names)
            | _shared(self.more_states, names)
            | deadlock
            | raised,
            outside=_mask(self.states, {ClaimKind.CONSTRAINT}, None),
            final=_mask(self.states, {ClaimKind.FINAL}, None),
            steps=_mask(self.steps, _VIOLATIONS, names) | _shared(self.more_steps, names) | raised,
        )


def assign_claim_bits(module: Module) -> ClaimBits:
    """Give a bit to all that an engine looks at: refinements, then claims as in the source."""
    looked_at = [claim for claim in module.claims if claim.kind is not ClaimKind.ASSUME]
    states, more_states = _given(
        tuple(
            each for each in looked_at if not each.over_steps or each.kind is ClaimKind.CONSTRAINT
        )
    )
    over_steps = tuple(each for each in looked_at if each.over_steps)
    steps, more_steps = _given((*module.refinements, *over_steps))
    return ClaimBits(states, steps, more_states, more_steps)


def spec_to_compile(module: Typed, names: frozenset[str] | None) -> Typed:
    """Give the spec as it is compiled where the claims in `names` are asked for, or all.

    Without refinements that nobody asks for, steps are judged sooner.  Other claims are left out
    where there are more than bits.
    """
    if names is None:
        return module
    asked = tuple(each for each in module.refinements if each.name in names)
    if asked != module.refinements:
        module = Typed(replace(module, refinements=asked))
    bits = assign_claim_bits(module)
    return (
        with_claims(module, names)
        if max(len(bits.states), len(bits.steps)) >= SHARED_BIT
        else module
    )


def with_claims(module: Typed, names: frozenset[str]) -> Typed:
    """Give the spec without those claims that are not in `names`."""
    claims = (each for each in module.claims if each.name in names or not each.kind.is_selectable)
    return Typed(replace(module, claims=tuple(claims)))


def _given(claims: tuple[_P, ...]) -> tuple[tuple[_P, ...], tuple[_P, ...]]:
    """Give the claims that have bits of their own, and those that share one.

    These can only be violated: the last of them come last.
    """
    if len(claims) <= MAX_CLAIM_BITS:
        return claims, ()
    at = [number for number, each in enumerate(claims) if each.kind in _VIOLATIONS]
    shared = frozenset(at[-(len(claims) - SHARED_BIT) :])
    own = tuple(each for number, each in enumerate(claims) if number not in shared)
    return own, tuple(claims[number] for number in sorted(shared))


def _shared(claims: tuple[CheckedItem, ...], names: frozenset[str] | None) -> int:
    is_asked = any(names is None or each.name in names for each in claims)
    return 1 << SHARED_BIT if is_asked else 0


def _mask(
    claims: tuple[CheckedItem, ...], kinds: set[ClaimKind], names: frozenset[str] | None
) -> int:
    return sum(
        1 << number
        for number, claim in enumerate(claims)
        if claim.kind in kinds and (names is None or claim.name in names)
    )
