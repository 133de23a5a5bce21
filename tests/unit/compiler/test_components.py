from __future__ import annotations

import sys
from pathlib import Path

import pytest

import modelcheck.components
from modelcheck.compiler.pipeline import LoadedSpec, lower
from modelcheck.engines.python.loaded_spec import Program
from modelcheck.ir.traversal import transitive_callees
from modelcheck.loader.spec_file import load_spec_file
from modelcheck.results.verdict import Violated
from modelcheck.runner.drivers.python import Options, explore
from modelcheck.source.diagnostic import Diagnostic, ModelcheckError
from modelcheck.traces.debugger_setup import DebugCall, prepare_step

TWO_LINKS = '''
from __future__ import annotations
from typing import Final
from modelcheck.components import FairLossLinks, PerfectLinks
from modelcheck.lang import Spec, Symmetric, action, fail, init, invariant, oneof, require

MOST: Final[int] = 1


class Process(Symmetric, size=2):
    """A process."""


class Question(Symmetric, size=1):
    """A question."""


class Answer(Symmetric, size=1):
    """An answer."""


class Talk(Spec):
    """Questions are answered over other links."""

    answered: set[Process]
    questions: PerfectLinks[Process, Question]
    answers: PerfectLinks[Process, Answer]

    @init
    def start(self) -> None:
        self.answered = set()
        self.questions = PerfectLinks(Process, deliver=self.asked)
        self.answers = PerfectLinks(Process, self.heard)

    @action
    def ask(self, p: Process, q: Process, m: Question) -> None:
        require(p != q and p not in self.answered)
        self.questions.send(p, q, m)

    def asked(self, p: Process, q: Process, m: Question) -> None:
        self.answers.send(p, q, oneof(a for a in Answer))

    def heard(self, p: Process, q: Process, a: Answer) -> None:
        self.answered.add(p)

    @invariant
    def no_answer(self) -> bool:
        return len(self.answered) == 0
'''


def lower_source(folder: Path, text: str, **parameters: str) -> LoadedSpec:
    path = folder / "talk.py"
    path.write_text(text, encoding="utf-8")
    loaded = load_spec_file(path, parameters, shown="talk.py")
    return lower(loaded, loaded.main_spec().name)


def program_of(spec: LoadedSpec) -> Program:
    return Program(spec.module, spec.spec_class, spec.classes, spec.domains, spec.components)


def first_diagnostic(folder: Path, text: str) -> Diagnostic:
    with pytest.raises(ModelcheckError) as raised:
        lower_source(folder, text)
    return raised.value.diagnostics[0]


def test_each_instance_of_a_component_has_its_own_state(tmp_path: Path) -> None:
    module = lower_source(tmp_path, TWO_LINKS).module
    assert [each.name for each in module.fields] == ["answered", "questions.net", "answers.net"]
    assert [each.name for each in module.actions] == [
        "ask",
        "questions.receive",
        "answers.receive",
    ]


def test_a_helper_of_a_component_is_named_by_its_attribute_path(tmp_path: Path) -> None:
    module = lower_source(tmp_path, TWO_LINKS).module
    helpers = [each.name for each in transitive_callees([each.function for each in module.actions])]
    assert helpers == ["questions.send", "asked", "answers.send", "heard"]


def test_a_trace_includes_component_actions_which_can_be_debugged(tmp_path: Path) -> None:
    program = program_of(lower_source(tmp_path, TWO_LINKS))
    (result,) = explore(program, Options()).properties[:1]
    assert isinstance(result.verdict, Violated)
    trace = result.verdict.trace
    taken = [step.action for step in trace.steps]
    assert taken == [None, "ask", "questions.receive", "answers.receive"]
    entry = prepare_step(program, trace, 2)
    assert isinstance(entry, DebugCall)
    assert "questions=PerfectLinks(" in repr(entry.instance)
    entry.context.run(entry.method, *entry.arguments)
    assert entry.state() == trace.steps[2].state


def test_loading_a_spec_does_not_modify_the_component_library(tmp_path: Path) -> None:
    before = {name: each for name, each in sys.modules.items() if "components" in name}
    spec = lower_source(tmp_path, TWO_LINKS)
    assert {name: each for name, each in sys.modules.items() if "components" in name} == before
    assert spec.components[0].cls is not modelcheck.components.PerfectLinks
    assert spec.components[0].cls.__name__ == "PerfectLinks"


def test_the_components_of_the_library_are_sources_of_a_spec(tmp_path: Path) -> None:
    assert "modelcheck/components/links.py" in lower_source(tmp_path, TWO_LINKS).sources


@pytest.mark.parametrize(("given", "crashes"), [({}, 1), ({"MOST": "2"}, 2)])
def test_a_component_may_be_given_a_parameter(
    tmp_path: Path, given: dict[str, str], crashes: int
) -> None:
    text = (
        TWO_LINKS.partition("class Question")[0].replace(
            "FairLossLinks, PerfectLinks", "CrashFaults"
        )
        + '''
class Talk(Spec):
    """Processes crash."""

    faults: CrashFaults[Process]

    @init
    def start(self) -> None:
        self.faults = CrashFaults(MOST, stop=self.stopped)

    def stopped(self, p: Process) -> None:
        require(not self.faults.is_up(p))

    @invariant
    def few(self) -> bool:
        return len(self.faults.crashed) <= 2
'''
    )
    result = explore(program_of(lower_source(tmp_path, text, **given)), Options())
    assert result.statistics.depth == crashes


CRASHES = '''
from __future__ import annotations
from typing import Final
from modelcheck.components import CrashFaults, PerfectLinks
from modelcheck.lang import Spec, Symmetric, action, cover, init, require

MOST: Final[int] = 1


class Process(Symmetric, size=2):
    """A process."""


class Message(Symmetric, size=1):
    """A message."""


class Talk(Spec):
    """What has been sent is lost in a crash."""

    links: PerfectLinks[Process, Message]
    faults: CrashFaults[Process]

    @init
    def start(self) -> None:
        self.links = PerfectLinks(Process, deliver=self.heard)
        self.faults = CrashFaults(MOST, stop=self.links.lose_some)

    @action
    def say(self, p: Process, m: Message) -> None:
        require(m not in self.links.net[p][p] and self.faults.is_up(p))
        self.links.send_to_all(p, m)

    def heard(self, p: Process, q: Process, m: Message) -> None:
        require(self.faults.is_up(p))

    @cover
    def lost(self, p: Process, q: Process) -> bool:
        return not self.faults.is_up(p) and self.links.pending() == {q} and p != q
'''


def test_a_component_may_be_passed_a_method_of_another(tmp_path: Path) -> None:
    result = explore(program_of(lower_source(tmp_path, CRASHES)), Options())
    (lost,) = result.covers
    assert lost.witness is not None
    assert [step.action for step in lost.witness.steps] == [None, "say", "faults.crash"]
    assert len(lost.witness.steps[-1].choices) == 2


@pytest.mark.thorough
def test_components_may_be_declared_in_the_reverse_order_of_construction(tmp_path: Path) -> None:
    links, faults = (
        "    links: PerfectLinks[Process, Message]\n",
        "    faults: CrashFaults[Process]\n",
    )
    history = "        self.history = BroadcastHistory(Process, is_correct=self.faults.is_up)\n"
    text = (
        CRASHES.replace(
            links + faults, f"    history: BroadcastHistory[Process, int]\n{faults}{links}"
        )
        .replace(LOSES, LOSES + history)
        .replace("\nMOST", "from modelcheck.guarantees import BroadcastHistory\n\nMOST")
    )
    components = lower_source(tmp_path, text).components
    assert {each.path for each in components} == {"history", "faults", "links"}


LINKS_CONSTRUCTION = "        self.links = PerfectLinks(Process, deliver=self.heard)\n"
LOSES = "stop=self.links.lose_some)\n"


@pytest.mark.parametrize(
    "text",
    [
        CRASHES.replace(LINKS_CONSTRUCTION, "").replace(LOSES, LOSES + LINKS_CONSTRUCTION),
        CRASHES.replace(LOSES, "stop=self.links.lose_all)\n"),
    ],
)
def test_a_callback_must_be_a_method_of_an_already_constructed_component(
    tmp_path: Path, text: str
) -> None:
    result = first_diagnostic(tmp_path, text)
    assert (result.code, result.span.path) == ("MC291", "talk.py")
    assert result.message.endswith(
        "is not a method of this class, or of a component constructed earlier"
    )


def test_an_error_in_a_callback_is_reported_with_the_line_of_the_spec(tmp_path: Path) -> None:
    text = TWO_LINKS.replace("        self.answered.add(p)\n", '        fail("an answer")\n')
    result = explore(program_of(lower_source(tmp_path, text)), Options())
    (raised,) = (each for each in result.properties if each.name == "evaluation")
    assert isinstance(raised.verdict, Violated)
    line = text.splitlines().index('        fail("an answer")') + 1
    assert raised.verdict.trace.steps[-1].error == f"an answer (line {line})"


@pytest.mark.parametrize("call", ["send(p, p, m)", "multicast(p, {q, p}, m)"])
def test_a_component_call_that_always_fails_is_rejected_at_its_line(
    tmp_path: Path, call: str
) -> None:
    text = TWO_LINKS.replace("PerfectLinks", "PeerLinks").replace("send(p, q, m)", call)
    result = first_diagnostic(tmp_path, text)
    line = text.splitlines().index(f"        self.questions.{call}") + 1
    assert (result.code, result.span.path, result.span.line) == ("MC295", "talk.py", line)
    assert result.message == f"`self.questions.{call}` always fails: a process sends to itself"


def test_a_component_call_that_sometimes_fails_is_an_evaluation_error(tmp_path: Path) -> None:
    text = TWO_LINKS.replace("PerfectLinks", "PeerLinks").replace("p != q and p", "p")
    result = explore(program_of(lower_source(tmp_path, text)), Options())
    (raised,) = (each for each in result.properties if each.name == "evaluation")
    assert isinstance(raised.verdict, Violated)
    line = text.splitlines().index("        self.questions.send(p, q, m)") + 1
    assert raised.verdict.trace.steps[-1].error == f"a process sends to itself (line {line})"


def test_a_call_with_a_separate_choice_per_argument_is_accepted(tmp_path: Path) -> None:
    text = TWO_LINKS.replace("PerfectLinks", "PeerLinks")
    anybody = "oneof(r for r in Process)"
    text = text.replace("self.questions.send(p, q, ", f"self.questions.send({anybody}, {anybody}, ")
    assert lower_source(tmp_path, text).module.actions


def test_send_to_all_on_peer_links_skips_the_sender(tmp_path: Path) -> None:
    text = TWO_LINKS.replace("PerfectLinks", "PeerLinks").replace("p != q and p", "p")
    text = text.replace("self.questions.send(p, q, m)", "self.questions.send_to_all(p, m)")
    result = explore(program_of(lower_source(tmp_path, text)), Options())
    taken = {each.name for each in result.properties if isinstance(each.verdict, Violated)}
    assert taken == {"no_answer"}


CONSTRUCTION = "self.answers = PerfectLinks(Process, self.heard)"
DECLARED = "answers: PerfectLinks[Process, Answer]"


@pytest.mark.mostly_thorough
@pytest.mark.parametrize(
    ("old", "new", "code", "expected"),
    [
        (
            CONSTRUCTION,
            "self.answers = PerfectLinks(Process)",
            "MC219",
            "missing the argument `deliver`",
        ),
        (
            CONSTRUCTION,
            "self.answers = PerfectLinks(Process, deliver=self.asked)",
            "MC291",
            "(Process",
        ),
        (
            CONSTRUCTION,
            "self.answers = PerfectLinks(Answer, self.heard)",
            "MC291",
            "is given `Answer`",
        ),
        (
            CONSTRUCTION,
            "self.answers = FairLossLinks(Process, self.heard)",
            "MC290",
            "is not a `Perfect",
        ),
        (
            CONSTRUCTION,
            f"{CONSTRUCTION}\n        {CONSTRUCTION}",
            "MC290",
            "another statement constructs it",
        ),
        (CONSTRUCTION, f"if MOST > 0:\n            {CONSTRUCTION}", "MC290", "has no statement"),
        ("self.answers.send(p, q, ", "self.answers.post(p, q, ", "MC146", "no field `post`"),
        ("self.answers.send(p, q, ", "self.answers.send(p, ", "MC210", "expected Process"),
        ("self.answered.add(p)", "self.answers.net = {}", "MC294", "belongs to a component"),
        ("self.answered.add(p)", "self.answers.receive(q, p, a); " * 70, "MC123", "too large"),
        ("len(self.answered) == 0", "self.answers == self.answers", "MC292", "as a value"),
    ],
)
def test_misuse_of_a_component_is_rejected_at_the_users_line(
    tmp_path: Path, old: str, new: str, code: str, expected: str
) -> None:
    result = first_diagnostic(tmp_path, TWO_LINKS.replace(old, new))
    assert (result.code, result.span.path) == (code, "talk.py")
    assert expected in result.message


def test_a_variant_that_reconstructs_a_component_after_super_gets_a_hint(
    tmp_path: Path,
) -> None:
    start = (
        "    @init\n    def start(self) -> None:\n   "
        f"     super().start()\n        {CONSTRUCTION}\n"
    )
    path = tmp_path / "talk.py"
    path.write_text(f"{TWO_LINKS}\n\nclass Variant(Talk):\n{start}", encoding="utf-8")
    with pytest.raises(ModelcheckError) as raised:
        lower(load_spec_file(path, {}, shown="talk.py"), "Variant")
    (result,) = raised.value.diagnostics
    assert result.code == "MC290"
    assert TWO_LINKS.splitlines()[result.span.line - 1].strip() == CONSTRUCTION
    assert result.help.startswith("`Variant` constructs another one: remove the `super()` call")


def test_a_library_component_needs_no_bounds(tmp_path: Path) -> None:
    fields = lower_source(tmp_path, TWO_LINKS.replace("PerfectLinks", "FifoLinks")).module.fields
    assert "answers.queues" in [each.name for each in fields]


CUSTOM_COMPONENT = '''
from __future__ import annotations
from collections.abc import Callable
from typing import Generic, TypeVar
from modelcheck.lang import Component, Elements, Spec, Symmetric, action, cover, init, require

P = TypeVar("P")


class Process(Symmetric, size=2):
    """A process."""


class Roll(Component, Generic[P]):
    """Who is there."""

    processes: Elements[P]
    there: set[P]

    def __init__(self, processes: Elements[P]) -> None:
        self.processes = processes
        self.there = set()

    @action
    def come(self, p: P) -> None:
        require(p not in self.there)
        self.there.add(p)


class Talk(Spec):
    """Processes come."""

    roll: Roll[Process]

    @init
    def start(self) -> None:
        self.roll = Roll(Process)
'''


@pytest.mark.parametrize(
    ("old", "new", "code"),
    [
        ("        self.processes = processes\n", "", "MC293"),
        ("        self.there = set()\n", "", "MC194"),
        ("    @action\n    def come", "    @init\n    def come", "MC293"),
        ("    there: set[P]\n", "    there: set[P]\n    inner: Roll[P]\n", "MC290"),
        (
            "    there: set[P]\n\n    def __init__(self, processes: Elements[P]) -> None:\n",
            (
                "    there: set[P]\n    inner: Roll[P]\n\n"
                "    def __init__(self, processes: Elements[P]) -> None:\n"
                "        self.inner = Roll(processes)\n"
            ),
            "MC293",
        ),
        ("        self.there.add(p)\n", "        self.processes = Process\n", "MC294"),
        ("        self.there.add(p)\n", "        self.there.append(p)\n", "MC139"),
    ],
)
def test_an_invalid_component_is_rejected(tmp_path: Path, old: str, new: str, code: str) -> None:
    assert lower_source(tmp_path, CUSTOM_COMPONENT).module.actions
    assert old in CUSTOM_COMPONENT
    assert first_diagnostic(tmp_path, CUSTOM_COMPONENT.replace(old, new)).code == code


def test_the_loss_actions_of_components_are_faults(tmp_path: Path) -> None:
    module = lower_source(tmp_path, TWO_LINKS.replace("PerfectLinks", "FairLossLinks")).module
    lossy = ["questions.lose", "answers.lose"]
    assert [each.name for each in module.actions if each.fault] == lossy
