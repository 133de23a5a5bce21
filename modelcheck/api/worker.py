"""Run a request in the child process and return its result or error."""

from __future__ import annotations

import sys
import tempfile
import traceback
from contextlib import chdir, contextmanager
from pathlib import Path
from typing import TYPE_CHECKING, TypeAlias

from modelcheck.api.result_conversion import to_check_error, to_check_result
from modelcheck.commands.check.command import check
from modelcheck.conformance.request import ClassifyRequest
from modelcheck.report.errors import NoResult
from modelcheck.results.outcome import Outcome
from modelcheck.runner.exit_status import exit_code_for_error
from modelcheck.runner.progress_log import ProgressLog
from modelcheck.runner.request import CheckRequest
from modelcheck.runner.spec_loading import RejectedSpec, resolve_single_target
from modelcheck.source.diagnostic import ConfigError, SpecError
from modelcheck.source.exit_codes import ExitCode

if TYPE_CHECKING:
    from collections.abc import Callable, Generator

    from modelcheck.api.classify_result import ClassifyResult
    from modelcheck.api.conform_result import ConformResult
    from modelcheck.api.errors import CheckError
    from modelcheck.api.result import CheckResult
    from modelcheck.conformance.request import ConformRequest

Request: TypeAlias = "CheckRequest | ClassifyRequest | ConformRequest"
Response: TypeAlias = "CheckResult | ClassifyResult | ConformResult | CheckError"


def handle_request(
    request: Request, text: str | None = None, write: Callable[[str], object] | None = None
) -> Response:
    """Run the check; `text` is the source of a spec without a file.

    `write` receives the progress lines of a sharded search.
    """
    with _source_folder(request, text):
        try:
            if isinstance(request, CheckRequest):
                return _run_check(request, None if write is None else ProgressLog(write))
            if isinstance(request, ClassifyRequest):
                return _run_classify(request)
            return _run_conform(request)
        except (SpecError, ConfigError) as error:
            return to_check_error(error.diagnostics, exit_code_for_error(error))
        except BaseException as error:  # noqa: BLE001  # Reported as a bug.
            traceback.print_exc()
            reason = f"the checker has a bug, {type(error).__name__}: {error}"
            hint = "report it, with what was printed on standard error"
            return to_check_error((NoResult(reason, hint),), ExitCode.BUG)


@contextmanager
def _source_folder(request: Request, text: str | None) -> Generator[None]:
    """Work in a temporary folder in which the file of the spec has `text`, if there is any."""
    if text is None or isinstance(request, ClassifyRequest):
        yield
        return
    sys.path[:] = [str(Path(entry).absolute()) for entry in sys.path]
    with tempfile.TemporaryDirectory() as folder, chdir(folder):
        Path(request.spec.partition("::")[0]).write_text(text, encoding="utf-8")
        yield


def _run_check(request: CheckRequest, log: ProgressLog | None) -> CheckResult | CheckError:
    resolve_single_target(request.spec)
    outcomes: list[Outcome] = []
    for result in check(request, log):
        if isinstance(result, RejectedSpec):
            return to_check_error(result.error.diagnostics, result.exit_code)
        outcomes.append(result)
    return to_check_result(outcomes[0], outcomes[1:])


def _run_classify(request: ClassifyRequest) -> ClassifyResult:
    from modelcheck.api.classify_result import to_classify_result  # A check needs neither.
    from modelcheck.commands.classify.logs import classify_logs

    return to_classify_result(classify_logs(request))


def _run_conform(request: ConformRequest) -> ConformResult:
    from modelcheck.api.conform_result import to_conform_result  # A check needs neither.
    from modelcheck.commands.conform import conform

    return to_conform_result(list(conform(request)))
