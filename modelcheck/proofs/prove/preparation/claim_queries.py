"""The first-order queries of all claims: those about safety, extended by the temporal ones.

`parameterized_encoding.py` encodes the steps and the safety claims.  `ClaimQueries` adds the
temporal claims, and says which claims have no encoding.  `ParameterizedProver` solves the queries.

The queries of a temporal claim depend on a *ranking* (`LivenessHints`), which is the argument that
the spec makes progress.  A recheck reads it from the certificate, and a proof searches for it.  The
ranking is not trusted: `liveness/rule.py` generates the queries that check it.

Symbols are numbered as they are declared, and a recheck compares the text of each query with the
certificate.  So a proof and its recheck must declare them in the same order:

1. the safety claims, in `SafetyEncoding.conditions`;
2. the temporal claims, in `ClaimQueries.extended`, which reads the result of step 1;
3. the explanations of failures, which need a finished induction on the result of step 2.

A recheck skips the search for a ranking, so that search works on a separate copy of the encoding.

An invariant with a `frozenset` parameter is proved for one arbitrary set at a time.  Its induction
may assume it only for that set, and so may other claims with a parameter of the same name.  It
therefore says nothing about a set that is computed from the state.

A claim without an encoding is never assumed.  `evaluation` is then proved only if the condition
under which that claim raises has an encoding.  There, a sum or product without one stands for any
integer, though errors in its operands still count.  With `--property`, every claim is encoded, but
another is tried only if a proof cites it.

Tests: `tests/cli/test_prove_liveness.py`; `tests/golden/test_released_proofs.py` for the order.
"""

from __future__ import annotations

from collections.abc import Collection, Mapping
from dataclasses import replace
from functools import cached_property
from pathlib import Path

from modelcheck.proofs.every_size.liveness.ranking_search import RankingSearch
from modelcheck.proofs.every_size.liveness.rule import ExtendedConditions, Rule
from modelcheck.proofs.one_size.induction.k_induction import EVALUATION
from modelcheck.proofs.prove.preparation.parameterized_encoding import (
    SafetyEncoding,
)
from modelcheck.proofs.prove.preparation.relational_form import global_order_errors
from modelcheck.proofs.prove.preparation.smt_encoding import (
    not_encodable,
    reporting_encoding_errors,
)
from modelcheck.proofs.smt.solver import Unknown
from modelcheck.results.proof import LivenessHints
from modelcheck.results.verdict import Reason
from modelcheck.source.diagnostic import ConfigError
from modelcheck.source.frozen import frozen


@frozen(eq=False)
class ClaimQueries:
    """Builds the queries on first use.  Raises: as `SafetyEncoding` does."""

    safety: SafetyEncoding
    known_ranking: LivenessHints | None
    """The ranking from a certificate or an earlier search, or `None` to search for one."""

    @property
    def _temporal_names(self) -> tuple[str, ...]:
        return self.safety.source.temporal_names

    @cached_property
    def rule(self) -> Rule:
        """The encoder of temporal claims.  Read `extended` before encoding anything with it."""
        source = self.safety.source
        widened = source.widened_parameters()
        system = self.safety.conditions.spec
        return Rule(system, self.safety.form, source.spec.loaded.module, widened)

    @cached_property
    def liveness_hints(self) -> LivenessHints | None:
        """The known ranking, or else the result of a search if there are temporal claims."""
        if self.known_ranking:
            return self.known_ranking._replace(claims=self._temporal_names)
        if not self._temporal_names:
            return None
        return self.find_ranking(self.safety.conditions.lemmas.keys() - self.safety.refuted)

    def find_ranking(self, invariants: Collection[str]) -> LivenessHints:
        """Search for a ranking that assumes only `invariants`.  It omits steps that may cycle."""
        scratch_rule = replace(self.rule, system=self.safety.new_system())
        conditions = self.safety.conditions
        lemmas = tuple(name for name in conditions.lemmas if name in invariants)
        search = RankingSearch(scratch_rule, conditions, self.safety.deadline)
        return search.run(self._temporal_names, lemmas)

    @cached_property
    def extended(self) -> ExtendedConditions:
        """The queries of all claims.  This may take long, since it needs the ranking."""
        with reporting_encoding_errors(self.safety.source.spec):
            hints = self.liveness_hints
            conditions = self.safety.conditions
            return self.rule.extend(conditions, hints) if hints else ExtendedConditions(conditions)

    def claims_that_no_lemma_helps(self) -> set[str]:
        """Return the claims that have no encoding, or are known to be false in it."""
        unencoded_safety = self.extended.conditions.left_out
        unencoded_temporal = self.extended.unsupported
        unencoded_errors = [EVALUATION] if self.extended.conditions.unencoded else []
        return {*unencoded_safety, *unencoded_temporal, *unencoded_errors, *self.safety.unprovable}

    def unencoded_results(
        self, extended: ExtendedConditions, selected: tuple[str, ...]
    ) -> Mapping[str, Unknown]:
        """Return, for each claim that has no encoding in `extended`, a result that says why.

        `extended` is an argument so that a run for safety alone starts no search for a ranking.
        An empty `selected` stands for all safety claims other than lemmas.
        Raises: `ConfigError` (MC356) if that leaves no selected or temporal claim to prove.
        """
        spec = self.safety.source.spec
        order_errors = global_order_errors(spec)
        errors = {
            name: order_errors.get(name) or not_encodable(error, spec)
            for name, error in extended.conditions.left_out.items()
        }
        claims = spec.loaded.module.claims
        main_claims = [claim.name for claim in claims if claim.kind.is_safety and not claim.lemma]
        wanted = [*(selected or main_claims), *self._temporal_names]
        are_all_left_out = errors.keys() >= {*wanted}
        # Refuted claims need no encoding.  This is also true if no claim is wanted.
        are_all_refuted = {*self.safety.refuted} >= {*wanted}
        if are_all_left_out and not are_all_refuted:
            raise ConfigError(*dict.fromkeys(errors[name] for name in wanted))
        results = {
            name: Unknown(Reason.NOT_ENCODABLE, why) for name, why in extended.unsupported.items()
        }
        for name, error in errors.items():
            place = f"{Path(error.span.path).name}:{error.span.line}"
            message = f"{place} uses {error.why}; {error.advice}"
            results[name] = Unknown(Reason.NOT_ENCODABLE, message)
        return results
