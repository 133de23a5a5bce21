"""Unroll a transition system into time frames and decode traces from models."""

from __future__ import annotations

from dataclasses import dataclass, field

from modelcheck.ir.values import Value
from modelcheck.semantics.trace import Binding, State, Step, Trace
from modelcheck.symbolic.encoding.transition_system import Transition, TransitionSystem
from modelcheck.symbolic.smt.terms import Formula, Substitution, Term, conj, is_true_in, z3
from modelcheck.symbolic.values.flattening import BoolLeaf, IntLeaf, Leaf, decode
from modelcheck.symbolic.values.model_evaluation import ModelEvaluator


@dataclass(frozen=True, slots=True, eq=False)
class _TimeFrame:
    """What the constants of a system are called at one place of a run."""

    renamed: Substitution
    by_id: dict[int, Term]


@dataclass(eq=False)
class Unrolling:
    """The runs of a system from some state: `at` speaks of one of their states or steps."""

    system: TransitionSystem
    _renamings: dict[int, _TimeFrame] = field(default_factory=dict[int, _TimeFrame])
    _states: dict[int, tuple[Term, ...]] = field(default_factory=dict[int, tuple[Term, ...]])
    _made: dict[tuple[int, int], tuple[Term, Term]] = field(
        default_factory=dict[tuple[int, int], tuple[Term, Term]]
    )
    """By the number that z3 gives a formula, which is its own while it is kept, and by place."""

    def at(self, formula: Formula, place: int) -> Formula:
        """Give a formula over `now`, `then` and inputs as one of the step from state `place`."""
        if isinstance(formula, bool):
            return formula
        key = formula.get_id(), place
        if key not in self._made:
            self._made[key] = formula, self._renaming(place).renamed(formula)
        return self._made[key][1]

    def within(self, length: int) -> Formula:
        """Give that a run of `length` steps ends in a state that is explored further.

        Requires: this is so of the runs that it has gone on from.
        """
        system = self.system
        last = self.at(system.keeps_step, length - 1) if length else True
        return conj(self.at(system.constraint, length), last)

    def variable_at(self, constant: Term, place: int) -> Term:
        """Give what a constant of the system is called there."""
        return self._renaming(place).by_id[constant.get_id()]

    def trace(self, model: Term, length: int, error: str | None = None) -> Trace:
        """Give the run of `length` steps that a model is; with an `error`, the last one raises."""
        steps: list[Step] = []
        begun = None, (), self._choices(model, self.system.start, 0)
        for place in range(length + 1):
            action, arguments, choices = self._taken(model, place - 1) if place else begun
            if place == length and error is not None:
                steps.append(Step(action, arguments, (), None, error))
            else:
                steps.append(Step(action, arguments, choices, self.state(model, place)))
        return Trace(tuple(steps))

    def state(self, model: Term, place: int) -> State:
        """Give state `place` of the run that a model is."""
        system = self.system
        terms = [self.variable_at(each.now, place) for each in system.variables]
        found = [each.leaf for each in system.variables]
        parts = iter([self._read(model, *pair) for pair in zip(found, terms, strict=True)])
        return tuple(decode(type_, parts, self._atom) for type_ in system.types)

    def _taken(self, model: Term, place: int) -> tuple[str | None, Binding, tuple[Value, ...]]:
        chosen = self.variable_at(self.system.chosen, place)
        number = int(model.eval(chosen, model_completion=True).as_long())
        transition = self.system.transitions[number]
        return *self.decode_step(model, transition, place), self._choices(model, transition, place)

    def _choices(self, model: Term, transition: Transition, place: int) -> tuple[Value, ...]:
        """Give the choices that a model makes in a step, in the order in which they are made."""

        def truth(formula: Formula) -> bool:
            return is_true_in(model, self.at(formula, place))

        def figure(term: Term) -> int:
            value = model.eval(self.term_at(term, place), model_completion=True)
            signed = z3.is_bv_value(value)
            return int(value.as_signed_long() if signed else value.as_long())

        reading = ModelEvaluator(self.system.algebra, truth, figure)
        return tuple(reading.value(each.value) for each in transition.chosen if truth(each.path))

    def term_at(self, term: Term, place: int) -> Term:
        """Give a term that is not a formula as one of the step from state `place`."""
        return self._renaming(place).renamed(term)

    def decode_step(
        self, model: Term, transition: Transition, place: int
    ) -> tuple[str | None, Binding]:
        """Give the step of a transition from state `place` with the arguments of a model."""
        by_term = {each.term.get_id(): each.leaf for each in transition.inputs}
        arguments: list[tuple[str, Value]] = []
        for name, type_, terms in transition.arguments:
            pairs = [(by_term[term.get_id()], self.variable_at(term, place)) for term in terms]
            parts = iter([self._read(model, leaf, term) for leaf, term in pairs])
            arguments.append((name, decode(type_, parts, self._atom)))
        return transition.action, (*transition.binding, *arguments)

    def _read(self, model: Term, leaf: Leaf, term: Term) -> bool | int:
        value = model.eval(term, model_completion=True)
        match leaf:
            case BoolLeaf():
                return bool(z3.is_true(value))
            case IntLeaf(low=low, high=high):
                if low is not None and low == high:
                    return low
                return self.system.algebra.numbers.read(value, low)

    def _atom(self, name: str, index: int) -> Value:
        return self.system.algebra.atoms[name][index]

    def _renaming(self, place: int) -> _TimeFrame:
        if place not in self._renamings:
            system = self.system
            chosen = system.chosen
            pairs = [(chosen, _renamed(chosen, place))]
            pairs.append((system.chosen_next, _renamed(chosen, place + 1)))
            pairs += zip(system.now, self._state(place), strict=True)
            pairs += zip(system.primed, self._state(place + 1), strict=True)
            for transition in (system.start, *system.transitions):
                pairs += [(each.term, _renamed(each.term, place)) for each in transition.inputs]
            by_id = {constant.get_id(): called for constant, called in pairs}
            self._renamings[place] = _TimeFrame(Substitution(pairs), by_id)
        return self._renamings[place]

    def _state(self, place: int) -> tuple[Term, ...]:
        """Give what the leaves of state `place` are called."""
        if place not in self._states:
            self._states[place] = tuple(_renamed(each, place) for each in self.system.now)
        return self._states[place]


def _renamed(term: Term, place: int) -> Term:
    return z3.Const(f"{term.decl().name()}@{place}", term.sort())
