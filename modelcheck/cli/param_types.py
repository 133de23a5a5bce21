"""click parameter types: NAME=VALUE pairs, sizes, durations and name lists."""

from __future__ import annotations

import re
from pathlib import Path
from typing import TYPE_CHECKING

import click
from click.shell_completion import CompletionItem

if TYPE_CHECKING:
    from click import ParamType
else:

    class ParamType(click.ParamType):
        """The class of click, which takes the type of its values only since 8.4."""

        def __class_getitem__(cls, _: object) -> type[click.ParamType]:
            """Give the class without the type."""
            return click.ParamType


_UNITS = {"": 1, "K": 1 << 10, "M": 1 << 20, "G": 1 << 30, "T": 1 << 40}
_SECONDS = {"s": 1, "m": 60, "h": 3600}


class ParameterType(ParamType[tuple[str, str]]):
    """`NAME=VALUE`."""

    name = "NAME=VALUE"

    def convert(
        self, value: object, param: click.Parameter | None, ctx: click.Context | None
    ) -> tuple[str, str]:
        """Give the name and the text of the value."""
        name, equals, text = str(value).partition("=")
        if not equals or not name.strip():
            self.fail(f"{value!r} is not of the form NAME=VALUE, as in Process=3", param, ctx)
        return name.strip(), text.strip()


class SizeType(ParamType[int]):
    """`512M`, `2G`, `2GiB`: a number of bytes."""

    name = "SIZE"

    def convert(
        self, value: object, param: click.Parameter | None, ctx: click.Context | None
    ) -> int:
        """Give the number of bytes."""
        if isinstance(value, int):
            return value
        match = re.fullmatch(
            r"(\d{1,18}(?:\.\d+)?)\s*(?:([KMGT])I?)?B?", str(value).strip().upper()
        )
        size = 0 if match is None else int(float(match[1]) * _UNITS[match[2] or ""])
        if size < 1:
            self.fail(f"{value!r} is not a size, as 512M or 2G is", param, ctx)
        return size


class DurationType(ParamType[float]):
    """`1`, `0.5`, `90s`, `5m`, `2h`: a number of seconds."""

    name = "SECONDS"

    def convert(
        self, value: object, param: click.Parameter | None, ctx: click.Context | None
    ) -> float:
        """Give the number of seconds."""
        text = str(value).strip().lower()
        unit = _SECONDS.get(text[-1:])
        try:
            seconds = float(text) if unit is None else float(text[:-1]) * unit
        except ValueError:
            seconds = 0.0
        if not seconds > 0:  # as `nan` is not
            self.fail(f"{value!r} is not a time, as 30, 0.5, 5m or 2h is", param, ctx)
        return seconds


class NonEmptyStringType(ParamType[str]):
    """`specs`, `specs/isis.py::Isis`: text that names something, as empty text does not."""

    name = "SPEC"

    def convert(
        self, value: object, param: click.Parameter | None, ctx: click.Context | None
    ) -> str:
        """Give the text."""
        text = str(value)
        if not text.strip():
            self.fail("it is empty: name a spec's file, or a folder of specs", param, ctx)
        try:
            Path(text).is_dir()  # raises if the name is too long, or access is denied
        except OSError as error:
            self.fail(f"{error.strerror}: name a spec's file, or a folder of specs", param, ctx)
        return text

    def shell_complete(
        self,
        ctx: click.Context,  # click's signature
        param: click.Parameter,
        incomplete: str,
    ) -> list[CompletionItem]:
        """Give the paths and classes that the text may go on to."""
        from modelcheck.cli.completers import specs  # only a shell asks

        return [CompletionItem(each) for each in specs(incomplete)]


class NameListType(ParamType[tuple[str, ...]]):
    """`N,T,F`: names with commas between them."""

    name = "NAMES"

    def convert(
        self, value: object, param: click.Parameter | None, ctx: click.Context | None
    ) -> tuple[str, ...]:
        """Give the names."""
        if value == ():  # the default, which click converts too
            return ()
        names = tuple(each.strip() for each in str(value).split(","))
        if not all(part.isidentifier() for each in names for part in each.split(".")):
            self.fail(f"{value!r} is not a list of names, as N,T,F is", param, ctx)
        return tuple(dict.fromkeys(names))
