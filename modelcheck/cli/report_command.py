"""A click command class that writes a report even when the command fails."""

from __future__ import annotations

from collections.abc import Iterator
from contextlib import contextmanager
from typing import TYPE_CHECKING, Any, Final

import click

from modelcheck.cli.param_types import NonEmptyStringType
from modelcheck.cli.report_writer import (
    NoVerdictFormatter,
    ReportJoiner,
    ReportWriter,
    format_spec_error,
    join_spec_reports,
    make_report_writer,
)
from modelcheck.source.diagnostic import InternalError

if TYPE_CHECKING:
    from collections.abc import Generator

_REPORT_OPTIONS: Final = ("form", "path", "as_json", "quiet", "color", "full")
"""The options that say what is reported, and where: see `report_options`."""


class ReportCommand(click.Command):
    """A command with `report_options`, whose function is given a `ReportWriter` in their place.

    An exception that leaves the function, or a call that makes no sense, is reported as well,
    by what `tell` says of it.  `join` makes a file of what was told.  Beside a file, standard
    output has the form `beside`.
    """

    def __init__(
        self,
        name: str | None,
        tell: NoVerdictFormatter = format_spec_error,
        join: ReportJoiner = join_spec_reports,
        beside: str = "summary",
        **attributes: Any,  # noqa: ANN401  # click's own
    ) -> None:
        """Make a command as click does."""
        super().__init__(name, **attributes)
        self._tell = tell
        self._join = join
        self._beside = beside

    def parse_args(self, ctx: click.Context, args: list[str]) -> list[str]:
        """Read the options; where they are wrong, report that as far as they can be read."""
        words = list(args)
        try:
            return super().parse_args(ctx, args)
        except click.UsageError:
            lenient = click.Context(
                self,
                ctx.parent,
                ctx.info_name,
                resilient_parsing=True,
                ignore_unknown_options=True,
                allow_extra_args=True,
            )
            super().parse_args(lenient, words)
            with self._delivering(lenient):
                raise

    def invoke(self, ctx: click.Context) -> object:
        """Run the function, and see to the report."""
        with self._delivering(ctx) as delivery:
            others = {
                name: each for name, each in ctx.params.items() if name not in _REPORT_OPTIONS
            }
            ctx.params = {**others, "delivery": delivery}
            return super().invoke(ctx)

    @contextmanager
    def _delivering(self, ctx: click.Context) -> Generator[ReportWriter]:
        named, asked = list(_input_paths(ctx)), ctx.params
        delivery = make_report_writer(
            asked.get("form"),
            asked.get("path"),
            as_json=bool(asked.get("as_json")),
            quiet=bool(asked.get("quiet")),
            color=asked.get("color") or "auto",
            subject=named[0] if named else None,
            tell=self._tell,
            join=self._join,
            beside=self._beside,
            asked=asked.get("properties") or (),
            is_full=bool(asked.get("full")),
        )
        try:
            delivery.begin(named)
            try:
                yield delivery
            except BrokenPipeError as error:  # not of standard output, where it means nothing
                message = "a pipe of the checker's own has broken"
                raise InternalError(message) from error
            delivery.finish()
        except BaseException as error:
            from modelcheck.cli.error_handling import classify_exception

            delivery.fail(classify_exception(error))
            raise


def _input_paths(ctx: click.Context) -> Iterator[str]:
    """Give the files and folders that a call names, but for that of the report."""
    for each in ctx.command.params:
        value: object = ctx.params.get(str(each.name))
        is_file = isinstance(each.type, click.Path | NonEmptyStringType) and each.name != "path"
        if is_file and value is not None:
            yield str(value)
    yield from ctx.args
