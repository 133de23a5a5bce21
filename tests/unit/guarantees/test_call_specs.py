"""`CallHistory` in specs: on the native engine, the Python engine and the Python tier."""

from __future__ import annotations

import re
from collections.abc import Iterator
from pathlib import Path
from typing import Any

import pytest
from support import python_tier
from support.engines import native_options
from support.fuzzing import example_count
from support.oracles.brute_force_histories import (
    Event,
    Invocation,
    Response,
    is_linearizable,
    is_sequentially_consistent,
)

from modelcheck.compiler.pipeline import lower
from modelcheck.engines.options import Options, OptLevel
from modelcheck.engines.python.loaded_spec import Program
from modelcheck.loader.spec_file import load_spec_file
from modelcheck.results.verdict import NO_SYMMETRY, Holds, Limits, Result
from modelcheck.runner.drivers import native, python
from modelcheck.runner.spec_loading import build_program
from modelcheck.source.diagnostic import SpecError

pytestmark = pytest.mark.thorough

ABD = Path(__file__).parents[2] / "tlc" / "export_specs" / "abd.py"
IMPORT = "from modelcheck.guarantees import CallHistory\n"

REGISTER = """
@dataclass
class Register:
    value: int = 0
    def write(self, value: int) -> None:
        self.value = value
    def read(self) -> int:
        return self.value
"""

QUEUE = """
class Queue:
    def __init__(self):
        self.items = deque()
    def put(self, item: int = 1):
        self.items.append(item)
    def take(self) -> int:
        require(len(self.items) > 0)
        return self.items.popleft()
    def is_empty(self) -> bool:
        return not self.items
"""

# Its states are the event sequences in which each prefix has the guarantee.
ALL_SEQUENCES = """
class S(Spec):
    events: list[tuple[int, int]] = []
    busy: set[int] = set()
    @init
    def start(self):
        self.history = CallHistory(range(2), Queue, promises=("{guarantee}",))
    @action
    def call(self, p: Literal[0, 1], method: Literal[0, 1, 2]):
        require(p not in self.busy and len(self.events) < {length})
        self.busy.add(p)
        self.events.append((p, method))
        if method == 0:
            self.history.call(p, Queue.put)
        elif method == 1:
            self.history.call(p, Queue.take)
        else:
            self.history.call(p, Queue.is_empty)
    @action
    def respond(self, p: Literal[0, 1], has_value: bool):
        require(p in self.busy and len(self.events) < {length})
        self.busy.remove(p)
        self.events.append((p, 3 + has_value))
        self.history.respond(p, 1 if has_value else None)
    @constraint(within=True)
    def has_guarantee(self) -> bool:
        return self.history.{guarantee}()
    @final
    def done(self) -> bool:
        return True
"""

# Writes go through to memory, and a read returns the local copy.
CACHED = """
CALLS = 2
class S(Spec):
    memory: int
    copies: dict[P, int]
    calls: int
    history: CallHistory[P, Register]
    @init
    def start(self):
        self.memory = self.calls = 0
        self.copies = {p: 0 for p in P}
        self.history = CallHistory(P, Register, ("linearizable", "sequentially_consistent"))
    @action
    def write(self, p: P):
        require(self.calls < CALLS)
        self.calls += 1
        self.history.call(p, Register.write, value=self.calls)
        self.memory = self.copies[p] = self.calls
        self.history.respond(p)
    @action
    def read(self, p: P):
        require(self.calls < CALLS)
        self.calls += 1
        self.history.call(p, Register.read)
        self.history.respond(p, self.copies[p])
    @action
    def refresh(self, p: P):
        self.copies[p] = self.memory
"""


def compiled(text: str) -> Program:
    file = load_spec_file(Path("spec.py"), {}, text=python_tier.PRELUDE + IMPORT + text)
    return build_program(lower(file, "S"))


def explore(text: str, engine: str) -> Result:
    options = Options(Limits(states=100_000), keep_going=True)
    if engine == "tier":
        return python.explore(python_tier.declared_program(IMPORT + text), options)
    if engine == "python":
        return python.explore(compiled(text), options)
    return native.explore(compiled(text), options, native_options(opt_level=OptLevel.NONE))


def extensions(events: list[Event], length: int, holds: Any, cls: type) -> Iterator[bool]:
    """Yield the verdict on `events` and, while it holds, on each longer sequence."""
    yield (verdict := holds(events, cls))
    if len(events) < length and verdict:
        for p in range(2):
            is_busy = sum(each.process == p for each in events) % 2
            calls = [Invocation(p, name, ()) for name in ("put", "take", "is_empty")]
            for each in (Response(p, None), Response(p, 1)) if is_busy else calls:
                yield from extensions([*events, each], length, holds, cls)


@pytest.mark.parametrize("engine", ["native", "python", "tier"])
@pytest.mark.parametrize(
    ("guarantee", "holds"),
    [("linearizable", is_linearizable), ("sequentially_consistent", is_sequentially_consistent)],
)
def test_a_spec_accepts_as_many_event_sequences_as_the_definition(
    engine: str, guarantee: str, holds: Any
) -> None:
    length, namespace = example_count(5, 6), dict[str, Any]()
    exec(python_tier.PRELUDE + QUEUE, namespace)  # noqa: S102  # the text above
    verdicts = [*extensions([], length, holds, namespace["Queue"])]
    result = explore(QUEUE + ALL_SEQUENCES.format(guarantee=guarantee, length=length), engine)
    counts = result.statistics.generated, result.statistics.distinct
    assert counts == (len(verdicts), sum(verdicts))


@pytest.mark.parametrize("engine", ["native", "python", "tier"])
def test_stale_copies_are_sequentially_consistent_but_not_linearizable(engine: str) -> None:
    result = explore(REGISTER + CACHED, engine)
    assert python_tier.depths(result) == {"history.linearizable": 2}


def test_a_process_that_misses_its_own_write_violates_both() -> None:
    result = explore(REGISTER + CACHED.replace("= self.copies[p] = ", "= "), "python")
    assert python_tier.depths(result) == dict.fromkeys(
        ("history.linearizable", "history.sequentially_consistent"), 2
    )


@pytest.mark.parametrize("engine", ["native", "python", "tier"])
def test_abd_is_linearizable_for_any_number_of_reads_only_with_the_write_back(engine: str) -> None:
    text = ABD.read_text(encoding="utf-8")
    if engine != "native":  # One reader needs the write-back too, in far fewer states.
        text = text.replace("Client(Symmetric, size=3)", "Client(Symmetric, size=2)")
    result = explore(f"{text}\nclass S(Abd): ...", engine)
    assert [type(each.verdict) for each in result.properties] == [Holds]
    assert (result.symmetry != NO_SYMMETRY) == (engine == "native")
    # A write reaches one replica (2 steps); one read returns 1, and a later one 0 (3 steps each).
    result = explore(f"{text}\nclass S(WithoutWriteBack): ...", engine)
    assert python_tier.depths(result) == {"history.linearizable": 8}


def spec_with(step: str, top: str = REGISTER) -> str:
    start = "self.history = CallHistory(P, Register, promises=('linearizable',))"
    return top + python_tier.spec_with(start, step).replace("step(self)", "step(self, p: P)")


@pytest.mark.parametrize("engine", ["native", "python", "tier"])
@pytest.mark.parametrize(
    ("step", "message"),
    [
        ("self.history.respond(p)", "this process has no pending call"),
        ("self.history.call(p, Register.read)", "this process already has a pending call"),
    ],
)
def test_an_event_out_of_turn_is_an_error_at_the_line_of_the_caller(
    engine: str, step: str, message: str
) -> None:
    text = spec_with(step)
    line = (python_tier.PRELUDE + IMPORT + text).splitlines().index(f"        {step}") + 1
    (violation,) = python_tier.violations(explore(text, engine)).values()
    assert re.search(rf"{message}.*\(line {line}\)", repr(violation))


@pytest.mark.parametrize("engine", ["native", "python", "tier"])
def test_a_failed_assertion_in_a_sequential_method_is_an_evaluation_error(engine: str) -> None:
    top = REGISTER.replace("self.value = value", "assert self.value == 0; self.value = value")
    step = "self.history.call(p, Register.write, 1);;self.history.respond(p)"
    assert python_tier.depths(explore(spec_with(step, top), engine)) == {"evaluation": 2}


@pytest.mark.parametrize(
    ("old", "new", "hint"),
    [
        ("value: int) ->", "value) ->", "annotate the parameters and the result of `write`"),
        (
            "self.value = value",
            "self.value = value; require(value > 0)",
            "`require` that is not at its start",
        ),
        ("self.value = value", "self.value = oneof((1, 2))", "makes a choice"),
        ("self.value = value", "self.a = self.b", "two fields may share a collection"),
        ("a: list[int]", "a: list[list[int]]", "make `a` immutable, or a list"),
    ],
)
def test_a_sequential_class_outside_the_subset_is_not_compiled(
    old: str, new: str, hint: str
) -> None:
    lists = "".join(f"    {name}: list[int] = field(default_factory=list)\n" for name in "ab")
    top = (REGISTER + lists).replace(old, new)
    with pytest.raises(SpecError) as raised:
        compiled(spec_with("self.history.call(p, Register.write, 1);;self.history.respond(p)", top))
    (diagnostic,) = raised.value.diagnostics
    assert hint in diagnostic.help
