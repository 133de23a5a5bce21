"""Write a trace in the Informal Trace Format (ITF) of Apalache and Quint.

See https://apalache-mc.org/docs/adr/015adr-trace.html.

`loop` is the index of the first state of the cycle, which is the successor of the last state. It is
left out if `Monotonic` values rise in the cycle. A state's `#meta` has the `action` that produced
it, and its `arguments`. The trace's `#meta` has the claim under `property`, the type of each field
in Apalache's syntax under `varTypes`, and under `failed` a final step that produced no state.

Every integer is a `#bigint`. Elements of sorts and enums are `Str`, and `None` is `"None"`. A
record has its class name under `is`, and a bag is a map from elements to counts. A union whose
members differ in type, or share a name, is an ITF variant:

    Node | None   Str                           "Node1", "None"
    int | None    Some(Int) | None(UNIT)        {"tag": "Some", "value": {"#bigint": "2"}}
    Ask | Ack     Ask({ is: Str, ... }) | ...   {"tag": "Ask", "value": {"is": "Ask", ...}}
"""

from __future__ import annotations

from typing import TYPE_CHECKING, Final, assert_never

from modelcheck.ir import types as ty
from modelcheck.ir import values as val
from modelcheck.ir.module import OPAQUE
from modelcheck.ir.types import Type
from modelcheck.ir.values import Value
from modelcheck.report.json_diagnostics import json_line
from modelcheck.semantics.interpreter.domains import bounds_violation, enumerate_type, is_instance
from modelcheck.semantics.shifts import cycle_shift

if TYPE_CHECKING:
    from collections.abc import Mapping

    from modelcheck.report.json_values import Json
    from modelcheck.report.trace_formats.trace_selection import SelectedTrace
    from modelcheck.semantics.trace import Binding, Step


_FORMAT: Final[dict[str, Json]] = {
    "format": "ITF",
    "format-description": "https://apalache-mc.org/docs/adr/015adr-trace.html",
}


def render_itf(selected: SelectedTrace) -> str:
    """Return the trace as one line of ITF JSON.

    ITF states must have all fields, so a failed last step without a state goes into `#meta`.
    """
    steps, names = selected.trace.steps, selected.module.field_names()
    types = [field.type for field in selected.module.fields]
    states: list[Json] = [
        {
            "#meta": {"index": number, **_step_metadata(step)},
            **dict(zip(names, map(_itf_value, step.state, types), strict=True)),
        }
        for number, step in enumerate(steps)
        if step.state is not None
    ]
    metadata: dict[str, Json] = {
        "source": selected.spec,
        "status": selected.status,
        "property": selected.name,
        "description": selected.sentence,
        "binding": _itf_binding(selected.binding),
        "varTypes": {
            field.name: _itf_type(field.type)
            for field in selected.module.fields
            if field.type != OPAQUE
        },
    }
    if steps[-1].state is None:
        metadata["failed"] = _step_metadata(steps[-1])
    loop: dict[str, Json] = {}
    # ITF cannot express a cycle that rises.
    if selected.loop is not None and not cycle_shift(
        selected.module, selected.trace, selected.loop
    ):
        # The last state equals the one after step `loop`, so the cycle starts one state later.
        loop["loop"] = min(selected.loop + 1, selected.trace.depth)
    return json_line({"#meta": _FORMAT | metadata, "vars": [*names], "states": states, **loop})


def itf_placeholder(metadata: Mapping[str, Json]) -> str:
    """Return an ITF trace without states; `metadata` says why there are none."""
    return json_line({"#meta": {**_FORMAT, **metadata, "varTypes": {}}, "vars": [], "states": []})


def _step_metadata(step: Step) -> dict[str, Json]:
    """Return the step's action, arguments and error; an initial step has only an error."""
    taken: dict[str, Json] = {}
    if step.action is not None:
        taken = {"action": step.action, "arguments": _itf_binding(step.arguments)}
    return taken if step.error is None else taken | {"error": step.error}


def _itf_binding(binding: Binding) -> dict[str, Json]:
    return {name: _itf_value(value) for name, value in binding}


# --- ITF values (Apalache's ADR-015) and their types in Apalache's syntax (ADR-002).
#
# Apalache has no untagged unions. A union whose members differ in type becomes a variant.


def _itf_type(type_: Type) -> str:
    """Return the entry of `varTypes` for a field of this type."""
    match type_:
        case ty.BoolType():
            return "Bool"
        case ty.IntType():
            return "Int"
        case ty.NoneType() | ty.EnumType() | ty.SortType() | ty.NeverType():
            return "Str"
        case ty.RecordType(name, fields) if val.is_tuple(name):
            return _itf_type(ty.TupleType(tuple(item for _, item in fields)))
        case ty.TupleType(items):
            return f"<<{', '.join(map(_itf_type, items))}>>"
        case ty.RecordType(_, fields):
            entries = ["is: Str", *(f"{name}: {_itf_type(item)}" for name, item in fields)]
            return f"{{ {', '.join(entries)} }}"
        case ty.UnionType(options):
            cases = (
                f"{tag}({'UNIT' if isinstance(option, ty.NoneType) else _itf_type(option)})"
                for option, tag in _variant_tags(type_).items()
            )
            return " | ".join(cases) or _itf_type(options[0])
        case ty.SetType(element):
            return f"Set({_itf_type(element)})"
        case ty.ListType(element) | ty.IterableType(element):
            return f"Seq({_itf_type(element)})"
        case ty.MapType(key, value):
            return f"({_itf_type(key)} -> {_itf_type(value)})"
        case ty.BagType(element):
            return f"({_itf_type(element)} -> Int)"
        case _:
            assert_never(type_)


def _itf_value(value: Value, type_: Type = ty.NEVER) -> Json:
    """Return a value in ITF. A record has its class under `is`; a bag maps to counts.

    Without a type, as in `#meta`, no part of the value is wrapped in a variant.
    """
    if isinstance(type_, ty.UnionType):
        return _union_value(value, type_)
    element = (
        type_.element if isinstance(type_, ty.SetType | ty.ListType | ty.BagType) else ty.NEVER
    )
    match value:
        case None:
            return "None"
        case bool() | str():
            return value
        case int():
            return {"#bigint": str(value)}
        case val.Atom(_, name, _):
            return name
        case val.Record(kind, names, values):
            types = dict(type_.fields if isinstance(type_, ty.RecordType) else ())
            fields = {
                name: _itf_value(item, types.get(name, ty.NEVER))
                for name, item in zip(names, values, strict=True)
            }
            return {"#tup": [*fields.values()]} if val.is_tuple(kind) else {"is": kind, **fields}
        case frozenset():
            return {"#set": [_itf_value(item, element) for item in val.sorted_canonically(value)]}
        case tuple():
            return [_itf_value(item, element) for item in value]
        case val.MapValue(pairs) | val.BagValue(pairs):
            key_type, value_type = (
                (type_.key, type_.value) if isinstance(type_, ty.MapType) else (element, ty.NEVER)
            )
            return {
                "#map": [
                    [_itf_value(key, key_type), _itf_value(item, value_type)] for key, item in pairs
                ]
            }
        case _:
            assert_never(value)


def _union_value(value: Value, union: ty.UnionType) -> Json:
    # The last state of a trace may be out of bounds, and then fits no member.
    def misfit(member: Type) -> tuple[bool, bool]:
        return bounds_violation(value, member, "") is not None, not is_instance(value, member)

    option = min(union.options, key=misfit)
    tag = _variant_tags(union).get(option)
    if tag is None:
        return _itf_value(value, option)
    return {"tag": tag, "value": "U_OF_UNIT" if value is None else _itf_value(value, option)}


def _variant_tags(union: ty.UnionType) -> dict[Type, str]:
    """Return the tag of each member, or nothing if the values are distinct without tags."""
    named = [member for member in union.options if isinstance(member, ty.EnumType | ty.SortType)]
    names = [_itf_value(value) for member in named for value in enumerate_type(member)]
    names.append("None")
    if len(set(map(_itf_type, union.options))) == 1 and len(set(map(str, names))) == len(names):
        return {}
    others = [member for member in union.options if not isinstance(member, ty.NoneType)]

    def tag(option: Type) -> str:
        if isinstance(option, ty.NoneType):
            return "None"
        if len(others) == 1:
            return "Some"
        if isinstance(option, ty.EnumType | ty.SortType | ty.RecordType) and not val.is_tuple(
            option.name
        ):
            return option.name
        return f"Some{others.index(option) + 1}"

    return {option: tag(option) for option in union.options}
