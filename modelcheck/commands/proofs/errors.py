"""Diagnostics for `mc prove`: arguments, invariant inference and certificates."""

from __future__ import annotations

from typing import ClassVar

from modelcheck.source.diagnostic import Diagnostic


class UnreadableCertificate(Diagnostic):
    """A file is not a certificate, or cannot be read."""

    code: ClassVar[str] = "MC357"
    message_template: ClassVar[str] = "`{path}` is not a certificate: {why}"
    help_template: ClassVar[str] = "name a file that `mc prove SPEC --certificate FILE` wrote"

    path: str
    why: str


class CertificateDigestMismatch(Diagnostic):
    """A certificate's content does not match its digest."""

    code: ClassVar[str] = "MC358"
    message_template: ClassVar[str] = "`{path}` was modified after it was written: digest mismatch"
    help_template: ClassVar[str] = "regenerate it: `mc prove {spec} --certificate {path}`"

    path: str
    spec: str


class CertificateSpecMismatch(Diagnostic):
    """A certificate belongs to a different spec than the one named on the command line."""

    code: ClassVar[str] = "MC359"
    message_template: ClassVar[str] = (
        "`{path}` is a certificate for `{certified}`, not `{requested}`"
    )
    help_template: ClassVar[str] = "pass the file that defines `{certified}`, or omit SPEC"

    path: str
    certified: str
    requested: str


class StaleCertificate(Diagnostic):
    """The spec has changed since the certificate was written."""

    code: ClassVar[str] = "MC360"
    message_template: ClassVar[str] = (
        "`{spec}` has changed since the certificate `{path}` was written"
    )
    help_template: ClassVar[str] = "prove it again: `mc prove {spec} --certificate {path}`"

    path: str
    spec: str


class ObligationMismatch(Diagnostic):
    """A certificate differs from what is regenerated from the spec and its inductions."""

    code: ClassVar[str] = "MC361"
    message_template: ClassVar[str] = "{what} in `{path}` does not match `{spec}`"
    help_template: ClassVar[str] = (
        "another version of the checker may have written it: prove the spec again, "
        "with `--certificate {path}`"
    )

    path: str
    spec: str
    what: str


class ObligationFailed(Diagnostic):
    """An obligation of a certificate does not have its expected status."""

    code: ClassVar[str] = "MC362"
    message_template: ClassVar[str] = (
        "`{path}` does not prove {claims}: obligation `{obligation}` is {found}, "
        "expected {expected}"
    )
    help_template: ClassVar[str] = "run `mc check {spec}` to see whether the claim holds"

    path: str
    spec: str
    claims: str
    obligation: str
    found: str
    expected: str


CERTIFICATE_DIAGNOSTICS: tuple[type[Diagnostic], ...] = (
    UnreadableCertificate,
    CertificateDigestMismatch,
    CertificateSpecMismatch,
    StaleCertificate,
    ObligationMismatch,
    ObligationFailed,
)


class ContradictoryAssumptions(Diagnostic):
    """The assumptions are contradictory, so every claim would hold vacuously."""

    code: ClassVar[str] = "MC355"
    message_template: ClassVar[str] = "no values of {names} satisfy all assumptions of `{spec}`"
    help_template: ClassVar[str] = (
        "correct one of {assumptions}: contradictory assumptions prove any claim"
    )

    names: str
    spec: str
    assumptions: str


class NotEncodable(Diagnostic):
    """The spec uses a construct that cannot be encoded for the SMT solver."""

    code: ClassVar[str] = "MC356"
    message_template: ClassVar[str] = "cannot encode `{spec}` for the SMT solver: it uses {why}"
    help_template: ClassVar[str] = "{advice}"

    why: str
    spec: str
    advice: str = "use `mc check` instead"


class SymbolicConstantFixed(Diagnostic):
    """A variant overrides a constant that `--for-all` makes symbolic."""

    code: ClassVar[str] = "MC363"
    message_template: ClassVar[str] = (
        "`{spec}` sets `{name}` to {own}, but `--for-all` makes it symbolic"
    )
    help_template: ClassVar[str] = (
        "remove `{name}` from `--for-all`, or check the variant with `mc check`"
    )

    spec: str
    name: str
    own: str


class SymbolicConstantGiven(Diagnostic):
    """`-p` sets a constant that `--for-all` makes symbolic."""

    code: ClassVar[str] = "MC367"
    message_template: ClassVar[str] = "`-p {name}={value}` conflicts with `--for-all {name}`"
    help_template: ClassVar[str] = "remove one of the two options"

    name: str
    value: str


class NotAnInvariant(Diagnostic):
    """A selected claim is neither an invariant nor a step invariant."""

    code: ClassVar[str] = "MC366"
    message_template: ClassVar[str] = (
        "`{name}` of `{spec}` is not an invariant; `mc prove` supports only invariants"
    )
    help_template: ClassVar[str] = "use `mc check` to check it"

    spec: str
    name: str


class InvalidAtAllowedSize(Diagnostic):
    """The spec is invalid for some sizes that its assumptions allow."""

    code: ClassVar[str] = "MC368"
    message_template: ClassVar[str] = (
        "the assumptions allow {sizes}, but `{spec}` is invalid at that size: {why}"
    )
    help_template: ClassVar[str] = "exclude these sizes in an @assume method, or fix the error"

    sizes: str
    spec: str
    why: str


class RequiresFixedSize(Diagnostic):
    """An option that needs a fixed size is combined with `--for-all`."""

    code: ClassVar[str] = "MC376"
    message_template: ClassVar[str] = (
        "`{flag}` requires a fixed size and conflicts with `--for-all {names}`"
    )
    help_template: ClassVar[str] = "{advice}"

    flag: str
    names: str
    advice: str


PROOF_DIAGNOSTICS: tuple[type[Diagnostic], ...] = (
    ContradictoryAssumptions,
    NotEncodable,
    SymbolicConstantFixed,
    SymbolicConstantGiven,
    NotAnInvariant,
    InvalidAtAllowedSize,
    RequiresFixedSize,
)


class InferenceUnsupported(Diagnostic):
    """`--find` is used on a spec whose state it does not support."""

    code: ClassVar[str] = "MC364"
    message_template: ClassVar[str] = "`--find` does not support `{spec}`: {why}"
    help_template: ClassVar[str] = "omit `--find` and write lemmas: `@invariant(lemma=True)`"

    spec: str
    why: str


INFERENCE_DIAGNOSTICS: tuple[type[Diagnostic], ...] = (InferenceUnsupported,)


class ContradictedProofError(Exception):
    """The cross-check contradicts the proofs of a manifest; the message says how."""
