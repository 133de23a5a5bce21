"""A global `defaultdict` may gain defaults only if the spec cannot observe them."""

from __future__ import annotations

import pytest
from support.python_tier import check, declared_program, spec_with

from modelcheck.source.diagnostic import SpecError

TABLE = "EDGES = defaultdict(set);;for a, b in [(0, 1), (1, 2)]: EDGES[a].add(b)"


def test_reading_a_missing_key_is_no_modification() -> None:
    text = spec_with("self.n = 0", "self.n = oneof(EDGES[self.n] | {0})", top=TABLE)
    assert check(text).statistics.distinct == 3


@pytest.mark.parametrize(
    ("step", "top"),
    [
        ("self.n = len(EDGES[5]) + len(EDGES)", "pass"),
        ("self.n = len(EDGES[5]) + len(SAME)", "SAME = EDGES"),
        ("self.n = EDGES[5]", "pass"),
        ("EDGES[5].add(1)", "pass"),
        ("EDGES[5] |= {1}", "pass"),
    ],
)
def test_an_observable_default_is_a_modification(step: str, top: str) -> None:
    with pytest.raises(SpecError, match=r"EDGES|SAME"):
        check(spec_with("self.n = 0", step, top=f"{TABLE};;{top}"))


@pytest.mark.parametrize(
    ("table", "read"),
    [("dict(a=1)", "sum(T.values())"), ("{1: 2}", "max(T.items())"), ("list('a')", "T.index('a')")],
)
def test_a_table_that_is_only_read_is_not_compared_after_each_run(table: str, read: str) -> None:
    program = declared_program(spec_with("self.n = 0", f"self.n = {read}", top=f"T = {table}"))
    instances = program.runtime.runner.instances
    (found,) = (obj for obj, name in instances.globals.constants.values() if name == "T")
    found.clear()
    assert instances.monitor.changed() is None


@pytest.mark.parametrize(
    ("top", "step"),
    [
        ("T = dict(a=[])", "for row in T.values(): row.append(1)"),
        ("T = list('ab')", "T.reverse()"),
        ("T = dict(a=1);;class C:;;     def __ror__(self, table): table.clear()", "T | C()"),
        ("T = dict(a=1);;class C:;;     __ror__ = lambda _, table: table.clear()", "T | C()"),
        ("T = [1];;class C:;;     def __contains__(self, table): table.clear()", "T in C()"),
        ("BOX = ([],);;def sorted(box): return box[0];;T = sorted(BOX)", "BOX[0].append(1)"),
    ],
)
def test_a_change_to_a_constructed_table_or_its_items_is_detected(top: str, step: str) -> None:
    with pytest.raises(SpecError, match="`T"):
        check(spec_with("self.n = 0", step, top=top))
