"""click parameter types: NAME=VALUE pairs, sizes, durations and name lists."""

from __future__ import annotations

import errno
from contextlib import suppress
from pathlib import Path
from typing import TYPE_CHECKING

import click
from click.shell_completion import CompletionItem

from modelcheck.source.quoting import parse_size

if TYPE_CHECKING:
    from click import ParamType
else:

    class ParamType(click.ParamType):
        """Backport of `click.ParamType[T]`, which is generic only since click 8.4."""

        def __class_getitem__(cls, _: object) -> type[click.ParamType]:
            """Ignore the type argument."""
            return click.ParamType


_SECONDS = {"s": 1, "m": 60, "h": 3600}


class ParameterType(ParamType[tuple[str, str]]):
    """`NAME=VALUE`."""

    name = "NAME=VALUE"

    def convert(
        self, value: object, param: click.Parameter | None, ctx: click.Context | None
    ) -> tuple[str, str]:
        """Split the argument into the name and the unparsed value."""
        name, equals, text = str(value).partition("=")
        if not equals or not name.strip():
            self.fail(f"{value!r} is not of the form NAME=VALUE, e.g. Process=3", param, ctx)
        return name.strip(), text.strip()


class SizeType(ParamType[int]):
    """`512M`, `2G`, `2GiB`: a number of bytes."""

    name = "SIZE"

    def convert(
        self, value: object, param: click.Parameter | None, ctx: click.Context | None
    ) -> int:
        if isinstance(value, int):
            return value
        size = parse_size(str(value))
        if size is None:
            self.fail(f"{value!r} is not a size (e.g. 512M or 2G)", param, ctx)
        return size


class DurationType(ParamType[float]):
    """`1`, `0.5`, `90s`, `5m`, `2h`: a number of seconds."""

    name = "SECONDS"

    def convert(
        self, value: object, param: click.Parameter | None, ctx: click.Context | None
    ) -> float:
        text = str(value).strip().lower()
        unit = _SECONDS.get(text[-1:])
        try:
            seconds = float(text) if unit is None else float(text[:-1]) * unit
        except ValueError:
            seconds = 0.0
        if not seconds > 0:  # also rejects `nan`
            self.fail(f"{value!r} is not a time (e.g. 30, 0.5, 5m or 2h)", param, ctx)
        return seconds


class NonEmptyStringType(ParamType[str]):
    """A non-blank path or `path::Class` target."""

    name = "SPEC"

    def convert(
        self, value: object, param: click.Parameter | None, ctx: click.Context | None
    ) -> str:
        """Reject blank text and unusable paths.  The loader reports one that names no file."""
        text = str(value)
        if not text.strip():
            self.fail("it is empty: pass a spec file or a folder of specs", param, ctx)
        try:
            with suppress(ValueError):  # a null character
                Path(text).stat()
        except OSError as error:
            if error.errno not in {errno.ENOENT, errno.ENOTDIR, errno.ELOOP, errno.EINVAL}:
                self.fail(f"{error.strerror}: pass a spec file or a folder of specs", param, ctx)
        return text

    def shell_complete(
        self,
        ctx: click.Context,  # click's signature
        param: click.Parameter,
        incomplete: str,
    ) -> list[CompletionItem]:
        """Complete paths and class names."""
        from modelcheck.cli.shell_completion import complete_spec  # only a shell asks

        return [CompletionItem(text) for text in complete_spec(incomplete)]


class NameListType(ParamType[tuple[str, ...]]):
    """A comma-separated list of names, such as `N,T,F`."""

    name = "NAMES"

    def convert(
        self, value: object, param: click.Parameter | None, ctx: click.Context | None
    ) -> tuple[str, ...]:
        """Split the list, dropping duplicates."""
        names = tuple(name.strip() for name in str(value).split(","))
        if not all(part.isidentifier() for name in names for part in name.split(".")):
            self.fail(f"{value!r} is not a list of names (e.g. N,T,F)", param, ctx)
        return tuple(dict.fromkeys(names))
