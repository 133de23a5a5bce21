"""Read and write proof certificates as deterministic JSON with a digest.

`serialize_certificate` documents the format, and docs/reference/certificates.md is generated from
it and from the writers of the obligations.

A file is read by parsing it, serialising it again and comparing the texts, which also detects
unknown keys and any other change of form.  That guards only against accidents, since anyone can
compute a digest: `recheck` decides validity.
"""

from __future__ import annotations

import hashlib
import json
from pathlib import Path, PurePath
from typing import Final

from modelcheck.proofs.prove.errors import CertificateDigestMismatch, UnreadableCertificate
from modelcheck.report.json_values import Json
from modelcheck.results import proof
from modelcheck.source.decoding import is_json_list, is_json_object, read_text
from modelcheck.source.diagnostic import ConfigError

_SCHEMA: Final = "modelcheck/certificate/{version}"
LEMMAS_VERSION: Final = 4
REACHABLE_SET_VERSION: Final = 5
_LOOP_FORM_KEYS: Final = {
    proof.LoopForm.SPLIT: (),
    proof.LoopForm.ELIMINATED: ("eliminates_loops",),
    proof.LoopForm.UNROLLED_CONSTANTS: ("eliminates_loops", "unrolls_constants"),
}
_VERSIONS: Final = (1, 2, 3, LEMMAS_VERSION, REACHABLE_SET_VERSION)
_MAX_ELEMENTS: Final = 1000
"""More than any proof search introduces; an axiom's text is quadratic in this number."""


def serialize_certificate(certificate: proof.Certificate) -> str:
    """Serialise a certificate to deterministic JSON, including its digest.

    A certificate is UTF-8 JSON, indented by one space.  It contains no timestamps and no absolute
    paths.  Only with sorts of any size or `--find` can the lemmas and axioms differ between runs.
    There are five versions:

    - Version 1 is an older form of version 2, without the obligation `every size starts`.
    - Version 2 is for sorts of a fixed size.  Integer constants may be symbolic.
    - Version 3 is for sorts of any size.
    - Version 4 is version 2 or 3 with inferred lemmas.
    - Version 5 is for a proof from the reachable set.

    The keys come in this order:

    - `schema`: `modelcheck/certificate/` and the version.
    - `spec`: the spec's file and class, such as `specs/all_n/bracha.py::BrachaCounters`.  The path
      is relative to the working directory.  A file outside it has only its name.
    - `spec_hash`: as in the JSON report.
    - `parameters`: those given on the command line, by name, as typed.
    - `presumed_integers`: only if the compiled spec relies on run-time checks, such as that a
      number in an f-string is in a table.  It lists the integers in those tables.  A recheck
      requires that these checks never fail, even without this key.
    - `for_all`: the symbolic constants and the sorts of any size.
    - `assumptions`: the assumptions about them, by name.  Every proof assumes these.
    - `lemmas`: only in version 4.  The source of each inferred lemma, by name.
    - `states`: only in version 5.  The size of the reachable set.
    - `within`: only in version 5.  The constraints beyond which nothing is proved.
    - `exemptions`: only if an invariant is false inside a loop.  Each has the `claim`, the `loop`,
      and the `matches` of the claim's parameters to locals.  Any choice is sound.
    - `eliminates_loops`: only if a loop over a short list, or one that only adds to collections, is
      one step.  Without the key, each iteration is a step.  Either is sound.
    - `unrolls_constants`: only if a loop over a short constant tuple, list or `range` is one step
      too.
    - `extends_claims`: only if a claim visits a dict in the order of its keys, or compares
      `log.count(m)` with 0 or 1 for a list that is not an append-only field.  Without the key, that
      claim is left out.
    - `encodes_sets_for_claims`: only if a claim reads a set inside a key or a member of a set, and
      no step does.  Without the key, that claim is left out.
    - `starts_from_extreme_subsets`: only if `@init` has a `require` and chooses from `subsets`.
      Without the key, every subset must pass the `require`, and not just the empty or the whole.
    - `liveness`: only with temporal claims.  It has the `claims` tried, the `ranking` of measures
      and actions, and the fair actions that `never_stutter`.  These hints only select obligations,
      so any choice is sound.
    - `claims`: the proved lemmas, claims and `evaluation`, in source order.
    - `not_proved`: the claims that were not proved or not selected.
    - `sizes`: the obligations that the assumptions are satisfiable, if constants are symbolic, and
      that every size has an initial state.
    - `inductions`: a list of objects with `claims`, `k` and `obligations`.
    - `digest`: `sha256:` and the SHA-256 of the file's text without this key.

    An obligation has a `name`, the required `answer`, and the query under `smtlib`.  With sorts of
    any size, it also has its `lemmas` and `axioms`, if any.

    The claims of an induction include the built-in lemmas.  `bounds of echoed` says that the field
    stays within its bounds, and `every key of echoed` that the dict has all of its keys.
    """
    content = _certificate_to_json(certificate)
    digest = hashlib.sha256(_dump_json(content).encode()).hexdigest()
    return _dump_json({**content, "digest": f"sha256:{digest}"})


def relative_spec_path(spec: str) -> str:
    """Make `path.py::Class` relative to the working directory, or keep only the file name."""
    path, separator, name = spec.rpartition("::")
    file = PurePath(path)
    if file.is_absolute():
        cwd = Path.cwd()
        file = file.relative_to(cwd) if file.is_relative_to(cwd) else PurePath(file.name)
    return f"{file.as_posix()}{separator}{name}"


def read_certificate(path: Path) -> proof.Certificate:
    """Read a certificate and check that it is unmodified, apart from line endings.

    Raises: `ConfigError` if the file is not a certificate (MC357) or was modified (MC358).
    """
    try:
        text = read_text(path)
        certificate = _parse_certificate(_expect_object(json.loads(text), "the file"))
        expected = serialize_certificate(certificate)  # fails on a lone surrogate
    except OSError as error:
        reason = error.strerror or str(error)
        raise ConfigError(UnreadableCertificate(str(path), reason)) from error
    except (ValueError, RecursionError) as error:
        reason = "it is not JSON" if isinstance(error, json.JSONDecodeError) else str(error)
        raise ConfigError(UnreadableCertificate(str(path), reason)) from error
    if expected != text:
        raise ConfigError(CertificateDigestMismatch(str(path), certificate.spec))
    return certificate


def _dump_json(content: dict[str, Json]) -> str:
    return f"{json.dumps(content, ensure_ascii=False, indent=1)}\n"


def _certificate_to_json(certificate: proof.Certificate) -> dict[str, Json]:
    integers, reachable = certificate.presumed_integers, certificate.reachable_set
    exemptions: list[Json] = [
        {"claim": x.claim, "loop": x.loop, "matches": dict(x.matches)}
        for x in certificate.exemptions
    ]
    return {
        "schema": _SCHEMA.format(version=certificate.version),
        "spec": certificate.spec,
        "spec_hash": certificate.spec_hash,
        "parameters": dict(certificate.parameters),
        **({} if integers is None else {"presumed_integers": [*sorted(integers)]}),
        "for_all": list(certificate.unknowns),
        "assumptions": dict(certificate.assumptions),
        **({"lemmas": dict(certificate.lemmas)} if certificate.version == LEMMAS_VERSION else {}),
        **({"states": reachable.states, "within": [*reachable.within]} if reachable else {}),
        **({"exemptions": exemptions} if exemptions else {}),
        **dict.fromkeys(_LOOP_FORM_KEYS[certificate.loop_form], True),
        **dict.fromkeys(sorted(key.value for key in certificate.extensions), True),
        **({"liveness": _liveness_to_json(certificate.liveness)} if certificate.liveness else {}),
        "claims": list(certificate.claims),
        "not_proved": list(certificate.not_proved),
        "sizes": [_obligation_to_json(size) for size in certificate.sizes],
        "inductions": [
            {
                "claims": list(induction.claims),
                "k": induction.k,
                "obligations": [_obligation_to_json(one) for one in induction.obligations],
            }
            for induction in certificate.inductions
        ],
    }


def _liveness_to_json(hints: proof.LivenessHints) -> Json:
    return {key: list(names) for key, names in hints._asdict().items()}


def _obligation_to_json(obligation: proof.Obligation) -> Json:
    content: dict[str, Json] = {"name": obligation.name, "answer": obligation.answer.value}
    if obligation.hints.lemmas:
        content["lemmas"] = list(obligation.hints.lemmas)
    if obligation.hints.axioms:
        content["axioms"] = [_axiom_to_json(axiom) for axiom in obligation.hints.axioms]
    return {**content, "smtlib": obligation.smtlib}


def _axiom_to_json(axiom: proof.CardinalityAxiom) -> Json:
    return {
        "schema": axiom.schema,
        "sort": axiom.sort,
        "inside": list(axiom.inside),
        "outside": list(axiom.outside),
        "elements": axiom.elements,
    }


def _parse_certificate(data: dict[str, object]) -> proof.Certificate:
    """Parse a certificate's JSON.

    Raises: `ValueError`, with the reason, if it is malformed.
    """
    schemas = {_SCHEMA.format(version=number): number for number in _VERSIONS}
    version = schemas.get(_get_string(data, "schema"))
    if version is None:
        message = f"its schema is not {' or '.join(schemas)}"
        raise ValueError(message)
    return proof.Certificate(
        spec=_get_string(data, "spec"),
        spec_hash=_get_string(data, "spec_hash"),
        parameters=_get_string_pairs(data, "parameters"),
        presumed_integers=_get_optional_integers(data, "presumed_integers"),
        unknowns=_get_strings(data, "for_all"),
        assumptions=_get_string_pairs(data, "assumptions"),
        claims=_get_strings(data, "claims"),
        not_proved=_get_strings(data, "not_proved"),
        sizes=tuple(map(_parse_obligation, _get_list(data, "sizes"))),
        inductions=tuple(map(_parse_induction, _get_list(data, "inductions"))),
        version=version,
        liveness=_parse_liveness(data["liveness"]) if "liveness" in data else None,
        lemmas=_get_string_pairs(data, "lemmas") if version == LEMMAS_VERSION else (),
        reachable_set=_parse_reachable_set(data) if version == REACHABLE_SET_VERSION else None,
        loop_form=max(form for form, keys in _LOOP_FORM_KEYS.items() if data.keys() >= {*keys}),
        extensions=frozenset(key for key in proof.EncodingExtension if key.value in data),
        exemptions=tuple(map(_parse_exemption, _get_list({"exemptions": []} | data, "exemptions"))),
    )


def _parse_exemption(json: object) -> proof.LoopExemption:
    data = _expect_object(json, "an exemption")
    matches = _get_string_pairs(data, "matches")
    return proof.LoopExemption(_get_string(data, "claim"), _get_string(data, "loop"), matches)


def _parse_liveness(json: object) -> proof.LivenessHints:
    data = _expect_object(json, "its `liveness`")
    return proof.LivenessHints(*(_get_strings(data, key) for key in proof.LivenessHints._fields))


def _parse_reachable_set(data: dict[str, object]) -> proof.ReachableSet:
    states = data.get("states")
    if type(states) is not int:
        message = "its `states` is not a number"
        raise ValueError(message)
    return proof.ReachableSet(states, _get_strings(data, "within"))


def _parse_induction(json: object) -> proof.InductionProof:
    data = _expect_object(json, "an induction")
    k = data.get("k")
    obligations = tuple(map(_parse_obligation, _get_list(data, "obligations")))
    if type(k) is not int or not 1 <= k <= len(obligations):
        message = "an induction's `k` does not match its obligations"
        raise ValueError(message)
    return proof.InductionProof(_get_strings(data, "claims"), k, obligations)


def _parse_obligation(json: object) -> proof.Obligation:
    data: dict[str, object] = {"lemmas": [], "axioms": [], **_expect_object(json, "an obligation")}
    answer = proof.ExpectedStatus(_get_string(data, "answer"))
    hints = proof.Hints(
        _get_strings(data, "lemmas"), tuple(map(_parse_axiom, _get_list(data, "axioms")))
    )
    return proof.Obligation(_get_string(data, "name"), answer, _get_string(data, "smtlib"), hints)


def _parse_axiom(json: object) -> proof.CardinalityAxiom:
    data = _expect_object(json, "an axiom")
    elements = data.get("elements")
    if type(elements) is not int or not 0 <= elements <= _MAX_ELEMENTS:
        message = f"`elements` of an axiom is not a number from 0 to {_MAX_ELEMENTS}"
        raise ValueError(message)
    sets = _get_strings(data, "inside"), _get_strings(data, "outside")
    return proof.CardinalityAxiom(
        _get_string(data, "schema"), _get_string(data, "sort"), *sets, elements
    )


def _get_string(data: dict[str, object], key: str) -> str:
    value = data.get(key)
    if isinstance(value, str):
        return value
    message = f"its `{key}` is not a string"
    raise ValueError(message)


def _get_strings(data: dict[str, object], key: str) -> tuple[str, ...]:
    values = _get_list(data, key)
    texts = tuple(value for value in values if isinstance(value, str))
    if len(texts) == len(values):
        return texts
    message = f"its `{key}` is not a list of strings"
    raise ValueError(message)


def _get_optional_integers(data: dict[str, object], key: str) -> frozenset[int] | None:
    """Return the integers in a list; `read_certificate` notices that anything else is missing."""
    return frozenset(x for x in _get_list(data, key) if type(x) is int) if key in data else None


def _get_string_pairs(data: dict[str, object], key: str) -> tuple[tuple[str, str], ...]:
    inner = _expect_object(data.get(key), f"its `{key}`")
    return tuple((name, _get_string(inner, name)) for name in inner)


def _get_list(data: dict[str, object], key: str) -> list[object]:
    value = data.get(key)
    if is_json_list(value):
        return value
    message = f"its `{key}` is not a list"
    raise ValueError(message)


def _expect_object(json: object, description: str) -> dict[str, object]:
    if is_json_object(json):
        return json
    message = f"{description} is not an object"
    raise ValueError(message)
