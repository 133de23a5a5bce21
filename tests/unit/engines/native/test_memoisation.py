"""Claims compute their loop-invariant parts once for each state, to no other effect."""

from __future__ import annotations

import ctypes
import re
from pathlib import Path
from typing import Any

import pytest
from support.engines import explore_native, load_program
from support.oracles.unmemoised_claims import CompiledClaims, compare_with_unmemoised, sample_steps

from modelcheck.engines.native import llvm
from modelcheck.engines.native.capacities.widening import Capacities
from modelcheck.engines.native.codegen.lowering import statements
from modelcheck.engines.native.llvm.emitter import I64
from modelcheck.engines.options import OptLevel
from modelcheck.engines.python.loaded_spec import Program
from modelcheck.runner.drivers.python import Options, explore

SPECS = Path(__file__).parents[4] / "specs"

SOURCE = """
from typing import Annotated, NamedTuple

from annotated_types import Interval

from modelcheck.lang import Ordered, Spec, action, init, invariant, old, step_invariant

class Node(Ordered, size=3): ...

Small = Annotated[int, Interval(ge=0, le=2)]

class Box(NamedTuple):
    value: int

class Levels(Spec):
    level: dict[Node, Small]

    @init
    def start(self) -> None:
        self.level = {n: 0 for n in Node}

    @action
    def put(self, n: Node, level: Small) -> None:
        self.level[n] = level

    def above(self, n: Node) -> set[Node]:
        return {m for m in Node if self.level[m] > self.level[n]}

    def others(self, n: Node) -> set[Node]:
        return {m for m in Node if self.level[m] > 0} - {n}

    def count(self, level: int) -> int:
        total = 0
        for n in Node:
            if self.level[n] == level:
                total += 1
        return total

    def multiples(self, n: Node, length: int) -> set[int]:
        return {1000 * (i + 7 * self.level[n]) for i in range(1 + length * self.level[n])}

    def groups(self, n: Node) -> list[set[int]]:
        return [{1000 * self.level[m], 1000 * self.level[n]} for m in Node]

    def next_above(self, n: Node) -> Node:
        return min(m for m in Node if self.level[m] > self.level[n])

    def is_lowest(self, n: Node) -> bool:
        return all(self.level[m] < 2 or self.level[n] < 2 for m in Node if m != n)

    def weight(self, boxes: set[Box]) -> int:
        return sum(box.value + 1 for box in boxes)

    @KIND
    def claim(self, a: Node, b: Node, c: Node) -> bool:
        BODY
"""

CLAIMS = {
    "shared by two calls": "return c not in self.above(a) - self.above(b) or a > b",
    "with a statement loop": "return self.count(self.level[a]) != 2 or self.count(0) != 1",
    "a comprehension": "return len({m for m in Node if m > a and self.level[m] == 2}) < 2",
    "a reassigned local": (
        "x = a; y = sum(self.level[m] for m in Node if m != x); x = b; "
        "return y - sum(self.level[m] for m in Node if m != x) < 2"
    ),
    "a shadowed parameter": "return any(self.level[a] <= self.level[b] for a in Node if a != b)",
    "several bitmap words": (
        "return all(self.count(k + self.level[a]) < 3 or k > -2 for k in range(-40, 41))"
    ),
    "a boxed result": "return not self.multiples(a, 2) & self.multiples(b, 2) or a <= b",
    "a result beyond its row": "return len(self.multiples(a, 400) - self.multiples(b, 400)) < 800",
    "a nested boxed result": "return len(self.groups(a)[0] | self.groups(b)[1]) < 3",
    "a guarded error": "return not self.above(a) or self.next_above(a) != b or b <= c",
    "an error": "return self.level[a] < 2 or self.next_above(a) != a",
    "clauses with probes": "return self.level[b] == 0 or self.is_lowest(a)",
    "key types with one name": (
        "x = self.level[a]; y = self.level[b]; "
        "return self.weight({Box(x % 2)}) + self.weight({Box(x), Box(y)}) < 6"
    ),
    "both states": "return old(self).others(a) <= self.others(a)",
}


def load(folder: Path, body: str) -> Program:
    path = folder / "levels.py"
    kind = "step_invariant" if "old(" in body else "invariant"
    # A helper that is never called is an error.
    unused = {name for name in re.findall(r"\n\n    def (\w+)", SOURCE) if f".{name}(" not in body}
    parts = (part for part in SOURCE.split("\n\n") if part.split("(")[0].split()[-1] not in unused)
    path.write_text("\n\n".join(parts).replace("KIND", kind).replace("BODY", body))
    return load_program(path, "Levels")


@pytest.mark.thorough
@pytest.mark.parametrize("body", CLAIMS.values(), ids=CLAIMS)
def test_tables_change_no_verdict_coverage_or_bailout(tmp_path: Path, body: str) -> None:
    program = load(tmp_path, body)
    observations = compare_with_unmemoised(Capacities(program).module, is_thorough=False)
    assert len(set(observations)) > 1


@pytest.mark.thorough
@pytest.mark.parametrize("name", ["a guarded error", "an error", "clauses with probes"])
def test_a_search_with_tables_agrees_with_the_python_engine(tmp_path: Path, name: str) -> None:
    program, options = load(tmp_path, CLAIMS[name]), Options(keep_going=True)
    assert explore_native(program, options, 1, [OptLevel.NONE]) == explore(program, options)


@pytest.mark.parametrize("helper", ["self.above({})", "self.multiples({}, 2)"])
def test_a_helper_runs_once_for_each_state_and_argument(
    monkeypatch: pytest.MonkeyPatch, tmp_path: Path, helper: str
) -> None:
    emit_body = statements.emit_body

    def emit_counted_body(context: Any, *arguments: Any) -> bool:
        builder = context.emitter.builder
        module = builder.function.module
        runs = module.globals.get("runs") or module.add_global_array(
            "runs", llvm.array(I64, 1), [0]
        )
        zero, one = map(context.emitter.constant, (0, 1))
        builder.atomic_rmw("add", builder.gep(runs, [zero, zero]), one, "monotonic")
        return emit_body(context, *arguments)

    program = load(tmp_path, f"return len({helper.format('a')} | {helper.format('c')}) < 99")
    module = Capacities(program).module
    steps = sample_steps(module)
    monkeypatch.setattr(statements, "emit_body", emit_counted_body)
    claims = CompiledClaims(module, is_thorough=False)
    assert not any(bits for step in steps for bits, _, _ in claims.observe(*step))
    runs = ctypes.c_uint64.from_address(claims.engine.get_global_value_address("runs"))
    assert runs.value == 3 * len(steps)


def test_code_that_never_repeats_with_equal_inputs_gets_no_table(tmp_path: Path) -> None:
    program = load(tmp_path, "return any(m not in (a, b, c) for m in Node)")
    assert "memoised" not in CompiledClaims(Capacities(program).module, is_thorough=False).text


@pytest.mark.thorough
@pytest.mark.parametrize(
    ("file", "name"),
    [("isis", "WithoutHoldingBack"), ("bracha_broadcast", "EchoesOfTwo")],
)
def test_tables_change_nothing_in_optimised_protocols(file: str, name: str) -> None:
    module = Capacities(load_program(SPECS / f"{file}.py", name)).module
    assert compare_with_unmemoised(module, is_thorough=True, level=OptLevel.FULL)
