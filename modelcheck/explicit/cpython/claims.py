"""Evaluate a claim for every parameter binding by calling its Python method."""

from __future__ import annotations

from dataclasses import dataclass
from typing import TYPE_CHECKING

from modelcheck.explicit.cpython.domains import Arguments, all_bindings
from modelcheck.explicit.cpython.error_messages import describe_exception
from modelcheck.ir.claims import ClaimKind
from modelcheck.semantics.results.verdict import AssumptionResult

if TYPE_CHECKING:
    from modelcheck.explicit.cpython.program import Program
    from modelcheck.explicit.cpython.value_conversion import PyObject
    from modelcheck.ir.module import Claim


@dataclass(frozen=True, slots=True)
class ClaimOutcome:
    """For these arguments a claim has the truth asked for, or `raised` what this says."""

    arguments: Arguments
    raised: str | None = None


class BoundClaim:
    """A claim and its bindings, in canonical order."""

    def __init__(self, claim: Claim, program: Program) -> None:
        """Prepare to ask `claim`."""
        self.claim = claim
        self.name = claim.name
        self._method: PyObject = program.method(claim.name)
        self._bindings = all_bindings(claim.function, program.classes)

    def answers(self, view: PyObject, *, truth: bool) -> list[ClaimOutcome]:
        """Give the first binding for which the claim is `truth`, and the first that raises.

        Requires: `view` is an instance over the state, or over the state after the step; of
        a step, the current run has the state before.
        """
        method = self._method
        found: list[ClaimOutcome] = []
        arguments: Arguments = ()
        waiting = iter(self._bindings)
        while True:
            try:
                for arguments in waiting:
                    if bool(method(view, *arguments)) is truth:
                        found.append(ClaimOutcome(arguments))
                        break
            except MemoryError:
                raise
            except Exception as error:  # noqa: BLE001  # whatever a claim raises is a finding
                if not found:
                    said = f"{self.name} raises {describe_exception(error, method)}"
                    found.append(ClaimOutcome(arguments, said))
            else:
                return found

    def is_true_in(self, view: PyObject) -> bool:
        """Tell whether the claim is true for a binding, and does not raise before it."""
        return any(each.raised is None for each in self.answers(view, truth=True))


def bound_claims(
    program: Program, kind: ClaimKind, names: frozenset[str] | None = None
) -> list[BoundClaim]:
    """Give the claims of `kind`, of those only that are in `names`, in the source's order."""
    claims = program.module.of_kind(kind)
    return [BoundClaim(each, program) for each in claims if names is None or each.name in names]


def check_assumptions(program: Program) -> tuple[AssumptionResult, ...]:
    """Tell which assumptions hold of the parameters; one that raises does not.

    Runs no other body of the spec.
    """
    instance = object.__new__(program.spec_class)
    return tuple(
        AssumptionResult(each.name, not each.answers(instance, truth=False))
        for each in bound_claims(program, ClaimKind.ASSUME)
    )
