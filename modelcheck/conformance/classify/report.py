"""Reports of `mc classify LOG`: text, JSON, HTML and the CI formats."""

from __future__ import annotations

from collections.abc import Iterable, Iterator
from dataclasses import replace
from typing import TYPE_CHECKING, Final

from modelcheck.conformance.classify.extraction import value_text
from modelcheck.conformance.report import reading_rows, shorten
from modelcheck.logs.errors import entry_span, line_span
from modelcheck.report.ci.annotations import format_annotations
from modelcheck.report.ci.junit import junit_single_suite
from modelcheck.report.ci.markdown import markdown_verdict_section
from modelcheck.report.ci.problems import Problem
from modelcheck.report.ci.sarif import sarif_fragment
from modelcheck.report.classification import textbook_name
from modelcheck.report.json_report import timed_report
from modelcheck.report.markdown import escape
from modelcheck.report.phrases import count_text
from modelcheck.report.terminal import LabeledRows, RenderOptions, Style, wrap_words
from modelcheck.results.classification import GuaranteeResult, GuaranteeVerdict, Row
from modelcheck.results.verdict import Statistics
from modelcheck.source.exit_codes import ExitCode
from modelcheck.source.quoting import escape_controls

if TYPE_CHECKING:
    from modelcheck.conformance.classify.history import History
    from modelcheck.conformance.classify.result import LogClassification
    from modelcheck.conformance.classify.run import Event, Judgement, Verdict, Witness
    from modelcheck.conformance.request import ClassifyRequest
    from modelcheck.logs.entries import Assumption
    from modelcheck.report.json_values import Json

_STYLES: Final = {"holds": Style.GOOD, "violated": Style.BAD}
_OUTCOMES: Final = {"violated": "broken", "outstanding": "undecided", "vacuous": "not tested"}
_NEED_COMPLETE: Final = {"consensus": ("validity", "termination")} | dict.fromkeys(
    ("broadcast", "multicast"), ("validity", "at_least_once", "agreement", "uniform_agreement")
)
_NO_EVENTS: Final = "unclassified: no broadcast, deliver, propose or decide event"


def history_name(history: History) -> str:
    """Return the textbook name of the run; an outstanding guarantee is undecided."""
    if history.misreading and not _with_verdict(history, "violated"):
        return "unclassified: the log seems misread"
    is_silent = not _with_verdict(history, "holds")
    verdicts = {
        "holds": GuaranteeVerdict.HOLDS,
        "violated": GuaranteeVerdict.VIOLATED,
        "outstanding": GuaranteeVerdict.INCONCLUSIVE,
        # The deliveries alone still show the total orders.
        "vacuous": GuaranteeVerdict.VACUOUS if is_silent else GuaranteeVerdict.HOLDS,
    }
    results = tuple(
        GuaranteeResult(name, verdicts[judgement.verdict], reason=judgement.reason)
        for name, judgement in history.guarantees.items()
    )
    return textbook_name(Row("", (), "", _class_name(history), results, 0, "", Statistics(0, 0, 0)))


def _with_verdict(history: History, verdict: Verdict) -> list[str]:
    return [name for name, judgement in history.guarantees.items() if judgement.verdict == verdict]


def _class_name(history: History) -> str:
    return f"{history.kind.capitalize()}History"


def _title(result: LogClassification, history: History) -> str:
    kind = f" ({history.kind})" if len(result.histories) > 1 else ""
    clauses = [history_name(history)]
    is_unsent = history.guarantees["validity"].reason == "no broadcast is logged"
    if is_unsent and "no_creation" in clauses[0] and "no_creation" not in result.request.promises:
        unknown = history.guarantees["no_creation"]._replace(verdict="outstanding")
        guarantees = {**history.guarantees, "no_creation": unknown}
        clauses = [history_name(replace(history, guarantees=guarantees)), "no broadcast is logged"]
    if "total_order" in result.request.promises and "not prefix-ordered" in clauses[0]:
        clauses[0] = clauses[0].replace("totally ordered", "pairwise ordered")
    if history.misreading and "misread" not in clauses[0]:
        if result.exit_code == ExitCode.SAFETY:
            clauses[0] = f"the log seems misread; if it is not: {clauses[0]}"
        else:
            clauses.append("the log seems misread")
    for alias, names in result.aliases.items() if history.kind != "consensus" else ():
        found = {"vacuous" if (it := history.guarantees[n]).reason else it.verdict for n in names}
        outcome = next((text for key, text in _OUTCOMES.items() if key in found), "kept")
        clauses.append(f"{alias} is {outcome}")
    if result.aliases:
        others = {*result.request.promises}.difference(*result.aliases.values())
        violated = _with_verdict(history, "violated")
        clauses += (f"{name} is broken" for name in violated if name in others)
    if result.is_stopped_by_strict:
        option = "strict=True" if result.request.is_recorded else "--strict"
        clauses.append(f"but {option} rejects what this assumes")
    return escape_controls(f"{result.label}{kind}: {'; '.join(clauses)}")


def _titles(result: LogClassification) -> list[str]:
    titles = [_title(result, history) for history in result.histories]
    return titles or [escape_controls(f"{result.label}: {_NO_EVENTS}")]


def log_summary(result: LogClassification) -> str:
    """Return one line per history with its textbook name, then each broken or untested promise."""
    problems = (
        ("warning: " if it.is_viable else f"{it.span.path}:{it.span.line}: ") + it.message
        for it in _collect_problems(result)
    )
    return "\n".join([*_titles(result), *map(escape_controls, problems)])


def log_text(result: LogClassification, options: RenderOptions) -> str:
    """Return the verdicts, the lines that show them, and what they assume or leave out."""
    tables = [_verdict_rows(result, history, options) for history in result.histories]
    if not tables:
        tables.append(LabeledRows(options))
        tables[0].add_wrapped("help", escape_controls(result.advice))
    for label, text in reading_rows(result.inferred, result.skipped, result.ignored, options):
        tables[-1].add_wrapped(label, escape_controls(text))
    for assumption in result.assumptions:
        if result.request.strict or assumption.is_warning:
            place = "{}:{}: ".format(*assumption.origin) if assumption.origin else ""
            text = escape_controls(place + _assumption_text(assumption))
            tables[-1].add_wrapped("warning", text, Style.OPEN)
            tables[-1].add_wrapped("help", escape_controls(assumption.fix))
    harmless = dict.fromkeys(it.option for it in result.assumptions)
    if result.is_stopped_by_strict and any(harmless):
        tables[-1].add("settle", f"to declare {'all' if all(harmless) else 'some'} harmless, add:")
        tables[-1].add("", escape_controls(" ".join(filter(None, harmless))))  # One line, to paste.
    if claims := _assumed_by_pass(result, result.assumptions):
        tables[-1].add_wrapped("assumed", escape_controls(claims), Style.OPEN)
    return "\n\n".join(
        "\n".join([*wrap_words(title, options.width, "", "  "), "", rows.text()])
        for title, rows in zip(_titles(result), tables, strict=True)
    )


def _assumed_by_pass(result: LogClassification, assumptions: Iterable[Assumption]) -> str:
    is_pass = result.request.promises and not result.exit_code
    return "; ".join(f"that {it.claim}" for it in assumptions) if is_pass else ""


def _assumption_text(assumption: Assumption) -> str:
    return "; ".join(filter(None, (assumption.evidence, f"assumed that {assumption.claim}")))


def _verdict_rows(
    result: LogClassification, history: History, options: RenderOptions
) -> LabeledRows:
    rows, request = LabeledRows(options), result.request
    width = max(map(len, history.guarantees))
    shown: dict[object, str] = {}
    notes = map(escape_controls, _notes(history, request))
    if history.misreading:  # Its note is the first, and explains the verdicts.
        rows.add_wrapped("note", next(notes), Style.OPEN)
    for name, judgement in history.guarantees.items():
        same = shown.setdefault(judgement.witnesses, name) if judgement.witnesses else name
        details = (
            "promised" if name in request.promises else "",
            "trivially" if _is_trivial(judgement) else "",
            count_text(judgement.missing, _unit(history, name)) if judgement.missing else "",
            f"as for {same}" if same != name else "",
        )
        text = f"{name:{width}}  {', '.join(filter(None, details))}"
        rows.add(judgement.verdict, text, _STYLES.get(judgement.verdict, Style.OPEN))
        if same == name:
            for witness in judgement.witnesses[: None if options.is_full else 1]:
                _add_witness(rows, history, witness)
    for note in notes:
        rows.add_wrapped("note", note, Style.OPEN)
    state = "complete" if request.is_complete else "may be incomplete"
    rows.add("run", f"{count_text(history.events, 'event')}; {state}")
    roles = dict.fromkeys(request.senders, " (sender)")
    roles |= dict.fromkeys(request.crashed, " (crashed)")
    names = shorten((name + roles.get(name, "") for name in history.processes), options)
    rows.add_wrapped("processes", escape_controls(", ".join(names)))
    for group in sorted({*history.groups.values()}):
        members = shorten((name for name, it in history.groups.items() if it == group), options)
        rows.add_wrapped("group", escape_controls(f"{group}: {', '.join(members)}"))
    if result.split is not None:
        text = f"by `{result.split}`, whose values are assumed to be independent"
        rows.add_wrapped("split", escape_controls(text))
    return rows


def _add_witness(rows: LabeledRows, history: History, witness: Witness) -> None:
    sentence = escape_controls(witness.explanation)
    rows.add_lines("", wrap_words(sentence, rows.text_width, "  ", "  "))
    places = {event: f"{event.origin.path}:{event.origin.line}" for event in witness.events}
    margin = max(map(len, places.values()))
    for event, place in places.items():
        rows.add("", escape_controls(f"    {place:{margin}}  {_event_text(history, event)}"))


def _unit(history: History, guarantee: str) -> str:
    if history.kind != "consensus":
        return "message"
    return "instance" if guarantee == "termination" else "value"


def _is_trivial(judgement: Judgement) -> bool:
    return judgement.verdict == "holds" and judgement.reason is not None


def _event_text(history: History, event: Event) -> str:
    names = ("propose", "decide") if history.kind == "consensus" else ("broadcast", "deliver")
    to = "" if event.to is None else f" to {', '.join(sorted(map(str, event.to))) or 'nobody'}"
    return f"{event.process}: {names[event.is_output]} {value_text(event.value)}{to}"


def _unfailing(history: History, request: ClassifyRequest) -> Iterator[str]:
    names = [
        name
        for name, it in history.guarantees.items()
        if name in request.promises
        and (name in _NEED_COMPLETE[history.kind] or it.verdict == "outstanding")
    ]
    if names and not request.is_complete:
        yield f"{', '.join(names)} cannot fail for a missing event without --complete"


def _notes(history: History, request: ClassifyRequest) -> Iterator[str]:
    if found := history.misreading:
        yield f"{found.origin.path}:{found.origin.line}: {found.explanation}"
    elif len(history.processes) == 1 and not request.is_recorded:
        yield "all events belong to one process; if a key tells several apart, give --process-key"
    yield from _unfailing(history, request)
    yield from history.notes
    remarks: dict[str, list[str]] = {}
    for name, judgement in history.guarantees.items():
        if judgement.reason is not None:
            word = "trivial" if _is_trivial(judgement) else judgement.verdict
            remarks.setdefault(f"{word} ({judgement.reason})", []).append(name)
    for remark, names in remarks.items():
        is_all = len(names) == len(history.guarantees)
        yield f"{'all guarantees' if is_all else ', '.join(names)}: {remark}"
    creation, fifo = history.guarantees.get("no_creation"), history.guarantees.get("fifo_order")
    if creation and fifo and creation.missing and fifo.verdict == "holds":
        yield "FIFO and causal order are not checked for a message whose broadcast is not logged"
    if _with_verdict(history, "outstanding"):
        yield "what is outstanding is a violation only with --complete; --crashed excuses a process"


def log_json(result: LogClassification) -> str:
    """Return the report as one line of JSON; only `seconds` is nondeterministic."""
    request = result.request
    report: dict[str, Json] = {
        "classify": [*sorted(request.logs)],
        "files": list(result.files),
        "exit_code": result.exit_code,
        "histories": [_history_json(history, request) for history in result.histories],
        "promises": list(request.promises),
        "complete": request.is_complete,
        "strict": request.strict,
        "assumptions": [f"{_assumption_text(it)}; {it.fix}" for it in result.assumptions],
        "crashed": list(request.crashed),
        "senders": list(request.senders),
        "split": result.split,
        "inferred": list(result.inferred),
        "skipped": {lines.kind: lines.count for lines in result.skipped},
        "ignored": dict(result.ignored),
    }
    return timed_report(report, result.seconds)


def _history_json(history: History, request: ClassifyRequest) -> Json:
    def line(event: Event) -> Json:
        path, number = event.origin
        return {"path": path, "line": number, "event": _event_text(history, event)}

    def guarantee(judgement: Judgement) -> Json:
        return {
            "verdict": judgement.verdict,
            "trivial": _is_trivial(judgement),
            "reason": judgement.reason,
            "missing": judgement.missing,
            "witnesses": [
                {"explanation": explanation, "lines": [*map(line, dict.fromkeys(events))]}
                for explanation, events in judgement.witnesses
            ],
        }

    return {
        "kind": _class_name(history),
        "name": history_name(history),
        "events": history.events,
        "processes": list(history.processes),
        "guarantees": {
            name: guarantee(judgement) for name, judgement in history.guarantees.items()
        },
        "excused": history.excused,
        "notes": [*_notes(history, request)],
    }


def log_section(result: LogClassification, options: RenderOptions) -> str:
    """Return the HTML section: a table of verdicts for each history, and the text report."""
    from modelcheck.report.html.render import render_template

    text = log_text(result, options.for_file())
    return render_template("classify_log.html", result=result, text=text)


def log_junit(result: LogClassification, options: RenderOptions) -> str:
    """Return a suite with the promises as its only test case."""
    problems = [problem for problem in _collect_problems(result) if not problem.is_viable]
    text = log_text(result, options.for_file())
    status, message = "failure" if problems else "passed", "; ".join(it.message for it in problems)
    return junit_single_suite(result.label, "guarantees", status, message, text, result.seconds)


def log_sarif(result: LogClassification) -> str:
    return sarif_fragment(_collect_problems(result))


def log_annotations(result: LogClassification) -> str:
    return format_annotations(_collect_problems(result))


def log_markdown(result: LogClassification, options: RenderOptions) -> str:
    verdict = "; ".join(map(history_name, result.histories)) or _NO_EVENTS
    text = log_text(result, options.for_file())
    problems = _collect_problems(result)
    if not result.exit_code:  # A log that passes keeps to one line.
        verdict = "; ".join([verdict, *(escape(it.message) for it in problems)])
        problems.clear()
    return markdown_verdict_section(result.label, verdict, problems, text)


def _broken_promises(result: LogClassification) -> Iterator[Problem]:
    for history in result.histories:
        for name in _with_verdict(history, "violated"):
            if name in result.request.promises:
                explanation, events = history.guarantees[name].witnesses[0]
                span, message = entry_span(events[-1].origin), f"{name} is violated: {explanation}"
                yield Problem(result.label, "guarantee", f"{history.kind} {name}", message, span)


def _collect_problems(result: LogClassification) -> list[Problem]:
    """Return the reasons for the exit code, located in the log, and then any warning."""
    problems, promises = list(_broken_promises(result)), result.request.promises
    start = line_span(result.files[0], 1)
    warnings: list[str] = []
    for history in result.histories:
        promised = {name: it for name, it in history.guarantees.items() if name in promises}
        if found := history.misreading:
            message, span = f"the log seems misread: {found.explanation}", entry_span(found.origin)
            problems.append(
                Problem(
                    result.label, "guarantee", history.kind, message, span, is_viable=not promised
                )
            )
            continue
        warnings += (
            f"{name} is not tested ({it.reason})" for name, it in promised.items() if it.reason
        )
        warnings += _unfailing(history, result.request)
        warnings += history.notes if promised else ()
    if result.is_stopped_by_strict:
        message = "; ".join(f"{_assumption_text(it)} ({it.fix})" for it in result.assumptions)
        origin = result.assumptions[0].origin
        span = entry_span(origin) if origin else start
        return [*problems, Problem(result.label, "guarantee", "assumptions", message, span)]
    warnings += (f"{_assumption_text(it)} ({it.fix})" for it in result.assumptions if it.is_warning)
    if claims := _assumed_by_pass(result, [it for it in result.assumptions if not it.is_warning]):
        warnings.append(f"assumed {claims}")
    if result.exit_code and all(problem.is_viable for problem in problems):
        message = "vacuous: the log lacks the events that would test the guarantees"
        problems.append(Problem(result.label, "guarantee", "vacuous", message, start))
    if message := "; ".join(warnings):  # Of several annotations in one place, only one is shown.
        problems.append(
            Problem(result.label, "guarantee", "untested", message, start, is_viable=True)
        )
    return problems
