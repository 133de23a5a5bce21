"""Judge a log that `--split` divides into *parts*, such as the partitions of a queue.

Each part is judged as a run of its own, and the worst verdict on each guarantee is kept.  So if
`fifo_order` holds in partition 0 and is violated in partition 1, it is violated, with a witness
that starts "with partition 1, ".  A log that is not split has one part.

For broadcast, `judge_broadcast` then checks three things that those separate runs cannot show:

1. A receiver gets one message in two parts.  That violates `no_duplication`.
2. A message is lost, and the log does not name its part.  It may have left a gap in any part, so
   `fifo_order` and `causal_order`, which forbid gaps, cannot be said to hold.
3. By their clocks, two members of a consumer group take a sender's messages out of order.  That
   violates `fifo_with_gaps`, which allows skipping messages but not reordering them.

These checks change different guarantees, so their order does not matter.  `with_implications` must
come after them all, since it passes each violation on to the stronger guarantees.

A verdict is `outstanding` if only further events could satisfy the guarantee, and `vacuous` if the
log cannot decide it.  A `holds` with a `reason` is *trivial*: nothing could have broken it.

Tests: `tests/cli/test_classify_queues.py` and `tests/cli/test_classify_member_order.py`.
"""

from __future__ import annotations

from collections.abc import Callable, Collection, Hashable, Mapping, Sequence
from dataclasses import replace
from typing import Final, NamedTuple, TypeAlias

from modelcheck.conformance.classify import (
    broadcast,
    consensus,
    diagnosis,
    judge,
    partitions,
)
from modelcheck.conformance.classify.errors import RepeatedBroadcast
from modelcheck.conformance.classify.extraction import value_text
from modelcheck.conformance.classify.member_order import MemberOrder
from modelcheck.conformance.classify.run import (
    Event,
    Judgement,
    Parts,
    Run,
    Sequences,
    all_events,
    outputs_of,
)
from modelcheck.conformance.request import ClassifyRequest
from modelcheck.logs.errors import entry_span
from modelcheck.logs.events import Origin
from modelcheck.source.diagnostic import ConfigError
from modelcheck.source.frozen import frozen

_SEVERITY: Final = ("violated", "outstanding", "holds", "vacuous")
"""The worst first.  `vacuous` is last, so that an idle part does not hide a tested one."""
Verdicts: TypeAlias = dict[str, Judgement]


@frozen
class SplitLog:
    """The events of either broadcast or consensus, divided into parts."""

    run: Run
    """The processes and their roles, without events."""
    parts: Parts
    events: Sequence[Event]
    """The events of all parts together."""
    unsplit: Sequences
    """The events of each process in its own order, across all parts."""
    split_key: str | None
    spread: Collection[Hashable]
    """The messages that were sent without a part, and occur in several."""
    scope: Callable[[Hashable], str]
    """Returns the words that introduce a witness from a part, such as "with partition 2, "."""


class BroadcastJudgement(NamedTuple):
    """The result of `judge_broadcast`."""

    verdicts: Verdicts
    member_order: MemberOrder
    """It has recorded whether the logged times sufficed to order the members of each group."""


def judge_consensus(log: SplitLog) -> Verdicts:
    verdicts = _judge_parts(log, lambda _, run: consensus.judge_consensus(run))
    return judge.with_implications(verdicts)


def judge_broadcast(
    log: SplitLog, request: ClassifyRequest, times: Mapping[Origin, object]
) -> BroadcastJudgement:
    """Judge each part, and then the log as a whole.  `times` has the logged time of each line.

    Raises: `ConfigError` if distinct broadcasts have one ID.
    """
    members = MemberOrder(log.run, times, request.skew_s)
    verdicts = judge_broadcast_parts(log, request)
    if log.spread and verdicts["no_duplication"].verdict != "violated":
        across_parts = _duplicates_across_parts(log)
        verdicts["no_duplication"] = _worse(verdicts["no_duplication"], across_parts)
    if _may_hide_gap(log):
        verdicts |= _undecided_orders(log, verdicts)
    if times and verdicts["fifo_with_gaps"].verdict != "violated":
        verdicts |= _inversion_between_members(log, members)
    return BroadcastJudgement(judge.with_implications(verdicts), members)


def judge_broadcast_parts(log: SplitLog, request: ClassifyRequest) -> Verdicts:
    """Return the worst verdicts that single parts show."""
    # By part, the messages that are owed although their sender crashed.  A run without them gets no
    # verdict on `at_least_once`.
    accepted = None
    if "at_least_once" in request.promises:
        accepted = partitions.accepted_messages(log.unsplit, request.crashed)

    def judge_part(key: Hashable, run: Run) -> Verdicts:
        if accepted is not None:
            run = replace(run, accepted=accepted[key])
        try:
            return broadcast.judge_broadcast(run)
        except broadcast.RepeatedBroadcastError as error:
            path, line = error.first.origin
            value, span = value_text(error.first.value), entry_span(error.second.origin)
            keys = diagnosis.unique_keys(log.parts[key], request)
            raise ConfigError(RepeatedBroadcast(value, f"{path}:{line}", keys, span=span)) from None

    return _judge_parts(log, judge_part)


def _judge_parts(log: SplitLog, judge_part: Callable[[Hashable, Run], Verdicts]) -> Verdicts:
    verdicts: Verdicts = {}
    # Sort, so that the order of the files does not select the witnesses.
    for key in sorted(log.parts, key=repr):
        run = replace(log.run, sequences={**log.run.sequences, **log.parts[key]})
        for name, judgement in judge_part(key, run).items():
            scoped = _in_part(log, key, judgement)
            verdicts[name] = _worse(verdicts[name], scoped) if name in verdicts else scoped
    return verdicts


def _in_part(log: SplitLog, key: Hashable, judgement: Judgement) -> Judgement:
    """Start each witness with the name of its part, as in "with partition 2, "."""
    witnesses = (
        witness._replace(explanation=log.scope(key) + witness.explanation)
        for witness in judgement.witnesses
    )
    return judgement._replace(witnesses=tuple(witnesses))


def _duplicates_across_parts(log: SplitLog) -> Judgement:
    """Judge the broadcasts that name no part: a receiver must not get one in two parts."""
    copies: Sequences = {process: [] for process in log.run.sequences}
    for event in outputs_of(log.events):
        if event.value in log.spread:
            copies[event.process].append(event)
    return broadcast.judge_broadcast(replace(log.run, sequences=copies))["no_duplication"]


def _may_hide_gap(log: SplitLog) -> bool:
    """Return whether a lost message of an unknown part precedes a delivered one of its sender.

    That breaks FIFO order if both belong to the same part, which the log does not say.
    """
    lost = log.parts.get(partitions.UNKNOWN)
    if not lost:
        return False
    # Iterating over `lost` gives its senders.  The result has each sender's messages up to its
    # last delivered one, whether or not the sender crashed.
    overtaken = partitions.accepted_messages(log.unsplit, senders=lost)
    # `route` gives the processes that must deliver a message, or `None` if all must.
    return any(
        log.run.route(event.to, event.topic) != frozenset()
        for event in all_events(lost)
        if event.value in overtaken[event.part]
    )


def _undecided_orders(log: SplitLog, verdicts: Verdicts) -> Verdicts:
    """Return `vacuous` in place of each `holds` that a hidden gap would make wrong."""
    reason = f"an undelivered message has no `{log.split_key}`, and may be a gap"
    return {
        name: Judgement("vacuous", reason=reason)
        for name in ("fifo_order", "causal_order")
        if verdicts[name].verdict == "holds"
    }


def _inversion_between_members(log: SplitLog, members: MemberOrder) -> Verdicts:
    """Return the first violation of `fifo_with_gaps` that the clocks show, or no verdict.

    As a side effect, `members` records whether the times that it compared were usable.
    """
    for key in sorted(log.parts, key=repr):
        if inversion := judge.violation(members.inversions(log.parts[key])):
            return {"fifo_with_gaps": _in_part(log, key, inversion)}
    return {}


def _worse(one: Judgement, other: Judgement) -> Judgement:
    """Combine the verdicts on two parts.  A tested `holds` outweighs a trivial one."""

    def rank(judgement: Judgement) -> tuple[int, bool]:
        return _SEVERITY.index(judgement.verdict), judgement.reason is not None

    worse = min(one, other, key=rank)
    return worse._replace(missing=one.missing + other.missing, excused=one.excused + other.excused)
