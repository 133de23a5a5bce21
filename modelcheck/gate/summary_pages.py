"""Generate a folder's verification summary pages and detect stale ones."""

from __future__ import annotations

import re
from itertools import groupby
from pathlib import Path
from typing import TYPE_CHECKING, Final

from modelcheck.gate.losses import names_under
from modelcheck.manifests.errors import StaleSummaryPage
from modelcheck.manifests.manifest import ResultKind
from modelcheck.manifests.parser import DEFAULT_MODEL
from modelcheck.report import markdown
from modelcheck.source.decoding import read_text

if TYPE_CHECKING:
    from collections.abc import Iterable, Iterator, Mapping, Sequence

    from modelcheck.gate.job import Job
    from modelcheck.manifests.folder_config import FolderManifest
    from modelcheck.results.gate import GateRow
    from modelcheck.source.diagnostic import Diagnostic


_RELEASED_WORDING: Final = {
    r"Each claim was looked at .* with the lemmas\.": markdown.INTRODUCTION,
    r"`mc gate` makes this page, .* what is found\.": markdown.GENERATED_NOTICE,
    r"(?<=\d )twins(?=\.(</p>)?$)": "variants",
    r'(?<=^\| )twin(?= )|(?<=<th scope="col">)twin': "variant",
}
"""How earlier releases worded a page, and the current wording.  Such a page is not stale."""

_NOT_COUNTED: Final = "not counted"

_VERDICT: Final = re.compile(r"^(Verdict: .*\n|<p><strong>Verdict:.*)\n", re.MULTILINE)
"""The paragraph with the overall verdict, which earlier releases did not write."""


def stale_pages(
    manifest: FolderManifest, runs: Iterable[tuple[Job, GateRow]]
) -> Iterator[Diagnostic]:
    """Yield a diagnostic for each summary page that is missing or out of date."""
    for path, text in render_summary_pages(manifest, runs):
        if not _is_current(read_page(path) or "", text):
            span = manifest.spans["pages"]
            yield StaleSummaryPage(str(path), str(manifest.folder), span=span)


def _is_current(page: str, expected: str) -> bool:
    """Return whether a page says what is expected, apart from released wording and padding."""
    if page == expected:
        return True
    if not _VERDICT.search(page):
        expected = _VERDICT.sub("", expected, count=1)
    for released, current in _RELEASED_WORDING.items():
        page = re.sub(released, current, page, flags=re.MULTILINE)
    # A count that was too costly for this run may have been made by an earlier one.
    parts = map(re.escape, _strip_padding(expected).split(_NOT_COUNTED))
    return bool(re.fullmatch(rf"(?:{_NOT_COUNTED}|[\d,]+)".join(parts), _strip_padding(page)))


def _strip_padding(page: str) -> str:
    return re.sub(r"(?<!\\)( +|-+)\|", "|", page)


def render_summary_pages(
    manifest: FolderManifest, runs: Iterable[tuple[Job, GateRow]]
) -> tuple[tuple[Path, str], ...]:
    """Return the path and up-to-date text of each summary page that the folder declares."""
    if manifest.pages is None:
        return ()
    from modelcheck.report.html.render import summary_document  # slow to load

    specs = tuple(_spec_summaries(manifest.folder, runs))
    stem = manifest.folder / manifest.pages
    if not stem.name:  # `.` takes no suffix
        stem = stem.absolute()
    if stem.suffix == ".md" and not stem.with_suffix(".html").exists():  # or it would go stale
        return ((stem, markdown.summary_page(specs)),)
    return (
        (stem.with_suffix(".md"), markdown.summary_page(specs)),
        (stem.with_suffix(".html"), f"{summary_document(specs)}\n"),
    )


def read_page(path: Path) -> str | None:
    """Return the text of a page, or `None` if it cannot be read."""
    try:
        return read_text(path)
    except (OSError, ValueError):
        return None


def _spec_summaries(
    folder: Path, runs: Iterable[tuple[Job, GateRow]]
) -> Iterator[markdown.SpecSummary]:
    fast = (run for run in runs if not run[0].is_slow)
    for path, group in groupby(fast, lambda run: run[0].path):
        spec_runs = list(group)
        specs = [(job, row) for job, row in spec_runs if not job.is_variant]
        variants: dict[str, tuple[Job, GateRow]] = {}
        for job, row in spec_runs:
            if job.is_variant and (job.model == DEFAULT_MODEL or job.hunt_seed is not None):
                variants.setdefault(job.class_name, (job, row))
        for name in dict.fromkeys(job.class_name for job, _ in specs):
            main = [(job, row) for job, row in specs if job.class_name == name]
            descriptions = dict(main[0][1].descriptions)
            yield markdown.SpecSummary(
                (Path(folder.resolve().name) / path.relative_to(folder)).as_posix(),
                name,
                descriptions.get("", ""),
                tuple(_claim_summaries(main, descriptions)),
                tuple(_model_summary(job, row) for job, row in main),
                tuple(_variant_summary(job, row) for job, row in variants.values()),
            )
            variants.clear()  # The first spec lists all variants of the file.


def _claim_summaries(
    main: Sequence[tuple[Job, GateRow]], descriptions: Mapping[str, str]
) -> Iterator[markdown.ClaimSummary]:
    """Yield a summary of each claim that holds in at least one model."""
    holding = {job.model: names_under_key(row, "holds") for job, row in main}
    for name in dict.fromkeys(name for names in holding.values() for name in names):
        missing = tuple(model for model, names in holding.items() if name not in names)
        yield markdown.ClaimSummary(
            name, descriptions.get(name, ""), missing, _describe_proof(main, name)
        )


def _describe_proof(main: Sequence[tuple[Job, GateRow]], name: str) -> str:
    """Describe how a claim is proved: for which parameters, by induction, or as a lemma."""
    proving = [j.expected.with_full_names(r.names.resolve) for j, r in main if j.expected.proved]
    proved = [expected for expected in proving if name in expected.proved]
    constants = max((expected.for_all for expected in proved), key=len, default=())
    if constants:
        return f"for every {', '.join(constants)}"
    if proved:
        return "by induction"
    return "lemma" if proving and any(name in row.lemmas for _, row in main) else ""


def _model_summary(job: Job, row: GateRow) -> markdown.ModelSummary:
    parameters = ", ".join(f"{name}={text}" for name, text in job.parameters)
    states = _NOT_COUNTED if row.figures is None else f"{row.figures.distinct:,}"
    if row.result == ResultKind.NO_VIOLATION_FOUND.value:
        states += " (not exhaustive)"
    if row.dead_messages is not None:
        states += " (dead messages dropped)"
    is_passing = row.result in {ResultKind.SUCCESS.value, ResultKind.NO_VIOLATION_FOUND.value}
    return markdown.ModelSummary(job.model, parameters, states, is_passing)


def _variant_summary(job: Job, row: GateRow) -> markdown.VariantSummary:
    return markdown.VariantSummary(
        job.class_name, dict(row.descriptions).get("", ""), names_under_key(row, "violated")
    )


def names_under_key(row: GateRow, key: str) -> tuple[str, ...]:
    """Return the names in the row's actual result under the manifest key `key`."""
    return tuple(names_under(row.found or {}, key))
