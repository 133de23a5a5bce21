"""The verification conditions of 1-induction over sorts of unbounded size.

The prover and the certificates use the same queries.  They are encoded once, in a fixed order, so
auxiliary symbols get the same names when a certificate is rechecked.
"""

from __future__ import annotations

from collections.abc import Mapping
from dataclasses import dataclass, field, replace
from typing import Final

from modelcheck.ir.claims import ClaimKind
from modelcheck.ir.expr import Call, FieldRead, Happened, Possible
from modelcheck.ir.module import NormalClaim
from modelcheck.ir.traversal import walk
from modelcheck.proofs.every_size.encoding.environment import CardinalityDefinition
from modelcheck.proofs.every_size.encoding.retained_keys import retained_keys
from modelcheck.proofs.every_size.encoding.transition_system import (
    EncodedClaim,
    FirstOrderSystem,
    Transition,
)
from modelcheck.proofs.one_size.induction.k_induction import EVALUATION
from modelcheck.proofs.one_size.values.algebra import EncodingError
from modelcheck.proofs.smt.cancellation import CancellationCheck
from modelcheck.proofs.smt.terms import (
    Formula,
    Term,
    as_term,
    conj,
    disj,
    neg,
    subterms_with_op,
    z3,
)
from modelcheck.results.proof import LoopExemption, LoopForm
from modelcheck.source.frozen import frozen

MANY_INVARIANTS: Final = 32
"""A spec with more invariants is large: most of them are irrelevant to any one step."""

STRING_BOUNDS: Final = " stores a string outside its Literal"
"""How the names of the queries about the bounds of strings end."""

DERIVATION: Final = "follows from the lemmas"
"""The name of the query that proves an invariant in one state."""


@frozen(slots=True, eq=False)
class Query:
    """One case of a proof: `premise` and `failure` must be unsatisfiable together.

    Only a query with `has_pre_state` may assume invariants.  One with a `raiser` asks whether that
    claim raises, which a proof of the claim already excludes.  One that `is_framed` is
    about an invariant and a step that writes none of its fields, so it needs no solver.
    """

    name: str
    has_pre_state: bool
    premise: tuple[Formula, ...]
    failure: Formula
    raiser: str | None = None
    is_framed: bool = False
    is_local: bool = False
    """Whether z3 alone tries it first, without cardinalities, as suits a query about liveness."""
    step: Transition | None = None
    """The step that a counterexample shows; `None` for a query about one state."""


@frozen(slots=True, eq=False)
class VerificationConditions:
    """The queries that prove each claim and `evaluation`, and what they may assume."""

    spec: FirstOrderSystem
    queries: Mapping[str, tuple[Query, ...]]
    sorts: Mapping[str, Term]
    """The z3 sort of each sort of any size, and then of each sort of boxes."""
    sort_axioms: tuple[Formula, ...]
    domain: Formula
    """The type invariant of the pre-state."""
    assumptions: Mapping[str, Formula]
    """That each is true or raises: CPython may go on where the encoding has reached a limit."""
    outdated_assumptions: Mapping[str, Formula]
    """The unsound form in an earlier release's certificates, which it serves to identify."""
    invariants: Mapping[str, Formula]
    """Each invariant, in the pre-state."""
    definitions: Mapping[str, tuple[Formula, ...]]
    """By step, the side axioms that define its auxiliary terms and those of all claims."""
    cardinalities: Mapping[str, CardinalityDefinition]
    unencoded: str | None
    """What could not be encoded for `evaluation`, which then cannot be proved."""
    built_in: Mapping[str, Formula]
    """Lemmas about the pre-state that need no query; a script has only those that it uses."""
    left_out: Mapping[str, EncodingError]
    """The claims and lemmas without an encoding, which have no queries and are never assumed."""
    refusals: Mapping[str, EncodingError]
    """Those, and the other claims, such as covers, of which it is not encoded when they raise."""
    derivations: Mapping[str, Query]
    """For each invariant, a query that can replace all of its `queries`: a state that violates it.

    What invariants imply is invariant.  So that no cycle arises, this query may assume only
    invariants that are proved by steps.  Those may assume the derived ones in their pre-state.
    """
    may_lack_start: Formula
    """The failure of the query that every size has an initial state; true if there is no query."""
    exemptions: tuple[LoopExemption, ...] = ()
    loop_form: LoopForm = LoopForm.SPLIT
    at_rest: Mapping[tuple[str, bool], Formula] = field(default_factory=dict)
    """For the cross-check: that a temporal claim has this value, or a fair action is disabled."""

    @property
    def lemmas(self) -> Mapping[str, Formula]:
        """What a query may assume about its pre-state, by name."""
        return {**self.built_in, **self.invariants}

    @property
    def start_failure(self) -> Formula:
        """A formula that is satisfiable at each size at which `@init` has no result."""
        return disj(self.may_lack_start, self.spec.init_transition.raises)

    @property
    def size_constraints(self) -> Formula:
        """The constraints on the sizes of sorts and on the integer parameters."""
        ground = (axiom for axiom in self.sort_axioms if not z3.is_quantifier(axiom))
        return conj(*ground, *self.assumptions.values())


def verification_conditions(
    spec: FirstOrderSystem, check_cancelled: CancellationCheck, *, for_certificate: bool = True
) -> VerificationConditions:
    """Encode all queries of a spec.

    Unless `for_certificate`, an invariant of a large spec is encoded once for all actions that
    write none of its fields, which changes the names of the auxiliary symbols.

    Raises: `EncodingError` if an assumption cannot be encoded; whatever `check_cancelled` raises.
    """
    is_large = sum(claim.kind.is_state_invariant for claim in spec.normal.claims) > MANY_INVARIANTS
    return _QueryEncoder(spec, check_cancelled, is_large and not for_certificate).encode_all()


@dataclass(eq=False)
class _QueryEncoder:
    spec: FirstOrderSystem
    check_cancelled: CancellationCheck
    shares_encodings: bool
    encoded: list[tuple[Transition | None, EncodedClaim]] = field(default_factory=list)
    unencoded: str | None = None
    may_lack_start: Formula = True
    left_out: dict[str, EncodingError] = field(default_factory=dict)
    unevaluated: dict[str, EncodingError] = field(default_factory=dict)
    deferred: dict[str, NormalClaim] = field(default_factory=dict)
    """The claims whose errors have no encoding, unless sums and products are arbitrary."""

    def encode_all(self) -> VerificationConditions:
        spec = self.spec
        steps = (spec.init_transition, *spec.transitions)
        domain = spec.type_invariant()
        assumptions = {
            claim.name: self._encode_claim(claim, None)
            for claim in spec.claims_of_kind(ClaimKind.ASSUME)
        }
        before = self._encode_invariants()
        invariants = {name: _hypothesis(claim) for name, claim in before.items()}
        queries: dict[str, tuple[Query, ...]] = {}
        errors = [
            _make_query(f"{_step_label(step)} raises", step, (), step.raises) for step in steps
        ]
        # A state outside the bounds ends a run, but not between the fragments of a step.
        overflows = tuple(
            _make_query(f"{_step_label(step)} leaves its bounds", step, (step.enabled,), neg(fits))
            for step in spec.fragments
            if (fits := spec.keeps_bounds(step)) is not True
        )
        for claim in spec.normal.claims:
            if not claim.kind.is_searched:
                continue
            independent = self._independent_steps(claim)
            after = self._encode_in_post_states(claim, independent)
            if claim.name in self.left_out:
                invariants.pop(claim.name, None)
            elif claim.kind.has_counterexamples:
                # With auxiliary symbols of its own, a certificate needs the solver's hints.
                sample = next((post for step, post in after if step in independent), None)
                is_same = sample is not None and (
                    symbol_names(sample.holds) <= symbol_names(invariants[claim.name])
                )
                queries[claim.name] = tuple(
                    replace(
                        _preservation_query(step, post), is_framed=is_same and step in independent
                    )
                    for step, post in after
                )
                queries[claim.name] += overflows
            errors += _error_queries(claim, after)
        errors += self._start_and_string_queries(steps)
        # These follow all others, so that they rename no symbol in certificates that lack them.
        for claim in self.deferred.values():
            after = self._encode_in_post_states(claim, self._independent_steps(claim))
            errors += _error_queries(claim, after)
        ordered = [*invariants, *(name for name in queries if name not in invariants)]
        parts = (*steps, *(claim for _, claim in self.encoded))
        return VerificationConditions(
            spec,
            {**{name: queries[name] for name in ordered}, EVALUATION: tuple(errors)},
            _declare_sorts(spec),
            tuple(spec.signature.sort_axioms()),  # last, because encoding finds the named elements
            domain,
            {name: _hypothesis(claim, claim.raises) for name, claim in assumptions.items()},
            {name: _hypothesis(claim, *claim.table_misses) for name, claim in assumptions.items()},
            invariants,
            {_step_label(step): self._side_axioms(step) for step in steps},
            {name: counted for part in parts for name, counted in part.cardinalities.items()},
            self.unencoded,
            retained_keys(spec),
            self.left_out,
            self.unevaluated | self.left_out,
            {name: _derivation_query(before[name]) for name in invariants},
            may_lack_start=self.may_lack_start,
        )

    def _start_and_string_queries(self, steps: tuple[Transition, ...]) -> list[Query]:
        """Return the queries that every size has an initial state, and that strings fit."""
        spec = self.spec
        errors: list[Query] = []
        if (starts := spec.initial_state_exists()) is False:
            self.unencoded = self.unencoded or "whether there is an initial state of every size"
        else:
            self.may_lack_start = failure = neg(starts)
            errors.append(_make_query("every size starts", spec.init_transition, (), failure))
        # These come last, so that they rename no symbol in the certificates that lack them.
        errors += [
            _make_query(f"{_step_label(step)}{STRING_BOUNDS}", step, (step.enabled,), neg(fits))
            for step in steps
            if (fits := spec.within_string_bounds(step)) is not True
        ]
        return errors

    def _encode_claim(self, claim: NormalClaim, step: Transition | None) -> EncodedClaim:
        self.check_cancelled()
        state = self.spec.pre_state if step is None else step.after
        only_raises = not (self._is_to_be_proved(claim) or claim.kind is ClaimKind.ASSUME)
        encoded = self.spec.encode_claim(
            claim, state, only_raises=only_raises, abstracts_arithmetic=claim.name in self.deferred
        )
        self.encoded.append((step, encoded))
        return encoded

    def _is_to_be_proved(self, claim: NormalClaim) -> bool:
        return claim.kind.has_counterexamples and claim.name not in self.left_out

    def _encode_invariants(self) -> dict[str, EncodedClaim]:
        """Encode the invariants in the pre-state, and leave out those that have no encoding."""
        encoded: dict[str, EncodedClaim] = {}
        for claim in self.spec.normal.claims:
            if claim.kind.is_state_invariant:
                try:
                    encoded[claim.name] = self._encode_claim(claim, None)
                except EncodingError as error:
                    self.left_out[claim.name] = error
        return encoded

    def _encode_in_post_states(
        self, claim: NormalClaim, independent: set[Transition]
    ) -> list[tuple[Transition, EncodedClaim]]:
        spec = self.spec
        steps = (
            spec.transitions
            if spec.source_claim(claim.name).over_steps
            else (spec.init_transition, *spec.transitions)
        )
        shared = independent if self.shares_encodings else set[Transition]()
        try:
            first = next((step for step in steps if step in shared), None)
            common = first and self._encode_claim(claim, first)
            return [
                (step, common if common and step in shared else self._encode_claim(claim, step))
                for step in steps
            ]
        except EncodingError as error:
            if self._is_to_be_proved(claim):
                self.left_out[claim.name] = error
                # As for a cover, `evaluation` only asks when it raises, which may have an encoding.
                return self._encode_in_post_states(claim, independent)
            if claim.name in self.deferred:
                self.unevaluated[claim.name] = error
                self.unencoded = self.unencoded or f"whether `{claim.name}` raises"
            else:
                self.deferred[claim.name] = claim
            return []

    def _independent_steps(self, claim: NormalClaim) -> set[Transition]:
        """Return the actions that write no field that `claim` reads, if it is a state invariant."""
        nodes = [*walk(claim.condition)]
        if not claim.kind.is_state_invariant or any(
            isinstance(node, Call | Happened | Possible) for node in nodes
        ):
            return set()
        reads = {node.name for node in nodes if isinstance(node, FieldRead)}
        return {
            step
            for step in self.spec.transitions
            if all(step.after.fields[name] is self.spec.fields[name] for name in reads)
        }

    def _side_axioms(self, step: Transition) -> tuple[Formula, ...]:
        claims = (claim.side_axioms for after, claim in self.encoded if after in {None, step})
        return tuple(axiom for axiom in (step.axioms, *claims) if axiom is not True)


def symbol_names(*formulas: Formula) -> set[str]:
    """Return the names of the uninterpreted symbols in the formulas."""
    terms = subterms_with_op({z3.Z3_OP_UNINTERPRETED}, [*map(as_term, formulas)])
    return {term.decl().name() for term in terms}


def _declare_sorts(spec: FirstOrderSystem) -> dict[str, Term]:
    names = (*spec.signature.open_sorts, *spec.signature.box_sorts)
    return {name: z3.DeclareSort(name) for name in names}


def _hypothesis(claim: EncodedClaim, *exceptions: Formula) -> Formula:
    """Encode that the claim or one of the `exceptions` is true."""
    return conj(disj(claim.holds, *exceptions), claim.side_axioms)


def _preservation_query(step: Transition, claim: EncodedClaim) -> Query:
    return _make_query(_step_label(step), step, (step.enabled, claim.side_axioms), neg(claim.holds))


def _error_queries(claim: NormalClaim, after: list[tuple[Transition, EncodedClaim]]) -> list[Query]:
    return [
        _make_query(
            f"{claim.name} raises after {_step_label(step)}",
            step,
            (step.enabled, post.side_axioms),
            post.raises,
            claim.name,
        )
        for step, post in after
        if post.raises is not False
    ]


def _derivation_query(claim: EncodedClaim) -> Query:
    premise = (claim.side_axioms,)
    return Query(DERIVATION, has_pre_state=True, premise=premise, failure=neg(claim.holds))


def _step_label(step: Transition) -> str:
    return step.action or "@init"


def _make_query(
    name: str,
    step: Transition,
    premise: tuple[Formula, ...],
    failure: Formula,
    raiser: str | None = None,
) -> Query:
    return Query(name, step.action is not None, premise, failure, raiser, step=step)
