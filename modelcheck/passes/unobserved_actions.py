"""Read/write-set analysis: find actions whose writes no other action reads.

    clock():  self.tick = not self.tick        unheeded, if no other action reads `tick`
    expire(): self.expired = True              heeded, where another one requires `self.expired`

Without such an action, everything else could happen just the same.
"""

from __future__ import annotations

from typing import TYPE_CHECKING

from modelcheck.ir.expr import Call, FieldRead
from modelcheck.ir.traversal import walk
from modelcheck.passes.effects import effects

if TYPE_CHECKING:
    from collections.abc import Iterator

    from modelcheck.ir.module import Module
    from modelcheck.ir.stmt import Function
    from modelcheck.ir.traversal import Node


def unobserved_actions(module: Module) -> frozenset[int]:
    """Give the places of these actions among those of `module`."""
    reads = [set(read_set(action.function)) for action in module.actions]
    writes = [set(effects(action.function.body).fields) for action in module.actions]
    return frozenset(
        at
        for at, written in enumerate(writes)
        if not any(written & read for other, read in enumerate(reads) if other != at)
    )


def read_set(function: Function) -> Iterator[str]:
    """Give the fields that a body reads, by its helpers too."""
    domains = (each.domain for each in function.parameters if each.domain is not None)
    for node in (*domains, *function.body):
        yield from _in(node)


def _in(node: Node) -> Iterator[str]:
    for each in walk(node):
        if isinstance(each, FieldRead):
            yield each.name
        elif isinstance(each, Call):
            yield from read_set(each.function)
