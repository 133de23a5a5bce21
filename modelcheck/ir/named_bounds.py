"""Name the single bounds of a type, and remove some of them.

A name, such as "the upper bound of `len(log)`", has no number, so it is the same at every size.
A bound inside a class is named after that class, in whichever field its instances are stored.
"""

from __future__ import annotations

from collections.abc import Callable
from dataclasses import replace
from typing import Final, TypeVar

from modelcheck.ir import types as ty
from modelcheck.ir.module import Bounds, IntBounds, MapBounds
from modelcheck.ir.type_relations import erase_bounds
from modelcheck.ir.types import Type

_T = TypeVar("_T")

CHECKED_BOUNDS: Final = "the bounds that steps check, such as `MinLen` and `MultipleOf`"
"""One name for those of `compiler.bound_checks`, which are also dropped with any other bound."""


def without_bounds(type_: Type, place: str, is_dropped: Callable[[str], bool]) -> Type:
    """Return the type of `place` without the bounds for whose names `is_dropped` is true."""

    def inner(part: Type, suffix: str = "[..]") -> Type:
        return without_bounds(part, place + suffix, is_dropped)

    match type_:
        case ty.IntType(low, high):
            low = _kept(low, "lower", place, is_dropped)
            return replace(type_, low=low, high=_kept(high, "upper", place, is_dropped))
        case ty.UnionType(options) if len({*map(erase_bounds, options)}) == len(options):
            return ty.UnionType(tuple(inner(option, "") for option in options))
        case ty.UnionType() | ty.StrType(is_literal=True):  # `Literal[1, 3]` is such a union
            return erase_bounds(type_) if is_dropped(f"the `Literal` of `{place}`") else type_
        case ty.SetType(element):
            return replace(type_, element=inner(element))
        case ty.MapType(key, value):
            return replace(type_, key=inner(key, ".keys()"), value=inner(value))
        case ty.ListType(element, limit):
            length = _kept(limit, "upper", f"len({place})", is_dropped)
            return replace(type_, element=inner(element), max_length=length)
        case ty.BagType(element, limit):
            count = _kept(limit, "upper", f"{place}[..]", is_dropped)
            return replace(type_, element=inner(element, ".keys()"), max_count=count)
        case ty.RecordType(name, fields) if ty.is_tuple(name):
            return replace(type_, fields=tuple((at, inner(part, f"[{at}]")) for at, part in fields))
        case ty.RecordType(name, fields):
            owner = name.partition("__at__")[0]  # the frames of a process are named after it
            parts = ((key, without_bounds(of, f"{owner}.{key}", is_dropped)) for key, of in fields)
            return replace(type_, fields=tuple(parts))
        case _:
            return type_


def without_symbolic_bounds(
    bounds: Bounds, place: str, is_dropped: Callable[[str], bool]
) -> Bounds:
    """Return the same for the bounds of a counter, which depend on symbolic parameters."""
    match bounds:
        case IntBounds(low, high):
            low = _kept(low, "lower", place, is_dropped)
            return IntBounds(low, _kept(high, "upper", place, is_dropped))
        case MapBounds(inner):
            return MapBounds(without_symbolic_bounds(inner, f"{place}[..]", is_dropped))
        case _:
            return bounds


def _kept(limit: _T | None, end: str, place: str, is_dropped: Callable[[str], bool]) -> _T | None:
    return None if limit is None or is_dropped(f"the {end} bound of `{place}`") else limit


def single_bounds(type_: Type, place: str) -> dict[str, Type]:
    """Return the name of each bound of `place`, with the type that has only that bound."""
    return split_bounds(type_, place, without_bounds)


def split_bounds(
    type_: _T, place: str, without: Callable[[_T, str, Callable[[str], bool]], _T]
) -> dict[str, _T]:
    """Return `single_bounds` of anything from which `without` removes bounds."""
    names: list[str] = []

    def record(name: str) -> bool:
        names.append(name)
        return False

    without(type_, place, record)
    return {name: without(type_, place, name.__ne__) for name in names}
