"""Reduce the fields of a claim that has no IR to the paths that it reads, for `where:`.

For `self.nodes[0].is_leader()`, where that method reads `role`, the result is not the field
`self.nodes`, but `self.nodes[0].role`. Attributes are selected by name (`traces/claim_reads.py`),
and the keys of a field from the claim's source. A value that loses nothing stays in one piece.

A literal or a parameter as the key of a field selects that entry, and any other key shows all
entries. If the code calls `getattr` or `vars`, objects are shown whole.
"""

from __future__ import annotations

from collections.abc import Collection, Mapping
from typing import Final

from modelcheck.ir import values as val
from modelcheck.ir.module import Module
from modelcheck.ir.values import Value
from modelcheck.report.explanations.source_text import truncate
from modelcheck.semantics.trace import State

_MAX_UNREAD_WIDTH: Final = 60
"""An object of which no attribute is read is cut to this length."""


class PathSelector:
    """Selects from one state the attributes in `names`; if there are none, everything."""

    def __init__(self, module: Module, state: State, names: Collection[str]) -> None:
        self._names = names
        self._immutable = {name for name, style in module.record_styles if not style.is_object}
        self._unvisited = path_values(module, state)

    def select(self, keys: Mapping[str, Collection[Value] | None]) -> dict[str, str]:
        """Return the text of each path that is read, given the fields and their keys, if known.

        Requires: this is the only call.
        """
        roots: list[str] = []
        for name, field_keys in keys.items():
            entries = [f"self.{name}[{val.format_value(key)}]" for key in field_keys or ()]
            is_known = entries and all(entry in self._unvisited for entry in entries)
            roots += entries if is_known else [f"self.{name}"]
        texts: dict[str, str] = {}
        for root in roots:  # It grows by the objects that are referred to.
            if root in self._unvisited:
                texts |= self._select(root, self._unvisited[root], roots)
        return texts

    def _select(self, path: str, value: Value, roots: list[str]) -> dict[str, str]:
        self._unvisited.pop(path, None)
        whole, parts = {path: val.format_value(value)}, _parts(value)
        if isinstance(value, val.Atom) and value.type_name == "reference":
            roots.append(value.name[1:-1])
        read = parts
        if self._names and self._is_object(value):
            # `items` holds the contents of a subclass of a collection, which C code reads.
            read = {
                step: part
                for step, part in parts.items()
                if step[1:] in self._names or step == ".items"
            }
            if not read:
                return {path: truncate(whole[path], _MAX_UNREAD_WIDTH)}
        texts: dict[str, str] = {}
        for step, part in read.items():
            texts |= self._select(path + step, part, roots)
        unreduced = {path + step: val.format_value(part) for step, part in parts.items()}
        return whole if texts == unreduced else texts

    def _is_object(self, value: Value) -> bool:
        """Return whether a value may be mutable. A record is small, and may be compared in C."""
        return isinstance(value, val.Record) and not (
            value.type_name in self._immutable
            or val.is_tuple(value.type_name)
            or val.is_frame(value.type_name)
        )


def path_values(module: Module, state: State) -> dict[str, Value]:
    """Return every part of a state by its path, by which an object graph refers to it."""
    fields = zip(module.field_names(), state, strict=True)
    found = [(f"self.{name}", value) for name, value in fields]
    for path, value in found:
        found += [(path + step, part) for step, part in _parts(value).items()]
    return dict(found)


def _parts(value: Value) -> dict[str, Value]:
    """Return the parts of a value by the step of a path that leads to them."""
    match value:
        case val.Record(type_name, names, values) if not val.is_frame(type_name):
            return dict(zip(map(val.format_selector, names), values, strict=True))
        case val.MapValue(items):
            return {f"[{val.format_value(key)}]": item for key, item in items}
        case tuple():
            return {f"[{index}]": item for index, item in enumerate(value)}
        case frozenset():  # No expression reaches a member, so this is as in an object graph.
            return {f".<{n}>": member for n, member in enumerate(val.sorted_canonically(value))}
        case _:
            return {}
