"""Convert logged times, which are numbers or ISO 8601 text, to nanoseconds."""

from __future__ import annotations

import math
import re
from collections.abc import Iterable, Sequence
from datetime import UTC, datetime, timedelta
from itertools import repeat
from typing import Final, TypeGuard

NS_PER_S: Final = 10**9
_EPOCH: Final = datetime(1970, 1, 1, tzinfo=UTC)
_MICROSECOND: Final = timedelta(microseconds=1)
_NANOSECONDS: Final = re.compile(r"[.,][0-9]{6}([0-9]{1,3})")
_NUMBER: Final = re.compile(r"-?[0-9]{1,30}(\.[0-9]+)?")
_UNIX_TIMES_NS: Final = (10**18, 4 * 10**18)
"""The years 2001 to 2096.  The range is narrow enough to tell the unit of a Unix time."""


def to_nanoseconds(times: Sequence[object]) -> list[int | None]:
    """Convert the times of one log; `None` stands for one that is missing or malformed.

    If all numbers are Unix times in seconds, milliseconds, microseconds or nanoseconds, they are
    read as such.  Otherwise they are all seconds.  Text without a time zone is in UTC.
    """
    values = [
        (float(each) if "." in each else int(each))
        if isinstance(each, str) and _NUMBER.fullmatch(each)
        else each
        for each in times
    ]
    numbers = [each for each in values if _is_number(each)]
    unit_ns = _unix_unit_ns(min(numbers, default=0))
    units: Iterable[int]
    if unit_ns and unit_ns == _unix_unit_ns(max(numbers)):
        units = repeat(unit_ns)
    else:
        units = (
            map(_unix_unit_ns, numbers) if all(map(_unix_unit_ns, numbers)) else repeat(NS_PER_S)
        )
    scaled = map(_scale, numbers, units)
    if len(numbers) == len(values):
        return list(scaled)
    return [next(scaled) if _is_number(each) else _from_text(each) for each in values]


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
