"""Proof certificates: k-induction obligations as SMT-LIB 2 scripts.

    claims of one induction, k     with all claims of the inductions before it
      obligations                  scripts that every solver can answer

Nothing here says that the obligations are those of a spec: `mc prove --recheck` makes them again.
"""

from __future__ import annotations

from dataclasses import dataclass
from enum import Enum
from typing import NamedTuple


class ExpectedStatus(Enum):
    """What a solver says of an obligation where the proof is one, in its own word."""

    SATISFIABLE = "sat"
    UNSATISFIABLE = "unsat"


class CardinalityAxiom(NamedTuple):
    """An axiom about a number of `elements` of a sort that are inside some sets and outside others.

    A set is named by the function that is its size.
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
    """A question to a solver, and the answer that the proof needs."""

    name: str
    answer: ExpectedStatus
    smtlib: str
    hints: Hints = Hints()


@dataclass(frozen=True, slots=True)
class InductionProof:
    """Claims proved together by an induction over `k` steps, with all those proved before."""

    claims: tuple[str, ...]
    k: int
    obligations: tuple[Obligation, ...] = ()


@dataclass(frozen=True, slots=True)
class Certificate:
    """The proofs of one spec, in the order in which they were made.

    `spec` is the way to it from the folder in which the proof was made, or its name where it is
    elsewhere; `parameters` are as they were typed.  `claims` are those that the inductions prove,
    in the order of the spec, and `not_proved` are the others.
    """

    spec: str
    spec_hash: str
    parameters: tuple[tuple[str, str], ...]
    unknowns: tuple[str, ...]
    assumptions: tuple[tuple[str, str], ...]
    """The name and the condition of each; of known constants they are true."""
    claims: tuple[str, ...]
    not_proved: tuple[str, ...]
    sizes: tuple[Obligation, ...]
    """That the assumptions can be true, where constants are unknown, and that every size starts."""
    inductions: tuple[InductionProof, ...]
    version: int = 2
    """Of the schema: 1 does not say that every size starts, and 3 is for sorts of every size."""
