"""Run a check request in the child process and return its result or error."""

from __future__ import annotations

import sys
import tempfile
import traceback
from contextlib import chdir
from pathlib import Path
from typing import TYPE_CHECKING

from modelcheck.api.conversion import to_check_result
from modelcheck.api.errors import CheckError, Finding
from modelcheck.commands.check import check
from modelcheck.commands.common.engine_options import Engine, EngineOptions
from modelcheck.commands.common.exit_status import exit_of
from modelcheck.commands.common.loader import one_target, sources_of
from modelcheck.commands.common.rejected_spec import RejectedSpec
from modelcheck.commands.common.request import CheckRequest
from modelcheck.frontend.loader.parameter_overrides import format_override
from modelcheck.report.results.outcome import Outcome
from modelcheck.report.saved_traces.errors import NoResult
from modelcheck.semantics.results.verdict import Limits
from modelcheck.source.diagnostic import ConfigError, Diagnostic, SpecError
from modelcheck.source.exit_codes import ExitCode
from modelcheck.source.render import render

if TYPE_CHECKING:
    from modelcheck.api.messages import WorkerRequest, WorkerResponse


def handle_request(question: WorkerRequest) -> WorkerResponse:
    """Run the check; a request with source text runs in a temporary folder that holds it."""
    if question.text is None:
        return _check_or_error(question)
    sys.path[:] = [str(Path(each).absolute()) for each in sys.path]
    with tempfile.TemporaryDirectory() as folder, chdir(folder):
        Path(question.spec.partition("::")[0]).write_text(question.text, encoding="utf-8")
        return _check_or_error(question)


def _check_or_error(question: WorkerRequest) -> WorkerResponse:
    try:
        return _run_check(question)
    except (SpecError, ConfigError) as error:
        return _to_check_error(error.diagnostics, exit_of(error))
    except BaseException as error:  # noqa: BLE001  # whatever it is, it is told
        traceback.print_exc()
        why = f"the checker has a bug, {type(error).__name__}: {error}"
        advice = "report it, with what was printed on standard error"
        return _to_check_error((NoResult(why, advice),), ExitCode.BUG)


def _run_check(question: WorkerRequest) -> WorkerResponse:
    one_target(question.spec)
    engine = Engine(question.engine)
    request = CheckRequest(
        spec=question.spec,
        given=tuple((name, format_override(each)) for name, each in question.parameters),
        limits=Limits(question.max_states, question.max_depth, question.time, question.memory),
        keep_going=question.keep_going,
        properties=question.claims,
        variant=question.variant,
        means=EngineOptions(engine, question.symmetry, question.workers),
        model=question.model,
        regardless=question.regardless,
        needs_fairness=question.needs_fairness,
        within=question.within,
        is_alone=question.alone,
    )
    found: list[Outcome] = []
    for each in check(request):
        if isinstance(each, RejectedSpec):
            return _to_check_error(each.error.diagnostics, each.exit_code)
        found.append(each)
    return to_check_result(found[0], found[1:])


def _to_check_error(findings: tuple[Diagnostic, ...], exit_code: int) -> CheckError:
    """Say what is wrong, and show it in the source."""
    said = tuple(_finding(each) for each in findings)
    return CheckError(render(findings, sources_of(findings)), said, int(exit_code))


def _finding(found: Diagnostic) -> Finding:
    span = found.span
    place = span.path or None, span.line or None, span.column or None
    return Finding(found.code, found.message, found.help, *place)
