"""Certificates of inductions that are named by hand, as no search for proofs would make them."""

from __future__ import annotations

from typing import TYPE_CHECKING

from modelcheck.commands.common.loader import load_target, one_target, prepare_spec
from modelcheck.commands.proofs.recheck import build_certificate
from modelcheck.commands.proofs.smt_encoding import encode_spec
from modelcheck.semantics.results.certificate import Certificate, InductionProof, Obligation
from modelcheck.symbolic.induction.k_induction import goals, lemmas, no_error_goal
from modelcheck.symbolic.smt.cancellation import never_cancel
from modelcheck.symbolic.smt.solver import Deadline

if TYPE_CHECKING:
    from collections.abc import Iterable

    from modelcheck.symbolic.smt.cancellation import CancellationCheck


def certificate_of(
    spec: str,
    *for_all: str,
    made: Iterable[InductionProof] | None = None,
    tick: CancellationCheck = never_cancel,
) -> Certificate:
    """Give the certificate of these inductions, which need not be proofs.

    Without any: of all lemmas together, and then of each claim, over one step.
    """
    target = one_target(spec)
    file, (found,) = load_target(target, ())
    of = prepare_spec(target, (), file, found)
    theory = encode_spec(of, file, for_all, Deadline(None))
    if made is None:
        together = InductionProof(tuple(each.name for each in lemmas(theory.system)), 1)
        alone = (*goals(theory.system), no_error_goal(theory.system))
        made = [together, *(InductionProof((each.name,), 1) for each in alone)]
    return build_certificate(of, theory, made, tick)


def obligations_of(certificate: Certificate) -> list[Obligation]:
    """Give every obligation, in the order in which a recheck asks for answers."""
    inner = (each for one in certificate.inductions for each in one.obligations)
    return [*certificate.sizes, *inner]
