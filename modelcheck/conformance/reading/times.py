"""Convert logged times, which are numbers or ISO 8601 text, to nanoseconds."""

from __future__ import annotations

import math
import re
from collections.abc import Iterable, Sequence
from datetime import UTC, datetime, timedelta
from typing import Final, NamedTuple, TypeGuard

NS_PER_S: Final = 10**9
_EPOCH: Final = datetime(1970, 1, 1, tzinfo=UTC)
_MICROSECOND: Final = timedelta(microseconds=1)
_NANOSECONDS: Final = re.compile(r"[.,][0-9]{6}([0-9]{1,3})")
_NUMBER: Final = re.compile(r"-?[0-9]{1,30}(\.[0-9]+)?")
_UNIX_TIMES_NS: Final = (10**18, 4 * 10**18)
"""The years 2001 to 2096.  The range is narrow enough to tell the unit of a Unix time."""
_MAX_MIXED_SPAN_NS: Final = 30 * 86_400 * NS_PER_S
"""Numbers in several units are believed only if that brings them this close together."""
_UNIT_NAMES: Final = {NS_PER_S: "seconds", 10**6: "ms", 10**3: "us", 1: "ns"}


class TimeUnit(NamedTuple):
    """How the numbers among the times of a log are read."""

    ns: int | None = NS_PER_S
    """`None` if they are Unix times in several units."""
    description: str | None = None
    is_doubtful: bool = False


def find_unit(times: Iterable[object]) -> TimeUnit:
    """Return the unit of Unix times if all numbers are such, or else seconds.

    It needs all the times of a log, since a counter may pass through the range of Unix times.
    """
    numbers = list(filter(_is_number, map(_parse_number, times)))
    if not numbers:
        return TimeUnit()
    unit_ns = _unix_unit_ns(min(numbers))
    if unit_ns and unit_ns == _unix_unit_ns(max(numbers)):
        return TimeUnit(unit_ns, f"the times are Unix times in {_UNIT_NAMES[unit_ns]}")
    units = list(map(_unix_unit_ns, numbers))
    if all(units):
        scaled = list(map(_scale, numbers, units))
        if max(scaled) - min(scaled) <= _MAX_MIXED_SPAN_NS:
            names = " and ".join(name for unit, name in _UNIT_NAMES.items() if unit in units)
            return TimeUnit(None, f"the times are Unix times in {names}", is_doubtful=True)
    text = "all times have one unit, taken as seconds"
    if any(units):
        return TimeUnit(NS_PER_S, f"{text}, though some look like Unix times", is_doubtful=True)
    return TimeUnit(NS_PER_S, text)


def to_nanoseconds(times: Sequence[object], unit: TimeUnit | None = None) -> list[int | None]:
    """Convert times; `None` stands for one that is missing or malformed.

    `unit` is by default that of `times` themselves.  Text without a time zone is in UTC.
    """
    unit_ns = (unit or find_unit(times)).ns
    return [
        _scale(value, unit_ns or _unix_unit_ns(value)) if _is_number(value) else _from_text(value)
        for value in map(_parse_number, times)
    ]


def is_date(time: object) -> bool:
    """Return whether a value is ISO 8601 text, or could be a Unix time."""
    value = _parse_number(time)
    return bool(_unix_unit_ns(value)) if _is_number(value) else _from_text(value) is not None


def lacks_zone(time: object) -> bool:
    """Return whether a value is ISO 8601 text without a time zone."""
    try:
        moment = datetime.fromisoformat(str(time).strip().upper())
    except ValueError:
        return False
    return moment.tzinfo is None and not _is_number(_parse_number(time))


def find_undated(times: Sequence[object]) -> int | None:
    """Return the index of a number that cannot be compared with the text among `times`."""
    values = list(map(_parse_number, times))
    if all(map(_is_number, values)):
        return None
    return next((n for n, it in enumerate(values) if _is_number(it) and not is_date(it)), None)


def _parse_number(time: object) -> object:
    if isinstance(time, str) and _NUMBER.fullmatch(time):
        return float(time) if "." in time else int(time)
    return time


def _is_number(value: object) -> TypeGuard[float]:
    return type(value) is int or (type(value) is float and math.isfinite(value))


def _unix_unit_ns(number: float) -> int:
    """Return the unit in which `number` is a plausible Unix time, or 0."""
    low, high = _UNIX_TIMES_NS
    for unit in (NS_PER_S, 10**6, 10**3, 1):
        if low <= number * unit < high:
            return unit
    return 0


def _scale(number: float, unit_ns: int) -> int:
    whole = math.floor(number)
    return whole * unit_ns + round((number - whole) * unit_ns)


def _from_text(value: object) -> int | None:
    if not isinstance(value, str | datetime):
        return None
    text = str(value).strip().upper().removesuffix(" UTC")
    try:
        moment = datetime.fromisoformat(text)
    except ValueError:
        return None
    extra = _NANOSECONDS.search(text)
    elapsed = (moment if moment.tzinfo else moment.replace(tzinfo=UTC)) - _EPOCH
    return elapsed // _MICROSECOND * 1000 + (int(extra[1].ljust(3, "0")) if extra else 0)
