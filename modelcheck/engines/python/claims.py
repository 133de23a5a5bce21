"""Evaluate a claim for every parameter binding by calling its Python method."""

from __future__ import annotations

from abc import ABC, abstractmethod
from functools import partial
from typing import NamedTuple

from modelcheck.engines.claim_hits import is_selected
from modelcheck.engines.python.call_stack import call_stack
from modelcheck.engines.python.choice_enumeration import InternedState
from modelcheck.engines.python.loaded_spec import Program
from modelcheck.engines.python.parameter_domains import Arguments, all_bindings
from modelcheck.engines.python.value_conversion import describe_exception
from modelcheck.ir.claims import ClaimKind
from modelcheck.ir.module import Claim
from modelcheck.results.verdict import AssumptionResult
from modelcheck.semantics.trace import CallStack
from modelcheck.source.diagnostic import SpecError
from modelcheck.tier_runtime.structure import PyObject


class ClaimWitness(NamedTuple):
    """A binding for which a claim has the sought truth value, or raises the error `raised`."""

    arguments: Arguments
    raised: str | None = None
    stack: CallStack = ()


class BoundClaim:
    """A claim and its bindings, in canonical order."""

    def __init__(self, claim: Claim, program: Program) -> None:
        self.claim = claim
        self.name = claim.name
        self._method: PyObject = program.method(claim.name)
        self._bindings = all_bindings(claim.function, program.classes)

    def find_bindings(self, view: PyObject, *, truth: bool) -> list[ClaimWitness]:
        """Return the first binding with this truth value, after the first that raises before it.

        Requires: `view` is an instance over the state.  For a step it is over the target, and the
        context's `previous` is over the source.
        """
        method = self._method
        outcomes: list[ClaimWitness] = []
        arguments: Arguments = ()
        # One iterator outside the `try`, so that the loop goes on after a binding that raises.
        remaining = iter(self._bindings)
        while True:
            try:
                for arguments in remaining:
                    if bool(method(view, *arguments)) is truth:
                        outcomes.append(ClaimWitness(arguments))
                        break
            except (MemoryError, SpecError):
                raise
            except Exception as error:  # noqa: BLE001  # any exception is an evaluation error
                if not outcomes:
                    message = f"{self.name} raises {describe_exception(error, method)}"
                    outcomes.append(ClaimWitness(arguments, message, call_stack(error)))
            else:
                return outcomes

    def has_no_bindings(self, _state: InternedState, /, *, truth: bool) -> bool:
        """Return whether a cache shows that `find_bindings` would return nothing in a state."""
        return False

    def is_true_in(self, view: PyObject) -> bool:
        """Return whether the claim is true for some binding."""
        return any(binding.raised is None for binding in self.find_bindings(view, truth=True))


class ClaimProvider(ABC):
    """The part of a `Runtime` that evaluates claims whose parameters have no types."""

    @abstractmethod
    def bound_claim(self, claim: Claim) -> BoundClaim:
        """Return the evaluator of a claim."""


def bound_claims(
    program: Program, *kinds: ClaimKind, names: frozenset[str] | None = None
) -> list[BoundClaim]:
    """Return the claims of `kinds` that are in `names`, or all of them, in source order."""
    claims = (claim for claim in program.module.claims if claim.kind in kinds)
    if isinstance(program.runtime, ClaimProvider):
        bind = program.runtime.bound_claim
    else:
        bind = partial(BoundClaim, program=program)
    return [bind(claim) for claim in claims if is_selected(claim.name, names)]


def check_assumptions(program: Program) -> tuple[AssumptionResult, ...]:
    """Evaluate the assumptions, and no other spec code; one that raises is false."""
    instance = object.__new__(program.spec_class)
    return tuple(
        AssumptionResult(claim.name, not claim.find_bindings(instance, truth=False))
        for claim in bound_claims(program, ClaimKind.ASSUME)
    )
