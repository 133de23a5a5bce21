"""Diagnostics for invalid manifests and for results that do not match them."""

from __future__ import annotations

from typing import ClassVar

from modelcheck.source.diagnostic import Diagnostic


class UnknownModel(Diagnostic):
    """`--model` names a model that the manifest does not define."""

    code: ClassVar[str] = "MC305"
    message_template: ClassVar[str] = "`{path}` has no model `{name}`; it has {present}"
    help_template: ClassVar[str] = "{advice}"

    path: str
    name: str
    present: str
    advice: str


class NoManifest(Diagnostic):
    """A spec has no manifest."""

    code: ClassVar[str] = "MC313"
    message_template: ClassVar[str] = "`{spec}` has no manifest: there is no `{path}`"
    help_template: ClassVar[str] = (
        "`mc gate {spec!t} --write` creates one from the results; review it before you commit"
    )

    spec: str
    path: str


class UnreadableManifest(Diagnostic):
    """A manifest is unreadable or is not valid TOML."""

    code: ClassVar[str] = "MC314"
    message_template: ClassVar[str] = "`{path}` {why}"
    help_template: ClassVar[str] = "{advice}"

    path: str
    why: str
    advice: str = "save the manifest as UTF-8 TOML"


class UnknownKey(Diagnostic):
    """A manifest has an unknown key."""

    code: ClassVar[str] = "MC315"
    message_template: ClassVar[str] = "`{key}` is not a key of {table}; its keys are {known}"
    help_template: ClassVar[str] = "{advice}"

    key: str
    table: str
    known: str
    advice: str


class InvalidManifestValue(Diagnostic):
    """A manifest value has the wrong type or is out of range."""

    code: ClassVar[str] = "MC316"
    message_template: ClassVar[str] = "`{key}` is {found}, but must be {wanted}"
    help_template: ClassVar[str] = "for example, `{example}`"

    key: str
    found: str
    wanted: str
    example: str


class MissingKey(Diagnostic):
    """A manifest lacks a required key."""

    code: ClassVar[str] = "MC317"
    message_template: ClassVar[str] = "{table} has no `{key}`"
    help_template: ClassVar[str] = "add it, for example `{example}`"

    table: str
    key: str
    example: str


class UnknownName(Diagnostic):
    """A manifest refers to a claim, cover, action or variant that the spec does not define."""

    code: ClassVar[str] = "MC318"
    message_template: ClassVar[str] = "`{spec}` has no {kind} `{name}`; it has {present}"
    help_template: ClassVar[str] = "{advice}"

    spec: str
    kind: str
    name: str
    present: str
    advice: str


class UnlistedVariant(Diagnostic):
    """The default model has no expected result for one of the spec's variants."""

    code: ClassVar[str] = "MC319"
    message_template: ClassVar[str] = "the variant `{name}` of `{spec}` is not in the manifest"
    help_template: ClassVar[str] = (
        "`mc gate {path!t} --write` adds it, with the claims that it violates"
    )

    spec: str
    name: str
    path: str


class BreaksMismatch(Diagnostic):
    """The manifest and the variant's `breaks` list different claims."""

    code: ClassVar[str] = "MC320"
    message_template: ClassVar[str] = (
        "`{variant}` violates {listed} in the manifest, but {breaks} in `breaks`"
    )
    help_template: ClassVar[str] = (
        "list the same claims in both; only lemmas and mappings may be omitted from `breaks`"
    )

    variant: str
    listed: str
    breaks: str


class VariantViolationMismatch(Diagnostic):
    """The claims that a variant violates differ from its `breaks`."""

    code: ClassVar[str] = "MC388"
    message_template: ClassVar[str] = (
        "`{variant}` violates {found}, but its `breaks` lists {breaks}"
    )
    help_template: ClassVar[str] = "run `{look}` for details; if this is intended, write `{line}`"

    variant: str
    found: str
    breaks: str
    look: str
    line: str


class OrphanManifest(Diagnostic):
    """A manifest has no corresponding spec file."""

    code: ClassVar[str] = "MC321"
    message_template: ClassVar[str] = "`{path}` is an orphan manifest: there is no spec in `{spec}`"
    help_template: ClassVar[str] = "rename the manifest to match its spec, or delete it"

    path: str
    spec: str


class ValueMismatch(Diagnostic):
    """An actual value differs from the expected one."""

    code: ClassVar[str] = "MC322"
    message_template: ClassVar[str] = "mismatched `{key}`: expected {declared}, found {found}{how}"
    help_template: ClassVar[str] = "run `{look}` for details"

    key: str
    declared: str
    found: str
    how: str
    look: str


class UnexpectedResult(Diagnostic):
    """A result is not listed in the manifest."""

    code: ClassVar[str] = "MC323"
    message_template: ClassVar[str] = "{what}, but the manifest does not list this"
    help_template: ClassVar[str] = "run `{look}` for details; if this is intended, add `{line}`"

    what: str
    line: str
    look: str


class UnmetExpectation(Diagnostic):
    """A result listed in the manifest did not occur."""

    code: ClassVar[str] = "MC324"
    message_template: ClassVar[str] = "`{name}` is listed in `{key}`, but {what}"
    help_template: ClassVar[str] = "run `{look}` for details"

    key: str
    name: str
    what: str
    look: str


class IncompleteCheck(Diagnostic):
    """A check did not finish, so its result cannot be compared."""

    code: ClassVar[str] = "MC325"
    message_template: ClassVar[str] = "the check of `{spec}` did not finish: {why}"
    help_template: ClassVar[str] = "{advice}"

    spec: str
    why: str
    advice: str


class NoFastModel(Diagnostic):
    """All models of a manifest are slow, so the gate would check nothing."""

    code: ClassVar[str] = "MC326"
    message_template: ClassVar[str] = "no model of `{path}` is fast, so nothing is checked"
    help_template: ClassVar[str] = 'set `time = "fast"` on one model, or run `mc gate --all`'

    path: str


class FewerThanDeclared(Diagnostic):
    """A folder has fewer specs or gate jobs than its manifest requires."""

    code: ClassVar[str] = "MC365"
    message_template: ClassVar[str] = "`{key}` is {least}, but `{folder}` has {found}"
    help_template: ClassVar[str] = "check what was removed; if this is intended, lower `{key}`"

    key: str
    least: int
    folder: str
    found: int


class ClaimsChanged(Diagnostic):
    """The digest of a spec's claims differs from the one in its manifest."""

    code: ClassVar[str] = "MC371"
    message_template: ClassVar[str] = (
        "the claims of `{spec}` have changed since the manifest was written"
    )
    help_template: ClassVar[str] = "{advice}"

    spec: str
    advice: str


class StaleSummaryPage(Diagnostic):
    """A summary page is out of date."""

    code: ClassVar[str] = "MC387"
    message_template: ClassVar[str] = "`{path}` is out of date"
    help_template: ClassVar[str] = "`mc gate {folder!t} --write` regenerates it; review the changes"

    path: str
    folder: str


MANIFEST_DIAGNOSTICS: tuple[type[Diagnostic], ...] = (
    UnknownModel,
    NoManifest,
    UnreadableManifest,
    UnknownKey,
    InvalidManifestValue,
    MissingKey,
    UnknownName,
    UnlistedVariant,
    BreaksMismatch,
    VariantViolationMismatch,
    OrphanManifest,
    ValueMismatch,
    UnexpectedResult,
    UnmetExpectation,
    IncompleteCheck,
    NoFastModel,
    FewerThanDeclared,
    ClaimsChanged,
    StaleSummaryPage,
)
