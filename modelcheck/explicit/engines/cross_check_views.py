"""The engines as the cross-check sees them: adapters to `crosscheck.interface`."""

from __future__ import annotations

from typing import TYPE_CHECKING, Final

from modelcheck.crosscheck import values as plain
from modelcheck.ir import values
from modelcheck.ir.claims import ClaimKind

if TYPE_CHECKING:
    from modelcheck.explicit.cpython.loaded_spec import Program
    from modelcheck.ir.values import Value

MAX_INITIAL_STEPS: Final = 256

_STATE_KINDS: Final = (
    *(ClaimKind.INVARIANT, ClaimKind.STEP_INVARIANT, ClaimKind.COVER),
    *(ClaimKind.FINAL, ClaimKind.CONSTRAINT),
)


class _Opaque(Exception):
    pass


def to_plain(value: Value, program: Program) -> plain.Plain:
    """Return a value as the cross-check's reader would describe its object."""

    def convert(value: Value) -> plain.Plain:
        match value:
            case values.Atom("float", text) if text != "nan":
                return float(text)
            case values.Atom(type_name, name):
                if program.runtime is not None and type_name not in program.classes:
                    raise _Opaque
                return plain.Element(type_name, name)
            case values.Record(name, names, parts):
                items = tuple(map(convert, parts))
                if values.is_tuple(name):
                    return items
                if values.is_dict_name(name):
                    return plain.Entries(frozenset(zip(names, items, strict=True)))
                return plain.record(name, names, items)
            case values.Text():
                return "".join(value)
            case tuple():
                return tuple(map(convert, value))
            case frozenset():
                return frozenset(map(convert, value))
            case values.MapValue(pairs) | values.BagValue(pairs):
                return plain.Entries(frozenset((convert(k), convert(v)) for k, v in pairs))
            case _:
                return value

    try:
        return convert(value)
    except _Opaque:
        return plain.OPAQUE
