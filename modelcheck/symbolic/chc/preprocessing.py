"""Simplify a counter system to a few guarded rules before Horn solving.

Variables that the auxiliary invariants determine are substituted, division is eliminated,
transitions with the same update are merged, and guards are simplified in context.  For example,
given `F >= 0`, `x > 2 * T or not x > 2 * T and x + F > 2 * T` becomes `x + F > 2 * T`.
"""

from __future__ import annotations

from collections.abc import Callable, Iterator
from dataclasses import dataclass, replace

from modelcheck.symbolic.chc.linear_invariants import AuxiliaryInvariants
from modelcheck.symbolic.encoding.transition_system import Transition, TransitionSystem
from modelcheck.symbolic.induction.k_induction import Goal, ProofContext
from modelcheck.symbolic.smt.linear_arithmetic import eliminate_division, linearise
from modelcheck.symbolic.smt.simplification import junction_operands, simplify_in_context
from modelcheck.symbolic.smt.solver import Solver
from modelcheck.symbolic.smt.terms import (
    Formula,
    Substitution,
    Term,
    as_term,
    conj,
    conj_all,
    disj,
    disj_all,
    fold_bool_constant,
    z3,
)


@dataclass(frozen=True, slots=True, eq=False)
class Rule:
    """A guarded simultaneous assignment."""

    enabled: Formula
    after: tuple[tuple[Term, Term], ...]
    """Each remaining variable, paired with its next-state value."""


@dataclass(frozen=True, slots=True, eq=False)
class RuleSystem:
    """A system of guarded rules over the variables that were not eliminated."""

    context: ProofContext
    invariants: AuxiliaryInvariants
    variables: tuple[Term, ...]
    start: Rule
    steps: tuple[Rule, ...]
    solver: Solver
    """Has the assumptions and auxiliary invariants asserted."""
    rewrite: Callable[[Formula], Formula]
    """Rewrites a formula over current and primed variables to use only the remaining ones."""

    @property
    def known_invariant(self) -> Formula:
        """The conjunction of the domain constraint and all auxiliary invariants."""
        return self.rewrite(
            conj(self.context.system.domain, *(g.formula for g in self.invariants.all))
        )

    def with_invariants(self, others: tuple[Goal, ...]) -> RuleSystem:
        """Return the system with `others` as additional invariants.  Mutates the shared solver."""
        invariants = replace(self.invariants, others=others)
        known = conj_all(self.rewrite(each.formula) for each in others)
        self.solver.add(known)
        return replace(self, invariants=invariants)

    def simplify(self, formula: Formula) -> Formula:
        """Rewrite `formula` over the remaining variables and simplify it in context."""
        return simplify_in_context(self.rewrite(formula), self.solver)


def simplify_system(context: ProofContext, invariants: AuxiliaryInvariants) -> RuleSystem:
    """Convert a transition system to guarded rules, given its auxiliary invariants."""
    system = context.system
    solved = {now.get_id() for now, _ in invariants.solved}
    remaining = [index for index, now in enumerate(system.current) if now.get_id() not in solved]
    solver = Solver(context.deadline, finite=False)
    rewrite = _make_simplifier(system, invariants)
    known = conj(system.domain, *(each.formula for each in invariants.all))
    solver.add(context.assumptions, rewrite(known))

    def after(step: Transition) -> tuple[tuple[Term, Term], ...]:
        pairs = zip(system.current, step.updates, strict=True)
        terms = [now if term is None else term for now, term in pairs]
        return tuple((system.current[index], as_term(rewrite(terms[index]))) for index in remaining)

    by_update: dict[tuple[int, ...], tuple[tuple[tuple[Term, Term], ...], list[Formula]]] = {}
    for each in system.transitions:
        enabled = rewrite(each.enabled)
        if enabled is not False:
            changes = after(each)
            key = tuple(term.get_id() for _, term in changes)
            by_update.setdefault(key, (changes, []))[1].append(enabled)
    return RuleSystem(
        context=context,
        invariants=invariants,
        variables=tuple(system.current[index] for index in remaining),
        start=Rule(rewrite(system.init_transition.enabled), after(system.init_transition)),
        steps=tuple(
            Rule(simplify_in_context(disj_all(guards), solver), changes)
            for changes, guards in by_update.values()
        ),
        solver=solver,
        rewrite=rewrite,
    )


def _make_simplifier(
    system: TransitionSystem, invariants: AuxiliaryInvariants
) -> Callable[[Formula], Formula]:
    """Return a function that substitutes the eliminated variables and simplifies the result."""
    after = Substitution(list(zip(system.current, system.primed, strict=True)))
    solved = Substitution(
        [*invariants.solved, *((after(a), after(b)) for a, b in invariants.solved)]
    )

    def rewrite(formula: Formula) -> Formula:
        if isinstance(formula, bool):
            return formula
        return eliminate_division(fold_bool_constant(z3.simplify(solved(formula))))

    return rewrite


def candidate_invariants(rules: RuleSystem) -> Iterator[Goal]:
    """Yield candidate invariants derived from the guards.

    Guards are often stable, so one candidate is that a counter still has its initial value or the
    guard of a rule that changes it holds.  Another is the guard shifted by the rule's increments.
    """
    start = {now.get_id(): term for now, term in rules.start.after}
    choices = {each.term.get_id() for each in rules.context.system.init_transition.inputs}
    for rule in rules.steps:
        changed = [(now, term) for now, term in rule.after if not now.eq(term)]
        pre_images = [(now, _pre_image(now, term)) for now, term in changed if not z3.is_bool(now)]
        for each in _guard_subformulas(rule.enabled):
            if all(term is not None for _, term in pre_images):
                yield Goal(
                    "bound", fold_bool_constant(z3.simplify(z3.substitute(each, *pre_images)))
                )
            for now, _ in changed:
                first = start[now.get_id()]
                if not choices & set(linearise(first).summands if z3.is_int(first) else ()):
                    yield Goal("guess", disj(fold_bool_constant(z3.simplify(now == first)), each))


def _guard_subformulas(enabled: Formula) -> Iterator[Formula]:
    for part in junction_operands(enabled, conjunction=True):
        if not isinstance(part, bool):
            yield part
            options = junction_operands(part, conjunction=False)
            yield from options if len(options) > 1 else ()


def _pre_image(now: Term, after: Term) -> Term | None:
    """Return a counter's previous value in terms of `now`, if the step adds a constant to it."""
    change = linearise(after).plus(linearise(now), -1)
    return None if change.summands else z3.simplify(now - change.constant)
