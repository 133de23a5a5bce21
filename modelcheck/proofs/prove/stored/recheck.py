"""Build proof certificates, and recheck their obligations with a fresh solver.

A certificate is regenerated from the spec and compared.  Only its outline is taken as given: which
claims are proved together, in which order, and with which `k`.  `recheck_certificate`, which is
`mc prove --recheck`, lists the five steps.

The stored formulas are never solved.  So a file in which an obligation is replaced by
`(assert false)`, with a new digest, fails in step 3 (MC361).  One that omits a necessary lemma
consistently passes step 3, and fails in step 4 (MC362).  Only step 5, in `field_bounds`, may search
for lemmas.
"""

from __future__ import annotations

from collections.abc import Callable, Iterable, Iterator, Mapping, Sequence
from contextlib import suppress
from dataclasses import replace
from itertools import filterfalse
from pathlib import Path
from typing import Final

from modelcheck.compiler.options import CompileOptions
from modelcheck.compiler.release_history import Imitation
from modelcheck.compiler.tiers import require_compiled
from modelcheck.host.interrupts import current_latch
from modelcheck.ir.claims import ClaimKind
from modelcheck.ir.module import NormalClaim, Typed
from modelcheck.ir.printer.expressions import show_expr
from modelcheck.limits import CancelledError, Deadline
from modelcheck.loader.parameter_overrides import ORDER_PARAMETER
from modelcheck.loader.spec_file import LoadedFile, load_spec_file
from modelcheck.passes.normal_form import normalise
from modelcheck.proofs.every_size.encoding.verification_conditions import STRING_BOUNDS, Query
from modelcheck.proofs.every_size.parameters.model_sizes import ModelSizes
from modelcheck.proofs.every_size.parameters.recompilation import (
    quotient_notes,
    recompile_for_proof,
)
from modelcheck.proofs.every_size.parameters.symbolic_parameters import is_first_order
from modelcheck.proofs.every_size.solving import certificate_obligations as fo_obligations
from modelcheck.proofs.one_size.induction import certificate_obligations
from modelcheck.proofs.one_size.induction.k_induction import (
    EVALUATION,
    ProofContext,
    claim_goals,
    no_error_goal,
)
from modelcheck.proofs.prove import errors
from modelcheck.proofs.prove.assumptions.assumption_analysis import Assumption, spec_assumptions
from modelcheck.proofs.prove.cross_check.comparison import Formulas
from modelcheck.proofs.prove.parameterized_proofs import ParameterizedProver
from modelcheck.proofs.prove.preparation.added_lemmas import (
    InvalidLemmaError,
    add_lemmas,
    lemma_name,
)
from modelcheck.proofs.prove.preparation.parameterized_encoding import EncodingChoices
from modelcheck.proofs.prove.preparation.relational_form import form_for_proof
from modelcheck.proofs.prove.preparation.smt_encoding import encode_spec, not_encodable
from modelcheck.proofs.prove.reachable_set import ReachableSetProver, enumerate_states
from modelcheck.proofs.prove.scope import declared_scope, proved_scope, scope_notes
from modelcheck.proofs.prove.side_conditions.encoding_limits import EncodingLimits
from modelcheck.proofs.prove.side_conditions.field_bounds import FieldBounds, LemmaSearch
from modelcheck.proofs.prove.stored.certificates import (
    LEMMAS_VERSION,
    REACHABLE_SET_VERSION,
    read_certificate,
    relative_spec_path,
)
from modelcheck.proofs.prove.stored.manifest_proofs import restores_evaluation
from modelcheck.proofs.smt.cancellation import CancellationCheck, never_cancel, translate_z3_errors
from modelcheck.proofs.smt.context import using_context
from modelcheck.proofs.smt.smtlib import check_script
from modelcheck.proofs.smt.solver import Sat, Unknown
from modelcheck.proofs.smt.terms import z3
from modelcheck.results import proof
from modelcheck.results.proof import Certificate, InductionProof
from modelcheck.results.verdict import RecheckResult, UnknownObligation
from modelcheck.runner import spec_loading
from modelcheck.runner.speculation import with_presumptions
from modelcheck.semantics.interpreter.environment import Misspeculation
from modelcheck.source.diagnostic import ConfigError
from modelcheck.source.quoting import quote_names

_SORTS_VERSION: Final = 3


def build_certificate(
    spec: spec_loading.PreparedSpec,
    context: ProofContext,
    outline: Iterable[InductionProof],
    check_cancelled: CancellationCheck = never_cancel,
) -> Certificate:
    """Build the certificate of the inductions in `outline`, in that order.

    Requires: `context` has no proved invariants.
    Raises: `InvalidCertificateError` for an invalid induction; whatever `check_cancelled` raises.
    """
    system = context.system
    inductions = certificate_obligations.generate_obligations(context, outline, check_cancelled)
    lemma_names = spec.loaded.module.lemma_names()
    wanted = [*lemma_names, *(goal.name for goal in (*claim_goals(system), no_error_goal(system)))]
    assumptions = spec_assumptions(system) if system.parameters else ()
    sizes = (
        *certificate_obligations.satisfiability_obligations(context),
        certificate_obligations.init_exists_obligation(context),
    )
    return _assemble(spec, tuple(system.parameters), assumptions, wanted, sizes, inductions)


def build_parameterized_certificate(
    prover: ParameterizedProver,
    outline: Iterable[InductionProof],
    check_cancelled: CancellationCheck = never_cancel,
    *,
    is_outdated: bool = False,
) -> Certificate:
    """Build the certificate of inductions over sorts of every size, from their hints.

    Raises: `InvalidCertificateError` for an invalid induction; whatever `check_cancelled` raises.
    """
    spec, conditions = prover.spec, prover.conditions
    if is_outdated:
        conditions = replace(conditions, assumptions=conditions.outdated_assumptions)
    inductions = fo_obligations.generate_scripts(conditions, outline, check_cancelled)
    lemma_names = spec.loaded.module.lemma_names()
    names = (*conditions.left_out, *conditions.queries, *prover.queries.extended.unsupported)
    wanted = sorted(names, key=lambda name: name not in lemma_names)
    assumptions = conditions.spec.claims_of_kind(ClaimKind.ASSUME)
    sizes = (fo_obligations.sizes_obligation(conditions),)
    certificate = _assemble(spec, prover.names, assumptions, wanted, sizes, inductions)
    return replace(
        certificate,
        liveness=prover.queries.liveness_hints,
        version=_SORTS_VERSION,
        exemptions=conditions.exemptions,
        loop_form=conditions.loop_form,
        extensions=frozenset(conditions.spec.signature.used_extensions),
    )


def build_reachable_set_certificate(
    prover: ReachableSetProver, names: Sequence[str]
) -> Certificate:
    """Build the certificate of the named claims and `evaluation`.  Raises: as `prover` does."""
    claims = [claim.name for claim in prover.spec.loaded.module.claims if claim.kind.is_safety]
    proved = (*(name for name in claims if name in names), EVALUATION)
    induction = InductionProof(proved, 1, tuple(prover.obligations(proved)))
    certificate = _assemble(prover.spec, (), (), [*claims, EVALUATION], (), (induction,))
    return replace(certificate, version=REACHABLE_SET_VERSION, reachable_set=prover.summary)


def with_inferred_lemmas(
    certificate: Certificate, spec: spec_loading.PreparedSpec, methods: Sequence[str]
) -> Certificate:
    """Turn a certificate of `spec` with `methods` added into one of `spec` that carries them."""
    if not methods:
        return certificate
    lemmas = tuple((lemma_name(method), method) for method in methods)
    return replace(certificate, spec_hash=spec.loaded.hash, lemmas=lemmas, version=LEMMAS_VERSION)


def _assemble(
    spec: spec_loading.PreparedSpec,
    unknowns: tuple[str, ...],
    assumptions: Iterable[Assumption | NormalClaim],
    wanted: list[str],
    sizes: tuple[proof.Obligation, ...],
    inductions: tuple[InductionProof, ...],
) -> Certificate:
    """Return a certificate in which those of `wanted` that no induction has are not proved."""
    proved = {name for induction in inductions for name in induction.claims}
    integers = spec.loaded.options.presumed_integers
    return Certificate(
        spec=relative_spec_path(spec.spec),
        spec_hash=spec.loaded.hash,
        parameters=spec.parameters,
        presumed_integers=integers if spec.loaded.is_speculative or not integers else None,
        unknowns=unknowns,
        assumptions=tuple((claim.name, show_expr(claim.condition)) for claim in assumptions),
        claims=tuple(name for name in wanted if name in proved),
        not_proved=tuple(name for name in wanted if name not in proved),
        sizes=sizes,
        inductions=inductions,
    )


@using_context()
@translate_z3_errors()
def recheck_certificate(
    path: Path, spec: str | None, timeout_s: float | None, search_lemmas: LemmaSearch | None = None
) -> RecheckResult:
    """Check the certificate at `path` against `spec`, or else the spec that it names.

    A recheck takes these steps in order, and stops at the first failure:

    1. The file must be a certificate (MC357), and unmodified (MC358).  Line endings and a
       byte-order mark are ignored.
    2. The spec must be the one that the certificate names (MC359), and unchanged (MC360).  If it
       has moved, run `mc prove SPEC --recheck proof.json`.  A release may change the hash of a spec
       that uses bundled components or histories, so for such a spec the next step decides.
    3. The certificate is regenerated from the spec, and the text must be identical (MC361).  Only
       the outline is taken from the file: the grouping and order of the claims, which are derived,
       each `k`, and the inferred lemmas.  An obligation's `lemmas` must be invariants of the same
       or an earlier induction, and its `axioms` must be instances of the three schemas.
    4. A fresh solver must give the required answer to each obligation (MC362).
    5. The obligations assume the declared bounds.  Unless `evaluation` is among the claims, the
       recheck proves those bounds, or the claims without them (MC362).  This applies to every
       version.

    Anyone can recompute the digest, so it detects only accidents.  Steps 3 and 4 detect tampering.

    If `--time` expires or the solver returns unknown, the result is inconclusive.  That can happen
    to a correct proof, since quantified obligations may be undecidable.  z3 is restarted with
    different seeds for about 40 seconds, and then gets the remainder of `--time`, if given.

    Step 3 also accepts four texts of earlier releases: version 1, one in which an assumption that
    raises counts as false, one that skips a guard's member beyond a bound of the parameter's type,
    and one in which two variables may have one name.  Step 4 always checks today's obligations,
    including those that such a text lacks.  So write an old certificate again before you give it to
    another solver.

    Raises: `ConfigError` if it is unreadable or modified (MC357, MC358), belongs to another or a
    changed spec (MC359, MC360), or is not a proof (MC361, MC362); `SpecError`.
    """
    certificate = read_certificate(path)
    prepared, file = _load_certified_spec(path, certificate, spec)
    deadline = Deadline.after(timeout_s, current_latch().was_interrupted)
    methods = [method for _, method in certificate.lemmas]

    def as_stored(built: Certificate) -> Certificate:
        """Give `built` the lemmas, and the spec's path and hash, as the file has them."""
        built = with_inferred_lemmas(built, prepared, methods)
        return replace(built, spec=certificate.spec, spec_hash=certificate.spec_hash)

    def compare(built: Certificate) -> str | None:
        return _describe_difference(certificate, _downgrade_schema(certificate, as_stored(built)))

    try:
        extended = add_lemmas(prepared, methods)
        old_sets = _sets_of_old_normal_form(certificate, extended, deadline, compare)
        regenerated, prover, encodings = _regenerate_certificate(
            certificate, extended, deadline, old_sets=old_sets
        )
        axioms, abstractions = (
            (prover.check_axioms(), prover.encoding.abstractions) if prover else ((), ())
        )
        if compare(regenerated) and not (certificate.unknowns or certificate.reachable_set):
            # An earlier release went on doubling the bounds of lists.
            extended = replace(extended, enumerations=spec_loading.Enumerations(is_preferred=False))
            regenerated = _regenerate_certificate(certificate, extended, deadline)[0]
        difference = compare(regenerated)
        if difference is not None and regenerated.claims == certificate.claims:
            # The text may be an earlier release's.  Only today's obligations are ever checked,
            # so they must cover every claim.
            outdated = _outdated_certificates(certificate, extended, deadline)
            if any(compare(form) is None for form in outdated):
                difference = None
    except CancelledError as error:
        message = "its obligations were not all regenerated"
        undecided = UnknownObligation((), "", error.reason, message)
        scope = declared_scope(prepared, certificate.unknowns)
        return RecheckResult(certificate, (), 0, undecided, scope=scope)
    except Misspeculation:
        difference = "an assumption of the compiler"
    except certificate_obligations.InvalidCertificateError as error:
        difference = f"the induction of {error}"
    except (InvalidLemmaError, ConfigError) as error:
        # With lemmas, what cannot be encoded may be the certificate's text and not the spec's.
        if not methods:
            raise
        if file.hash == certificate.spec_hash:
            raise ConfigError(errors.UnreadableCertificate(str(path), str(error))) from error
        difference = "a lemma"
    else:
        if difference is None:
            regenerated = as_stored(regenerated)
            names = ModelSizes(extended).close(certificate.unknowns)
            max_k = max((induction.k for induction in regenerated.inductions), default=1)
            bounds = FieldBounds(extended, names, deadline, search_lemmas, max_k)
            result = _check_obligations(path, regenerated, bounds, prover)
            result = _check_bounds(path, result, bounds, prover)
            scope = proved_scope(prepared, names, encodings, result.claims)
            abstractions += (*quotient_notes(prepared), *scope_notes(scope))
            return replace(result, unchecked_axioms=axioms, abstractions=abstractions, scope=scope)
    # The certificates differ.  Blame the spec if it has changed, and otherwise the certificate.
    if file.hash != certificate.spec_hash:
        raise ConfigError(errors.StaleCertificate(str(path), spec or certificate.spec))
    raise ConfigError(errors.ObligationMismatch(str(path), prepared.spec, difference))


def _outdated_certificates(
    certificate: Certificate, spec: spec_loading.PreparedSpec, deadline: Deadline
) -> Iterator[Certificate]:
    """Yield the same inductions as earlier releases wrote them.  These must never be checked."""
    spec = _with_old_normal_form(spec)
    with suppress(certificate_obligations.InvalidCertificateError, ConfigError):
        yield _regenerate_certificate(certificate, spec, deadline)[0]
    if certificate.unknowns:
        imitations = Imitation.OLD_NORMAL_FORM | Imitation.DECLARED_SIZES
        spec = spec.for_reloads_with(replace(spec.loaded.options, imitations=imitations))
        with suppress(certificate_obligations.InvalidCertificateError, ConfigError):
            yield _regenerate_certificate(certificate, spec, deadline)[0]
    forms = [spec] if certificate.assumptions else []
    forms += (replace(spec, loaded=form) for form in spec_loading.outdated_forms(spec.loaded))
    for form in forms:
        with suppress(certificate_obligations.InvalidCertificateError, ConfigError):
            yield _regenerate_certificate(certificate, form, deadline, is_outdated=True)[0]


def _with_old_normal_form(spec: spec_loading.PreparedSpec) -> spec_loading.PreparedSpec:
    module = Typed(replace(spec.loaded.module, has_old_normal_form=True))
    options = replace(spec.loaded.options, imitations=Imitation.OLD_NORMAL_FORM)
    return replace(spec, loaded=replace(spec.loaded, module=module, options=options))


def _sets_of_old_normal_form(
    certificate: Certificate,
    spec: spec_loading.PreparedSpec,
    deadline: Deadline,
    compare: Callable[[Certificate], str | None],
) -> Sequence[str]:
    """Return the names of the counted sets, in order, if the certificate has the old normal form.

    Those names are numbered among all symbols, of which today's form may have more.
    """
    old = _with_old_normal_form(spec)
    hints = (each.hints for induction in certificate.inductions for each in induction.obligations)
    if not any(hint.axioms for hint in hints):
        return ()
    before, now = normalise(old.loaded.module), normalise(spec.loaded.module)
    if replace(before, module=now.module) != now:
        with suppress(certificate_obligations.InvalidCertificateError, ConfigError):
            regenerated, prover, _ = _regenerate_certificate(certificate, old, deadline)
            if prover is not None and compare(regenerated) is None:
                return [*prover.conditions.cardinalities]
    return ()


def _with_renamed_sets(induction: InductionProof, names: Mapping[str, str]) -> InductionProof:
    """Rename the sets in the hints.  Any names are sound, since an axiom is valid for all sets."""

    def rename(sets: tuple[str, ...]) -> tuple[str, ...]:
        return tuple(names.get(name, name) for name in sets)

    def renamed(obligation: proof.Obligation) -> proof.Obligation:
        axioms = tuple(
            axiom._replace(inside=rename(axiom.inside), outside=rename(axiom.outside))
            for axiom in obligation.hints.axioms
        )
        return replace(obligation, hints=replace(obligation.hints, axioms=axioms))

    return replace(induction, obligations=tuple(map(renamed, induction.obligations)))


def _regenerate_certificate(
    certificate: Certificate,
    spec: spec_loading.PreparedSpec,
    deadline: Deadline,
    *,
    is_outdated: bool = False,
    old_sets: Sequence[str] = (),
) -> tuple[Certificate, ParameterizedProver | None, Sequence[Formulas]]:
    """Return the rebuilt inductions, their prover if they are over sorts, and their encoding.

    With `is_outdated`, an assumption that raises may count as false, as in earlier releases.
    `old_sets` are the certificate's names for the counted sets, in order, if those differ.
    """
    if certificate.reachable_set is not None:
        is_tested = EncodingLimits(spec, (), deadline).order.untested_order is None
        space = enumerate_states(spec, deadline) if is_tested else None
        if space is None or not space.expanded or len(certificate.inductions) != 1:
            message = "the reachable set"
            raise certificate_obligations.InvalidCertificateError(message)
        reachable = ReachableSetProver(spec, space, deadline)
        return build_reachable_set_certificate(reachable, certificate.claims), None, []
    names = ModelSizes(spec).close(certificate.unknowns)
    # Encode first: the limits depend on the bounds that the encoding takes.
    context = (
        None if is_first_order(spec.loaded.module, names) else encode_spec(spec, names, deadline)
    )
    outline = EncodingLimits(spec, names, deadline).admissible(certificate.inductions)
    if certificate.presumed_integers is None and not any(EVALUATION in x.claims for x in outline):
        # Without presumptions, storing `None` in a plain field is an error, where CPython goes on.
        current = with_presumptions(spec.loaded.options, spec.for_reloads_with)
        current = spec_loading.reload_spec(current, spec.parameters)
        if current.loaded.is_speculative:
            outline = EncodingLimits(current, names, deadline).admissible(outline)
    deadline.check_cancelled()
    if context is None:
        prover = ParameterizedProver(
            spec,
            names,
            deadline,
            liveness=certificate.liveness,
            choices=EncodingChoices(
                exemptions=certificate.exemptions,
                loop_form=certificate.loop_form,
                extensions=certificate.extensions,
            ),
        )
        for name, _ in certificate.lemmas:
            if (error := prover.conditions.left_out.get(name)) is not None:
                raise ConfigError(not_encodable(error, spec))
        # `old_sets` is usually empty, and then no name changes.
        renaming = dict(zip(old_sets, prover.conditions.cardinalities, strict=False))
        outline = [_with_string_bounds(_with_renamed_sets(x, renaming), prover) for x in outline]
        regenerated = build_parameterized_certificate(
            prover, outline, deadline.check_cancelled, is_outdated=is_outdated
        )
        return regenerated, prover, [prover.conditions]
    if is_outdated and names:
        context = replace(context, assumptions=context.system.strict_assumption)
    regenerated = build_certificate(spec, context, outline, deadline.check_cancelled)
    return regenerated, None, [context.system]


def _with_string_bounds(induction: InductionProof, prover: ParameterizedProver) -> InductionProof:
    """Add hints for the obligations on `Literal` strings, which an earlier release left out."""
    queries = prover.conditions.queries[EVALUATION] if EVALUATION in induction.claims else ()
    if any(map(_is_string_bound, queries)) and not any(
        map(_is_string_bound, induction.obligations)
    ):
        proved = fo_obligations.proof_outline(prover.conditions, prover.prove().results)
        added = (x for induction in proved for x in induction.obligations if _is_string_bound(x))
        return replace(induction, obligations=(*induction.obligations, *added))
    return induction


def _is_string_bound(obligation: proof.Obligation | Query) -> bool:
    return obligation.name.endswith(STRING_BOUNDS)


def _downgrade_schema(stored: Certificate, regenerated: Certificate) -> Certificate:
    """Drop the obligations that the release which wrote `stored` did not have, for comparison.

    They are still checked.
    """
    if stored.version == 1 and regenerated.version != _SORTS_VERSION:
        return replace(regenerated, sizes=regenerated.sizes[:-1], version=1)
    if any(_is_string_bound(x) for induction in stored.inductions for x in induction.obligations):
        return regenerated
    inductions = (
        replace(induction, obligations=tuple(filterfalse(_is_string_bound, induction.obligations)))
        for induction in regenerated.inductions
    )
    return replace(regenerated, inductions=tuple(inductions))


def _load_certified_spec(
    path: Path, certificate: Certificate, spec: str | None
) -> tuple[spec_loading.PreparedSpec, LoadedFile]:
    """Load a certificate's spec, and check that it is the one that was certified."""
    requested = certificate.spec if spec is None else spec
    target = spec_loading.resolve_single_target(requested)
    file = load_spec_file(target.path, {})
    _, _, name = certificate.spec.rpartition("::")
    if target.class_name not in {None, name} or name not in {cls.name for cls in file.specs}:
        raise ConfigError(errors.CertificateSpecMismatch(str(path), name, requested))
    # The hash covers the source of bundled components, which a release may change without changing
    # their meaning.  For such a spec, the regenerated obligations decide.
    if file.hash != certificate.spec_hash and not file.has_bundled_source:
        raise ConfigError(errors.StaleCertificate(str(path), requested))
    target = spec_loading.Target(target.path, name)
    parameters = tuple(pair for pair in certificate.parameters if pair[0] != ORDER_PARAMETER)
    file, (spec_class,) = spec_loading.load_target(target, parameters)
    options = CompileOptions(
        omits_handlers=True,
        presumed_integers=certificate.presumed_integers,
        presumes_any_order=True,
    )
    prepared = spec_loading.prepare_spec(target, parameters, file, spec_class, options)
    prepared = recompile_for_proof(prepared, certificate.unknowns)
    require_compiled(prepared.loaded, "`mc prove`")
    if parameters != certificate.parameters:  # the relational form is not valid for every spec
        liveness = certificate.liveness is not None
        prepared = form_for_proof(prepared, certificate.unknowns, find=True, liveness=liveness)
    return prepared, file


def _describe_difference(stored: Certificate, regenerated: Certificate) -> str | None:
    """Describe the first difference between two certificates, or return `None`."""
    if stored == regenerated:
        return None
    for name in (
        "parameters",
        "unknowns",
        "assumptions",
        "lemmas",
        "claims",
        "not_proved",
        "sizes",
    ):
        if getattr(stored, name) != getattr(regenerated, name):
            return f"the list of {name.replace('_', ' ')}"
    for induction, other in zip(stored.inductions, regenerated.inductions, strict=True):
        for obligation, expected in zip(induction.obligations, other.obligations, strict=False):
            if obligation != expected:
                return f"obligation `{obligation.name}` of {quote_names(induction.claims)}"
        if induction != other:
            return f"the number of obligations of {quote_names(induction.claims)}"
    return "the content"


def _check_obligations(
    path: Path, certificate: Certificate, bounds: FieldBounds, prover: ParameterizedProver | None
) -> RecheckResult:
    """Check each obligation with a fresh solver.  There is a `prover` for sorts of any size."""
    number, proved = 0, list[str]()
    context = z3.Context()  # shared: creating one costs more than most checks
    inductions = [InductionProof((), 0, certificate.sizes), *certificate.inductions]
    for induction in inductions:
        for obligation in induction.obligations:
            if prover is None:
                answer = check_script(obligation.smtlib, bounds.deadline, context)
            else:
                answer = fo_obligations.check_obligation(
                    prover.conditions, obligation, bounds.deadline, context
                )
            if isinstance(answer, Unknown):
                undecided = UnknownObligation(
                    induction.claims, obligation.name, answer.reason, answer.message
                )
                return RecheckResult(certificate, tuple(proved), number, undecided)
            if isinstance(answer, Sat) != (obligation.answer is proof.ExpectedStatus.SATISFIABLE):
                if induction.claims == (EVALUATION,) and restores_evaluation(bounds):
                    break
                raise ConfigError(_obligation_failed(path, certificate, induction, obligation))
            number += 1
        proved += induction.claims
    return RecheckResult(certificate, tuple(proved), number, None)


def _check_bounds(
    path: Path, result: RecheckResult, bounds: FieldBounds, prover: ParameterizedProver | None
) -> RecheckResult:
    """Keep the rechecked claims only if they rest on no unproved bound.  Raises: MC362."""
    if EVALUATION in result.claims or not result.claims:
        return result
    try:
        if prover is None:
            encoding = encode_spec(bounds.spec, bounds.for_all, bounds.deadline).system
        else:
            encoding = prover.conditions
        void = bounds.void_claims(result.claims, [encoding])
    except CancelledError as error:
        undecided = UnknownObligation(result.claims, "", error.reason, bounds.describe())
        return replace(result, claims=(), undecided=result.undecided or undecided)
    if void and result.undecided is None:
        spec, claims = result.certificate.spec, quote_names(sorted(void))
        raise ConfigError(errors.ObligationFailed(str(path), spec, claims, bounds.describe()))
    return replace(result, claims=tuple(name for name in result.claims if name not in void))


def _obligation_failed(
    path: Path, certificate: Certificate, induction: InductionProof, obligation: proof.Obligation
) -> errors.ObligationFailed:
    expected = obligation.answer.name.lower()
    (actual,) = (
        status.name.lower() for status in proof.ExpectedStatus if status is not obligation.answer
    )
    claims = quote_names(induction.claims) or "any claim"
    why = f"obligation `{obligation.name}` is {actual}, expected {expected}"
    return errors.ObligationFailed(str(path), certificate.spec, claims, why)
