"""Print a symbolic transition system as SMT-LIB 2 definitions.

    ; state                 (declare-fun |x| () Bool)
    ; start                 (define-fun |start| () Bool ...)
    ; step toggle           (define-fun |step toggle| () Bool ...)
    ; claim stays_on        (define-fun |claim stays_on| () Bool ...)

State variables are named after the leaves of the fields, and primed in the next state.  Each
step's inputs are declared before its definition.
"""

from __future__ import annotations

from collections.abc import Iterator

from modelcheck.symbolic.encoding.environment import Input
from modelcheck.symbolic.encoding.transition_system import TransitionSystem
from modelcheck.symbolic.smt.smtlib import sanitise_symbols
from modelcheck.symbolic.smt.terms import Formula, Term, as_term


def show_system(system: TransitionSystem) -> str:
    """Format a system as SMT-LIB 2, with one section per formula."""
    return "\n".join(_lines(system))


def _lines(system: TransitionSystem) -> Iterator[str]:
    yield "; state"
    for each in system.variables:
        yield from _declaration([each.now, each.then])
    yield from _section("domain", (), system.domain)
    yield from _section("start", system.start.inputs, system.init)
    for step in system.transitions:
        yield from _section(f"step {step.action}", step.inputs, system.action_relation(step))
        yield from _section(f"error in {step.action}", (), step.raises)
    for claim in system.claims:
        yield from _section(f"claim {claim.claim.name}", (), claim.everywhere)


def _section(name: str, inputs: tuple[Input, ...], formula: Formula) -> Iterator[str]:
    yield f"; {name}"
    yield from _declaration([each.term for each in inputs])
    (term,) = sanitise_symbols([as_term(formula)])
    yield f"(define-fun |{name}| () Bool\n  {term.sexpr()})"


def _declaration(constants: list[Term]) -> Iterator[str]:
    for each in sanitise_symbols(constants):
        yield each.decl().sexpr()
