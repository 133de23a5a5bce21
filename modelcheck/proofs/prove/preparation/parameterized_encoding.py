"""Encode the safety claims of a spec as first-order queries, for sorts of every size.

`ParameterizedProver` solves the queries; nothing is proved here.  The spec passes these stages:

    SafetyEncoding.source       the spec without what ties it to one size (`generalised_spec.py`)
    SafetyEncoding.form         that, rewritten by `proof_form/`: a count of a list's items
                                becomes a field, and a loop that has no encoding is eliminated, or
                                *cut* into one step per iteration
    SafetyEncoding.conditions   the queries

For example, FIFO broadcast drains a buffer in a `while` loop.  Its `form` has a step for one
iteration, and its `conditions` have a query for each invariant and step.

The stages are lazy, because some callers need only `form`, and can be read in any order.  A stage
raises `ConfigError` for a spec that it cannot handle.

`evaluation` is the built-in claim that nothing raises or exceeds a bound that is encoded.

Tests: `test_unbounded_proofs.py` and `test_running_loops.py` in `tests/unit/proofs`.
"""

from __future__ import annotations

from collections.abc import Collection, Generator, Mapping
from contextlib import contextmanager, suppress
from dataclasses import replace
from functools import cached_property, partial

from modelcheck.limits import Deadline
from modelcheck.proofs.every_size.encoding.refusals import NestedCollectionError
from modelcheck.proofs.every_size.encoding.signature import SetEncoding
from modelcheck.proofs.every_size.encoding.transition_system import FirstOrderSystem
from modelcheck.proofs.every_size.encoding.verification_conditions import (
    VerificationConditions,
    verification_conditions,
)
from modelcheck.proofs.every_size.proof_form.loop_elimination import Elimination
from modelcheck.proofs.every_size.proof_form.pipeline import ProofForm, proof_form
from modelcheck.proofs.one_size.induction.k_induction import Refuted
from modelcheck.proofs.one_size.values.algebra import EncodingError
from modelcheck.proofs.prove.explicit import counterexamples
from modelcheck.proofs.prove.explicit.early_failures import LoopFindings, false_between_iterations
from modelcheck.proofs.prove.explicit.larger_quotas import refuted_by_larger_quotas
from modelcheck.proofs.prove.preparation.generalised_spec import GeneralisedSpec
from modelcheck.proofs.prove.preparation.smt_encoding import (
    distinct_refusals,
    encoding_errors,
    reporting_encoding_errors,
)
from modelcheck.proofs.smt.solver import Unknown
from modelcheck.results.proof import EncodingExtension, LoopExemption, LoopForm
from modelcheck.results.verdict import Reason
from modelcheck.source.diagnostic import ConfigError
from modelcheck.source.frozen import frozen
from modelcheck.source.quoting import quote_names


@frozen
class EncodingChoices:
    """What a certificate fixes, so that a recheck builds the same queries.  Any choice is sound."""

    exemptions: tuple[LoopExemption, ...] | None = None
    """Where invariants need not hold inside a step; by default, random walks find that out."""
    loop_form: LoopForm | None = None
    """Which loops are eliminated; by default, the greatest form that has an encoding."""
    extensions: frozenset[EncodingExtension] = frozenset(EncodingExtension)
    """Only a certificate that was made without one turns it off."""


@frozen(eq=False)
class SafetyEncoding:
    """The queries about the safety claims of `source`, with its loops in one form."""

    source: GeneralisedSpec
    choices: EncodingChoices
    refuted: Collection[str]
    """The claims that are known to be false, so that no walk or search looks at them."""
    deadline: Deadline
    for_certificate: bool
    """Whether `conditions` must be exactly those that a recheck regenerates.
    `tests/golden/test_released_proofs.py` fails if their text changes."""

    @cached_property
    def loop_form(self) -> LoopForm:
        """Which loops are eliminated.  Unless `choices` says, this may encode every form."""
        source = self.source
        if self.choices.loop_form is not None:
            return self.choices.loop_form
        if len(source.loop_forms) > 1:
            # Elimination can lose the order of a list.  If that is needed, splitting may work.
            for form in reversed(source.loop_forms):
                elimination = Elimination(form, source.symbolic_names)
                if source.has_encoding(proof_form(source.normal, elimination=elimination)):
                    return form
        return source.loop_forms[-1]

    @property
    def _elimination(self) -> Elimination:
        return Elimination(self.loop_form, self.source.symbolic_names)

    @cached_property
    def _false_in_loops(self) -> LoopFindings:
        """The invariants that random walks find false between the iterations of a loop."""
        return false_between_iterations(
            self.source.spec, self.refuted, self.deadline, self._elimination
        )

    @property
    def _exemptions(self) -> tuple[LoopExemption, ...]:
        chosen = self.choices.exemptions
        return self._false_in_loops.exemptions if chosen is None else chosen

    @cached_property
    def form(self) -> ProofForm:
        """What is encoded: the normal form, with counts as fields and split loops if need be."""
        build = partial(proof_form, self.source.normal, elimination=self._elimination)
        split = build()
        if not split.cuts:
            return split
        # The encoding skips a loop under a test that constants make false, such as `if IS_BROKEN`.
        whole = build(splits_loops=False)
        if self.source.has_encoding(whole):
            return whole
        return build(self._exemptions) if self._exemptions else split

    def new_system(self) -> FirstOrderSystem:
        """Encode the steps again, for a search that must declare no symbol in `conditions`."""
        return self.source.encode(self.form, least_sets=self.conditions.spec.signature.sets)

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
            conditions = self._encode_queries(SetEncoding.NONE)
        conditions = replace(self._with_sets_for_claims(conditions), loop_form=self.loop_form)
        # A certificate stores both choices.  `form` has ghosts, the fields that say which loop is
        # running, exactly if it has applied exemptions.
        return replace(conditions, exemptions=self._exemptions if self.form.ghosts else ())

    def _encode_queries(self, least_sets: SetEncoding) -> VerificationConditions:
        lacks_checks = bool(self.source.unchecked_fields)
        system = self.source.encode(self.form, lacks_checks=lacks_checks, least_sets=least_sets)
        return verification_conditions(
            system, self.deadline.check_cancelled, for_certificate=self.for_certificate
        )

    def _with_sets_for_claims(self, best: VerificationConditions) -> VerificationConditions:
        """Encode more sets than the steps need, if that gains a claim and loses none."""
        extension = EncodingExtension.SETS_FOR_CLAIMS
        for sets in [*SetEncoding][best.spec.signature.sets + 1 :]:
            may_help = any(isinstance(why, NestedCollectionError) for why in best.refusals.values())
            if may_help and extension in self.choices.extensions:
                with suppress(EncodingError):
                    richer = self._encode_queries(sets)
                    if richer.refusals.keys() < best.refusals.keys():
                        richer.spec.signature.admit(extension)
                        best = richer
        return best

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
        if self.source.temporal_names and self.source.quotas:
            notes.append("Quotas are finite: no liveness is proved for endless input.")
        if fields := quote_names(self.source.unchecked_fields):
            notes.append(f"`evaluation` does not show that all the bounds of {fields} hold.")
        return tuple(notes)
