"""An in-memory log of broadcasts and deliveries, which the code of `mc classify` judges."""

from __future__ import annotations

import glob
import json
import os
import sys
import warnings
from collections.abc import Iterable, Mapping
from pathlib import Path
from typing import Final, TypeAlias
from uuid import UUID

from modelcheck.api.classify_result import ClassifyResult, to_classify_result
from modelcheck.api.errors import has_type, normalise_names, validate_argument, validate_flags
from modelcheck.api.result_conversion import to_check_error
from modelcheck.commands.classify.logs import classify_files
from modelcheck.conformance.classify.errors import RepeatedBroadcast
from modelcheck.conformance.classify.extraction import Extractor
from modelcheck.conformance.classify.report import log_summary, log_text
from modelcheck.conformance.classify.result import LogClassification
from modelcheck.conformance.request import ClassifyRequest, NamedPatterns
from modelcheck.logs.entries import (
    Entry,
    LogFile,
    all_keys,
)
from modelcheck.logs.events import Origin
from modelcheck.report.terminal import RenderOptions
from modelcheck.runner.exit_status import exit_code_for_error
from modelcheck.source.diagnostic import ConfigError
from modelcheck.testing.driving.errors import UnreachedWarning

_Name: TypeAlias = str | int
_Names: TypeAlias = _Name | Iterable[_Name]
_REPORT_WIDTH: Final = 70
"""With the margin that pytest adds to a failure, it fits 80 columns."""


class Recorder:
    """Records what processes broadcast and deliver, and checks the guarantees of that run.

    It works in the calling process, without files. Any thread or task may record. Only the order of
    each process's own calls counts.

    ```pycon
    >>> from modelcheck.testing import Recorder
    >>> run = Recorder(["worker-1", "worker-2"], senders="shop", groups={"mail": "worker-*"})
    >>> run.broadcast("shop", 1)
    >>> run.deliver("worker-1", 1)
    >>> run.deliver("worker-2", 1)
    >>> run.assert_promises("at_least_once", crashed="worker-1", strict=True)
    >>> run.classify().histories[0].because["no_duplication"]
    'group mail delivered 1 twice'
    ```

    A process is a string or an integer, and one name may stand for a list. `senders` and `crashed`
    take globs. Messages are copied, and compared as JSON: `1` equals `1.0`, but neither `True` nor
    `"1"`. `partition` splits the run, as `--split partition` does. A broadcast without a partition
    takes that of its deliveries.

    An unknown promise or process raises `CheckError`. An invalid event raises `ValueError`. So does
    every later check, in case a thread or task swallowed the first exception.
    """

    def __init__(
        self,
        processes: _Names,
        *,
        senders: _Names = (),
        groups: Mapping[str, _Names] | None = None,
        subscriptions: Mapping[str, _Names] | None = None,
        allow: _Names = (),
    ) -> None:
        """Start a run. `processes` names every receiver, since one may never record anything.

        The other arguments are `--senders`, `--group`, `--subscribe` and `--allow` of
        `mc classify`.
        """
        self._processes = _names("processes", processes)
        validate_argument("processes", processes, bool(self._processes), "at least one name")
        self._senders = _names("senders", senders)
        self._groups = _named_patterns("groups", groups)
        self._subscriptions = _named_patterns("subscriptions", subscriptions)
        self._allow = _names("allow", allow)
        self._folder = f"{Path.cwd()}{os.sep}"
        self._origin = self._call_site(depth=1)
        # Appending to a list and copying it are atomic, so no lock affects the user's scheduler.
        self._events: list[tuple[Origin, str, str, str]] = []
        """The place, process, name and JSON fields of each event."""
        self._rejected: list[str] = []

    def broadcast(
        self,
        process: _Name,
        message: object,
        *,
        to: _Names | None = None,
        topic: str | None = None,
        partition: _Name | None = None,
    ) -> None:
        """Record that `process` is about to send `message`, to everyone or `to` some processes.

        `message` is a unique identifier: a JSON value, bytes or a UUID.  Repeating it is a retry.
        """
        self._record("broadcast", process, message, to, topic=topic, partition=partition)

    def deliver(
        self,
        process: _Name,
        message: object,
        *,
        group: str | None = None,
        partition: _Name | None = None,
    ) -> None:
        """Record that `process` has processed `message`, as a member of the consumer `group`."""
        self._record("deliver", process, message, None, group=group, partition=partition)

    def assert_promises(
        self,
        promise: str,
        *promises: str,
        complete: bool = True,
        crashed: _Names = (),
        strict: bool = False,
    ) -> None:
        """Raise an `AssertionError` with the report unless `mc classify` would exit with 0.

        Its warnings, as for a promise that holds only trivially, become an `UnreachedWarning`.
        """
        __tracebackhide__ = True  # pytest shows only the report.
        result = self._classify((promise, *promises), crashed, complete=complete, strict=strict)
        if not result.histories:
            message = "nothing was recorded: call `broadcast` and `deliver` in this OS process"
            raise AssertionError(message)
        if result.exit_code:
            report = log_text(result, RenderOptions(width=_REPORT_WIDTH))
            message = f"a promise is broken or untested\n{report}"
            raise AssertionError(message)
        for line in log_summary(result).splitlines():
            if line.startswith("warning: "):
                warnings.warn(line.removeprefix("warning: "), UnreachedWarning, stacklevel=2)

    def classify(
        self, *promises: str, complete: bool = True, crashed: _Names = (), strict: bool = False
    ) -> ClassifyResult:
        """Return a `ClassifyResult` for the events so far, whose `lines` are those of the calls.

        If `complete`, a missing delivery is a loss.

        Raises: `CheckError` if there is no result, as for a misspelt promise; `ValueError` for an
        invalid argument, here or in an earlier event.
        """
        __tracebackhide__ = True
        result = self._classify(promises, crashed, complete=complete, strict=strict)
        return to_classify_result(result)

    def _classify(
        self, promises: Iterable[str], crashed: _Names, *, complete: bool, strict: bool
    ) -> LogClassification:
        __tracebackhide__ = True
        validate_flags(complete=complete, strict=strict)
        if self._rejected:
            raise ValueError(self._rejected[0])
        files = self._log_files()
        keys = all_keys(files)
        request = ClassifyRequest(
            logs=(f"{self._origin.path}:{self._origin.line}",),
            promises=normalise_names("promises", promises),
            is_complete=bool(complete),
            crashed=_names("crashed", crashed),
            senders=self._senders,
            groups=self._groups,
            subscriptions=self._subscriptions,
            message_key="message",
            topic_key="topic",
            split="partition" if "partition" in keys else None,
            group_key="group" if "group" in keys else None,
            strict=bool(strict),
            allow=self._allow,
            is_recorded=True,
        )
        try:
            return classify_files(files, request, Extractor(request))
        except ConfigError as error:
            found = error.diagnostics[0]
            if found.code == RepeatedBroadcast.code:  # Its help is for files.
                place = f"{found.span.path}:{found.span.line}"
                problem = f"{place}: {found.message}; make the sender and the topic part of it"
                raise ValueError(problem) from None
            raise to_check_error(error.diagnostics, exit_code_for_error(error)) from None

    def _record(
        self, event: str, process: _Name, message: object, to: _Names | None, **labels: object
    ) -> None:
        origin = self._call_site(depth=2)
        fields = {key: value for key, value in labels.items() if value is not None}
        try:
            validate_argument("process", process, has_type(process, str, int), "a str or an int")
            validate_argument("message", message, message is not None, "an identifier")
            if event == "broadcast" and self._subscriptions:
                validate_argument("topic", None, "topic" in fields, "a name for `subscriptions`")
            if to is not None:
                fields["to"] = _names("to", to)
            # The text is a snapshot: the caller may change the message later.
            text = json.dumps({"message": message, **fields}, default=_identifier_text)
        except (TypeError, ValueError) as error:
            # A thread or a task may swallow the exception, and the run must not pass without it.
            problem = f"{origin.path}:{origin.line}: cannot record `{event}`: {error}"
            self._rejected.append(problem)
            raise ValueError(problem) from None
        self._events.append((origin, str(process), event, text))

    def _log_files(self) -> list[LogFile]:
        """Return the events as if each process had logged its own to a file."""
        events = self._events.copy()
        # A sender may send nothing in this run.  A glob must still match some process.
        senders = (name for name in self._senders if glob.escape(name) == name)
        processes = {*self._processes, *senders, *(process for _, process, _, _ in events)}
        files = {name: LogFile(self._origin.path, process=name) for name in sorted(processes)}
        for (path, line), process, event, text in events:
            file, fields = files[process], json.loads(text)
            file.keys.update(fields)
            entry = Entry(path, line, process, event, fields, position=len(file.entries))
            file.entries.append(entry)
        return list(files.values())

    def _call_site(self, depth: int) -> Origin:
        """Return the line `depth` frames above the caller, with a relative path if possible."""
        frame = sys._getframe(depth + 1)  # noqa: SLF001  # documented, and `inspect.stack` is slow
        return Origin(frame.f_code.co_filename.removeprefix(self._folder), frame.f_lineno)


def _identifier_text(value: object) -> str:
    """Convert only the types whose text distinguishes all values; any other could hide a loss."""
    if isinstance(value, bytes | UUID):
        return str(value)
    message = f"a `{type(value).__name__}` is not a JSON value, bytes or a UUID; pass its ID"
    raise TypeError(message)


def _names(argument: str, given: _Names) -> tuple[str, ...]:
    names = (
        (given,) if isinstance(given, str | bytes) or not isinstance(given, Iterable) else (*given,)
    )
    is_valid = all(has_type(name, str, int) for name in names)
    validate_argument(argument, given, is_valid, "a str or an int, or a list of them")
    return tuple(map(str, names))


def _named_patterns(argument: str, given: Mapping[str, _Names] | None) -> NamedPatterns:
    given = {} if given is None else given
    validate_argument(argument, given, has_type(given, Mapping), "a mapping from names to lists")
    patterns = tuple((str(name), _names(argument, names)) for name, names in given.items())
    # A subscription to nothing would excuse every loss.
    validate_argument(argument, given, all(names for _, names in patterns), "free of empty lists")
    return patterns
