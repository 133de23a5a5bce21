"""The ways to declare a history, what it stores, and its bad inputs, on both tiers."""

from __future__ import annotations

from collections.abc import Callable
from pathlib import Path

import pytest
from support.engines import native_options
from support.python_tier import depths, violations

from modelcheck.commands.mutate.operators import find_mutations
from modelcheck.compiler.pipeline import LoadedSpec, lower
from modelcheck.compiler.python_tier.declare import declare
from modelcheck.compiler.tiers import select_tier
from modelcheck.engines.options import Options, OptLevel
from modelcheck.gate.claim_digest import claim_digest
from modelcheck.loader.spec_file import LoadedFile, load_spec_file
from modelcheck.report.phrases import failed_step_span
from modelcheck.results.verdict import Result
from modelcheck.runner.drivers import native
from modelcheck.runner.drivers.python import explore
from modelcheck.runner.spec_loading import build_program
from modelcheck.source.diagnostic import Diagnostic, SpecError

CALL = "BroadcastHistory(P, promises=PROMISES, is_correct=lambda p: p not in self.crashed)"
CONSTRUCTION = f"self.history = {CALL}"
LAMBDA = "lambda p: p not in self.crashed"

# Best-effort broadcast of one message.  The sender may deliver it and crash.
SPEC = f"""\
from collections.abc import Callable
from dataclasses import dataclass
from typing import Final, Generic, TypeVar
from modelcheck import *
from modelcheck.components import CrashFaults
from modelcheck.guarantees import BroadcastHistory, ConsensusHistory
class P(Symmetric, size=2): ...
UNIFORM: Final[bool] = False
PROMISES = ("agreement", "uniform_agreement")
# top
class S(Spec):
    sender: P | None = None
    got: set[P] = set()
    crashed: set[P] = set()
    # members
    @init
    def start(self) -> None:
        {CONSTRUCTION}
    @action
    def send(self, p: P) -> None:
        require(self.sender is None)
        self.sender = p
        self.history.broadcast(p, "hello")
    @action(fair="weak")
    def receive(self, p: P) -> None:
        require(self.sender is not None and not self.crashed and p not in self.got)
        self.got.add(p)
        self.history.deliver(p, "hello")
    @action
    def crash(self, p: P) -> None:
        require(p == self.sender)
        self.crashed.add(p)
    @final
    def done(self) -> bool:
        return True
"""
UNIFORM = {"history.uniform_agreement"}
ON_PYTHON_TIER = {"self.sender = p": "self.sender = p; _ = 0.5"}
INTEGERS = {
    "class P(Symmetric, size=2): ...": "P = int",
    "(P, promises": "(range(2), promises",
    "p: P) -> None:\n": "p: P) -> None:\n        require(p in range(2))\n",
}
STRINGS = {
    "class P(Symmetric, size=2): ...": 'P = str; NAMES = ["ann", "bob"]',
    "(P, promises": "(NAMES, promises",
    "p: P) -> None:\n": "p: P) -> None:\n        require(p in NAMES)\n",
}
WRAPPER = """\
T = TypeVar("T")
class Wrapper(Component, Generic[T]):
    def __init__(self, nodes: Elements[T], promises: tuple, is_correct: Callable[[T], bool]):
        self.nodes = nodes
        self.promises = promises
        self.is_correct = is_correct
        self.inner = BroadcastHistory(nodes, promises, is_correct=lambda p: self.is_correct(p))
    def broadcast(self, p: T, m: str) -> None:
        self.inner.broadcast(p, m)
    def deliver(self, p: T, m: str) -> None:
        self.inner.deliver(p, m)
"""
OWN_CONSTRUCTOR = """\
class Own(BroadcastHistory[P, str]):
    def __init__(self, processes: Elements[P], promises: tuple[str, ...]):
        self.processes = processes
        self.promises = promises
        super().__init__(processes, promises)
"""
NESTED = {"= BroadcastHistory(P": "= Wrapper(P", "# top": WRAPPER}
FAULTS = {
    "    @action\n    def crash(self, p: P)": "    def stop(self, p: P)",
    LAMBDA: "self.faults.is_up",
    "self.history =": "self.faults = CrashFaults(1, self.stop)\n        self.history =",
}

Tier = Callable[[LoadedFile, str], LoadedSpec]
on_both_tiers = pytest.mark.parametrize("tier", [lower, declare])


def source(edits: dict[str, str]) -> str:
    text = SPEC
    for old, new in edits.items():
        assert old in text
        text = text.replace(old, new)
    return text


def load(edits: dict[str, str], **parameters: str) -> LoadedFile:
    return load_spec_file(Path("spec.py"), parameters, text=source(edits))


def check(spec: LoadedSpec) -> Result:
    return explore(build_program(spec), Options(keep_going=True))


def rejection(edits: dict[str, str]) -> tuple[Diagnostic, str]:
    """Return the only error, which must be in the user's file, and the text that it underlines."""
    with pytest.raises(SpecError) as raised:
        check(select_tier(load(edits), "S"))
    (error,) = raised.value.diagnostics
    assert error.span.path == "spec.py"
    line = source(edits).splitlines()[error.span.line - 1]
    return error, line[error.span.column - 1 : error.span.end_column - 1]


FORMS = {
    "no annotation": {},
    "annotation": {"# members": "history: BroadcastHistory[P, str]"},
    "annotated assignment": {"self.history =": "self.history: BroadcastHistory[P, str] ="},
    "type arguments": {"= BroadcastHistory(": "= BroadcastHistory[P, str]("},
    "constructor": {"@init\n    def start": "def __init__"},
    "method": {
        LAMBDA: "self.is_up",
        "# members": "def is_up(self, p): return p not in self.crashed",
    },
    "component declared later": {
        **FAULTS,
        "# members": "history: BroadcastHistory[P, str]; faults: CrashFaults[P]",
    },
    "component without annotation": {**FAULTS, "# members": "history: BroadcastHistory[P, str]"},
    "integers and tuples": {**INTEGERS, '"hello"': "(1, True)"},
    "strings and dataclasses": {
        **STRINGS,
        '"hello"': 'M("x")',
        "# top": "@dataclass(frozen=True)\nclass M:\n    text: str",
    },
    "list": {"promises=PROMISES": 'promises=["agreement", "uniform_agreement"]'},
    "set": {'("agreement", "uniform_agreement")': '{"agreement", "uniform_agreement"}'},
    "list of a sort": {"(P, promises": "(list(P), promises"},
    "earlier attribute": {
        **INTEGERS,
        "self.history =": "self.n = 2; self.history =",
        "(range(2), promises": "(range(self.n), promises",
    },
    "class constant": {"=PROMISES": "=self.OWN", "# members": "OWN = PROMISES"},
}


@pytest.mark.thorough
@pytest.mark.parametrize(
    ("form", "tier"),
    [
        *((each, lower) for each in FORMS),
        *((each, declare) for each in FORMS if each != "component without annotation"),
    ],
)
def test_every_form_of_declaration_gives_the_same_verdicts(form: str, tier: Tier) -> None:
    result = check(tier(load(FORMS[form]), "S"))
    assert [each.name for each in result.properties] == ["history.agreement", *UNIFORM]
    assert {*violations(result)} == UNIFORM
    assert result.statistics.distinct == 1 + 2 * 4 * 2  # sender, receivers, crash
    assert [each.name for each in result.covers if each.witness] == ["history.some_delivery"]


@pytest.mark.thorough
def test_the_python_tier_asks_for_the_annotation_of_a_generic_component_with_actions() -> None:
    with pytest.raises(SpecError) as raised:
        declare(load(FORMS["component without annotation"]), "S")
    (error,) = raised.value.diagnostics
    assert "`faults: CrashFaults[" in error.help


@pytest.mark.thorough
@on_both_tiers
def test_a_component_can_contain_a_history(tier: Tier) -> None:
    assert {*violations(check(tier(load(NESTED), "S")))} == {"history.inner.uniform_agreement"}


@pytest.mark.thorough
def test_a_derived_class_can_pass_a_method_of_an_inherited_component() -> None:
    derived = """return True
class Derived(S):
    @init
    def start(self) -> None:
        super().start()
        self.votes = ConsensusHistory(P, ["termination"], self.faults.is_up)
    @action(fair="weak")
    def decide(self, p: P) -> None:
        require(self.faults.is_up(p))
        self.votes.decide(p, 1)
"""
    result = check(lower(load({**FAULTS, "return True\n": derived}), "Derived"))
    assert "votes.termination" in {each.name for each in result.properties}
    assert {*violations(result)} == UNIFORM


@pytest.mark.thorough
def test_a_ghost_counter_can_identify_the_messages() -> None:
    edits = {"# members": "n: Ghost[int] = 0", "self.sender = p": "self.sender = p; self.n += 1"}
    assert {*violations(check(lower(load({**edits, '"hello"': "self.n"}), "S")))} == UNIFORM


@pytest.mark.thorough
def test_a_parameter_can_choose_the_promises() -> None:
    edits = {"promises=PROMISES": "promises=PROMISES if UNIFORM else PROMISES[:1]"}
    assert {*violations(check(lower(load(edits), "S")))} == set()
    assert {*violations(check(lower(load(edits, UNIFORM="True"), "S")))} == UNIFORM


@pytest.mark.thorough
def test_the_claims_that_a_subclass_adds_are_checked() -> None:
    own = "class Own(BroadcastHistory[P, str]):\n    @invariant\n    def own(self): return False"
    result = check(lower(load({"# top": own, "= BroadcastHistory(": "= Own("}), "S"))
    assert {*violations(result)} == {"history.own", *UNIFORM}


@pytest.mark.thorough
@pytest.mark.parametrize(
    "edits",
    [
        {"self.history =": "me = self; self.history =", "in self.crashed)": "in me.crashed)"},
        {
            "self.history =": "self.all = [*P]; self.history =",
            "(P, promises": "(self.all, promises",
        },
    ],
    ids=["a lambda captures a local", "the processes are a mutable field"],
)
def test_other_arguments_run_on_the_python_tier(edits: dict[str, str]) -> None:
    spec = select_tier(load(edits), "S")
    assert {each.span.path for each in spec.reasons} == {"spec.py"}
    assert {*violations(check(spec))} == UNIFORM


@pytest.mark.thorough
def test_an_undeclared_component_that_the_compiler_rejects_runs_on_the_python_tier() -> None:
    loose = "class Loose(Component):\n    def __init__(self, n):\n        self.twice = 2 * n"
    edits = {"# top": loose, "self.history =": "self.loose = Loose(1); self.history ="}
    assert {*violations(check(select_tier(load(edits), "S")))} == UNIFORM


# What is stored


@pytest.mark.thorough
@pytest.mark.parametrize(
    ("promise", "fields"),
    [
        ("no_creation", "messages has_delivery created_at"),
        ("agreement", "messages delivered"),
        ("validity", "sent delivered"),
        ("total_order", "messages has_delivery log"),
        ("fifo_order", "sent delivered sent_before fifo_violated_at"),
    ],
)
def test_a_history_stores_only_what_its_promises_need(promise: str, fields: str) -> None:
    spec = lower(load({"=PROMISES": f"=['{promise}']"}), "S")
    assert [each.name for each in spec.module.fields[3:]] == [
        f"history.{e}" for e in fields.split()
    ]


@pytest.mark.thorough
def test_an_order_is_recorded_only_if_it_is_promised_and_symmetry_is_kept() -> None:
    text = """\
from modelcheck import *
from modelcheck.guarantees import BroadcastHistory
class P(Symmetric, size=2): ...
class M(Symmetric, size=2): ...
class S(Spec):
    got: set[tuple[P, M]] = set()
    PROMISES = ["no_duplication"]
    @init
    def start(self) -> None:
        self.history = BroadcastHistory(P, self.PROMISES)
    @action
    def receive(self, p: P, m: M) -> None:
        require((p, m) not in self.got)
        self.got.add((p, m))
        self.history.deliver(p, m)
    @final
    def done(self) -> bool:
        return True
class Ordering(S):
    PROMISES = ["total_order"]
"""
    file, options = load_spec_file(Path("spec.py"), {}, text=text), Options(keep_going=True)
    sets, logs = (build_program(lower(file, name)) for name in ("S", "Ordering"))
    assert explore(sets, options).statistics.distinct == 4 * 4  # as without a history
    assert explore(logs, options).statistics.distinct == 5 * 5
    reduced = native.explore(logs, options, native_options(opt_level=OptLevel.NONE))
    assert reduced.symmetry.group_order == 4
    assert reduced.statistics.distinct == (25 + 5 + 1 + 5) // 4  # Burnside's lemma
    assert reduced.unused_ghosts == ()


def test_mutation_testing_leaves_the_events_alone() -> None:
    deliver = 'self.history.deliver(p, "hello")'
    file = load({deliver: f"if len(self.got) > 0: {deliver}"})
    mutations = find_mutations(lower(file, "S").module, file.source)
    assert mutations
    assert not [each for each in mutations if "history" in file.source.line(each.span.line)]


@pytest.mark.thorough
def test_a_claim_without_its_decorator_is_reported_in_a_spec_with_a_history() -> None:
    file = load({"# members": "def few(self) -> bool: return len(self.got) < 2"})
    with pytest.raises(SpecError, match="few") as caught:
        lower(file, "S")
    assert [each.code for each in caught.value.diagnostics] == ["MC280"]


# Bad input


@pytest.mark.thorough
@on_both_tiers
def test_a_spec_that_never_delivers_misses_a_cover(tier: Tier) -> None:
    result = check(tier(load({'self.history.deliver(p, "hello")': "pass"}), "S"))
    assert violations(result) == {}
    assert [(e.name, e.witness) for e in result.covers] == [("history.some_delivery", None)]


@pytest.mark.thorough
def test_an_order_that_holds_because_no_delivery_matches_a_broadcast_misses_a_cover() -> None:
    edits = {"=PROMISES": "=['causal_order']", 'deliver(p, "hello")': 'deliver(p, (p, "hello"))'}
    result = check(lower(load(edits), "S"))
    assert violations(result) == {}
    assert [each.name for each in result.covers if not each.witness] == ["history.some_delivery"]


@pytest.mark.mostly_thorough
@pytest.mark.parametrize("tier", [{}, ON_PYTHON_TIER], ids=["compiled", "python"])
class TestBadInput:
    def test_an_unknown_promise_is_underlined_and_the_known_ones_are_listed(
        self, tier: dict[str, str]
    ) -> None:
        error, text = rejection({**tier, "=PROMISES": '=("agreement", "causal")'})
        assert (error.code, text) == ("MC291", '"causal"')
        assert error.help.startswith("did you mean `causal_order`? the options are `no_creation`")

    def test_a_second_broadcast_of_a_message_is_an_error_at_the_callers_line(
        self, tier: dict[str, str]
    ) -> None:
        result = check(select_tier(load({**tier, "require(self.sender is None)": "pass"}), "S"))
        line = SPEC.splitlines().index('        self.history.broadcast(p, "hello")') + 1
        message = violations(result)["evaluation"].message or ""
        assert depths(result)["evaluation"] == 2
        assert "already broadcast" in message
        assert message.endswith(f"(line {line})")

    def test_an_error_in_a_callback_is_at_the_callers_line(self, tier: dict[str, str]) -> None:
        edits = {**tier, **FAULTS, "self.crashed.add(p)": 'self.history.broadcast(p, "hello")'}
        edits["# members"] = "faults: CrashFaults[P]"
        line = source(edits).splitlines().index("    @final")
        spec = select_tier(load(edits), "S")
        error = violations(check(spec))["evaluation"]
        assert (error.message or "").endswith(f"(line {line})")
        span = failed_step_span(spec.module, error)
        assert (span.path, span.line) == ("spec.py", line)

    def test_the_processes_must_be_a_collection(self, tier: dict[str, str]) -> None:
        error, text = rejection({**tier, "(P, promises": "(2, promises"})
        assert (error.code, text) == ("MC291", "2")

    def test_an_unknown_process_is_an_error(self, tier: dict[str, str]) -> None:
        edits = {
            **tier,
            **INTEGERS,
            "deliver(p,": "deliver(p + 1,",
            "=PROMISES": "=['no_creation']",
        }
        message = violations(check(select_tier(load(edits), "S")))["evaluation"].message or ""
        assert "not one of the history's processes" in message

    def test_a_guard_cannot_read_a_history(self, tier: dict[str, str]) -> None:
        error, text = rejection({**tier, "p not in self.got": "not self.history.delivered[p]"})
        assert (error.code, text) == ("MC192", "self.history.delivered")


@pytest.mark.thorough
@pytest.mark.parametrize(
    ("edits", "history"),
    [
        ({"self.got.add(p)": "h = self.history; self.got.add(p)"}, "h"),
        (NESTED, "self.history.inner"),
        ({**NESTED, "self.got.add(p)": "w = self.history; self.got.add(p)"}, "w.inner"),
        (
            {"# top": "class Own(BroadcastHistory): ...", "= BroadcastHistory(": "= Own("},
            "self.history",
        ),
    ],
    ids=["alias", "nested", "alias of the owner", "subclass"],
)
def test_the_python_tier_finds_a_guard_that_reads_a_history_indirectly(
    edits: dict[str, str], history: str
) -> None:
    guard = {"self.got.add(p)": f"self.got.add(p); require(not {history}.delivered[p])"}
    text = source({**ON_PYTHON_TIER, **edits}).replace(*guard.popitem())
    with pytest.raises(SpecError) as raised:
        select_tier(load_spec_file(Path("spec.py"), {}, text=text), "S")
    assert [each.code for each in raised.value.diagnostics] == ["MC192"]


@pytest.mark.thorough
@pytest.mark.parametrize(
    ("edits", "code", "underlined"),
    [
        ({**FAULTS, **ON_PYTHON_TIER}, "MC161", "self.faults"),
        ({"=PROMISES": '="agreement"'}, "MC291", '"agreement"'),
        (
            {"# top": OWN_CONSTRUCTOR, CALL: "Own(P, ('agreement', 'uniform'))"},
            "MC291",
            "'uniform'",
        ),
        ({"=PROMISES": "=oneof([PROMISES])"}, "MC291", "oneof([PROMISES])"),
        ({"(P, promises": "(self.got, promises"}, "MC291", "self.got"),
        ({CONSTRUCTION: "pass", "# members": f"history = {CALL}"}, "MC290", f"history = {CALL}"),
        ({"lambda p:": "lambda p, q:"}, "MC291", "lambda p, q: p not in self.crashed"),
        ({"return True": "return len(self.history.log) > 0"}, "MC146", "log"),
        (
            {"self.got.add(p)": "if self.history.messages: fail('only a component may')"},
            "MC192",
            "self.history.messages",
        ),
    ],
)
def test_a_mistake_is_reported_in_the_users_file(
    edits: dict[str, str], code: str, underlined: str
) -> None:
    error, text = rejection(edits)
    assert (error.code, text) == (code, underlined)


@pytest.mark.thorough
@pytest.mark.parametrize(
    "edits",
    [
        {'"hello"': '["a list is mutable"]'},
        {'self.history.broadcast(p, "hello")': "pass", 'self.history.deliver(p, "hello")': "pass"},
        {LAMBDA: "is_up", "# top": "def is_up(p, q): return True"},
    ],
)
def test_the_compiler_never_blames_the_package(edits: dict[str, str]) -> None:
    with pytest.raises(SpecError) as raised:
        lower(load(edits), "S")
    assert {each.span.path for each in raised.value.diagnostics} == {"spec.py"}


@pytest.mark.thorough
@pytest.mark.parametrize(
    ("edits", "problem"),
    [
        ({CONSTRUCTION: f"{CONSTRUCTION}; self.history.promises += ('validity',)"}, "switched on"),
        ({"self.got.add(p)": "self.history.promises = ('agreement',)"}, "switched off"),
        ({**INTEGERS, "self.got.add(p)": "self.history.processes = range(3)"}, "other elements"),
    ],
)
def test_the_python_tier_verifies_the_arguments_that_it_predicted(
    edits: dict[str, str], problem: str
) -> None:
    with pytest.raises(SpecError) as raised:
        check(declare(load(edits), "S"))
    (error,) = raised.value.diagnostics
    assert (error.code, error.span.path) == ("MC407", "spec.py")
    assert problem in error.message


@pytest.mark.thorough
def test_the_claim_digest_covers_the_promises_and_who_is_correct() -> None:
    def digest(edits: dict[str, str]) -> str:
        file = load(edits)
        return claim_digest(file, file.get_spec("S").cls)

    weaker = {'("agreement", "uniform_agreement")': '("agreement",)'}
    method = FORMS["method"]
    changes = [
        {},
        weaker,
        {"=PROMISES": "=()"},
        {LAMBDA: "lambda p: False"},
        method,
        {**method, "return p not in self.crashed": "return False"},
        NESTED,
        {**NESTED, **weaker},
    ]
    assert len({*map(digest, changes)}) == len(changes)
    assert digest({CONSTRUCTION: f"self.got = set(); {CONSTRUCTION}"}) == digest({})
