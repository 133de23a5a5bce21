"""Certificates for explicitly listed inductions, bypassing proof search."""

from __future__ import annotations

from typing import TYPE_CHECKING

from modelcheck.limits import Deadline
from modelcheck.proofs.one_size.induction.k_induction import (
    candidate_lemmas,
    claim_goals,
    no_error_goal,
)
from modelcheck.proofs.prove.preparation.relational_form import form_for_proof
from modelcheck.proofs.prove.preparation.smt_encoding import encode_spec
from modelcheck.proofs.prove.stored.recheck import build_certificate
from modelcheck.proofs.smt.cancellation import never_cancel
from modelcheck.results.proof import Certificate, InductionProof, Obligation
from modelcheck.runner.spec_loading import load_target, prepare_spec, resolve_single_target

if TYPE_CHECKING:
    from collections.abc import Iterable

    from modelcheck.proofs.smt.cancellation import CancellationCheck


def build_test_certificate(
    spec: str,
    *for_all: str,
    inductions: Iterable[InductionProof] | None = None,
    tick: CancellationCheck = never_cancel,
) -> Certificate:
    """Build a certificate for the given inductions, which need not be valid.

    The default is 1-induction on all lemmas together, then on each claim alone.
    """
    target = resolve_single_target(spec)
    file, (spec_class,) = load_target(target, ())
    prepared = form_for_proof(prepare_spec(target, (), file, spec_class), for_all)
    theory = encode_spec(prepared, for_all, Deadline(None))
    if inductions is None:
        together = InductionProof(tuple(each.name for each in candidate_lemmas(theory.system)), 1)
        alone = (*claim_goals(theory.system), no_error_goal(theory.system))
        inductions = [together, *(InductionProof((each.name,), 1) for each in alone)]
    return build_certificate(prepared, theory, inductions, tick)


def all_obligations(certificate: Certificate) -> list[Obligation]:
    """Return all obligations, in the order in which a recheck solves them."""
    inner = (each for induction in certificate.inductions for each in induction.obligations)
    return [*certificate.sizes, *inner]
