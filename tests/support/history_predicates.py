"""List the predicates that a spec's histories offer to lemmas."""

from __future__ import annotations

from collections.abc import Iterator, Mapping
from dataclasses import dataclass
from typing import TYPE_CHECKING, Final

from modelcheck.ir import types as ty

if TYPE_CHECKING:
    from modelcheck.ir.module import Module

_BROADCAST: Final = (
    ("was_broadcast", "M", ("messages", "sent")),
    ("was_broadcast_by", "PM", ("sent",)),
    ("broadcast_before", "MM", ("sent_before",)),
    ("may_have_caused", "MM", ("causes",)),
    ("has_delivered", "PM", ("delivered", "log")),
    ("has_duplicate", "P", ("duplicated_at",)),
    ("delivered_before", "PMM", ("delivery_pairs", "log")),
)
_PREDICATES: Final = {
    "BroadcastHistory": _BROADCAST,
    "MulticastHistory": _BROADCAST,
    "ByzantineBroadcastHistory": (
        ("was_broadcast", "PM", ("sent",)),
        ("has_delivered", "PMP", ("delivered",)),
    ),
    "ConsensusHistory": (
        ("was_proposed", "M", ("proposed",)),
        ("has_decided", "P", ("deciders", "decided")),
        ("has_decided_value", "PM", ("decided",)),
    ),
}
"""Each method, its parameters (process or message), and the fields of which it needs one."""


@dataclass(frozen=True)
class HistoryPredicate:
    """A Boolean method of the history at `path`, which never raises."""

    path: str
    name: str
    parameters: tuple[ty.Type, ...]

    def source(self, *arguments: str) -> str:
        """Return the text of a call in a method of the spec."""
        return f"self.{self.path}.{self.name}({', '.join(arguments)})"


def history_predicates(module: Module) -> Iterator[HistoryPredicate]:
    """Yield the predicates that the promises of the spec's histories make available."""
    for history in module.histories:
        fields = {
            field.name.removeprefix(f"{history.path}."): field.type
            for field in module.fields
            if field.name in history.fields
        }
        types = _parameter_types(history.kind, fields)
        for name, roles, needed in _PREDICATES.get(history.kind, ()):
            if fields.keys() & needed and types.keys() >= {*roles}:
                yield HistoryPredicate(history.path, name, tuple(types[role] for role in roles))


def _parameter_types(kind: str, fields: Mapping[str, ty.Type]) -> dict[str, ty.Type]:
    """Return the types of processes and of messages or values, as far as the fields show them."""
    types: dict[str, ty.Type] = {}
    for name, type_ in fields.items():
        match name, type_:
            case "sent" | "delivered" | "log" | "decided", ty.MapType(process, collection):
                types["P"] = process
                if isinstance(collection, ty.SetType | ty.ListType):
                    types["M"] = collection.element
            case "messages" | "proposed" | "sent", ty.SetType(message):
                types["M"] = message
            case "deciders", ty.SetType(process):
                types["P"] = process
            case "forged", ty.SetType(ty.RecordType(fields=((_, process), _))):
                types["P"] = process
            case _:
                pass
    if kind == "ByzantineBroadcastHistory" and isinstance(triple := types.get("M"), ty.RecordType):
        types["M"] = triple.fields[-1][1]
    return types
