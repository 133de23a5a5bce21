"""Command-line options shared by several subcommands."""

from __future__ import annotations

from collections.abc import Callable
from importlib import import_module
from pathlib import Path
from typing import Any, Final, TypeVar

import click

from modelcheck.cli.output import is_stdout, print_error
from modelcheck.cli.param_types import DurationType, NonEmptyStringType, ParameterType, SizeType
from modelcheck.commands.common.engine_options import Engine, EngineOptions
from modelcheck.commands.common.engines import MAX_WORKERS
from modelcheck.commands.common.errors import NoSymmetry
from modelcheck.report.format_names import CI_FORMATS, TRACE_FORMATS
from modelcheck.source.diagnostic import ConfigError

_F = TypeVar("_F", bound=Callable[..., Any])  # Any: click passes what the options say


def spec_argument(function: _F) -> _F:
    """Take the argument `SPEC`."""
    return click.argument("spec", metavar="SPEC", type=NonEmptyStringType())(function)


def parameter_option(function: _F) -> _F:
    """Take `-p NAME=VALUE`, any number of times."""
    return click.option(
        "-p",
        "given",
        type=ParameterType(),
        multiple=True,
        help="Set a parameter of the spec: a size of a sort or a constant.  Repeatable.",
    )(function)


def require_z3() -> None:
    """Make sure that z3 can be used, before what needs it is imported."""
    try:
        import_module("z3")
    except ImportError as error:
        message = f"z3 cannot be used here ({error}): install z3-solver, or take `mc check`"
        raise click.UsageError(message) from error


def color_option(function: _F) -> _F:
    """Take `--color`."""
    return click.option(
        "--color",
        type=click.Choice(["auto", "always", "never"]),
        default="auto",
        help="Colour the report; by default on a terminal.",
    )(function)


def full_option(function: _F) -> _F:
    """Take `--full`."""
    return click.option("--full", is_flag=True, help="Print every step of a long run.")(function)


def resource_limit_options(function: _F) -> _F:
    """Take the limits of any work."""
    for option in (
        click.option(
            "--time",
            "seconds",
            type=DurationType(),
            help="Stop after so many seconds, or as in 5m or 2h: inconclusive.",
        ),
        click.option(
            "--memory",
            type=SizeType(),
            help="Stop when the process takes more, as in 512M or 2G: inconclusive.",
        ),
    ):
        function = option(function)
    return function


def limit_options(function: _F) -> _F:
    """Take the limits of a search."""
    function = resource_limit_options(function)
    for option in (
        click.option(
            "--max-depth",
            type=click.IntRange(min=0),
            metavar="N",
            help="Go no deeper than N steps.",
        ),
        click.option(
            "--max-states",
            type=click.IntRange(min=1),
            metavar="N",
            help="Stop at N distinct states: inconclusive.",
        ),
    ):
        function = option(function)
    return function


def engine_options(function: _F) -> _F:
    """Take the options that choose what is searched, and how."""
    for option in (
        click.option(
            "--workers",
            type=click.IntRange(min=1),
            metavar="N",
            help="How many threads of the native engine search; by default, as many as fit.",
        ),
        click.option(
            "--symmetry",
            type=click.Choice(["on", "off"]),
            help="Visit one state per orbit of interchangeable elements; by default, on.",
        ),
        click.option(
            "--engine",
            type=click.Choice(["auto", "native", "python"]),
            default="auto",
            help="What explores; `auto` compiles the spec where it can.",
        ),
    ):
        function = option(function)
    return function


def parse_output_path(_: click.Context, __: click.Parameter, path: Path | None) -> Path | None:
    """Give the path after `-o`: `None` for standard output, be it `-` or by a name of its own."""
    return None if path is None or path == Path("-") or is_stdout(path) else path


CHECK_FORMATS: Final = ("text", "json", "html", *TRACE_FORMATS, *CI_FORMATS)
"""The forms of a report on a spec."""


def report_options(*forms: str) -> Callable[[_F], _F]:
    """Take what is reported, in one of `forms`, and where."""

    def options(function: _F) -> _F:
        for option in (
            click.option("--quiet", is_flag=True, help="Print the verdicts only, a line each."),
            click.option(
                "--json", "as_json", is_flag=True, help="Print the JSON report, and nothing else."
            ),
            click.option(
                "-o",
                "path",
                type=click.Path(path_type=Path),
                metavar="PATH",
                callback=parse_output_path,
                help="Write the report to a file; `-` is standard output.",
            ),
            click.option(
                "--report",
                "form",
                type=click.Choice(forms),
                help="The form of the report; text by default.",
            ),
        ):
            function = option(function)
        return function

    return options


def parse_engine_options(engine: str, symmetry: str | None, workers: int | None) -> EngineOptions:
    """Give by what to explore.

    Raises: `ConfigError` (MC304) for symmetry of the engine that has none.
    """
    chosen = Engine(engine)
    if chosen is Engine.PYTHON and symmetry == "on":
        raise ConfigError(NoSymmetry())
    if workers is not None and workers > MAX_WORKERS:
        print_error(f"note: {MAX_WORKERS} workers search, not {workers}: more wait for each other")
    capped = None if workers is None else min(workers, MAX_WORKERS)
    return EngineOptions(chosen, symmetry != "off", capped)
