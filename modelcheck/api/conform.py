"""The public `conform()` function: `mc conform` for Python callers."""

from __future__ import annotations

import math
import os
from collections.abc import Iterable, Mapping
from numbers import Real
from typing import TYPE_CHECKING, TypeAlias

from modelcheck.api import errors
from modelcheck.api.child_process import run_in_child
from modelcheck.api.spec_source import locate_source
from modelcheck.conformance.request import ConformRequest, LogKeys, LogOptions
from modelcheck.results.verdict import Limits

if TYPE_CHECKING:
    from modelcheck.api.conform_result import ConformResult

_Path: TypeAlias = "str | os.PathLike[str]"


def conform(
    spec: type | _Path,
    logs: _Path | Iterable[_Path],
    *,
    mapping: _Path | None = None,
    parameters: Mapping[str, object] | None = None,
    split: str | None = None,
    skew: float | None = None,
    hidden: Iterable[str] = (),
    ignore: Iterable[str] = (),
    event_key: str | None = None,
    process_key: str | None = None,
    time_key: str | None = None,
    process_by_file: bool = False,
    strict_fail: bool = False,
    each: bool = False,
    claims: bool = False,
    properties: Iterable[str] = (),
    max_states: int | None = None,
    time: float | None = None,
    memory: int | None = None,
) -> ConformResult:
    r"""Check whether some behaviour of a spec explains the logs of a system, in a child process.

    ```pycon
    >>> from pathlib import Path
    >>> from tempfile import TemporaryDirectory
    >>> from modelcheck import conform
    >>> with TemporaryDirectory() as logs:
    ...     _ = Path(logs, "shop.jsonl").write_text(
    ...         '{"event": "save", "o": "a7"}\n{"event": "forward", "o": "b2"}\n'
    ...     )
    ...     result = conform("specs/outbox.py", logs)
    >>> result.verdict, result.logs[0].line, result.logs[0].explained
    ('differs', 2, 1)
    ```

    `spec` and `parameters` are as for `check`. `logs` is a file or a folder, or several. `mapping`
    is the path for `--map`, and `properties` lists the names for `--property`. `skew` and `time`
    are in seconds, and `memory` is in bytes. The other arguments match the options of `mc conform`.

    Raises: `CheckError` if there is no result, as for an unreadable log or a faulty mapping;
    `ValueError` for an invalid argument, or a class whose source is unavailable.
    """
    __tracebackhide__ = True  # pytest shows only the error in the log.
    errors.validate_argument(
        "spec", spec, errors.has_type(spec, type) or _is_path(spec), "a class or a path"
    )
    paths = validate_paths(logs, mapping)
    is_valid = split is None or (errors.has_type(split, str) and split != "")
    errors.validate_argument("split", split, is_valid, "the name of a key")
    skew_s = validate_skew(skew)
    errors.validate_flags(each=each, claims=claims, strict_fail=strict_fail)
    errors.validate_count("max_states", max_states, 1)
    errors.validate_count("memory", memory, 1)
    errors.validate_time(time)
    text = None
    if isinstance(spec, type):
        spec, text = locate_source(spec)
    # With source text, the child works in a temporary folder.
    locate = os.fspath if text is None else os.path.abspath
    options = LogOptions(
        None if mapping is None else str(locate(mapping)),
        split,
        skew_s,
        errors.normalise_names("hidden", hidden),
        errors.normalise_names("ignore", ignore),
        validate_keys(
            event_key=event_key,
            process_key=process_key,
            time_key=time_key,
            process_by_file=process_by_file,
        ),
        bool(strict_fail),
    )
    request = ConformRequest(
        os.fspath(spec),
        tuple(str(locate(path)) for path in paths),
        errors.serialize_parameters(parameters),
        options,
        Limits(max_states, None, time, memory),
        is_each_file_a_log=bool(each),
        checks_claims=bool(claims),
        has_diagrams=True,
        properties=errors.normalise_names("properties", properties),
    )
    response = run_in_child(request, text)
    if isinstance(response, errors.CheckError):
        raise response
    return response


def validate_skew(skew: float | None) -> float | None:
    """Return a skew in seconds.  Raises: `ValueError` unless it is finite and not negative."""
    is_valid = skew is None or (errors.has_type(skew, Real) and 0 <= skew < math.inf)
    errors.validate_argument("skew", skew, is_valid, "a number of seconds, at least 0")
    return None if skew is None else float(skew)


def validate_paths(logs: _Path | Iterable[_Path], mapping: _Path | None) -> tuple[_Path, ...]:
    """Return the paths of the logs.  Raises: `ValueError` if an argument is not a path."""
    paths = tuple(logs) if isinstance(logs, Iterable) and not isinstance(logs, str) else (logs,)
    is_valid = bool(paths) and all(map(_is_path, paths))
    errors.validate_argument("logs", logs, is_valid, "a path, or a list of at least one path")
    errors.validate_argument("mapping", mapping, mapping is None or _is_path(mapping), "a path")
    return paths


def validate_keys(*, process_by_file: bool, **keys: str | None) -> LogKeys:
    """Return the arguments that name keys of a log.  Raises: `ValueError` for an invalid one."""
    for name, key in keys.items():
        is_valid = key is None or (errors.has_type(key, str) and key != "")
        errors.validate_argument(name, key, is_valid, "the name of a key")
    errors.validate_flags(process_by_file=process_by_file)
    return LogKeys(**keys, process_by_file=bool(process_by_file))


def _is_path(value: object) -> bool:
    return errors.has_type(value, str, os.PathLike) and value != ""
