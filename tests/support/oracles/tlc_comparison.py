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

from modelcheck.engines.options import Options, OptLevel
from modelcheck.engines.python.claims import check_assumptions
from modelcheck.ir.claims import ClaimKind
from modelcheck.ir.expr import Call, OneOf, Or, Quantified
from modelcheck.ir.module import Guard
from modelcheck.ir.traversal import walk
from modelcheck.passes.normal_form import normalise
from modelcheck.results.verdict import Holds, PropertyResult, Result, Violated
from modelcheck.runner.spec_loading import PreparedSpec, applicable_parameters, prepare_single_spec
from modelcheck.tla.module import TlaModule, export_module
from support.engines import explore_native
from support.oracles.tlc import NoVerdictError, TlcResult, run_tlc
from support.spec_library import load_cached_file

SMALLER_PARAMETERS: Final[Mapping[str, Mapping[str, str]]] = {
    "bv_broadcast::EarlyEcho": {"N": "3"},
    "causal_broadcast": {"K": "1,1,0"},
    "chandy_lamport": {"SENDS": "2"},
    "consensus_vote::UnanimousVote": {"Process": "2"},
    "consensus_vote::VotingAtWill": {"Process": "2"},
    "eager_reliable_broadcast::WithoutDuplicateTest": {"Process": "2"},
    "fifo_broadcast": {"Process": "2", "K": "2,0"},
    "fifo_broadcast::FifoBroadcast": {"K": "2,0,0"},
    "gossip": {"Process": "3", "K": "2"},
    "gossip::FanoutOneLess": {},
    "group_membership::CrashUndetected": {"Process": "2", "LEAVES": "1,1", "JOINS": "0,0"},
    "group_membership::LeaverNotTold": {"Process": "2", "LEAVES": "1,1", "JOINS": "0,0"},
    "paxos": {"Acceptor": "2"},
    "paxos::Paxos": {},
    "raft": {"TERMS": "2"},
    "uniform_reliable_broadcast": {"Process": "2"},
    "uniform_reliable_broadcast::UniformReliableBroadcast": {},
}
"""Smaller parameters for specs whose defaults take TLC too long."""

SAFETY_ONLY: Final = frozenset(
    {"causal_broadcast::DependingOnOwnDeliveries", "virtual_synchrony::SkipCrashed"}
    | {
        f"group_membership::{name}"
        for name in ("GroupMembership", "InArrivalOrder", "DeliverWhileFlushing")
    }
    | {"bv_broadcast::BVBroadcast"}
    | {f"broadcast_layers::{name}" for name in ("BroadcastLayers", "Causal", "Fifo", "Sequencer")}
    | {
        f"{protocol}_refinement::{name}"
        for protocol in ("causal", "fifo", "isis", "sequencer")
        for name in (f"{protocol.title()}Refinement", "DeliveringBackwards")
    }
)
"""Models on which TLC's liveness check takes minutes, so it is skipped.

Smaller models have the same temporal claims, and are compared.
"""

_IMPLIED: Final = {"evaluation": "TypeOK", "deadlock": "NoDeadlock"}
"""The TLA+ names of the implicit claims."""

_ENGINE_LOCK: Final = Lock()
"""Serialises compilation and search, which run in this process."""


@dataclass(frozen=True)
class ComparisonRow:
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


def compare_spec_with_tlc(path: Path, name: str, folder: Path) -> ComparisonRow:
    """Compare one class of a spec file with TLC, which runs in `folder`."""
    wanted = SMALLER_PARAMETERS.get(f"{path.stem}::{name}", SMALLER_PARAMETERS.get(path.stem, {}))
    with _ENGINE_LOCK:
        parameters = dict(
            applicable_parameters(tuple(wanted.items()), load_cached_file(path).get_spec(name))
        )
        before = time.process_time()
        spec = prepare_single_spec(f"{path}::{name}", tuple(parameters.items()))
        result = explore_native(spec.program, Options(keep_going=True), 1, (OptLevel.NONE,))
        ours = time.process_time() - before
        module = _export_module(spec)
    properties = [
        each
        for each in result.properties
        if each.kind is not ClaimKind.TEMPORAL or f"{path.stem}::{name}" not in SAFETY_ONLY
    ]
    violated = [each for each in properties if isinstance(each.verdict, Violated)]
    try:
        whole, others, theirs = compare_verdicts(module, properties, folder)
        others += _count_differences(result, whole)
    except NoVerdictError as error:
        others, theirs = [str(error)[-2000:]], 0.0
        whole = TlcResult(Holds, result.statistics.generated, result.statistics.distinct)
    counted = _explain_step_count(spec, result, whole)
    if counted is None:
        others.append(f"{whole.generated} generated, not {result.statistics.generated}")
    return ComparisonRow(
        f"{path.stem}::{name}",
        ", ".join(f"{key}={value}" for key, value in parameters.items()),
        result.statistics.distinct,
        result.statistics.generated,
        result.statistics.depth,
        len(properties),
        tuple(each.name for each in violated),
        counted or "",
        ours,
        theirs,
        tuple(others),
    )


def compare_verdicts(
    module: TlaModule, properties: Sequence[PropertyResult], folder: Path
) -> tuple[TlcResult, list[str], float]:
    """Run TLC on all claims that are not violated together, and on each violated one.

    Return its answer to the former, its disagreements on the latter, and its processor time.
    Raises: `NoVerdictError`.
    """
    _write_module(module, folder)
    violated = [each for each in properties if isinstance(each.verdict, Violated)]
    watched = [each for each in violated if _tla_name(each) in module.config.invariants]
    holding = [each for each in properties if each not in violated]
    whole = _check_with_tlc(
        module, folder, set(map(_tla_name, holding)), list(map(_tla_name, watched))
    )
    disagreements, seconds = list[str](), whole.seconds
    for each in watched:
        depth = whole.watched.get(_tla_name(each))
        disagreements += _violation_differences(
            each, TlcResult(Holds if depth is None else Violated, None, None, depth)
        )
    for each in (claim for claim in violated if claim not in watched):
        single = _check_with_tlc(module, folder, {_tla_name(each)})
        seconds += single.seconds
        disagreements += _violation_differences(each, single)
    return whole, disagreements, seconds


def tlc_disagreements(path: Path, name: str, folder: Path) -> list[str]:
    """Return the disagreements in one TLC run: on the first violated claim, else on all."""
    spec = prepare_single_spec(f"{path}::{name}", ())
    result = explore_native(spec.program, Options(keep_going=True), 1, (OptLevel.NONE,))
    module = _export_module(spec)
    _write_module(module, folder)
    violated = [each for each in result.properties if isinstance(each.verdict, Violated)]
    if violated:
        return list(
            _violation_differences(
                violated[0], _check_with_tlc(module, folder, {_tla_name(violated[0])})
            )
        )
    return list(
        _count_differences(
            result, _check_with_tlc(module, folder, set(map(_tla_name, result.properties)))
        )
    )


def _export_module(spec: PreparedSpec) -> TlaModule:
    false = [each.name for each in check_assumptions(spec.program) if not each.holds]
    return export_module(spec.loaded.module, false_assumptions=false, with_symmetry=False)


def _write_module(module: TlaModule, folder: Path) -> None:
    (folder / f"{module.name}.tla").write_text(module.text, encoding="utf-8")
    for each in module.abstract:
        _write_module(each, folder)


def _tla_name(claim: PropertyResult) -> str:
    return _IMPLIED.get(claim.name, claim.name.replace(".", "_"))


def _check_with_tlc(
    module: TlaModule, folder: Path, claims: Collection[str], watched: Sequence[str] = ()
) -> TlcResult:
    """Run TLC on `claims`. The `watched` invariants are reported, but do not stop it."""
    unknown = set(claims) - {*module.config.invariants, *module.config.properties}
    assert unknown <= {"NoDeadlock"}, (
        unknown
    )  # TLC's own check, if the spec declares no final states
    config = replace(
        module.config,
        invariants=tuple(name for name in module.config.invariants if name in claims),
        properties=tuple(name for name in module.config.properties if name in claims),
    )
    name, watching = module.name, [f"Watched{n + 1}" for n in range(len(watched))]
    if watched:
        config = replace(config, invariants=(*config.invariants, *watching))
        name = "Asked"
        (folder / "Asked.tla").write_text(_watcher_module(module.name, watched), encoding="utf-8")
    (folder / "asked.cfg").write_text(config.text, encoding="utf-8")
    return run_tlc(folder, f"{name}.tla", "asked.cfg", may_end=not unknown)


def _watcher_module(name: str, claims: Sequence[str]) -> str:
    """Return a module whose invariants always hold, but print when a claim is first false."""
    lines = ["---- MODULE Asked ----", f"EXTENDS {name}, TLC"]
    lines.append(rf"ASSUME \A n \in 1..{len(claims)} : TLCSet(n, FALSE)")
    for number, claim in enumerate(claims, 1):
        report = f'TLCSet({number}, TRUE) /\\ PrintT(<<"false", "{claim}", TLCGet("level")>>)'
        lines.append(f"Watched{number} == {claim} \\/ TLCGet({number}) \\/ ({report})")
    return "\n".join([*lines, "====", ""])


def _count_differences(result: Result, theirs: TlcResult) -> Iterator[str]:
    """Yield the differences in counts, or that TLC violates a claim that holds here."""
    figures = result.statistics
    if theirs.verdict is not Holds:
        yield f"TLC violates a claim that holds, after {theirs.depth} steps"
    elif (theirs.distinct, theirs.depth) != (figures.distinct, figures.depth):
        yield (
            f"{theirs.distinct} states and depth {theirs.depth} in TLC, "
            f"not {figures.distinct} and {figures.depth}"
        )


def _violation_differences(claim: PropertyResult, theirs: TlcResult) -> Iterator[str]:
    assert isinstance(claim.verdict, Violated)
    if theirs.verdict is not Violated:
        yield f"{claim.name} is violated, and holds in TLC"
    elif claim.kind is not ClaimKind.TEMPORAL:
        depth = claim.verdict.trace.depth
        # TLC's trace omits a final stuttering step.
        shortest = depth - 1 if claim.kind is ClaimKind.STEP_INVARIANT else depth
        if theirs.depth not in {shortest, depth}:
            yield f"{claim.name}: {theirs.depth} steps in TLC, not {depth}"


def _explain_step_count(spec: PreparedSpec, result: Result, theirs: TlcResult) -> str | None:
    """Return `more`, `fewer` or "" for TLC's step count; `None` if it is unexplained.

    TLC counts a step once per true disjunct of its guard, and merges choices of equal value.
    """
    if theirs.generated in {result.statistics.generated, None}:
        return ""
    steps = normalise(spec.loaded.module, keep_calls=True).actions
    clauses = [clause for step in steps for clause in step.clauses]
    if theirs.generated > result.statistics.generated:
        guards = [each for each in clauses if isinstance(each, Guard)]
        several = any(_has_disjunction(each.test) for each in guards)
        return "more" if several else None
    choices = any(isinstance(node, OneOf) for each in clauses for node in walk(each))
    return "fewer" if choices else None


def _has_disjunction(test) -> bool:
    for node in walk(test):
        if isinstance(node, Or | Quantified):
            return True
        if isinstance(node, Call) and any(_has_disjunction(each) for each in node.function.body):
            return True
    return False
