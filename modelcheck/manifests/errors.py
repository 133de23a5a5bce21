"""Diagnostics for invalid manifests and for results that do not match them."""

from __future__ import annotations

from typing import ClassVar

from modelcheck.source.diagnostic import Diagnostic


class UnknownModel(Diagnostic):
    """`--model` names a model that the manifest does not define."""

    code: ClassVar[str] = "MC305"
    says: ClassVar[str] = "`{path}` has no model `{name}`; it has {present}"
    advises: ClassVar[str] = "{advice}"

    path: str
    name: str
    present: str
    advice: str


class NoManifest(Diagnostic):
    """A spec has no manifest."""

    code: ClassVar[str] = "MC313"
    says: ClassVar[str] = "`{spec}` has no manifest: there is no `{path}`"
    advises: ClassVar[str] = (
        "`mc gate {spec!t} --write` creates one from the results; review it before you commit"
    )

    spec: str
    path: str


class BrokenManifest(Diagnostic):
    """A manifest is unreadable or is not valid TOML."""

    code: ClassVar[str] = "MC314"
    says: ClassVar[str] = "`{path}` {why}"
    advises: ClassVar[str] = "{advice}"

    path: str
    why: str
    advice: str = "save the manifest as UTF-8 TOML"


class UnknownKey(Diagnostic):
    """A manifest has an unknown key."""

    code: ClassVar[str] = "MC315"
    says: ClassVar[str] = "`{key}` is not a key of {table}; its keys are {known}"
    advises: ClassVar[str] = "{advice}"

    key: str
    table: str
    known: str
    advice: str


class WrongEntry(Diagnostic):
    """A manifest value has the wrong type or is out of range."""

    code: ClassVar[str] = "MC316"
    says: ClassVar[str] = "`{key}` is {found}, but must be {wanted}"
    advises: ClassVar[str] = "for example, `{example}`"

    key: str
    found: str
    wanted: str
    example: str


class MissingKey(Diagnostic):
    """A manifest lacks a required key."""

    code: ClassVar[str] = "MC317"
    says: ClassVar[str] = "{table} has no `{key}`"
    advises: ClassVar[str] = "add it, for example `{example}`"

    table: str
    key: str
    example: str


class UnknownName(Diagnostic):
    """A manifest refers to a claim, cover, action or variant that the spec does not define."""

    code: ClassVar[str] = "MC318"
    says: ClassVar[str] = "`{spec}` has no {kind} `{name}`; it has {present}"
    advises: ClassVar[str] = "{advice}"

    spec: str
    kind: str
    name: str
    present: str
    advice: str


class UnlistedVariant(Diagnostic):
    """The default model has no expected result for one of the spec's variants."""

    code: ClassVar[str] = "MC319"
    says: ClassVar[str] = "the variant `{name}` of `{spec}` is not in the manifest"
    advises: ClassVar[str] = "`mc gate {path!t} --write` adds it, with the claims that it violates"

    spec: str
    name: str
    path: str


class OtherBreaks(Diagnostic):
    """The manifest and the variant's `breaks` list different claims."""

    code: ClassVar[str] = "MC320"
    says: ClassVar[str] = "`{variant}` violates {listed} in the manifest, but {breaks} in `breaks`"
    advises: ClassVar[str] = (
        "list the same claims in both; only lemmas and mappings may be omitted from `breaks`"
    )

    variant: str
    listed: str
    breaks: str


class VariantViolationMismatch(Diagnostic):
    """The claims that a variant violates differ from its `breaks`."""

    code: ClassVar[str] = "MC388"
    says: ClassVar[str] = "`{variant}` violates {found}, but its `breaks` lists {breaks}"
    advises: ClassVar[str] = "run `{look}` for details; if this is intended, write `{line}`"

    variant: str
    found: str
    breaks: str
    look: str
    line: str


class NoSpecBeside(Diagnostic):
    """A manifest has no corresponding spec file."""

    code: ClassVar[str] = "MC321"
    says: ClassVar[str] = "`{path}` is an orphan manifest: there is no spec in `{spec}`"
    advises: ClassVar[str] = "rename the manifest to match its spec, or delete it"

    path: str
    spec: str


class ValueMismatch(Diagnostic):
    """An actual value differs from the expected one."""

    code: ClassVar[str] = "MC322"
    says: ClassVar[str] = "mismatched `{key}`: expected {declared}, found {found}{how}"
    advises: ClassVar[str] = "run `{look}` for details"

    key: str
    declared: str
    found: str
    how: str
    look: str


class UnexpectedResult(Diagnostic):
    """A result is not listed in the manifest."""

    code: ClassVar[str] = "MC323"
    says: ClassVar[str] = "{what}, but the manifest does not list this"
    advises: ClassVar[str] = "run `{look}` for details; if this is intended, add `{line}`"

    what: str
    line: str
    look: str


class UnmetExpectation(Diagnostic):
    """A result listed in the manifest did not occur."""

    code: ClassVar[str] = "MC324"
    says: ClassVar[str] = "`{name}` is listed in `{key}`, but {what}"
    advises: ClassVar[str] = "run `{look}` for details"

    key: str
    name: str
    what: str
    look: str


class Unfinished(Diagnostic):
    """A check did not finish, so its result cannot be compared."""

    code: ClassVar[str] = "MC325"
    says: ClassVar[str] = "the check of `{spec}` did not finish: {why}"
    advises: ClassVar[str] = "{advice}"

    spec: str
    why: str
    advice: str


class NothingRuns(Diagnostic):
    """All models of a manifest are slow, so the gate would check nothing."""

    code: ClassVar[str] = "MC326"
    says: ClassVar[str] = "no model of `{path}` is fast, so nothing is checked"
    advises: ClassVar[str] = 'set `time = "fast"` on one model, or run `mc gate --all`'

    path: str


class FewerThanDeclared(Diagnostic):
    """A folder has fewer specs or gate jobs than its manifest requires."""

    code: ClassVar[str] = "MC365"
    says: ClassVar[str] = "`{key}` is {least}, but `{folder}` has {found}"
    advises: ClassVar[str] = "check what was removed; if this is intended, lower `{key}`"

    key: str
    least: int
    folder: str
    found: int


class ClaimsChanged(Diagnostic):
    """The digest of a spec's claims differs from the one in its manifest."""

    code: ClassVar[str] = "MC371"
    says: ClassVar[str] = "the claims of `{spec}` have changed since the manifest was written"
    advises: ClassVar[str] = "{advice}"

    spec: str
    advice: str


class OtherPage(Diagnostic):
    """A summary page is out of date."""

    code: ClassVar[str] = "MC387"
    says: ClassVar[str] = "`{path}` is out of date"
    advises: ClassVar[str] = "`mc gate {folder!t} --write` regenerates it; review the changes"

    path: str
    folder: str


MANIFEST: tuple[type[Diagnostic], ...] = (
    UnknownModel,
    NoManifest,
    BrokenManifest,
    UnknownKey,
    WrongEntry,
    MissingKey,
    UnknownName,
    UnlistedVariant,
    OtherBreaks,
    VariantViolationMismatch,
    NoSpecBeside,
    ValueMismatch,
    UnexpectedResult,
    UnmetExpectation,
    Unfinished,
    NothingRuns,
    FewerThanDeclared,
    ClaimsChanged,
    OtherPage,
)
