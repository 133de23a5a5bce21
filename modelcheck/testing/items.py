"""pytest items for a spec, its claims and its variants, sharing one check each."""

from __future__ import annotations

import os
import warnings
from typing import TYPE_CHECKING, Any

import pytest

from modelcheck.api.errors import CheckError, Finding
from modelcheck.api.messages import WorkerRequest
from modelcheck.api.process import check_in_child

if TYPE_CHECKING:
    from pathlib import Path

    from _pytest._code import ExceptionInfo  # pytest gives it no public name

    from modelcheck.api.messages import WorkerResponse
    from modelcheck.api.result import CheckResult


class SpecFailure(Exception):
    """What a test is about is not as it should be; the text says why."""


class UntestedWarning(pytest.PytestWarning):
    """A claim holds, and says nothing."""


class SharedCheck:
    """Checks the specs of a file under its parameters, each of them and of their twins once."""

    def __init__(self, path: Path, parameters: tuple[tuple[str, object], ...]) -> None:
        """Start without any result."""
        self._path = path
        self._parameters = parameters
        self._answers: dict[tuple[str | None, str | None], WorkerResponse] = {}

    def result(self, spec: str | None, twin: str | None) -> CheckResult:
        """Give the result of a spec, or of a twin of it as declared; `None` is the only spec.

        Raises: `CheckError`.
        """
        if (spec, twin) not in self._answers:
            path = os.path.relpath(self._path)
            question = WorkerRequest(
                spec=path if spec is None else f"{path}::{spec}",
                parameters=self._parameters,
                variant=twin,
                alone=twin is not None,
                keep_going=True,
            )
            self._answers[spec, twin] = check_in_child(question)
        answer = self._answers[spec, twin]
        if isinstance(answer, CheckError):
            raise answer
        return answer

    def findings(self, spec: str | None) -> tuple[Finding, ...]:
        """Give what is wrong with a spec, if it was checked and refused."""
        answer = self._answers.get((spec, None))
        return answer.findings if isinstance(answer, CheckError) else ()


class SpecTest(pytest.Item):
    """A test of a whole spec, of a `claim`, or of a `twin`, which must break what it declares."""

    def __init__(
        self,
        *,
        search: SharedCheck,
        line: int,
        spec: str | None,
        claim: str | None,
        twin: str | None,
        **node: Any,  # noqa: ANN401  # pytest's own
    ) -> None:
        """Make a test as pytest does."""
        super().__init__(**node)  # pyright: ignore[reportUnknownMemberType]  # pytest's own
        self.search = search
        self.line = line
        self.spec = spec
        self.claim = claim
        self.twin = twin

    def runtest(self) -> None:
        """Check the spec, or look at what its check has told.

        Raises: `SpecFailure` or `CheckError`, whose texts are the report.
        """
        try:
            result = self.search.result(self.spec, self.twin)
        except CheckError as error:
            if not self._is_told(error):
                raise
            message = f"{error.code}: `{self.spec}` cannot be checked, and its own test says why"
            raise SpecFailure(message) from error
        if self.claim is None:
            # A variant is broken on purpose, so a vacuous clause says nothing about the spec.
            if self.twin is None and result.breaks is None:
                for each in result.untested:
                    if each in result.vacuous:
                        self._warn_without_failing(UntestedWarning(f"vacuous liveness: {each}"))
                    else:
                        self.warn(UntestedWarning(f"no state puts this to the test: {each}"))
            if not result:
                apart = (
                    set[str]()
                    if self.twin
                    else {each.claim for each in self._beside() if each.claim}
                )
                raise SpecFailure(_report_excluding(result, apart))
        elif self.claim not in result.claims:
            message = f"nothing was established of `{self.claim}`: {result!r}"
            raise SpecFailure(message)
        elif result.claims[self.claim].verdict not in {"holds", "holds within"}:
            raise SpecFailure(result.report(only={self.claim}))

    def _warn_without_failing(self, warning: Warning) -> None:
        """Issue a warning that filters may hide, but cannot turn into an error."""
        try:
            self.warn(warning)
        except type(warning):
            with warnings.catch_warnings(action="always"):
                self.warn(warning)

    def _beside(self) -> list[SpecTest]:
        """Give the other tests in this run of the spec and its claims, under its parameters."""
        return [
            each
            for each in self.session.items
            if isinstance(each, SpecTest)
            and each is not self
            and (each.search, each.spec, each.twin) == (self.search, self.spec, None)
        ]

    def _is_told(self, error: CheckError) -> bool:
        """Tell whether the test of the spec has said the same."""
        is_tested = any(each.claim is None for each in self._beside())
        return is_tested and self.search.findings(self.spec) == error.findings

    def repr_failure(
        self,
        excinfo: ExceptionInfo[BaseException],
        style: Any = None,  # noqa: ANN401  # pytest's own
    ) -> Any:  # noqa: ANN401
        """Give the report alone, where it is one."""
        if isinstance(excinfo.value, SpecFailure | CheckError):
            return str(excinfo.value)
        return super().repr_failure(excinfo, style)

    def reportinfo(self) -> tuple[os.PathLike[str] | str, int | None, str]:
        """Say where the spec, claim or twin stands, and what is tested."""
        what = self.name if self.claim is None else f"{self.claim} of {self.spec}"
        return self.path, self.line - 1, what


def _report_excluding(result: CheckResult, apart: set[str]) -> str:
    """Give the report without the claims `apart`, which have tests of their own in this run."""
    claims = result.claims.values()
    told = [each.name for each in claims if each.verdict == "violated" and each.name in apart]
    head = [f"violated, as their own tests tell: {', '.join(told)}"] if told else []
    if result.breaks is not None and result.reason is not None:
        head = [f"not as declared: {result.reason}"]
    return "\n\n".join([*head, result.report(only={*result.claims, *result.covers} - apart)])
