"""Simplify a counter system to a few guarded rules before Horn solving.

Constants that facts solve are put in, divisions are gone, steps that lead to the same place are
one rule, and what is said twice is said once:

    x > 2 * T  or  not x > 2 * T and x + F > 2 * T     is     x + F > 2 * T,  where F >= 0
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
    fold_constant,
    z3,
)


@dataclass(frozen=True, slots=True, eq=False)
class Rule:
    """From where it is enabled, all constants in `after` get what stands there."""

    enabled: Formula
    after: tuple[tuple[Term, Term], ...]
    """For every constant that is not solved, what it is after the step."""


@dataclass(frozen=True, slots=True, eq=False)
class RuleSystem:
    """The rules of a theory, and the constants over which they are."""

    theory: ProofContext
    facts: AuxiliaryInvariants
    constants: tuple[Term, ...]
    start: Rule
    steps: tuple[Rule, ...]
    solver: Solver
    """It knows the assumptions and the facts."""
    plain: Callable[[Formula], Formula]
    """Gives a formula of `now` and `then` over the constants of the rules."""

    @property
    def known(self) -> Formula:
        """What is known of every state."""
        return self.plain(conj(self.theory.system.domain, *(g.formula for g in self.facts.all)))

    def assuming(self, others: tuple[Goal, ...]) -> RuleSystem:
        """Give the rules where these are known as well."""
        facts = replace(self.facts, others=others)
        known = conj_all(self.plain(each.formula) for each in others)
        self.solver.add(known)
        return replace(self, facts=facts)

    def shortened(self, formula: Formula) -> Formula:
        """Give a formula over the constants of the rules that says no more than it must."""
        return simplify_in_context(self.plain(formula), self.solver)


def simplify_system(theory: ProofContext, facts: AuxiliaryInvariants) -> RuleSystem:
    """Give the rules of a theory, of which the facts are known."""
    system = theory.system
    solved = {now.get_id() for now, _ in facts.solved}
    places = [at for at, now in enumerate(system.now) if now.get_id() not in solved]
    solver = Solver(theory.clock, finite=False)
    plain = _make_simplifier(system, facts)
    known = conj(system.domain, *(each.formula for each in facts.all))
    solver.add(theory.assumed, plain(known))

    def after(step: Transition) -> tuple[tuple[Term, Term], ...]:
        pairs = zip(system.now, step.after, strict=True)
        terms = [now if term is None else term for now, term in pairs]
        return tuple((system.now[at], as_term(plain(terms[at]))) for at in places)

    alike: dict[tuple[int, ...], tuple[tuple[tuple[Term, Term], ...], list[Formula]]] = {}
    for each in system.transitions:
        enabled = plain(each.enabled)
        if enabled is not False:
            changes = after(each)
            key = tuple(term.get_id() for _, term in changes)
            alike.setdefault(key, (changes, []))[1].append(enabled)
    return RuleSystem(
        theory=theory,
        facts=facts,
        constants=tuple(system.now[at] for at in places),
        start=Rule(plain(system.start.enabled), after(system.start)),
        steps=tuple(
            Rule(simplify_in_context(disj_all(ways), solver), changes)
            for changes, ways in alike.values()
        ),
        solver=solver,
        plain=plain,
    )


def _make_simplifier(
    system: TransitionSystem, facts: AuxiliaryInvariants
) -> Callable[[Formula], Formula]:
    """Give what puts the solutions of constants into a formula, and makes it simpler."""
    after = Substitution(list(zip(system.now, system.primed, strict=True)))
    solved = Substitution([*facts.solved, *((after(a), after(b)) for a, b in facts.solved)])

    def plain(formula: Formula) -> Formula:
        if isinstance(formula, bool):
            return formula
        return eliminate_division(fold_constant(z3.simplify(solved(formula))))

    return plain


def candidate_invariants(rules: RuleSystem) -> Iterator[Goal]:
    """Give what may be true of every state, as the conditions of the steps suggest.

    What a step asks for was so when it was first taken, and often stays so: either a counter is
    what it was at the start, or a condition of a step that changes it is true.  And what a step
    asks for before it, is true by one step less after it.
    """
    start = {now.get_id(): term for now, term in rules.start.after}
    choices = {each.term.get_id() for each in rules.theory.system.start.inputs}
    for rule in rules.steps:
        changed = [(now, term) for now, term in rule.after if not now.eq(term)]
        back = [(now, _pre_image(now, term)) for now, term in changed if not z3.is_bool(now)]
        for each in _conditions(rule.enabled):
            if all(term is not None for _, term in back):
                yield Goal("bound", fold_constant(z3.simplify(z3.substitute(each, *back))))
            for now, _ in changed:
                first = start[now.get_id()]
                if not choices & set(linearise(first).parts if z3.is_int(first) else ()):
                    yield Goal("guess", disj(fold_constant(z3.simplify(now == first)), each))


def _conditions(enabled: Formula) -> Iterator[Formula]:
    for part in junction_operands(enabled, of_and=True):
        if not isinstance(part, bool):
            yield part
            options = junction_operands(part, of_and=False)
            yield from options if len(options) > 1 else ()


def _pre_image(now: Term, after: Term) -> Term | None:
    """Give what a counter was before a step to `now`, if the step adds a number to it."""
    change = linearise(after).plus(linearise(now), -1)
    return None if change.parts else z3.simplify(now - change.number)
