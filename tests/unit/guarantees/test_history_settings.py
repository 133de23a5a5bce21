"""Multicast, Byzantine senders, clients and recovery: verdicts and explanations on every engine."""

from __future__ import annotations

from functools import cache
from pathlib import Path

import pytest
from support.engines import explore_native
from support.python_tier import violations

from modelcheck import check
from modelcheck.cli.main import run
from modelcheck.compiler.pipeline import lower
from modelcheck.compiler.python_tier.declare import declare
from modelcheck.engines.options import Options, OptLevel
from modelcheck.ir.digest import module_digest
from modelcheck.loader.spec_file import LoadedFile, load_spec_file
from modelcheck.runner.drivers.python import explore
from modelcheck.runner.spec_loading import build_program
from modelcheck.source.diagnostic import SpecError

HEAD = """\
from modelcheck import *
from modelcheck.guarantees import *

class S(Spec):
    position: int = 0
    down: set[int] = set()
    @init
    def start(self) -> None:
        self.h = {history}is_correct=lambda p: p not in self.down)
    @final
    def done(self) -> bool:
        return True
    @action(fair="weak")
    def step(self) -> None:
        require(self.position < {count})
        self.position += 1
"""
MULTICAST = "MulticastHistory[int, int](range(3), "
BYZANTINE = "ByzantineBroadcastHistory[int, int](range(3), "
RESTART = "broadcast(0, 7); deliver(0, 7); -1; +1"

# A script has one event a step; `-1` crashes process 1, and `+1` restarts it.
CASES = {
    "cycle": (
        MULTICAST,
        (
            "multicast(0, 0, {0, 1}); multicast(1, 1, {1, 2}); multicast(2, 2, {2, 0}); "
            "deliver(0, 0); deliver(0, 2); deliver(1, 1); deliver(1, 0); deliver(2, 2); "
            "deliver(2, 1)"
        ),
        {"global_order": "process 0 delivered message 0 (step 4) before message 2 (step 5)"},
    ),
    "chain through another process": (
        MULTICAST,
        (
            "multicast(0, 0, (2,)); multicast(0, 1, [1]); deliver(1, 1); multicast(1, 2, {2}); "
            "deliver(2, 2); deliver(2, 0)"
        ),
        {"causal_order": "process 2 delivered message 2 (step 5) before message 0"},
    ),
    "no destination": (
        MULTICAST + "open_group=True, ",
        "submit_to('ann', 0, {1}); deliver(1, 0); deliver(2, 0)",
        {"no_creation": "process 2 delivered message 0 (step 3), but is not a destination"},
    ),
    "client": (
        "BroadcastHistory[int, int](range(1), open_group=True, ",
        "submit(0, 1); submit(0, 2); deliver(0, 2)",
        {
            "validity": "message 1 (step 1) was submitted, but process 0, which is correct, never",
            "fifo_order": "delivered message 2 (step 3) before message 1",
            "causal_order": "delivered message 2 (step 3) before message 1",
        },
    ),
    "excused": ("BroadcastHistory[int, int](range(2), ", RESTART, {}),
    "recovered": (
        "BroadcastHistory[int, int](range(2), recovers=True, ",
        RESTART,
        dict.fromkeys(("validity", "agreement", "uniform_agreement"), "process 1, which is"),
    ),
    "undecided": (
        "ConsensusHistory[int, int](range(2), recovers=True, ",
        "submit('ann', 7); decide(0, 7); -1; +1",
        {"termination": "process 1, which is correct, never decides"},
    ),
    "traitor": (BYZANTINE, "-0; deliver(1, 7, 0); deliver(2, 7, 0)", {}),
    "equivocation": (
        BYZANTINE,
        "-0; deliver(1, 7, 0, 1); deliver(2, 8, 0, 1); deliver(2, 7, 0, 1); deliver(1, 7, 0)",
        {
            "consistency": "in instance 1 (step 2), but process 2 delivered message 8",
            "no_duplication": "and then message 7 (step 4) for the same broadcast",
            "totality": "message 7 from process 0 (step 5), but process 2, which is correct, never",
        },
    ),
    "forgery": (
        BYZANTINE,
        "-0; broadcast(None, 7); deliver(1, 8, None); deliver(2, 8, None)",
        {
            "integrity": "message 8 from the sender (step 3), which is correct and had not",
            "validity": "the sender, which is correct, broadcast message 7 (step 2), but process",
        },
    ),
}


def source(history: str, script: str) -> str:
    calls = {"-": "down.add({})", "+": "down.remove({})"}
    events = [
        calls[event[0]].format(event[1]) if event[0] in calls else f"h.{event}"
        for event in script.split("; ")
    ]
    return HEAD.format(history=history, count=len(events)) + "".join(
        f"        if self.position == {step}: self.{event}\n"
        for step, event in enumerate(events, 1)
    )


@cache
def loaded(case: str) -> LoadedFile:
    text = source(*CASES[case][:2])
    return load_spec_file(Path("spec.py"), {"History.promises": "classify"}, text=text)


@pytest.mark.thorough
@pytest.mark.parametrize("case", CASES)
def test_a_scripted_run_violates_exactly_its_guarantees_and_says_why(
    case: str, tmp_path: Path
) -> None:
    history, script, expected = CASES[case]
    (path := tmp_path / "spec.py").write_text(source(history, script))
    result = check(
        path, parameters={"History.promises": "classify"}, keep_going=True, engine="python"
    )
    found = {
        name.removeprefix("h."): claim.explanation
        for name, claim in result.claims.items()
        if claim.verdict == "violated"
    }
    assert found.keys() == expected.keys()
    assert all(text in str(found[name]) for name, text in expected.items()), found


@pytest.mark.thorough
@pytest.mark.parametrize("case", ["cycle", "no destination", "equivocation"])
def test_the_native_engine_and_the_python_tier_agree(case: str) -> None:
    options = Options(keep_going=True)
    native = explore_native(build_program(lower(loaded(case), "S")), options, 1, (OptLevel.NONE,))
    declared = explore(build_program(declare(loaded(case), "S")), options)
    expected = {f"h.{name}" for name in CASES[case][2]}
    assert {*violations(native)} == {*violations(declared)} == expected


@pytest.mark.thorough
def test_a_subclass_with_its_own_constructor_gains_no_fields() -> None:
    own = """
class Own(BroadcastHistory[int, int]):
    def __init__(self, processes, promises, is_correct):
        self.processes = processes
        self.promises = promises
        self.is_correct = is_correct
        super().__init__(processes, promises, is_correct)
"""
    file = load_spec_file(Path("spec.py"), {}, text=source("Own(range(2), (), ", RESTART) + own)
    assert not {"h.recovers", "h.open_group"} & {f.name for f in declare(file, "S").module.fields}


@pytest.mark.parametrize(
    ("history", "script", "digest"),
    [
        (
            (
                "BroadcastHistory[int, int](range(2), ('no_creation', 'no_duplication', "
                "'validity', 'agreement', 'uniform_agreement', 'fifo_order', 'causal_order', "
                "'pairwise_total_order', 'total_order'), "
            ),
            RESTART,
            "019eb632a5e4",
        ),
        (
            (
                "ConsensusHistory[int, int](range(2), ('validity', 'integrity', 'agreement', "
                "'uniform_agreement', 'termination'), "
            ),
            "propose(0, 7); decide(0, 7); -1",
            "95ddb561bc74",
        ),
    ],
    ids=["broadcast", "consensus"],
)
def test_the_released_promises_keep_the_digest_that_stores_have(
    history: str, script: str, digest: str
) -> None:
    file = load_spec_file(Path("spec.py"), {}, text=source(history, script))
    assert module_digest(lower(file, "S").module)[:12] == digest


@pytest.mark.thorough
@pytest.mark.parametrize(
    ("promises", "digest"),
    [("all", "ccd321db2b34"), ("finite", "1d0336dde80c"), ("extended", "39a221de9af3")],
)
def test_the_released_sets_of_promises_keep_their_digest(promises: str, digest: str) -> None:
    text = source("BroadcastHistory[int, int](range(2), ", RESTART)
    file = load_spec_file(Path("spec.py"), {"History.promises": promises}, text=text)
    assert module_digest(lower(file, "S").module)[:12] == digest


def subclassed(members: str, tmp_path: Path, *, extra: str = "") -> Path:
    """Write a spec in which one process delivers, and whose history has these members."""
    own = (
        "from collections.abc import Callable\nfrom modelcheck.lang import Elements\n"
        f"class N(Symmetric, size=1): ...\nclass Own(BroadcastHistory[N, int]):{members}"
    )
    text = HEAD.format(history="Own(N, ('validity',), ", count=1) + (
        "        for p in N: self.h.deliver(p, 7)\n"
    )
    text = text.replace("set[int] = set()", f"set[int] = set(){extra}")
    (path := tmp_path / "spec.py").write_text(text.replace("p not in self.down", "True") + own)
    return path


@pytest.mark.thorough
@pytest.mark.parametrize("name", ["uniform_total_order", "global_order"])
def test_a_subclass_keeps_a_claim_whose_name_a_later_release_took(name: str, tmp_path: Path):
    path = subclassed(f"\n    @invariant\n    def {name}(self) -> bool: return False", tmp_path)
    assert check(path, engine="python").claims[f"h.{name}"].verdict == "violated"


@pytest.mark.thorough
def test_a_subclass_may_extend_a_formula_in_the_python_tier(tmp_path: Path):
    members = """
    @temporal
    def validity(self, sender: N, process: N) -> Formula:
        return super().validity(sender, process)
"""
    path = subclassed(members, tmp_path, extra="\n    weight: float = 0.5")
    assert check(path).claims["h.validity"].verdict == "holds"


@pytest.mark.thorough
def test_a_call_of_the_inherited_constructor_is_named_as_what_cannot_be_compiled(tmp_path: Path):
    members = """
    def __init__(self, processes: Elements[N], promises: tuple, is_correct: Callable[[N], bool]):
        self.processes = processes
        self.promises = promises
        self.is_correct = is_correct
        super().__init__(processes, promises, is_correct)
"""
    with pytest.raises(SpecError) as error:
        lower(load_spec_file(subclassed(members, tmp_path), {}), "S")
    assert error.value.diagnostics[0].code == "MC155"


@pytest.mark.thorough
@pytest.mark.parametrize("destinations", ["range(2)", "{0: 0, 1: 0}", "iter([0, 1])"])
def test_destinations_may_be_any_iterable(destinations: str, tmp_path: Path):
    script = f"multicast(0, 7, {destinations}); deliver(0, 7)"
    (path := tmp_path / "spec.py").write_text(source(MULTICAST + "('validity',), ", script))
    claim = check(path, engine="python").claims["h.validity"]
    assert claim.verdict == "violated"
    assert "iter" in destinations or "but process 1, which is also" in str(claim.explanation)


# Cachin et al., modules 3.11, 3.12 and 6.2; a trivial guarantee names nothing.
@pytest.mark.thorough
@pytest.mark.parametrize(
    ("history", "script", "name"),
    [
        (
            "BroadcastHistory[int, int](range(3), ",
            (
                "broadcast(0, 0); broadcast(1, 1); deliver(0, 0); deliver(0, 1); -0; "
                "deliver(1, 1); deliver(1, 0); deliver(2, 1); deliver(2, 0)"
            ),
            "uniform reliable, totally ordered; not uniformly ordered",
        ),
        (
            "BroadcastHistory[int, int](range(2), ",
            "broadcast(0, 0); deliver(0, 0); deliver(1, 0); -0",
            "uniform reliable; validity not tested",  # the only sender always crashes
        ),
        (
            MULTICAST,
            "multicast(0, 0, {2}); multicast(1, 1, {2}); deliver(2, 0); deliver(2, 1); -0",
            "uniform reliable",
        ),
        (MULTICAST, CASES["cycle"][1], "reliable; not globally ordered"),
        (
            BYZANTINE,
            (
                "-0; deliver(1, 7, 0); deliver(2, 7, 0); "
                "broadcast(1, 8); deliver(1, 8, 1); deliver(2, 8, 1)"
            ),
            "Byzantine reliable",
        ),
        (
            BYZANTINE,
            "-0; deliver(1, 7, 0); deliver(2, 7, 0); deliver(1, 8, 0)",
            "not Byzantine consistent (violates no_duplication, consistency)",
        ),
        (CASES["recovered"][0], RESTART, "not best-effort (violates validity)"),
    ],
    ids=["order", "one message", "one receiver", "cycle", "traitor", "equivocation", "recovery"],
)
def test_a_scripted_run_gets_its_textbook_name(history, script, name, tmp_path: Path, capfd):
    (path := tmp_path / "spec.py").write_text(source(history, script))
    run(["classify", str(path), "--quiet", "--engine=python", "--cross-check=off"])
    assert capfd.readouterr().out == f"S: {name}\n"


@pytest.mark.thorough
def test_a_history_adds_no_states_on_the_python_tier() -> None:
    text = source("BroadcastHistory[int, int](range(2), ", RESTART)
    seen = declare(load_spec_file(Path("spec.py"), {}, text=text), "S").description.observations
    assert not seen.is_reflective
    assert not seen.compares_identities
    assert "sent" not in seen.order_masks
