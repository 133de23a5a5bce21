"""Diagnostics of `--graph` and `--show`."""

from __future__ import annotations

from typing import ClassVar

from modelcheck.source.diagnostic import Diagnostic


class GraphTooLarge(Diagnostic):
    """The graph has more than `MAX_NODES` nodes."""

    code: ClassVar[str] = "MC920"
    message_template: ClassVar[str] = "the graph of `{spec}` has more than {limit} nodes"
    help_template: ClassVar[str] = "{advice}"

    spec: str
    limit: str
    advice: str


class InvalidShow(Diagnostic):
    """An item of `--show` names no part of the state."""

    code: ClassVar[str] = "MC921"
    message_template: ClassVar[str] = "cannot show `{text}`: {why}"
    help_template: ClassVar[str] = "{advice}"

    text: str
    why: str
    advice: str


class CannotDrawGraph(Diagnostic):
    """The graph cannot be written in the format of the file's suffix."""

    code: ClassVar[str] = "MC922"
    message_template: ClassVar[str] = "the graph cannot be drawn to `{path}`: {why}"
    help_template: ClassVar[str] = "{advice}"

    path: str
    why: str
    advice: str


GRAPH_DIAGNOSTICS: tuple[type[Diagnostic], ...] = (GraphTooLarge, InvalidShow, CannotDrawGraph)
