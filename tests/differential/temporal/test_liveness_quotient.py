"""Liveness on the annotated quotient agrees with liveness on the full graph."""

from __future__ import annotations

from collections import Counter
from collections.abc import Iterator
from functools import partial
from itertools import pairwise
from pathlib import Path
from random import Random
from typing import Final

import pytest
from fuzz.symmetric_liveness import symmetric_spec
from support.engines import load_program, native_options
from support.fuzzing import fuzz_spec_count

from modelcheck.engines.model import StepError
from modelcheck.engines.options import Options
from modelcheck.engines.python.choice_enumeration import InternedState, use_context
from modelcheck.engines.python.claim_evaluator import ClaimEvaluator
from modelcheck.engines.python.fairness import FairnessEvaluator
from modelcheck.engines.python.loaded_spec import Program
from modelcheck.engines.python.parameter_domains import claim_bindings
from modelcheck.engines.python.temporal_claims import TemporalInstance, ground_or_reject
from modelcheck.engines.python.transition_system import TransitionSystem
from modelcheck.engines.symmetry_group import symmetry_group
from modelcheck.ir.temporal import FairKind
from modelcheck.limits import Deadline
from modelcheck.liveness.lasso_finder import PythonLassoFinder, PythonStateGraph
from modelcheck.liveness.lasso_validation import lasso_violates
from modelcheck.liveness.native import checker as native_checker
from modelcheck.liveness.quotient import selection
from modelcheck.liveness.quotient.finder import (
    NativeFirstFinder,
    QuotientLassoFinder,
    check_on_quotient,
)
from modelcheck.liveness.quotient.graph import Quotient, QuotientGraph
from modelcheck.liveness.result import LivenessResult
from modelcheck.results.verdict import Holds, Inconclusive, Limits, Verdict, Violated
from modelcheck.runner.drivers import native
from modelcheck.runner.drivers.python import explore as explore_in_python

pytestmark = pytest.mark.thorough_except(
    "test_an_error_in_a_permuted_state_is_reported",
    "self-loop",
    "test_fairness_follows_an_element_around_a_self_loop",
)

SPECS: Final = fuzz_spec_count(3)
CLAIMS: Final = 5
FAIRNESS_CHOICES: Final = 8
"""Each claim of each spec is one case under each of this many random assignments of fairness."""

KINDS: Final[tuple[FairKind, ...]] = ("weak", "strong")

LOCK_SERVER: Final = Path(__file__).parents[3] / "benchmarks/specs/cyclic/lock_server.py"

MUTEX: Final = """
from __future__ import annotations

from modelcheck.lang import *


class P(Symmetric, size={size}): ...


class Mutex(Spec):
    waiting: set[P]
    holder: P | None

    @init
    def start(self) -> None:
        self.waiting = set()
        self.holder = None

    @action
    def ask(self, p: P) -> None:
        require(p not in self.waiting and self.holder != p)
        self.waiting.add(p)

    @action(fair="{fair}")
    def take(self, p: P) -> None:
        require(p in self.waiting and self.holder is None)
        self.waiting.discard(p)
        self.holder = p

    @action(fair="weak")
    def release(self) -> None:
        require(self.holder is not None)
        self.holder = None

    @temporal
    def served(self, p: P) -> Formula:
        return leads_to(lambda: p in self.waiting, lambda: self.holder == p)

    @temporal
    def all_served(self) -> Formula:
        return all_of(*(self.served(p) for p in P))
"""

# The only cycle of the quotient is a self-loop, which takes the holder's `move` and no other.
ROTATION: Final = """
from __future__ import annotations

from modelcheck.lang import *


class P(Symmetric, size=3): ...


class Rotation(Spec):
    holder: P | None

    @init
    def start(self) -> None:
        self.holder = oneof(P)

    @action(fair="{fair}")
    def move(self, p: P) -> None:
        if self.holder == p:
            self.holder = oneof([q for q in P if q != p])
        else:
            self.holder = None

    @temporal
    def dropped(self) -> Formula:
        return eventually(lambda: self.holder is None)

    @temporal
    def held_or_dropped(self, p: P) -> Formula:
        return eventually(lambda: self.holder is None or self.holder == p)
"""

# With these tickets, `any` stops before the missing key in the orbit's representative.
ORDER_DEPENDENT: Final = """
from __future__ import annotations

from modelcheck.lang import *


class P(Symmetric, size=3): ...


class Tickets(Spec):
    ticket: dict[P, int]

    @init
    def start(self) -> None:
        self.ticket = {}

    @action(fair="weak")
    def draw(self, p: P) -> None:
        require(p not in self.ticket)
        self.ticket[p] = len(self.ticket) + 2

    @final
    def done(self) -> bool:
        return len(self.ticket) == len(P)

    @temporal
    def ends(self) -> Formula:
        return always(eventually(lambda: len(self.ticket) != 2 or self.has_ticket()))

    def has_ticket(self) -> bool:
        return any(self.ticket[p] >= 0 for p in P)
"""

# `C` is canonicalised by sorting columns, in two classes, and `P` by labelling.
TWO_SORTS: Final = """
from typing import Final

from modelcheck.lang import *


class C(Symmetric, size=4): ...


class P(Symmetric, size=2): ...


class D(Symmetric, size=2): ...


FIRST: Final = one(C)


class Generated(Spec):
    busy: set[C] = set()
    holder: P | None = None
    lit: set[D] = set()

    @action
    def begin(self, c: C) -> None:
        require(len(self.busy) < 2 or c == FIRST)
        self.busy.add(c)

    @action
    def finish(self, c: C, p: P) -> None:
        require(self.holder == p)
        self.busy.discard(c)

    @action(fault=True)
    def steal(self, p: P) -> None:
        self.holder = p

    @action
    def light(self, d: D) -> None:
        self.lit = {d}

    @fair("weak")
    def gets(self, p: P) -> bool:
        return self.holder == p and old(self).holder != p

    @temporal
    def rests(self) -> Formula:
        return all_of(*(self.rest(c) for c in C))

    def rest(self, c: C) -> Formula:
        return always(eventually(lambda: c not in self.busy))

    @temporal
    def holds(self, p: P) -> Formula:
        return always(eventually(lambda: self.holder == p))

    @temporal
    def shines(self, d: D, p: P) -> Formula:
        return leads_to(lambda: self.holder == p, lambda: happened(self.light, d))
"""

# One state of a long cycle enables `leave`, whose constraints are too many to list.
RARE_EXIT: Final = """
from modelcheck.lang import *


class P(Symmetric, size=2): ...


class Clock(Spec):
    time: int = 0
    gone: set[P] = set()

    @action(fair="weak")
    def tick(self) -> None:
        self.time = (self.time + 1) % 1100

    @action(fair="strong")
    def leave(self, p: P, time: int) -> None:
        require(time in {self.time})
        require(time == 501)
        self.gone.add(p)

    @constraint
    def stays(self) -> bool:
        return not self.gone

    @temporal
    def wraps(self) -> Formula:
        return always(eventually(lambda: self.time == 0))
"""


def load_text(folder: Path, text: str, name: str) -> Program:
    path = folder / "spec.py"
    path.write_text(text, encoding="utf-8")
    return load_program(path, name)


def initial_states(system: TransitionSystem) -> list[InternedState]:
    outcomes = (each[3] for each in system.initial_transitions())
    return [*dict.fromkeys(each for each in outcomes if not isinstance(each, StepError))]


def full_graph(system: TransitionSystem) -> PythonStateGraph:
    claims = ClaimEvaluator(system, frozenset())
    steps = FairnessEvaluator(system, system.predicates).proper_successors
    states = [e for e in initial_states(system) if not claims.excludes_step_or_state(None, e)]
    starts, ids = range(len(states)), {state: n for n, state in enumerate(states)}
    for state in states:
        for after in steps(state):
            if after not in ids and not claims.excludes_step_or_state(state, after):
                ids[after] = len(states)
                states.append(after)
    return PythonStateGraph(
        states, ids, starts, lambda _: [], system.predicates, claims.excludes_step
    )


def quotient_of(system: TransitionSystem, depth: int | None = None) -> Quotient:
    """Start from one state of each orbit, as the native engine does."""
    group = symmetry_group(system.program.module)
    graph = Quotient(system, group, initial_states(system), depth).fixing(())
    return Quotient(system, group, [*graph.states, *graph.cut_starts], depth)


def compare_lassos(program: Program, random: Random, text: str) -> Iterator[str]:
    """Yield the outcome of each case, after comparing the finders and validating the lasso."""
    system, module = TransitionSystem(program), program.module
    with use_context(system.context):
        graph, starts = full_graph(system), initial_states(system)
        states = [graph.state(each) for each in range(len(graph))]
        ids = {state: n for n, state in enumerate(states)}
        declared = FairnessEvaluator(system, system.predicates)
        reference = PythonLassoFinder(system, graph, declared)
        quotient = quotient_of(system)
        finder, reduced = QuotientLassoFinder(quotient), quotient.fixing(())
        for edge in (each for node in reduced.nodes() for each in reduced.edges(node)):
            assert quotient.permute(edge.after, edge.renaming) == reduced.states[edge.target], text
        names = [each.name for each in (*module.actions, *module.fair)]
        choices = [
            declared.restricted_to({n: random.choice(KINDS) for n in names if random.randrange(4)})
            for _ in range(FAIRNESS_CHOICES)
        ]
        constraints = [[*each.enabled_constraints(states)] for each in choices]
        for claim in module.temporal:
            arguments = random.choice(claim_bindings(claim.head, program))
            instance = TemporalInstance(system, claim, arguments, starts[0])
            for fairness, active in zip(choices, constraints, strict=True):
                case = f"{text}\n{claim.name}{arguments} under {fairness.kinds}"
                found = finder.find(instance, (), fairness)
                expected = reference.fair_states(instance, active, fairness, 1)
                assert (found.lasso is None) == (expected is None), case
                if found.lasso is None:
                    enough = fairness.restricted_to(dict(fairness.kinds_by_name(found.blocking)))
                    assert finder.fair_states(instance, (), enough, 1) is None, case
                    yield "holds"
                    continue
                run, loop = [*map(finder.states.state, found.lasso.states)], found.lasso.loop
                path = run if found.lasso.is_stuttering else [*run, run[loop]]
                assert run[0] in starts, case
                assert all(ids[b] in graph.successors(ids[a]) for a, b in pairwise(path)), case
                assert lasso_violates(instance, run, loop), case
                assert not fairness.violated_constraints(run, loop), case
                yield "stutters" if found.lasso.is_stuttering else "cycle"


def summarise(verdict: Verdict) -> object:
    """Return the kind of verdict, and the length of a trace that must be a shortest one."""
    if not isinstance(verdict, Violated):
        return type(verdict)
    has_cycle = verdict.loop is not None and verdict.loop.start < verdict.trace.depth
    return "cycle" if has_cycle else verdict.trace.depth


def compare_verdicts(program: Program, depth: int | None, text: str) -> None:
    names = frozenset(each.name for each in program.module.temporal)
    options = Options(properties=names, keep_going=True, limits=Limits(depth=depth))
    expected, system = explore_in_python(program, options), TransitionSystem(program)
    with use_context(system.context):
        deadline = Deadline.start(options.limits)
        actual = check_on_quotient(quotient_of(system, depth), options, expected.stopped, deadline)
    assert {each.name: summarise(each.verdict) for each in actual.properties} == {
        each.name: summarise(each.verdict) for each in expected.properties if each.name in names
    }, f"{text}\ndepth {depth}"
    assert {(e.name, type(e.cause)) for e in actual.untested if e.name in names} == {
        (e.name, type(e.cause)) for e in expected.untested if e.name in names
    }, f"{text}\ndepth {depth}"


def compare_on_specs(seeds: range, folder: Path) -> Counter[str]:
    outcomes = Counter[str]()
    for seed in seeds:
        random = Random(seed)  # noqa: S311  # not for secrets
        text = symmetric_spec(random, CLAIMS)
        program = load_text(folder, text, "Generated")
        outcomes.update(compare_lassos(program, random, text))
        if seed % 3 == 0:
            compare_verdicts(program, random.choice((None, None, 2, 3)), text)
    return outcomes


def test_the_quotient_has_the_fair_lassos_of_the_full_graph(tmp_path: Path) -> None:
    assert compare_on_specs(range(1, SPECS + 1), tmp_path).keys() == {"holds", "stutters", "cycle"}


def compare_native(program: Program, random: Random) -> Counter[bool]:
    """Compare the kernel's answers with the full graph; count the cases by whether they hold."""
    outcomes, module = Counter[bool](), program.module

    def compare(quotient, *arguments) -> LivenessResult:
        system, kernel = quotient.system, arguments[-1]
        if kernel is None:
            assert quotient.liveness_group != symmetry_group(module)
            return LivenessResult(())
        graph, declared = full_graph(system), FairnessEvaluator(system, system.predicates)
        states = [graph.state(each) for each in range(len(graph))]
        reference = PythonLassoFinder(system, graph, declared)
        finder = NativeFirstFinder(kernel, quotient)

        def holds(instance: TemporalInstance, fairness: FairnessEvaluator) -> bool:
            active = [*fairness.enabled_constraints(states)]
            return reference.fair_states(instance, active, fairness, 1) is None

        names = [each.name for each in (*module.actions, *module.fair)]
        for claim in module.temporal:
            binding = random.choice(claim_bindings(claim.head, program))
            instance = TemporalInstance(system, claim, binding, states[0])
            assert (finder.bad_prefix(instance) is None) == (reference.bad_prefix(instance) is None)
            if not module.claims:
                ground = ground_or_reject(claim, system.to_binding(claim.parameters, binding))
                expected = reference.satisfiable_propositions(instance, ground)
                assert finder.satisfiable_propositions(instance, ground) == expected
            for number in range(FAIRNESS_CHOICES):
                kinds = {n: random.choice(KINDS) for n in names if random.randrange(6)}
                under = partial(
                    FairnessEvaluator, system, system.predicates, excludes_faults=number % 4 == 0
                )
                is_held = finder.fair_states(instance, (), under(kinds), 1) is None
                assert is_held == holds(instance, under(kinds)), (claim.name, kinds)
                if is_held:
                    used = finder.find(instance, (), under(kinds)).blocking
                    assert holds(instance, under({name: kinds[name] for name in used}))
                outcomes[is_held] += 1
        for method in module.fair:
            sets = declared.method_constraints(method.name)
            assert finder.nonempty_constraints(sets) == reference.nonempty_constraints(sets)
        return LivenessResult(())

    with pytest.MonkeyPatch.context() as patch:
        patch.setattr(native, "_MIN_QUOTIENT_ORDER", 1)
        patch.setattr(selection, "_MIN_ORBIT_SIZE", 0)
        patch.setattr(selection, "_MIN_NATIVE_ORBITS", 0)
        patch.setattr(selection, "_NODE_COST", 1e-6)
        patch.setattr(selection, "check_on_quotient", compare)
        patch.delattr(QuotientGraph, "_expand")  # so that CPython cannot answer instead
        patch.setattr(QuotientLassoFinder, "bad_prefix", lambda *_: [])
        native.explore(program, Options(keep_going=True, needs_fairness=True), native_options())
    return outcomes


def test_the_native_quotient_has_the_fair_lassos_of_the_full_graph(tmp_path: Path) -> None:
    outcomes = Counter[bool]()
    for seed in range(1, SPECS + 1):
        random = Random(seed)  # noqa: S311  # not for secrets
        text = symmetric_spec(random, CLAIMS)
        outcomes += compare_native(load_text(tmp_path, text, "Generated"), random)
    assert outcomes.keys() == {True, False}


@pytest.mark.parametrize(
    ("name", "text"),
    [
        ("Generated", TWO_SORTS),
        ("Rotation", ROTATION.format(fair="weak")),
        ("Mutex", MUTEX.format(size=4, fair="weak")),
    ],
    ids=["sorts", "self-loop", "mutex"],
)
def test_native_threads_follow_the_permutations(tmp_path: Path, name: str, text: str) -> None:
    random = Random(0)  # noqa: S311  # not for secrets
    assert compare_native(load_text(tmp_path, text, name), random).keys() == {True, False}


@pytest.mark.parametrize("depth", [None, 14])
def test_a_large_quotient_is_not_built_in_python(
    tmp_path: Path, monkeypatch: pytest.MonkeyPatch, depth: int | None
) -> None:
    program = load_text(tmp_path, LOCK_SERVER.read_text().replace("N = 6", "N = 2"), "LockServer")
    monkeypatch.delattr(QuotientGraph, "_expand")
    result = native.explore(program, Options(limits=Limits(depth=depth)), native_options())
    assert result.liveness_states is None
    assert {type(each.verdict) for each in result.properties} == {Inconclusive if depth else Holds}


def test_a_rarely_enabled_strong_constraint_leaves_no_fair_behaviour(
    tmp_path: Path, monkeypatch: pytest.MonkeyPatch
) -> None:
    monkeypatch.setattr(native, "_MIN_QUOTIENT_ORDER", 1)
    monkeypatch.setattr(selection, "_MIN_ORBIT_SIZE", 0)
    monkeypatch.setattr(selection, "_NODE_COST", 1e-6)
    result = native.explore(load_text(tmp_path, RARE_EXIT, "Clock"), Options(), native_options())
    assert [type(note.cause).__name__ for note in result.untested] == ["NoFairBehaviour"]


def test_a_shallow_cycle_needs_only_a_part_of_the_quotient(tmp_path: Path) -> None:
    text = LOCK_SERVER.read_text().replace("N = 6", "N = 2").replace("append(c)", "insert(1, c)")
    options = Options(limits=Limits(states=2000))  # above the orbits, but below the nodes
    result = native.explore(load_text(tmp_path, text, "LockServer"), options, native_options())
    assert result.liveness_states is None
    assert "cycle" in [summarise(each.verdict) for each in result.properties]


@pytest.mark.parametrize("fair", KINDS)
def test_fairness_follows_an_element_around_a_self_loop(tmp_path: Path, fair: FairKind) -> None:
    program = load_text(tmp_path, ROTATION.format(fair=fair), "Rotation")
    system, options = TransitionSystem(program), Options()
    with use_context(system.context):
        deadline = Deadline.start(options.limits)
        result = check_on_quotient(quotient_of(system), options, None, deadline)
    assert [summarise(each.verdict) for each in result.properties] == ["cycle", Holds]


def test_strong_fairness_serves_each_of_twenty_processes(tmp_path: Path) -> None:
    program = load_text(tmp_path, MUTEX.format(size=20, fair="strong"), "Mutex")
    result = native.explore(program, Options(), native_options())
    assert (result.statistics.distinct, result.liveness_states) == (41, None)
    assert all(isinstance(each.verdict, Holds) for each in result.properties)


def test_weak_fairness_starves_one_of_twenty_processes(tmp_path: Path) -> None:
    program = load_text(tmp_path, MUTEX.format(size=20, fair="weak"), "Mutex")
    result = native.explore(program, Options(), native_options())
    verdicts = {each.name: each.verdict for each in result.properties}
    for verdict in verdicts["served"], verdicts["all_served"]:
        assert isinstance(verdict, Violated)
        assert [e.action for e in verdict.trace.steps[1:]] == ["ask", "ask", "take", "release"]


@pytest.mark.parametrize("min_native_orbits", [0, 1000])
def test_an_error_in_a_permuted_state_is_reported(
    tmp_path: Path, monkeypatch: pytest.MonkeyPatch, min_native_orbits: int
) -> None:
    monkeypatch.setattr(selection, "_MIN_NATIVE_ORBITS", min_native_orbits)
    monkeypatch.setattr(native, "_MIN_QUOTIENT_ORDER", 1)
    monkeypatch.setattr(selection, "_MIN_ORBIT_SIZE", 1)
    monkeypatch.setattr(selection, "_NODE_COST", 1)
    # As for a large model, the full search then has no claims, and its bailout is diagnosed.
    monkeypatch.setattr(native_checker, "_RECOMPILE_THRESHOLD", 0)
    monkeypatch.setattr(native_checker, "_NATIVE_THRESHOLD", 0)
    result = native.explore(
        load_text(tmp_path, ORDER_DEPENDENT, "Tickets"), Options(), native_options()
    )
    verdicts = {each.name: each.verdict for each in result.properties}
    assert isinstance(verdicts["evaluation"], Violated)


def test_a_fair_action_beyond_the_bits_of_a_word_prevents_stuttering(tmp_path: Path) -> None:
    text = "from modelcheck.lang import *\nclass Many(Spec):\n    on: bool = False\n"
    for index in range(65):
        text += f'    @action(fair="weak")\n    def set{index}(self) -> None:\n'
        text += f"        self.on = {index == 64}\n"
    text += "    @temporal\n    def lights(self) -> Formula:\n"
    text += "        return eventually(lambda: self.on)\n"
    result = native.explore(load_text(tmp_path, text, "Many"), Options(), native_options())
    assert [type(claim.verdict) for claim in result.properties] == [Holds]
