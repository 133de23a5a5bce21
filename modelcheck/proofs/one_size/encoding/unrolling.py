"""Unroll a transition system into time frames and decode traces from models."""

from __future__ import annotations

from collections.abc import Callable
from dataclasses import dataclass, field

from modelcheck.ir.tuple_values import as_declared
from modelcheck.ir.values import BagValue, MapValue, Record, Value
from modelcheck.proofs.one_size.encoding.transition_system import SymbolicSystem, Transition
from modelcheck.proofs.one_size.values import types
from modelcheck.proofs.one_size.values.algebra import Algebra, EncodingError
from modelcheck.proofs.one_size.values.flattening import (
    BoolLeaf,
    IntLeaf,
    Leaf,
    decode_leaves,
    type_leaves,
)
from modelcheck.proofs.smt import terms as smt
from modelcheck.proofs.smt.integers import SymbolicInt
from modelcheck.proofs.smt.terms import Formula, Substitution, Term, conj, is_true_in, z3
from modelcheck.semantics.trace import Binding, State, Step, Trace
from modelcheck.source.frozen import frozen


@frozen(slots=True, eq=False)
class _TimeFrame:
    """The renaming of a system's variables for one position of a trace."""

    rename: Substitution
    by_id: dict[int, Term]


@dataclass(eq=False)
class Unrolling:
    """Instantiates a system's formulas at the time frames of a trace."""

    system: SymbolicSystem
    _frames: dict[int, _TimeFrame] = field(default_factory=dict)
    _cache: dict[tuple[int, int], tuple[Term, Term]] = field(default_factory=dict)
    """A cache by z3 id and frame.  It holds on to the formula so that the id is not reused."""

    def at_frame(self, formula: Formula, frame: int) -> Formula:
        """Instantiate `formula` for the step that leaves state `frame`."""
        if isinstance(formula, bool):
            return formula
        key = formula.get_id(), frame
        if key not in self._cache:
            self._cache[key] = formula, self._time_frame(frame).rename(formula)
        return self._cache[key][1]

    def constraints_at(self, length: int) -> Formula:
        """Encode that step and state `length` satisfy the constraints.

        Requires: the constraints are already asserted for the earlier frames.
        """
        system = self.system
        last = self.at_frame(system.step_constraint, length - 1) if length else True
        return conj(self.at_frame(system.constraint, length), last)

    def variable_at(self, constant: Term, frame: int) -> Term:
        """Return the copy of a system variable in `frame`."""
        return self._time_frame(frame).by_id[constant.get_id()]

    def decode_trace(self, model: Term, length: int, error: str | None = None) -> Trace:
        """Decode a trace of `length` steps from `model`; with `error`, the last step raises."""
        steps: list[Step] = []
        initial = None, (), self._decode_choices(model, self.system.init_transition, 0)
        for frame in range(length + 1):
            action, arguments, choices = (
                self._decode_selected_step(model, frame - 1) if frame else initial
            )
            if frame == length and error is not None:
                steps.append(Step(action, arguments, (), None, error))
            else:
                steps.append(Step(action, arguments, choices, self.decode_state(model, frame)))
        return Trace(tuple(steps))

    def decode_state(self, model: Term, frame: int) -> State:
        """Decode state `frame` from `model`."""
        system = self.system
        terms = [self.variable_at(variable.current, frame) for variable in system.variables]
        leaves = [variable.leaf for variable in system.variables]
        parts = iter([self._decode_leaf(model, *pair) for pair in zip(leaves, terms, strict=True)])
        return tuple(decode_leaves(type_, parts, self._decode_atom) for type_ in system.types)

    def selected_transition(self, model: Term, frame: int) -> Transition:
        """Return the transition that the step from state `frame` takes in `model`."""
        selector = self.variable_at(self.system.selector, frame)
        return self.system.transitions[smt.int_value_in(model, selector)]

    def _decode_selected_step(
        self, model: Term, frame: int
    ) -> tuple[str | None, Binding, tuple[Value, ...]]:
        transition = self.selected_transition(model, frame)
        action, arguments = self.decode_step(model, transition, frame)
        return action, arguments, self._decode_choices(model, transition, frame)

    def _decode_choices(self, model: Term, transition: Transition, frame: int) -> tuple[Value, ...]:
        """Decode the nondeterministic choices of a step, in evaluation order."""

        def read_bool(formula: Formula) -> bool:
            return is_true_in(model, self.at_frame(formula, frame))

        def read_int(term: Term) -> int:
            value = model.eval(self.term_at(term, frame), model_completion=True)
            signed = z3.is_bv_value(value)
            return int(value.as_signed_long() if signed else value.as_long())

        evaluator = ModelEvaluator(self.system.algebra, read_bool, read_int)
        return tuple(
            as_declared(evaluator.evaluate(choice.value), choice.type)
            for choice in transition.choices
            if read_bool(choice.path)
        )

    def term_at(self, term: Term, frame: int) -> Term:
        """Instantiate a non-Boolean term for the step that leaves state `frame`."""
        return self._time_frame(frame).rename(term)

    def decode_step(
        self, model: Term, transition: Transition, frame: int
    ) -> tuple[str | None, Binding]:
        """Decode the action name and arguments of `transition` at `frame`."""
        arguments: list[tuple[str, Value]] = []
        for name, type_, terms in transition.arguments:
            pairs = zip(
                type_leaves(type_, ""), (self.term_at(x, frame) for x in terms), strict=True
            )
            parts = iter([self._decode_leaf(model, leaf, term) for leaf, term in pairs])
            arguments.append((name, decode_leaves(type_, parts, self._decode_atom)))
        return transition.action, (*transition.binding, *arguments)

    def _decode_leaf(self, model: Term, leaf: Leaf, term: Term) -> bool | int:
        value = model.eval(term, model_completion=True)
        match leaf:
            case BoolLeaf():
                return bool(z3.is_true(value))
            case IntLeaf(low=low, high=high):
                if low is not None and low == high:
                    return low
                return self.system.algebra.numbers.decode(value, low)

    def _decode_atom(self, name: str, index: int) -> Value:
        return self.system.algebra.atoms[name][index]

    def _time_frame(self, frame: int) -> _TimeFrame:
        if frame not in self._frames:
            system = self.system
            chosen = system.selector
            pairs = [(chosen, _copy_for_frame(chosen, frame))]
            pairs.append((system.next_selector, _copy_for_frame(chosen, frame + 1)))
            for variables, at in ((system.current, frame), (system.primed, frame + 1)):
                copies = (_copy_for_frame(term, at) for term in system.current)
                pairs += zip(variables, copies, strict=True)
            for transition in (system.init_transition, *system.transitions):
                pairs += [
                    (input_.term, _copy_for_frame(input_.term, frame))
                    for input_ in transition.inputs
                ]
            by_id = {constant.get_id(): copy for constant, copy in pairs}
            self._frames[frame] = _TimeFrame(Substitution(pairs), by_id)
        return self._frames[frame]


def _copy_for_frame(term: Term, frame: int) -> Term:
    return z3.Const(f"{term.decl().name()}@{frame}", term.sort())


@frozen(slots=True, eq=False)
class ModelEvaluator:
    """Evaluates symbolic values, given functions that read formulas and integers from a model."""

    algebra: Algebra
    read_bool: Callable[[Formula], bool]
    read_int: Callable[[Term], int]

    def evaluate(self, value: types.Key) -> Value:
        """Return the concrete value in the model.

        Raises: `EncodingError` for a value that no field or choice can hold.
        """
        if not isinstance(value, types.Symbolic):
            return value
        match value:
            case types.SymbolicBool(formula):
                return self.read_bool(formula)
            case SymbolicInt():
                return self.read_int(value.term) if value.concrete_value is None else value.term
            case types.SymbolicEnum(_, index):
                position = self.evaluate(index)
                return self.algebra.members(value)[position if isinstance(position, int) else 0]
            case types.SymbolicNone():
                return None
            case types.SymbolicRecord(name, names, parts):
                return Record(name, names, tuple(map(self.evaluate, parts)))
            case types.GuardedUnion(options):
                return next(self.evaluate(case) for guard, case in options if self.read_bool(guard))
            case types.SymbolicSet(contents):
                return frozenset(
                    self.evaluate(key)
                    for key, present in contents.items()
                    if self.read_bool(present)
                )
            case types.SymbolicMap(contents):
                present = [key for key, (test, _) in contents.items() if self.read_bool(test)]
                return MapValue(
                    [(self.evaluate(key), self.evaluate(contents[key][1])) for key in present]
                )
            case types.SymbolicList(contents):
                items = next(
                    items for has_length, items in contents.values() if self.read_bool(has_length)
                )
                return tuple(map(self.evaluate, items))
            case types.SymbolicBag(contents):
                counts = [(key, self.evaluate(count)) for key, count in contents.items()]
                return BagValue(
                    [(self.evaluate(x), n) for x, n in counts if n and isinstance(n, int)]
                )
            case _:
                message = f"the value of {types.type_tag(value)[0]}"
                raise EncodingError(message)
