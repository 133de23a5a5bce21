"""Proof certificates: k-induction obligations as SMT-LIB 2 scripts.

A certificate is a sequence of inductions, each of which may assume the claims of earlier ones.  It
does not itself show that the obligations belong to the spec: `mc prove --recheck` regenerates them.
"""

from __future__ import annotations

from dataclasses import dataclass
from enum import Enum
from typing import NamedTuple


class ExpectedStatus(Enum):
    """The `check-sat` answer that a valid proof requires of an obligation."""

    SATISFIABLE = "sat"
    UNSATISFIABLE = "unsat"


class CardinalityAxiom(NamedTuple):
    """An axiom about `elements` members of a sort that are inside some sets and outside others.

    Each set is identified by the name of its cardinality function.
    """

    schema: str
    sort: str
    inside: tuple[str, ...]
    outside: tuple[str, ...]
    elements: int


@dataclass(frozen=True, slots=True)
class Hints:
    """The lemmas and axioms that an obligation about sorts of unbounded size includes."""

    lemmas: tuple[str, ...] = ()
    axioms: tuple[CardinalityAxiom, ...] = ()


@dataclass(frozen=True, slots=True)
class Obligation:
    """A solver query and the answer that the proof requires."""

    name: str
    answer: ExpectedStatus
    smtlib: str
    hints: Hints = Hints()


@dataclass(frozen=True, slots=True)
class InductionProof:
    """Claims proved together by k-induction, assuming all previously proved claims."""

    claims: tuple[str, ...]
    k: int
    obligations: tuple[Obligation, ...] = ()


@dataclass(frozen=True, slots=True)
class Certificate:
    """The proofs of one spec, in the order in which they were made.

    `spec` is its path relative to the working directory of the proof, or its file name if it lies
    outside.  `parameters` are as the user typed them.  `claims` are the proved claims in spec
    order, and `not_proved` the rest.
    """

    spec: str
    spec_hash: str
    parameters: tuple[tuple[str, str], ...]
    unknowns: tuple[str, ...]
    assumptions: tuple[tuple[str, str], ...]
    """The name and condition of each assumption; those over concrete constants are true."""
    claims: tuple[str, ...]
    not_proved: tuple[str, ...]
    sizes: tuple[Obligation, ...]
    """For symbolic parameters: the assumptions are satisfiable, and each size has an initial state.
    """
    inductions: tuple[InductionProof, ...]
    version: int = 2
    """Schema version: 1 lacks the initial-state obligation; 3 is for sorts of unbounded size."""
