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


def format_system(system: TransitionSystem) -> str:
    """Format a system as SMT-LIB 2, with one section per formula."""
    return "\n".join(_format_system_lines(system))


def _format_system_lines(system: TransitionSystem) -> Iterator[str]:
    yield "; state"
    for each in system.variables:
        yield from _format_declarations([each.current, each.primed])
    yield from _format_definition("domain", (), system.domain)
    yield from _format_definition("start", system.init_transition.inputs, system.init)
    for step in system.transitions:
        yield from _format_definition(
            f"step {step.action}", step.inputs, system.action_relation(step)
        )
        yield from _format_definition(f"error in {step.action}", (), step.raises)
    for claim in system.claims:
        yield from _format_definition(f"claim {claim.claim.name}", (), claim.holds_for_all_bindings)


def _format_definition(name: str, inputs: tuple[Input, ...], formula: Formula) -> Iterator[str]:
    yield f"; {name}"
    yield from _format_declarations([each.term for each in inputs])
    (term,) = sanitise_symbols([as_term(formula)])
    yield f"(define-fun |{name}| () Bool\n  {term.sexpr()})"


def _format_declarations(constants: list[Term]) -> Iterator[str]:
    for each in sanitise_symbols(constants):
        yield each.decl().sexpr()
