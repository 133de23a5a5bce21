"""Evaluate the verification conditions for sorts of any size on concrete states and steps.

A state becomes an interpretation of the symbols that `Signature.declare_value` declares for it.
"""

from __future__ import annotations

import re
from collections import ChainMap
from collections.abc import Collection, Iterable, Iterator, Mapping
from functools import cache
from typing import TypeAlias

from modelcheck.ir.module import Claim
from modelcheck.ir.types import EnumType, MapType, RecordType, SetType, SortType, Type, UnionType
from modelcheck.ir.values import Atom, MapValue, Record, Value, format_value
from modelcheck.semantics.interpreter.domains import bounds_violation, enumerate_type, is_instance
from modelcheck.semantics.trace import Binding, State, Step
from modelcheck.symbolic.encoding.concrete_steps import is_satisfiable
from modelcheck.symbolic.first_order.finite_structure import FiniteStructure, Table, UndecidedError
from modelcheck.symbolic.first_order.values import SymbolicInt, split_into_shapes
from modelcheck.symbolic.first_order.verification_conditions import VerificationConditions
from modelcheck.symbolic.smt.terms import Formula, conj, z3
from modelcheck.symbolic.values.algebra import EncodingError

_Cell: TypeAlias = tuple[str, tuple[int, ...], int]
"""A symbol, its arguments and its value."""


class _NoRoomError(Exception):
    """The encoding of a type cannot represent a value."""


class FirstOrderSteps:
    """The `Encoding` of a first-order system, at these sizes.

    The system has symbols only for the pre-state, so the post-state gets its own.  Errors are
    over-approximated, so of the claims that are true only those in `proved` are compared.
    """

    def __init__(
        self, conditions: VerificationConditions, sizes: Mapping[str, int], proved: Collection[str]
    ) -> None:
        self._conditions, self._system, self._proved = conditions, conditions.spec, proved
        system, self._signature = conditions.spec, conditions.spec.signature
        self._fields, self._sizes = system.normal.module.fields, sizes
        self._steps = {each.action: each for each in (system.init_transition, *system.transitions)}
        self._given = {name for step in self._steps.values() for name, _ in step.arguments}
        self._given |= {f"{field.name}!next" for field in self._fields}
        own = (step.cardinalities for step in self._steps.values())  # these grow on demand
        self._structure = FiniteStructure(
            {name: sizes[name] for name in self._signature.open_sorts},
            self._is_interpreted,
            ChainMap(conditions.cardinalities, *own),  # pyrefly: ignore  # it is only read
        )
        self._solver, self._own_work = z3.SimpleSolver(), 0
        self._tables, self._is_next = cache(self._to_tables), cache(self._encode_is_next)
        self._is_representable = cache(self._check_representable)

    @property
    def work(self) -> int:
        return self._own_work + self._structure.work

    def _is_interpreted(self, name: str) -> bool:
        auxiliary = re.match(r"[^!]*!\w+", name)
        return auxiliary is None or auxiliary[0] in self._given

    def _cells(self, value: Value, type_: Type, name: str, at: tuple[int, ...]) -> Iterator[_Cell]:
        match value, type_:
            case _, UnionType(options):
                kinds = [n for n, each in enumerate(options) if is_instance(value, each)]
                n = min(kinds, key=lambda n: bounds_violation(value, options[n], "") is not None)
                yield f"{name}={n}", at, True
                yield from self._cells(value, options[n], f"{name}:{n}", at)
            case Atom(sort, _, index), _ if sort in self._signature.open_sorts:
                yield name, at, index
            case _, EnumType() | SortType():
                if value not in (members := enumerate_type(type_)):
                    raise _NoRoomError
                yield f"{name}={members.index(value)}", at, True
            case int(), _:
                yield name, at, value
            case Record(_, _, parts), RecordType(fields=fields):
                for part, (key, part_type) in zip(parts, fields, strict=True):
                    yield from self._cells(part, part_type, f"{name}.{key}", at)
            case frozenset(), SetType():
                yield from ((f"{name}[{s}]", at + xs, True) for s, xs in map(self._shape, value))
            case MapValue(items), MapType(value=item_type):
                for key, item in items:
                    shape, terms = self._shape(key)
                    yield f"{name}?[{shape}]", at + terms, True
                    yield from self._cells(item, item_type, f"{name}[{shape}]", at + terms)
            case _:
                pass

    def _shape(self, value: Value) -> tuple[str, tuple[int, ...]]:
        """Return what `split_into_shapes` yields for a concrete value."""
        match value:
            case Atom(sort, _, index) if sort in self._signature.open_sorts:
                return sort, (index,)
            case Atom() | str():
                return next(split_into_shapes(self._signature.encode_atom(value)))[1], ()
            case Record(name, _, parts):
                shapes = [*map(self._shape, parts)]
                terms = tuple(term for _, own in shapes for term in own)
                return f"{name}({', '.join(shape for shape, _ in shapes)})", terms
            case int() if not isinstance(value, bool):
                return "#", (value,)
            case _:
                return str(value), ()

    def _to_tables(self, name: str, type_: Type, value: Value) -> dict[str, Table]:
        tables: dict[str, Table] = {}
        for symbol, arguments, entry in self._cells(value, type_, name, ()):
            tables.setdefault(symbol, {})[arguments] = entry
            self._own_work += 3
        return tables

    def _admits(
        self, formula: Formula, before: State | None, step: Step | None, after: State | None
    ) -> bool | None:
        values = [
            (f"{field.name}{suffix}", field.type, value)
            for suffix, state in (("", before), ("!next", after))
            for field, value in zip(self._fields, state or (), strict=False)
        ]
        if step is not None:
            pairs = zip(self._steps[step.action].arguments, step.arguments, strict=True)
            values += [(name, type_, value) for (name, type_), (_, value) in pairs]
        return self._evaluate(formula, values)

    def _evaluate(self, formula: Formula, values: Iterable[tuple[str, Type, Value]]) -> bool | None:
        tables: dict[str, Table] = {}
        for name, size in self._sizes.items():
            tables[f"the size of {name}"] = {(): size}
            tables[f"the constant {name}"] = {(): size}
        for elements in self._signature.named_elements.values():
            tables |= {term.decl().name(): {(): index} for index, term in elements.items()}
        try:
            for value in values:
                tables |= self._tables(*value)
            rest = self._structure.evaluate(formula, tables)
        except _NoRoomError:
            return False
        except (UndecidedError, RecursionError):
            return None
        self._own_work += 50 if isinstance(rest, bool) else 1500
        return is_satisfiable(self._solver, rest)

    def _encode_is_next(self, index: int, action: str | None, *, is_before: bool) -> Formula:
        """Encode that a field, before or after an action, has its value in the post-state."""
        field = self._fields[index]
        state = self._system.pre_state if is_before else self._steps[action].after
        self._own_work += 1000
        after = self._signature.declare_value(field.type, f"{field.name}!next")
        return self._signature.equal(state.fields[field.name], after)

    def _leads_to(self, before: State | None, step: Step, indexes: Iterable[int]) -> Formula:
        """Encode that the step is enabled, and gives these fields their values."""
        transition, state = self._steps[step.action], step.state or ()
        formulas = [transition.enabled]
        for index in indexes:
            name = self._fields[index].name
            if before is not None and transition.after.fields[name] is self._system.fields[name]:
                formulas.append(before[index] == state[index])
            else:
                formulas.append(self._is_next(index, step.action, is_before=False))
        return conj(*formulas)

    def _check_representable(self, index: int, value: Value) -> bool | None:
        """Return whether a field's symbols can have a value: some dicts are taken to be total."""
        field = self._fields[index]
        if not _has_dict(field.type):
            return True
        values = [(name, field.type, value) for name in (field.name, f"{field.name}!next")]
        return self._evaluate(self._is_next(index, None, is_before=True), values)

    def admits_state(self, state: State, /) -> bool | None:
        conditions = self._conditions
        try:
            answers = [self._is_representable(*pair) for pair in enumerate(state)]
        except EncodingError:
            return None
        formula = conj(conditions.size_constraints, conditions.domain)
        answers.append(self._admits(formula, state, None, None))
        return False if False in answers else None if None in answers else True

    def admits_step(self, before: State | None, step: Step, /) -> bool | None:
        if step.error is not None:
            return self._admits(self._steps[step.action].raises, before, step, None)
        try:
            formula = self._leads_to(before, step, range(len(self._fields)))
        except EncodingError:  # a set of sets has no equality
            return None
        return self._admits(formula, before, step, step.state)

    def admits_value(
        self, before: State | None, step: Step, claim: Claim, _: Binding, /, *, value: bool
    ) -> bool | None:
        conditions, label = self._conditions, step.action or "@init"
        if value:
            is_known = claim.name in self._proved and claim.name in conditions.invariants
            formula = conditions.invariants.get(claim.name)
            return self._admits(formula, step.state, None, None) if is_known else None
        for query in conditions.queries.get(claim.name, ()):
            if query.name == label:
                return self._admits(conj(*query.premise, query.failure), before, step, None)
        return None

    def other_value(self, before: State | None, step: Step, /) -> tuple[int, str] | None:
        transition = self._steps[step.action]
        if not self._admits(transition.enabled, before, step, None):
            return None
        for index, field in enumerate(self._fields):
            formula = self._leads_to(before, step, range(index + 1))
            if self._admits(formula, before, step, step.state) is not False:
                continue
            # The formulas cannot be decoded, so try the values that are likely.
            guesses: list[Value] = [] if before is None else [before[index]]
            if isinstance(transition.after.fields[field.name], SymbolicInt):
                guesses += range(-1, 2 * max(self._sizes.values()))
            for guess in guesses:
                state = step.state or ()
                other = Step(step.action, step.arguments, (), (*state[:index], guess))
                formula = self._leads_to(before, other, range(index + 1))
                if self._admits(formula, before, other, other.state):
                    return index, format_value(guess)
            return index, "another value"
        return None


def _has_dict(type_: Type) -> bool:
    match type_:
        case RecordType(fields=fields):
            return any(_has_dict(part) for _, part in fields)
        case UnionType(options):
            return any(map(_has_dict, options))
        case _:
            return isinstance(type_, MapType)
