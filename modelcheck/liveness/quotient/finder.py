"""The `LassoFinder` of the annotated quotient. Its lassos are real, and fair to all constraints.

`selection` calls `check_on_quotient`, which runs the ordinary `check_liveness` with a finder from
this file in place of a state graph.  To find a lasso that violates an instance of a claim:

    1. Choose the quotient.  A permutation must preserve each proposition, so the elements that the
       claim names are fixed.  "For every `p`, `p` is eventually served" names them all, which would
       leave no symmetry.  So it is split into its conjuncts, and of those that are permutations of
       each other only one is checked: here the one for `p0`, with only `p0` fixed.
    2. Search the product (see `product`): first for a node in which the run may stutter forever,
       then for a fair accepting SCC.
    3. Unroll the result to real states, by undoing the permutations on its arcs.

Step 3 is the last section of this file.  Let two processes pass a token, so that the quotient is
the node `holder = p0` with a self-loop that swaps them.  One lap is a cycle of the quotient, but it
ends in the real state `holder = p1`.  A second lap closes the real cycle.

`QuotientLassoFinder` does all this in CPython.  Its subclass `NativeFirstFinder` asks compiled code
first, which can show that there is no lasso, but builds none.
"""

from __future__ import annotations

import sys
from collections.abc import Callable, Hashable, Iterable, Iterator, Sequence
from contextlib import suppress
from functools import partial
from heapq import heappop, heappush
from itertools import accumulate, chain, count
from typing import Final, NamedTuple, NoReturn

from modelcheck.engines.native.abi.bailouts import NeedsPythonEngine, Unsupported
from modelcheck.engines.options import Options
from modelcheck.engines.python import temporal_claims
from modelcheck.engines.python.choice_enumeration import InternedState
from modelcheck.engines.python.fairness import FairnessConstraint, FairnessEvaluator
from modelcheck.engines.python.parameter_domains import Arguments
from modelcheck.engines.python.temporal_claims import ground_or_reject
from modelcheck.engines.python.value_conversion import to_value
from modelcheck.engines.symmetry_group import is_orbit_minimum
from modelcheck.limits import Deadline
from modelcheck.liveness.automata.conjuncts import conjuncts, restrict
from modelcheck.liveness.automata.graph import StateLasso
from modelcheck.liveness.automata.lasso import StemDag
from modelcheck.liveness.checker import check_liveness
from modelcheck.liveness.lasso_finder import LassoResult
from modelcheck.liveness.native.kernel_struct import LETTER_BITS
from modelcheck.liveness.quotient.graph import NeedsFullGraph, Quotient
from modelcheck.liveness.quotient.native import NativeQuotient
from modelcheck.liveness.quotient.order_check import OrderCheck
from modelcheck.liveness.quotient.product import (
    Arc,
    FairnessTerms,
    QuotientProduct,
    nearest_fair_scc,
)
from modelcheck.liveness.quotient.terms import Renaming, Term, compose, inverse, orbit, rename
from modelcheck.liveness.result import LivenessResult
from modelcheck.passes.temporal_analysis import ANY_BEHAVIOUR, witness_claim
from modelcheck.results.verdict import Reason
from modelcheck.semantics import ltl
from modelcheck.semantics.interpreter.environment import EvaluationError
from modelcheck.semantics.trace import binding_values
from modelcheck.source.diagnostic import InternalError

_MAX_CLOSING_STATES: Final = 2000
"""The real states that are searched for a short way back to the start of a cycle."""

_PREFIXES: Final = tuple(1 << bits for bits in range(9, 20))
"""A cycle that is known to exist is sought among this many first nodes, in turn."""


def check_on_quotient(
    quotient: Quotient,
    options: Options,
    stopped: Reason | None,
    deadline: Deadline,
    order_check: OrderCheck | None = None,
    native: NativeQuotient | None = None,
) -> LivenessResult:
    """Return the verdicts of `check_liveness`, without building the full graph.

    Without `order_check`, an evaluation error that depends on iteration order can be missed.
    Requires: no fair refinement is selected.
    Raises: `NeedsFullGraph`, also for an evaluation error; one of `STOP_EXCEPTIONS`.
    """
    new_finder = QuotientLassoFinder if native is None else partial(NativeFirstFinder, native)
    finder = deadline.run_with_limits(lambda: new_finder(quotient, order_check))
    cut_starts = quotient.fixing(()).cut_starts
    return check_liveness(
        quotient.system, finder.states, lambda: cut_starts, options, stopped, deadline, finder
    )


class _RealStates:
    """A `StateGraph` of some initial states and the states of the lassos found, without edges."""

    def __init__(self, starts: Iterable[InternedState]) -> None:
        self._states = [*starts]
        self.starts = range(len(self._states))

    def __len__(self) -> int:
        return len(self._states)

    def add(self, states: Sequence[InternedState]) -> list[int]:
        """Return new ids for the states of a trace.  Equal states within it share an id."""
        distinct = dict.fromkeys(states)
        ids = {state: state_id for state_id, state in enumerate(distinct, len(self._states))}
        self._states += ids
        return [ids[state] for state in states]

    def state(self, state_id: int, /) -> InternedState:
        return self._states[state_id]

    def successors(self, _: int, /) -> NoReturn:
        raise NeedsFullGraph

    def path(self, _: int, /) -> NoReturn:
        raise NeedsFullGraph


class _Stem:
    """The `ProductGraph` of one path, whose nodes are its positions."""

    def __init__(self, states: Sequence[int]) -> None:
        self._states = states

    def state(self, node: int, /) -> int:
        return self._states[node]

    def successors(self, node: int, /) -> Sequence[int]:
        return (node + 1,)


class QuotientLassoFinder:
    """Implements `LassoFinder`. It decides all fairness constraints at once, active or not."""

    def __init__(self, quotient: Quotient, order_check: OrderCheck | None = None) -> None:
        self._quotient, self._order_check = quotient, order_check
        graph = quotient.fixing(())
        self.states = _RealStates(graph.states[start] for start in graph.starts)
        """The states to which the ids in all results refer."""
        self._system = quotient.system
        self._claims = {
            claim.name: claim for claim in (*self._system.program.module.temporal, ANY_BEHAVIOUR)
        }
        self._latest_instance: temporal_claims.TemporalInstance | None = None
        self._latest_products: list[QuotientProduct] = []
        """The checker asks several questions about one instance, so its products are kept."""
        self._fair: FairnessTerms | None = None

    def find(
        self,
        instance: temporal_claims.TemporalInstance,
        _: Sequence[FairnessConstraint],
        fairness: FairnessEvaluator,
        *,
        needs_cycle: bool = False,
    ) -> LassoResult:
        """Return a violating lasso; one that stutters is preferred, and is a shortest such."""
        products, fair, blocking = self._products(instance), self._terms(fairness), set[str]()
        stems = [
            _unroll_stem(product, end)
            for product in products
            if not needs_cycle and (end := _nearest_fair_end(product, fair, blocking)) is not None
        ]
        if stems:
            stem = min(stems, key=len)
            return LassoResult(self._lasso(stem, len(stem) - 1), frozenset())
        for product in products:
            if (scc := nearest_fair_scc(product, fair, blocking)) is not None:
                return LassoResult(self._lasso(*_unroll_lasso(product, fair, scc)), frozenset())
        return LassoResult(None, frozenset(blocking))

    def _lasso(self, states: Sequence[InternedState], loop: int) -> StateLasso:
        return StateLasso(tuple(self.states.add(states)), loop)

    def fair_states(
        self,
        instance: temporal_claims.TemporalInstance,
        _: Sequence[FairnessConstraint],
        fairness: FairnessEvaluator,
        _size: int,
    ) -> list[int] | None:
        """Return an empty sample if there is a fair lasso: no constraint remains to be added."""
        fair = self._terms(fairness)
        has_lasso = any(
            _nearest_fair_end(product, fair, set()) is not None
            or nearest_fair_scc(product, fair, set())
            for product in self._products(instance)
        )
        return [] if has_lasso else None

    def bad_prefix(self, instance: temporal_claims.TemporalInstance) -> list[int] | None:
        """Return a shortest trace from which at most one step violates the claim for good."""
        ends = ((product, product.bad_prefix_end()) for product in self._products(instance))
        stems = [_unroll_stem(product, end) for product, end in ends if end is not None]
        return self.states.add(min(stems, key=len)) if stems else None

    def stem_dag(self, lasso: StateLasso) -> StemDag:
        """Return the lasso's own stem as the only one."""
        return StemDag(_Stem(lasso.states), range(lasso.loop + 2), lambda _: 1)

    def satisfiable_propositions(
        self, _: temporal_claims.TemporalInstance, ground: ltl.GroundFormula, /
    ) -> int:
        """Scan the positions for one proposition of each orbit, until it holds."""

        def scan(alone: ltl.GroundFormula) -> bool:
            positions = self._quotient.fixing(alone.named_values).positions()
            return any(self._interpret(alone, *position) for position in positions)

        return self._satisfiable(ground, scan)

    def _satisfiable(
        self, ground: ltl.GroundFormula, scan: Callable[[ltl.GroundFormula], int]
    ) -> int:
        """Return the mask of the propositions that hold somewhere; `scan` decides one alone."""
        is_satisfiable: dict[Hashable, int] = {}
        satisfiable = 0
        for bit, atom in enumerate(ground.conditions):
            alone = ltl.GroundFormula(ltl.Proposition(0), (atom,))
            if (key := orbit_key(alone, self._quotient)) not in is_satisfiable:
                is_satisfiable[key] = scan(alone)
            satisfiable |= is_satisfiable[key] << bit
        return satisfiable

    def nonempty_constraints(
        self, constraints: Sequence[FairnessConstraint]
    ) -> list[FairnessConstraint]:
        """Return the constraints of which a permutation is enabled in some representative."""
        graph, encoder = self._quotient.fixing(()), self._quotient.encoder
        fair = self._terms(FairnessEvaluator(self._system, self._system.predicates))
        generators = [*chain.from_iterable(map(encoder.generators, graph.classes))]
        pending = set(map(fair.term, constraints))
        for node in graph.nodes():
            for term in fair.enabled(graph.states[node]):
                if term in pending:
                    pending.difference_update(orbit(term, generators))
            if not pending:
                break
        return [constraint for constraint in constraints if fair.term(constraint) not in pending]

    def is_representative_binding(self, arguments: Arguments) -> bool:
        """Return whether the binding is the least of its orbit; the others are symmetric."""
        return is_orbit_minimum(tuple(map(to_value, arguments)), self._quotient.liveness_group)

    def split(
        self, instance: temporal_claims.TemporalInstance
    ) -> list[temporal_claims.TemporalInstance]:
        """Return the instance itself: `_products` has a product for each conjunct."""
        return [instance]

    def _terms(self, fairness: FairnessEvaluator) -> FairnessTerms:
        if self._fair is None or self._fair.evaluator is not fairness:
            self._fair = FairnessTerms(fairness, self._quotient.encoder, self._order_check)
        return self._fair

    def _products(self, instance: temporal_claims.TemporalInstance) -> list[QuotientProduct]:
        """Return products of which one accepts a fair run exactly if the instance is violated."""
        if self._latest_instance is not instance:
            self._latest_products = self._build_products(instance)
            self._latest_instance = instance
        return self._latest_products

    def _build_products(self, instance: temporal_claims.TemporalInstance) -> list[QuotientProduct]:
        claim, quotient = self._claims[instance.name], self._quotient
        binding = self._system.to_binding(claim.parameters, instance.arguments)
        ground = ground_or_reject(witness_claim(claim, instance.premise), binding)
        check = None
        if self._order_check and instance.premise is None and claim is not ANY_BEHAVIOUR:
            check = self._order_check.for_claim(claim.name, binding)
        arguments = binding_values(binding)
        named = quotient.elements(ground.named_values)
        if named <= quotient.elements(arguments):  # it is enough to fix the arguments
            label = instance.evaluate_propositions
            return [QuotientProduct(quotient.fixing(arguments), instance.formula, label, check)]
        # The formula ranges over a sort, and a permutation must preserve each proposition.
        return [
            QuotientProduct(
                quotient.fixing(conjunct.named_values),
                conjunct.formula,
                partial(self._interpret, conjunct),
                check,
            )
            for conjunct in _distinct_conjuncts(ground, quotient)
        ]

    def _interpret(
        self, ground: ltl.GroundFormula, before: InternedState, after: InternedState
    ) -> int:
        try:
            return temporal_claims.interpret_atoms(self._system, ground, before, after)
        except EvaluationError:
            raise NeedsFullGraph from None


class NativeFirstFinder(QuotientLassoFinder):
    """Runs CPython only to build a counterexample, or where native code gives up."""

    def __init__(
        self, native: NativeQuotient, quotient: Quotient, order_check: OrderCheck | None = None
    ) -> None:
        super().__init__(quotient, order_check)
        self._native = native

    def find(
        self,
        instance: temporal_claims.TemporalInstance,
        _: Sequence[FairnessConstraint],
        fairness: FairnessEvaluator,
        *,
        needs_cycle: bool = False,
    ) -> LassoResult:
        with suppress(NeedsPythonEngine, Unsupported):
            native, parts = self._native, self._parts(instance)
            used = native.sufficient_fairness(parts, fairness, needs_cycle=needs_cycle)
            if used is not None:
                return LassoResult(None, used)
            # A lasso may be left.  One that stutters is preferred, and the base class finds that.
            is_cycle = needs_cycle or not any(native.may_stutter(part, fairness) for part in parts)
            if is_cycle and (lasso := self._shallow_lasso(instance, fairness)) is not None:
                return LassoResult(lasso, frozenset())
        return super().find(instance, (), fairness, needs_cycle=needs_cycle)

    def _shallow_lasso(
        self, instance: temporal_claims.TemporalInstance, fairness: FairnessEvaluator
    ) -> StateLasso | None:
        """Search ever larger prefixes of the products, to spare CPython building them whole."""
        fair = self._terms(fairness)
        for size in _PREFIXES:
            for product in self._products(instance):
                if scc := nearest_fair_scc(product, fair, set(), size):
                    return self._lasso(*_unroll_lasso(product, fair, scc))
        return None

    def fair_states(
        self,
        instance: temporal_claims.TemporalInstance,
        _: Sequence[FairnessConstraint],
        fairness: FairnessEvaluator,
        _size: int,
    ) -> list[int] | None:
        with suppress(NeedsPythonEngine, Unsupported):
            # Nothing validates this lasso, so a sample of its SCC is not enough.
            parts = self._parts(instance)
            used = self._native.sufficient_fairness(parts, fairness, sample_size=sys.maxsize)
            return [] if used is None else None
        return super().fair_states(instance, (), fairness, _size)

    def bad_prefix(self, instance: temporal_claims.TemporalInstance) -> list[int] | None:
        with suppress(NeedsPythonEngine, Unsupported):
            if not any(map(self._native.has_bad_prefix, self._parts(instance))):
                return None
        return super().bad_prefix(instance)

    def satisfiable_propositions(
        self, instance: temporal_claims.TemporalInstance, ground: ltl.GroundFormula
    ) -> int:
        with suppress(NeedsPythonEngine, Unsupported):
            return self._satisfiable(self._ground(instance), self._native.label)
        return super().satisfiable_propositions(instance, ground)

    def nonempty_constraints(
        self, constraints: Sequence[FairnessConstraint]
    ) -> list[FairnessConstraint]:
        with suppress(NeedsPythonEngine, Unsupported):
            return self._native.nonempty_constraints(constraints)
        return super().nonempty_constraints(constraints)

    def _ground(self, instance: temporal_claims.TemporalInstance) -> ltl.GroundFormula:
        claim = {**self._claims, **self._native.predicates.claims}[instance.name]
        binding = self._system.to_binding(claim.parameters, instance.arguments)
        return ground_or_reject(witness_claim(claim, instance.premise), binding)

    def _parts(self, instance: temporal_claims.TemporalInstance) -> list[ltl.GroundFormula]:
        return _distinct_conjuncts(self._ground(instance), self._quotient)


def _nearest_fair_end(
    product: QuotientProduct, fair: FairnessTerms, blocking: set[str]
) -> int | None:
    """Return the nearest node in which stuttering forever is fair and violates the claim."""
    for node in filter(product.accepts_stuttering, product.nodes()):
        # To stutter forever is fair only where no constraint is enabled.
        first = next(iter(fair.enabled(product.state(node)).values()), None)
        if first is None:
            return node
        blocking.add(first.name)
    return None


# --- Split a ground formula into conjuncts, each of which names fewer elements than the whole.


def _distinct_conjuncts(ground: ltl.GroundFormula, quotient: Quotient) -> list[ltl.GroundFormula]:
    """Return the conjuncts of a formula, without those that are permutations of an earlier one."""
    distinct: dict[Hashable, ltl.GroundFormula] = {}
    for part in _conjuncts(ground.formula):
        whole = restrict(ground, part)
        # Each conjunct costs a product, so only one that cannot be compiled is split further.
        for conjunct in conjuncts(whole) if len(whole.conditions) > LETTER_BITS else (whole,):
            distinct.setdefault(orbit_key(conjunct, quotient), conjunct)
    return [*distinct.values()]


def orbit_key(ground: ltl.GroundFormula, quotient: Quotient) -> Hashable:
    """Return a key that two formulas share only if a symmetry maps one to the other."""
    term = quotient.encoder.encode(ground.named_values)
    renaming = quotient.encoder.minimising(term, quotient.fixing(()).classes)
    atoms = tuple(
        (condition.condition, tuple(dict(condition.names))) for condition in ground.conditions
    )
    return ground.formula, atoms, rename(term, renaming)


def _conjuncts(formula: ltl.Formula) -> Iterator[ltl.Formula]:
    match formula:
        case ltl.Conjunction(of=parts):
            for part in parts:
                yield from _conjuncts(part)
        # `(a or b) implies c` is `(a implies c) and (b implies c)`.
        case ltl.Implies(first=ltl.Disjunction(of=cases), then=then):
            for case in cases:
                yield from _conjuncts(ltl.Implies(case, then))
        case _:
            yield formula


# --- Unroll paths and fair SCCs of the annotated quotient into real executions.


class _Position(NamedTuple):
    """A real state: `frame` maps it to the state of the product node.

    Along a path, `frame` is the composition of the renamings on the arcs so far.
    """

    node: int
    frame: Renaming

    def after(self, arc: Arc) -> _Position:
        return _Position(arc.target, compose(self.frame, arc.edge.renaming))


def _unroll_stem(product: QuotientProduct, node: int) -> list[InternedState]:
    """Return the states of a shortest real trace into the orbit of a node."""
    return [_real_state(product, position) for position in _stem(product, node)]


def _unroll_lasso(
    product: QuotientProduct, fair: FairnessTerms, scc: frozenset[int]
) -> tuple[list[InternedState], int]:
    """Return the states of a real fair accepting lasso, and the index at which its cycle starts.

    Requires: `scc` is a result of `nearest_fair_scc`.
    """
    *stem, start = _stem(product, min(scc))
    cycle = _CycleBuilder(product, fair, scc, start).fair_cycle()
    states = [_real_state(product, position) for position in stem]
    # Roll the cycle back over a stem that ends as the cycle does.
    while states and states[-1] == cycle[-1]:
        cycle = [states.pop(), *cycle[:-1]]
    return [*states, *cycle], len(states)


def _stem(product: QuotientProduct, node: int) -> list[_Position]:
    start, arcs = product.stem(node)
    return _follow(_Position(start, product.graph.quotient.encoder.identity), arcs)


def _follow(start: _Position, arcs: Iterable[Arc]) -> list[_Position]:
    return [*accumulate(arcs, _Position.after, initial=start)]


def _real_state(product: QuotientProduct, position: _Position) -> InternedState:
    return product.graph.quotient.permute(product.state(position.node), inverse(position.frame))


class _CycleBuilder:
    """Extends a walk in an SCC until closing it gives a fair accepting cycle.

    The walk first visits each acceptance set.  It is then closed, unrolled, and tested against the
    real fairness constraints.  For each that it violates, the walk goes on to an arc that takes the
    constraint or, for a weak one, starts where it is disabled.  The SCC is fair, so that arc
    exists.  The walk only grows, so a constraint that it has met stays met.
    """

    def __init__(
        self, product: QuotientProduct, fair: FairnessTerms, scc: frozenset[int], start: _Position
    ) -> None:
        self._product, self._fair, self._scc, self._start = product, fair, scc, start
        self._quotient = product.graph.quotient
        self._walk: list[Arc] = []

    def fair_cycle(self) -> list[InternedState]:
        """Return the real states of the cycle, without a repeat of the first at the end."""
        # Any arc comes first, so that the cycle is not empty.
        self._visit((), lambda _, __: True)
        for bit in range(self._product.acceptance_mask.bit_length()):
            self._visit((), lambda arc, _, bit=bit: bool(arc.acceptance >> bit & 1))
        while True:
            positions = _follow(self._start, self._closed_walk())[:-1]
            states = [_real_state(self._product, position) for position in positions]
            violated, length = self._fair.evaluator.violated_constraints(states, 0), len(self._walk)
            if not violated:
                return states
            for constraint in violated:
                self._satisfy(constraint)
            if len(self._walk) == length:
                message = "a cycle of the quotient does not unroll to a fair one"
                raise InternalError(message)

    def _satisfy(self, constraint: FairnessConstraint) -> None:
        def is_goal(arc: Arc, term: Term) -> bool:
            state = self._product.state(arc.source)
            if constraint.kind == "weak" and term not in self._fair.enabled(state):
                return True
            return term in self._fair.taken(state, arc.edge.after)

        self._visit(self._fair.term(constraint), is_goal)

    def _visit(self, term: Term, is_goal: Callable[[Arc, Term], bool]) -> None:
        """Extend the walk to a goal on the thread of a real term, unless it has met one.

        `is_goal` gets an arc, and the term as the arc's source names it.  A goal that concerns no
        constraint has the empty term.
        """
        node, term = self._start.node, rename(term, self._start.frame)
        for arc in self._walk:
            if is_goal(arc, term):
                return
            node, term = arc.target, rename(term, arc.edge.renaming)
        self._walk += self._shortest_path(node, term, is_goal)

    def _shortest_path(
        self, node: int, term: Term, is_goal: Callable[[Arc, Term], bool]
    ) -> list[Arc]:
        """Return the arcs up to and including the nearest goal, renaming `term` along the way."""
        queue, seen = [(node, term, list[Arc]())], {(node, term)}
        for source, name, path in queue:
            for arc in self._arcs(source):
                if is_goal(arc, name):
                    return [*path, arc]
                if (following := (arc.target, rename(name, arc.edge.renaming))) not in seen:
                    seen.add(following)
                    queue.append((*following, [*path, arc]))  # a BFS queue
        message = "a thread of a fair SCC meets no goal"
        raise InternalError(message)

    def _arcs(self, node: int) -> list[Arc]:
        return [arc for arc in self._product.arcs[node] if arc.target in self._scc]

    def _closed_walk(self) -> list[Arc]:
        """Return an extension of the walk that ends in the real state where it starts."""
        start, end = self._start, _follow(self._start, self._walk)[-1]
        if (way_back := self._search_way_back(end)) is not None:
            return [*self._walk, *way_back]
        # A cycle of the quotient permutes the state, and some power of that is the identity.
        lap = [*self._walk]
        if end.node != start.node:
            lap += self._shortest_path(end.node, (), lambda arc, _: arc.target == start.node)
        laps, end = 1, _follow(start, lap)[-1]
        while self._identify(end) != self._identify(start):
            laps, end = laps + 1, _follow(end, lap)[-1]
        return lap * laps

    def _search_way_back(self, end: _Position) -> list[Arc] | None:
        """Search real states, first those in which the fewest elements differ from the start.

        This can close the walk in fewer steps than repeating it.  The result is `None` if the
        search gives up.
        """
        goal, wanted = self._identify(self._start), self._signatures(self._start)
        order, seen = count(), set[tuple[int, Term]]()
        heap = [(0, next(order), end, list[Arc]())]
        while heap and len(seen) < _MAX_CLOSING_STATES:
            *_, position, path = heappop(heap)
            if (key := self._identify(position)) == goal:
                return path
            if key not in seen:
                seen.add(key)
                for arc in self._arcs(position.node):
                    after = position.after(arc)
                    pairs = zip(self._signatures(after), wanted, strict=True)
                    distance = sum(found != expected for found, expected in pairs)
                    heappush(heap, (distance, next(order), after, [*path, arc]))
        return None

    def _identify(self, position: _Position) -> tuple[int, Term]:
        """Return a key that is equal for positions with the same node and the same real state."""
        term = self._quotient.structure(self._product.state(position.node)).term
        return position.node, rename(term, inverse(position.frame))

    def _signatures(self, position: _Position) -> Sequence[int]:
        """Return a hash of what the real state says of each element."""
        signatures = self._quotient.structure(self._product.state(position.node)).signatures
        return [signatures[image] for image in position.frame]
