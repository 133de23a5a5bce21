"""Turn the extracted events of one abstraction, broadcast or consensus, into its `History`.

The judges in `broadcast.py` and `consensus.py` take a run at its word.  A real log may be split
into parts, or may not have been read as its author meant.  `commands/classify/logs.py` therefore
calls `judge_history`, which takes four steps:

1. Judge the events, in `split_judge.py`.  Each *part*, a value of `--split`, is a run of its own.
2. Make `vacuous` (undecided) what this kind of log cannot decide, such as order in reads of sets.
3. Look for a *misreading* (see `diagnosis.py`), and withdraw the verdicts that it may have caused.
4. Collect notes for the report, and the assumptions that stop a run with `--strict`.

Only the first step can produce `holds` or `violated`.  The later ones rest on guesses, so they may
withdraw a verdict but must never improve one.

A *promise* is a guarantee named in `--promises`; no other can fail the command by its violation.  A
*retry* is a broadcast that repeats an ID of the same process, and counts as the same message.  A
*recorded* run comes from `testing.Recorder` and has no files.  An *input* is a broadcast or a
proposal, and an *output* a delivery or a decision.  Judging only reads the `Extractor`.
Guarantees and allowances are spelt as the user gives them to `--promises` and `--allow`.

For example, `a` broadcasts 7 and `b` delivers 7 and then "7".  Step 1 sees two messages, so
`no_duplication` holds.  Step 3 finds the two spellings.  If `no_duplication` is promised, it
becomes `vacuous`, and the report says that the log seems misread.

Tests: `tests/cli/test_classify_queues.py` and `tests/cli/test_classify_silent_passes.py`.
"""

from __future__ import annotations

from collections.abc import Iterable, Iterator, Mapping, Sequence
from dataclasses import replace
from typing import ClassVar, Final, NamedTuple

from modelcheck.conformance.classify import (
    assumptions,
    consumers,
    diagnosis,
    judge,
    split_judge,
    unread_keys,
)
from modelcheck.conformance.classify.extraction import Extractor, has_own_topic, value_text
from modelcheck.conformance.classify.member_order import MemberOrder, logged_times
from modelcheck.conformance.classify.run import (
    ORDERS,
    SENDER_ORDERS,
    TOTAL_ORDERS,
    Event,
    Judgement,
    Parts,
    Run,
    Sequences,
    all_events,
    inputs_of,
    outputs_of,
    values_of,
)
from modelcheck.conformance.classify.split_judge import SplitLog, Verdicts
from modelcheck.conformance.request import ClassifyRequest
from modelcheck.logs.entries import (
    Assumption,
    LogFile,
)
from modelcheck.logs.events import Origin
from modelcheck.report.phrases import count_text
from modelcheck.source.frozen import frozen

_MISREAD: Final = Judgement("vacuous", reason="the log seems misread")


@frozen
class History:
    """The verdicts on the broadcast or the consensus events of a log.

    `kind` is `broadcast`, `multicast` or `consensus`.  The origins of events are `Origin`s.
    """

    kind: str
    guarantees: Mapping[str, Judgement]
    processes: tuple[str, ...]
    events: int
    misreading: diagnosis.Misreading | None
    """The first sign of a misread log that affects a promised guarantee, or affects them all."""
    groups: Mapping[str, str]
    """The consumer group of each process that has one."""
    notes: tuple[str, ...]
    assumptions: Sequence[Assumption] = ()

    @property
    def excused(self) -> int:
        """The undelivered messages that `at_least_once` excuses for a sender's crash."""
        return sum(judgement.excused for judgement in self.guarantees.values())


class LineEvidence(NamedTuple):
    """What only the entries of a log show.  Collect it before `Extractor.extract` frees them."""

    false_retry: diagnosis.Misreading | None
    """A sign that broadcasts with one ID are distinct messages."""
    wrong_values: Mapping[str, diagnosis.Misreading | None]
    """For each abstraction, a sign that an unquoted value was read too short or too long."""
    times: Mapping[Origin, object]
    """The logged times; empty unless the members of a consumer group are to be compared."""
    retry_assumption: Assumption | None
    """What a pass assumes, should some broadcast turn out to be repeated."""


def collect_evidence(
    files: Sequence[LogFile], extractor: Extractor, request: ClassifyRequest
) -> LineEvidence:
    """Examine the entries, which must have their final IDs (see `identifiers.py`)."""
    false_retry = diagnosis.find_false_retry(files, extractor, request)
    wrong_values = {
        "broadcast": diagnosis.find_cut_value(files, extractor, request, "broadcast")
        or diagnosis.find_remark(files, extractor, request),
        "consensus": diagnosis.find_cut_value(files, extractor, request, "consensus"),
    }
    compares_members = (
        extractor.split is not None
        and request.has_groups
        and not set(request.promises).isdisjoint(SENDER_ORDERS)
        and "unordered-members" not in request.allow
    )
    times = logged_times(files) if compares_members else {}
    return LineEvidence(
        false_retry=false_retry,
        wrong_values=wrong_values,
        times=times,
        retry_assumption=unread_keys.retries(files, extractor, request),
    )


def judge_history(
    kind: str, extractor: Extractor, request: ClassifyRequest, evidence: LineEvidence
) -> History:
    """Judge the events of `kind`, a key of `extractor.parts`.  Raises: `ConfigError`.

    The globs in `request.crashed` and `request.senders`, and the aliases among its promises, must
    have been expanded.
    """
    everyone: Sequences = {process: [] for process in sorted(extractor.processes)}
    run = Run(
        everyone,
        crashed=request.crashed,
        senders=request.senders,
        is_complete=request.is_complete,
        value_text=value_text,
    )
    if kind == "consensus":
        log = _split_log(kind, run, extractor.parts[kind], extractor)
        verdicts = split_judge.judge_consensus(log)
        return _ConsensusBuilder(log, extractor, request, evidence).build(verdicts)
    run, parts = consumers.with_consumers(run, extractor, request)
    log = _split_log(kind, run, parts, extractor)
    judged = split_judge.judge_broadcast(log, request, evidence.times)
    builder = _BroadcastBuilder(log, extractor, request, evidence, judged.member_order)
    return builder.build(judged.verdicts)


def _split_log(kind: str, run: Run, parts: Parts, extractor: Extractor) -> SplitLog:
    return SplitLog(
        run=run,
        parts=parts,
        events=[event for part in parts.values() for event in all_events(part)],
        unsplit=extractor.sequences[kind],
        split_key=extractor.split,
        spread=extractor.spread,
        scope=extractor.scope,
    )


def _without_undecidable(judged: Verdicts, reasons: Mapping[str, str]) -> Verdicts:
    """Step 2: make `vacuous` each guarantee for which there is one of the `reasons`."""
    verdicts = dict(judged)
    for name in verdicts.keys() & reasons:
        verdicts[name] = Judgement("vacuous", reason=reasons[name])
    return verdicts


class _Findings(NamedTuple):
    """The result of steps 1 to 3, on which step 4 comments."""

    verdicts: Verdicts
    promises: set[str]
    """The promised guarantees of this abstraction."""
    is_matched: bool
    """Whether every output has an input, as judged before any verdict was withdrawn."""
    misreading: diagnosis.Misreading | None = None


class _HistoryBuilder:
    """Steps 2 to 4, as far as both abstractions share them.  No field changes."""

    kind: ClassVar[str]
    matching_guarantee: ClassVar[str]
    """The guarantee that every output has an input."""

    def __init__(
        self, log: SplitLog, extractor: Extractor, request: ClassifyRequest, evidence: LineEvidence
    ) -> None:
        self.log = log
        self.run = log.run
        """The processes and their roles, without events."""
        self.events = log.events
        self.extractor = extractor
        self.request = request
        self.evidence = evidence

    def build(self, judged: Verdicts) -> History:
        verdicts = _without_undecidable(judged, self.extractor.undecidable)
        findings = _Findings(
            verdicts,
            promises=verdicts.keys() & self.request.promises,
            is_matched=verdicts[self.matching_guarantee].verdict == "holds",
        )
        if misreading := self.find_misreading(findings):
            verdicts = self.verdicts_despite(misreading, findings)
            if self.request.is_recorded:  # The advice is about log files.
                misreading = misreading.without_advice()
            findings = findings._replace(verdicts=verdicts, misreading=misreading)
        return History(
            kind="multicast" if self.is_multicast() else self.kind,
            guarantees=findings.verdicts,
            processes=tuple(map(str, self.run.sequences)),
            events=len(self.events),
            misreading=findings.misreading,
            groups={str(process): group.name for process, group in self.run.groups.items()},
            notes=tuple(self.notes(findings)),
            assumptions=list(self.assumed(findings)),
        )

    def is_multicast(self) -> bool:
        """Return whether any message names its destinations."""
        return any(event.to is not None for event in self.events)

    def find_misreading(self, findings: _Findings) -> diagnosis.Misreading | None:
        """Return the first misreading that affects all guarantees, or a promised one."""
        if wrong_value := self.evidence.wrong_values[self.kind]:
            return wrong_value
        for misreading in diagnosis.find_misreadings(
            self.kind,
            self.log.parts,
            self.events,
            self.run,
            self.extractor,
            self.request,
            is_matched=findings.is_matched,
        ):
            if not misreading.guarantees or findings.promises.intersection(misreading.guarantees):
                return misreading
        return None

    def verdicts_despite(self, misreading: diagnosis.Misreading, findings: _Findings) -> Verdicts:
        """Return the verdicts, with those withdrawn that the misreading may have caused.

        A misreading can hide a violation of the guarantees that it `affects`: its `guarantees`, or
        all if it lists none.  It can also invent one, but only of its `false_violations`.
        """
        if misreading.voids_all_verdicts:
            return dict.fromkeys(findings.verdicts, _MISREAD)
        withdrawn: Verdicts = {}
        for name, judgement in findings.verdicts.items():
            if name in misreading.false_violations and judgement.verdict == "violated":
                withdrawn[name] = _MISREAD
            elif misreading.affects(name) and judgement.verdict == "holds":
                # A promise must not pass.  Any other guarantee keeps `holds`, with the reason.
                verdict = "vacuous" if name in findings.promises else "holds"
                withdrawn[name] = judgement._replace(verdict=verdict, reason=_MISREAD.reason)
        return findings.verdicts | withdrawn

    def notes(self, findings: _Findings) -> Iterator[str]:
        """Yield remarks for the report.  They affect neither a verdict nor the exit code."""
        idle = self.extractor.idle_processes()
        unread = idle.difference(self.run.senders, self.run.crashed, self.run.groups)
        if unread and not self.request.is_recorded:
            advice = "if it has any, give --deliver, --event-key or --map"
            yield f"no event of {min(unread)} is read; {advice}"

    def assumed(self, findings: _Findings) -> Iterator[Assumption]:
        """Yield the doubts that stop `--strict`, unless `--allow` names their `allowance`."""
        return assumptions.undecided(findings.verdicts, self.request)


class _ConsensusBuilder(_HistoryBuilder):
    kind = "consensus"
    matching_guarantee = "validity"


class _BroadcastBuilder(_HistoryBuilder):
    """Adds what message queues need: consumer groups, topics, retries and crashed senders."""

    kind = "broadcast"
    matching_guarantee = "no_creation"

    def __init__(
        self,
        log: SplitLog,
        extractor: Extractor,
        request: ClassifyRequest,
        evidence: LineEvidence,
        members: MemberOrder,
    ) -> None:
        super().__init__(log, extractor, request, evidence)
        self.members = members
        """How far step 1 could order the members of each consumer group by their clocks."""
        self.retries = count_retries(log.parts)

    def find_misreading(self, findings: _Findings) -> diagnosis.Misreading | None:
        return self.evidence.false_retry or super().find_misreading(findings)

    def member_orders(self, findings: _Findings) -> set[str]:
        """Return the promised guarantees of order (FIFO, causal, total), if there are groups."""
        return findings.promises.intersection(ORDERS) if self.run.groups else set()

    def notes(self, findings: _Findings) -> Iterator[str]:
        """Yield independent remarks, in the order in which the report shows them."""
        losses = _loss_verdict(findings.verdicts)
        yield from self.retry_notes()
        yield from self.split_notes(findings)
        yield from self.crash_notes(losses)
        yield from self.group_notes(findings)
        yield from super().notes(findings)
        if losses.missing and not findings.misreading and not self.is_multicast():
            yield from self.advise_on_losses()

    def retry_notes(self) -> Iterator[str]:
        advice = "" if self.request.message_key else "; for distinct messages, give --message-key"
        if self.retries:
            yield f"broadcasts taken as retries: {self.retries:,}{advice}"

    def split_notes(self, findings: _Findings) -> Iterator[str]:
        orders = sorted(findings.promises & {"causal_order", *TOTAL_ORDERS})
        if orders and len(self.log.parts) > 1:
            yield f"{', '.join(orders)}: judged only within each `{self.log.split_key}`"

    def crash_notes(self, losses: Judgement) -> Iterator[str]:
        if losses.excused:
            messages = count_text(losses.excused, "undelivered message")
            yield f"--crashed excuses {messages}, sent after the sender's last delivered one"

    def group_notes(self, findings: _Findings) -> Iterator[str]:
        if self.member_orders(findings):
            how = "judged by the logged times" if self.members.is_timed else "not checked"
            yield f"the order between the members of a group is {how}"

    def advise_on_losses(self) -> Iterable[str]:
        """Suggest options under which the undelivered messages might not be owed."""
        sent = {(event.process, event.value) for event in inputs_of(self.events)}
        delivered = ((event.process, event.value) for event in outputs_of(self.events))
        some_sender_delivers = any(process in self.extractor.consumers for process, _ in sent)
        if some_sender_delivers and sent.isdisjoint(delivered):
            # No sender delivers its own messages.  See whether that explains all the losses.
            excused = replace(self.log, run=replace(self.run, skips_sender=True))
            verdicts = split_judge.judge_broadcast_parts(excused, self.request)
            if not _loss_verdict(judge.with_implications(verdicts)).missing:
                return [
                    "only its sender lacks a message; if intended, give --allow no-self-delivery"
                ]
        return diagnosis.suggest_options(self.events, self.run)

    def assumed(self, findings: _Findings) -> Iterator[Assumption]:
        if self.retries and self.evidence.retry_assumption:
            yield self.evidence.retry_assumption
        yield from super().assumed(findings)
        yield from self.topic_assumptions()
        # A delivery that nobody broadcast may be a batch of several messages.
        if not (findings.is_matched or self.request.is_recorded):
            yield from assumptions.possible_batches(self.events)
        if orders := self.member_orders(findings):
            yield from self.members.assumptions(self.log.parts.values(), orders)

    def topic_assumptions(self) -> Iterator[Assumption]:
        for topic in diagnosis.unused_topics(self.events, self.request):
            claim = f"no message has the subscribed topic `{topic}`"
            yield Assumption(claim, "correct --subscribe", is_warning=True, allowance="untested")
        if self.request.strict and _has_changed_topic(self.events):
            yield Assumption("a delivery may have a new topic", allowance="renaming")


def count_retries(parts: Parts) -> int:
    """Count the broadcasts that repeat an earlier one of their process, in the same part."""
    retries = 0
    for part in parts.values():
        for events in part.values():
            messages = values_of(inputs_of(events))
            retries += len(messages) - len(set(messages))
    return retries


def _has_changed_topic(events: Sequence[Event]) -> bool:
    """Return whether the deliveries have several topics, one of which is not its broadcast's."""
    if len({event.topic for event in outputs_of(events)}) <= 1:
        return False
    sent = {(event.value, event.topic) for event in inputs_of(events)}
    return any((event.value, event.topic) not in sent for event in filter(has_own_topic, events))


def _loss_verdict(verdicts: Verdicts) -> Judgement:
    """Return the verdict on the strongest guarantee against loss that was judged.

    `at_least_once` is judged only if it is promised and a sender crashed.  Otherwise
    `promises.expand_aliases` has replaced that promise by `validity`.
    """
    return verdicts.get("at_least_once", verdicts["validity"])
