"""Compare the first-order encoding with the Python engine, by grounding on small sorts.

Quantifiers are expanded over the elements and cardinalities become sums, so the only freedom left
to the solver is the spec's own nondeterminism.
"""

from __future__ import annotations

from collections.abc import Iterator, Mapping, Sequence
from functools import partial
from itertools import product
from pathlib import Path
from typing import Final, TypeAlias

from modelcheck.frontend.loader.loader import load_spec_file
from modelcheck.frontend.parametric.unbounded_sorts import analyse_unbounded_sorts
from modelcheck.frontend.pipeline import lower
from modelcheck.ir.claims import ClaimKind
from modelcheck.ir.expr import (
    Expr,
    ListComprehension,
    MapComprehension,
    OneOf,
    Quantified,
    SetComprehension,
)
from modelcheck.ir.module import Bind, GuardedCommand, Module, NormalClaim
from modelcheck.ir.traversal import Node, walk
from modelcheck.ir.types import IterableType, MapType, RecordType, SetType, Type, UnionType
from modelcheck.ir.values import Atom, MapValue, Record, format_value
from modelcheck.ir.values import Value as Known
from modelcheck.passes.expr_properties import is_total
from modelcheck.passes.normal_form import normalise
from modelcheck.semantics.interpreter.domains import enumerate_type, is_instance
from modelcheck.semantics.interpreter.environment import ActionDisabled, EvaluationError
from modelcheck.semantics.interpreter.transition_system import claim_holds
from modelcheck.semantics.trace import State, Step
from modelcheck.symbolic.first_order.cardinality_axioms import is_cardinality
from modelcheck.symbolic.first_order.environment import CardinalityDefinition
from modelcheck.symbolic.first_order.transition_system import (
    EncodedClaim,
    FirstOrderSystem,
    SymbolicState,
    Transition,
)
from modelcheck.symbolic.first_order.values import (
    NOTHING,
    Cases,
    Element,
    MapFunction,
    Member,
    Number,
    SetPredicate,
    Struct,
    Truth,
    Value,
)
from modelcheck.symbolic.smt.terms import (
    Formula,
    Substitution,
    Term,
    as_term,
    conj,
    conj_all,
    disj_all,
    iff,
    neg,
    z3,
)
from support.nearby_states import Reachable, states_after
from support.oracles.semantics_comparison import DisagreementError

_INTEGERS: Final[tuple[Term, ...]] = tuple(map(z3.IntVal, range(-3, 9)))
"""Integer quantifiers are expanded over this range."""

SOONEST: Final = 12
"""States are sampled from this many times as many states in BFS order."""


def unsized(path: Path, name: str | None, sorts: Mapping[str, int]) -> Small:
    """Encode a spec with `sorts` uninterpreted, and instantiate it at the given sizes."""
    loaded = load_spec_file(path, {sort: str(size) for sort, size in sorts.items()})
    lowered = lower(loaded, name or loaded.main().name)
    module = lowered.module
    opened = analyse_unbounded_sorts(loaded, module, tuple(sorts))
    spec = FirstOrderSystem.of(normalise(module), opened.sorts, opened.integers, opened.definitions)
    return Small(spec, sorts, Reachable(lowered))


class Small:
    """A first-order system grounded at small, fixed sort sizes."""

    def __init__(
        self, spec: FirstOrderSystem, sizes: Mapping[str, int], explorer: Reachable
    ) -> None:
        self.spec = spec
        self.explorer = explorer
        self._is_exact = True
        self._claims: dict[SymbolicState, Sequence[tuple[NormalClaim, EncodedClaim]]] = {}
        self._known: dict[int, tuple[Term, Sequence[Term]]] = {}
        self._ground: Grounded = {}
        self._solver = z3.SimpleSolver()
        self._there: set[int] = set()
        """The ids of the formulas that are permanently asserted."""
        self.elements = {
            name: [z3.Const(f"{name} {at} of all", spec.world.sort(name)) for at in range(size)]
            for name, size in sizes.items()
        }

    @property
    def module(self) -> Module:
        return self.spec.normal.module

    def claims(self, state: SymbolicState) -> Sequence[tuple[NormalClaim, EncodedClaim]]:
        """Return the encoded state claims, and the step claims if `state` has a predecessor."""
        if state not in self._claims:
            kinds = [ClaimKind.INVARIANT, ClaimKind.ASSUME]
            kinds += [ClaimKind.STEP_INVARIANT] if state.before else []
            claims = [each for kind in kinds for each in self.spec.of_kind(kind)]
            self._claims[state] = [(each, self.spec.claimed(each, state)) for each in claims]
        return self._claims[state]

    # Comparison with the Python engine

    def agree(self, limit: int, *, is_exact: bool = True) -> int:
        """Compare the claims and steps of up to `limit` states, and return how many.

        Unless `is_exact`, the formulas may have additional failures and steps where these depend on
        the iteration order. They may never have fewer.
        Raises: `DisagreementError` at the first difference.
        """
        self._is_exact = is_exact
        spec, now = self.spec, self.spec.now
        self._agree_on_steps(spec.normal.init, spec.start, self.explorer.initial, None, "@init")
        every = self.explorer.nearest(SOONEST * limit)
        chosen = every[:: max(1, len(every) // limit)][:limit]
        for each in chosen:
            where, pinned = self._shown(each.state), self._pinned(spec.fields, each.state)
            _make_sure(self._can_be({}, pinned, spec.domain()), f"there is no such state: {where}")
            self._agree_on_claims(now, {}, (pinned,), (each.state, None), f"in {where}")
            for action, taken in zip(spec.normal.actions, spec.steps, strict=True):
                steps = [step for step in each.steps if step.action == taken.action]
                self._agree_on_steps(action, taken, steps, each.state, f"{action.name} in {where}")
        return len(chosen)

    def _agree_on_steps(
        self,
        action: GuardedCommand,
        taken: Transition,
        steps: Sequence[Step],
        before: State | None,
        where: str,
    ) -> None:
        is_satisfiable = partial(self._can_be, taken.counted)
        pinned = True if before is None else self._pinned(self.spec.fields, before)
        _make_sure(
            is_satisfiable(pinned, taken.axioms), f"the side axioms are contradictory: {where}"
        )
        assumptions = (pinned, taken.enabled)
        states = states_after(steps)
        after = [self._pinned(taken.after.fields, each) for each in states]
        for each, state in zip(after, states, strict=True):
            shown = f"{self._shown(state)}\nby {where}"
            _make_sure(is_satisfiable(*assumptions, each), f"no step to {shown}")
            # Claims are re-encoded over the terms that each action assigns.
            there = (*assumptions, each)
            self._agree_on_claims(taken.after, taken.counted, there, (state, before), f"in {shown}")
        parts = [each.value if isinstance(each, Bind) else each.test for each in action.clauses]
        parts += [value for _, value in action.updates]
        if any(each.error is not None for each in steps):
            _make_sure(is_satisfiable(pinned, taken.raises), f"a failure is missing: {where}")
        elif self._is_exact or not _may_fail_in_some_order(parts):
            _make_sure(not is_satisfiable(pinned, taken.raises), f"a spurious failure: {where}")
        if self._is_exact or not _chooses_lazily(parts):
            others = (*assumptions, neg(taken.raises), neg(disj_all(after)))
            _make_sure(not is_satisfiable(*others), f"other steps: {where}")

    def _agree_on_claims(
        self,
        moment: SymbolicState,
        counted: Mapping[str, CardinalityDefinition],
        assumptions: Sequence[Formula],
        states: tuple[State, State | None],
        place: str,
    ) -> None:
        for claim, encoded in self.claims(moment):
            where = f"{claim.name} {place}"
            is_satisfiable = partial(
                self._can_be, {**counted, **encoded.counted}, *assumptions, encoded.defined
            )
            _make_sure(is_satisfiable(), f"the side axioms are contradictory: {where}")
            expected = self._holds(claim, *states)
            if expected is None:
                _make_sure(
                    not is_satisfiable(neg(encoded.raises)), f"a failure is missing: {where}"
                )
            is_exact = self._is_exact or not _may_fail_in_some_order([claim.condition])
            other = (
                conj(neg(encoded.holds), is_exact or neg(encoded.raises))
                if expected
                else encoded.holds
            )
            _make_sure(not is_satisfiable(other), f"it is {expected}: {where}")

    def _holds(self, normal: NormalClaim, state: State, old: State | None) -> bool | None:
        """Return whether a claim holds for all of its arguments, or `None` if it raises."""
        claim = self.spec.claim(normal.name)
        state = () if claim.kind is ClaimKind.ASSUME else state
        old = old if claim.over_steps else None
        bindings = product(*(enumerate_type(each.type) for each in claim.function.parameters))
        names = [each.name for each in claim.function.parameters]
        try:
            values = [
                claim_holds(self.module, claim, tuple(zip(names, each, strict=True)), state, old)
                for each in bindings
            ]
        except (EvaluationError, ActionDisabled):
            return None
        return all(values)

    def _shown(self, state: State) -> str:
        pairs = zip(self.module.fields, state, strict=True)
        return "".join(f"\n  {each.name} = {format_value(value)}" for each, value in pairs)

    # States as formulas

    def _pinned(self, fields: Mapping[str, Value], state: State) -> Formula:
        return conj_all(
            self.is_(fields[each.name], value, each.type)
            for each, value in zip(self.module.fields, state, strict=True)
        )

    def is_(self, value: Value, concrete: Known, type_: Type) -> Formula:
        """Return the formula that a symbolic value equals a concrete one."""
        if isinstance(type_, UnionType):
            type_ = next(each for each in type_.options if is_instance(concrete, each))
        match value, concrete, type_:
            case Cases(options), _, _:
                return disj_all(conj(at, self.is_(each, concrete, type_)) for at, each in options)
            case Truth(formula), bool(), _:
                return iff(formula, concrete)
            case Element(term), Atom(name), _ if str(term.sort()) == name:
                return term == self.elements[name][concrete.index]
            case Number(number), int(), _:
                return number == concrete
            case Member(own, name), Atom(other), _:
                return (own, name) == (other, concrete.name)
            case Struct(name, names, parts), Record(own, others, values), RecordType() if (
                name == own
            ):
                assert names == others
                of = [each for _, each in type_.fields]
                return conj_all(map(self.is_, parts, values, of))
            case SetPredicate(_, has), frozenset(), SetType(element):
                return conj_all(
                    iff(has(self.told(each)), each in concrete) for each in enumerate_type(element)
                )
            case MapFunction(_, has, at), MapValue(), MapType(key, held):
                return conj_all(
                    conj(
                        iff(has(self.told(each)), each in concrete),
                        self.is_(at(self.told(each)), concrete[each], held)
                        if each in concrete
                        else True,
                    )
                    for each in enumerate_type(key)
                )
            case _:
                return value == NOTHING and concrete is None

    def told(self, value: Known) -> Value:
        match value:
            case bool():
                return Truth(value)
            case int():
                return Number(value)
            case Atom(name, index=at) if name in self.elements:
                return Element(self.elements[name][at])
            case Atom(type_name, name, index):
                return Member(type_name, name, index)
            case Record(name, names, values):
                return Struct(name, names, tuple(map(self.told, values)))
            case _:
                assert value is None
                return NOTHING

    # Grounding

    def _can_be(self, counted: Mapping[str, CardinalityDefinition], *formulas: Formula) -> bool:
        """Return whether the formulas are jointly satisfiable at these sort sizes."""
        solver = self._solver
        for each in map(as_term, (*self.spec.world.axioms(), *self._sorts())):
            if each.get_id() not in self._there:
                solver.add(*self._here(each, {}))
                self._there.add(each.get_id())
        solver.push()
        for each in formulas:
            solver.add(*self._here(as_term(each), counted))
        answer = solver.check()
        solver.pop()
        assert answer != z3.unknown
        return bool(answer == z3.sat)

    def _here(self, formula: Term, counted: Mapping[str, CardinalityDefinition]) -> Sequence[Term]:
        """Return the grounded formula, with domain and cardinality constraints on its terms."""
        cached = self._known.get(formula.get_id())
        if cached is None:
            constraints: list[Term] = [self.ground(formula)]
            seen: set[int] = set()
            for each in constraints:
                for term in _terms(each, seen):
                    if is_cardinality(term):
                        number = self._number(counted[term.decl().name()], term.children())
                        constraints.append(term == number)
                    elif str(term.sort()) in self.elements:
                        constraints.append(
                            z3.Or([term == element for element in self.elements[str(term.sort())]])
                        )
            cached = self._known[formula.get_id()] = (formula, constraints)
        return cached[1]

    def _sorts(self) -> Iterator[Formula]:
        for name, terms in self.elements.items():
            if len(terms) > 1:
                yield z3.Distinct(*terms)
                for at, each in enumerate(terms[:-1]):
                    if not self.spec.world.open[name].symmetric:
                        yield self.spec.world.before(name)(each, terms[at + 1])
            yield self.spec.world.size(name) == len(terms)
            for at, each in self.spec.world.named.get(name, {}).items():
                yield each == terms[at]

    def _number(self, of: CardinalityDefinition, terms: Sequence[Term]) -> Term:
        ones: list[Term] = []
        for each in self.elements[str(of.element.sort())]:
            into = Substitution([*zip(of.places, terms, strict=True), (of.element, each)])
            ones.append(z3.If(self.ground(into(as_term(of.said))), 1, 0))
        return z3.Sum(ones)

    def ground(self, formula: Term) -> Term:
        """Expand the quantifiers of `formula` over this instance's elements."""
        return grounded(formula, self.elements, self._ground)


Grounded: TypeAlias = dict[int, tuple[Term, Term]]
"""Maps a term id to the term and its grounding. Holding the term keeps its id valid."""


def grounded(
    formula: Term, elements: Mapping[str, Sequence[Term]], cache: Grounded | None = None
) -> Term:
    """Expand each quantifier over the `elements` of its sort.

    `cache` may be shared between calls with the same elements.
    """
    cache = {} if cache is None else cache
    number = formula.get_id()
    if number not in cache:
        cache[number] = formula, _grounded(formula, elements, cache)
    return cache[number][1]


def _grounded(formula: Term, elements: Mapping[str, Sequence[Term]], cache: Grounded) -> Term:
    if z3.is_quantifier(formula):
        sorts = [str(formula.var_sort(at)) for at in range(formula.num_vars())]
        assignments = product(*(elements.get(each, _INTEGERS) for each in sorts))
        instances = [
            z3.substitute_vars(formula.body(), *reversed(assignment)) for assignment in assignments
        ]
        expanded = [grounded(each, elements, cache) for each in instances]
        return z3.And(expanded) if formula.is_forall() else z3.Or(expanded)
    parts = formula.children()
    expanded = [grounded(each, elements, cache) for each in parts]
    return formula if all(map(z3.eq, parts, expanded)) else formula.decl()(*expanded)


def _may_fail_in_some_order(parts: Sequence[Expr]) -> bool:
    """Check for a partial operation that a short circuit or a choice without options may skip."""
    return any(
        not is_total(node) if _is_lazy(node) else _chooses(node)
        for part in parts
        for node in walk(part)
        if isinstance(node, Quantified | ListComprehension | SetComprehension | MapComprehension)
    )


def _chooses_lazily(parts: Sequence[Expr]) -> bool:
    return any(_is_lazy(node) and _chooses(node) for part in parts for node in walk(part))


def _is_lazy(node: Node) -> bool:
    return isinstance(node, Quantified) or (
        isinstance(node, ListComprehension) and isinstance(node.type, IterableType)
    )


def _chooses(node: Node) -> bool:
    return any(isinstance(each, OneOf) for each in walk(node))


def _make_sure(agrees: bool, message: str) -> None:
    if not agrees:
        raise DisagreementError(message)


def _terms(formula: Term, seen: set[int]) -> Iterator[Term]:
    """Yield the subterms that are not in `seen`, adding them to it."""
    stack = [formula]
    while stack:
        each = stack.pop()
        if each.get_id() not in seen:
            seen.add(each.get_id())
            yield each
            stack += each.children()
