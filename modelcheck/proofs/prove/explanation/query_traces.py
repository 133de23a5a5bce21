"""Turn a failed first-order query into a counterexample to induction that a user can read.

A `Query` says that something goes wrong, such as that `ship` breaks `shipped <= ordered`.
`QueryTracer.find_model` solves it with sorts of at most 1, 2 and then 4 elements, by the search in
`small_models.py`.  `_ModelReader` turns the model into a trace with the user's fields:

    0                packed = {Node1}, ordered = {}, shipped = {}
    1  ship(Node1)   shipped = {Node1}

The first state may be unreachable, so no verdict depends on this module.  It must satisfy every
lemma that is not known to be false, or users would be asked for one that they have written already.

Queries are about the *proof form*: the spec with extra fields, and with some actions split at their
loops into *fragments*.  What the trace cannot show of that becomes a remark.

The remarks form the row `in the proof`.  It has the arguments for which a temporal claim is
pending, constants such as `one(Node)`, the loop at which the step starts or ends, and each
invariant that is not assumed in full.  It also has any count that the proof keeps for a list, which
may disagree with the list that is shown.  If z3 finds no small state, the report names only the
sizes and the step.

Tests: `tests/unit/proofs/test_failure_explanations.py`.
"""

from __future__ import annotations

from collections.abc import Collection, Iterator, Mapping
from contextlib import suppress
from dataclasses import dataclass, replace
from itertools import chain
from typing import Any, Final, TypeAlias, cast

from modelcheck.ir.module import Module
from modelcheck.ir.values import Atom, MapValue, format_value
from modelcheck.limits import Deadline
from modelcheck.proofs.every_size.encoding.environment import SideConditions
from modelcheck.proofs.every_size.encoding.signature import sort_size_constant
from modelcheck.proofs.every_size.encoding.transition_system import FirstOrderSystem
from modelcheck.proofs.every_size.encoding.values import Value as SymbolicValue
from modelcheck.proofs.every_size.encoding.verification_conditions import (
    DERIVATION,
    Query,
    VerificationConditions,
)
from modelcheck.proofs.every_size.liveness import diagnosis
from modelcheck.proofs.every_size.liveness.rule import Rule
from modelcheck.proofs.every_size.proof_form.pipeline import ProofForm
from modelcheck.proofs.every_size.solving.bounded_sorts import BoundedSorts
from modelcheck.proofs.one_size.induction.k_induction import InductionFailure
from modelcheck.proofs.one_size.values.algebra import EncodingError
from modelcheck.proofs.prove.explanation.small_models import ModelSearch, SmallModel
from modelcheck.results.proof import negative_parameters
from modelcheck.semantics.trace import State, Step, Trace, format_binding
from modelcheck.source.frozen import frozen

_Sizes: TypeAlias = Mapping[str, int]
SIZE_BOUNDS: Final = (1, 2, 4)
"""The bound on the sorts in each search for a model.  The last admits `N > 3 * F` with a fault."""


@frozen(eq=False)
class QueryTracer:
    """Finds traces for the queries in `conditions`, whose parameters `names` are symbolic."""

    module: Module
    """The spec as the user wrote it."""
    names: tuple[str, ...]
    quotas: Collection[str]
    """The parameters with an integer for each element of a sort, which are symbolic too."""
    conditions: VerificationConditions
    rule: Rule
    """The encoder of temporal claims.  It also has the proof form, with or without any."""
    temporal_names: Collection[str]
    false_claims: frozenset[str]
    """The lemmas that a model need not satisfy."""
    deadline: Deadline

    @property
    def _sorts(self) -> Collection[str]:
        return self.conditions.spec.signature.open_sorts

    def find_model(
        self,
        query: Query,
        sizes: _Sizes,
        claim: str = "",
        expansion: type[BoundedSorts] = BoundedSorts,
    ) -> InductionFailure | None:
        """Return a small model of `query` and all lemmas, trying at most these `sizes` first.

        Its trace has the state, and then the step if the query is about an action.  A model with a
        negative parameter is the last resort, since it seldom shows what the user means.

        `claim` is the owner of the query, and matters only if it is temporal.  `expansion` is a way
        to instantiate quantifiers.  Pass the prover's, since z3 may find no model with another.
        """
        negative = None
        for least in SIZE_BOUNDS:
            bounds = {sort: max(least, sizes.get(sort, 1)) for sort in self.conditions.sorts}
            with suppress(EncodingError):  # a field that no query reads may have no encoding
                model = self.solve_within(query, bounds, claim, expansion)
                if model and not negative_parameters(model.values.items()):
                    return model
                negative = negative or model
        return negative

    def solve_within(
        self, query: Query, bounds: _Sizes, claim: str, expansion: type[BoundedSorts]
    ) -> InductionFailure | None:
        """Return a minimal model of `query` and the lemmas, with sorts no larger than `bounds`."""
        conditions, step = self.conditions, query.step
        system, is_temporal = conditions.spec, claim in self.temporal_names
        arguments = self._step_arguments(query)
        if query.name == DERIVATION and is_temporal:
            # This query says that the spec may come to rest while the claim is *pending*, that is
            # still unfulfilled, for some arguments.  Only constants can be shown, so restate it
            # with those.  `side` receives the definitions of any new `len(...)` terms.
            side = SideConditions(cardinalities={**conditions.cardinalities})
            arguments, is_pending = diagnosis.pending_instance(self.rule, claim, side)
            query = replace(query, failure=is_pending)
            conditions = replace(conditions, cardinalities=side.cardinalities)
        search = ModelSearch(conditions, query, bounds, self.deadline, expansion)
        lemmas = (
            lemma for name, lemma in conditions.lemmas.items() if name not in self.false_claims
        )
        model = search.solve(lemmas, (*system.fields.values(), *arguments.values()))
        if model is None:
            return None
        values = self._parameter_values(model)
        reader = _ModelReader(model, system, self.module, self.rule.form, query, arguments)
        remarks, trace = [*reader.remarks()], reader.trace()
        # For a temporal claim, `diagnosis` puts the query into words.
        if step and query.name != step.action and not is_temporal:
            remarks.append(f"failed obligation: {query.name}")
        # No lemma can describe a local list or set of a split loop, so the report names that loop.
        loop = self.rule.form.forgetful_loop(trace.steps[-1].action)
        return InductionFailure(
            k=1, trace=trace, values=values, remarks=tuple(remarks), forgetful_loop=loop
        )

    def _step_arguments(self, query: Query) -> dict[str, SymbolicValue]:
        """Return the arguments of the query's step by name; none if it is about one state."""
        system, step = self.conditions.spec, query.step
        return {
            # The symbol of an argument is its name, followed by `!` and a suffix.  To declare that
            # symbol again gives the very terms that the query has.
            symbol.rpartition("!")[0]: system.signature.declare_argument(type_, symbol)
            for symbol, type_ in (step.arguments if step else ())
        }

    def _parameter_values(self, model: SmallModel) -> dict[str, Any]:
        """Return the sizes, symbolic integers and quotas with which to load the spec."""
        constants, sorts = self.conditions.spec.constants, self._sorts
        values: dict[str, Any] = {sort: model.integer(sort_size_constant(sort)) for sort in sorts}
        values |= {name: model.decode(constants[name]) for name in self.names if name not in sorts}
        for quota in self.quotas:
            entries = cast("MapValue", model.decode(constants[quota])).items
            values[quota] = tuple(entry for _, entry in entries)
        return values


@dataclass(eq=False)
class _ModelReader:
    """Turns the solved `model` of `query` into a trace of the user's `module`, with remarks."""

    model: SmallModel
    system: FirstOrderSystem
    module: Module
    form: ProofForm
    query: Query
    arguments: Mapping[str, SymbolicValue]
    """The arguments of the query's step, or else those of the temporal claim that is pending."""

    def __post_init__(self) -> None:
        step, decode = self.query.step, self.model.decode
        # `@init` is the step without an action.  It has no pre-state, so its result is shown.
        first_state = step.after if step and not step.action else self.system.pre_state
        self._first_fields = first_state.fields
        self._binding = tuple((name, decode(value)) for name, value in self.arguments.items())

    def trace(self) -> Trace:
        """Return the first state, followed by the step if the query is about an action."""
        first = Step(action=None, arguments=(), choices=(), state=self._state(self._first_fields))
        step = self.query.step
        if step is None or step.action is None:
            return Trace((first,))
        # `verification_conditions` uses this very object in the query that the step does not raise.
        if self.query.failure is step.raises:
            state, error = None, "an evaluation error"
        else:
            state, error = self._state(step.after.fields), None
        return Trace(
            (first, Step(step.action, self._binding, choices=(), state=state, error=error))
        )

    def remarks(self) -> Iterator[str]:
        """Yield the facts about the model that the trace cannot show."""
        step, signature = self.query.step, self.system.signature
        # The compiler tells locals of one name apart by a suffix after a dot.
        arguments = format_binding(
            [(name.partition(".")[0], value) for name, value in self._binding]
        )
        if arguments and not step:
            yield f"the claim is pending for {arguments}"
        for constant in self.module.constants:  # In a proof, `ROOT = one(Node)` is any element.
            atom = constant.value
            if isinstance(atom, Atom) and atom.type_name in signature.named_elements:
                element = self.model.decode(signature.encode_atom(atom))
                yield format_binding([(constant.name, element)])
        # The proof form counts the items of a list in a hidden field.  In an unreachable state the
        # two may disagree, which the trace alone would not show.
        for counter in self.form.counters:
            key = ".".join(("item", *counter.attributes))
            counts = self.model.decode(self._first_fields[counter.name])
            yield f"`{counter.field.name}` counts as {format_value(counts)} by `{key}`"
        if step and step.action:
            yield from self._describe_fragment(step.action, arguments)

    def _state(self, fields: Mapping[str, SymbolicValue]) -> State:
        """Decode the fields that the user has declared; the proof form has more."""
        return tuple(self.model.decode(fields[field.name]) for field in self.module.fields)

    def _describe_fragment(self, action: str, arguments: str) -> Iterator[str]:
        """Yield what part of an action a step is, if the action is split at its loops."""
        if cuts := self.form.cuts.get(action):
            yield f"the step ends if it reaches the loop in line {cuts[0].loop.span.line}"
        for cut in chain.from_iterable(self.form.cuts.values()):
            if any(fragment.name == action for fragment in cut.fragments):
                where = f"the step starts at the loop in line {cut.loop.span.line}"
                yield f"{where}, with {arguments}" if arguments else where
