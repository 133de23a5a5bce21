"""The public `classify()` function: `mc classify LOG...` for Python callers."""

from __future__ import annotations

import os
from collections.abc import Iterable, Mapping
from typing import TYPE_CHECKING, TypeAlias

from modelcheck.api import errors
from modelcheck.api.child_process import run_in_child
from modelcheck.api.conform import validate_keys, validate_paths, validate_skew
from modelcheck.conformance.request import ClassifyRequest, NamedPatterns
from modelcheck.results.verdict import Limits

if TYPE_CHECKING:
    from modelcheck.api.classify_result import ClassifyResult

_Path: TypeAlias = "str | os.PathLike[str]"


def classify(
    logs: _Path | Iterable[_Path],
    *,
    broadcast: str | Iterable[str] = (),
    deliver: str | Iterable[str] = (),
    promises: Iterable[str] = (),
    complete: bool = False,
    strict: bool = False,
    allow: Iterable[str] = (),
    crashed: Iterable[str] = (),
    senders: Iterable[str] = (),
    exclude: Iterable[str] = (),
    groups: Mapping[str, Iterable[str]] | None = None,
    group_key: str | None = None,
    subscriptions: Mapping[str, Iterable[str]] | None = None,
    sender_key: str | None = None,
    topic_key: str | None = None,
    mapping: _Path | None = None,
    split: str | None = None,
    skew: float | None = None,
    ignore: Iterable[str] = (),
    ignore_keys: Iterable[str] = (),
    message_key: str | None = None,
    attempt_keys: Iterable[str] = (),
    event_key: str | None = None,
    process_key: str | None = None,
    time_key: str | None = None,
    process_by_file: bool = False,
    time: float | None = None,
    memory: int | None = None,
) -> ClassifyResult:
    r"""Decide which guarantees of broadcast or consensus a logged run had, in a child process.

    ```pycon
    >>> from modelcheck import classify
    >>> with TemporaryDirectory() as logs:
    ...     _ = Path(logs, "ann.jsonl").write_text('{"event": "deliver", "message": "x"}\n' * 2)
    ...     result = classify(logs, promises=["no_duplication"], strict=True)
    >>> result.exit_code, result.histories[0].because["no_duplication"]
    (12, 'ann delivered "x" twice')
    ```

    It needs no spec. `broadcast` and `deliver` are each a pattern or a list of patterns. `groups`
    and `subscriptions` map names to lists, as in `groups={"mail": ["worker-*"]}`. `logs`,
    `mapping`, `skew`, `time` and `memory` are as for `conform`. The other arguments match the
    options of `mc classify`.

    Raises: `CheckError` if there is no result, as for an unreadable log or a misspelt promise;
    `ValueError` for an invalid argument.
    """
    __tracebackhide__ = True  # pytest shows only the error in the log.
    paths = validate_paths(logs, mapping)
    keys = {"message_key": message_key, "group_key": group_key, "topic_key": topic_key}
    for name, key in {"split": split, "sender_key": sender_key, **keys}.items():
        is_valid = key is None or (errors.has_type(key, str) and key != "")
        errors.validate_argument(name, key, is_valid, "the name of a key")
    errors.validate_flags(complete=complete, strict=strict)
    errors.validate_count("memory", memory, 1)
    errors.validate_time(time)
    request = ClassifyRequest(
        logs=tuple(os.fspath(path) for path in paths),
        broadcast=_patterns("broadcast", broadcast),
        deliver=_patterns("deliver", deliver),
        promises=errors.normalise_names("promises", promises),
        is_complete=bool(complete),
        strict=bool(strict),
        allow=errors.normalise_names("allow", allow),
        ignored_keys=errors.normalise_names("ignore_keys", ignore_keys),
        crashed=errors.normalise_names("crashed", crashed),
        senders=errors.normalise_names("senders", senders),
        exclude=errors.normalise_names("exclude", exclude),
        groups=_named_patterns("groups", groups),
        group_key=group_key,
        subscriptions=_named_patterns("subscriptions", subscriptions),
        sender_key=sender_key,
        topic_key=topic_key,
        mapping=None if mapping is None else os.fspath(mapping),
        split=split,
        skew_s=validate_skew(skew),
        ignored=errors.normalise_names("ignore", ignore),
        message_key=message_key,
        attempt_keys=errors.normalise_names("attempt_keys", attempt_keys),
        keys=validate_keys(
            event_key=event_key,
            process_key=process_key,
            time_key=time_key,
            process_by_file=process_by_file,
        ),
        limits=Limits(None, None, time, memory),
    )
    response = run_in_child(request)
    if isinstance(response, errors.CheckError):
        raise response
    return response


def _patterns(argument: str, given: str | Iterable[str]) -> tuple[str, ...]:
    return errors.normalise_names(argument, [given] if isinstance(given, str) else given)


def _named_patterns(argument: str, given: Mapping[str, Iterable[str]] | None) -> NamedPatterns:
    given = {} if given is None else given
    is_valid = errors.has_type(given, Mapping) and all(errors.has_type(it, str) for it in given)
    errors.validate_argument(argument, given, is_valid, "a mapping from names to lists of names")
    return tuple((name, errors.normalise_names(argument, it)) for name, it in given.items())
