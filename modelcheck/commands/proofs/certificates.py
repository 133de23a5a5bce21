"""Read and write proof certificates as deterministic JSON with a digest.

See docs/certificates.md for the schema, and for what a certificate claims.
"""

from __future__ import annotations

import hashlib
import json
from pathlib import Path, PurePath
from typing import Final, TypeGuard

from modelcheck.commands.proofs.errors import (
    CertificateDigestMismatch,
    UnreadableCertificate,
)
from modelcheck.report.json_values import Json
from modelcheck.semantics.results.certificate import (
    CardinalityAxiom,
    Certificate,
    ExpectedStatus,
    Hints,
    InductionProof,
    Obligation,
)
from modelcheck.source.decoding import read_text
from modelcheck.source.diagnostic import ConfigError

_SCHEMA: Final = "modelcheck/certificate/{version}"
_VERSIONS: Final = (1, 2, 3)
_MAX_ELEMENTS: Final = 1000
"""More than any proof search introduces; an axiom's text is quadratic in this number."""


def serialize_certificate(certificate: Certificate) -> str:
    """Serialise a certificate to deterministic JSON, including its digest."""
    content = _content(certificate)
    digest = hashlib.sha256(_rendered(content).encode()).hexdigest()
    return _rendered({**content, "digest": f"sha256:{digest}"})


def relative_spec_path(spec: str) -> str:
    """Make `path.py::Class` relative to the working directory, or keep only the file name."""
    path, separator, name = spec.rpartition("::")
    file = PurePath(path)
    if file.is_absolute():
        cwd = Path.cwd()
        file = file.relative_to(cwd) if file.is_relative_to(cwd) else PurePath(file.name)
    return f"{file.as_posix()}{separator}{name}"


def read_certificate(path: Path) -> Certificate:
    """Read a certificate and check that it is unmodified, apart from line endings.

    Raises: `ConfigError` if the file is not a certificate (MC357) or was modified (MC358).
    """
    text = _read(path)
    try:
        certificate = _certificate(_object(json.loads(text), "the file"))
    except (ValueError, RecursionError) as error:
        reason = "it is not JSON" if isinstance(error, json.JSONDecodeError) else str(error)
        raise ConfigError(UnreadableCertificate(str(path), reason)) from error
    if serialize_certificate(certificate) != text:
        raise ConfigError(CertificateDigestMismatch(str(path), certificate.spec))
    return certificate


def _read(path: Path) -> str:
    try:
        return read_text(path)
    except OSError as error:
        reason = error.strerror or str(error)
        raise ConfigError(UnreadableCertificate(str(path), reason)) from error
    except ValueError as error:
        raise ConfigError(UnreadableCertificate(str(path), str(error))) from error


def _rendered(content: dict[str, Json]) -> str:
    return f"{json.dumps(content, ensure_ascii=False, indent=1)}\n"


def _content(certificate: Certificate) -> dict[str, Json]:
    return {
        "schema": _SCHEMA.format(version=certificate.version),
        "spec": certificate.spec,
        "spec_hash": certificate.spec_hash,
        "parameters": dict(certificate.parameters),
        "for_all": list(certificate.unknowns),
        "assumptions": dict(certificate.assumptions),
        "claims": list(certificate.claims),
        "not_proved": list(certificate.not_proved),
        "sizes": [_obligation(each) for each in certificate.sizes],
        "inductions": [
            {
                "claims": list(each.claims),
                "k": each.k,
                "obligations": [_obligation(one) for one in each.obligations],
            }
            for each in certificate.inductions
        ],
    }


def _obligation(obligation: Obligation) -> Json:
    content: dict[str, Json] = {"name": obligation.name, "answer": obligation.answer.value}
    if obligation.hints.lemmas:
        content["lemmas"] = list(obligation.hints.lemmas)
    if obligation.hints.axioms:
        content["axioms"] = [_axiom(each) for each in obligation.hints.axioms]
    return {**content, "smtlib": obligation.smtlib}


def _axiom(axiom: CardinalityAxiom) -> Json:
    return {
        "schema": axiom.schema,
        "sort": axiom.sort,
        "inside": list(axiom.inside),
        "outside": list(axiom.outside),
        "elements": axiom.elements,
    }


def _certificate(data: dict[str, object]) -> Certificate:
    """Parse a certificate's JSON.

    Raises: `ValueError`, with the reason, if it is malformed.
    """
    schemas = {_SCHEMA.format(version=each): each for each in _VERSIONS}
    version = schemas.get(_text(data, "schema"))
    if version is None:
        message = f"its schema is not {' or '.join(schemas)}"
        raise ValueError(message)
    return Certificate(
        spec=_text(data, "spec"),
        spec_hash=_text(data, "spec_hash"),
        parameters=_pairs(data, "parameters"),
        unknowns=_texts(data, "for_all"),
        assumptions=_pairs(data, "assumptions"),
        claims=_texts(data, "claims"),
        not_proved=_texts(data, "not_proved"),
        sizes=tuple(map(_read_obligation, _list(data, "sizes"))),
        inductions=tuple(map(_induction, _list(data, "inductions"))),
        version=version,
    )


def _induction(json: object) -> InductionProof:
    data = _object(json, "an induction")
    k = data.get("k")
    obligations = tuple(map(_read_obligation, _list(data, "obligations")))
    if type(k) is not int or not 1 <= k <= len(obligations):
        message = "an induction's `k` does not match its obligations"
        raise ValueError(message)
    return InductionProof(_texts(data, "claims"), k, obligations)


def _read_obligation(json: object) -> Obligation:
    data: dict[str, object] = {"lemmas": [], "axioms": [], **_object(json, "an obligation")}
    answer = ExpectedStatus(_text(data, "answer"))
    hints = Hints(_texts(data, "lemmas"), tuple(map(_read_axiom, _list(data, "axioms"))))
    return Obligation(_text(data, "name"), answer, _text(data, "smtlib"), hints)


def _read_axiom(json: object) -> CardinalityAxiom:
    data = _object(json, "an axiom")
    elements = data.get("elements")
    if type(elements) is not int or not 0 <= elements <= _MAX_ELEMENTS:
        message = f"`elements` of an axiom is not a number from 0 to {_MAX_ELEMENTS}"
        raise ValueError(message)
    sets = _texts(data, "inside"), _texts(data, "outside")
    return CardinalityAxiom(_text(data, "schema"), _text(data, "sort"), *sets, elements)


def _text(data: dict[str, object], key: str) -> str:
    value = data.get(key)
    if isinstance(value, str):
        return value
    message = f"its `{key}` is not a string"
    raise ValueError(message)


def _texts(data: dict[str, object], key: str) -> tuple[str, ...]:
    values = _list(data, key)
    texts = tuple(each for each in values if isinstance(each, str))
    if len(texts) == len(values):
        return texts
    message = f"its `{key}` is not a list of strings"
    raise ValueError(message)


def _pairs(data: dict[str, object], key: str) -> tuple[tuple[str, str], ...]:
    inner = _object(data.get(key), f"its `{key}`")
    return tuple((name, _text(inner, name)) for name in inner)


def _list(data: dict[str, object], key: str) -> list[object]:
    value = data.get(key)
    if _is_list(value):
        return value
    message = f"its `{key}` is not a list"
    raise ValueError(message)


def _object(json: object, description: str) -> dict[str, object]:
    if _is_object(json):
        return json
    message = f"{description} is not an object"
    raise ValueError(message)


# Type guards for parsed JSON containers.
def _is_object(json: object) -> TypeGuard[dict[str, object]]:
    return isinstance(json, dict)


def _is_list(json: object) -> TypeGuard[list[object]]:
    return isinstance(json, list)
