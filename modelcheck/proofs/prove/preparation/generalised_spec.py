"""Generalise a spec from its declared size to every size, for the first-order encoding.

With `--for-all N`, a field that is declared with `le=N` must not keep the bound 3 just because the
file says `N = 3`.  `GeneralisedSpec` removes such bounds from the types, in these stages:

    unbounded          finds what depends on the symbolic parameters
    relaxed            loads the spec again without the dropped bounds
    unchecked_fields   tries an encoding, to find out whether the checks of bounds have one
    normal             makes counters plain integers, normalises, and compares with other sizes

Each stage is a cached property that reads only those above it, so callers may read them in any
order.  A stage raises `ConfigError` for a spec that it cannot handle.  `parameterized_encoding.py`
then rewrites the loops of `normal`, and passes the result to `encode`.

The spec is compiled at one size, so the queries are valid for all sizes only if its code is the
same at each.  `normal` is the result of that check, and every query is made from it.  The one
exception is `is_trial`.

A declared bound is encoded as it is written, unless it is

    symbolic    it depends on a symbolic parameter, and stays as a formula; its field is a *counter*
    dropped     it depends on one, and `relaxed` lacks it
    unchecked   it is no part of a type, and has no encoding: see `unchecked_fields`
    unproved    the caller has failed to prove it, and has put it in the file's `unproved_bounds`

Tests: `tests/unit/proofs/test_unbounded_proofs.py` and `tests/verdicts/test_declared_sizes.py`.
"""

from __future__ import annotations

from collections.abc import Collection, Sequence
from dataclasses import replace
from functools import cached_property

from modelcheck.compiler.pipeline import lower
from modelcheck.ir.module import NormalModule
from modelcheck.ir.named_bounds import CHECKED_BOUNDS, without_symbolic_bounds
from modelcheck.passes.normal_form import normalise
from modelcheck.proofs.every_size.encoding.signature import SetEncoding
from modelcheck.proofs.every_size.encoding.transition_system import FirstOrderSystem
from modelcheck.proofs.every_size.liveness.conditions import with_obligations, without_obligations
from modelcheck.proofs.every_size.parameters.dropped_bounds import (
    WidenedParameters,
    has_guarded_scalars,
    reload_without_bounds,
    widened_parameters,
)
from modelcheck.proofs.every_size.parameters.symbolic_parameters import (
    UnboundedSorts,
    analyse_unbounded_sorts,
)
from modelcheck.proofs.every_size.proof_form.loop_elimination import distinct_forms
from modelcheck.proofs.every_size.proof_form.pipeline import ProofForm, proof_form
from modelcheck.proofs.one_size.encoding.type_invariants import erase_int_bounds
from modelcheck.proofs.one_size.values.algebra import EncodingError
from modelcheck.proofs.prove.preparation.uniformity import check_uniform
from modelcheck.results.proof import EncodingExtension, LoopForm
from modelcheck.runner.spec_loading import PreparedSpec
from modelcheck.source.frozen import frozen


@frozen(eq=False)
class GeneralisedSpec:
    """A spec without what ties it to one size.  It is the same for every form of the loops."""

    spec: PreparedSpec
    names: tuple[str, ...]
    """The symbolic parameters."""
    temporal_names: tuple[str, ...]
    """The temporal claims to prove, whose code must be the same at every size too."""
    is_trial: bool
    """Whether to skip the comparison with other sizes.  No verdict may rest on such a spec:
    see `test_a_trial_does_not_count_if_its_lemmas_differ_at_other_sizes`."""
    extensions: frozenset[EncodingExtension]

    @cached_property
    def unbounded(self) -> UnboundedSorts:
        """What in the spec depends on the symbolic parameters: constants, bounds and quotas."""
        loaded, temporal = self.spec.loaded, self.temporal_names
        if temporal:
            # The *obligations* of a temporal claim are its conditions, added as claims so that they
            # pass through the same stages.  `encode` hides them from the queries about safety.
            loaded = replace(loaded, module=with_obligations(loaded.module, temporal))
        return analyse_unbounded_sorts(loaded, self.names, assumes_fairness=bool(temporal))

    @property
    def quotas(self) -> Collection[str]:
        """The parameters like `K = each(Process, (2, 1, 0))`.  Proofs cover any such integers."""
        return self.unbounded.arbitrary.quotas

    @property
    def symbolic_names(self) -> Collection[str]:
        """The symbolic parameters, and the constants whose values vary with them."""
        return {*self.names, *self.unbounded.derived}

    @cached_property
    def relaxed(self) -> PreparedSpec:
        """The spec without the dropped bounds.  This may load its file again."""
        spec, unbounded = self.spec, self.unbounded
        # A parameter of an action may range over its guard only because its type is large at this
        # size.  A smaller model tries the whole type, and the reload makes the proof cover that.
        if unbounded.dropped_bounds or has_guarded_scalars(spec.loaded.module):
            return reload_without_bounds(spec, unbounded.source)
        return spec

    def widened_parameters(self) -> WidenedParameters:
        """Return the parameters of fair actions that `relaxed` widens, for temporal claims."""
        original, relaxed = self.spec.loaded, self.relaxed.loaded
        return widened_parameters(original, relaxed) if self.temporal_names else {}

    @cached_property
    def unchecked_fields(self) -> tuple[str, ...]:
        """The fields whose `CHECKED_BOUNDS` the proof leaves out.

        These are the `field_hints`, which the compiler turns into checks in the steps.  If one has
        no encoding, as for `MaxLen` of a `set[int]`, all are left out, and the report says so.
        """
        hints = self.relaxed.loaded.field_hints
        return (*hints,) if hints and self._has_unencodable_check() else ()

    def _has_unencodable_check(self) -> bool:
        """Encode the spec once, and return whether that fails at the check of a bound."""
        spec = self.relaxed
        try:
            self.encode(proof_form(self._normalise_without_symbolic_bounds(spec)))
        except EncodingError as error:
            # A check has the span of its field (`test_a_bound_without_an_encoding_costs_no_proof`).
            # `SafetyEncoding.conditions` meets any other error again, and reports it.
            return any(error.span == field.span for field in spec.loaded.module.fields)
        return False

    def _reload_without_checks(self) -> PreparedSpec:
        # This overwrites nothing: a spec with any `unproved_bounds` is compiled without checks, so
        # it has no `unchecked_fields`.
        options = replace(self.relaxed.loaded.options, unproved_bounds=frozenset({CHECKED_BOUNDS}))
        marked = self.relaxed.for_reloads_with(options)
        return reload_without_bounds(marked, self.unbounded.source)

    @cached_property
    def normal(self) -> NormalModule:
        """The spec in normal form, after loading it at other sizes to check that it is the same."""
        spec = self._reload_without_checks() if self.unchecked_fields else self.relaxed
        if self.is_trial:
            return self._normalise_without_symbolic_bounds(spec)
        return check_uniform(
            spec,
            self._normalise_without_symbolic_bounds,
            self.names,
            derived=self.unbounded.derived,
            counters={},  # Their bounds have been erased.
        )

    @cached_property
    def loop_forms(self) -> Sequence[LoopForm]:
        """The forms of the loops that differ for this spec, in ascending order."""
        return distinct_forms(self.normal, self.symbolic_names)

    def _normalise_without_symbolic_bounds(self, spec: PreparedSpec) -> NormalModule:
        """Lower counters again as plain integers, so that no type has a bound of one size."""
        loaded = spec.loaded
        erased = {
            counter.name: erase_int_bounds(counter.type)
            for counter in loaded.module.fields
            if counter.name in self.unbounded.counters
        }
        if erased:
            loaded = lower(
                loaded.file, loaded.module.name, replace(loaded.options, field_types=erased)
            )
        return normalise(with_obligations(loaded.module, self.temporal_names))

    def encode(
        self,
        form: ProofForm,
        *,
        lacks_checks: bool = False,
        least_sets: SetEncoding = SetEncoding.NONE,
    ) -> FirstOrderSystem:
        """Encode the steps of `form`.  Raises: `EncodingError`.

        `lacks_checks` says that there are `unchecked_fields`.  It changes no formula, but tells the
        cross-check that a value out of bounds does not contradict the proof.  So an encoding on
        which no verdict rests can omit it.
        """
        unbounded, unproved = self.unbounded, self.spec.loaded.options.unproved_bounds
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
            extensions=self.extensions,
            least_sets=least_sets,
        )

    def has_encoding(self, form: ProofForm) -> bool:
        """Return whether `encode` accepts `form`."""
        try:
            self.encode(form)
        except EncodingError:
            return False
        return True
