"""The compiler repeats no work, and gives a spec the IR and the validity of the releases."""

from dataclasses import replace
from pathlib import Path
from unittest.mock import Mock

import pytest

from modelcheck.cli.main import run
from modelcheck.compiler import hidden_limits, pipeline, retries, tiers
from modelcheck.compiler.accelerator import compile_accelerator
from modelcheck.compiler.options import CompileOptions
from modelcheck.compiler.release_history import Fallback
from modelcheck.compiler.tiers import select_tier
from modelcheck.ir.digest import module_digest
from modelcheck.loader.spec_file import load_spec_file
from modelcheck.report.notes import PythonTierNote
from modelcheck.results.verdict import Limits
from modelcheck.runner.spec_loading import Target
from modelcheck.runner.spec_runner import SpecContext, SpecRun
from modelcheck.runner.speculation import Speculation
from modelcheck.semantics.interpreter.environment import HeldReference, Misspeculation
from modelcheck.source.diagnostic import SpecError

SPEC = """
from modelcheck import Spec, action, invariant

class Full(Exception):
    pass

class Cache(Spec):
    entries: dict[int, int] = {}
    text: str = "1"

    @action
    def put(self, flag: bool):
        self.entries[int(flag)] = int(self.text)
        try:
            if len(self.entries) > 1:
                raise Full
        except Full:
            del self.entries[next(iter(self.entries))]

    @invariant
    def is_small(self):
        return len(self.entries) < 2
"""


def test_a_spec_and_its_accelerator_are_lowered_once(monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr(pipeline, "LoweringContext", rounds := Mock(wraps=pipeline.LoweringContext))
    monkeypatch.setattr(hidden_limits, "LoweringContext", rounds)
    text = SPEC.replace("int(self.text)", "1")
    spec = select_tier(load_spec_file(Path("cache.py"), {}, text=text), "Cache")
    assert compile_accelerator(spec).module == compile_accelerator(spec).module
    assert rounds.call_count == 1


def test_an_accelerator_that_shares_bodies_has_complete_string_tables() -> None:
    file = load_spec_file(Path("cache.py"), {}, text=SPEC)
    limited = select_tier(file, "Cache").order_limits
    assert limited is not None
    assert limited.fails_only_order_checks
    separate = pipeline.lower_for_accelerator(replace(limited, draft=None), "Cache")
    assert pipeline.lower_for_accelerator(limited, "Cache").module == separate.module


@pytest.mark.parametrize(("restart", "lowerings"), [(HeldReference, 1), (Misspeculation, 2)])
@pytest.mark.usefixtures("without_order_presumption")
def test_a_restart_repeats_a_failed_lowering_only_on_other_presumptions(
    restart: type[Exception], lowerings: int, monkeypatch: pytest.MonkeyPatch
) -> None:
    monkeypatch.setattr(tiers, "try_lower", lower := Mock(wraps=pipeline.try_lower))
    file = load_spec_file(path := Path("cache.py"), {}, text=SPEC)
    context = SpecContext(Target(path, None), (), file, file.main_spec(), Limits(), 0, None)
    speculation, specs = Speculation(), []
    for _ in range(2):
        with speculation.attempt(context) as presumed:
            specs.append(SpecRun(presumed).spec.loaded)
            raise restart
    assert lower.call_count == lowerings
    assert specs[0].reasons == specs[1].reasons != ()
    assert specs[0].spec_class is not specs[1].spec_class


TABLE = """
from contextlib import suppress
from modelcheck import Spec, action

class Table(Spec):
    entries: dict[int, int] = {}
    size: int = 0

    @action
    def step(self):
"""
ITEMS = "self.size = len(sorted(self.entries.items()))"
NEW_FORM = "with suppress(KeyError): self.size = self.entries[0]"
MISTAKE = "self.size = int(self.size == 'one')"


def compile_table(*statements: str) -> pipeline.LoadedSpec:
    text = TABLE + "".join(f"        {statement}\n" for statement in statements)
    return select_tier(load_spec_file(Path("table.py"), {}, text=text), "Table")


@pytest.mark.parametrize(
    ("statements", "digest"),
    [
        ([ITEMS], "cc7dffcd8a95d7a7"),
        ([ITEMS, NEW_FORM], "d99b69b61e3afa99"),
        ([NEW_FORM, ITEMS], "552f1c584d9b81e3"),
    ],
)
def test_a_construct_with_two_lowerings_has_its_released_digest(
    statements: list[str], digest: str
) -> None:
    spec = compile_table(*statements)
    assert module_digest(spec.module).startswith(digest)  # from release 0.4.0
    assert spec.is_newly_compiled == (NEW_FORM in statements)


@pytest.mark.parametrize(
    "statements", [[MISTAKE, NEW_FORM], [ITEMS, MISTAKE], [NEW_FORM, "self.size = missing"]]
)
def test_a_mistake_that_needs_no_new_form_rejects_the_spec(statements: list[str]) -> None:
    with pytest.raises(SpecError):
        compile_table(*statements)


def test_a_mistake_that_a_new_form_reveals_is_a_note() -> None:
    spec = compile_table(f"with suppress(KeyError): {MISTAKE}")
    assert [reason.code for reason in spec.reasons] == ["MC212"]


CLUSTER = """
from contextlib import suppress
from dataclasses import dataclass
from typing import Literal
from modelcheck import Spec, action, invariant

@dataclass
class Node:
    term: int = 0

    def __post_init__(self):
        self.term += 1

class Cluster(Spec):
    first: Node = Node()
    second: Node = Node()
    role: Literal["leader", "follower"] = "follower"
    votes: dict[int, int] = {}
    size: int = 0

    def declared(self) -> int:
        return len([vote for vote in self.ballots().get(0, ())])

    def inferred(self):
        return len([vote for vote in self.ballots().get(0, ())])

    def ballots(self) -> dict[int, set[int]]:
        return {0: {1}}

    @action
    def elect(self):
        self.size = self.declared() + self.inferred()
        with suppress(KeyError):
            self.size = self.votes[0]
        self.role = "leader"

    @invariant
    def is_safe(self):
        return CLAIM
"""


def compile_cluster(claim: str, text: str = CLUSTER) -> pipeline.LoadedSpec:
    file = load_spec_file(Path("cluster.py"), {}, text=text.replace("CLAIM", claim))
    return select_tier(file, "Cluster")


@pytest.mark.parametrize("operand", ["self.size", "self.declared()"])
def test_new_forms_elsewhere_do_not_excuse_a_mistake(operand: str) -> None:
    with pytest.raises(SpecError):  # as in release 0.4.0
        compile_cluster(f"{operand} != 'leeder'")


@pytest.mark.mostly_thorough
@pytest.mark.parametrize("operand", ["self.first.term", "self.second.term", "self.inferred()"])
def test_a_mistake_about_a_type_from_a_new_form_is_a_note(operand: str) -> None:
    spec = compile_cluster(f"{operand} != 'leeder'")  # Release 0.4.0 runs it.
    assert [reason.code for reason in spec.reasons] == ["MC212"]


def test_a_generic_class_does_not_excuse_a_mistake_elsewhere() -> None:
    text = CLUSTER.replace("import Literal", "import Generic, Literal, TypeVar")
    text = text.replace("@dataclass\nclass Node:", "T = TypeVar('T')\nclass Node(Generic[T]):")
    text = text.replace("term: int = 0", "").replace("post_init", "init").replace("+= 1", "= 1")
    with pytest.raises(SpecError, match="never equal"):
        compile_cluster("self.size != 'leeder'", text.replace(": Node", ": Node[int]"))


def test_a_possible_mistake_comes_first_in_the_note() -> None:
    text = CLUSTER.replace('self.role = "leader"', "self.size = len(bytearray(self.size))")
    spec = compile_cluster("self.first.term != 'leeder'", text)
    assert len(spec.reasons) > 1
    assert "MC212" in PythonTierNote.from_reasons(spec.reasons).blockers[0]


@pytest.mark.thorough
def test_an_ignored_annotation_makes_no_comparison_look_like_a_mistake() -> None:
    helper = "def is_size(self, size: int) -> bool:\n        return self.size == size\n\n    "
    text = CLUSTER.replace("@invariant", helper + "@invariant")
    spec = compile_cluster("self.is_size(self.first)", text)
    assert [reason.code for reason in spec.reasons] == ["MC210"]


REBOUND_LIST = """
from dataclasses import dataclass
from modelcheck import Spec, action

@dataclass
class Node:
    term: int = 0

class Cluster(Spec):
    nodes: list[Node] = [Node()]
    size: int = 0

    def count(self) -> int:
        nodes = list(self.nodes)
        nodes = [Node() for _ in nodes]
        nodes[0].term = 1
        return len(nodes)

    @action
    def step(self):
        self.size = 1 + self.count()
"""


def test_a_helper_that_only_seems_to_mutate_has_its_released_digest() -> None:
    spec = compile_cluster("", REBOUND_LIST)
    assert module_digest(spec.module).startswith("bf1f14feac2c88df")  # from release 0.4.0


def test_hidden_limits_are_found_once_despite_a_retry(monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr(hidden_limits, "_limits_from_recovery", search := Mock(return_value=[]))
    spec = compile_table("keys: list[int] = {1}", "self.size = len(bytearray(self.size))")
    assert len(spec.reasons) == 1  # The retry has removed the first limit.
    assert search.call_count == 1


def test_there_is_no_retry_without_a_suspect_annotation(monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr(pipeline, "attempt", attempt := Mock(wraps=pipeline.attempt))
    assert compile_table("self.size = self.entries").reasons
    assert attempt.call_count == 1


@pytest.mark.thorough
def test_dict_shapes_are_retried_before_fallbacks_and_those_before_annotations(monkeypatch) -> None:
    monkeypatch.setattr(pipeline, "attempt", attempt := Mock(wraps=pipeline.attempt))
    message = "message = {'kind': 'ack', 'term': 1}; self.size = message['term']"
    assert not compile_table(message, ITEMS, "keys: list[int] = {1}").reasons
    tried = [call.args[2] for call in attempt.call_args_list]
    assert [
        (x.dict_records.is_inferred, x.fallback, bool(x.ignored_annotations)) for x in tried
    ] == [
        (False, Fallback.NONE, False),
        (True, Fallback.NONE, False),
        (False, Fallback.CONVERSIONS, False),
        (True, Fallback.CONVERSIONS, False),
        (False, Fallback.STRINGS, True),
        (True, Fallback.STRINGS, True),
    ]


def test_presuming_strings_keeps_the_inferred_types(monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr(retries, "Inference", starts := Mock(wraps=retries.Inference))
    text = TABLE + "        self.size = len('%d' % self.size)\n"
    file = load_spec_file(Path("table.py"), {}, text=text)
    assert pipeline.lower(
        file, "Table", CompileOptions(presumed_integers=frozenset({0}))
    ).is_speculative
    assert starts.call_count == 1


BOUNDED_ALIAS = """
from typing import Annotated
from annotated_types import Interval
from modelcheck import *
T = Annotated[int, Interval(ge=0, le=1)]
class Base(Spec):
    n: int = 0
    @process
    def count(self):
        k: T = 0
        yield "a"
        k += 2
        yield "b"
        self.n = k
"""
UNBOUNDED_ALIAS = """
from modelcheck import *
from base import Base
T = list[int]
class S(Base):
    up: set[int] = {1}
    @process
    def other(self):
        x: T = self.up - {2}
        yield "c"
        self.n = len(x)
    @invariant
    def ok(self):
        return self.n < 5
"""


@pytest.mark.thorough
@pytest.mark.parametrize("local", ["k: T", "k: 'T'"])
def test_an_ignored_annotation_leaves_the_bound_of_its_namesake(tmp_path, capsys, local) -> None:
    (tmp_path / "base.py").write_text(BOUNDED_ALIAS.replace("k: T", local), "utf-8")
    (tmp_path / "s.py").write_text(UNBOUNDED_ALIAS, "utf-8")
    run(["check", str(tmp_path / "s.py"), "--cross-check", "off"])
    assert "violated: evaluation" in capsys.readouterr().out
