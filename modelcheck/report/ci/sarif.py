"""SARIF 2.1.0 report, with counterexamples as code flows.

See https://docs.oasis-open.org/sarif/sarif/v2.1.0/sarif-v2.1.0.html.  GitHub's code scanning
requires more fields than the standard does, and rejects a log that exceeds its limits.
"""

from __future__ import annotations

import gzip
import hashlib
import json
import os
import re
from pathlib import Path
from typing import TYPE_CHECKING, Final
from urllib.parse import quote

from modelcheck import __version__
from modelcheck.ir.claims import INVARIANT_KINDS
from modelcheck.report.ci.problems import FlowStep, Problem, collect_problems, no_verdict_problems
from modelcheck.report.json_diagnostics import json_line
from modelcheck.source.quoting import escape_controls_multiline

if TYPE_CHECKING:
    from collections.abc import Mapping, Sequence

    from modelcheck.report.json_values import Json
    from modelcheck.report.no_verdict import NoVerdict
    from modelcheck.results.outcome import Outcome
    from modelcheck.source.span import Span

_SCHEMA: Final = "https://json.schemastore.org/sarif-2.1.0.json"

_MAX_RESULTS: Final = 25_000
_MAX_FLOW_LOCATIONS: Final = 10_000
_MAX_DESCRIPTION: Final = 1024
_MAX_GZIP_BYTES: Final = 9_500_000
"""A margin below GitHub's 10 MB, since the uploader compresses the log itself."""
_EMBEDDED_LINK: Final = re.compile(r"\[([^\[\]]*)\](?=\()")

_RULES: Final[Mapping[str, str]] = {
    **{kind.value: f"A `@{kind.value}` claim is violated." for kind in INVARIANT_KINDS},
    "invariant": "An invariant is violated.",
    "step_invariant": "A step invariant is violated.",
    "temporal": "A temporal property is violated.",
    "recoverable": "A condition can no longer be reached from some state.",
    "refinement": "A step matches no abstract action, or an abstract action is never taken.",
    "deadlock": "Deadlock: no action is enabled in a non-final state.",
    "stuck": "An instance of a process is blocked forever.",
    "evaluation": "An action or a claim raises an error.",
    "cover": "A cover is unreachable.",
    "variant": "A variant does not violate exactly the claims it declares.",
    "untested": "A claim holds vacuously: no reachable state exercises it.",
    "conformance": "A log is not shown to conform to its spec.",
    "guarantee": "A logged run does not keep a promised guarantee.",
    "inconclusive": "The check did not finish.",
}
"""Descriptions of the rules that have no diagnostic code."""


def outcome_sarif(outcome: Outcome) -> str:
    return sarif_fragment(collect_problems(outcome))


def no_verdict_sarif(no_verdict: NoVerdict) -> str:
    """Return the fragment of a failed run.  A result needs a location; the rest is the failure."""
    problems = no_verdict_problems(no_verdict)
    located = [problem for problem in problems if problem.span.line]
    rest = "\n".join(problem.message for problem in problems if not problem.span.line)
    return sarif_fragment(located, rest or f"no verdict: {no_verdict.why.value}")


def sarif_fragment(problems: Sequence[Problem], failure: str | None = None) -> str:
    """Serialize one spec's problems for `sarif_log`; `failure` says why there is no result."""
    root = _repository_root()
    part: dict[str, Json] = {
        "results": [_result_json(problem, root) for problem in problems],
        "rules": {problem.code: _rule_json(problem) for problem in problems},
        "failure": failure,
    }
    return json_line(part)


def sarif_log(parts: Sequence[str]) -> str:
    """Merge the results of `sarif_fragment` into one log, cut down to GitHub's limits."""
    results: list[dict[str, Json]] = []
    rules: dict[str, Json] = {}
    failures: list[str] = []
    for fragment in map(json.loads, parts):
        results += fragment["results"]
        rules |= fragment["rules"]
        if fragment["failure"] is not None:
            failures.append(fragment["failure"])
    errors_first = sorted(results, key=lambda result: result["level"] != "error")
    count = traced = min(len(results), _MAX_RESULTS)
    kept = results if count == len(results) else errors_first[:count]
    while True:
        omitted = (
            len(results) - count,
            sum("codeFlows" in result for result in errors_first[traced:count]),
        )
        log = _serialize_log(kept, rules, failures, *omitted)
        encoded = log.encode()
        if not count or len(encoded) < _MAX_GZIP_BYTES:
            return log
        if len(gzip.compress(encoded, compresslevel=6)) < _MAX_GZIP_BYTES:
            return log
        # Traces take most of the room, so they go before any result does.
        count, traced = (count, traced // 2) if traced else (count // 2, 0)
        kept = [*errors_first[:traced], *map(_without_trace, errors_first[traced:count])]


def _without_trace(result: dict[str, Json]) -> dict[str, Json]:
    return {key: value for key, value in result.items() if key != "codeFlows"}


def _serialize_log(
    results: Sequence[Json],
    rules: Mapping[str, Json],
    failures: Sequence[str],
    omitted_results: int,
    omitted_traces: int,
) -> str:
    notifications: list[Json] = [
        {"level": "error", "message": _message_json(failure)} for failure in failures
    ]
    if omitted_results or omitted_traces:
        omitted = f"{omitted_results:,} results and the traces of {omitted_traces:,} others"
        text = f"{omitted} are left out to fit GitHub's limits"
        notifications.append({"level": "warning", "message": _message_json(text)})
    invocation: dict[str, Json] = {"executionSuccessful": not failures}
    if notifications:
        invocation["toolExecutionNotifications"] = notifications
    driver: Json = {
        "name": "modelcheck",
        "semanticVersion": __version__,
        "rules": [rules[rule] for rule in sorted(rules)],
    }
    run: Json = {
        "tool": {"driver": driver},
        "invocations": [invocation],
        "columnKind": "unicodeCodePoints",
        "results": list(results),
    }
    return json_line({"$schema": _SCHEMA, "version": "2.1.0", "runs": [run]})


def _rule_json(problem: Problem) -> Json:
    if problem.code in _RULES:
        description = _RULES[problem.code]
        command = "conform" if problem.code == "conformance" else "check"
        hint = f"Run `mc {command}` on the spec for the full report."
        if problem.code == "guarantee":
            hint = "Run `mc classify` on the log for the full report."
    else:
        description = problem.rule or f"Diagnostic {problem.code}."
        hint = f"Run `mc explain {problem.code}` for an example and its fix."
    text: Json = {"text": _escape_message(description)[:_MAX_DESCRIPTION]}
    return {
        "id": problem.code,
        "shortDescription": text,
        "fullDescription": text,
        "help": {"text": hint},
    }


def _message_json(text: str) -> Json:
    return {"text": _escape_message(escape_controls_multiline(text))}


def _escape_message(text: str) -> str:
    """Escape what SARIF reads as a placeholder (section 3.11.5) or a link (3.11.6)."""
    return _EMBEDDED_LINK.sub(r"\\[\1\\]", text).replace("{", "{{").replace("}", "}}")


def _result_json(problem: Problem, root: Path) -> Json:
    fingerprint = _problem_fingerprint(problem)
    result: dict[str, Json] = {
        "ruleId": problem.code,
        "level": "warning" if problem.is_viable else "error",
        "message": _message_json(problem.message),
        "locations": [_location_json(problem.span, problem.spec, root)],
        # GitHub reads only `primaryLocationLineHash`.  Its uploader warns that ours is not the hash
        # of the line, but that hash could merge two results on one line.
        "partialFingerprints": {
            "modelcheck/v1": fingerprint,
            "primaryLocationLineHash": f"{fingerprint[:16]}:1",
        },
    }
    if problem.flow:
        steps: list[Json] = []
        for step in _truncate_flow(problem.flow):
            location = _location_json(step.span, problem.spec, root)
            steps.append({"location": location | {"message": _message_json(step.text)}})
        result["codeFlows"] = [{"threadFlows": [{"locations": steps}]}]
    return result


def _truncate_flow(steps: Sequence[FlowStep]) -> Sequence[FlowStep]:
    """Return a trace without its middle if it exceeds the limit of a code flow."""
    if len(steps) <= _MAX_FLOW_LOCATIONS:
        return steps
    half = (_MAX_FLOW_LOCATIONS - 1) // 2
    gap = FlowStep(steps[half].span, f"{len(steps) - 2 * half:,} steps are left out")
    return [*steps[:half], gap, *steps[-half:]]


def _problem_fingerprint(problem: Problem) -> str:
    """Return an identifier that is stable when lines move or the trace changes."""
    identity = "\0".join((problem.spec.replace("\\", "/"), problem.code, problem.name))
    return hashlib.sha256(identity.encode(errors="surrogatepass")).hexdigest()[:32]


def _location_json(span: Span, spec: str, root: Path) -> dict[str, Json]:
    bounds = (span.line, span.column, span.end_line, span.end_column) if span.line else (1, 1, 1, 1)
    keys = ("startLine", "startColumn", "endLine", "endColumn")
    location: dict[str, Json] = {
        "artifactLocation": {"uri": _artifact_uri(span.path or spec.partition("::")[0], root)},
        "region": dict[str, "Json"](zip(keys, bounds, strict=True)),
    }
    return {"physicalLocation": location}


def _repository_root() -> Path:
    """Return the root of the enclosing Git repository, or else the current folder."""
    here = Path.cwd()
    return next(
        (folder for folder in (here, *here.parents) if os.path.lexists(folder / ".git")), here
    )


def _artifact_uri(path: str, root: Path) -> str:
    """Return a URI relative to `root`, or a `file:` URI for a path outside of it."""
    absolute = Path(os.path.normpath(Path.cwd() / path))
    if absolute.is_relative_to(root):
        return quote(absolute.relative_to(root).as_posix(), errors="replace")
    return absolute.as_uri()
