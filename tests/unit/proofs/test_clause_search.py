"""The parts of the search for clauses, each against an independent computation."""
# ruff: noqa: S311, SLF001

from __future__ import annotations

from collections.abc import Iterator, Sequence
from itertools import combinations, product
from pathlib import Path
from random import Random
from types import SimpleNamespace
from typing import Any, Final, cast

import pytest

from modelcheck.engines.python.choice_enumeration import use_context
from modelcheck.engines.python.transition_system import TransitionSystem
from modelcheck.limits import CancelledError, Deadline
from modelcheck.proofs.find.clause_search import literals
from modelcheck.proofs.find.clause_search.circuit import Circuit, Lanes
from modelcheck.proofs.find.clause_search.clause_lemmas import _open_search, clause_lemmas_at_size
from modelcheck.proofs.find.clause_search.cubes import Cube
from modelcheck.proofs.find.clause_search.formulas import Reader
from modelcheck.proofs.find.clause_search.grounding import Grounder, Universe, no_state
from modelcheck.proofs.find.clause_search.literals import LiteralTable
from modelcheck.proofs.find.clause_search.obstacles import UnsuitedSpecError
from modelcheck.proofs.find.clause_search.predicates import Count, Literal, fact_of
from modelcheck.proofs.find.clause_search.printing import print_cube
from modelcheck.proofs.find.clause_search.search import ClauseSearch
from modelcheck.proofs.find.clause_search.separation import _HittingSets, _Shape
from modelcheck.proofs.prove.parameterized_proofs import ParameterizedProver
from modelcheck.proofs.prove.preparation.added_lemmas import add_inferred_lemmas, reserved_names
from modelcheck.proofs.prove.preparation.relational_form import form_for_proof
from modelcheck.proofs.smt.cancellation import never_cancel
from modelcheck.proofs.smt.terms import z3
from modelcheck.results.proof import InferredLemma
from modelcheck.runner.spec_loading import PreparedSpec, prepare_single_spec

FIELD_TYPES: Final = Path(__file__).parent / "clause_specs" / "field_types.py"
CUBES_EVALUATED: Final = 100
CUBES_ENCODED: Final = 8
KINDS_WITH_INTEGERS: Final = ("Lists", "PartialDicts", "Tuples", "Clocks", "Cursors", "Queues")
KINDS_OF_FIELD: Final = (
    *KINDS_WITH_INTEGERS,
    *("Counters", "Unions", "TypedDicts", "Strings", "BoundedIntegers", "Enums", "Orders"),
    *("Quorums", "Boxes", "Processes", "Histories"),
)


@pytest.mark.parametrize("width", range(6))
def test_the_counter_agrees_with_popcount(width: int) -> None:
    circuit, runs = Circuit(never_cancel), range(1 << width)
    inputs = [circuit.new_input() for _ in range(width)]
    counter = circuit.at_least(inputs)
    lanes = Lanes(circuit, len(runs))
    for position, wire in enumerate(inputs):  # Run `i` has the bits of `i` as its inputs.
        lanes.put(wire, sum(1 << run for run in runs if run >> position & 1))
    lanes.run(circuit.program(counter))
    assert lanes.read(counter) == [
        sum(1 << run for run in runs if run.bit_count() >= least) for least in range(width + 2)
    ]


@pytest.mark.parametrize("has_witness", [False, True])
@pytest.mark.parametrize("size", [1, 2, 3])
def test_the_hitting_sets_include_all_minimal_ones(size: int, *, has_witness: bool) -> None:
    plain, total = 6, 9 if has_witness else 6
    table = SimpleNamespace(plain_count=plain, needs=[0] * total, binds=[0] * total, joins=0)
    witnesses = [1 << index for index in range(plain, total)] or [0]
    subsets = [
        sum(1 << index for index in indexes)
        for count in range(size + 1)
        for indexes in combinations(range(plain), count)
    ]
    for seed in range(40):
        random = Random(seed)
        profile = random.getrandbits(total) | random.getrandbits(total)
        sampled = [random.getrandbits(total) for _ in range(random.randint(1, 6))]
        valid = {
            mask
            for mask in map(sum, product(subsets, witnesses))
            if mask & profile == mask and not any(mask & other == mask for other in sampled)
        }
        minimal = {x for x in valid if not any(x & other == other for other in valid - {x})}
        search = _HittingSets(cast("Any", table), _Shape(size, has_witness), 10**6)
        found = search.find(profile, sampled)
        assert len(found) == len({*found})
        # If the plain literals suffice, an earlier shape has found them.
        needed = {x for x in minimal if not has_witness or _needs_witness(x, plain, sampled)}
        assert needed <= {*found}
        assert all(x in valid or not _needs_witness(x, plain, sampled) for x in found)


def _needs_witness(mask: int, plain: int, sampled: Sequence[int]) -> bool:
    premises = mask % (1 << plain)
    return any(premises & other == premises for other in sampled)


def load(name: str, for_all: tuple[str, ...] = ("Node",)) -> PreparedSpec:
    return form_for_proof(prepare_single_spec(f"{FIELD_TYPES}::{name}", ()), for_all, find=True)


def open_search(
    spec: PreparedSpec, for_all: tuple[str, ...] = (), *, is_relative: bool = False
) -> tuple[ClauseSearch, ParameterizedProver]:
    deadline = Deadline.after(None)
    return _open_search(spec, for_all, deadline, lambda _: None, is_relative=is_relative)


def reachable_objects(spec: PreparedSpec) -> list[object]:
    """Return an instance of the spec's class for each reachable state."""
    system = TransitionSystem(spec.program)
    with use_context(system.context):
        states: list[Any] = [step.target for step in system.initial_transitions()]
        for state in states:  # The list grows.
            targets = dict.fromkeys(step.target for step in system.successors(state))
            states += [target for target in targets if target not in states]
    return [system.instances.instance_over(state) for state in states]


def holds_in_cpython(spec: PreparedSpec, lemma: InferredLemma, objects: Sequence[object]) -> bool:
    """Evaluate the method, and the condition as well, for all states and arguments."""
    namespace: dict[str, Any] = {**spec.loaded.file.namespace}
    namespace["invariant"] = lambda **_: lambda method: method
    exec(f"from __future__ import annotations\n{lemma.method}", namespace)  # noqa: S102
    method = namespace[lemma.name]
    sorts = [namespace[sort] for name, sort in method.__annotations__.items() if name != "return"]
    condition = eval(f"lambda self: {lemma.condition}", namespace)  # noqa: S307
    values = [all([method(state, *row) for row in product(*sorts)]) for state in objects]  # noqa: C419
    assert values == [bool(condition(state)) for state in objects], lemma.method
    return all(values)


def random_cubes(table: LiteralTable, random: Random) -> Iterator[Cube]:
    """Yield cubes that the search might guess: each integer has a premise that gives it a loop."""
    allowed = [index for index in range(len(table.literals)) if table.allowed >> index & 1]
    plain = [index for index in allowed if index < table.plain_count]
    witnesses = allowed[len(plain) :] or plain
    while True:
        indexes = random.sample(plain, random.randint(1, 2))
        indexes += random.sample(witnesses, random.randint(0, 1))
        needed = bound = 0
        for index in indexes:
            needed |= table.needs[index]
            bound |= table.binds[index]
        if not needed & ~bound:
            yield Cube(table.kinds, [table.literals[index] for index in sorted({*indexes})])


def symbols_of(parts: Sequence[Literal]) -> Iterator[str]:
    for predicate, _, _ in parts:
        if isinstance(predicate, Count):
            yield from symbols_of(predicate.parts)
        else:
            yield from fact_of(predicate).formula.symbols()


def repeats_a_field(cube: Cube) -> bool:
    """The compiler refuses `x is None and isinstance(x, Put)`, which is true in no state."""
    symbols = [*symbols_of(cube.literals)]
    return len({*symbols}) < len(symbols)


@pytest.mark.thorough
@pytest.mark.parametrize(
    ("name", "is_relative"),
    [*((name, False) for name in KINDS_OF_FIELD), *((name, True) for name in KINDS_WITH_INTEGERS)],
)
def test_samples_refute_a_cube_iff_cpython_refutes_its_printed_lemma(
    name: str, *, is_relative: bool
) -> None:
    spec = load(name)
    search, encoder = open_search(spec, is_relative=is_relative)
    houdini = search.start((), (), seed=0)
    separator, objects, taken = houdini._separator, reachable_objects(spec), reserved_names(spec)
    cubes = random_cubes(separator._table, Random(0))
    lemmas: list[InferredLemma] = []
    verdicts: set[bool] = set()
    for _, cube in zip(range(CUBES_EVALUATED), cubes, strict=False):
        lemma = print_cube(cube, "", search._problem, taken)
        holds = holds_in_cpython(spec, lemma, objects)
        assert holds == (separator.occurrence(cube) is None), lemma.method
        assert max(map(len, lemma.method.splitlines())) <= 76, lemma.method
        verdicts.add(holds)
        if holds:
            general = print_cube(separator._generalise(cube), "", search._problem, taken)
            assert holds_in_cpython(spec, general, objects), general.method
        if not repeats_a_field(cube):
            lemmas.append(lemma)
        taken.add(lemma.name)
    assert verdicts == {False, True}
    extended = add_inferred_lemmas(spec, lemmas[:CUBES_ENCODED])
    prover = ParameterizedProver(
        extended, encoder.names, Deadline.after(None), for_certificate=False, is_trial=True
    )
    assert not prover.conditions.left_out


@pytest.mark.thorough
@pytest.mark.parametrize(
    ("name", "for_all"),
    [
        ("Constants", ("Node", "LIMIT")),
        ("Quotas", ("Node",)),
        ("UnreadBoxes", ("Node",)),
        ("SplitLoop", ("Node",)),
        ("Orders", ("Rank",)),
        ("NoFacts", ("Node",)),
        ("NoSteps", ("Node",)),
    ],
)
def test_the_search_keeps_a_claim_that_is_inductive(name: str, for_all: tuple[str, ...]) -> None:
    spec = load(name, for_all)
    search, _ = open_search(spec, for_all)
    claims = [claim.name for claim in spec.loaded.module.claims]
    houdini = search.start(claims, (), seed=0)
    search.run(houdini)
    assert search.proposal(houdini, reserved_names(spec)).claims == claims


@pytest.mark.thorough
@pytest.mark.parametrize("stage", ["grounding", "sampling", "inferring"])
@pytest.mark.parametrize("stop", [KeyboardInterrupt, CancelledError])
def test_a_limit_ends_the_stage_that_is_running(stage: str, stop: type[BaseException]) -> None:
    stages: list[str] = []

    def has_begun() -> bool:
        return stage in stages

    deadline = Deadline(None, has_begun)
    if stop is CancelledError:
        deadline = Deadline(10.0**9, now=lambda: 10.0**9 if has_begun() else 0.0)
    with pytest.raises(stop):
        clause_lemmas_at_size(
            load("Quorums"), ["in_order"], deadline, 0, lambda text: stages.append(text.split()[0])
        )
    assert stages.index(stage) == len(stages) - 1


@pytest.mark.thorough
def test_there_is_no_search_with_too_many_assignments(monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr(literals, "_MAX_ASSIGNMENTS", 1)
    search, _ = open_search(load("Lists"))
    with pytest.raises(UnsuitedSpecError, match="cannot handle `lengths`, which is too large"):
        search.start(["in_order"], (), seed=0)


@pytest.mark.parametrize(("left", "right"), [*product((-7, 7), (-2, 2))])
def test_division_is_grounded_as_z3_defines_it(left: int, right: int) -> None:
    grounder = Grounder(Circuit(never_cancel), Universe({}), {}, no_state, {}, {})
    for term in (z3.IntVal(left) / right, z3.IntVal(left) % right):
        values = grounder.term(Reader({}, {}).read(term), {})
        assert [*values] == [z3.simplify(term).as_long()]


@pytest.mark.parametrize("operands", ["a b", "b a"])
def test_a_weak_inequality_is_read_as_one_comparison(operands: str) -> None:
    low, high = z3.Ints("a b")
    node = Reader({}, {}).read(z3.Or(low < high, z3.Int(operands[0]) == z3.Int(operands[2])))
    assert (node.operator, [operand.name for operand in node.operands]) == ("<=", ["a", "b"])


def test_a_comparison_and_an_equation_of_other_operands_stay_apart() -> None:
    low, high, other = z3.Ints("a b c")
    assert Reader({}, {}).read(z3.Or(low < high, low == other)).operator == "or"


def test_a_guess_compares_at_most_one_pair_of_numbers() -> None:
    table = SimpleNamespace(plain_count=3, needs=[0] * 3, binds=[0] * 3, joins=0b011)
    search = _HittingSets(cast("Any", table), _Shape(2, has_witness=False), 100)
    assert sorted(search.find(0b111, [0b001, 0b010, 0b100])) == [0b101, 0b110]
