"""Traversal of a node's children."""

from __future__ import annotations

from collections.abc import Iterator
from dataclasses import fields
from typing import get_args, get_type_hints

from modelcheck.ir import expr, stmt, traversal, types, values
from modelcheck.ir.traversal import Node

KINDS = get_args(Node)
NAMES = {name: each for part in (values, types, expr, stmt) for name, each in vars(part).items()}


def nested_types(type_: object) -> Iterator[object]:
    yield type_
    for each in get_args(type_):
        yield from nested_types(each)


def test_traversal_covers_every_field_that_may_hold_a_node() -> None:
    for kind in KINDS:
        types = get_type_hints(kind, localns=NAMES)
        holding = {
            name
            for name in (field.name for field in fields(kind))
            if {*nested_types(types[name])} & {*KINDS}
        }
        assert holding <= {*traversal._CHILD_FIELDS[kind]}  # noqa: SLF001
