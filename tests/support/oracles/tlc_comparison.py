"""A spec as TLC sees it, beside what the checker says: states, steps, depth and each claim.

Both count all of the states, and judge the claims that hold.  Of a claim about states that is
violated, the same run of TLC tells after how many steps it first is, and goes on.
Any other one is asked for alone, and TLC must break it too.
"""

from __future__ import annotations

import time
from collections.abc import Collection, Iterator, Mapping, Sequence
from dataclasses import dataclass, replace
from pathlib import Path
from threading import Lock
from typing import Final

from modelcheck.commands.common.loader import (
    PreparedSpec,
    applicable_parameters,
    prepare_single_spec,
)
from modelcheck.explicit.cpython.claims import check_assumptions
from modelcheck.explicit.jit.compiler import OptLevel
from modelcheck.explicit.options import Options
from modelcheck.export.tla.module import TlaModule, export
from modelcheck.ir.claims import ClaimKind
from modelcheck.ir.expr import Call, OneOf, Or, Quantified
from modelcheck.ir.module import Guard
from modelcheck.ir.traversal import walk
from modelcheck.passes.normal_form import normalise
from modelcheck.semantics.results.verdict import Holds, PropertyResult, Result, Violated
from support.engines import natively
from support.oracles.tlc import Answer, UnansweredError, ask_tlc
from support.spec_library import opened

SMALLER: Final[Mapping[str, Mapping[str, str]]] = {
    "causal_broadcast": {"K": "1,1,0"},
    "chandy_lamport": {"SENDS": "2"},
    "consensus_vote::UnanimousVote": {"Process": "2"},
    "consensus_vote::VotingAtWill": {"Process": "2"},
    "eager_reliable_broadcast::WithoutDuplicateTest": {"Process": "2"},
    "fifo_broadcast": {"Process": "2", "K": "2,0"},
    "fifo_broadcast::FifoBroadcast": {"K": "2,0,0"},
    "gossip": {"Process": "3", "K": "2"},
    "gossip::FanoutOneLess": {},
    "paxos": {"Acceptor": "2"},
    "paxos::Paxos": {},
    "raft": {"TERMS": "2"},
    "uniform_reliable_broadcast": {"Process": "2"},
    "uniform_reliable_broadcast::UniformReliableBroadcast": {},
}
"""Parameters for which TLC is done soon, where the spec's own are many states."""

_STATES_ONLY: Final = frozenset(
    {"causal_broadcast::DependingOnOwnDeliveries", "virtual_synchrony::SkipCrashed"}
)
"""Of which TLC is not asked about whole runs: they set parameters for which it takes too long."""

_IMPLIED: Final = {"evaluation": "TypeOK", "deadlock": "NoDeadlock"}
"""What stands in a module for the claims that every spec makes."""

_ONE_AT_A_TIME: Final = Lock()
"""Specs are compiled and searched in this process."""


@dataclass(frozen=True)
class Row:
    """What was compared of a spec or twin."""

    spec: str
    parameters: str
    distinct: int
    generated: int
    depth: int
    claims: int
    violated: tuple[str, ...]
    counted: str
    """How TLC counts steps here, if otherwise: `more` or `fewer`."""
    ours: float
    theirs: float
    differences: tuple[str, ...]


def compare(path: Path, name: str, folder: Path) -> Row:
    """Compare a class of a file; TLC works in `folder`."""
    wanted = SMALLER.get(f"{path.stem}::{name}", SMALLER.get(path.stem, {}))
    with _ONE_AT_A_TIME:
        given = dict(applicable_parameters(tuple(wanted.items()), opened(path).named(name)))
        before = time.process_time()
        spec = prepare_single_spec(f"{path}::{name}", tuple(given.items()))
        found = natively(spec.program, Options(keep_going=True), 1, (OptLevel.QUICK,))
        ours = time.process_time() - before
        module = _exported(spec)
    properties = [
        each
        for each in found.properties
        if each.kind is not ClaimKind.TEMPORAL or f"{path.stem}::{name}" not in _STATES_ONLY
    ]
    broken = [each for each in properties if isinstance(each.verdict, Violated)]
    try:
        whole, others, theirs = compare_verdicts(module, properties, folder)
        others += _counted(found, whole)
    except UnansweredError as error:
        others, theirs = [str(error)[-2000:]], 0.0
        whole = Answer(Holds, found.figures.generated, found.figures.distinct)
    counted = _otherwise(spec, found, whole)
    if counted is None:
        others.append(f"{whole.generated} generated, not {found.figures.generated}")
    return Row(
        f"{path.stem}::{name}",
        ", ".join(f"{key}={value}" for key, value in given.items()),
        found.figures.distinct,
        found.figures.generated,
        found.figures.depth,
        len(properties),
        tuple(each.name for each in broken),
        counted or "",
        ours,
        theirs,
        tuple(others),
    )


def compare_verdicts(
    module: TlaModule, properties: Sequence[PropertyResult], folder: Path
) -> tuple[Answer, list[str], float]:
    """Run TLC on all claims that are not violated together, and on each violated one.

    Return its answer to the former, its disagreements on the latter, and its processor time.
    Raises: `UnansweredError`.
    """
    _write(module, folder)
    broken = [each for each in properties if isinstance(each.verdict, Violated)]
    watched = [each for each in broken if _in_tla(each) in module.config.invariants]
    holding = [each for each in properties if each not in broken]
    whole = _ask(module, folder, set(map(_in_tla, holding)), list(map(_in_tla, watched)))
    found, seconds = list[str](), whole.seconds
    for each in watched:
        depth = whole.watched.get(_in_tla(each))
        found += _broken(each, Answer(Holds if depth is None else Violated, None, None, depth))
    for each in (one for one in broken if one not in watched):
        asked = _ask(module, folder, {_in_tla(each)})
        seconds += asked.seconds
        found += _broken(each, asked)
    return whole, found, seconds


def differences(path: Path, name: str, folder: Path) -> list[str]:
    """Give in what TLC differs, asked only once: about what is violated, or all else."""
    spec = prepare_single_spec(f"{path}::{name}", ())
    found = natively(spec.program, Options(keep_going=True), 1, (OptLevel.QUICK,))
    module = _exported(spec)
    _write(module, folder)
    broken = [each for each in found.properties if isinstance(each.verdict, Violated)]
    if broken:
        return list(_broken(broken[0], _ask(module, folder, {_in_tla(broken[0])})))
    return list(_counted(found, _ask(module, folder, set(map(_in_tla, found.properties)))))


def _exported(spec: PreparedSpec) -> TlaModule:
    false = [each.name for each in check_assumptions(spec.program) if not each.holds]
    return export(spec.loaded.module, false=false, with_symmetry=False)


def _write(module: TlaModule, folder: Path) -> None:
    (folder / f"{module.name}.tla").write_text(module.text, encoding="utf-8")
    for each in module.abstract:
        _write(each, folder)


def _in_tla(claim: PropertyResult) -> str:
    return _IMPLIED.get(claim.name, claim.name.replace(".", "_"))


def _ask(
    module: TlaModule, folder: Path, claims: Collection[str], watched: Sequence[str] = ()
) -> Answer:
    """Ask TLC about these claims, and all states; it tells when others are false, and goes on."""
    unknown = set(claims) - {*module.config.invariants, *module.config.properties}
    assert unknown <= {"NoDeadlock"}, unknown  # is TLC's own where no method says where runs end
    config = module.config.only(claims)
    name, watching = module.name, [f"Watched{n + 1}" for n in range(len(watched))]
    if watched:
        config = replace(config, invariants=(*config.invariants, *watching))
        name = "Asked"
        (folder / "Asked.tla").write_text(_watching(module.name, watched), encoding="utf-8")
    (folder / "asked.cfg").write_text(config.text, encoding="utf-8")
    return ask_tlc(folder, f"{name}.tla", "asked.cfg", may_end=not unknown)


def _watching(name: str, claims: Sequence[str]) -> str:
    """Give a module with invariants that are always true, and print when a claim is first false."""
    lines = ["---- MODULE Asked ----", f"EXTENDS {name}, TLC"]
    lines.append(rf"ASSUME \A n \in 1..{len(claims)} : TLCSet(n, FALSE)")
    for number, claim in enumerate(claims, 1):
        told = f'TLCSet({number}, TRUE) /\\ PrintT(<<"false", "{claim}", TLCGet("level")>>)'
        lines.append(f"Watched{number} == {claim} \\/ TLCGet({number}) \\/ ({told})")
    return "\n".join([*lines, "====", ""])


def _counted(found: Result, theirs: Answer) -> Iterator[str]:
    """Say in what the counts differ, and whether a claim is violated there that holds here."""
    figures = found.figures
    if theirs.verdict is not Holds:
        yield f"TLC breaks a claim that holds, after {theirs.depth} steps"
    elif (theirs.distinct, theirs.depth) != (figures.distinct, figures.depth):
        yield (
            f"{theirs.distinct} states and depth {theirs.depth} in TLC, "
            f"not {figures.distinct} and {figures.depth}"
        )


def _broken(claim: PropertyResult, theirs: Answer) -> Iterator[str]:
    assert isinstance(claim.verdict, Violated)
    if theirs.verdict is not Violated:
        yield f"{claim.name} is violated, and holds in TLC"
    elif claim.kind is not ClaimKind.TEMPORAL:
        depth = claim.verdict.trace.depth
        # TLC's trace ends before a step that changes nothing.
        shortest = depth - 1 if claim.kind is ClaimKind.STEP_INVARIANT else depth
        if theirs.depth not in {shortest, depth}:
            yield f"{claim.name}: {theirs.depth} steps in TLC, not {depth}"


def _otherwise(spec: PreparedSpec, found: Result, theirs: Answer) -> str | None:
    """Give how TLC counts steps here: `None` if nothing in the spec is a reason for it.

    A guard with several ways to be true is a step for each of them to TLC; choices that come to the
    same value are one.
    """
    if theirs.generated in {found.figures.generated, None}:
        return ""
    steps = normalise(spec.loaded.module, keeps=True).actions
    clauses = [clause for step in steps for clause in step.clauses]
    if theirs.generated > found.figures.generated:
        guards = [each for each in clauses if isinstance(each, Guard)]
        several = any(_has_ways(each.test) for each in guards)
        return "more" if several else None
    choices = any(isinstance(node, OneOf) for each in clauses for node in walk(each))
    return "fewer" if choices else None


def _has_ways(test) -> bool:
    for node in walk(test):
        if isinstance(node, Or | Quantified):
            return True
        if isinstance(node, Call) and any(_has_ways(each) for each in node.function.body):
            return True
    return False
