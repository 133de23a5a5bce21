"""Every engine enforces every kind of bound in every position, or warns about it.

A row is a bound in a position.  The rows of one bound share a spec, in which `keep_<position>`
stores a valid value and `break_<position>` an invalid one.
"""

from __future__ import annotations

from pathlib import Path
from typing import NamedTuple

import pytest
from support.first_search import prover_alone  # noqa: F401  # a fixture
from support.ir_verifier import verify_module
from support.oracles.tlc import NoVerdictError, needs_tlc, run_tlc

from modelcheck.cli.main import run
from modelcheck.compiler.accelerator import compile_accelerator
from modelcheck.compiler.loaded_spec import LoadedSpec
from modelcheck.compiler.pipeline import lower
from modelcheck.compiler.python_tier.declare import declare
from modelcheck.compiler.tiers import select_tier
from modelcheck.engines.python.choice_enumeration import use_context
from modelcheck.engines.python.transition_system import TransitionSystem
from modelcheck.loader.spec_file import load_spec_file
from modelcheck.passes.normal_form import normalise
from modelcheck.results.verdict import Holds
from modelcheck.runner.spec_loading import build_program
from modelcheck.semantics.interpreter import transition_system as interpreter


class Bound(NamedTuple):
    annotation: str
    good: str
    bad: str
    is_hashable: bool = True


BOUNDS = {
    "Gt": Bound("Annotated[int, Gt(0), Lt(9)]", "1", "0"),
    "Interval": Bound("Small", "3", "4"),
    "MultipleOf": Bound("Annotated[Small, MultipleOf(2)]", "2", "3"),
    "Le on a union": Bound("Annotated[Small | None, Le(2)]", "2", "3"),
    "Le on a Literal": Bound("Annotated[Literal[1, 3], Le(2)]", "1", "3"),
    "Le on an enum": Bound("Annotated[Level, Le(1)]", "Level.LOW", "Level.HIGH"),
    "MaxLen tuple": Bound("Annotated[tuple[Small, ...], MaxLen(1)]", "(1,)", "(1, 2)"),
    "Len tuple": Bound("Annotated[tuple[Small, ...], Len(2, 3)]", "(1, 2)", "(1,)"),
    "MaxLen set": Bound(
        "Annotated[frozenset[Small], MaxLen(1)]", "frozenset({1})", "frozenset({1, 2})"
    ),
    "MaxLen dict": Bound(
        "Annotated[dict[Small, Small], MaxLen(1)]", "{1: 1}", "{1: 1, 2: 1}", False
    ),
    "MaxLen str": Bound("Annotated[str, MaxLen(1)]", "'a'", "'ab'"),
    "MinLen str": Bound("Annotated[str, MinLen(2)]", "'ab'", "'a'"),
    "Literal int": Bound("Literal[1, 2]", "1", "sum([1, 2])"),
    "Literal str": Bound("Literal['a', 'b']", "'a'", "max(['a', 'c'])"),
    "Le Counter": Bound(
        "Annotated[Counter[Small], Le(1)]", "Counter([1])", "Counter([1, 1])", False
    ),
    "MaxLen Counter": Bound(
        "Annotated[Counter[Small], MaxLen(1)]", "Counter([1])", "Counter([1, 2])", False
    ),
}
PREDICATE = Bound("Annotated[Small, Predicate(bool)]", "1", "0")
FIELDS = {  # the annotation of a field, and its value with a hole
    "field": ("T", "%s"),
    "value": ("dict[bool, T]", "{True: %s}"),
    "key": ("dict[T, bool]", "{%s: True}"),
    "item": ("Annotated[list[T], MaxLen(1)]", "[%s]"),
    "record": ("Box", "Box(%s)"),
    "inferred": (None, "Box(%s)"),
    "attribute": ("Plain", "Plain(%s)"),
    "typeddict": ("Job", "{'part': %s}"),
    "init": (None, "%s"),
}
PRELUDE = """\
from collections import Counter
from dataclasses import dataclass
from enum import IntEnum
from typing import Annotated, Literal, TypedDict
from annotated_types import Gt, Interval, Le, Len, Lt, MaxLen, MinLen, MultipleOf, Predicate
from modelcheck import Spec, Symmetric, action, invariant, process, require
Small = Annotated[int, Interval(ge=0, le=3)]
class Node(Symmetric, size=2): ...
class Level(IntEnum):
    LOW = 1
    HIGH = 2
T = %s
@dataclass
class Box:
    part: T
class Plain:
    def __init__(self, part):
        self.part: T = part
class Job(TypedDict):
    part: T
class S(Spec):
    @action
    def idle(self, node: Node): pass
"""
DEPENDS_ON_ORDER = """\
    first: Node | None = None
    @action
    def elect(self): self.first = list(Node)[0]
"""


def positions_of(bound: Bound) -> list[str]:
    return [name for name in (*FIELDS, "local") if bound.is_hashable or name != "key"]


def spec_text(bound: Bound, positions: list[str], *, breaks: bool = True) -> str:
    members, constructor = [], ["def __init__(self):", "    self.ready = True"]
    values = {"keep": bound.good, "break": bound.bad} if breaks else {"keep": bound.good}
    for name in positions:
        if name == "local":
            for verb, value in values.items():
                members += ["@process", f"def {verb}_local(self):", f"    saved: T = {value}"]
                members += ["    yield 'use'", "    self.ready = saved == saved"]
            continue
        annotation, template = FIELDS[name]
        members += [f"{name}: {annotation}"] if annotation else []
        target = "init: T" if name == "init" else name
        constructor.append(f"    self.{target} = {template % bound.good}")
        for verb, value in values.items():
            members += ["@action", f"def {verb}_{name}(self): self.{name} = {template % value}"]
    return PRELUDE % bound.annotation + "".join(f"    {line}\n" for line in members + constructor)


def parameter_text(bound: Bound) -> str:
    return f"""{PRELUDE % bound.annotation}\
    is_valid: bool = True
    @action
    def take(self, argument: T):
        require(argument in [{bound.good}, {bound.bad}])
        self.is_valid = argument == {bound.good}
    @invariant
    def valid(self): return self.is_valid
"""


def load(text: str, *, is_lazy: bool = False):
    future = "from __future__ import annotations\n" if is_lazy else ""
    return load_spec_file(Path("spec.py"), {}, text=future + text)


def python_steps(spec: LoadedSpec) -> list:
    system = TransitionSystem(build_program(spec))
    with use_context(system.context):
        (start,) = system.initial_transitions()
        return [*map(system.to_step, system.successors(start.target))]


def ir_steps(spec: LoadedSpec) -> list:
    """Return the first steps of the IR, which every engine but CPython starts from."""
    assert not verify_module(spec.module)
    normal = normalise(spec.module)
    (start,) = interpreter.normal_initial_states(normal)
    return [*interpreter.normal_successors(normal, start.state)]


def failing(steps: list) -> set[str]:
    return {"_".join(step.action.split("_")[:2]) for step in steps if step.error}


@pytest.mark.thorough
@pytest.mark.parametrize("is_lazy", [False, True])
@pytest.mark.parametrize("name", BOUNDS)
def test_exactly_the_steps_that_leave_a_bound_fail(name: str, is_lazy: bool) -> None:
    positions = positions_of(BOUNDS[name])
    file = load(spec_text(BOUNDS[name], positions), is_lazy=is_lazy)
    compiled, declared = lower(file, "S"), declare(file, "S")
    on_tier, in_python = python_steps(declared), python_steps(compiled)
    for steps in (on_tier, in_python, ir_steps(compiled)):
        assert failing(steps) == {f"break_{position}" for position in positions}
    assert compiled.warnings == declared.warnings == ()
    if compiled.field_hints:
        assert [step.error for step in on_tier] == [step.error for step in in_python]


@pytest.mark.thorough
@pytest.mark.parametrize("name", BOUNDS)
def test_an_accelerator_has_the_same_bounds(name: str) -> None:
    # The tier may store the order of a nested dict, which no accelerator can.
    positions = positions_of(BOUNDS[name]) if BOUNDS[name].is_hashable else ["field", "init"]
    spec = select_tier(load(spec_text(BOUNDS[name], positions) + DEPENDS_ON_ORDER), "S")
    steps = ir_steps(compile_accelerator(spec))
    assert failing(steps) == {f"break_{position}" for position in positions}


@pytest.mark.mostly_thorough
@pytest.mark.parametrize("is_lazy", [False, True])
@pytest.mark.parametrize("name", [name for name in BOUNDS if BOUNDS[name].is_hashable])
def test_a_bound_restricts_a_parameter(name: str, is_lazy: bool) -> None:
    file = load(parameter_text(BOUNDS[name]), is_lazy=is_lazy)
    spec = select_tier(file, "S")
    engines = [python_steps(declare(file, "S"))]
    engines += [] if spec.reasons else [python_steps(spec), ir_steps(spec)]
    for steps in engines:
        assert [step.state for step in steps if step.action == "take"] == [(True,)]


@pytest.mark.mostly_thorough
@pytest.mark.parametrize("is_lazy", [False, True])
@pytest.mark.parametrize("position", [*positions_of(PREDICATE), "parameter"])
def test_a_predicate_gets_a_warning_on_both_tiers(position: str, is_lazy: bool) -> None:
    is_stored = position != "parameter"
    text = spec_text(PREDICATE, [position]) if is_stored else parameter_text(PREDICATE)
    file = load(text, is_lazy=is_lazy)
    compiled, declared = lower(file, "S"), declare(file, "S")
    assert compiled.warnings == declared.warnings
    assert {warning.bound for warning in compiled.warnings} == {"`Predicate(bool)`"}
    assert not failing(python_steps(compiled) + python_steps(declared))


COMMANDS = ["check --engine native", "check --hunt", "bmc", "prove", "prove --for-all Node"]
BEYOND_TYPES = [
    "MultipleOf",
    "Le on a union",
    "Len tuple",
    "MaxLen set",
    "MaxLen dict",
    "MinLen str",
    "MaxLen Counter",
]


@pytest.mark.mostly_thorough
@pytest.mark.usefixtures("prover_alone")
@pytest.mark.parametrize("name", BEYOND_TYPES)
def test_every_command_reports_a_bound_only_if_it_is_left(name: str, tmp_path: Path) -> None:
    bound, path = BOUNDS[name], tmp_path / "spec.py"
    positions = positions_of(bound)
    for shift, command in enumerate(COMMANDS):  # Each command meets most positions.
        position = positions[(BEYOND_TYPES.index(name) + 2 * shift) % len(positions)]
        path.write_text(spec_text(bound, [position]))
        assert run([*command.split(), str(path)]) == 75, (command, position)
    path.write_text(spec_text(bound, positions, breaks=False))
    assert run(["check", "--engine", "native", str(path)]) == run(["prove", str(path)]) == 0


@pytest.mark.thorough
@needs_tlc
def test_tlc_checks_an_exported_bound(tmp_path: Path) -> None:
    def verdict(*, breaks: bool) -> type:
        path = tmp_path / "spec.py"
        path.write_text(spec_text(BOUNDS["MaxLen set"], ["value", "record"], breaks=breaks))
        folder = tmp_path / str(breaks)
        assert run(["export", str(path), "-o", str(folder)]) == 0
        return run_tlc(folder, "S", "S.cfg").verdict

    assert verdict(breaks=False) is Holds
    with pytest.raises(NoVerdictError, match="value is outside its declared bounds"):
        verdict(breaks=True)
