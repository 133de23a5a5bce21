"""Encode the safety claims of a spec as first-order queries, for sorts of every size.

`ParameterizedProver` solves the queries; nothing is proved here.  The spec passes these stages:

    GeneralisedSpec.unbounded   what depends on the symbolic parameters
    GeneralisedSpec.relaxed     the spec, loaded again without the bounds that depend on them
    GeneralisedSpec.normal      its normal form
    SafetyEncoding.form         that, rewritten by `proofs/proof_form`: a count of a list's items
                                becomes a field, and a loop that has no encoding is eliminated, or
                                *cut* into one step per iteration
    SafetyEncoding.conditions   the queries

For example, FIFO broadcast drains a buffer in a `while` loop.  Its `form` has a step for one
iteration, and its `conditions` have a query for each invariant and step.

Each cached property reads only those above it in this file.  They are lazy because some callers
need only `form`.  A stage raises `ConfigError` for a spec that it cannot handle.

The spec is compiled at one size, so the queries are valid for all sizes only if its code is the
same at each.  `normal` is the result of that check, and every query is made from it.  The one
exception is `is_trial`.

A *quota* is a parameter with an integer for each element, as in `K = each(Process, (2, 1, 0))`.  A
proof for every size must hold for any such integers, not only the declared ones.

A *counter* in `unbounded.counters` is a field whose bound stays in the proof as a symbolic one.
The *obligations* of a temporal claim are its conditions, added to the module as claims so that they
pass through the same stages.  `encode` hides them from the queries about safety.  `evaluation` is
the built-in claim that nothing raises or exceeds a bound.

Tests: `test_unbounded_proofs.py` and `test_running_loops.py` in `tests/unit/proofs`.
"""

from __future__ import annotations

from collections.abc import Collection, Generator, Mapping
from contextlib import contextmanager
from dataclasses import replace
from functools import cached_property, partial

from modelcheck.compiler.pipeline import lower
from modelcheck.ir.module import NormalModule
from modelcheck.ir.named_bounds import CHECKED_BOUNDS, without_symbolic_bounds
from modelcheck.limits import Deadline
from modelcheck.passes.normal_form import normalise
from modelcheck.proofs.encoding.type_invariants import erase_int_bounds
from modelcheck.proofs.first_order.transition_system import FirstOrderSystem
from modelcheck.proofs.first_order.verification_conditions import (
    VerificationConditions,
    verification_conditions,
)
from modelcheck.proofs.induction.k_induction import (
    Refuted,
)
from modelcheck.proofs.liveness.conditions import with_obligations, without_obligations
from modelcheck.proofs.parametric.dropped_bounds import (
    has_guarded_scalars,
    reload_without_bounds,
)
from modelcheck.proofs.parametric.symbolic_parameters import UnboundedSorts, analyse_unbounded_sorts
from modelcheck.proofs.proof_form.loop_elimination import has_eliminable_loops
from modelcheck.proofs.proof_form.pipeline import ProofForm, proof_form
from modelcheck.proofs.prove.explicit import counterexamples
from modelcheck.proofs.prove.explicit.early_failures import (
    LoopFindings,
    false_between_iterations,
)
from modelcheck.proofs.prove.explicit.larger_quotas import refuted_by_larger_quotas
from modelcheck.proofs.prove.preparation.smt_encoding import (
    distinct_refusals,
    encoding_errors,
    reporting_encoding_errors,
)
from modelcheck.proofs.prove.preparation.uniformity import check_uniform
from modelcheck.proofs.smt.solver import Unknown
from modelcheck.proofs.values.algebra import EncodingError
from modelcheck.runner.spec_loading import PreparedSpec
from modelcheck.semantics.results.proof import LoopExemption
from modelcheck.semantics.results.verdict import Reason
from modelcheck.source.diagnostic import ConfigError
from modelcheck.source.frozen import frozen
from modelcheck.source.quoting import quote_names


@frozen
class EncodingChoices:
    """What a certificate fixes, so that a recheck builds the same queries.  Any choice is sound."""

    exemptions: tuple[LoopExemption, ...] | None = None
    """Where invariants need not hold inside a step; by default, random walks find that out."""
    eliminates_loops: bool | None = None
    """Whether `loop_elimination` comes before splitting; by default, if that has an encoding."""
    extends_claims: bool = True
    """Whether to encode the kinds of claim that `Signature.extends_claims` lists.

    Only a certificate that was made without them turns it off, since they renumber later symbols.
    """


@frozen(eq=False)
class GeneralisedSpec:
    """A spec without what ties it to one size.  It is the same for every form of the loops."""

    spec: PreparedSpec
    names: tuple[str, ...]
    """The symbolic parameters."""
    temporal_names: tuple[str, ...]
    """The temporal claims to prove, whose code must be the same at every size too."""
    is_trial: bool
    """Whether to skip the comparison with other sizes.  No verdict may rest on such a spec."""
    extends_claims: bool
    """As in `EncodingChoices`."""

    @cached_property
    def unbounded(self) -> UnboundedSorts:
        """What in the spec depends on the symbolic parameters: constants, bounds and quotas."""
        loaded, temporal = self.spec.loaded, self.temporal_names
        if temporal:
            loaded = replace(loaded, module=with_obligations(loaded.module, temporal))
        return analyse_unbounded_sorts(loaded, self.names, assumes_fairness=bool(temporal))

    @cached_property
    def relaxed(self) -> PreparedSpec:
        """The spec without the bounds that depend on a symbolic parameter, such as `le=N`."""
        spec, unbounded = self.spec, self.unbounded
        # A parameter of an action may range over its guard only because its type is large at this
        # size.  A smaller model tries the whole type, and the reload makes the proof cover that.
        if unbounded.dropped_bounds or has_guarded_scalars(spec.loaded.module):
            return reload_without_bounds(spec, unbounded.source)
        return spec

    @cached_property
    def unchecked_fields(self) -> tuple[str, ...]:
        """The fields whose `CHECKED_BOUNDS` the proof leaves out.

        The compiler turns such bounds into checks in the steps.  If one check has no encoding, as
        for `MaxLen` of a `set[int]`, all are dropped, and `abstractions` says so.
        """
        spec = self.relaxed
        if spec.loaded.field_hints:
            try:
                self.encode(proof_form(self._normalise_without_symbolic_bounds(spec)))
            except EncodingError as error:
                # A check has the span of its field.  `conditions` reports any other error.
                if any(error.span == each.span for each in spec.loaded.module.fields):
                    return (*spec.loaded.field_hints,)
        return ()

    @cached_property
    def normal(self) -> NormalModule:
        """The spec in normal form, after checking that it is the same at other sizes."""
        spec, unbounded = self.relaxed, self.unbounded
        if self.unchecked_fields:
            file = replace(spec.loaded.file, unproved_bounds=frozenset({CHECKED_BOUNDS}))
            spec = replace(spec, loaded=replace(spec.loaded, file=file))
            spec = reload_without_bounds(spec, unbounded.source)
        if self.is_trial:
            return self._normalise_without_symbolic_bounds(spec)
        return check_uniform(
            spec,
            self._normalise_without_symbolic_bounds,
            self.names,
            unbounded.derived,
            {},  # no counters, since their bounds have been erased
        )

    def _normalise_without_symbolic_bounds(self, spec: PreparedSpec) -> NormalModule:
        """Lower counters again as plain integers, so that no type has a bound of one size."""
        loaded = spec.loaded
        erased = {
            counter.name: erase_int_bounds(counter.type)
            for counter in loaded.module.fields
            if counter.name in self.unbounded.counters
        }
        if erased:
            loaded = lower(loaded.file, loaded.module.name, field_types=erased)
        return normalise(with_obligations(loaded.module, self.temporal_names))

    def encode(self, form: ProofForm, *, lacks_checks: bool = False) -> FirstOrderSystem:
        """Encode the steps of `form`.  Raises: `EncodingError`.

        `lacks_checks` says that there are `unchecked_fields`.  It changes no formula, but tells the
        cross-check that a value out of bounds does not contradict the proof.  So an encoding on
        which no verdict rests can omit it.
        """
        unbounded, unproved = self.unbounded, self.spec.loaded.file.unproved_bounds
        counters = {
            name: without_symbolic_bounds(bounds, name, unproved.__contains__)
            for name, bounds in unbounded.counters.items()
        }
        return FirstOrderSystem.encode(
            without_obligations(form.normal),
            unbounded.sorts,
            unbounded.integers,
            unbounded.definitions,
            counters,
            arbitrary=unbounded.arbitrary,
            sizes=unbounded.sizes,
            has_dropped_bounds=lacks_checks or bool(unbounded.dropped_bounds),
            extends_claims=self.extends_claims,
        )

    def has_encoding(self, form: ProofForm) -> bool:
        """Return whether `encode` accepts `form`."""
        try:
            self.encode(form)
        except EncodingError:
            return False
        return True


@frozen(eq=False)
class SafetyEncoding:
    """The queries about the safety claims of `source`, with its loops in one form."""

    source: GeneralisedSpec
    choices: EncodingChoices
    refuted: Collection[str]
    """The claims that are known to be false, so that no walk or search looks at them."""
    deadline: Deadline
    for_certificate: bool
    """Whether `conditions` must be exactly those that a recheck regenerates."""

    @cached_property
    def _eliminates_loops(self) -> bool:
        source = self.source
        if self.choices.eliminates_loops is not None:
            return self.choices.eliminates_loops
        if not has_eliminable_loops(source.normal):
            return False
        # Elimination can lose the order of a list.  If that is needed, splitting may still work.
        eliminated = proof_form(source.normal, eliminates_loops=True)
        return source.has_encoding(eliminated) or not source.has_encoding(proof_form(source.normal))

    @cached_property
    def _false_in_loops(self) -> LoopFindings:
        return false_between_iterations(
            self.source.spec, self.refuted, self.deadline, eliminates_loops=self._eliminates_loops
        )

    @property
    def _exemptions(self) -> tuple[LoopExemption, ...]:
        chosen = self.choices.exemptions
        return self._false_in_loops.exemptions if chosen is None else chosen

    @cached_property
    def form(self) -> ProofForm:
        """What is encoded: the normal form, with counts as fields and split loops if need be."""
        build = partial(proof_form, self.source.normal, eliminates_loops=self._eliminates_loops)
        split = build()
        if not split.cuts:
            return split
        # The encoding skips a loop under a test that constants make false, such as `if IS_BROKEN`.
        whole = build(splits_loops=False)
        if self.source.has_encoding(whole):
            return whole
        return build(self._exemptions) if self._exemptions else split

    def can_encode_steps(self) -> bool:
        """Return whether `@init` and the actions are accepted, without building any query."""
        try:
            return self.source.has_encoding(self.form)
        except ConfigError:
            return False

    @cached_property
    def conditions(self) -> VerificationConditions:
        """The queries of initiation and consecution, for each safety claim and step."""
        with reporting_encoding_errors(self.source.spec), self._listing_refusals(self.form):
            system = self.source.encode(self.form, lacks_checks=bool(self.source.unchecked_fields))
            conditions = verification_conditions(
                system, self.deadline.check_cancelled, for_certificate=self.for_certificate
            )
        conditions = replace(conditions, eliminates_loops=self._eliminates_loops)
        # A certificate stores both choices.  `form` has ghosts, the fields that say which loop is
        # running, exactly if it has applied exemptions.
        return replace(conditions, exemptions=self._exemptions if self.form.ghosts else ())

    @contextmanager
    def _listing_refusals(self, form: ProofForm) -> Generator[None]:
        """Convert a failure to encode `form` into a `ConfigError` with all its refusals."""
        try:
            yield
        except EncodingError as first:
            if self.source.is_trial:
                raise  # Nobody reads its diagnostics.
            others = encoding_errors(
                form.normal, lambda part: self.source.encode(replace(form, normal=part))
            )
            raise ConfigError(*distinct_refusals([first, *others], self.source.spec)) from None

    @cached_property
    def unprovable(self) -> Mapping[str, Refuted | Unknown]:
        """The claims that are false with other quotas or inside a `for`.  They are not tried."""
        if self.source.is_trial or counterexamples.may_have_huge_choice(
            self.source.spec.loaded.module
        ):
            return {}
        names = [name for name in self.conditions.invariants if name not in self.refuted]
        in_loops: dict[str, Unknown] = {}
        if self.form.cuts:
            lines = self._false_in_loops.unprovable
            for name in names:
                if name in lines:
                    why = f"false between the iterations of the loop in line {lines[name]}"
                    advice = "use `while`, or omit `--for-all`"
                    in_loops[name] = Unknown(Reason.UNKNOWN, f"{why}; {advice}")
        refuted = refuted_by_larger_quotas(
            self.source.spec, self.source.unbounded, names, self.deadline
        )
        return {**in_loops, **refuted}

    @cached_property
    def abstractions(self) -> tuple[str, ...]:
        """Sentences for the reports: what the proofs generalise or drop, and so do not show."""
        notes = [*self.source.unbounded.describe_abstractions()]
        if not self.source.temporal_names:
            notes += self.form.notes()
        elif self.form.cuts:
            notes.append(
                "Each iteration of a loop is a step. Only a liveness proof shows that it ends."
            )
        if self.source.temporal_names and self.source.unbounded.arbitrary.quotas:
            notes.append("Quotas are finite: no liveness is proved for endless input.")
        if fields := quote_names(self.source.unchecked_fields):
            notes.append(f"`evaluation` does not show that all the bounds of {fields} hold.")
        return tuple(notes)
