"""Proof results: counterexamples to induction, inferred lemmas, needed assumptions."""

from __future__ import annotations

from dataclasses import dataclass, field
from typing import Final

from modelcheck.ir.module import Typed
from modelcheck.semantics.trace import Binding, Trace

BOUNDS_LEMMA_PREFIX: Final = "bounds of "
"""Name prefix of the built-in lemmas that a field's integers stay within their bounds."""
TOTALITY_LEMMA_PREFIX: Final = "every key of "
"""Name prefix of the built-in lemmas that a dict is total."""


@dataclass(frozen=True, slots=True)
class CounterexampleToInduction:
    """Steps from states that satisfy the claim to a state that violates it.

    The first state may be unreachable; `is_reachable` is `None` if that is unknown.  `values` are
    the values of the symbolic parameters.
    """

    trace: Trace
    values: Binding = ()
    is_reachable: bool | None = None
    lemma: str | None = None
    """The supporting lemma that the step violates, if it is not the claim itself."""


@dataclass(frozen=True, slots=True)
class ParameterCounterexample:
    """Values of the symbolic parameters, and a counterexample under them.

    They satisfy all assumptions but one.  `instead` is the condition assumed in its place, if any.
    """

    instead: str | None
    values: Binding
    trace: Trace


@dataclass(frozen=True, slots=True)
class AssumptionNecessity:
    """Whether a claim's proof needs an assumption, determined by dropping it.

    `counterexample` violates the claim without the assumption.  If none was found, the proof needs
    the assumption but the claim may not.
    """

    assumption: str
    text: str
    is_needed: bool | None
    counterexample: ParameterCounterexample | None = None


@dataclass(frozen=True, slots=True)
class InferredLemma:
    """An inferred lemma, as a method that can be pasted into the spec.

    `condition` is the same lemma as one expression.  Without it, a step of `action` is a
    counterexample to induction for `claim`.
    """

    name: str
    method: str
    condition: str
    claim: str
    action: str | None


@dataclass(frozen=True, slots=True)
class ClaimProof:
    """How a claim was proved, or why the proof failed.

    `k` is the induction depth and `lemmas` are those used.  `inferred_invariant` lists the
    conjuncts of an inferred invariant, in the spec's syntax.
    """

    name: str
    k: int | None = None
    lemmas: tuple[str, ...] = ()
    counterexample_to_induction: CounterexampleToInduction | None = None
    solver_message: str = ""
    """z3's explanation of an `unknown` answer."""
    assumption_necessity: tuple[AssumptionNecessity, ...] = ()
    inferred_invariant: tuple[str, ...] = ()
    values: Binding = ()
    """The values of the symbolic parameters in the counterexample."""
    module: Typed | None = field(default=None, repr=False)
    """The model for those values."""
