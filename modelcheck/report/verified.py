"""What the pages about a gate are functions of: each spec, what holds of it, and where."""

from __future__ import annotations

from dataclasses import dataclass


@dataclass(frozen=True)
class ClaimSummary:
    """A claim, what it says, and the models in which it does not hold.

    `proof` says for which sizes it is proved, or that it is a lemma for that; "" for neither.
    """

    name: str
    says: str
    except_in: tuple[str, ...]
    proof: str = ""


@dataclass(frozen=True)
class ModelSummary:
    """A model that was looked at, in every reachable state: its parameters, as they are typed."""

    name: str
    parameters: str
    states: int


@dataclass(frozen=True)
class VariantSummary:
    """A twin, what it does otherwise, and what it breaks: the claims can fail."""

    name: str
    says: str
    breaks: tuple[str, ...]


@dataclass(frozen=True)
class SpecSummary:
    """A spec of which all is as its manifest declares."""

    file: str
    name: str
    says: str
    claims: tuple[ClaimSummary, ...]
    models: tuple[ModelSummary, ...]
    twins: tuple[VariantSummary, ...]
