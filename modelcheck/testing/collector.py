"""Collect spec files as pytest items, without importing them: a spec, its claims, its variants.

pytest collects in every xdist worker, for `--lf`, and on each save in an editor.  So the names come
from the syntax tree (`loader/syntax/outline.py`), which takes milliseconds and runs no user code.
The arguments of pytest marks must therefore be literals.

The item for the spec as a whole reports whatever has no item of its own: claims that are inherited
from other files, covers, deadlock and evaluation errors.  So no violation can pass.

Rejected: importing the file leaves it in `sys.modules`, with the sorts of the first parameter
values.  Asking a child process is exact, but slow every time.
"""

from __future__ import annotations

import ast
import os
import warnings
from collections.abc import Iterable, Iterator, Mapping
from contextlib import suppress
from dataclasses import replace
from fnmatch import fnmatch
from functools import partial
from pathlib import Path
from typing import TYPE_CHECKING, Any, Final, NamedTuple, TypeAlias

import pytest

from modelcheck.api.child_process import run_in_child
from modelcheck.api.errors import CheckError, Finding, has_type, validate_argument, validate_time
from modelcheck.engines.options import SearchFlags
from modelcheck.loader.parameter_overrides import format_override
from modelcheck.loader.syntax.base_classes import BaseClassResolver, Classification
from modelcheck.loader.syntax.outline import spec_outlines
from modelcheck.loader.syntax.parser import parse, read_source
from modelcheck.results.verdict import Limits
from modelcheck.runner.request import CheckRequest
from modelcheck.source.diagnostic import ConfigError, SpecError
from modelcheck.source.quoting import did_you_mean

if TYPE_CHECKING:
    from _pytest._code import ExceptionInfo

    from modelcheck.api.result import CheckResult


_PATTERNS_CHECKED = pytest.StashKey[bool]()
_PYTESTMARK = "pytestmark"
_MARK: Final = "parameters"
_HUNT_MARK: Final = "hunt"
_MISSPELLINGS: Final = ("paramet", "params")
"""Prefixes of marks that are meant to set parameters, such as pytest's own `parametrize`."""


def is_spec_file(path: Path) -> bool:
    """Return whether a file's source defines a spec; an unparsable file counts as one.

    Nothing is executed, so a spec that only an import would reveal is not collected.
    """
    try:
        return BaseClassResolver().classify_file(path) is Classification.SPEC
    except (SpecError, ConfigError):
        return True


def _find_python_files(root: Path) -> Iterator[Path]:
    """Yield the Python files at or under `root`, skipping hidden folders and environments."""
    if root.is_file():
        yield root
    for folder, subfolders, names in os.walk(root, followlinks=True):  # as pytest does
        if "pyvenv.cfg" in names:
            subfolders.clear()
        subfolders[:] = sorted(name for name in subfolders if not name.startswith("."))
        yield from (Path(folder, name) for name in sorted(names) if name.endswith(".py"))


class SpecFile(pytest.File):
    """A file that defines specs."""

    def collect(self) -> Iterator[SpecTest]:
        """Yield a test for each spec, claim and variant, once for each set of parameters."""
        try:
            tree = parse(read_source(self.path, str(self.path)))
        except (SpecError, ConfigError):  # The check reports the error.
            tree = ast.Module([], [])
        try:
            marks = parse_marks(tree)
            lines: list[str] = self.config.getini("spec_parameters")
            models = [*_parameters_from_marks(marks), *_parameters_from_config(lines, self.path)]
            hunts = [_parse_hunt(mark) for mark in marks if mark.name == _HUNT_MARK]
            if _PATTERNS_CHECKED not in self.config.stash:
                self.config.stash[_PATTERNS_CHECKED] = True  # One error fails the session.
                _check_patterns(lines, self._find_project_specs())
        except ValueError as error:
            raise self.CollectError(str(error)) from None
        for parameters, hunt in [*((model, None) for model in models), *hunts] or [({}, None)]:
            label = " ".join(f"{name}={value}" for name, value in parameters.items())
            search = SharedCheck(self.path, tuple(parameters.items()), hunt)
            label = label if hunt is None else f"hunt {label}".rstrip()
            for test in self._make_tests(tree, search, f"[{label}]" if label else ""):
                for mark in marks:
                    test.add_marker(mark)
                if test.variant is None and self.config.pluginmanager.hasplugin("xdist"):
                    group = test.spec or test.name  # for `--dist loadgroup`
                    test.add_marker(pytest.mark.xdist_group(group))
                yield test

    def _find_project_specs(self) -> Iterator[Path]:
        """Yield the spec files of this run, then the others under pytest's root directory."""
        yield self.path
        start = self.config.invocation_params.dir
        arguments = [
            Path(os.path.normpath(start / arg.partition("::")[0])) for arg in self.config.args
        ]
        for root in (*arguments, self.config.rootpath):
            for path in _find_python_files(root):
                with suppress(OSError):
                    if b"modelcheck" in path.read_bytes() and is_spec_file(path):
                        yield path

    def _claims_in_arguments(self, spec: str) -> Iterator[str]:
        """Yield the claims that node IDs name, as in `isis.py::Isis.total_order`.

        The source does not show which claims the components have, so these are tests on request.
        """
        for argument in self.config.args:
            path, _, claim = argument.partition(f"::{spec}.")
            if (
                claim
                and (self.config.invocation_params.dir / path).resolve() == self.path.resolve()
            ):
                yield claim.partition("[")[0]

    def _make_tests(self, tree: ast.Module, search: SharedCheck, model: str) -> Iterator[SpecTest]:
        if specs := spec_outlines(tree):  # or else the test that is named after the file has them
            specs = spec_outlines(tree, BaseClassResolver().spec_names(tree, self.path))
        test = partial(SpecTest.from_parent, self, search=search)
        for spec in specs:
            yield test(name=f"{spec.name}{model}", line=spec.line, spec=spec.name)
            named = dict.fromkeys(self._claims_in_arguments(spec.name), spec.line)
            for claim, line in (named | dict(spec.claims)).items():
                name = f"{spec.name}.{claim}{model}"
                yield test(name=name, line=line, spec=spec.name, claim=claim)
            for variant, line in spec.variants:
                yield test(name=f"{variant}{model}", line=line, spec=spec.name, variant=variant)
        if not specs:  # Only running the check can find the spec, or the error.
            yield test(name=f"{self.path.stem}{model}", line=1, spec=None)


# --- Read `pytestmark` from a spec file's syntax tree.
#
# pytestmark = [pytest.mark.slow, pytest.mark.parameters(Node=3)]


def parse_marks(tree: ast.Module) -> list[pytest.MarkDecorator]:
    """Return the marks that top-level `=` and `+=` statements assign to `pytestmark`.

    Raises: `ValueError` for a mark that is not a literal, and for any other use of `pytestmark`
    or of the mark `parameters`: ignoring it would check a different model.
    """
    generators = {"mark"} | {
        node.asname
        for node in ast.walk(tree)
        if isinstance(node, ast.alias) and node.name == "mark" and node.asname
    }
    marks: list[pytest.MarkDecorator] = []
    for statement in tree.body:
        match statement:
            case ast.Assign(targets=targets, value=value) if any(map(_is_pytestmark, targets)):
                marks += _evaluate_marks(value, generators)
            case (
                ast.AnnAssign(target=target, value=value)
                | ast.AugAssign(target=target, op=ast.Add(), value=value)
            ) if _is_pytestmark(target):
                marks += _evaluate_marks(value, generators) if value else ()
            case _:
                _reject_misplaced_marks(statement, generators)
    return marks


def _is_pytestmark(node: ast.AST) -> bool:
    match node:
        case ast.Name(id=name):
            return name == _PYTESTMARK
        case ast.alias(name=name, asname=asname):
            return (asname or name) == _PYTESTMARK
        case _:
            return False


def _mark_name(node: ast.AST, generators: set[str]) -> str | None:
    """Return `NAME` if the node is `pytest.mark.NAME`; `generators` are the aliases of `mark`."""
    match node:
        case ast.Attribute(value=ast.Attribute(attr=owner) | ast.Name(id=owner), attr=name):
            return name if owner in generators else None
        case _:
            return None


def _reject_misplaced_marks(statement: ast.stmt, generators: set[str]) -> None:
    for node in ast.walk(statement):
        if isinstance(node, ast.expr | ast.alias) and (
            _is_pytestmark(node) or _mark_name(node, generators) in {_MARK, _HUNT_MARK}
        ):
            message = (
                f"line {node.lineno}: `{ast.unparse(node)}` cannot be read here, because pytest "
                f"does not execute a spec file: write `{_PYTESTMARK} = [...]` at the top level"
            )
            raise ValueError(message)


def _evaluate_marks(value: ast.expr, generators: set[str]) -> Iterator[pytest.MarkDecorator]:
    match value:
        case ast.List(elts=parts) | ast.Tuple(elts=parts):
            for part in parts:
                yield from _evaluate_marks(part, generators)
        case ast.BinOp(left=left, op=ast.Add(), right=right):
            yield from _evaluate_marks(left, generators)
            yield from _evaluate_marks(right, generators)
        case ast.Attribute() if name := _mark_name(value, generators):
            yield getattr(pytest.mark, name)
        case ast.Call(func=func, args=args, keywords=keywords) if (
            name := _mark_name(func, generators)
        ) and all(keyword.arg for keyword in keywords):
            positional = [_evaluate_literal(arg) for arg in args]
            named = {str(keyword.arg): _evaluate_literal(keyword.value) for keyword in keywords}
            yield getattr(pytest.mark, name).with_args(*positional, **named)
        case _:
            raise ValueError(_non_literal_message(value))


def _evaluate_literal(value: ast.expr) -> object:
    try:
        return ast.literal_eval(value)
    except ValueError:
        raise ValueError(_non_literal_message(value)) from None


def _non_literal_message(value: ast.expr) -> str:
    return (
        f"line {value.lineno}: `{ast.unparse(value)}` in `{_PYTESTMARK}` is not a literal, "
        "and pytest does not execute a spec file: write the value itself"
    )


# --- Parametrize spec tests from `parameters` marks and the `spec_parameters` option.
#
# pytestmark = pytest.mark.parameters(Node=3)              in the file, or "Node=3" as after -p
# spec_parameters = ["raft*.py: Node=3 Term=2"]            in the configuration of pytest


Parameters: TypeAlias = dict[str, object]


def _parameters_from_marks(marks: Iterable[pytest.MarkDecorator]) -> Iterator[Parameters]:
    """Yield one set of parameters for each `parameters` mark.

    Raises: `ValueError` for a malformed or misspelt mark.
    """
    for mark in marks:
        if mark.name == _MARK:
            yield _parse_assignments(map(str, mark.args), "the mark `parameters`", mark.kwargs)
        elif mark.name.startswith(_MISSPELLINGS):
            message = (
                f"the mark `{mark.name}` sets no parameters of a spec: "
                f"write `pytest.mark.{_MARK}(NAME=VALUE)`"
            )
            raise ValueError(message)


class HuntSettings(NamedTuple):
    """The keywords of a `hunt` mark that are not parameters."""

    time: float | None = None
    seed: int = 0


def _parse_hunt(mark: pytest.MarkDecorator) -> tuple[Parameters, HuntSettings]:
    """Return the parameters and the settings of a `hunt` mark.  Raises: `ValueError`."""
    keywords = dict(mark.kwargs)
    hunt = HuntSettings(keywords.pop("time", None), keywords.pop("seed", 0))
    validate_time(hunt.time)
    validate_argument("seed", hunt.seed, has_type(hunt.seed, int), "an integer")
    return _parse_assignments(map(str, mark.args), "the mark `hunt`", keywords), hunt


def _parameters_from_config(lines: Iterable[str], path: Path) -> Iterator[Parameters]:
    """Yield the sets of parameters that `spec_parameters` lists for `path`.

    Raises: `ValueError` for a malformed line.
    """
    for line in lines:
        pattern, colon, words = line.partition(":")
        if not colon:
            message = f"spec_parameters: {line!r} names no file, as in `raft*.py: Node=3 Term=2`"
            raise ValueError(message)
        parameters = _parse_assignments(words.split(), "spec_parameters", {})
        if _path_matches(path, pattern):
            yield parameters


def _check_patterns(lines: Iterable[str], specs: Iterable[Path]) -> None:
    """Check that the pattern of each line matches one of `specs`, reading only as many as needed.

    Raises: `ValueError` for a pattern that matches none, whose parameters would never be checked.
    """
    unmatched = [line.partition(":")[0].strip() for line in lines]
    remaining = iter(specs)
    names: list[str] = []
    while unmatched:
        path = next(remaining, None)
        if path is None:
            hint = did_you_mean(unmatched[0].rpartition("/")[2], names) or (
                "write the end of a spec's path, as in `specs/raft*.py`, or remove the line"
            )
            message = f"spec_parameters: `{unmatched[0]}` matches no spec file; {hint}"
            raise ValueError(message)
        names.append(path.name)
        unmatched = [pattern for pattern in unmatched if not _path_matches(path, pattern)]


def _path_matches(path: Path, pattern: str) -> bool:
    return fnmatch(path.as_posix(), f"*/{pattern.strip()}")


def _parse_assignments(
    words: Iterable[str], origin: str, keywords: Mapping[str, object]
) -> Parameters:
    parameters: Parameters = {}
    for word in words:
        name, equals, text = word.partition("=")
        if not (name and equals and text):
            message = f"{origin}: {word!r} is not of the form NAME=VALUE, as in `Node=3`"
            raise ValueError(message)
        if name in parameters or name in keywords:
            message = f"{origin}: `{name}` is given twice; each model needs its own mark or line"
            raise ValueError(message)
        parameters[name] = text
    return {**parameters, **keywords}


# --- pytest items for a spec, its claims and its variants, sharing one check each.


class SpecFailure(Exception):
    """A spec, claim or variant failed; the message is the report."""


class UntestedWarning(pytest.PytestWarning):
    """A claim holds vacuously."""


class SharedCheck:
    """Checks each spec and variant of a file once under one set of parameters, and caches that."""

    def __init__(
        self,
        path: Path,
        parameters: tuple[tuple[str, object], ...],
        hunt: HuntSettings | None = None,
    ) -> None:
        self._path, self.hunt = path, hunt
        self._parameters = tuple((name, format_override(value)) for name, value in parameters)
        self._responses: dict[tuple[str | None, str | None], CheckResult | CheckError] = {}

    def get_result(self, spec: str | None, variant: str | None) -> CheckResult:
        """Return the result of a spec or of its variant; `spec=None` means the file's only spec.

        Raises: `CheckError`.
        """
        if (spec, variant) not in self._responses:
            path = os.path.relpath(self._path)
            request = CheckRequest(
                spec=path if spec is None else f"{path}::{spec}",
                parameters=self._parameters,
                variant=variant,
                variants_only=variant is not None,
                flags=SearchFlags(keep_going=True),
                all_advice=True,  # Under `-W error`, a vacuous claim fails its test.
            )
            if self.hunt is not None:
                limits = Limits(seconds=self.hunt.time)
                request = replace(request, limits=limits, hunt=True, seed=self.hunt.seed)
            self._responses[spec, variant] = run_in_child(request)
        response = self._responses[spec, variant]
        if isinstance(response, CheckError):
            raise response
        return response

    def cached_diagnostics(self, spec: str | None) -> tuple[Finding, ...]:
        """Return the diagnostics of a spec that has been checked and rejected."""
        response = self._responses.get((spec, None))
        return response.findings if isinstance(response, CheckError) else ()


class SpecTest(pytest.Item):
    """A test of a whole spec, of one `claim`, or of a variant against its declaration."""

    def __init__(
        self,
        *,
        search: SharedCheck,
        line: int,
        spec: str | None,
        claim: str | None = None,
        variant: str | None = None,
        **node: Any,  # noqa: ANN401  # as in pytest
    ) -> None:
        """Store what to test; `node` is passed on to pytest."""
        super().__init__(**node)
        self.search = search
        self.line = line
        self.spec = spec
        self.claim = claim
        self.variant = variant

    def runtest(self) -> None:
        """Check the spec, or use the cached result.

        Raises: `SpecFailure` or `CheckError`, whose message is the report.
        """
        try:
            result = self.search.get_result(self.spec, self.variant)
        except CheckError as error:
            if not self._is_reported_by_spec_test(error):
                raise
            message = f"{error.code}: `{self.spec}` cannot be checked; see its own test"
            raise SpecFailure(message) from error
        tested = result if self.claim is None else result.claims.get(self.claim)
        is_open = tested is not None and tested.verdict == "inconclusive"
        if self.search.hunt is not None and self.variant is None and is_open:
            if not (steps := sum(result.actions.values())):
                message = f"the hunt took no step: allow it more `time`\n\n{result.report()}"
                raise SpecFailure(message)
            pytest.skip(f"the hunt found no violation in {steps:,} steps")
        if self.claim is None:
            # A variant is broken on purpose, so a vacuous clause says nothing about the spec.
            if self.variant is None and result.breaks is None:
                if result.not_compiled:
                    self._warn_without_failing(UntestedWarning(f"{self.spec} is {result.note}"))
                for line in result.untested:
                    if line in result.vacuous:
                        self._warn_without_failing(UntestedWarning(f"vacuous liveness: {line}"))
                    elif line in result.atomic_calls:
                        self._warn_without_failing(UntestedWarning(line))
                    elif line in result.mistyped:
                        self._warn_without_failing(UntestedWarning(f"vacuous claim: {line}"))
                    else:
                        self.warn(UntestedWarning(f"vacuous claim: {line}"))
            if not result:
                siblings = () if self.variant else self._sibling_tests()
                excluded = {test.claim for test in siblings if test.claim}
                raise SpecFailure(_report_excluding(result, excluded))
        elif self.claim not in result.claims:
            message = f"no verdict for `{self.claim}`: {result!r}"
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

    def _sibling_tests(self) -> list[SpecTest]:
        """Return this session's other tests of the same spec and parameters, except variants."""
        return [
            item
            for item in self.session.items
            if isinstance(item, SpecTest)
            and item is not self
            and (item.search, item.spec, item.variant) == (self.search, self.spec, None)
        ]

    def _is_reported_by_spec_test(self, error: CheckError) -> bool:
        """Return whether the test of the whole spec reports the same errors.

        Messages are not compared, because they may name the variant instead of the spec.
        """
        is_tested = any(test.claim is None for test in self._sibling_tests())
        reported = _locations(self.search.cached_diagnostics(self.spec))
        return is_tested and bool(reported) and _locations(error.findings) == reported

    def repr_failure(
        self,
        excinfo: ExceptionInfo[BaseException],
        style: Any = None,  # noqa: ANN401  # as in pytest
    ) -> Any:  # noqa: ANN401
        """Show the report without a Python traceback."""
        if isinstance(excinfo.value, SpecFailure | CheckError):
            return str(excinfo.value)
        return super().repr_failure(excinfo, style)

    def reportinfo(self) -> tuple[os.PathLike[str] | str, int | None, str]:
        description = self.name if self.claim is None else f"{self.claim} of {self.spec}"
        return self.path, self.line - 1, description


def _locations(findings: tuple[Finding, ...]) -> list[tuple[object, ...]]:
    return [(finding.code, finding.path, finding.line, finding.column) for finding in findings]


def _report_excluding(result: CheckResult, excluded: set[str]) -> str:
    """Return the report without the `excluded` claims, which have their own tests."""
    claims = result.claims.values()
    violated = [
        claim.name for claim in claims if claim.verdict == "violated" and claim.name in excluded
    ]
    head = [f"violated (see their own tests): {', '.join(violated)}"] if violated else []
    if result.breaks is not None and result.reason is not None:
        head = [f"not as declared: {result.reason}"]
    return "\n\n".join([*head, result.report(only={*result.claims, *result.covers} - excluded)])
