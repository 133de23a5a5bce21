"""Markdown report for pull request comments and job summaries."""

from __future__ import annotations

from collections.abc import Mapping, Sequence
from itertools import takewhile
from typing import Final

from modelcheck.report import markdown, phrases
from modelcheck.report.ci.problems import Problem, collect_problems
from modelcheck.report.no_verdict import NoVerdict, no_verdict_text
from modelcheck.report.terminal import RenderOptions
from modelcheck.report.text.check import text_report
from modelcheck.report.trace_formats.mermaid import render_mermaid
from modelcheck.report.trace_formats.trace_selection import select_trace
from modelcheck.results.outcome import Outcome, OverallVerdict
from modelcheck.source.span import SourceFile

_PASSED_PREFIX: Final = "- "
"""The start of a passing spec's section, which is a list item."""
_REPORT_LIMIT: Final = 25_000
"""The most characters of one spec's text report that are shown."""
_MESSAGE_LIMIT: Final = 1_000
_SUMMARY_LIMIT: Final = 8_000
"""The most characters of a failure's heading and messages, when its details do not fit."""
_NOTE_RESERVE: Final = 200
"""The characters reserved for the line that says what was left out."""
_MAX_DIAGRAM_LENGTH: Final = 15_000
"""Longer diagrams are unreadable, and are omitted."""


def markdown_section(outcome: Outcome, options: RenderOptions) -> str:
    """Return a list item for a passing spec, or else its problems, a diagram and its report."""
    name, verdict = markdown.code_span(outcome.spec), outcome.verdict.value
    if outcome.declared is not None and not outcome.exit_code:
        violated = ", ".join(map(markdown.code_span, outcome.declared.breaks))
        return f"{_PASSED_PREFIX}{name}: violates {violated}, as declared"
    if not outcome.exit_code:
        result = outcome.result
        counted = f"{result.statistics.distinct:,} states"
        if result.dead_messages is not None:
            counted += f", {phrases.reduction_text(result.dead_messages)}"
        how = counted if result.method.counts_states else result.method.value
        if scope := phrases.reachable_set_text(result.proofs):
            how += f", from {markdown.escape(scope)}"
        if outcome.not_proved:
            how += f"; use `mc check` for {', '.join(map(markdown.code_span, outcome.not_proved))}"
        untested = "".join(
            f"\n  - {_escaped_message(problem)}" for problem in collect_problems(outcome)
        )
        remarks = [note.text for note in outcome.history_notes]
        if result.scope is not None:
            remarks += [f"model: {phrases.scope_text(result.scope)}", *result.abstractions]
        notes = "".join(f"\n  - {markdown.escape(remark)}" for remark in remarks)
        return f"{_PASSED_PREFIX}{name}: {verdict}, {how}{untested}{notes}"
    lines = [f"### {name}: {'not as declared' if outcome.declared else verdict}", ""]
    lines += [f"- {_escaped_message(problem)}" for problem in collect_problems(outcome)]
    selected = select_trace(outcome)
    if selected is not None and selected.is_violation:
        diagram = render_mermaid(selected, title=selected.name)  # Mermaid clips a long title.
        if len(diagram) <= _MAX_DIAGRAM_LENGTH:
            lines += ["", "```mermaid", diagram, "```"]
    return "\n".join([*lines, "", _full_report(text_report(outcome, options.for_file()))])


def markdown_verdict_section(
    subject: str, verdict: str, problems: Sequence[Problem], text: str
) -> str:
    """Return a list item if there are no `problems`, or else them and the report `text`."""
    if not problems:
        return f"{_PASSED_PREFIX}{markdown.code_span(subject)}: {verdict}"
    messages = [f"- {_escaped_message(problem)}" for problem in problems]
    heading = f"### {markdown.code_span(subject)}: {verdict}"
    return "\n".join([heading, "", *messages, "", _full_report(text)])


def markdown_error_section(no_verdict: NoVerdict, sources: Mapping[str, SourceFile]) -> str:
    """Return the section of a spec without a verdict."""
    block = _truncated_code_block(no_verdict_text(no_verdict, sources))
    return f"### {markdown.code_span(no_verdict.subject or 'mc')}: no verdict\n\n{block}"


def join_markdown_sections(parts: Sequence[str], limit: int = markdown.COMMENT_LIMIT) -> str:
    """Join parts into at most `limit` characters: violations, other failures, passing specs.

    Room goes first to a summary of each violation, then to their details, then likewise to the
    other failures, and last to the passing specs.  A final line counts what was left out.
    """
    passing = [part for part in parts if part.startswith(_PASSED_PREFIX)]
    failures = [part for part in parts if not part.startswith(_PASSED_PREFIX)]
    budget = limit - _NOTE_RESERVE
    blocks: list[str] = []
    omitted: list[str] = []
    shortened = 0
    for is_violation in (True, False):
        group = [failure for failure in failures if _is_violation(failure) == is_violation]
        summaries = markdown.fitting_prefix(map(_failure_summary, group), budget)
        budget -= sum(len(summary) + 2 for summary in summaries)
        for summary, full in zip(summaries, group, strict=False):
            fits = len(full) - len(summary) <= budget
            blocks.append(full if fits else summary)
            budget -= len(blocks[-1]) - len(summary)
            shortened += not fits
        if count := len(group) - len(summaries):
            omitted.append(f"{count:,} more {'violated' if is_violation else 'failing'}")
    if lines := markdown.fitting_prefix(passing, budget):
        blocks.append("\n".join(lines))
    if len(lines) < len(passing):
        omitted.append(f"{len(passing) - len(lines):,} more passing")
    if shortened:
        omitted.append(f"the details of {shortened:,} listed above")
    if omitted:
        blocks.append(f"Left out to fit GitHub's size limit: {', '.join(omitted)}.")
    return "\n\n".join(blocks)


def _is_violation(part: str) -> bool:
    return part.partition("\n")[0].endswith(f": {OverallVerdict.VIOLATED.value}")


def _failure_summary(part: str) -> str:
    """Return the heading of a failure and its first messages."""
    heading, _, *lines = part.split("\n")
    messages = takewhile(lambda line: line.startswith("- "), lines)
    return "\n".join([heading, "", *markdown.fitting_prefix(messages, _SUMMARY_LIMIT)]).rstrip()


def _escaped_message(problem: Problem) -> str:
    return markdown.escape(markdown.truncate(problem.message, _MESSAGE_LIMIT))


def _full_report(text: str) -> str:
    block = _truncated_code_block(text)
    return f"<details>\n<summary>Full report</summary>\n\n{block}\n\n</details>"


def _truncated_code_block(text: str) -> str:
    if len(text) > _REPORT_LIMIT:  # A trace ends with the violation, so keep both ends.
        half = _REPORT_LIMIT // 2
        text = f"{text[:half]}\n[{len(text) - 2 * half:,} characters left out]\n{text[-half:]}"
    return markdown.code_block(text)
