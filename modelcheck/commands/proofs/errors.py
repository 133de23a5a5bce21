"""Diagnostics for `mc prove`: arguments, invariant inference and certificates."""

from __future__ import annotations

from typing import ClassVar

from modelcheck.source.diagnostic import Diagnostic


class UnreadableCertificate(Diagnostic):
    """A file is not a certificate, or cannot be read."""

    code: ClassVar[str] = "MC357"
    says: ClassVar[str] = "`{path}` is not a certificate: {why}"
    advises: ClassVar[str] = "name a file that `mc prove SPEC --certificate FILE` wrote"

    path: str
    why: str


class CertificateDigestMismatch(Diagnostic):
    """A certificate is not what was written: its digest is that of another text."""

    code: ClassVar[str] = "MC358"
    says: ClassVar[str] = "`{path}` was changed after it was written: its digest does not fit it"
    advises: ClassVar[str] = "write it again: `mc prove {spec} --certificate {path}`"

    path: str
    spec: str


class CertificateSpecMismatch(Diagnostic):
    """A certificate is of another spec than the call names."""

    code: ClassVar[str] = "MC359"
    says: ClassVar[str] = "`{path}` is a certificate of `{then}`, which `{now}` is not"
    advises: ClassVar[str] = "name the file of `{then}`, or leave SPEC out"

    path: str
    then: str
    now: str


class StaleCertificate(Diagnostic):
    """The spec has changed since the certificate was written."""

    code: ClassVar[str] = "MC360"
    says: ClassVar[str] = "`{spec}` is no longer the spec that `{path}` is a certificate of"
    advises: ClassVar[str] = "prove what it is now: `mc prove {spec} --certificate {path}`"

    path: str
    spec: str


class ObligationMismatch(Diagnostic):
    """A certificate says something else than what its inductions come down to."""

    code: ClassVar[str] = "MC361"
    says: ClassVar[str] = "{what} in `{path}` is not what follows from `{spec}`"
    advises: ClassVar[str] = (
        "another version of the checker may have written it: prove the spec again, "
        "with `--certificate {path}`"
    )

    path: str
    spec: str
    what: str


class ObligationFailed(Diagnostic):
    """A solver finds that an obligation of a certificate is not as the proof needs it."""

    code: ClassVar[str] = "MC362"
    says: ClassVar[str] = (
        "`{path}` proves nothing of {claims}: a solver finds obligation `{obligation}` {found}, "
        "and the proof needs {expected}"
    )
    advises: ClassVar[str] = "see with `mc check {spec}` whether the claim is true at all"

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
    """The assumptions contradict each other: everything would be true."""

    code: ClassVar[str] = "MC355"
    says: ClassVar[str] = "no values of {names} make all assumptions of `{spec}` true"
    advises: ClassVar[str] = "correct one of {assumptions}: of no sizes, everything could be proved"

    names: str
    spec: str
    assumptions: str


class NotEncodable(Diagnostic):
    """Something in the spec is more than formulas are made of."""

    code: ClassVar[str] = "MC356"
    says: ClassVar[str] = "no formula is made of {why}, which `{spec}` asks for"
    advises: ClassVar[str] = "`mc check` explores it instead"

    why: str
    spec: str


class SymbolicConstantFixed(Diagnostic):
    """A variant sets a constant that is to stand for any integer."""

    code: ClassVar[str] = "MC363"
    says: ClassVar[str] = "`{spec}` sets `{name}` to {own} itself, and `--for-all` leaves it open"
    advises: ClassVar[str] = (
        "leave `{name}` out of it, or let `mc check` look at the variant as it is"
    )

    spec: str
    name: str
    own: str


class SymbolicConstantGiven(Diagnostic):
    """A constant that is to stand for any integer is given a value."""

    code: ClassVar[str] = "MC367"
    says: ClassVar[str] = "`-p {name}={value}` sets what `--for-all {name}` leaves open"
    advises: ClassVar[str] = "leave out one of the two"

    name: str
    value: str


class NotAnInvariant(Diagnostic):
    """A claim is to be proved that is not about every state or step by itself."""

    code: ClassVar[str] = "MC366"
    says: ClassVar[str] = "`{name}` of `{spec}` is not an invariant: induction proves only these"
    advises: ClassVar[str] = "`mc check` looks for it"

    spec: str
    name: str


class RefusedSizes(Diagnostic):
    """Of sizes that the assumptions allow there is no spec: under them it is refused."""

    code: ClassVar[str] = "MC368"
    says: ClassVar[str] = "the assumptions allow {sizes}, and `{spec}` is refused then: {why}"
    advises: ClassVar[str] = "exclude these sizes in an @assume method, or correct what is refused"

    sizes: str
    spec: str
    why: str


class RequiresFixedSize(Diagnostic):
    """Something is asked for that there is of proofs at one size only."""

    code: ClassVar[str] = "MC376"
    says: ClassVar[str] = "`{flag}` is for proofs at one size, and `--for-all {names}` asks for all"
    advises: ClassVar[str] = "{advice}"

    flag: str
    names: str
    advice: str


PROVING: tuple[type[Diagnostic], ...] = (
    ContradictoryAssumptions,
    NotEncodable,
    SymbolicConstantFixed,
    SymbolicConstantGiven,
    NotAnInvariant,
    RefusedSizes,
    RequiresFixedSize,
)


class InferenceUnsupported(Diagnostic):
    """A search for invariants is asked for of a spec whose state is not of integers."""

    code: ClassVar[str] = "MC364"
    says: ClassVar[str] = "`--find` finds no invariant of `{spec}`: {why}"
    advises: ClassVar[str] = "leave `--find` out, and write lemmas: `@invariant(lemma=True)`"

    spec: str
    why: str


INFERENCE_DIAGNOSTICS: tuple[type[Diagnostic], ...] = (InferenceUnsupported,)
"""All findings of this file."""
