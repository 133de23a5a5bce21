"""Build proof certificates, and recheck their obligations with a fresh solver.

What a certificate says is made again from the spec, and compared: nothing of it is believed but
which claims are proved together, in which order, and over how many steps.  A fresh solver then
answers each obligation.
"""

from __future__ import annotations

from collections.abc import Iterable
from dataclasses import replace
from pathlib import Path
from typing import Final

from modelcheck.commands.common.loader import (
    PreparedSpec,
    Target,
    load_target,
    one_target,
    prepare_spec,
)
from modelcheck.commands.proofs.assumption_analysis import spec_assumptions
from modelcheck.commands.proofs.certificates import read_certificate, relative_spec_path
from modelcheck.commands.proofs.errors import (
    CertificateSpecMismatch,
    ObligationFailed,
    ObligationMismatch,
    StaleCertificate,
)
from modelcheck.commands.proofs.parameterized_proofs import ParameterizedProver
from modelcheck.commands.proofs.smt_encoding import encode_spec
from modelcheck.frontend.loader.loader import LoadedFile, load_spec_file
from modelcheck.frontend.parametric.unbounded_sorts import sorts_among
from modelcheck.host.interrupts import current_latch
from modelcheck.ir.claims import ClaimKind
from modelcheck.ir.printer.expressions import show_expr
from modelcheck.manifests.parameters import RawParameters
from modelcheck.semantics.results.certificate import (
    Certificate,
    ExpectedStatus,
    InductionProof,
    Obligation,
)
from modelcheck.semantics.results.certificate_check import RecheckResult, UnknownObligation
from modelcheck.source.diagnostic import ConfigError
from modelcheck.symbolic.first_order.obligations import sizes_obligation, with_scripts
from modelcheck.symbolic.induction.k_induction import ProofContext, goals, no_error_goal
from modelcheck.symbolic.induction.obligations import (
    InvalidCertificateError,
    assumptions_satisfiable,
    generate_obligations,
    init_exists_obligation,
)
from modelcheck.symbolic.smt.cancellation import (
    CancellationCheck,
    CancelledError,
    never_cancel,
    translate_z3_errors,
)
from modelcheck.symbolic.smt.quantified_smtlib import decide_quantified
from modelcheck.symbolic.smt.smtlib import check_script, fresh_context
from modelcheck.symbolic.smt.solver import Deadline, Sat, Unknown, Unsat

_SORTS_VERSION: Final = 3


def build_certificate(
    spec: PreparedSpec,
    theory: ProofContext,
    made: Iterable[InductionProof],
    tick: CancellationCheck = never_cancel,
) -> Certificate:
    """Give the certificate of inductions, in the order in which they were made.

    Requires: the theory knows nothing yet.
    Raises: `InvalidCertificateError` for what is not an induction of the spec, and what `tick`
    raises.
    """
    system = theory.system
    found = generate_obligations(theory, made, tick)
    proved = {name for each in found for name in each.claims}
    marked = [each.name for each in spec.loaded.module.claims if each.lemma]
    wanted = [*marked, *(each.name for each in (*goals(system), no_error_goal(system)))]
    of_sizes = spec_assumptions(system) if system.unknowns else ()
    return Certificate(
        spec=relative_spec_path(spec.spec),
        spec_hash=spec.loaded.hash,
        parameters=spec.given,
        unknowns=tuple(system.unknowns),
        assumptions=tuple((each.name, show_expr(each.condition)) for each in of_sizes),
        claims=tuple(name for name in wanted if name in proved),
        not_proved=tuple(name for name in wanted if name not in proved),
        sizes=(*assumptions_satisfiable(theory), init_exists_obligation(theory)),
        inductions=found,
    )


def certified_for_sorts(
    prover: ParameterizedProver,
    outline: Iterable[InductionProof],
    tick: CancellationCheck = never_cancel,
) -> Certificate:
    """Return the certificate of inductions over sorts of every size, from their hints.

    Raises: `InvalidCertificateError` for what is not an induction of the spec, and what `tick`
    raises.
    """
    spec, conditions = prover.spec, prover.conditions
    found = with_scripts(conditions, outline, tick)
    proved = {name for each in found for name in each.claims}
    marked = {each.name for each in spec.loaded.module.claims if each.lemma}
    wanted = sorted(conditions.queries, key=lambda name: name not in marked)
    of_sizes = conditions.spec.of_kind(ClaimKind.ASSUME)
    return Certificate(
        spec=relative_spec_path(spec.spec),
        spec_hash=spec.loaded.hash,
        parameters=spec.given,
        unknowns=prover.names,
        assumptions=tuple((each.name, show_expr(each.condition)) for each in of_sizes),
        claims=tuple(name for name in wanted if name in proved),
        not_proved=tuple(name for name in wanted if name not in proved),
        sizes=(sizes_obligation(conditions),),
        inductions=found,
        version=_SORTS_VERSION,
    )


@translate_z3_errors()
def recheck(path: Path, spec: str | None, seconds: float | None) -> RecheckResult:
    """Check the certificate at `path`, of `spec` or, where that is `None`, of the spec it names.

    Raises: `ConfigError` when it is none, or was changed (MC357, MC358), is of another spec or of
    the spec before it was changed (MC359, MC360), or is not a proof (MC361, MC362); `SpecError`.
    """
    certificate = read_certificate(path)
    found, file = _load_certified_spec(path, certificate, spec)
    clock = Deadline.of(seconds, current_latch().are_noted)
    try:
        made = _rebuilt(certificate, found, file, clock)
    except CancelledError as error:
        says = "its obligations were not all made again"
        return RecheckResult(certificate, (), 0, UnknownObligation((), "", error.reason, says))
    except InvalidCertificateError as error:
        what = f"the induction of {error}"
        raise ConfigError(ObligationMismatch(str(path), found.spec, what)) from error
    made = replace(made, spec=certificate.spec)
    other = _difference(certificate, _downgrade_schema(certificate.version, made))
    if other is not None:
        raise ConfigError(ObligationMismatch(str(path), found.spec, other))
    return _check_obligations(path, made, clock)


def _rebuilt(
    certificate: Certificate, spec: PreparedSpec, file: LoadedFile, clock: Deadline
) -> Certificate:
    """Return the certificate of the same inductions, with obligations encoded from the spec."""
    names, outline = certificate.unknowns, certificate.inductions
    if sorts_among(spec.loaded.module, names):
        return certified_for_sorts(
            ParameterizedProver(spec, file, names, clock), outline, clock.tick
        )
    return build_certificate(spec, encode_spec(spec, file, names, clock), outline, clock.tick)


def _downgrade_schema(version: int, made: Certificate) -> Certificate:
    """Give a certificate as an earlier version of the schema has it.

    What is missing there is asked all the same: answered is the certificate as it is now.
    """
    if version != 1 or made.version == _SORTS_VERSION:
        return made
    return replace(made, sizes=made.sizes[:-1], version=version)


def _load_certified_spec(
    path: Path, certificate: Certificate, spec: str | None
) -> tuple[PreparedSpec, LoadedFile]:
    """Open the spec of a certificate, which must be the one that it was made of."""
    asked = certificate.spec if spec is None else spec
    target = one_target(asked)
    file = load_spec_file(target.path, {})
    _, _, name = certificate.spec.rpartition("::")
    if target.class_name not in {None, name} or name not in {each.name for each in file.specs}:
        raise ConfigError(CertificateSpecMismatch(str(path), name, asked))
    if file.hash != certificate.spec_hash:
        raise ConfigError(StaleCertificate(str(path), asked))
    target = Target(target.path, name)
    given: RawParameters = certificate.parameters
    file, (found,) = load_target(target, given)
    return prepare_spec(target, given, file, found), file


def _difference(found: Certificate, made: Certificate) -> str | None:
    """Say what a certificate says otherwise than it would if it was made now."""
    if found == made:
        return None
    for name in ("parameters", "unknowns", "assumptions", "claims", "not_proved", "sizes"):
        if getattr(found, name) != getattr(made, name):
            return f"what is said of {name.replace('_', ' ')}"
    for each, other in zip(found.inductions, made.inductions, strict=True):
        for one, again in zip(each.obligations, other.obligations, strict=False):
            if one != again:
                return f"obligation `{one.name}` of {_listed(each.claims)}"
        if each != other:
            return f"the number of obligations of {_listed(each.claims)}"
    return "something"


def _check_obligations(path: Path, certificate: Certificate, clock: Deadline) -> RecheckResult:
    """Let a solver that knows nothing answer each obligation."""
    number, proved = 0, list[str]()
    context = fresh_context()  # one for all: making it takes longer than most answers
    solve = decide_quantified if certificate.version == _SORTS_VERSION else check_script
    every = [InductionProof((), 0, certificate.sizes), *certificate.inductions]
    for induction in every:
        for obligation in induction.obligations:
            answer = solve(obligation.smtlib, clock, context)
            if isinstance(answer, Unknown):
                open_ = UnknownObligation(
                    induction.claims, obligation.name, answer.reason, answer.says
                )
                return RecheckResult(certificate, tuple(proved), number, open_)
            if _said(answer) is not obligation.answer:
                raise ConfigError(_obligation_failed(path, certificate, induction, obligation))
            number += 1
        proved += induction.claims
    return RecheckResult(certificate, tuple(proved), number, None)


def _said(answer: Sat | Unsat) -> ExpectedStatus:
    is_satisfied = isinstance(answer, Sat)
    return ExpectedStatus.SATISFIABLE if is_satisfied else ExpectedStatus.UNSATISFIABLE


def _obligation_failed(
    path: Path, certificate: Certificate, induction: InductionProof, obligation: Obligation
) -> ObligationFailed:
    expected = obligation.answer.name.lower()
    (found,) = (each.name.lower() for each in ExpectedStatus if each is not obligation.answer)
    claims = _listed(induction.claims) or "any claim"
    return ObligationFailed(str(path), certificate.spec, claims, obligation.name, found, expected)


def _listed(names: tuple[str, ...]) -> str:
    return ", ".join(f"`{each}`" for each in names)
