"""One message for each spec that differs from its manifest, for the text report.

The message lists the gate's diagnostics about that spec, and says of each whether the gate would
show less (*weaker*) or more (*stronger*) once it is accepted.  Counts are neither.  It ends with
the command that accepts them all, after any edits that `--write` cannot make.

This only words the diagnostics.  The exit code and the other reports do not depend on it.
"""

from __future__ import annotations

import sys
from collections.abc import Iterator, Sequence
from enum import Enum
from itertools import chain
from pathlib import Path
from textwrap import TextWrapper
from typing import Final, NamedTuple

from modelcheck.manifests import errors
from modelcheck.manifests.folder_config import FOLDER_MANIFEST
from modelcheck.manifests.manifest import ResultKind
from modelcheck.manifests.parser import DEFAULT_MODEL
from modelcheck.results.gate import GateResult, GateRow
from modelcheck.source.diagnostic import Diagnostic
from modelcheck.source.quoting import escape_controls, quote_names, shell_quote


class _Effect(Enum):
    WEAKER = "weaker"
    STRONGER = "stronger"
    EDITED = "edited"
    """Only a reader can tell whether a claim that still holds says less than before."""
    OTHER = "other"


class _Difference(NamedTuple):
    effect: _Effect
    text: str
    finding: Diagnostic
    edit: str = ""
    """What the user must do, or should consider, before `--write`."""

    @property
    def identity(self) -> object:
        """A name that is gone from a spec is gone from its variants too, and is listed once."""
        finding = self.finding
        return (
            (finding.kind, finding.name) if isinstance(finding, errors.UnknownName) else self.text
        )

    @property
    def line(self) -> str:
        span = self.finding.span
        place = f", {span.path}:{span.line}:{span.column}" if span.line else ""
        return f"{self.text} [{self.finding.code}{place}]"


_WITH_COMMAND: Final = (
    errors.UnexpectedResult,
    errors.UnmetExpectation,
    errors.ValueMismatch,
    errors.VariantViolationMismatch,
)
_DIFFERENCES: Final = (
    *_WITH_COMMAND,
    errors.BreaksMismatch,
    errors.ClaimsChanged,
    errors.FewerThanDeclared,
    errors.UnknownName,
    errors.UnlistedVariant,
)
_NAMING_THEIR_CLASS: Final = (
    errors.ClaimsChanged,
    errors.UnknownName,
    errors.VariantViolationMismatch,
)
_GUARANTEE_KEYS: Final = frozenset({"holds", "checked", "covers", "proved", "breaks"})
"""A name under one of these keys is good news.  Under the others, it is a known shortcoming."""
_RESULT_RANKS: Final = {
    f'"{ResultKind.SUCCESS.value}"': 2,
    f'"{ResultKind.NO_VIOLATION_FOUND.value}"': 1,
}
"""Every failure has rank 0."""
_RENAMED: Final = (
    "if you have renamed something, rename it in the manifest too, or `--write` drops it"
)
_LABEL_WIDTH: Final = 10


def is_difference(diagnostic: Diagnostic) -> bool:
    """Return whether `difference_messages` shows this diagnostic."""
    return isinstance(diagnostic, _DIFFERENCES)


def difference_messages(gate: GateResult, width: int | None) -> Iterator[str]:
    """Yield a message for each spec file that has differences; first those with a violation.

    Lines are wrapped to `width`, if it is given.  Commands never are.
    """
    by_file: dict[str, list[GateRow]] = {}
    for row in sorted(gate.failed_rows, key=lambda failed: failed.violations is None):
        by_file.setdefault(row.file, []).append(row)
    findings = (finding for row in gate.rows for finding in row.findings)
    has_orphan = any(isinstance(finding, errors.OrphanManifest) for finding in findings)
    for file, rows in by_file.items():
        if has_orphan and Path(file).name == FOLDER_MANIFEST:
            continue  # The orphan explains why there are too few specs, and its help covers that.
        found: dict[object, _Difference] = {}
        for difference in chain.from_iterable(map(_row_differences, rows)):
            found.setdefault(difference.identity, difference)
        if found:
            yield _message(gate, rows, [*found.values()], width)


def _message(
    gate: GateResult, rows: Sequence[GateRow], differences: Sequence[_Difference], width: int | None
) -> str:
    def wrap(prefix: str, text: str) -> str:
        wrapper = TextWrapper(width or sys.maxsize, prefix, " " * len(prefix))
        wrapper.break_long_words = wrapper.break_on_hyphens = False
        return wrapper.fill(escape_controls(text))

    effects = [*_Effect]
    ordered = sorted(differences, key=lambda difference: effects.index(difference.effect))
    findings = [difference.finding for difference in ordered]
    fewer = next((x for x in findings if isinstance(x, errors.FewerThanDeclared)), None)
    is_complete = bool(fewer) or not any(x.result is None or _has_unknown_name(x) for x in rows)
    summary = _summary({difference.effect for difference in ordered}, is_complete=is_complete)
    subject = rows[0].file if fewer is None else fewer.folder
    lines = [escape_controls(f"error[{findings[0].code}]: `{subject}` {summary}")]
    lines += (wrap(f"  {x.effect.value:{_LABEL_WIDTH}}", x.line) for x in ordered)
    if not is_complete:
        lines.append("  = note: not all results were compared, so more may differ")
    lines += (wrap("  = help: ", edit) for edit in dict.fromkeys(x.edit for x in ordered) if edit)
    if look := next((x.look for x in findings if isinstance(x, _WITH_COMMAND)), None):
        lines.append(escape_controls(f"  = help: for details, run `{look}`"))
    advice = _accepting_text(gate, rows) if fewer is None else fewer.help
    lines.append(escape_controls(f"  = help: {advice}"))
    return "\n".join(lines)


def _has_unknown_name(row: GateRow) -> bool:
    return any(isinstance(finding, errors.UnknownName) for finding in row.findings)


def _summary(effects: set[_Effect], *, is_complete: bool) -> str:
    if {_Effect.WEAKER, _Effect.STRONGER} <= effects:
        return "is partly weaker and partly stronger than its manifest"
    if _Effect.WEAKER in effects:
        return "is weaker than its manifest"
    if not is_complete:
        return "differs from its manifest"
    if {_Effect.STRONGER, _Effect.EDITED} <= effects:
        return "is stronger than its manifest, unless an edit has weakened a claim"
    if _Effect.STRONGER in effects:
        return "is stronger than its manifest"
    return "has changed, with the same verdicts"


def _accepting_text(gate: GateResult, rows: Sequence[GateRow]) -> str:
    """Return the command that records all that differs, in slow models and folder pages too."""
    file = rows[0].file
    violating = [row for row in rows if row.violations and not row.is_variant]
    if any(row.is_brief for row in violating):
        return "repair the spec, since a model without counts cannot expect a violation"
    path = gate.path if (Path(gate.path) / FOLDER_MANIFEST).exists() else file
    skipped = [model for model in gate.not_run if model.file == file]
    slow = " --all" if skipped or any(row.involves_slow_model for row in rows) else ""
    first = ""
    if violating and (brief := quote_names([model.model for model in skipped if model.is_brief])):
        first = f"remove the slow model {brief}, which cannot expect a violation, and "
    elif not all(is_difference(finding) for row in rows for finding in row.findings):
        first = "correct the other errors of this spec, and "
    return f"to accept this, {first}run `mc gate {shell_quote(path)}{slow} --write`"


def _row_differences(row: GateRow) -> Iterator[_Difference]:
    """Yield the differences of one job.  Its counts share a line."""
    subject = row.spec.partition("::")[2]
    if row.model not in {None, DEFAULT_MODEL}:
        subject += f" ({row.model})"
    counts: list[_Difference] = []
    for finding in filter(is_difference, row.findings):
        difference = _describe(finding, row)
        if difference.effect is _Effect.OTHER and isinstance(finding, errors.ValueMismatch):
            counts.append(difference)
        elif isinstance(finding, _NAMING_THEIR_CLASS) or not subject:
            yield difference
        else:
            yield difference._replace(text=f"{subject}: {difference.text}")
    if counts:
        yield counts[0]._replace(text=f"{subject}: {'; '.join(count.text for count in counts)}")


def _describe(finding: Diagnostic, row: GateRow) -> _Difference:
    text = finding.message
    match finding:
        case errors.ValueMismatch(key=key, declared=old, found=new):
            gain = _RESULT_RANKS.get(new, 0) - _RESULT_RANKS.get(old, 0)
            if key == "floor":
                return _Difference(_Effect.WEAKER, text, finding, "add a claim, or lower `floor`")
            effect = _gain(is_gain=(gain > 0) != row.is_variant) if gain else _Effect.OTHER
            return _Difference(effect, text, finding)
        case errors.UnexpectedResult(key="violated") | errors.UnmetExpectation(key="violated") if (
            row.is_variant
        ):
            edit = "if a variant is to violate other claims, change its `breaks` first"
            is_lost = isinstance(finding, errors.UnmetExpectation)
            return _Difference(_Effect.WEAKER if is_lost else _Effect.OTHER, text, finding, edit)
        case errors.UnexpectedResult(key=key):
            return _Difference(_gain(is_gain=key in _GUARANTEE_KEYS), text, finding)
        case errors.UnmetExpectation(key="proved", name=name):
            edit = f"repair the proof of `{name}`, or `--write` drops it"
            return _Difference(_Effect.WEAKER, text, finding, edit)
        case errors.UnmetExpectation(key=key):
            return _Difference(_gain(is_gain=key not in _GUARANTEE_KEYS), text, finding)
        case errors.UnknownName():
            return _Difference(_Effect.WEAKER, f"{text} ({finding.help})", finding, _RENAMED)
        case errors.UnlistedVariant():
            return _Difference(_Effect.STRONGER, text, finding)
        case errors.ClaimsChanged(spec=spec):
            text = f"a claim of `{spec}` was edited or added, or a field, size or helper changed"
            return _Difference(_Effect.EDITED, text, finding, finding.help)
        case errors.BreaksMismatch():
            return _Difference(_Effect.WEAKER, text, finding, _RENAMED)
        case errors.VariantViolationMismatch(line=line):
            edit = f"if the variant is meant to change, first write `{line}`"
            return _Difference(_Effect.WEAKER, text, finding, edit)
        case _:
            return _Difference(_Effect.WEAKER, text, finding)


def _gain(*, is_gain: bool) -> _Effect:
    return _Effect.STRONGER if is_gain else _Effect.WEAKER
