"""Reports of `mc conform`: text, JSON and the CI formats, whose slow modules load on demand.

Each independent log has a report: a line in JSON, and a test in JUnit, where an inconclusive one is
an error. SARIF and annotations point at the blamed line. After the verdict, the text has these
rows:

    suspect      the event at which an unfinished search got no farther; it may be innocent
    step         the step that the event stands for
    because      the false guard, or the value that differs
    spec         its place in the spec
    allowed      what the spec permits instead
    waiting      the other events that are due
    help, look   what to change or to log; the `mc debug` command for the blamed step
    split, order what the verdict assumes: independent keys, and the order of events
    model        the size of each sort in the log, the spec's own if larger, and the values of `-p`
    open         the calls without a return
    inferred     what was assumed in reading: keys, prefixes, rotated parts, errors, units of time
    skipped      the lines and files that are not entries
    ignored      the entries that became no step
    unchecked    the keys that name no parameter or field, so that nothing was compared with them
    hidden       the steps of the trace that have no event
    never seen   the actions that the log never exercises
    note         if a long log is inconclusive, what keeps its spec from being compiled
    claims       with `--claims`, those that are true along one explaining trace
    claim        a claim that no such trace keeps
"""

from __future__ import annotations

from collections import Counter
from collections.abc import Iterable, Iterator, Sequence
from pathlib import PurePath
from typing import TYPE_CHECKING, Final, assert_never

from modelcheck.report.json_values import Json
from modelcheck.report.phrases import count_text
from modelcheck.report.terminal import LabeledRows, RenderOptions, Style, wrap_words
from modelcheck.results.conformance import (
    Blocked,
    BrokenClaim,
    Conformance,
    ConformanceVerdict,
    Counts,
    Divergence,
    Skipped,
)
from modelcheck.source.quoting import escape_controls
from modelcheck.source.span import Span

if TYPE_CHECKING:
    from modelcheck.report.ci.problems import Problem

_MAX_LISTED: Final = 12
"""The most items of a list that are shown without `--full`."""
_STYLES: Final = {
    ConformanceVerdict.CONFORMS: Style.GOOD,
    ConformanceVerdict.DIFFERS: Style.BAD,
    ConformanceVerdict.VIOLATED: Style.BAD,
    ConformanceVerdict.EMPTY: Style.BAD,
    ConformanceVerdict.INCONCLUSIVE: Style.OPEN,
}


def conformance_text(result: Conformance, options: RenderOptions) -> str:
    """Return the verdict, its explanation, and everything that it assumes or leaves out."""
    rows = LabeledRows(options)
    rows.add_wrapped(result.verdict.value, headline(result), _STYLES[result.verdict])
    if result.divergence is not None:
        _add_divergence(rows, result, result.divergence, options)
    for claim in result.broken_claims:
        rows.add_wrapped("claim", _broken_claim_text(claim))
    if result.verdict is ConformanceVerdict.EMPTY:
        rows.add_wrapped("help", _empty_log_help(result))
    elif result.verdict is ConformanceVerdict.CONFORMS and not result.events:
        rows.add_wrapped("warning", "no call succeeded, so nothing was tested", Style.OPEN)
    for label, text in _scope_rows(result, options):
        rows.add_wrapped(label, escape_controls(text))
    if result.verdict is ConformanceVerdict.INCONCLUSIVE:
        rows.add_lines("note", _wrap_lines(result.notes, rows.text_width))
    if result.debug_command is not None:
        rows.add("look", escape_controls(result.debug_command))
    return rows.text()


def conformance_summary(result: Conformance) -> str:
    """Return the verdict on one line."""
    return f"{result.verdict.value:12}  {headline(result)}"


def totals_text(verdicts: Sequence[ConformanceVerdict], refused: int = 0) -> str:
    """Return the last line of a report on several logs, of which `refused` more have no verdict."""
    counts = Counter(verdicts)
    words = {ConformanceVerdict.CONFORMS: "conform", ConformanceVerdict.DIFFERS: "differ"}
    parts = [
        f"{count:,} {words.get(verdict, verdict.value) if count > 1 else verdict.value}"
        for verdict in ConformanceVerdict
        if (count := counts[verdict])
    ]
    if refused:
        parts.append(f"{refused:,} refused")
    return f"{len(verdicts) + refused:,} logs: {', '.join(parts)}"


def headline(result: Conformance) -> str:
    """Return the place that the verdict is about, and how much of the log is explained."""
    place, total = result.log, count_text(result.events, "event")
    verb = "is" if 1 in (result.events, result.explained) else "are"
    scope = "" if result.key is None else f" with {result.split} {result.key}"
    progress = f"{result.explained:,} of {total}{scope} {verb} explained"
    match result.verdict:
        case ConformanceVerdict.CONFORMS | ConformanceVerdict.VIOLATED:
            text = f"{PurePath(result.spec).name} explains {total}"
            if result.claims is not None and (names := ", ".join(result.claims.violated_names)):
                some = "one of " if result.claims.jointly else ""
                text += f", but every trace that does violates {some}{names}"
        case ConformanceVerdict.DIFFERS:
            text = progress
            if result.divergence is not None:
                blamed = result.divergence.blamed
                place, text = _place(blamed), f"{blamed.event}; {progress}"
        case ConformanceVerdict.EMPTY:
            text = result.reason or "no event became a step or an observation"
        case ConformanceVerdict.INCONCLUSIVE:
            is_partial = result.events and result.reason_code != "claims"
            text = f"{result.reason}; {progress}" if is_partial else f"{result.reason}"
        case _:
            assert_never(result.verdict)
    return escape_controls(f"{place}  {text}")


def _broken_claim_text(claim: BrokenClaim) -> str:
    """Say where on the trace a claim fails."""
    when = "in the initial state" if claim.step == 0 else f"after step {claim.step:,}"
    if claim.path is not None:
        when += f", at {claim.path}:{claim.line}"
    detail = f": {claim.message}" if claim.message else ""
    return escape_controls(f"{claim.name} is violated {when}{detail}")


def _add_divergence(
    rows: LabeledRows, result: Conformance, divergence: Divergence, options: RenderOptions
) -> None:
    blamed = divergence.blamed
    if result.verdict is ConformanceVerdict.INCONCLUSIVE:
        suspect = f"{_place(blamed)}  {blamed.event}; the search got no farther"
        rows.add_wrapped("suspect", escape_controls(suspect))
    if blamed.step:
        returns = "" if blamed.return_line is None else f", returns at line {blamed.return_line}"
        rows.add_wrapped("step", escape_controls(f"{blamed.step}{returns}"))
    rows.add_lines("because", _wrap_lines(blamed.because, rows.text_width))
    rows.add_wrapped("spec", escape_controls(blamed.spec_location or ""))
    rows.add_lines("allowed", _wrap_lines(divergence.allowed, rows.text_width))
    rows.add_wrapped("waiting", escape_controls(_list(map(_place, divergence.waiting), options)))
    rows.add_lines("help", _wrap_lines(divergence.hints, rows.text_width))


def _wrap_lines(lines: Iterable[str], width: int) -> list[str]:
    """Wrap each line, keeping its indentation."""
    wrapped: list[str] = []
    for line in map(escape_controls, lines):
        indent = line[: len(line) - len(line.lstrip())]
        wrapped += wrap_words(line.lstrip(), width, indent, indent)
    return wrapped


def _scope_rows(result: Conformance, options: RenderOptions) -> Iterator[tuple[str, str]]:
    """Yield the labels and texts of the assumptions and omissions; a text may be empty."""
    if result.split is not None:
        about = "" if result.key is None else f"; this verdict is about {result.key}"
        keys = count_text(result.keys, "value")
        yield "split", f"by `{result.split}`: {keys}, assumed to be independent{about}"
    if result.verdict is not ConformanceVerdict.EMPTY:
        yield "order", "the lines of each file" if result.order == "lines" else result.order
        yield "model", _model_text(result)
    if result.open_calls:
        calls = count_text(result.open_calls, "call")
        yield "open", f"{calls} without a return, which may or may not have taken effect"
    yield from reading_rows(result.inferred, result.skipped, result.ignored, options)
    yield "unchecked", _list_counts(result.unchecked, options)
    yield "hidden", _list_counts(result.hidden, options)
    yield "never seen", _list(result.unseen, options)
    if result.claims is not None:
        groups = {
            "true along this trace only": result.claims.holding,
            "not kept by this trace, but perhaps by another": result.claims.unsettled,
            "too costly to check at every step": result.claims.too_costly,
            "not decided by a finite trace": result.claims.not_safety,
            "not checked unless --property names them": result.claims.unselected,
        }
        texts = [f"{title}: {_list(names, options)}" for title, names in groups.items() if names]
        yield from zip(("claims", "", "", "", ""), texts, strict=False)
        if result.reason_code == "claims" and result.claims.unsettled:
            fixes = "log vector clocks or times (--skew), or allow a longer search with --time"
            yield "help", f"to decide it, {fixes}"
        elif result.reason_code == "claims":
            example = f"--property {(result.claims.holding or result.claims.too_costly)[0]}"
            yield "help", f"{example} checks only that claim, at any cost"
    elif result.has_claims and result.verdict is ConformanceVerdict.CONFORMS:
        yield "claims", "not checked at these sizes; --claims checks them along this trace"


def reading_rows(
    inferred: Iterable[str], skipped: Iterable[Skipped], ignored: Counts, options: RenderOptions
) -> Iterator[tuple[str, str]]:
    """Yield the labels and texts of what the readers inferred or left out."""
    for index, phrase in enumerate(shorten(inferred, options)):
        yield "" if index else "inferred", phrase
    for index, lines in enumerate(skipped):
        place = lines.first if lines.count == 1 else f"the first is {lines.first}"
        yield "" if index else "skipped", f"{lines.description}: {lines.count:,} ({place})"
    yield "ignored", _list_counts(ignored, options)


def _model_text(result: Conformance) -> str:
    fixed = dict(result.parameters)
    fixed_or_kept = fixed.keys() | dict(result.kept).keys()
    sizes = _sizes_text(size for size in result.sizes if size[0] not in fixed_or_kept)
    own = _sizes_text(result.kept or result.spec_sizes)
    if result.kept:
        own = f"{own}, from the spec: the log needs elements that it does not name"
    elif own:
        own = f"the spec has {own}"
    given = "  ".join(f"{name}={text}" for name, text in result.parameters)
    unmet = (f"assumption {name} is false" for name in result.false_assumptions)
    return "; ".join(filter(None, (sizes and f"{sizes}, from the log", own, given, *unmet)))


def _sizes_text(sizes: Iterable[tuple[str, int]]) -> str:
    return "  ".join(f"{name}={size}" for name, size in sizes)


def _empty_log_help(result: Conformance) -> str:
    if result.open_calls:
        return "log the return of each call"
    if result.ignored and all(name.endswith(" (failed)") for name, _ in result.ignored):
        return "every call failed, so nothing was tested; record a run in which some succeed"
    if result.ignored:
        return "ignore fewer events, or map them to steps"
    return (
        'write one event a line, as in {"event": "ACTION"}, name its key with --event-key, '
        "or give a line parser with --map"
    )


def _place(event: Blocked) -> str:
    return f"{event.path}:{event.line}"


def _list_counts(counts: Counts, options: RenderOptions) -> str:
    return _list((f"{name} ({count:,})" for name, count in counts), options)


def _list(items: Iterable[str], options: RenderOptions) -> str:
    return ", ".join(shorten(items, options))


def shorten(items: Iterable[str], options: RenderOptions) -> list[str]:
    """Return the items; without `--full`, only the first few and a count of the others."""
    listed = list(items)
    if len(listed) > _MAX_LISTED and not options.is_full:
        listed[_MAX_LISTED:] = [f"and {len(listed) - _MAX_LISTED:,} more"]
    return listed


def conformance_json(result: Conformance) -> str:
    """Return the report as one line of JSON; only `seconds` is nondeterministic."""
    from modelcheck.report.json_report import timed_report

    split: Json = {"by": result.split, "keys": result.keys, "key": result.key}
    report: dict[str, Json] = {
        "conform": result.log,
        "spec": result.spec,
        "files": list(result.files),
        "verdict": result.verdict.value,
        "reason": result.reason_code,
        "detail": result.reason,
        "exit_code": result.exit_code,
        "events": result.events,
        "explained": result.explained,
        "open_calls": result.open_calls,
        "divergence": _divergence_json(result.divergence),
        "order": result.order,
        "sizes": dict(result.sizes + result.kept),
        "spec_sizes": dict(result.spec_sizes),
        "parameters": dict(result.parameters),
        "false_assumptions": list(result.false_assumptions),
        "split": None if result.split is None else split,
        "inferred": list(result.inferred),
        "skipped": {lines.kind: lines.count for lines in result.skipped},
        "ignored": dict(result.ignored),
        "unchecked": dict(result.unchecked),
        "hidden": dict(result.hidden),
        "unseen": list(result.unseen),
        "claims": _claims_json(result),
        "visited": result.visited,
    }
    return timed_report(report, result.seconds)


def _divergence_json(divergence: Divergence | None) -> Json:
    if divergence is None:
        return None
    return {
        "blamed": _blocked_json(divergence.blamed),
        "allowed": list(divergence.allowed),
        "waiting": [_blocked_json(event) for event in divergence.waiting],
        "hints": list(divergence.hints),
    }


def _blocked_json(event: Blocked) -> Json:
    return {
        "path": event.path,
        "line": event.line,
        "return_line": event.return_line,
        "event": event.event,
        "step": event.step or None,
        "cause": event.cause.value,
        "because": "\n".join(event.because),
        "spec_location": event.spec_location,
        "location": event.location,
        "logged": event.logged,
        "expected": event.expected,
    }


def _claims_json(result: Conformance) -> Json:
    if result.claims is None:
        return None
    return {
        "holding": list(result.claims.holding),
        "too_costly": list(result.claims.too_costly),
        "not_safety": list(result.claims.not_safety),
        "unselected": list(result.claims.unselected),
        "unsettled": list(result.claims.unsettled),
        "jointly": list(result.claims.jointly),
        "violated": [
            {
                "name": claim.name,
                "step": claim.step,
                "path": claim.path,
                "line": claim.line,
                "message": claim.message,
            }
            for claim in result.broken_claims
        ],
    }


def conformance_junit(result: Conformance, options: RenderOptions) -> str:
    """Return a suite with the log as its only test case."""
    from modelcheck.report.ci.junit import junit_single_suite

    problems, text = _collect_problems(result), conformance_text(result, options.for_file())
    is_open = result.verdict is ConformanceVerdict.INCONCLUSIVE
    status = "error" if is_open else "failure" if problems else "passed"
    message = "; ".join(problem.message for problem in problems)
    return junit_single_suite(result.spec, result.log, status, message, text, result.seconds)


def conformance_sarif(result: Conformance) -> str:
    from modelcheck.report.ci.sarif import sarif_fragment

    return sarif_fragment(_collect_problems(result))


def conformance_annotations(result: Conformance) -> str:
    from modelcheck.report.ci.annotations import format_annotations

    return format_annotations(_collect_problems(result))


def conformance_markdown(result: Conformance, options: RenderOptions) -> str:
    from modelcheck.report.ci.markdown import markdown_verdict_section

    problems, text = _collect_problems(result), conformance_text(result, options.for_file())
    return markdown_verdict_section(result.log, result.verdict.value, problems, text)


def _collect_problems(result: Conformance) -> list[Problem]:
    """Return the failures of a log, located in it."""
    from modelcheck.report.ci.problems import Problem

    if result.verdict is ConformanceVerdict.CONFORMS:
        return []

    def problem(name: str, message: str, path: str | None, line: int | None) -> Problem:
        span = Span(path or next(iter(result.files), result.log), line or 1, 1, line or 1, 1)
        return Problem(result.spec, "conformance", f"{result.log} {name}", message, span)

    if result.broken_claims:
        return [
            problem(claim.name, _broken_claim_text(claim), claim.path, claim.line)
            for claim in result.broken_claims
        ]
    message = f"{result.verdict.value}: {headline(result)}"
    if result.divergence is None:
        return [problem("", message, None, None)]
    blamed = result.divergence.blamed
    suspect = "" if result.verdict is ConformanceVerdict.DIFFERS else "suspect "
    cause = f"{suspect}{blamed.step or blamed.event}: {' '.join(map(str.strip, blamed.because))}"
    return [problem("", f"{message}; {cause}", blamed.path, blamed.line)]
