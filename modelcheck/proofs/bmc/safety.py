"""Incremental bounded model checking of safety claims and covers (Biere et al. 1999).

One solver unrolls the system a step at a time, so the first trace found is a shortest one.

Protocol steps mostly commute.  With symbolic parameters and free interleaving, the solver spends
nearly all its time on equivalent orders.  So each binding has its own transition
(`proofs/one_size/encoding/`), and:

- Peephole partial-order reduction fixes one order for independent steps.
- Constant variables are eliminated.  They are a greatest fixpoint, computed after random walks have
  removed most candidates.
- A selected transition implies its updates, and a variable changes only if a transition that writes
  it is selected.  Unit propagation sees through such implications, unlike chains of if-then-else.
- The incremental `QF_FD` solver checks all claims together, and separates them only after a
  satisfiable answer.

Rejected: parallel steps lose the shortest counterexamples.

Algorithm: peephole partial-order reduction (Wang, Yang, Kahlon and Gupta, TACAS 2008).

Source: A. Biere, A. Cimatti, E. Clarke and Y. Zhu, "Symbolic model checking without BDDs", TACAS
1999.
"""

from __future__ import annotations

from collections.abc import Callable
from dataclasses import dataclass, field
from functools import cached_property

from modelcheck.ir.claims import ClaimKind
from modelcheck.limits import Deadline, stop_reason
from modelcheck.proofs.one_size.encoding.quantifier_expansion import free_constant_ids
from modelcheck.proofs.one_size.encoding.transition_system import SymbolicSystem, Transition
from modelcheck.proofs.one_size.encoding.unrolling import Unrolling
from modelcheck.proofs.one_size.values.algebra import EncodingError
from modelcheck.proofs.smt import cancellation
from modelcheck.proofs.smt import terms as smt
from modelcheck.proofs.smt.cancellation import CancellationCheck, never_cancel, translate_z3_errors
from modelcheck.proofs.smt.solver import Sat, Solver, Unknown, Unsat
from modelcheck.proofs.smt.terms import Formula, Term
from modelcheck.results.verdict import Reason
from modelcheck.semantics.trace import NO_INITIAL_STATE, Binding, Step, Trace
from modelcheck.source.frozen import frozen

_EVALUATION = ClaimKind.EVALUATION
_ERROR_PLACEHOLDER = "an evaluation error"
"""The placeholder for an error message until the trace is replayed."""


@frozen(slots=True)
class BmcOptions:
    """The depth bound and the claims to check (`None` for all).

    Without `keep_going` the search stops at the first violation.
    """

    depth: int
    names: frozenset[str] | None = None
    keep_going: bool = False
    on_counterexample: Callable[[Counterexample], None] = lambda _: None
    """Receives each violation at once, unless it is an evaluation error."""
    uses_possible: bool = False
    """Whether a claim may ask if an action is enabled, even in a state outside the constraints."""


@frozen(slots=True)
class Counterexample:
    """A shortest trace that violates a claim or reaches a cover, for this binding."""

    name: str
    kind: ClaimKind
    trace: Trace
    binding: Binding
    raiser: str | None = None
    """The claim that raises, if the evaluation error is not in an action."""


@frozen(slots=True)
class BmcResult:
    """The result of checking all traces of up to `depth` steps.

    `complete` means that no longer trace exists, `is_empty` that there is no initial state.
    `stopped` is why the search ended early, and `solver_message` z3's explanation.  `unchecked`
    lists the implicit claims that are not encodable.
    """

    stopped: Reason | None
    depth: int = 0
    complete: bool = False
    is_empty: bool = False
    solver_message: str = ""
    counterexamples: tuple[Counterexample, ...] = ()
    witnesses: tuple[Counterexample, ...] = ()
    unchecked: tuple[str, ...] = ()
    raises_outside: bool = False
    """Whether `possible` may have been asked of a step that raises outside the constraints."""

    @property
    def errors(self) -> list[Counterexample]:
        """The counterexamples that end in an evaluation error."""
        return [found for found in self.counterexamples if found.kind is _EVALUATION]


@frozen(slots=True, eq=False)
class _Query:
    """A condition to search for in a state or, with `over_steps`, in the step into it."""

    name: str
    kind: ClaimKind
    cases: tuple[tuple[Binding, Formula], ...]
    over_steps: bool = False
    raiser: str | None = None
    """The claim whose evaluation error this query looks for, if any."""
    needs_constraints: bool = False
    """Whether the query applies only to states that satisfy the constraints."""


@dataclass(eq=False)
class _BmcSearch:
    """The state of a BMC run: the solver, the pending queries and the results so far."""

    system: SymbolicSystem
    unrolling: Unrolling
    solver: Solver
    pending: list[_Query]
    options: BmcOptions
    counterexamples: list[Counterexample] = field(default_factory=list[Counterexample])
    witnesses: list[Counterexample] = field(default_factory=list[Counterexample])
    depth: int = 0
    """The greatest trace length that has been fully checked."""
    is_empty: bool = False
    """Whether there is no initial state."""
    error_free_depth: int = -1
    """The last depth from which no step can raise."""
    raises_outside: bool = False

    def check_depth(self, length: int) -> Unknown | None:
        """Check the pending queries at the end of traces of `length` steps."""
        unknown = self._check_queries(length, over_steps=True) if length else None
        if self.should_stop:
            return None
        if length > 1 and not self.system.claims_of_kind(ClaimKind.CONSTRAINT):
            # Step claims were checked in every order; the reduction preserves reachable states.
            self.solver.add(self.unrolling.at_frame(self.reduction_constraint, length - 2))
        return unknown or self._check_state_queries(length)

    def _check_state_queries(self, length: int) -> Unknown | None:
        """Check state queries and step errors in one solver call, which is usually unsat."""
        while not self.should_stop:
            selected = [query for query in self.pending if not query.over_steps]
            any_query = smt.disj_all(self._encode_query(query, length) for query in selected)
            match self.solver.check(smt.disj(any_query, self._encode_step_error(length))):
                case Unsat():
                    self.solver.add(smt.neg(any_query))
                    self.error_free_depth = length
                    return None
                case Unknown() as unknown:
                    return unknown
                case Sat(model):
                    if not self._record_satisfied_queries(selected, model, length):
                        return self._check_queries(length, over_steps=False)  # a step raises
        return None

    def _encode_step_error(self, length: int) -> Formula:
        if self.has_error:
            return False
        return smt.conj(
            self.unrolling.constraints_at(length),
            self.unrolling.at_frame(self.system.raises, length),
        )

    @cached_property
    def reduction_constraint(self) -> Formula:
        """The partial-order reduction constraint on two consecutive steps."""
        return _peephole_constraint(self.system)

    def _check_queries(self, length: int, *, over_steps: bool) -> Unknown | None:
        while not self.should_stop and (
            selected := [query for query in self.pending if query.over_steps is over_steps]
        ):
            # One call for all queries, since it is usually unsat.
            any_query = smt.disj_all(self._encode_query(query, length) for query in selected)
            match self.solver.check(any_query):
                case Unknown() as unknown:
                    return unknown
                case Unsat():
                    self.solver.add(smt.neg(any_query))
                    return None
                case Sat(model):
                    self._record_satisfied_queries(selected, model, length)
        return None

    def check_step_errors(self, length: int) -> Unknown | None:
        """Search for an evaluation error in step `length + 1`."""
        if self.error_free_depth == length:
            return None
        answer = self.solver.check(self._encode_step_error(length))
        if isinstance(answer, Sat):
            trace = self.unrolling.decode_trace(answer.model, length + 1, _ERROR_PLACEHOLDER)
            self._record_error(trace, None)
        return answer if isinstance(answer, Unknown) else None

    def check_init(self) -> Unknown | None:
        """Search for an evaluation error in `@init`, then check that an initial state exists."""
        raises = self.unrolling.at_frame(self.system.init_transition.raises, 0)
        answer = self.solver.check(raises)
        if isinstance(answer, Unknown):
            return answer
        if isinstance(answer, Sat):
            self._record_error(Trace((Step(None, (), (), None, _ERROR_PLACEHOLDER),)), None)
        self.solver.add(self.unrolling.at_frame(self.system.init, 0))
        answer = self.solver.check()
        self.is_empty = isinstance(answer, Unsat)
        if self.is_empty and not self.counterexamples:
            self._record_error(Trace((NO_INITIAL_STATE,)), None)
        return answer if isinstance(answer, Unknown) else None

    def _encode_query(self, query: _Query, length: int) -> Formula:
        return smt.disj_all(formula for _, formula in self._encode_query_cases(query, length))

    def _encode_query_cases(self, query: _Query, length: int) -> list[tuple[Binding, Formula]]:
        frame = length - 1 if query.over_steps else length
        within = self.unrolling.constraints_at(length) if query.needs_constraints else True
        cases = ((binding, self.unrolling.at_frame(case, frame)) for binding, case in query.cases)
        return [(binding, smt.conj(within, case)) for binding, case in cases]

    def _record_satisfied_queries(self, selected: list[_Query], model: Term, length: int) -> bool:
        """Record every query that `model` satisfies; return whether there was one."""
        pending_before = len(self.pending)
        for query in selected:
            cases = self._encode_query_cases(query, length)
            true = [binding for binding, case in cases if smt.is_true_in(model, case)]
            if true:
                self._record_trace(query, self.unrolling.decode_trace(model, length), true[0])
        return len(self.pending) < pending_before

    def _record_trace(self, query: _Query, trace: Trace, binding: Binding) -> None:
        self.pending.remove(query)
        found = Counterexample(query.name, query.kind, trace, binding)
        if query.kind is ClaimKind.COVER:
            self.witnesses.append(found)
            # A reached cover is no longer evaluated, so its errors no longer count.
            self.pending = [other for other in self.pending if other.raiser != query.name]
        elif query.raiser is None:
            self.counterexamples.append(found)
            self.options.on_counterexample(found)
        else:
            self._record_error(trace, query.raiser, binding)

    def _record_error(self, trace: Trace, raiser: str | None, binding: Binding = ()) -> None:
        """Record at most one evaluation error per claim, and one for all actions together."""
        if not any(
            counterexample.kind is _EVALUATION and counterexample.raiser == raiser
            for counterexample in self.counterexamples
        ):
            name = _EVALUATION.value
            self.counterexamples.append(Counterexample(name, _EVALUATION, trace, binding, raiser))

    @property
    def should_stop(self) -> bool:
        """Whether a violation has ended the search."""
        return bool(self.counterexamples) and not self.options.keep_going

    @property
    def has_error(self) -> bool:
        """Whether an evaluation error has been found."""
        return any(counterexample.kind is _EVALUATION for counterexample in self.counterexamples)


def run_bmc(
    system: SymbolicSystem,
    options: BmcOptions,
    deadline: Deadline,
    on_depth: Callable[[int], None] = lambda _: None,
    check_cancelled: CancellationCheck = never_cancel,
) -> BmcResult:
    """Run bounded model checking, shortest traces first.

    `on_depth` is called before each length is searched; `check_cancelled` may cancel the search.
    """
    queries, unchecked = _build_queries(system, options.names)
    search = _BmcSearch(system, Unrolling(system), Solver(deadline, finite=True), queries, options)
    try:
        with translate_z3_errors(deadline.is_out_of_memory):
            unknown, complete = _search_to_depth(search, on_depth, check_cancelled)
    except cancellation.CANCELLATIONS as error:
        unknown, complete = Unknown(stop_reason(error), ""), False
    stopped = None
    if unknown is not None:
        stopped = unknown.reason
    elif not complete:
        stopped = Reason.STOPPED if search.should_stop else Reason.DEPTH
    return BmcResult(
        depth=search.depth,
        complete=complete,
        is_empty=search.is_empty,
        stopped=stopped,
        solver_message="" if unknown is None else unknown.message,
        counterexamples=tuple(search.counterexamples),
        witnesses=tuple(search.witnesses),
        unchecked=unchecked,
        raises_outside=search.raises_outside,
    )


def _search_to_depth(
    search: _BmcSearch, on_depth: Callable[[int], None], check_cancelled: CancellationCheck
) -> tuple[Unknown | None, bool]:
    """Return why the search was cut short, if it was, and whether no longer trace exists."""
    system, unrolling, options = search.system, search.unrolling, search.options
    was_pruned = False
    unknown = search.check_init()
    if search.is_empty:
        return None, True
    for length in range(options.depth + 1):
        on_depth(length)
        unknown = unknown or search.check_depth(length)
        if unknown is not None:
            return unknown, False
        if search.should_stop:
            break
        search.depth = length
        if length == options.depth:
            break
        check_cancelled()
        is_outside = smt.neg(unrolling.constraints_at(length))
        outside = search.solver.check(is_outside)
        if isinstance(outside, Unknown):
            return outside, False
        was_pruned = was_pruned or isinstance(outside, Sat)
        if isinstance(outside, Sat) and options.uses_possible:
            raising = search.solver.check(is_outside, unrolling.at_frame(system.raises, length))
            search.raises_outside |= not isinstance(raising, Unsat)
        unknown = search.check_step_errors(length)
        if search.should_stop:
            break
        check_cancelled()
        search.solver.add(
            smt.conj(unrolling.constraints_at(length), unrolling.at_frame(system.step, length))
        )
        check_cancelled()
        answer = unknown or search.solver.check()
        if isinstance(answer, Unknown):
            return answer, False
        if isinstance(answer, Unsat):
            # No longer trace exists.  That proves the claims only if no constraint cut one off.
            return Unknown(Reason.CONSTRAINT, "") if was_pruned else None, not was_pruned
    return None, False


def _build_queries(
    system: SymbolicSystem, names: frozenset[str] | None
) -> tuple[list[_Query], tuple[str, ...]]:
    """Return the queries for the selected claims, and the unencodable implicit claims."""
    queries: list[_Query] = []
    for encoded in system.claims:
        claim, instances = encoded.claim, encoded.instances
        is_constraint = claim.kind is ClaimKind.CONSTRAINT
        if not (is_constraint or claim.kind.is_safety or claim.kind is ClaimKind.COVER):
            continue
        if not is_constraint and names is not None and claim.name not in names:
            continue
        is_cover = claim.kind is ClaimKind.COVER
        if raises := encoded.error_cases:
            name = _EVALUATION.value
            queries.append(_Query(name, _EVALUATION, raises, claim.over_steps, claim.name))
        if not is_constraint:
            cases: list[tuple[Binding, Formula]] = []
            for instance in instances:
                is_hit = instance.holds if is_cover else smt.neg(instance.holds)
                cases.append((instance.binding, smt.conj(is_hit, smt.neg(instance.raises))))
            queries.append(_Query(claim.name, claim.kind, tuple(cases), claim.over_steps))
    try:
        return queries + _deadlock_query(system, names), ()
    except EncodingError:
        return queries, (ClaimKind.DEADLOCK.value,)


def _deadlock_query(system: SymbolicSystem, names: frozenset[str] | None) -> list[_Query]:
    """Return the queries about non-final states with no successor and no step that raises.

    Raises: `EncodingError` if the actions have too many arguments and choices to enumerate.
    """
    finals = system.claims_of_kind(ClaimKind.FINAL)
    raising = [(encoded, encoded.error_cases) for encoded in finals]
    is_selected = names is None or ClaimKind.DEADLOCK.value in names
    if not is_selected and not any(cases for _, cases in raising):
        return []
    final = smt.disj_all(encoded.holds_for_all_bindings for encoded in finals)
    deadlocked = smt.conj(smt.neg(final), system.is_deadlocked)
    queries = [
        _Query(
            _EVALUATION.value,
            _EVALUATION,
            tuple((binding, smt.conj(deadlocked, case)) for binding, case in cases),
            needs_constraints=True,
            raiser=encoded.claim.name,
        )
        for encoded, cases in raising
        if cases
    ]
    if is_selected:
        raised = smt.disj_all(case for _, cases in raising for _, case in cases)
        deadlock = smt.conj(deadlocked, smt.neg(raised))
        kind = ClaimKind.DEADLOCK
        queries.append(_Query(kind.value, kind, (((), deadlock),), needs_constraints=True))
    return queries


# --- Peephole partial-order reduction for BMC (Wang et al. 2008).
#
# Two consecutive steps commute if neither reads or writes what the other writes.  Requiring such
# pairs to follow the order of their transitions preserves every state's reachability at every
# depth.
#
# Source: C. Wang, Z. Yang, V. Kahlon and A. Gupta, "Peephole partial order reduction", TACAS 2008.


@frozen(slots=True)
class _Footprint:
    """The indexes of the state variables that a transition reads and writes."""

    reads: frozenset[int]
    writes: frozenset[int]

    def is_independent(self, other: _Footprint) -> bool:
        """Return whether the two transitions commute."""
        mine, theirs = self.reads | self.writes, other.reads | other.writes
        return not (self.writes & theirs or other.writes & mine)


def _peephole_constraint(system: SymbolicSystem) -> Formula:
    """Encode that two consecutive independent steps are in transition order.

    Requires: no constraint prunes states, since pruning would depend on the order.
    """
    indexes = {variable.current.get_id(): index for index, variable in enumerate(system.variables)}
    footprints = [_read_write_sets(transition, indexes) for transition in system.transitions]
    out_of_order: list[Formula] = []
    for second, mine in enumerate(footprints):
        ahead = [
            system.selector == first
            for first, other in enumerate(footprints)
            if first > second and mine.is_independent(other)
        ]
        out_of_order.append(smt.conj(system.next_selector == second, smt.disj_all(ahead)))
    return smt.conj_all(map(smt.neg, out_of_order))


def _read_write_sets(transition: Transition, indexes: dict[int, int]) -> _Footprint:
    changed = [term for term in transition.updates if term is not None]
    used = free_constant_ids(transition.enabled, *changed)
    reads = frozenset(indexes[term_id] for term_id in used if term_id in indexes)
    return _Footprint(reads, transition.writes)
