"""The table from a type of result and a report format to its renderer.

A renderer is named as `module:function` and imported on first use, so that a command loads only
the formats that it writes.  Like a pytest hook, it declares only the optional arguments it needs.
"""

from __future__ import annotations

from importlib import import_module
from inspect import signature  # noqa: TID251  # of our own functions
from typing import TYPE_CHECKING, Final, NamedTuple

from modelcheck.source.explanation_faults import optional_explanation

if TYPE_CHECKING:
    from collections.abc import Callable, Collection, Mapping, Sequence

    from modelcheck.report.no_verdict import NoVerdict
    from modelcheck.report.terminal import RenderOptions
    from modelcheck.source.span import SourceFile


class Format(NamedTuple):
    """What a format does for every type of result."""

    no_verdict: str
    """Renders a `NoVerdict` in place of a result; may take `sources` and `done`."""
    join: str | None = None
    """Merges rendered parts into one document; may take `subject`.  Without it, parts stream."""
    has_diagrams: bool = False
    """Whether it shows the traces to covers when no claim is violated."""


FORMATS: Final[Mapping[str, Format]] = {
    "text": Format("modelcheck.report.no_verdict:no_verdict_text"),
    "summary": Format("modelcheck.report.no_verdict:no_verdict_text"),
    "json": Format("modelcheck.report.no_verdict:no_verdict_json"),
    "html": Format(
        "modelcheck.report.html.render:no_verdict_section",
        "modelcheck.report.html.render:html_document",
        has_diagrams=True,
    ),
    "itf": Format("modelcheck.report.trace_formats.writers:no_verdict_itf", has_diagrams=True),
    "mermaid": Format(
        "modelcheck.report.trace_formats.writers:no_verdict_mermaid",
        "modelcheck.report.trace_formats.mermaid:join_diagrams",
        has_diagrams=True,
    ),
    "dot": Format("modelcheck.report.trace_formats.writers:no_verdict_dot", has_diagrams=True),
    "junit": Format(
        "modelcheck.report.ci.junit:junit_error_suite", "modelcheck.report.ci.junit:junit_document"
    ),
    "sarif": Format(
        "modelcheck.report.ci.sarif:no_verdict_sarif", "modelcheck.report.ci.sarif:sarif_log"
    ),
    "github": Format(
        "modelcheck.report.ci.annotations:no_verdict_annotations",
        "modelcheck.report.ci.annotations:join_annotation_blocks",
    ),
    "markdown": Format(
        "modelcheck.report.ci.markdown:markdown_error_section",
        "modelcheck.report.ci.markdown:join_markdown_sections",
    ),
}


class Renderers(NamedTuple):
    """The renderers of one type of result, by format."""

    results: Mapping[str, str]
    """Each renders a result, and may take `options`.  `summary` is what `--quiet` prints."""
    no_verdicts: Mapping[str, str] = {}
    """Replacements for `Format.no_verdict`."""
    whole_documents: Collection[str] = ()
    """The formats in which a rendered part is the whole report, so `Format.join` is skipped."""
    plain: Mapping[str, str] = {}
    """Each renders a result without explanations, if the renderer in `results` has failed."""

    @property
    def choices(self) -> tuple[str, ...]:
        """The values of `--report`."""
        return tuple(form for form in self.results if form != "summary")

    def render(self, result: object, form: str, options: RenderOptions) -> str:
        """Return the part of a report for `result`; an unknown format gives text."""
        form = form if form in self.results else "text"
        if form not in self.plain:
            return _call(self.results[form], result, options=options)
        with optional_explanation(f"the details of the {form} report"):
            return _call(self.results[form], result, options=options)
        return self.render_plain(result, form)

    def render_plain(self, result: object, form: str) -> str:
        """Return the report without explanations.  Requires: `form` is in `plain`."""
        return _call(self.plain[form], result)

    def render_no_verdict(
        self, no_verdict: NoVerdict, form: str, done: Collection[object] = ()
    ) -> str:
        """Return the part that stands for a missing result; `done` are a gate's finished rows."""
        sources: Mapping[str, SourceFile] = {}
        if any(diagnostic.span.line for diagnostic in no_verdict.findings):
            from modelcheck.runner.spec_loading import read_diagnostic_sources  # slow to load

            sources = read_diagnostic_sources(no_verdict.findings)
        renderer = self.no_verdicts.get(form, FORMATS[form].no_verdict)
        return _call(renderer, no_verdict, sources=sources, done=done)

    def join(self, parts: Sequence[str], form: str, subject: str | None) -> str:
        """Join rendered parts into one document; `subject` is the command's target."""
        if form in FORMATS and form not in self.whole_documents and (join := FORMATS[form].join):
            return _call(join, parts, subject=subject)
        return ("\n\n" if form == "text" else "\n").join(parts)


OUTCOME: Final = Renderers(
    {
        "text": "modelcheck.report.text.check:titled_report",
        "json": "modelcheck.report.json_report:json_report",
        "html": "modelcheck.report.html.spec_view:spec_section",
        "itf": "modelcheck.report.trace_formats.writers:outcome_itf",
        "mermaid": "modelcheck.report.trace_formats.writers:outcome_mermaid",
        "dot": "modelcheck.report.trace_formats.writers:outcome_dot",
        "junit": "modelcheck.report.ci.junit:junit_suite",
        "sarif": "modelcheck.report.ci.sarif:outcome_sarif",
        "github": "modelcheck.report.ci.annotations:outcome_annotations",
        "markdown": "modelcheck.report.ci.markdown:markdown_section",
    },
    plain={
        "text": "modelcheck.report.text.plain:plain_text",
        "json": "modelcheck.report.plain_formats:plain_json",
        "html": "modelcheck.report.plain_formats:plain_html",
        "itf": "modelcheck.report.plain_formats:plain_itf",
        "mermaid": "modelcheck.report.plain_formats:plain_mermaid",
        "dot": "modelcheck.report.plain_formats:plain_dot",
        "junit": "modelcheck.report.plain_formats:plain_junit",
        "sarif": "modelcheck.report.plain_formats:plain_sarif",
        "github": "modelcheck.report.plain_formats:plain_annotations",
        "markdown": "modelcheck.report.plain_formats:plain_markdown",
    },
)
"""For `mc check`, `mc bmc`, `mc prove` and `mc simulate`."""

CONFORMANCE: Final = Renderers(
    {
        "text": "modelcheck.conformance.report:conformance_text",
        "summary": "modelcheck.conformance.report:conformance_summary",
        "json": "modelcheck.conformance.report:conformance_json",
        "html": "modelcheck.conformance.html:conformance_section",
        "junit": "modelcheck.conformance.report:conformance_junit",
        "sarif": "modelcheck.conformance.report:conformance_sarif",
        "github": "modelcheck.conformance.report:conformance_annotations",
        "markdown": "modelcheck.conformance.report:conformance_markdown",
    }
)

GATE: Final = Renderers(
    {
        "text": "modelcheck.report.text.gate:gate_text",
        "summary": "modelcheck.report.text.gate:gate_summary",
        "json": "modelcheck.gate.report:gate_json",
        "junit": "modelcheck.report.ci.junit:gate_junit",
        "sarif": "modelcheck.gate.report:relocated_sarif",
        "github": "modelcheck.gate.report:relocated_annotations",
        "markdown": "modelcheck.gate.report:comment_report",
    },
    no_verdicts={
        "text": "modelcheck.gate.report:aborted_gate_text",
        "json": "modelcheck.gate.report:aborted_gate_json",
        "junit": "modelcheck.gate.report:aborted_gate_junit",
        "sarif": "modelcheck.gate.report:aborted_gate_sarif",
        "github": "modelcheck.gate.report:aborted_gate_annotations",
        "markdown": "modelcheck.gate.report:aborted_gate_markdown",
    },
    whole_documents=FORMATS.keys(),
)

CLASSIFICATION: Final = Renderers(
    {
        "text": "modelcheck.report.classification:classification_text",
        "summary": "modelcheck.report.classification:classification_summary",
        "json": "modelcheck.report.classification:classification_json",
        "html": "modelcheck.report.html.grids:classification_section",
        "markdown": "modelcheck.report.classification:classification_markdown",
    },
    no_verdicts={"json": "modelcheck.report.classification:no_verdict_classification_json"},
    whole_documents={"markdown"},  # Joining would shorten a matrix to the size of a comment.
)

LOG_CLASSIFICATION: Final = Renderers(
    {
        "text": "modelcheck.conformance.classify.report:log_text",
        "summary": "modelcheck.conformance.classify.report:log_summary",
        "json": "modelcheck.conformance.classify.report:log_json",
        "html": "modelcheck.conformance.classify.report:log_section",
        "junit": "modelcheck.conformance.classify.report:log_junit",
        "sarif": "modelcheck.conformance.classify.report:log_sarif",
        "github": "modelcheck.conformance.classify.report:log_annotations",
        "markdown": "modelcheck.conformance.classify.report:log_markdown",
    },
    no_verdicts=CLASSIFICATION.no_verdicts,
)

SWEEP: Final = Renderers(
    {
        "text": "modelcheck.report.sweep:sweep_text",
        "summary": "modelcheck.report.sweep:sweep_summary",
        "json": "modelcheck.report.sweep:sweep_json",
        "html": "modelcheck.report.html.grids:sweep_section",
    },
    no_verdicts={"json": "modelcheck.report.sweep:no_verdict_sweep_json"},
)

MUTATION: Final = Renderers(
    {
        "text": "modelcheck.commands.mutate.report:mutants_text",
        "summary": "modelcheck.commands.mutate.report:mutation_summary",
        "json": "modelcheck.commands.mutate.report:mutants_json",
    },
    no_verdicts={"json": "modelcheck.commands.mutate.report:no_verdict_mutants_json"},
)


def _call(renderer: str, argument: object, **optional: object) -> str:
    """Import `renderer`, and call it with `argument` and those of `optional` that it declares."""
    module, _, name = renderer.partition(":")
    function: Callable[..., str] = getattr(import_module(module), name)
    declared = signature(function).parameters
    return function(argument, **{key: optional[key] for key in optional if key in declared})
