"""Find what a pass of `mc classify` would assume, and drop the assumptions that the user declares.

An `Assumption` is a doubt about how a log was read.  It never changes a verdict, but `--strict`
does not pass a log until the user has *declared* each one.  For a file that ends in half a line:

    claim       the report says that this was assumed: the cut lines hide no event
    allowance   the name that declares it in `--allow`, here `cut-lines`
    option      the whole option that declares it; `_with_advice` derives it from the allowance
    fix         the advice on what to do instead, if anything; `_with_advice` appends the option

Other modules make assumptions too, such as `unread_keys.py`.  All go through `undeclared`.  The
functions here change nothing.  They go by structure, such as a line that was skipped, and must not
excuse something because its name looks harmless.

A *promise* is a guarantee that `--promises` names.  It is `outstanding` if only further events
could satisfy it.

Tests: `tests/cli/test_classify_strict.py` and `tests/cli/test_classify_seeded_faults.py`.
"""

from __future__ import annotations

from collections.abc import Iterator, Mapping, Sequence
from collections.abc import Set as AbstractSet
from typing import Final, NamedTuple

from modelcheck.conformance.classify.consumers import matching
from modelcheck.conformance.classify.extraction import plain_text
from modelcheck.conformance.classify.run import (
    SENDER_ORDERS,
    Event,
    Judgement,
    inputs_of,
    values_of,
)
from modelcheck.conformance.reading import shapes
from modelcheck.conformance.request import ClassifyRequest
from modelcheck.logs.entries import (
    Assumption,
    LogFile,
    Skip,
)
from modelcheck.logs.errors import excerpt
from modelcheck.source.quoting import quote_names


class Allowance(NamedTuple):
    """What a name in `--allow` declares, and what a user can do instead."""

    meaning: str
    alternative: str


ALLOWANCES: Final = {
    "retries": Allowance(
        "A repeated broadcast is a retry.  Where no broadcast is logged, a repeated delivery is "
        "no new message.",
        "Name the keys that differ between retries in `--attempt-key`, or a unique ID in "
        "`--message-key`.",
    ),
    "unordered-members": Allowance(
        "Only each group member's own order matters.",
        "Give `--split`, and log precise times.",
    ),
    "untested": Allowance(
        "A promise may hold trivially, a subscribed topic may have no messages, and messages "
        "without a logged broadcast are in order.",
        "Log a richer run, with every sender's log.",
    ),
    "idle": Allowance(
        "A sender or group member that only a glob names did nothing.",
        "Give its exact name, or `--crashed`.",
    ),
    "no-self-delivery": Allowance(
        "A broadcast goes to everyone but its sender, and still counts for causal order.  A "
        "process that delivers any of its own messages owes them all.",
        "Log the destinations in `to`.",
    ),
    "skipped-lines": Allowance(
        "Other output and unknown events hide no delivery.",
        "Name each event in `--ignore`, or its source in `--exclude`.",
    ),
    "cut-lines": Allowance(
        "A last line that is cut, or may be, hides no event.",
        "Flush each whole line.",
    ),
    "equal-messages": Allowance(
        "Distinct messages may be equal, and a value must be delivered as often as it is "
        "broadcast.  A duplicate can then hide a loss.",
        "Log a unique ID.",
    ),
    "renaming": Allowance(
        "A delivery may have another topic than its broadcast.  A client that Jepsen renumbers "
        "keeps its node.",
        "Skip other topics, as in `--ignore topic=retry`.",
    ),
    "near-misses": Allowance(
        "Lines that only resemble a pattern are no events.",
        "Add a pattern, or the `--ignore` that the report suggests.",
    ),
    "extra-matches": Allowance(
        "A second match in a line, which is not read, is no event.",
        "Log a line for each event.",
    ),
    "lists": Allowance(
        "A delivered ID such as `[1, 2]`, which no broadcast has, is no batch.",
        "Return a step for each ID from a mapping.",
    ),
}
"""The names that `--allow` accepts.  Every `Assumption.allowance` must be among them."""


def undeclared(assumed: Sequence[Assumption], request: ClassifyRequest) -> tuple[Assumption, ...]:
    """Return the assumptions that `--allow` does not name: one per claim, with complete advice."""
    by_claim: dict[str, Assumption] = {}
    for assumption in assumed:
        if assumption.allowance not in request.allow:
            by_claim.setdefault(assumption.claim, _with_advice(assumption, request))
    return tuple(by_claim.values())


def _with_advice(assumption: Assumption, request: ClassifyRequest) -> Assumption:
    """Add `--allow NAME` to the advice, unless the assumption has an `option` of its own.

    With `is_recorded`, the events come from a `testing.Recorder`, so the advice names arguments
    instead of command-line options.
    """
    fix, option = assumption.fix, assumption.option
    if option or not assumption.allowance:
        if request.is_recorded:
            fix = fix.replace("--", "the argument ")
    elif request.is_recorded:
        option = f'Recorder(allow="{assumption.allowance}")'
        fix = f"give {option}"
    else:
        option = f"--allow {assumption.allowance}"
        fix = f"{fix}, or give {option}" if fix else f"give {option}"
    return assumption._replace(fix=fix, option=option)


def skipped_lines(
    files: Sequence[LogFile], active: AbstractSet[str], request: ClassifyRequest
) -> Iterator[Assumption]:
    """Yield the lines that are cut or could not be parsed.  `active` processes have events."""
    for file in files:
        # A source is a container, a pod or the like.  `--exclude` excuses its skipped lines only if
        # it has no events.
        excluded = matching(request.exclude, file.sources.keys() - active)
        sources = file.skipped_sources or {""}  # The empty name is an unknown source.
        # In plain text, the user's own patterns have said which lines are events.
        is_settled = file.format == "text" or sources <= excluded
        for kind, origin in file.first_skipped.items():
            claim = f"the {kind.value} hide no event"
            if kind is Skip.TRUNCATED:
                yield Assumption(claim, origin=origin, allowance="cut-lines")
            elif kind in {Skip.OTHER_OUTPUT, Skip.NO_EVENT} and not is_settled:
                yield Assumption(claim, origin=origin, allowance="skipped-lines")


def unknown_events(names: Sequence[str], request: ClassifyRequest) -> Iterator[Assumption]:
    """Yield the events that are neither read nor ignored, since one may be a delivery."""
    # With `--deliver`, the user has said which events are deliveries.
    if names and not request.deliver:
        claim = f"events such as {quote_names(sorted(names)[: shapes.FEW])} do not matter"
        yield Assumption(claim, "name each with --ignore", allowance="skipped-lines")


def possible_batches(events: Sequence[Event]) -> Iterator[Assumption]:
    """Yield the first delivered ID that may be a list of IDs, since no broadcast has it."""
    sent = set(values_of(inputs_of(events)))
    for event in events:
        if event.value in sent:
            continue
        text = plain_text(event.value)
        if "," in text or "[" in text:
            claim = f"`{excerpt(text)}` is one ID, not a batch"
            fix = "return a `deliver` step for each of its IDs with --map"
            yield Assumption(claim, fix, origin=event.origin, allowance="lists")
            return


def undecided(verdicts: Mapping[str, Judgement], request: ClassifyRequest) -> Iterator[Assumption]:
    """Yield the promises that the run has left open, or could not have broken."""
    if request.strict and not request.promises:
        yield Assumption("no guarantee is needed", "name those that are with --promises")
    inapplicable = Judgement("vacuous")  # Consensus has neither of these two guarantees.
    # A witness against `no_duplication` is a repeated delivery.  What `no_creation` misses is the
    # broadcast of a delivered message.
    has_copies = bool(verdicts.get("no_duplication", inapplicable).witnesses)
    has_unlogged_broadcasts = verdicts.get("no_creation", inapplicable).missing > 0
    for name in sorted(verdicts.keys() & request.promises):
        if verdicts[name].verdict == "outstanding":
            fix = "let the run end and give --complete; --crashed excuses a process"
            yield Assumption("what is outstanding will still happen", fix)
        elif verdicts[name].verdict == "holds" and verdicts[name].reason:
            # A `holds` with a reason is trivial: nothing in this run could have broken it.
            yield Assumption(f"{name} needs no test", "log a richer run", allowance="untested")
        elif name in SENDER_ORDERS and has_unlogged_broadcasts:
            claim = "the messages without a logged broadcast are in order"
            yield Assumption(claim, "add every sender's log", allowance="untested")
        elif name in {"agreement", "uniform_agreement"} and has_copies and has_unlogged_broadcasts:
            # Without broadcasts, two deliveries of 7 may be two messages or one that was retried.
            # The advice offers both readings: this fix, and the allowance that keeps ours.
            fix = "if each copy is owed, give --allow equal-messages"
            yield Assumption("a repeated delivery is no new message", fix, allowance="retries")
