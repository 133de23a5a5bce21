"""List all values of a `TypeHint`, which `declare.py` uses as the domain of a parameter.

For `def vote(self, yes: bool | None)`, the search must try `False`, `True` and `None`.  A union has
the values of its members, a record the product of its attributes, and a set the subsets of its
elements.  Records are built by the user's constructors.

Invariant: a list has every value that the hint admits.  A missing one is a step that the search
never takes, which can give a false `holds`.  So if any part cannot be listed, the result is `None`.
`declare.py` then needs another source of values, such as `require(m in self.network)`, or else
reports the parameter as unbounded.

Tests: `tests/differential/constructs/test_bounds_matrix.py`.
"""

from __future__ import annotations

import types
import typing
from collections.abc import Iterable
from contextlib import suppress
from dataclasses import is_dataclass
from enum import Enum, Flag
from itertools import combinations, product
from math import prod
from typing import Final

from modelcheck.bounds import is_within_bounds
from modelcheck.lang.sorts import Sort
from modelcheck.tier_runtime.description import TypeHint
from modelcheck.tier_runtime.structure import PyObject

_MAX_POWERSET_BASE: Final = 12
"""The most elements whose subsets are listed."""
_MAX_VALUES: Final = 1 << 20
"""Limits a range or a product, since its list is built in memory."""


def finite_values(hint: TypeHint, enclosing: tuple[type, ...] = ()) -> list[PyObject] | None:
    """Return all values of a hint, in any order, or `None` if there are too many to list.

    `enclosing` has the record classes around this part.  One that contains itself is not listed.
    """
    values = _candidates(hint, enclosing)
    if values is None or not hint.limits:
        return values
    # The parts were listed within their own bounds, so only the outermost ones remain to be tested.
    return [value for value in values if is_within_bounds(value, hint.outermost)]


def _candidates(hint: TypeHint, enclosing: tuple[type, ...]) -> list[PyObject] | None:
    """Like `finite_values`, but the hint's own limits may still exclude some of the values."""
    cls = hint.cls
    if hint.literals is not None:
        return [*hint.literals]
    if hint.options:
        parts = _all_finite(hint.options, enclosing)
        return None if parts is None else [value for part in parts for value in part]
    if cls is bool or cls is types.NoneType:
        return [False, True] if cls is bool else [None]
    if cls is int:
        return _bounded_integers(hint)
    if issubclass(cls, Flag):
        return _flag_values(cls)
    if issubclass(cls, Sort | Enum):
        return [*typing.cast("Iterable[object]", cls)] or None
    if cls in (set, frozenset) and hint.arguments:
        elements = finite_values(hint.arguments[0], enclosing)
        subsets = None if elements is None else _subsets(elements)
        return subsets and [*map(cls, subsets)]
    return _finite_records(hint, enclosing)


def _flag_values(cls: type[Flag]) -> list[PyObject] | None:
    """Return the members of a flag, and all that `|`, `&` and `^` make of them.

    The bits are partitioned into blocks that no member splits, so each value is a union of blocks.
    For `A = 1` and `B = 6` the blocks are 1 and 6, and the values are 0, 1, 6 and 7.
    """
    blocks: list[int] = []
    for member in (*cls, *cls.__members__.values()):  # The members of one bit decide the order.
        bits = member.value
        parts = [block & mask for block in blocks for mask in (bits, ~bits)]
        blocks = [*filter(None, [*parts, bits & ~sum(blocks)])]
    subsets = _subsets(blocks)
    if subsets is None:
        return None
    values: list[Flag] = []
    for subset in subsets:
        with suppress(ValueError):  # The class may refuse a part of a member, or make it an `int`.
            if isinstance(value := cls(sum(subset)), cls):
                values.append(value)
    return [*dict.fromkeys(values)]


def _finite_records(hint: TypeHint, enclosing: tuple[type, ...]) -> list[PyObject] | None:
    """Return all values of a dataclass or tuple, or `None` if they cannot be listed."""
    cls = hint.cls
    is_record = is_dataclass(cls) or (issubclass(cls, tuple) and bool(hint.attributes))
    # The hint of a dataclass also admits instances of its subclasses, which the product would miss.
    if not is_record or cls in enclosing or (is_dataclass(cls) and cls.__subclasses__()):
        return None
    # All plain tuples have one class, so a tuple within a tuple is no sign of recursion.
    parts = _all_finite(hint.attributes.values(), enclosing if cls is tuple else (*enclosing, cls))
    if parts is None or prod(map(len, parts)) > _MAX_VALUES:
        return None
    if cls is tuple:
        return [*product(*parts)]
    try:
        return [
            cls(**dict(zip(hint.attributes, values, strict=True))) for values in product(*parts)
        ]
    except Exception:  # noqa: BLE001  # a constructor is user code
        return None


def _all_finite(
    hints: Iterable[TypeHint], enclosing: tuple[type, ...]
) -> list[list[PyObject]] | None:
    parts = [finite_values(hint, enclosing) for hint in hints]
    finite = [part for part in parts if part is not None]
    return finite if len(finite) == len(parts) else None


def _bounded_integers(hint: TypeHint) -> list[PyObject] | None:
    bounds = hint.integer_bounds
    if bounds is None or bounds[1] - bounds[0] > _MAX_VALUES:
        return None
    return [*range(bounds[0], bounds[1] + 1)]


def _subsets(elements: list[PyObject]) -> list[PyObject] | None:
    if len(elements) > _MAX_POWERSET_BASE:
        return None
    sizes = range(len(elements) + 1)
    return [subset for size in sizes for subset in combinations(elements, size)]
