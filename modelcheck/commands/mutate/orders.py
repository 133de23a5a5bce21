"""The IR with which to mutate and compare a spec that may observe an iteration order.

Such a spec is compiled with order sites (`compiler/order_presumption.py`).  If an order matters, it
is on the Python tier, and its accelerator (`compiler/accelerator.py`) stands in for its IR.  A
mutant may be of either kind, or be compiled without sites, whatever its original is.

An accelerator stores some dicts as lists of pairs.  If the other side of a comparison has no order
in a field, both are compared without it.  Each side still runs on its own states, so an order that
changes a later step shows as a difference there.

Tests: `tests/unit/commands/test_mutants_and_orders.py`.
"""

from __future__ import annotations

from dataclasses import replace
from typing import cast

from modelcheck.compiler.accelerator import lower_with_any_orders
from modelcheck.compiler.loaded_spec import LoadedSpec
from modelcheck.engines.options import EngineOptions
from modelcheck.ir import types as ty
from modelcheck.ir.module import Field, Module, Typed
from modelcheck.ir.type_relations import find_types, union_members
from modelcheck.ir.values import MapValue, Record, Value
from modelcheck.runner.accelerator.interpreted import interpreted
from modelcheck.runner.engine_selection import find_accelerator
from modelcheck.runner.spec_loading import PreparedSpec


def with_accelerator(spec: PreparedSpec) -> PreparedSpec:
    """Return the accelerator of `spec` as a compiled spec, or `spec` itself if it has none.

    A search of an accelerator may raise `HandOver` or `UntestedOrder`, and gives no verdict.
    """
    accelerator, _ = find_accelerator(spec, EngineOptions())
    if accelerator is None:
        return spec
    return replace(spec, loaded=accelerator, transformed=interpreted(accelerator))


def written_module(spec: LoadedSpec) -> Typed:
    """Return the IR before the rewrites for orders, which replace statements and add helpers.

    Requires: a spec on the Python tier has order sites or an accelerator.
    """
    return lower_with_any_orders(spec)[0].module if spec.reasons else spec.module


def fields_with_unshared_orders(left: Module, right: Module) -> frozenset[int]:
    """Return the indexes of the fields in which the modules store the orders of different dicts."""
    pairs = enumerate(zip(left.fields, right.fields, strict=True))
    return frozenset(
        index for index, (one, other) in pairs if _count_orders(one) != _count_orders(other)
    )


def _count_orders(field: Field) -> int:
    kinds = [each.kind for each in find_types(ty.ListType, field.type)]
    return kinds.count(ty.ListKind.ORDERED_DICT)


def without_orders(value: Value, written: ty.Type) -> Value:
    """Return `value` with a dict in place of each list of pairs that was `written` as a dict."""
    # A list comes first: the accelerator does not turn a dict that may be a list into one.
    for member in sorted(union_members(written), key=lambda each: isinstance(each, ty.MapType)):
        match member, value:
            case ty.ListType(element), tuple(parts):
                return tuple(without_orders(part, element) for part in parts)
            case ty.MapType(), tuple(pairs):
                items = (cast("Record", pair).values for pair in pairs)
                return without_orders(MapValue((key, item) for key, item in items), member)
            case ty.MapType(_, item_type), MapValue(items):
                return MapValue((key, without_orders(item, item_type)) for key, item in items)
            case ty.RecordType(name, fields), Record(type_name, names, parts) if name == type_name:
                types = (dict(fields).get(slot, ty.NEVER) for slot in names)  # Frames may differ.
                return Record(name, names, tuple(map(without_orders, parts, types)))
            case _:
                pass
    return value
