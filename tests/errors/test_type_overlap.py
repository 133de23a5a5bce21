"""An expression must not mix types whose values can compare equal in CPython."""

from __future__ import annotations

from pathlib import Path

from support.expected_diagnostics import collect_diagnostics, expected_line_codes, line_codes

SPEC = '''"""A spec that mixes overlapping types."""

from __future__ import annotations

from typing import Annotated, NamedTuple

from annotated_types import Interval

from modelcheck.lang import Ordered, Spec, action, init


class Node(Ordered, size=2):
    """Nodes."""


class Ask(NamedTuple):
    """A request from a node."""

    who: Node


class Answer(NamedTuple):
    """A reply to a node."""

    to: Node


class Slot(Spec):
    """Fields whose types may overlap."""

    content: Node | None
    full: bool
    asked: Ask | None
    answered: Answer | None
    told: set[tuple[Node] | None]
    count: Annotated[int, Interval(ge=0, le=3)] | None
    large: Annotated[int, Interval(ge=2, le=3)] | None
    sure: bool | None

    @init
    def start(self) -> None:
        self.content = None
        self.full = False
        self.asked = None
        self.answered = None
        self.told = set()
        self.count = None
        self.large = None
        self.sure = None

    @action
    def numbers(self, node: Node) -> None:
        found = True if self.content is None else 1  # error: MC206
        self.full = found == 1 or 2 in [found]
        self.full = len({1, self.full}) == 1  # error: MC206
        self.full = 1 in (True, 2)  # error: MC206
        self.full = {1: True}.get(2, 0) == 1  # error: MC206
        mixed = 1 if self.content is None else node
        self.full = mixed == 1 or mixed in (2, node, None)

    @action
    def records(self, node: Node) -> None:
        self.full = len({Ask(node), Answer(node)}) == 1  # error: MC205
        sent = Ask(node) if self.full else Answer(node)  # error: MC205
        self.full = sent == Ask(node)

    @action
    def sets(self, node: Node) -> None:
        found = {node} - {node} if self.full else {1} - {1}  # error: MC206
        self.full = found == {1}

    @action
    def compared(self, node: Node) -> None:
        self.full = self.asked == self.answered  # error: MC205
        self.full = self.asked in self.told  # error: MC205
        self.full = {self.asked} <= {self.answered}  # error: MC205
        self.full = {Ask(node)}.isdisjoint({Answer(node)})  # error: MC205
        self.full = len({Ask(node)} - {Answer(node)}) == 1  # error: MC205
        self.full = self.count == self.sure  # error: MC206
        self.full = self.large == self.sure
        self.full = self.asked == None or self.asked == Ask(node)
'''


def test_mixing_bool_with_int_or_equal_records_or_empty_sets_is_rejected(tmp_path: Path) -> None:
    path = tmp_path / "slot.py"
    path.write_text(SPEC, encoding="utf-8")
    assert line_codes(collect_diagnostics(path)) == expected_line_codes(SPEC)
