"""Compare the checker with TLC on an exported spec: state counts, depth and verdicts.

One exhaustive TLC run checks the claims that hold. It also watches the violated invariants,
reporting the depth at which each first fails without stopping. Every other violated claim gets a
TLC run of its own.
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
"""Smaller parameters for specs whose defaults take TLC too long."""

_STATES_ONLY: Final = frozenset(
    {"causal_broadcast::DependingOnOwnDeliveries", "virtual_synchrony::SkipCrashed"}
)
"""Variants whose own parameters make TLC's liveness check too slow, so it is skipped."""

_IMPLIED: Final = {"evaluation": "TypeOK", "deadlock": "NoDeadlock"}
"""The TLA+ names of the implicit claims."""

_ONE_AT_A_TIME: Final = Lock()
"""Serialises compilation and search, which run in this process."""


@dataclass(frozen=True)
class Row:
    """The comparison of one spec or variant."""

    spec: str
    parameters: str
    distinct: int
    generated: int
    depth: int
    claims: int
    violated: tuple[str, ...]
    counted: str
    """`more` or `fewer` if TLC's count of generated states differs."""
    ours: float
    theirs: float
    differences: tuple[str, ...]


def compare(path: Path, name: str, folder: Path) -> Row:
    """Compare one class of a spec file with TLC, which runs in `folder`."""
    wanted = SMALLER.get(f"{path.stem}::{name}", SMALLER.get(path.stem, {}))
    with _ONE_AT_A_TIME:
        parameters = dict(applicable_parameters(tuple(wanted.items()), opened(path).named(name)))
        before = time.process_time()
        spec = prepare_single_spec(f"{path}::{name}", tuple(parameters.items()))
        result = natively(spec.program, Options(keep_going=True), 1, (OptLevel.QUICK,))
        ours = time.process_time() - before
        module = _exported(spec)
    properties = [
        each
        for each in result.properties
        if each.kind is not ClaimKind.TEMPORAL or f"{path.stem}::{name}" not in _STATES_ONLY
    ]
    violated = [each for each in properties if isinstance(each.verdict, Violated)]
    try:
        whole, others, theirs = compare_verdicts(module, properties, folder)
        others += _counted(result, whole)
    except UnansweredError as error:
        others, theirs = [str(error)[-2000:]], 0.0
        whole = Answer(Holds, result.figures.generated, result.figures.distinct)
    counted = _otherwise(spec, result, whole)
    if counted is None:
        others.append(f"{whole.generated} generated, not {result.figures.generated}")
    return Row(
        f"{path.stem}::{name}",
        ", ".join(f"{key}={value}" for key, value in parameters.items()),
        result.figures.distinct,
        result.figures.generated,
        result.figures.depth,
        len(properties),
        tuple(each.name for each in violated),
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
    Raises: `NoVerdictError`.
    """
    _write(module, folder)
    violated = [each for each in properties if isinstance(each.verdict, Violated)]
    watched = [each for each in violated if _in_tla(each) in module.config.invariants]
    holding = [each for each in properties if each not in violated]
    whole = _ask(module, folder, set(map(_in_tla, holding)), list(map(_in_tla, watched)))
    disagreements, seconds = list[str](), whole.seconds
    for each in watched:
        depth = whole.watched.get(_in_tla(each))
        disagreements += _broken(
            each, Answer(Holds if depth is None else Violated, None, None, depth)
        )
    for each in (claim for claim in violated if claim not in watched):
        single = _ask(module, folder, {_in_tla(each)})
        seconds += single.seconds
        disagreements += _broken(each, single)
    return whole, disagreements, seconds


def differences(path: Path, name: str, folder: Path) -> list[str]:
    """Return the disagreements in one TLC run: on the first violated claim, else on all."""
    spec = prepare_single_spec(f"{path}::{name}", ())
    result = natively(spec.program, Options(keep_going=True), 1, (OptLevel.QUICK,))
    module = _exported(spec)
    _write(module, folder)
    violated = [each for each in result.properties if isinstance(each.verdict, Violated)]
    if violated:
        return list(_broken(violated[0], _ask(module, folder, {_in_tla(violated[0])})))
    return list(_counted(result, _ask(module, folder, set(map(_in_tla, result.properties)))))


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
    """Run TLC on `claims`. The `watched` invariants are reported, but do not stop it."""
    unknown = set(claims) - {*module.config.invariants, *module.config.properties}
    assert unknown <= {"NoDeadlock"}, (
        unknown
    )  # TLC's own check, if the spec declares no final states
    config = module.config.only(claims)
    name, watching = module.name, [f"Watched{n + 1}" for n in range(len(watched))]
    if watched:
        config = replace(config, invariants=(*config.invariants, *watching))
        name = "Asked"
        (folder / "Asked.tla").write_text(_watching(module.name, watched), encoding="utf-8")
    (folder / "asked.cfg").write_text(config.text, encoding="utf-8")
    return ask_tlc(folder, f"{name}.tla", "asked.cfg", may_end=not unknown)


def _watching(name: str, claims: Sequence[str]) -> str:
    """Return a module whose invariants always hold, but print when a claim is first false."""
    lines = ["---- MODULE Asked ----", f"EXTENDS {name}, TLC"]
    lines.append(rf"ASSUME \A n \in 1..{len(claims)} : TLCSet(n, FALSE)")
    for number, claim in enumerate(claims, 1):
        report = f'TLCSet({number}, TRUE) /\\ PrintT(<<"false", "{claim}", TLCGet("level")>>)'
        lines.append(f"Watched{number} == {claim} \\/ TLCGet({number}) \\/ ({report})")
    return "\n".join([*lines, "====", ""])


def _counted(result: Result, theirs: Answer) -> Iterator[str]:
    """Yield the differences in counts, or that TLC violates a claim that holds here."""
    figures = result.figures
    if theirs.verdict is not Holds:
        yield f"TLC violates a claim that holds, after {theirs.depth} steps"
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
        # TLC's trace omits a final stuttering step.
        shortest = depth - 1 if claim.kind is ClaimKind.STEP_INVARIANT else depth
        if theirs.depth not in {shortest, depth}:
            yield f"{claim.name}: {theirs.depth} steps in TLC, not {depth}"


def _otherwise(spec: PreparedSpec, result: Result, theirs: Answer) -> str | None:
    """Return `more`, `fewer` or "" for TLC's step count; `None` if it is unexplained.

    TLC counts a step once per true disjunct of its guard, and merges choices of equal value.
    """
    if theirs.generated in {result.figures.generated, None}:
        return ""
    steps = normalise(spec.loaded.module, keeps=True).actions
    clauses = [clause for step in steps for clause in step.clauses]
    if theirs.generated > result.figures.generated:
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
